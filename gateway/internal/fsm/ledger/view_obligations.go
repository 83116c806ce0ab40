package ledger

// This file lists the holds, payments and refunds that two regions compare after one of them was restored.

import (
	"cmp"
	"encoding/hex"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/record"
)

// Bounds of one page of the comparison.
const (
	obligationsPage    = 100  // items in one answer
	obligationsScanMax = 4096 // records looked at for one
)

// compareWindow is how long ago an item may have ended to be compared still. After the restore of an older backup the
// comparison reaches back to a day before it.
const compareWindow = 30 * 24 * time.Hour

// Obligations is a page, from behind a cursor, of the holds, legs and refunds that this region shares with a peer:
// those that are open, and those that ended lately. An empty cursor is the end.
func (v View) Obligations(peer federation.Region, after string, now time.Time) ([]Obligation, string, error) {
	link, err := v.Link(peer)
	if err != nil {
		return nil, "", err
	}
	s := &obligationScan{v: v, peer: string(peer), since: link.Recovery.comparedSince(now)}
	if link.Recovery != nil && link.Recovery.Auto != nil && isCursorByPeer(after) {
		after, err = s.listByPeer(after)
		return s.out, after, err
	}
	return s.listAll(after)
}

// listAll reads the payments and refunds of all peers, and so also finds those that ended without moving money.
func (s *obligationScan) listAll(after string) ([]Obligation, string, error) {
	prefixes := []struct {
		lo   []byte
		take func(value []byte) error
	}{
		{state.Key(state.KeyHold, "h-"+s.peer+"-"), decodeThen(s.addHold)},
		{[]byte{state.KeyPayment}, decodeThen(s.addPayment)},
		{s.waitingPrefix(), decodeThen(func(w *WaitingRecord) { s.out = append(s.out, w.listRefunds()...) })},
		{[]byte{state.KeyReturn}, decodeThen(s.addReturn)},
		{[]byte{state.KeyRefund}, decodeThen(s.addRefund)},
	}
	for _, p := range prefixes {
		lo := p.lo
		if after != "" {
			if after >= string(state.PrefixEnd(p.lo)) || after < string(p.lo) {
				continue
			}
			lo = append([]byte(after), 0)
		}
		after = ""
		if err := s.scanRange(lo, state.PrefixEnd(p.lo), p.take); err != nil {
			return nil, "", err
		}
		if s.isFull() {
			return s.out, s.last, nil
		}
		s.last = string(p.lo)
	}
	return s.out, "", nil
}

func (r *LinkRecovery) comparedSince(now time.Time) time.Time {
	since := now.Add(-compareWindow)
	if r == nil || r.Auto == nil || r.Auto.LostFrom.IsZero() || r.Auto.LostFrom.AddDate(0, 0, -1).After(since) {
		return since
	}
	return r.Auto.LostFrom.AddDate(0, 0, -1)
}

type obligationScan struct {
	v     View
	peer  string
	since time.Time
	out   []Obligation
	seen  int
	last  string
}

func (s *obligationScan) isFull() bool {
	return len(s.out) >= obligationsPage || s.seen >= obligationsScanMax
}

func (s *obligationScan) scanRange(lo, hi []byte, take func(value []byte) error) error {
	var failed error
	s.v.State.Scan(lo, hi, func(key, value []byte) bool {
		s.seen++
		s.last = string(key)
		failed = take(value)
		return failed == nil && !s.isFull()
	})
	return failed
}

// decodeThen hands the decoded records to add.
func decodeThen[T any, P state.Pointer[T]](add func(v *T)) func(value []byte) error {
	return func(value []byte) error {
		v := new(T)
		err := record.Decode(value, P(v))
		if err == nil {
			add(v)
		}
		return err
	}
}

func (s *obligationScan) addHold(h *HoldRecord) {
	if h.Origin == s.peer && (!h.State.Final() || h.Ended.After(s.since)) {
		s.out = append(s.out, holdObligation(h))
	}
}

func (s *obligationScan) addPayment(p *PaymentRecord) {
	for i := range p.Legs {
		l := &p.Legs[i]
		if l.Region == s.peer && (!l.State.Final() || p.Created.After(s.since)) {
			s.out = append(s.out, legObligation(l))
		}
	}
}

func (s *obligationScan) addReturn(r *ReturnRecord) {
	if r.Origin == s.peer && r.Asked.After(s.since) {
		s.out = append(s.out, returnObligation(r))
	}
}

func (s *obligationScan) addRefund(r *RefundRecord) {
	for i := range r.Legs {
		if r.Legs[i].Receiver() == s.peer && r.Created.After(s.since) {
			s.out = append(s.out, refundObligation(r, &r.Legs[i]))
		}
	}
}

// Obligation finds one hold, leg or refund that this region shares with a peer; nil if it has none, or if it is not the
// peer's.
func (v View) Obligation(peer federation.Region, kind, id string) (*Obligation, error) {
	var found Obligation
	var owner string // the other region
	refundID, holdID := SplitRefundLegID(id)
	switch kind {
	case ObligationHold:
		h, err := v.Hold(id)
		if err != nil || h == nil {
			return nil, err
		}
		found, owner = holdObligation(h), h.Origin
	case ObligationLeg:
		paymentID, _ := payment.OfHold(id)
		p, err := v.Payment(paymentID)
		if err != nil || p == nil {
			return nil, err
		}
		if l := p.Leg(id); l != nil {
			found, owner = legObligation(l), l.Region
		}
	case ObligationReturn:
		r, err := v.Return(ReturnKey(holdID, refundID))
		if err != nil || r == nil {
			return nil, err
		}
		found, owner = returnObligation(r), r.Origin
	case ObligationRefundLeg:
		r, err := v.Refund(refundID)
		if err != nil || r == nil {
			return nil, err
		}
		if l := r.Leg(holdID); l != nil {
			found, owner = refundObligation(r, l), l.Receiver()
		}
	}
	if owner != string(peer) {
		return nil, nil //nolint:nilnil // see View
	}
	return &found, nil
}

// Counterpart is what this region has for an item that a peer has listed.
func (v View) Counterpart(peer federation.Region, there Obligation) (*Obligation, error) {
	return v.Obligation(peer, counterpartKind(there.Kind), there.ID)
}

// Differences visits the differences that were found with a peer.
func (v View) Differences(peer federation.Region, visit func(*Difference) bool) error {
	return state.Each(v.State, state.KeyOf(state.KeyDifference, string(peer)), visit)
}

// Obligation is a hold or refund between two regions as one side knows it: its state, in words that both sides use, and
// the amount that is held, or was captured or refunded.
type Obligation struct {
	Kind   string
	ID     string
	State  string
	Amount money.Amount
}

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
	unread := state.Each(s.v.State, s.waitingPrefix(), func(w *WaitingRecord) bool {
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
				add(r.Legs[i].Receiver(), r.Legs[i].State == refund.Requested, refundObligation(r, &r.Legs[i]))
			}
			return true
		},
		Returns: func(r *ReturnRecord) bool { return add(r.Origin, true, returnObligation(r)) },
	})
	for _, key := range lists.Keys(found) {
		if s.out, s.last = append(s.out, found[key]), key; s.isFull() {
			break
		}
	}
	return cmp.Or(err, unread)
}

// waitingPrefix begins the keys of the messages that wait for the peer's archived holds.
func (s *obligationScan) waitingPrefix() []byte {
	return state.Key(state.KeyPaymentArchive, PartWaiting+string(state.Key(state.KeyHold, "h-"+s.peer+"-")))
}

// listRefunds lists the refunds that wait for an archived hold. They have no record yet, but they will move money.
func (w *WaitingRecord) listRefunds() []Obligation {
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
	prefix := state.Key(state.KeyPairDay, PartMovement+s.peer)
	first := state.Key(state.KeyPairDay, PairDayKey(PartMovement, peer, date.Of(s.since)))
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
