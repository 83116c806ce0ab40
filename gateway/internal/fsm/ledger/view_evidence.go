package ledger

// This file tells readers of archives which evidence has left the state, and returns the salts that stayed behind.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// searchArchives returns the number of the first archive that is reached, or the number after the newest. All later
// archives must be reached too.
func (v View) searchArchives(reached func(*ArchiveRecord) bool) (uint64, error) {
	last, err := state.Value[CutRecord](v.State, state.KeyArchive, ArchiveCutKey)
	lo, hi := uint64(1), last.No+1
	for lo < hi && err == nil {
		var a *ArchiveRecord
		mid := (lo + hi) / 2
		if a, err = v.Archive(mid); a != nil && reached(a) {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	return lo, err
}

// FirstArchiveSince returns the number of the first archive that can contain evidence from a given time.
func (v View) FirstArchiveSince(since time.Time) (uint64, error) {
	return v.searchArchives(func(a *ArchiveRecord) bool { return !a.Cut.Before(since) })
}

// LastDroppedArchive returns the number of the newest archive that has left the state in whole or in part, or 0.
// Archives leave in the order of their numbers.
func (v View) LastDroppedArchive() (uint64, error) {
	whole, err := v.searchArchives(func(a *ArchiveRecord) bool { return !a.Gone && !a.Dropping })
	return whole - 1, err
}

// HasDroppedAfter reports whether messages that follow a place on its link may have left the state.
func (v View) HasDroppedAfter(after MessagePlace) (bool, error) {
	next, err := v.searchArchives(func(a *ArchiveRecord) bool { return !a.Gone })
	if err != nil {
		return false, err
	}
	isLink := func(s Span) bool { return s.Peer == after.Peer && s.Sent == after.Sent && !s.FromPlatform }
	last, err := state.Value[CutRecord](v.State, state.KeyArchive, ArchiveCutKey)
	i := slices.IndexFunc(last.Spans, isLink)
	if err != nil || i < 0 {
		return false, err
	}
	epoch, number := last.Spans[i].ToEpoch, last.Spans[i].ToLast
	err = v.Archives(next, func(a *ArchiveRecord) bool {
		if i = slices.IndexFunc(a.Spans, isLink); i < 0 {
			return true
		}
		if epoch, number = a.Spans[i].FromEpoch, a.Spans[i].FromLast; a.Dropping {
			epoch, number = a.Spans[i].ToEpoch, a.Spans[i].ToLast
		}
		return false
	})
	nothing := epoch <= 1 && number == 0
	return !nothing && cmp.Or(cmp.Compare(epoch, after.Epoch), cmp.Compare(number, after.Number)) > 0, err
}

// PersonsSalt returns the salt of a received message that is in an archive. It is zero if the salt is no longer kept.
func (v View) PersonsSalt(archive uint64, p MessagePlace) [federation.SaltSize]byte {
	var salt [federation.SaltSize]byte
	link, place := append(SaltsPrefix(archive), p.Peer...), AppendPeerKey(nil, "", p.Epoch, p.Number)
	v.State.Scan(slices.Concat(link, place), state.PrefixEnd(link), func(_, value []byte) bool {
		for entry := range slices.Chunk(value, SaltEntry) {
			if bytes.HasPrefix(entry, place) {
				copy(salt[:], entry[len(place):])
			}
		}
		return false
	})
	return salt
}

// OldestSalts returns the first archive from a number on whose salts are kept, or nil.
func (v View) OldestSalts(from uint64) (*ArchiveRecord, error) {
	var no uint64
	v.State.Scan(SaltsPrefix(from), []byte{state.KeyArchive, 's' + 1}, func(key, _ []byte) bool {
		no = binary.BigEndian.Uint64(key[2:])
		return false
	})
	if no == 0 {
		return nil, nil //nolint:nilnil // see View
	}
	return v.Archive(no)
}
