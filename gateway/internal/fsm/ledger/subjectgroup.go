package ledger

// This file makes the index of subjects cheap for payments, from FormatHistory on. One entry covers all payments whose
// IDs were made in the same second, and a block of consecutive records on one link. Under load, many messages therefore
// rewrite the same entry, and few keys reach the disk. A reader scans the blocks of the payment's group.

import (
	"bytes"
	"encoding/binary"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/state"
)

const (
	groupBlock    = 64 // numbers on a link that one entry covers
	randomLetters = 13 // at the end of a payment's ID
	// groupLetters is the length of a payment's ID without the random letters and the last ten bits of its time.
	groupLetters = IDPrefix + TimeLetters - 2
)

// SubjectGroup returns the group of a payment whose ID contains its time, and "" for any other subject.
func SubjectGroup(subject string) string {
	if len(subject) != IDPrefix+TimeLetters+randomLetters && BillTagOf(subject) == "" || subject[0] != 'p' {
		return ""
	}
	return subject[:groupLetters]
}

// IsGrouped reports whether the format in force puts a subject's messages into the entries of a group.
func (f InForce) IsGrouped(subject string) bool {
	return SubjectGroup(subject) != "" &&
		(!f.ReplaysBefore(FormatRoutine) || !f.ReplaysBefore(FormatHistory) && BillTagOf(subject) == "")
}

// letter is that of the record which contains the message.
func (p MessagePlace) letter() byte {
	switch {
	case p.FromPlatform:
		return state.KeySignedRequest
	case p.Sent:
		return state.KeyOut
	}
	return state.KeyEvidence
}

// groupMark separates the entries of a group from those of a subject that a peer has named like the group.
const groupMark = '*'

func groupPrefix(group string) []byte {
	return append(state.AppendPart(append(make([]byte, 0, 48), state.KeySubject), group), groupMark)
}

// GroupKey is the entry for a message in the record with a number. Its value is the number of its last record.
func (p MessagePlace) GroupKey(group string, record uint64) []byte {
	return AppendPeerKey(append(groupPrefix(group), p.letter()), p.Peer, p.Epoch, record/groupBlock)
}

// VisitSubjects visits the messages of a record that are about a payment, grant or mandate, with the record's time.
func (a *ArchiveItem) VisitSubjects(visit func(subject string, p MessagePlace, at time.Time)) {
	p := MessagePlace{Sent: a.Sent != nil, Peer: a.Peer, Epoch: a.Epoch, Number: a.Number}
	about := func(body []byte, at time.Time) {
		if b, err := wire.Decode(body); err == nil {
			if subject := MessageSubject(b); subject != "" {
				visit(subject, p, at)
			}
		}
	}
	switch {
	case a.Sent != nil:
		about(a.Sent.Body, a.Sent.At)
	case a.SignedRequest != nil:
		p.FromPlatform = true
		visit(a.SignedRequest.Subject, p, a.SignedRequest.At)
	case a.Received != nil:
		for _, message := range a.Received.Parcel.Messages {
			p.Number = message.Number
			about(message.Body, a.Received.At)
		}
	}
}

// findGrouped visits the places of the requests, or else of the messages, that the entries of a payment's group lead
// to. first is the number of the record.
func (v View) findGrouped(subject string, requests bool, visit func(p MessagePlace, first uint64)) error {
	group := SubjectGroup(subject)
	if group == "" {
		return nil
	}
	var ends [][]byte // the key of each block's last record
	lo := groupPrefix(group)
	v.State.Scan(lo, state.PrefixEnd(lo), func(key, value []byte) bool {
		rest := key[len(lo):]
		if len(rest) == 1+6+16 && len(value) == 8 && (rest[0] == state.KeySignedRequest) == requests {
			ends = append(ends, append(bytes.Clone(rest[:1+6+8]), value...))
		}
		return true
	})
	var err error
	mention := []byte(subject[len(subject)-randomLetters:]) // the IDs of holds and refunds contain it too
	for _, end := range ends {
		last := binary.BigEndian.Uint64(end[1+6+8:])
		begin := binary.BigEndian.AppendUint64(bytes.Clone(end[:1+6+8]), last-last%groupBlock)
		v.State.Scan(begin, append(end, 0), func(key, value []byte) bool {
			if bytes.Contains(value, mention) {
				err = visitMentions(subject, key, value, visit)
			}
			return err == nil
		})
		if err != nil {
			break
		}
	}
	return err
}

func visitMentions(subject string, key, value []byte, visit func(p MessagePlace, first uint64)) error {
	item, err := DecodeArchiveItem(federation.Region(key[1:7]), key, value)
	if err == nil {
		item.VisitSubjects(func(about string, p MessagePlace, _ time.Time) {
			if about == subject {
				visit(p, item.Number)
			}
		})
	}
	return err
}
