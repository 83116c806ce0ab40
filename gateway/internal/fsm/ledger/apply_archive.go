package ledger

// This file moves evidence from the state to archives. A cut fixes what belongs to the next archive, every node writes
// that to a file, and the leader signs the file's digest into the log. Later the state deletes what the archive has.
// What was cut never changes, so the file can be written at any time until then.

import (
	"encoding/binary"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

func archiveKey(no uint64) string { return string(binary.BigEndian.AppendUint64([]byte{'a'}, no)) }

const archiveCutKey = "p"

// cutArchive cuts archive No, only if the one before is sealed, so that at most one is being written.
func (x *tx) cutArchive(now time.Time, c *CutArchive) state.Outcome {
	last := state.Load[cutRecord](x.Tx, state.KeyArchive, archiveCutKey)
	if last == nil {
		last = new(cutRecord)
	}
	if x.Err != nil || c.No != last.No+1 {
		return state.Refuse(code.WrongState)
	}
	if last.No > 0 {
		if before := state.Load[ArchiveRecord](x.Tx, state.KeyArchive, archiveKey(last.No)); before == nil ||
			!before.IsSealed() {
			return state.Refuse(code.WrongState)
		}
	}
	spans, next := x.nextSpans(last.Spans)
	if x.Err != nil || len(spans) == 0 {
		return state.Refuse(code.WrongState)
	}
	a := &ArchiveRecord{No: c.No, Since: last.Cut, Cut: now, Spans: spans}
	x.Store(state.KeyArchive, archiveKey(a.No), a)
	if x.Format >= FormatHistory && last.GroupedFrom == 0 {
		last.GroupedFrom = now.UnixMicro()
	}
	x.Store(state.KeyArchive, archiveCutKey, &cutRecord{No: c.No, Cut: now, Spans: next, GroupedFrom: last.GroupedFrom})
	return state.Outcome{}
}

// nextSpans returns what every link has carried since the last cut, received before sent, peers in the order of their
// codes; and where the next cut begins.
func (x *tx) nextSpans(last []Span) ([]Span, []Span) {
	begin := map[string]Span{}
	for _, s := range last {
		begin[spanName(&s)] = s
	}
	var out, next []Span
	add := func(to Span) {
		before := begin[spanName(&to)]
		to.FromEpoch, to.FromLast = before.ToEpoch, before.ToLast
		next = append(next, to)
		if !to.empty() {
			out = append(out, to)
		}
	}
	lo := []byte{state.KeyLink}
	x.Scan(lo, state.PrefixEnd(lo), func(key, _ []byte) bool {
		peer := federation.Region(key[1:])
		link := x.links.Get(string(peer))
		if x.Err != nil || link == nil {
			return x.Err == nil
		}
		for _, to := range []Span{
			{Peer: peer, ToEpoch: link.In.Epoch, ToLast: link.In.Applied},
			{Peer: peer, Sent: true, ToEpoch: link.Out.Epoch, ToLast: link.Out.Acked},
		} {
			add(to)
		}
		return true
	})
	asked, err := lastSignedRequest(x.Txn)
	if err != nil {
		x.Fail(err)
	}
	if asked > 0 {
		add(signedRequestSpan(x.Self, asked))
	}
	return out, next
}

// sealArchive stores the digest of an archive that the leader has signed, once.
func (x *tx) sealArchive(_ time.Time, c *SealArchive) state.Outcome {
	a := state.Load[ArchiveRecord](x.Tx, state.KeyArchive, archiveKey(c.No))
	if x.Err != nil || a == nil || a.IsSealed() || c.KeyID == "" {
		return state.Refuse(code.WrongState)
	}
	a.Entries, a.Digest, a.Time, a.KeyID, a.Signature = c.Entries, c.Digest, c.Time, c.KeyID, c.Signature
	x.Store(state.KeyArchive, archiveKey(a.No), a)
	return state.Outcome{}
}

// confirmArchives records up to which archive a node has the files on its disk.
func (x *tx) confirmArchives(_ time.Time, c *ConfirmArchives) state.Outcome {
	return x.ConfirmFiles(state.KeyArchive, c.Node, c.Through)
}

// keyPrefixes are the kinds of records that a span has, in the order of the file.
func (s *Span) keyPrefixes() []byte {
	switch {
	case s.FromPlatform:
		return []byte{state.KeySignedRequest}
	case s.Sent:
		return []byte{state.KeyOut, state.KeyReceipt}
	}
	return []byte{state.KeyEvidence}
}

func (s *Span) keyBounds(prefix byte) ([]byte, []byte) {
	return state.Key(prefix, peerKey(s.Peer, s.FromEpoch, s.FromLast+1)),
		state.Key(prefix, peerKey(s.Peer, s.ToEpoch, s.ToLast+1))
}

// ArchiveItem is one record of an archive: exactly one of the pointers is set.
type ArchiveItem struct {
	Peer          federation.Region
	Epoch, Number uint64 // of the message, of the first message of a parcel, or that a receipt acks
	Received      *Evidence
	Sent          *OutMessage
	Receipt       *Receipt
	SignedRequest *SignedRequestRecord // a platform's request; Number counts them, Peer is the region itself
}

// ArchiveCursor is how far an archive is read. The zero value is its beginning.
type ArchiveCursor struct {
	span, part int
	next       []byte // key in that part; nil: its first
}

// IsAtEnd reports whether all of an archive is read.
func (c *ArchiveCursor) IsAtEnd(a *ArchiveRecord) bool { return c.span == len(a.Spans) }

// ArchiveItems visits what belongs to an archive from a cursor on, in the order of its file, until visit returns false.
// The bytes of an item are valid until visit returns.
func (v View) ArchiveItems(a *ArchiveRecord, c *ArchiveCursor, visit func(*ArchiveItem) bool) error {
	for ; !c.IsAtEnd(a); c.span, c.part = c.span+1, 0 {
		s := &a.Spans[c.span]
		for prefixes := s.keyPrefixes(); c.part < len(prefixes); c.part++ {
			lo, hi := s.keyBounds(prefixes[c.part])
			if c.next != nil {
				lo, c.next = c.next, nil
			}
			var failed error
			v.State.Scan(lo, hi, func(key, value []byte) bool {
				var item *ArchiveItem
				if item, failed = decodeArchiveItem(s.Peer, key, value); failed == nil && !visit(item) {
					c.next = append(slices.Clone(key), 0)
				}
				return failed == nil && c.next == nil
			})
			if failed != nil || c.next != nil {
				return failed
			}
		}
	}
	return nil
}

func decodeArchiveItem(peer federation.Region, key, value []byte) (*ArchiveItem, error) {
	numbers := key[1+len(peer):]
	item := &ArchiveItem{Peer: peer, Epoch: binary.BigEndian.Uint64(numbers), Number: binary.BigEndian.Uint64(numbers[8:])}
	var r record.Record
	switch key[0] {
	case state.KeyEvidence:
		item.Received = new(Evidence)
		r = item.Received
	case state.KeyOut:
		item.Sent = new(OutMessage)
		r = item.Sent
	case state.KeyReceipt:
		item.Receipt = new(Receipt)
		r = item.Receipt
	case state.KeySignedRequest:
		item.SignedRequest = new(SignedRequestRecord)
		r = item.SignedRequest
	}
	return item, record.Borrow(value, r)
}

// Archive finds an archive by its number; number 0 is the newest.
func (v View) Archive(no uint64) (*ArchiveRecord, error) {
	if no == 0 {
		last, err := state.Read[cutRecord](v.State, state.KeyArchive, archiveCutKey)
		if err != nil || last == nil {
			return nil, err
		}
		no = last.No
	}
	return state.Read[ArchiveRecord](v.State, state.KeyArchive, archiveKey(no))
}

// Archives visits all archives from a number on, oldest first.
func (v View) Archives(from uint64, visit func(*ArchiveRecord) bool) error {
	var failed error
	v.State.Scan(state.Key(state.KeyArchive, archiveKey(from)), []byte{state.KeyArchive, 'a' + 1},
		func(_, value []byte) bool {
			a := new(ArchiveRecord)
			failed = record.Decode(value, a)
			return failed == nil && visit(a)
		})
	return failed
}

// ArchiveBacklog counts the messages applied or acked and the requests since the last cut, and returns when that was.
func (v View) ArchiveBacklog() (uint64, time.Time, error) {
	last, err := state.Read[cutRecord](v.State, state.KeyArchive, archiveCutKey)
	if err != nil {
		return 0, time.Time{}, err
	}
	if last == nil {
		last = new(cutRecord)
	}
	done := map[string]Span{}
	for _, s := range last.Spans {
		done[spanName(&s)] = s
	}
	var n uint64
	lo := []byte{state.KeyLink}
	v.State.Scan(lo, state.PrefixEnd(lo), func(key, value []byte) bool {
		var link LinkRecord
		if err = record.Decode(value, &link); err != nil {
			return false
		}
		for _, to := range []Span{
			{Peer: federation.Region(key[1:]), ToEpoch: link.In.Epoch, ToLast: link.In.Applied},
			{Peer: federation.Region(key[1:]), Sent: true, ToEpoch: link.Out.Epoch, ToLast: link.Out.Acked},
		} {
			if before := done[spanName(&to)]; before.ToEpoch == to.ToEpoch {
				n += to.ToLast - min(before.ToLast, to.ToLast)
			} else {
				n += to.ToLast
			}
		}
		return true
	})
	if err != nil {
		return 0, last.Cut, err
	}
	asked, err := lastSignedRequest(v.State)
	for _, before := range last.Spans {
		if before.FromPlatform {
			asked -= min(before.ToLast, asked)
		}
	}
	return n + asked, last.Cut, err
}

func spanName(s *Span) string {
	switch {
	case s.FromPlatform:
		return string(s.Peer) + "r"
	case s.Sent:
		return string(s.Peer) + "o"
	}
	return string(s.Peer) + "i"
}
