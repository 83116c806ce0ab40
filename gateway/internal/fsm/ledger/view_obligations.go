package ledger

// This file lists the business with one peer for the comparison after a restore. It reads only that peer's records and
// the unfinished ones. Reading all payments once for each of 400 peers would take days.
//
// The list leaves out legs and refunds that ended without moving money. If the peer's record of one is unfinished or
// has moved money, the peer's list contains it.

import (
	"cmp"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/state"
)

// The prefixes of the cursors that follow those of the holds, which are keys.
const (
	cursorOpen  = "open/"  // kind and id of the last unfinished item
	cursorMoved = "moved/" // day, place and id of the last movement, in hexadecimal
)

// isCursorByPeer reports whether listByPeer can continue from a cursor. A comparison that began before the upgrade
// continues in its own order.
func isCursorByPeer(after string) bool {
	return after == "" || after[0] == state.KeyHold || strings.HasPrefix(after, cursorOpen) ||
		strings.HasPrefix(after, cursorMoved)
}

// listByPeer fills a page and returns the next cursor. It lists the holds, then the other unfinished items, and then
// the movements. An item that ends between two pages is therefore not missed.
func (s *obligationScan) listByPeer(after string) (string, error) {
	if after == "" || after[0] == state.KeyHold {
		holds := state.Key(state.KeyHold, "h-"+s.peer+"-")
		lo, hi := max(string(holds), after+"\x00"), state.PrefixEnd(holds)
		if lo < string(hi) {
			if err := s.scanRange([]byte(lo), hi, decodeThen(s.addHold)); err != nil || s.isFull() {
				return s.last, err
			}
		}
		after = cursorOpen
	}
	if last, ok := strings.CutPrefix(after, cursorOpen); ok {
		if err := s.addUnfinished(last); err != nil || s.isFull() {
			return cursorOpen + s.last, err
		}
		after = cursorMoved
	}
	last, _ := hex.DecodeString(strings.TrimPrefix(after, cursorMoved)) // an invalid cursor only misplaces its own page
	if err := s.addMoved(string(last)); err != nil || s.isFull() {
		return cursorMoved + hex.EncodeToString([]byte(s.last)), err
	}
	return "", nil
}

func (s *obligationScan) addUnfinished(after string) error {
	found := map[string]Obligation{}
	add := func(region string, unfinished bool, o Obligation) bool {
		if region == s.peer && unfinished && o.Kind+o.ID > after {
			found[o.Kind+o.ID] = o
		}
		return true
	}
	unread := state.Each(s.v.State, s.waitingPrefix(), func(w *waitingRecord) bool {
		for _, o := range w.listRefunds() {
			add(s.peer, true, o)
		}
		return true
	})
	err := s.v.VisitOpen(OpenVisitors{
		Payments: func(p *PaymentRecord) bool {
			for i := range p.Legs {
				add(p.Legs[i].Region, !p.Legs[i].State.Final(), legObligation(&p.Legs[i]))
			}
			return true
		},
		Refunds: func(r *RefundRecord) bool {
			for i := range r.Legs {
				add(r.Legs[i].Region, r.Legs[i].State == refund.Requested, refundObligation(r, &r.Legs[i]))
			}
			return true
		},
		Returns: func(r *ReturnRecord) bool { return add(r.Origin, true, returnObligation(r)) },
	})
	for _, key := range slices.Sorted(maps.Keys(found)) {
		if s.out, s.last = append(s.out, found[key]), key; s.isFull() {
			break
		}
	}
	return cmp.Or(err, unread)
}

// waitingPrefix begins the keys of the messages that wait for the peer's archived holds.
func (s *obligationScan) waitingPrefix() []byte {
	return state.Key(state.KeyPaymentArchive, partWaiting+string(state.Key(state.KeyHold, "h-"+s.peer+"-")))
}

// listRefunds lists the refunds that wait for an archived hold. They have no record yet, but they will move money.
func (w *waitingRecord) listRefunds() []Obligation {
	var list []Obligation
	for _, item := range w.Items {
		var r ReturnRecord
		if f := item.Refund; f != nil {
			r.RefundID, r.HoldID, r.Amount = f.RefundID, f.HoldID, f.Amount
		} else if body, err := wire.Decode(item.Body); err == nil {
			m := body.GetRefund()
			r.RefundID, r.HoldID, r.Amount = m.GetRefundId(), m.GetHoldId(), money.Amount(m.GetAmount())
		}
		if r.RefundID != "" {
			list = append(list, returnObligation(&r))
		}
	}
	return list
}

func (s *obligationScan) addMoved(after string) error {
	peer := federation.Region(s.peer)
	prefix := state.Key(state.KeyPairDay, partMovement+s.peer)
	first := state.Key(state.KeyPairDay, pairDayKey(partMovement, peer, date.Of(s.since)))
	var moved []PairMovement
	s.v.State.Scan([]byte(max(string(first), string(prefix)+after+"\x00")), state.PrefixEnd(prefix),
		func(key, _ []byte) bool {
			m := PairMovement{ID: string(key[len(first)+PlaceLength:])}
			if m.IsRefund() || m.Origin() != peer { // the other movements are holds, which are already listed
				moved = append(moved, m)
			}
			s.seen, s.last = s.seen+1, string(key[len(prefix):])
			if len(s.out)+len(moved) >= obligationsPage {
				s.seen = obligationsScanMax // the page is full even if a movement has no record
			}
			return !s.isFull()
		})
	var err error
	for _, m := range moved {
		o, failed := s.v.FindObligation(peer, m)
		if err = cmp.Or(err, failed); o != nil {
			s.out = append(s.out, *o)
		}
	}
	return err
}
