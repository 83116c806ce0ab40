package ledger

// This file decides when a payment or a hold may leave the state, and collects its rows.

import (
	"math"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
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
	rows    []Row
	changed time.Time
	stays   bool
}

// takeByID is the source of payments or holds. The ids of each region are in the order of time.
func (c *cutter) takeByID(collect func(Row) (Bundle, time.Time)) func(Row) {
	return func(r Row) {
		id := string(r.Key[1:])
		if !isMadeBefore(id, c.cut.Before) {
			if len(id) > idPrefix {
				c.skip(r.Key[:1+idPrefix])
			}
			return
		}
		if b, changed := collect(r); b.ID != "" {
			c.add(b, idTime(id), changed)
		}
	}
}

// bundlePayment returns the visit region's rows of a payment and the time of their last change. The bundle is empty if
// the payment has to stay.
func (c *cutter) bundlePayment(r Row) (Bundle, time.Time) {
	var p PaymentRecord
	c.Fail(record.Decode(r.Value, &p))
	s := &collection{cutter: c}
	s.require(p.State.Final() && (p.Recovery == nil || !p.Recovery.Unsettled) && !c.isNeeded(p.ID), p.Due, p.StateChanges)
	if p.Premium != "" {
		rec := state.Load[PremiumRecord](c.Tx, state.KeyPremium, p.Premium)
		s.stays = s.stays || rec != nil && rec.State.IsOpen()
	}
	// A home that has no register yet must still learn of the premium, until nobody can pay for that year any more.
	unreported := c.findRows(registerKey(keyUnreported, p.Beneficiary.Region, p.ID))
	s.stays = s.stays || len(unreported) > 0 && !isPremiumBefore(c.localPremium(&p, p.Created), c.cut.Before)
	// Nothing reads the identities of a finished payment. Without them, no archive depends on a key at rest.
	p.Beneficiary.Sealed, p.Persons = nil, PersonBundle{}
	entry := idWithTime(p.Created, p.ID)
	s.rows = append([]Row{{r.Key, record.Encode(&p)}}, unreported...)
	if p.Bill.ID != "" { // the bill's own record stays out, because other payments share it
		s.rows = append(s.rows, Row{Key: state.Key(state.KeyByBill, state.JoinKey(p.Bill.ID, entry))})
	}
	s.take(state.Key(state.KeyByVisit, state.JoinKey(p.VisitID, entry)), registerKey(keyPremiumStage, p.ID))
	for i := range p.Legs {
		l := &p.Legs[i]
		if s.stays = s.stays || !l.State.Final(); l.Region != string(c.Self) {
			s.takeMovement(l.Region, l.HoldID)
		}
	}
	for n := 1; n <= p.Refunds; n++ {
		s.takeRefund(refund.ID(p.ID, n))
	}
	b, changed := s.finish(p.ID)
	if bill := c.trimID(p.Bill.ID); b.ID != "" && p.Counted > 0 && c.view().isAboveArchivedBills(p.Institution, bill) {
		c.Set(state.Key(state.KeyPaymentArchive, partBill+p.Institution), []byte(bill))
	}
	return b, changed
}

func (s *collection) takeRefund(id string) {
	r := state.Load[RefundRecord](s.Tx, state.KeyRefund, id)
	if r == nil {
		return
	}
	s.require(r.State().Final(), r.Due, r.StateChanges)
	s.take(state.Key(state.KeyRefund, id))
	for _, l := range r.Legs {
		if l.Region != string(s.Self) {
			s.takeMovement(l.Region, (&refund.Return{RefundID: id, HoldID: l.HoldID}).Ref())
		}
	}
}

// bundleHold is bundlePayment for a hold in the payer's region.
func (c *cutter) bundleHold(r Row) (Bundle, time.Time) {
	var h HoldRecord
	c.Fail(record.Decode(r.Value, &h))
	s := &collection{cutter: c, rows: []Row{r}}
	s.require(h.State.Final() && h.PendingCall() == 0 && !c.isNeeded(h.ID), h.Due, h.StateChanges)
	s.takeMovement(h.Origin, h.ID)
	book, _ := c.cfg.Book.(archivableBook)
	if book != nil && adapters.ValidRef(h.ID) {
		s.take(book.HoldKey(h.ID))
	}
	for _, m := range h.Movements() {
		s.takeStatementRow(&h, m.At, m.Kind, 0)
	}
	returns, err := c.view().ReturnsOf(h.ID)
	c.Fail(err)
	for _, back := range returns {
		s.require(back.State.Final() && back.PendingCall() == 0, back.Due, back.StateChanges)
		s.take(state.Key(state.KeyReturn, back.key()))
		s.takeMovement(h.Origin, back.Ref())
		_, n, _ := refund.OfID(back.RefundID)
		s.takeStatementRow(&h, back.Ended, hold.MoveRefund, n)
		if book != nil && adapters.ValidRef(back.Ref()) {
			s.take(book.RefundKey(back.Ref()))
		}
	}
	return s.finish(h.ID)
}

func (s *collection) takeStatementRow(h *HoldRecord, at time.Time, kind hold.MoveKind, n int) {
	s.take(state.Key(state.KeyStatement, state.JoinKey(h.Account)+movementKey(at, h.ID, kind, n)))
}

func (s *collection) take(keys ...[]byte) { s.rows = append(s.rows, s.findRows(keys...)...) }

// require keeps the bundle in the state unless one of its records has ended and waits for nothing.
func (s *collection) require(ended bool, due time.Time, changes []StateChange) {
	s.stays = s.stays || !ended || !due.IsZero()
	s.changed = latest(s.changed, lastChange(changes, time.Time{}))
}

// takeMovement adds a capture or refund, if it counts in a day. That day must be cleared.
func (s *collection) takeMovement(region, id string) {
	peer := federation.Region(region)
	m := s.findMovement(peer, id)
	if m == nil {
		return
	}
	s.take(state.Key(state.KeyPairMovement, id+region))
	if m.Amount > 0 {
		s.take(state.Key(state.KeyPairDay, s.view().keyInDay(peer, m.Day, id)))
		s.stays = s.stays || !s.isDayCleared(peer, m.Day)
	}
}

func (s *collection) finish(id string) (Bundle, time.Time) {
	if s.stays || !s.changed.Before(s.cut.Quiet) || s.Err != nil {
		return Bundle{}, time.Time{}
	}
	return Bundle{id, s.rows}, s.changed
}

// isNeeded reports whether operators still have to act on a payment, or on one of its holds or refunds.
func (c *cutter) isNeeded(id string) bool {
	if c.needed == nil {
		c.needed = map[string]bool{}
		c.view().VisitOpenAlarms(func(a Alarm) bool {
			c.needed[paymentOfAny(a.ID)] = true
			return true
		})
		for _, key := range state.Keys(c.Txn, state.Key(state.KeyClearing, partUnsettled), "", math.MaxInt) {
			c.needed[paymentOfAny(key[len(partUnsettled):])] = true
		}
	}
	return c.needed[paymentOfAny(id)]
}

// paymentOfAny returns the payment of a hold, refund or movement. It returns any other id up to its first slash.
func paymentOfAny(id string) string {
	id, _, _ = strings.Cut(id, "/")
	if of := paymentOfHold(id) + paymentOfRefund(id); of != "" {
		return of
	}
	return id
}

// countBundle takes a payment out of its bill's record, or a hold out of its visit's use, with sign -1. With sign 1 it
// counts a recalled one again. These records therefore cover only the state, and go when their last payment does.
func (x *tx) countBundle(b *Bundle, sign money.Amount) {
	switch anchor := b.Rows[0]; anchor.Key[0] {
	case state.KeyPayment:
		var p PaymentRecord
		x.Fail(record.Decode(anchor.Value, &p))
		bill := x.findBill(p.Institution, p.Bill.ID)
		if bill.Used += sign * p.Counted; bill.First == idWithTime(p.Created, p.ID) {
			bill.First = "" // the bundle has an index row in its place
		}
		if bill.isEmpty() {
			bill = nil
		}
		x.keepBill(p.Institution, p.Bill.ID, bill)
	case state.KeyHold:
		var h HoldRecord
		x.Fail(record.Decode(anchor.Value, &h))
		key := visitUseKey(h.Account, h.Origin, h.VisitID)
		if x.addUse(key, sign*h.Counted); x.amountUsed(key) == 0 {
			x.uses.Put(key, nil)
		}
	}
}

// MayBeArchivedBill reports whether an archived payment can have paid a bill. Most institutions number their bills in
// ascending order, so their new payments read no archive.
func (v View) MayBeArchivedBill(institution, bill string) bool {
	return !v.isAboveArchivedBills(institution, strings.TrimSpace(bill))
}

// isAboveArchivedBills compares IDs by their length first. Before FormatRoutine, the highest ID keeps its spaces. They
// only make it longer, so in every format no archived ID is above it when it is trimmed.
func (v View) isAboveArchivedBills(institution, bill string) bool {
	highest, _ := v.State.Get(state.Key(state.KeyPaymentArchive, partBill+institution))
	return len(bill) > len(highest) || len(bill) == len(highest) && bill > string(highest)
}

// ArchivedBillShares lists what old payments have taken of a bill, with any spaces around its ID. It needs a view that
// includes the archives. Old payments in the state are listed too, because they can leave before the command is
// applied.
func (v View) ArchivedBillShares(f InForce, institution, bill string) ([]BillShare, error) {
	ids, err := v.listBillPayments(institution, bill)
	if err != nil {
		return nil, err
	}
	return v.listShares(f, institution, ids)
}

// ArchivedSharesOfID is ArchivedBillShares for the payments that have exactly this bill ID.
func (v View) ArchivedSharesOfID(f InForce, institution, bill string) ([]BillShare, error) {
	ids, err := v.listPaymentIDs(state.KeyByBill, bill, "", historyMax)
	if err != nil {
		return nil, err
	}
	return v.listShares(f, institution, ids)
}

func (v View) listShares(f InForce, institution string, ids []string) ([]BillShare, error) {
	var shares []BillShare
	for _, id := range ids {
		if !f.MayBeArchived(id) {
			continue
		}
		p, err := v.Payment(id)
		if err != nil {
			return shares, err
		}
		if p != nil && p.Institution == institution && p.Counted > 0 {
			shares = append(shares, BillShare{id, p.Counted})
		}
	}
	return shares, nil
}

// sumArchivedShares leaves out the payments that are in the state, because the bill's record counts them.
func (x *tx) sumArchivedShares(shares []BillShare) money.Amount {
	var sum money.Amount
	if x.Format < FormatHistory {
		return 0
	}
	for _, s := range slices.DeleteFunc(shares, func(s BillShare) bool { return x.payments.Get(s.PaymentID) != nil }) {
		sum += s.Used
	}
	return sum
}
