package ledger

// This file hashes and proves bundles, and reads what the state knows about payment archives.

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// PaymentAge is the age at which a payment leaves the state. It is one day longer than a visit can be billed, so that a
// request that is sent again is rejected for its visit date even if no archive can be read.
const PaymentAge = (BillDays + 1) * 24 * time.Hour

const (
	// passesPerAge makes a pass begin every ten days. The size of the state then varies by 2.5%.
	passesPerAge = 40
	// PageBundles is a power of two, so that the roots of the pages are nodes of the tree over all bundles.
	PageBundles = 64
)

// The parts of state.KeyPaymentArchive. The nodes' confirmations are under "n".
const (
	PartCut      = "c" // → PaymentCut
	partArchive  = "a" // number → PaymentArchive
	partPage     = "p" // number, page → BundlePage
	PartRecalled = "r" // key of an anchor → RecalledRecord
	PartWaiting  = "w" // key of a payment or hold → WaitingRecord
	PartBill     = "b" // institution → its highest archived bill number; see IsAboveArchivedBills
	PartMonth    = "m" // peer, month → ArchivedMonth
	PartEntries  = "e" // person → marks of the account's archived office entries
)

// PaymentArchiveKey is the key of a PaymentArchive under state.KeyPaymentArchive.
func PaymentArchiveKey(no uint64) string { return partArchive + PeerKey("", no) }

// PageKey is the key of one BundlePage of an archive under state.KeyPaymentArchive.
func PageKey(no uint64, page int) string {
	return partPage + string(binary.BigEndian.AppendUint32([]byte(PeerKey("", no)), uint32(page))) //nolint:gosec // small
}

// Leaf is the bundle's leaf in the tree of its archive. The first byte distinguishes it from a node of the tree.
func (b *Bundle) Leaf(hash federation.Hash) [federation.HashSize]byte {
	return hash(record.Append([]byte{0}, b))
}

// RecallKeys lists the keys by which a bundle can be recalled.
func (b *Bundle) RecallKeys() [][]byte {
	var keys [][]byte
	for _, r := range b.Rows {
		if b.ID != "" && slices.Contains([]byte{state.KeyPayment, state.KeyHold, state.KeyEntry}, r.Key[0]) {
			keys = append(keys, r.Key)
		}
	}
	return keys
}

// Root is the root of the tree over the page's bundles.
func (p *BundlePage) Root(hash federation.Hash) [federation.HashSize]byte {
	return federation.Root(hash, p.listLeaves(hash))
}

func (p *BundlePage) listLeaves(hash federation.Hash) [][federation.HashSize]byte {
	leaves := make([][federation.HashSize]byte, len(p.Bundles))
	for i := range p.Bundles {
		leaves[i] = p.Bundles[i].Leaf(hash)
	}
	return leaves
}

// ProveBundle makes the proof of the bundle at a position, given all leaves of its archive.
func ProveBundle(
	hash federation.Hash, no uint64, leaves [][federation.HashSize]byte, position int, b Bundle,
) *BundleProof {
	p := &BundleProof{Archive: no, Position: uint32(position), Bundle: b} //nolint:gosec // at most archiveBundlesMax
	for _, node := range federation.Path(hash, leaves, position) {
		p.Path = append(p.Path, node[:]...)
	}
	return p
}

// IsIn reports whether the proof is valid for an archive.
func (p *BundleProof) IsIn(hash federation.Hash, a *PaymentArchive) bool {
	count := uint32(a.Bundles) //nolint:gosec // at most archiveBundlesMax
	return federation.VerifyPath(hash, p.Bundle.Leaf(hash), p.Position, count, SplitHashes(p.Path), a.Root)
}

// SplitHashes cuts concatenated hashes apart. It ignores an incomplete last one.
func SplitHashes(b []byte) [][federation.HashSize]byte {
	var hashes [][federation.HashSize]byte
	for ; len(b) >= federation.HashSize; b = b[federation.HashSize:] {
		hashes = append(hashes, [federation.HashSize]byte(b))
	}
	return hashes
}

// MayBeArchived reports whether the payment, hold or refund with an id can have left the state.
func (f InForce) MayBeArchived(id string) bool {
	return !f.ArchivedBefore.IsZero() && IsMadeBefore(id, f.ArchivedBefore)
}

// IsMadeBefore compares an id in the order of the keys, so that a scan and a single id always agree.
func IsMadeBefore(id string, at time.Time) bool {
	return len(id) > IDPrefix && id[IDPrefix:] < paymentIDFrom("", at)[len("p--"):]
}

// PaymentCut returns how far the cut of payment archives has come.
func (v View) PaymentCut() (PaymentCut, error) {
	return state.Value[PaymentCut](v.State, state.KeyPaymentArchive, PartCut)
}

// ArchivedBefore is InForce.ArchivedBefore for this state.
func (v View) ArchivedBefore() (time.Time, error) {
	cut, err := v.PaymentCut()
	return cut.Horizon, err
}

// NextPaymentCut returns the number for CutPayments, or 0 if no cut is due.
func (v View) NextPaymentCut(now time.Time, age time.Duration) (uint64, error) {
	cut, err := v.PaymentCut()
	last, unread := v.PaymentArchive(0)
	history, failed := v.History()
	upgraded, unknown := v.HasNewKeys()
	if err = errors.Join(err, unread, failed, unknown); err != nil || !upgraded || age <= 0 {
		return 0, err
	}
	if last != nil && !last.Gone || history.InRecovery() || len(history.Unsettled) > 0 ||
		!cut.Running && now.Add(-age).Before(cut.Before.Add(age/passesPerAge)) {
		return 0, nil
	}
	return cut.Last + 1, nil
}

// PaymentArchive finds a payment archive by its number. Number 0 is the newest.
func (v View) PaymentArchive(no uint64) (*PaymentArchive, error) {
	if no == 0 {
		cut, err := v.PaymentCut()
		if err != nil {
			return nil, err
		}
		no = cut.Last
	}
	return state.Read[PaymentArchive](v.State, state.KeyPaymentArchive, PaymentArchiveKey(no))
}

// PaymentArchives visits the payment archives from a number on, oldest first, until visit returns false.
func (v View) PaymentArchives(from uint64, visit func(*PaymentArchive) bool) error {
	return state.EachBetween(v.State, state.Key(state.KeyPaymentArchive, PaymentArchiveKey(from)),
		state.PrefixEnd(state.Key(state.KeyPaymentArchive, partArchive)), visit)
}

// BundlePage reads a page of an archive, counted from 0. It returns nil once the page has been dropped.
func (v View) BundlePage(no uint64, page int) (*BundlePage, error) {
	return state.Read[BundlePage](v.State, state.KeyPaymentArchive, PageKey(no, page))
}

// Latest returns the latest of one or more times.
func Latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// MayBeArchivedBill reports whether an archived payment can have paid a bill. Most institutions number their bills in
// ascending order, so their new payments read no archive.
func (v View) MayBeArchivedBill(institution, bill string) bool {
	return !v.IsAboveArchivedBills(institution, strings.TrimSpace(bill))
}

// IsAboveArchivedBills compares IDs by their length first. Before FormatRoutine, the highest ID keeps its spaces. They
// only make it longer, so in every format no archived ID is above it when it is trimmed.
func (v View) IsAboveArchivedBills(institution, bill string) bool {
	highest, _ := v.State.Get(state.Key(state.KeyPaymentArchive, PartBill+institution))
	return len(bill) > len(highest) || len(bill) == len(highest) && bill > string(highest)
}

// ArchivedBillShares lists what old payments have taken of a bill, with any spaces around its ID. It needs a view that
// includes the archives. Old payments in the state are listed too, because they can leave before the command is
// applied.
func (v View) ArchivedBillShares(f InForce, institution, bill string) ([]BillShare, error) {
	ids, err := v.listBillPayments(institution, bill)
	if err != nil {
		return nil, err
	}
	return v.listShares(f, institution, ids)
}

// ArchivedSharesOfID is ArchivedBillShares for the payments that have exactly this bill ID.
func (v View) ArchivedSharesOfID(f InForce, institution, bill string) ([]BillShare, error) {
	ids, err := v.listPaymentIDs(state.KeyByBill, bill, "", HistoryMax)
	if err != nil {
		return nil, err
	}
	return v.listShares(f, institution, ids)
}

func (v View) listShares(f InForce, institution string, ids []string) ([]BillShare, error) {
	var shares []BillShare
	for _, id := range ids {
		if !f.MayBeArchived(id) {
			continue
		}
		p, err := v.Payment(id)
		if err != nil {
			return shares, err
		}
		if p != nil && p.Institution == institution && p.Counted > 0 {
			shares = append(shares, BillShare{id, p.Counted})
		}
	}
	return shares, nil
}

// listArchivedMonths returns the totals of the closed days of the archived months from first to last.
func (v View) listArchivedMonths(peer federation.Region, first, last date.Date) ([]ClearingLine, error) {
	var lines []ClearingLine
	err := state.EachBetween(v.State, state.Key(state.KeyPaymentArchive, PairDayKey(PartMonth, peer, first)),
		state.Key(state.KeyPaymentArchive, PairDayKey(PartMonth, peer, max(first, last+1))), func(m *ArchivedMonth) bool {
			lines = append(lines, m.Closed)
			return true
		})
	return lines, err
}

// ParsePeriod reads a year or a month from a key. What is no number never ends.
func ParsePeriod(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return math.MaxInt
	}
	return n
}

// PaymentKey is the key by which a payment is recalled.
func PaymentKey(id string) []byte { return state.Key(state.KeyPayment, id) }

// EntryKeys lists the keys of the earlier office entries on which the result of a new one depends.
func EntryKeys(e *Entry) [][]byte {
	var keys [][]byte
	trimmed := TrimZeros(e.Number)
	for _, number := range slices.Compact([]string{e.Number, trimmed, PaddedEntry + trimmed, e.Corrects}) {
		if number != "" && number != PaddedEntry {
			keys = append(keys, state.Key(state.KeyEntry, number))
		}
	}
	return keys
}

// EntryDrops is the value for PostEntries.Drops. It must be read before the entries' keys are recalled.
func (v View) EntryDrops() (uint64, error) {
	cut, err := v.PaymentCut()
	return cut.EntryDrops, err
}

// ListWaiting lists the keys of the payments and holds that the leader has to recall.
func (v View) ListWaiting() [][]byte {
	var keys [][]byte
	for _, key := range state.Keys(v.State, state.Key(state.KeyPaymentArchive, PartWaiting), "", math.MaxInt) {
		keys = append(keys, []byte(key[len(PartWaiting):]))
	}
	return keys
}

// RecordKey is the key by which the hold or payment behind a movement with a peer is recalled.
func (m *PairMovement) RecordKey(peer federation.Region) []byte {
	if m.Origin() == peer {
		return state.Key(state.KeyHold, m.HoldID())
	}
	return PaymentKey(m.PaymentID())
}
