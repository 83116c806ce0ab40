package aging

// This file deletes evidence from the state after it has been written to an archive.

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// dropMax is how many records one DropArchive deletes from the state.
const dropMax = 1024

// archiveDrop is the work of one DropArchive.
type archiveDrop struct {
	x         *journal.Tx
	archive   *ledger.ArchiveRecord
	keepSalts bool
	left      int // records that may still be deleted
	// groupedFrom is CutRecord.GroupedFrom. Zero means that any message may have an index entry of its own.
	groupedFrom int64

	// The following fields collect the results of one scan, because the state cannot be written during it.
	keys   [][]byte
	groups map[string]uint64 // the last deleted record of each group entry
	salts  []byte
}

// DropArchive deletes up to dropMax records of a sealed archive from the state. From FormatHistory on, it continues
// where the previous command stopped, because a scan over deleted keys is slow.
func DropArchive(x *journal.Tx, _ time.Time, c *ledger.DropArchive) state.Outcome {
	if c.OnlySalts {
		return dropSalts(x, c.No)
	}
	a := state.Load[ledger.ArchiveRecord](x.State, state.KeyArchive, ledger.ArchiveKey(c.No))
	if x.Err != nil || a == nil || !a.IsSealed() || a.Gone || x.CountFiles(state.KeyArchive, a.No) < c.Need {
		return state.Refuse(code.WrongState)
	}
	a.Dropping = true
	d := &archiveDrop{x: x, archive: a, left: dropMax, groups: map[string]uint64{}}
	if x.ReplaysBefore(ledger.FormatHistory) {
		x.Store(state.KeyArchive, ledger.ArchiveKey(a.No), a)
	} else if last := state.Load[ledger.CutRecord](x.State, state.KeyArchive, ledger.ArchiveCutKey); last != nil {
		d.keepSalts, d.groupedFrom = c.KeepSalts, last.GroupedFrom
	}
	for a.DroppedSpans < len(a.Spans) && d.dropSpan(&a.Spans[a.DroppedSpans]) {
		a.DroppedSpans, a.DroppedKey = a.DroppedSpans+1, nil
	}
	if a.DroppedSpans == len(a.Spans) {
		a.Gone, a.Spans, a.DroppedSpans = true, nil, 0
	}
	if a.Gone || !x.ReplaysBefore(ledger.FormatHistory) {
		x.Store(state.KeyArchive, ledger.ArchiveKey(a.No), a)
	}
	return state.Outcome{}
}

// dropSpan reports whether it has deleted all the records of a span.
func (d *archiveDrop) dropSpan(s *ledger.Span) bool {
	prefixes, after := s.KeyPrefixes(), d.archive.DroppedKey
	if len(after) > 0 {
		prefixes = prefixes[max(bytes.IndexByte(prefixes, after[0]), 0):]
	}
	for _, prefix := range prefixes {
		lo, hi := s.KeyBounds(prefix)
		if prefix == state.KeyOut {
			// The last message stays until the next archive, because the chain of the next receipt begins with it.
			hi = state.Key(prefix, ledger.PeerKey(s.Peer, s.ToEpoch, s.ToLast))
			if !d.x.ReplaysBefore(ledger.FormatHistory) {
				lo = state.Key(prefix, ledger.PeerKey(s.Peer, s.FromEpoch, s.FromLast))
			}
		}
		if len(after) > 0 && after[0] == prefix {
			lo = append(slices.Clone(after), 0)
		}
		d.x.Scan(lo, hi, func(key, value []byte) bool {
			d.addRecord(s.Peer, key, value)
			return d.left > 0 && d.x.Err == nil
		})
		d.deleteCollected(s.Peer)
		if d.left == 0 || d.x.Err != nil {
			return false
		}
	}
	return true
}

// addRecord collects the key of a record, its entries in the index of subjects, and its salts.
func (d *archiveDrop) addRecord(peer federation.Region, key, value []byte) {
	d.left--
	d.archive.DroppedKey = slices.Clone(key)
	d.keys = append(d.keys, d.archive.DroppedKey)
	if key[0] == state.KeyReceipt {
		return
	}
	item, err := ledger.DecodeArchiveItem(peer, key, value)
	if err != nil {
		d.x.Fail(err)
		return
	}
	item.VisitSubjects(func(subject string, p ledger.MessagePlace, at time.Time) {
		grouped := d.x.IsGrouped(subject)
		if !grouped || d.groupedFrom == 0 || at.UnixMicro() <= d.groupedFrom {
			d.keys = append(d.keys, p.Key(subject))
		}
		if grouped {
			d.groups[string(p.GroupKey(ledger.SubjectGroup(subject), item.Number))] = item.Number
		}
	})
	if !d.keepSalts || item.Received == nil {
		return
	}
	for i := range item.Received.Parcel.Messages {
		if m := &item.Received.Parcel.Messages[i]; m.PersonsSalt != [federation.SaltSize]byte{} {
			d.salts = append(ledger.AppendPeerKey(d.salts, "", item.Epoch, m.Number), m.PersonsSalt[:]...)
		}
	}
}

func (d *archiveDrop) deleteCollected(peer federation.Region) {
	for _, k := range d.keys {
		d.x.Delete(k)
	}
	for _, k := range lists.Keys(d.groups) {
		// An entry is deleted with the last record that it refers to.
		if last, ok := d.x.Get([]byte(k)); ok && len(last) == 8 && binary.BigEndian.Uint64(last) <= d.groups[k] {
			d.x.Delete([]byte(k))
		}
	}
	if n := len(d.salts); n > 0 { // the key ends with the place of the last salt
		d.x.Set(slices.Concat(ledger.SaltsPrefix(d.archive.No), []byte(peer),
			d.salts[n-ledger.SaltEntry:n-federation.SaltSize]), d.salts)
	}
	d.keys, d.salts = nil, nil
	clear(d.groups)
}

// dropSalts deletes salts that were kept when an archive left the state.
func dropSalts(x *journal.Tx, archive uint64) state.Outcome {
	var keys [][]byte
	lo := ledger.SaltsPrefix(archive)
	x.Scan(lo, state.PrefixEnd(lo), func(key, _ []byte) bool {
		keys = append(keys, slices.Clone(key))
		return len(keys) < dropMax
	})
	if len(keys) == 0 {
		return state.Refuse(code.WrongState)
	}
	for _, k := range keys {
		x.Delete(k)
	}
	return state.Outcome{}
}
