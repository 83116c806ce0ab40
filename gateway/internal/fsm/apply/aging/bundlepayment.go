package aging

// This file decides when a payment or a hold may leave the state, and collects its rows.

import (
	"math"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// archivableBook is a Book whose old records can leave the state. Those of any other Book stay.
type archivableBook interface {
	HoldKey(ref string) []byte
	RefundKey(ref string) []byte
	PostingKey(ref string) []byte
	MovementPrefix() []byte
	DecodeMovement(key, value []byte) (adapters.Movement, error)
}

// collection is a bundle while its rows are collected.
type collection struct {
	*cutter
	rows    []ledger.Row
	changed time.Time
	stays   bool
}

// takeByID is the source of payments or holds. The ids of each region are in the order of time.
func (c *cutter) takeByID(collect func(ledger.Row) (ledger.Bundle, time.Time)) func(ledger.Row) {
	return func(r ledger.Row) {
		id := string(r.Key[1:])
		if !ledger.IsMadeBefore(id, c.cut.Before) {
			if len(id) > ledger.IDPrefix {
				c.skip(r.Key[:1+ledger.IDPrefix])
			}
			return
		}
		if b, changed := collect(r); b.ID != "" {
			c.add(b, ledger.IDTime(id), changed)
		}
	}
}

// bundlePayment returns the visit region's rows of a payment and the time of their last change. The bundle is empty if
// the payment has to stay.
func (c *cutter) bundlePayment(r ledger.Row) (ledger.Bundle, time.Time) {
	var p ledger.PaymentRecord
	c.x.Fail(record.Decode(r.Value, &p))
	s := &collection{cutter: c}
	s.require(p.State.Final() && (p.Recovery == nil || !p.Recovery.Unsettled) && !c.isNeeded(p.ID), p.Due, p.StateChanges)
	if p.Premium != "" {
		rec := state.Load[ledger.PremiumRecord](c.x.State, state.KeyPremium, p.Premium)
		s.stays = s.stays || rec != nil && rec.State.IsOpen()
	}
	// A home that has no register yet must still learn of the premium, until nobody can pay for that year any more.
	unreported := findRows(c.x, ledger.RegisterKey(ledger.KeyUnreported, p.Beneficiary.Region, p.ID))
	if !s.stays && len(unreported) > 0 {
		s.stays = !visit.IsPremiumBefore(visit.LocalPremium(c.x, &p, p.Created), c.cut.Before)
	}
	// Nothing reads the identities of a finished payment. Without them, no archive depends on a key at rest.
	p.Beneficiary.Sealed, p.Persons = nil, ledger.PersonBundle{}
	entry := ledger.IDWithTime(p.Created, p.ID)
	s.rows = append([]ledger.Row{{Key: r.Key, Value: record.Encode(&p)}}, unreported...)
	if p.Bill.ID != "" { // the bill's own record stays out, because other payments share it
		s.rows = append(s.rows, ledger.Row{Key: state.KeyOf(state.KeyByBill, p.Bill.ID, entry)})
	}
	s.take(state.KeyOf(state.KeyByVisit, p.VisitID, entry), ledger.RegisterKey(ledger.KeyPremiumStage, p.ID))
	for i := range p.Legs {
		l := &p.Legs[i]
		s.stays = s.stays || !l.State.Final()
		if l.Region != string(c.x.Self) {
			s.takeMovement(l.Region, l.HoldID)
		}
	}
	for n := 1; n <= p.Refunds; n++ {
		s.takeRefund(refund.ID(p.ID, n))
	}
	b, changed := s.finish(p.ID)
	if bill := c.x.TrimID(p.Bill.ID); b.ID != "" && p.Counted > 0 && c.x.View().IsAboveArchivedBills(p.Institution, bill) {
		c.x.Set(state.Key(state.KeyPaymentArchive, ledger.PartBill+p.Institution), []byte(bill))
	}
	return b, changed
}

func (s *collection) takeRefund(id string) {
	r := state.Load[ledger.RefundRecord](s.x.State, state.KeyRefund, id)
	if r == nil {
		return
	}
	s.require(r.State().Final(), r.Due, r.StateChanges)
	s.take(state.Key(state.KeyRefund, id))
	for _, l := range r.Legs {
		if l.Receiver() != string(s.x.Self) {
			s.takeMovement(l.Receiver(), (&refund.Return{RefundID: id, HoldID: l.HoldID}).Ref())
		}
	}
}

// bundleHold is bundlePayment for a hold in the payer's region.
func (c *cutter) bundleHold(r ledger.Row) (ledger.Bundle, time.Time) {
	var h ledger.HoldRecord
	c.x.Fail(record.Decode(r.Value, &h))
	s := &collection{cutter: c, rows: []ledger.Row{r}}
	s.require(h.State.Final() && h.PendingCall() == 0 && !c.isNeeded(h.ID), h.Due, h.StateChanges)
	s.takeMovement(h.Origin, h.ID)
	book, _ := c.x.Config.Book.(archivableBook)
	if book != nil && adapters.ValidRef(h.ID) {
		s.take(book.HoldKey(h.ID))
	}
	for _, m := range h.Movements() {
		s.takeStatementRow(&h, m.At, m.Kind, 0)
	}
	returns, err := c.x.View().ReturnsOf(h.ID)
	c.x.Fail(err)
	for _, back := range returns {
		s.require(back.State.Final() && back.PendingCall() == 0, back.Due, back.StateChanges)
		s.take(state.Key(state.KeyReturn, back.Key()))
		s.takeMovement(h.Origin, back.Ref())
		_, n, _ := refund.OfID(back.RefundID)
		s.takeStatementRow(&h, back.Ended, hold.MoveRefund, n)
		if book != nil && adapters.ValidRef(back.Ref()) {
			s.take(book.RefundKey(back.Ref()))
		}
		if book != nil && back.Credited {
			s.take(book.RefundKey(ledger.FormatReturnRef(back.Ref(), 1)))
		}
	}
	return s.finish(h.ID)
}

func (s *collection) takeStatementRow(h *ledger.HoldRecord, at time.Time, kind hold.MoveKind, n int) {
	s.take(state.Key(state.KeyStatement, state.JoinKey(h.Account)+journal.MovementKey(at, h.ID, kind, n)))
}

func (s *collection) take(keys ...[]byte) { s.rows = append(s.rows, findRows(s.x, keys...)...) }

// require keeps the bundle in the state unless one of its records has ended and waits for nothing.
func (s *collection) require(ended bool, due time.Time, changes []ledger.StateChange) {
	s.stays = s.stays || !ended || !due.IsZero()
	s.changed = ledger.Latest(s.changed, ledger.LastChange(changes, time.Time{}))
}

// takeMovement adds a capture or refund, if it counts in a day. That day must be cleared.
func (s *collection) takeMovement(region, id string) {
	peer := federation.Region(region)
	m := s.x.FindMovement(peer, id)
	if m == nil {
		return
	}
	s.take(state.Key(state.KeyPairMovement, id+region))
	if m.Amount > 0 {
		s.take(state.Key(state.KeyPairDay, s.x.View().KeyInDay(peer, m.Day, id)))
		s.stays = s.stays || !isDayCleared(s.x, peer, m.Day)
	}
}

func (s *collection) finish(id string) (ledger.Bundle, time.Time) {
	if s.stays || !s.changed.Before(s.cut.Quiet) || s.x.Err != nil {
		return ledger.Bundle{}, time.Time{}
	}
	return ledger.Bundle{ID: id, Rows: s.rows}, s.changed
}

// isNeeded reports whether operators still have to act on a payment, or on one of its holds or refunds.
func (c *cutter) isNeeded(id string) bool {
	if c.needed == nil {
		c.needed = map[string]bool{}
		c.x.View().VisitOpenAlarms(func(a ledger.Alarm) bool {
			c.needed[paymentOfAny(a.ID)] = true
			return true
		})
		for _, key := range state.Keys(c.x.Txn, state.Key(state.KeyClearing, ledger.PartUnsettled), "", math.MaxInt) {
			c.needed[paymentOfAny(key[len(ledger.PartUnsettled):])] = true
		}
		for _, key := range state.Keys(c.x.Txn, state.Key(state.KeyLife, ledger.PartKept), "", math.MaxInt) {
			_, item, _ := strings.Cut(key, " ")
			c.needed[paymentOfAny(item)] = true
		}
	}
	return c.needed[paymentOfAny(id)]
}

// paymentOfAny returns the payment of a hold, refund or movement. It returns any other id up to its first slash.
func paymentOfAny(id string) string {
	id, _, _ = strings.Cut(id, "/")
	if of := ledger.PaymentOfHold(id) + ledger.PaymentOfRefund(id); of != "" {
		return of
	}
	return id
}

// CountBundle takes a payment out of its bill's record, or a hold out of its visit's use, with sign -1. With sign 1 it
// counts a recalled one again. These records therefore cover only the state, and go when their last payment does.
func CountBundle(x *journal.Tx, b *ledger.Bundle, sign money.Amount) {
	switch anchor := b.Rows[0]; anchor.Key[0] {
	case state.KeyPayment:
		var p ledger.PaymentRecord
		x.Fail(record.Decode(anchor.Value, &p))
		bill := visit.FindBill(x, p.Institution, p.Bill.ID)
		bill.Used += sign * p.Counted
		if bill.First == ledger.IDWithTime(p.Created, p.ID) {
			bill.First = "" // the bundle has an index row in its place
		}
		if bill.IsEmpty() {
			bill = nil
		}
		visit.KeepBill(x, p.Institution, p.Bill.ID, bill)
	case state.KeyHold:
		var h ledger.HoldRecord
		x.Fail(record.Decode(anchor.Value, &h))
		key := ledger.VisitUseKey(h.Account, h.Origin, h.VisitID)
		payer.AddUse(x, key, sign*h.Counted)
		if payer.AmountUsed(x, key) == 0 {
			x.Uses.Put(key, nil)
		}
	}
}
