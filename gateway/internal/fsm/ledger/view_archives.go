package ledger

// This file has the keys of evidence archives, and reads the items that belong to each archive.

import (
	"encoding/binary"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// ArchiveKey is the key of an evidence archive's record under state.KeyArchive.
func ArchiveKey(no uint64) string { return string(binary.BigEndian.AppendUint64([]byte{'a'}, no)) }

// ArchiveCutKey is the key of the CutRecord under state.KeyArchive.
const ArchiveCutKey = "p"

// KeyPrefixes are the kinds of records that a span has, in the order of the file.
func (s *Span) KeyPrefixes() []byte {
	switch {
	case s.FromPlatform:
		return []byte{state.KeySignedRequest}
	case s.Sent:
		return []byte{state.KeyOut, state.KeyReceipt}
	}
	return []byte{state.KeyEvidence}
}

// KeyBounds returns the first key of the span under a prefix, and the first key after it.
func (s *Span) KeyBounds(prefix byte) ([]byte, []byte) {
	return state.Key(prefix, PeerKey(s.Peer, s.FromEpoch, s.FromLast+1)),
		state.Key(prefix, PeerKey(s.Peer, s.ToEpoch, s.ToLast+1))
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
		for prefixes := s.KeyPrefixes(); c.part < len(prefixes); c.part++ {
			lo, hi := s.KeyBounds(prefixes[c.part])
			if c.next != nil {
				lo, c.next = c.next, nil
			}
			var failed error
			v.State.Scan(lo, hi, func(key, value []byte) bool {
				var item *ArchiveItem
				if item, failed = DecodeArchiveItem(s.Peer, key, value); failed == nil && !visit(item) {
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

// DecodeArchiveItem reads a stored record of a link as an item of an archive.
func DecodeArchiveItem(peer federation.Region, key, value []byte) (*ArchiveItem, error) {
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
		last, err := state.Read[CutRecord](v.State, state.KeyArchive, ArchiveCutKey)
		if err != nil || last == nil {
			return nil, err
		}
		no = last.No
	}
	return state.Read[ArchiveRecord](v.State, state.KeyArchive, ArchiveKey(no))
}

// Archives visits all archives from a number on, oldest first.
func (v View) Archives(from uint64, visit func(*ArchiveRecord) bool) error {
	var failed error
	v.State.Scan(state.Key(state.KeyArchive, ArchiveKey(from)), []byte{state.KeyArchive, 'a' + 1},
		func(_, value []byte) bool {
			a := new(ArchiveRecord)
			failed = record.Decode(value, a)
			return failed == nil && visit(a)
		})
	return failed
}

// ArchiveBacklog counts the messages applied or acked and the requests since the last cut, and returns when that was.
func (v View) ArchiveBacklog() (uint64, time.Time, error) {
	last, err := state.Value[CutRecord](v.State, state.KeyArchive, ArchiveCutKey)
	if err != nil {
		return 0, time.Time{}, err
	}
	done := map[string]Span{}
	for _, s := range last.Spans {
		done[SpanName(&s)] = s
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
			if before := done[SpanName(&to)]; before.ToEpoch == to.ToEpoch {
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
	asked, err := LastSignedRequest(v.State)
	for _, before := range last.Spans {
		if before.FromPlatform {
			asked -= min(before.ToLast, asked)
		}
	}
	return n + asked, last.Cut, err
}

// SpanName identifies the peer and the direction of a span.
func SpanName(s *Span) string {
	switch {
	case s.FromPlatform:
		return string(s.Peer) + "r"
	case s.Sent:
		return string(s.Peer) + "o"
	}
	return string(s.Peer) + "i"
}

// SaltEntry is the size of one kept salt: the epoch and number of its message, and the salt.
const SaltEntry = 8 + 8 + federation.SaltSize

// SaltsPrefix begins the keys of the salts that are kept for an archive.
func SaltsPrefix(archive uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{state.KeyArchive, 's'}, archive)
}
