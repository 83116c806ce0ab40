package ledger

// This file hashes and proves bundles, and reads what the state knows about payment archives.

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// PaymentAge is the age at which a payment leaves the state. It is one day longer than a visit can be billed, so that a
// request that is sent again is rejected for its visit date even if no archive can be read.
const PaymentAge = (billDays + 1) * 24 * time.Hour

const (
	// passesPerAge makes a pass begin every ten days. The size of the state then varies by 2.5%.
	passesPerAge = 40
	// quietPerAge keeps a payment for 100 days after its last change. Notices, the supervision feed and the comparison
	// after a restore reach back less far, so they find it in the state.
	quietPerAge = 4
	// pageBundles is a power of two, so that the roots of the pages are nodes of the tree over all bundles.
	pageBundles = 64
)

// The parts of state.KeyPaymentArchive. The nodes' confirmations are under "n".
const (
	partCut      = "c" // → paymentCut
	partArchive  = "a" // number → PaymentArchive
	partPage     = "p" // number, page → BundlePage
	partRecalled = "r" // key of an anchor → recalledRecord
	partWaiting  = "w" // key of a payment or hold → waitingRecord
	partBill     = "b" // institution → its highest archived bill number; see isAboveArchivedBills
	partMonth    = "m" // peer, month → archivedMonth
	partEntries  = "e" // person → marks of the account's archived office entries
)

func paymentArchiveKey(no uint64) string { return partArchive + peerKey("", no) }

func pageKey(no uint64, page int) string {
	return partPage + string(binary.BigEndian.AppendUint32([]byte(peerKey("", no)), uint32(page))) //nolint:gosec // small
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
	leaves := make([][federation.HashSize]byte, len(p.Bundles))
	for i := range p.Bundles {
		leaves[i] = p.Bundles[i].Leaf(hash)
	}
	return federation.Root(hash, leaves)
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
	return federation.VerifyPath(hash, p.Bundle.Leaf(hash), p.Position, count, splitHashes(p.Path), a.Root)
}

func splitHashes(b []byte) [][federation.HashSize]byte {
	var hashes [][federation.HashSize]byte
	for ; len(b) >= federation.HashSize; b = b[federation.HashSize:] {
		hashes = append(hashes, [federation.HashSize]byte(b))
	}
	return hashes
}

// MayBeArchived reports whether the payment, hold or refund with an id can have left the state.
func (f InForce) MayBeArchived(id string) bool {
	return !f.ArchivedBefore.IsZero() && isMadeBefore(id, f.ArchivedBefore)
}

// isMadeBefore compares an id in the order of the keys, so that a scan and a single id always agree.
func isMadeBefore(id string, at time.Time) bool {
	return len(id) > idPrefix && id[idPrefix:] < paymentIDFrom("", at)[len("p--"):]
}

func (v View) paymentCut() (paymentCut, error) {
	return state.Value[paymentCut](v.State, state.KeyPaymentArchive, partCut)
}

// ArchivedBefore is InForce.ArchivedBefore for this state.
func (v View) ArchivedBefore() (time.Time, error) {
	cut, err := v.paymentCut()
	return cut.Horizon, err
}

// NextPaymentCut returns the number for CutPayments, or 0 if no cut is due.
func (v View) NextPaymentCut(now time.Time, age time.Duration) (uint64, error) {
	cut, err := v.paymentCut()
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
		cut, err := v.paymentCut()
		if err != nil {
			return nil, err
		}
		no = cut.Last
	}
	return state.Read[PaymentArchive](v.State, state.KeyPaymentArchive, paymentArchiveKey(no))
}

// PaymentArchives visits the payment archives from a number on, oldest first, until visit returns false.
func (v View) PaymentArchives(from uint64, visit func(*PaymentArchive) bool) error {
	return state.EachBetween(v.State, state.Key(state.KeyPaymentArchive, paymentArchiveKey(from)),
		state.PrefixEnd(state.Key(state.KeyPaymentArchive, partArchive)), visit)
}

// BundlePage reads a page of an archive, counted from 0. It returns nil once the page has been dropped.
func (v View) BundlePage(no uint64, page int) (*BundlePage, error) {
	return state.Read[BundlePage](v.State, state.KeyPaymentArchive, pageKey(no, page))
}
