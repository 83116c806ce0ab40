package aging

// This file moves old records from the state to payment archives (R-36, ADR 26).
//
// A cut copies the records into pages that never change, so every node can write the same file while late refunds
// continue. After a majority has the file, a drop deletes each record that is still equal to its copy.

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// quietPerAge keeps a payment for 100 days after its last change. Notices, the supervision feed and the comparison
// after a restore reach back less far, so they find it in the state.
const quietPerAge = 4

// Bounds of a cut.
const (
	// An archive is copied and repaired as one file. A region with 300,000 payments a day fills about 60 a month.
	archiveBundlesMax = 262_144
	archiveBytesMax   = 384 << 20
	cutRowsMax        = 1024 // rows that one command reads from its sources, which takes a few milliseconds
	cutBatch          = 16   // rows that one scan reads, because a source often skips ahead
	looseRowsMax      = 32   // rows that share a bundle without an id, so that one drop deletes about 2,000 keys
)

// cutter selects the records of one command.
type cutter struct {
	x       *journal.Tx
	cut     *ledger.PaymentCut
	page    ledger.BundlePage // the last page of the open archive
	changed bool              // the page has to be stored
	needed  map[string]bool   // payments that an open alarm or irregular item names
}

// beginBundles writes the tables first, because bundles are read and written as raw rows.
func beginBundles(x *journal.Tx) *cutter {
	x.Fail(x.End())
	cut, err := x.View().PaymentCut()
	x.Fail(err)
	return &cutter{x: x, cut: &cut}
}

// CutPayments copies the next page of old records into the archive that is being cut.
func CutPayments(x *journal.Tx, now time.Time, cmd *ledger.CutPayments) state.Outcome {
	if x.History.InRecovery() || len(x.History.Unsettled) > 0 {
		return state.Refuse(code.RegionRecovering)
	}
	c := beginBundles(x)
	due, err := x.View().NextPaymentCut(now, cmd.Age)
	x.Fail(err)
	if due == 0 || due != cmd.No {
		return state.Refuse(code.WrongState)
	}
	cut := c.cut
	if !cut.Running {
		cut.Running, cut.Source, cut.Next = true, 0, nil
		cut.Before = now.Add(-cmd.Age).Truncate(time.Microsecond) // the state stores microseconds
		cut.Quiet = now.Add(-cmd.Age / quietPerAge).Truncate(time.Microsecond)
	}
	key := ledger.PageKey(cmd.No, cut.Open.Pages)
	if page := state.Load[ledger.BundlePage](x.State, state.KeyPaymentArchive, key); page != nil {
		c.page = *page
	}
	c.fillPage()
	if c.changed {
		x.Store(state.KeyPaymentArchive, key, &c.page)
	}
	complete := !cut.Running || cut.Open.Bundles >= archiveBundlesMax || cut.Size >= archiveBytesMax
	if n := len(c.page.Bundles); n == ledger.PageBundles || complete && n > 0 {
		root := c.page.Root(x.Config.Hash)
		cut.Open.Pages++
		cut.Roots = addRoot(x, cut.Roots, root, cut.Open.Pages)
	}
	if complete && cut.Open.Bundles > 0 {
		a := cut.Open
		a.No, a.Before, a.Cut, a.Root = cmd.No, cut.Before, now, joinRoots(x, cut.Roots)
		x.Store(state.KeyPaymentArchive, ledger.PaymentArchiveKey(a.No), &a)
		cut.Last, cut.Open, cut.Roots, cut.Size = a.No, ledger.PaymentArchive{}, nil, 0
	}
	x.Store(state.KeyPaymentArchive, ledger.PartCut, cut)
	return state.Outcome{Replay: complete}
}

// addRoot adds the root of a page to those of the complete subtrees. Subtrees of equal size are joined, so there is
// one root for each set bit in the number of pages.
func addRoot(x *journal.Tx, roots []byte, root [federation.HashSize]byte, pages int) []byte {
	roots = append(roots, root[:]...)
	for ; pages%2 == 0; pages /= 2 {
		at := len(roots) - 2*federation.HashSize
		root = joinRoots(x, roots[at:])
		roots = append(roots[:at], root[:]...)
	}
	return roots
}

// joinRoots returns the root over subtrees that are ordered from the largest to the smallest.
func joinRoots(x *journal.Tx, roots []byte) [federation.HashSize]byte {
	hashes := ledger.SplitHashes(roots)
	for n := len(hashes); n > 1; n-- {
		hashes[n-2] = federation.Root(x.Config.Hash, hashes[n-2:n])
	}
	return hashes[0]
}

// fillPage continues the pass until the page is full, the command has read enough, or the pass ends.
func (c *cutter) fillPage() {
	sources, cut := c.cutSources(), c.cut
	for read := 0; cut.Source < len(sources) && c.x.Err == nil; {
		if read >= cutRowsMax || len(c.page.Bundles) == ledger.PageBundles {
			return
		}
		s := sources[cut.Source]
		rows := c.readBatch(s.prefix)
		if len(rows) == 0 {
			cut.Source, cut.Next = cut.Source+1, nil
		}
		for _, r := range rows {
			read++
			if len(c.page.Bundles) < ledger.PageBundles && bytes.Compare(r.Key, cut.Next) >= 0 {
				cut.Next = append(slices.Clone(r.Key), 0)
				s.take(r)
			}
		}
	}
	cut.Running = false
}

func (c *cutter) readBatch(prefix []byte) []ledger.Row {
	lo, hi := max(string(prefix), string(c.cut.Next)), state.PrefixEnd(prefix)
	if len(prefix) == 0 || lo >= string(hi) {
		return nil
	}
	return scanRows(c.x, []byte(lo), hi, cutBatch)
}

func scanRows(x *journal.Tx, lo, hi []byte, limit int) []ledger.Row {
	var rows []ledger.Row
	x.Scan(lo, hi, func(key, value []byte) bool {
		rows = append(rows, ledger.Row{Key: slices.Clone(key), Value: slices.Clone(value)})
		return len(rows) < limit
	})
	return rows
}

// findRows returns the rows of those keys that exist.
func findRows(x *journal.Tx, keys ...[]byte) []ledger.Row {
	var rows []ledger.Row
	for _, key := range keys {
		if value, has := x.Get(key); has {
			rows = append(rows, ledger.Row{Key: key, Value: slices.Clone(value)})
		}
	}
	return rows
}

// skip continues the pass after all keys with a prefix.
func (c *cutter) skip(prefix []byte) { c.cut.Next = state.PrefixEnd(prefix) }

// raiseHorizon is called before anything of this pass can leave the state.
func (c *cutter) raiseHorizon() {
	if c.cut.Before.After(c.cut.Horizon) {
		c.cut.Horizon, c.x.ArchivedBefore, c.x.InForceChanged = c.cut.Before, c.cut.Before, true
	}
}

// add puts a bundle into the page. Loose rows join the last bundle if that has room.
func (c *cutter) add(b ledger.Bundle, made, changed time.Time) {
	c.raiseHorizon()
	a, n := &c.cut.Open, len(c.page.Bundles)
	if a.Bundles == 0 || made.Before(a.From) {
		a.From = made
	}
	a.To, a.Last, c.changed = ledger.Latest(a.To, made), ledger.Latest(a.Last, made, changed), true
	for _, r := range b.Rows {
		c.cut.Size += len(r.Key) + len(r.Value)
	}
	if b.ID == "" && n > 0 && c.page.Bundles[n-1].ID == "" && len(c.page.Bundles[n-1].Rows) < looseRowsMax {
		c.page.Bundles[n-1].Rows = append(c.page.Bundles[n-1].Rows, b.Rows...)
		return
	}
	c.page.Bundles = append(c.page.Bundles, b)
	a.Bundles++
}

// SealPayments stores the signed digest of a payment archive.
func SealPayments(x *journal.Tx, _ time.Time, c *ledger.SealPayments) state.Outcome {
	a := state.Load[ledger.PaymentArchive](x.State, state.KeyPaymentArchive, ledger.PaymentArchiveKey(c.No))
	if a == nil || a.IsSealed() || c.KeyID == "" {
		return state.Refuse(code.WrongState)
	}
	a.Digest, a.Time, a.KeyID, a.Signature = c.Digest, c.Time, c.KeyID, c.Signature
	x.Store(state.KeyPaymentArchive, ledger.PaymentArchiveKey(a.No), a)
	return state.Outcome{}
}

// ConfirmPayments records up to which payment archive a node has the files.
func ConfirmPayments(x *journal.Tx, _ time.Time, c *ledger.ConfirmPayments) state.Outcome {
	return x.ConfirmFiles(state.KeyPaymentArchive, c.Node, c.Through)
}

// DropPayments deletes archived records from the state, once enough nodes have the archive's file.
func DropPayments(x *journal.Tx, _ time.Time, cmd *ledger.DropPayments) state.Outcome {
	if x.History.InRecovery() {
		return state.Refuse(code.RegionRecovering)
	}
	a := state.Load[ledger.PaymentArchive](x.State, state.KeyPaymentArchive, ledger.PaymentArchiveKey(cmd.No))
	if a == nil || !a.IsSealed() || a.Gone || x.CountFiles(state.KeyPaymentArchive, a.No) < max(cmd.Need, 1) {
		return state.Refuse(code.WrongState)
	}
	c, key := beginBundles(x), ledger.PageKey(a.No, a.Dropped)
	page, err := state.Value[ledger.BundlePage](x.Txn, state.KeyPaymentArchive, key)
	x.Fail(err)
	for i := range page.Bundles {
		c.dropBundle(a.No, &page.Bundles[i])
	}
	x.Remove(state.KeyPaymentArchive, key)
	a.Dropped++
	a.Gone = a.Dropped >= a.Pages
	x.Store(state.KeyPaymentArchive, ledger.PaymentArchiveKey(a.No), a)
	x.Store(state.KeyPaymentArchive, ledger.PartCut, c.cut)
	return state.Outcome{}
}

// dropBundle deletes a bundle that has not changed since the cut. One that has changed stays for a later archive, and
// its copy in this one can never be recalled.
func (c *cutter) dropBundle(no uint64, b *ledger.Bundle) {
	if b.ID == "" {
		for _, r := range b.Rows {
			if hasRow(c.x, r) {
				c.x.Delete(r.Key)
			}
		}
		return
	}
	if !c.isUnchanged(b) {
		Outdate(c.x, b, no)
		return
	}
	for _, r := range b.Rows {
		c.x.Delete(r.Key)
	}
	CountBundle(c.x, b, -1)
	if strings.HasPrefix(b.ID, entryBundle) {
		c.cut.EntryDrops++
		c.x.KeepEntryMark(b.Rows[0])
	}
}

func hasRow(x *journal.Tx, r ledger.Row) bool {
	value, has := x.Get(r.Key)
	return has && bytes.Equal(value, r.Value)
}

func (c *cutter) isUnchanged(b *ledger.Bundle) bool {
	anchor := findRows(c.x, b.Rows[0].Key)
	var now ledger.Bundle
	switch {
	case len(anchor) == 0:
		return false
	case anchor[0].Key[0] == state.KeyPayment:
		now, _ = c.bundlePayment(anchor[0])
	case anchor[0].Key[0] == state.KeyHold:
		now, _ = c.bundleHold(anchor[0])
	default:
		return !slices.ContainsFunc(b.Rows, func(r ledger.Row) bool { return !hasRow(c.x, r) })
	}
	return bytes.Equal(record.Encode(&now), record.Encode(b))
}

// Outdate makes the versions of a bundle up to an archive invalid.
func Outdate(x *journal.Tx, b *ledger.Bundle, through uint64) {
	x.Store(state.KeyPaymentArchive, ledger.PartRecalled+string(b.Rows[0].Key), &ledger.RecalledRecord{Through: through})
}
