package ledger

// This file writes captures and refunds into the days of their pair of regions, and closes those days.

import (
	"math"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// countHold and countReturn count a region's payments to itself only where a core system outside is compared with them.
func (x *tx) countHold(h *HoldRecord) {
	if h.InCore || h.Origin != string(x.Self) {
		x.countMovement(h.Origin, h.ID, h.Captured, h.Ended)
	}
}

func (x *tx) countReturn(h *HoldRecord, r *ReturnRecord) {
	if h.InCore || h.Origin != string(x.Self) {
		x.countMovement(h.Origin, r.Ref(), r.ReturnedAmount(), r.Ended)
	}
}

func (x *tx) countLeg(l *payment.Leg, at time.Time) {
	if l.Region != string(x.Self) {
		x.countMovement(l.Region, l.HoldID, l.Captured, at)
	}
}

func (x *tx) countRefundLeg(r *RefundRecord, l *refund.Leg, at time.Time) {
	if l.Region != string(x.Self) && l.State == refund.Done {
		x.countMovement(l.Region, (&refund.Return{RefundID: r.ID, HoldID: l.HoldID}).Ref(), l.Amount, at)
	}
}

// countMovement adds a movement to its day, once.
func (x *tx) countMovement(peer, id string, amount money.Amount, at time.Time) {
	if x.Format < FormatNotices || amount <= 0 || x.findMovement(federation.Region(peer), id) != nil {
		return
	}
	m := PairMovement{id, date.Of(at), date.Of(at), amount}
	if m.IsRefund() {
		if paid := x.findMovement(federation.Region(peer), m.HoldID()); paid != nil && paid.Amount > 0 {
			m.Of = min(m.Of, paid.Day)
		}
	}
	x.placeMovement(federation.Region(peer), m)
}

// placeMovement stores a movement; if its day is closed, as a correction of the next open one. One without an amount
// is remembered too, so that a repeated message does not bring back what operators have struck out. It returns the
// day in which the movement counts.
func (x *tx) placeMovement(peer federation.Region, m PairMovement) date.Date {
	if m.Amount > 0 {
		d := x.findPairDay(peer, m.Day)
		for d.Closed != nil {
			d = x.findPairDay(peer, d.Day+1)
		}
		if m.Day = d.Day; !d.Moved {
			d.Moved = true
			x.keepPairDay(d)
		}
		x.Store(state.KeyPairDay, x.sumMovement(peer, m, 1), &PairMovement{"", m.Day, m.Of, m.Amount})
	}
	if x.Format < FormatHistory || !m.isFoundByID() {
		x.Store(state.KeyPairMovement, m.ID+string(peer), &PairMovement{"", m.Day, m.Of, m.Amount})
	}
	return m.Day
}

func (x *tx) findPairDay(peer federation.Region, day date.Date) *PairDay {
	if x.isMonthArchived(peer, day) {
		return &PairDay{Peer: peer, Day: day, Closed: new(ClosedDay)}
	}
	if d := x.pairDays.Get(pairDayKey(partDay, peer, day)); d != nil {
		return d
	}
	return &PairDay{Peer: peer, Day: day}
}

func (x *tx) keepPairDay(d *PairDay) {
	if x.isMonthArchived(d.Peer, d.Day) {
		return
	}
	x.pairDays.Put(pairDayKey(partDay, d.Peer, d.Day), d)
	switch key := pairDayKey(partOpen, d.Peer, d.Day); {
	case x.Format < FormatInbox:
	case d.isOpen(x.Self):
		x.Store(state.KeyPairDay, key, d)
	default:
		x.Delete(state.Key(state.KeyPairDay, key))
	}
}

// indexOpenDays runs once, before the format rises to FormatInbox. It reads one small record for each peer and day.
func (x *tx) indexOpenDays() {
	days, err := x.view().ListOpenDays(x.Self, math.MaxInt32)
	if err != nil {
		x.Fail(err)
	}
	for i := range days {
		x.Store(state.KeyPairDay, pairDayKey(partOpen, days[i].Peer, days[i].Day), &days[i])
	}
}

// openReportedDays opens the days that a peer has reported, so that this region closes them or raises an alarm even if
// it knows none of their movements.
func (x *tx) openReportedDays(c *AmendDays) {
	for _, r := range c.Reported {
		if d := x.findPairDay(c.Peer, r.Day); d.Closed == nil && !d.Moved {
			d.Moved = true
			x.keepPairDay(d)
		}
	}
	if link := x.peerLink(c.Peer); link.Recovery != nil && link.Out.Epoch == c.Epoch {
		link.Recovery.DaysListed = true
		x.links.Put(string(c.Peer), link)
	}
}

func refuseChangedDay() state.Outcome {
	return state.Outcome{
		Code: code.WrongState, Detail: "The day is closed, not over, or has changed meanwhile. Compare it again.",
		DetailZH: "该业务日已关账、尚未结束或已有变动，请重新对账。",
	}
}

// reportDay keeps the result of a comparison. A closed day stays closed, whatever the peer has lost of it.
func (x *tx) reportDay(now time.Time, c *ReportDay) state.Outcome {
	if x.isMonthArchived(c.Peer, c.Day) {
		return state.Outcome{Replay: true}
	}
	d := x.findPairDay(c.Peer, c.Day)
	d.Compared, d.Differences = now, c.Found
	x.keepPairDay(d)
	x.Store(state.KeyPairDay, pairDayKey(partReport, c.Peer, c.Day), c)
	return state.Outcome{}
}

func (x *tx) closeDay(now time.Time, c *CloseDay) state.Outcome {
	peer := c.Closed.A
	if peer == x.Self {
		peer = c.Closed.B
	}
	if x.isMonthArchived(peer, c.Closed.Day) {
		return refuseChangedDay()
	}
	d := x.findPairDay(peer, c.Closed.Day)
	sum, err := x.view().SumDay(peer, d.Day, "")
	if err != nil {
		x.Fail(err)
	}
	if sum != c.Closed.Sum || d.Day >= date.Of(now) {
		return refuseChangedDay()
	}
	if x.Format < FormatAlarms {
		c.Closed.Chain = nil // nodes of older formats do not see the field
	}
	if len(c.Closed.Chain) > 0 {
		if c.Revision == nil || *c.Revision != x.readRevision(peer, d.Day) {
			return refuseChangedDay()
		}
		x.Set(state.Key(state.KeyPairDay, partChains+string(peer)), nil)
	}
	if d.Closed != nil {
		return state.Outcome{Replay: true}
	}
	d.Closed, d.Compared, d.Differences = &c.Closed, now, 0
	x.keepPairDay(d)
	x.foldSums(d)
	x.Delete(state.Key(state.KeyPairDay, pairDayKey(partReport, peer, d.Day)))
	return state.Outcome{}
}

func (x *tx) amendDays(now time.Time, c *AmendDays) state.Outcome {
	seen := map[string]bool{}
	for _, a := range c.Amendments {
		if !a.New.IsValid(x.Self, c.Peer) || a.New.Day > date.Of(now) || seen[a.New.ID] {
			return state.Refuse(code.InvalidRequest)
		}
		seen[a.New.ID] = true
		if !x.mayAmend(c.Peer, a) {
			return refuseChangedDay()
		}
	}
	for _, a := range c.Amendments {
		x.amendMovement(now, c.Peer, a)
	}
	if x.Format >= FormatInbox {
		x.openReportedDays(c)
	}
	return state.Outcome{ID: string(c.Peer)}
}

// mayAmend reports whether a movement is still as it was seen, and can change.
func (x *tx) mayAmend(peer federation.Region, a Amendment) bool {
	old := x.findMovement(peer, a.New.ID)
	if old == nil {
		old = &PairMovement{ID: a.New.ID}
	}
	return *old == a.Old && (old.Amount <= 0 || x.findPairDay(peer, old.Day).Closed == nil) &&
		!x.concernsArchive(peer, &a.New)
}

func (x *tx) amendMovement(now time.Time, peer federation.Region, a Amendment) {
	if a.Old.Amount > 0 {
		x.Delete(state.Key(state.KeyPairDay, x.sumMovement(peer, a.Old, -1)))
	}
	if x.Format >= FormatHistory {
		x.Delete(state.Key(state.KeyPairMovement, a.New.ID+string(peer)))
	}
	a.New.Day = x.placeMovement(peer, a.New)
	if a.Old.Amount > 0 && x.Format >= FormatAlarms {
		x.recordMove(now, peer, a)
	}
}

func (x *tx) readRevision(peer federation.Region, day date.Date) DayRevision {
	if r := state.Load[DayRevision](x.Tx, state.KeyPairDay, pairDayKey(partRevision, peer, day)); r != nil {
		return *r
	}
	return DayRevision{}
}

// recordMove audits that a movement has left its day, in the same log entry as the move.
func (x *tx) recordMove(now time.Time, peer federation.Region, a Amendment) {
	x.Store(state.KeyPairDay, pairDayKey(partRevision, peer, a.Old.Day),
		&DayRevision{x.readRevision(peer, a.Old.Day).Removals + 1})
	x.WriteAudit(now, auditlog.Line{Event: "movement_moved", Object: a.Old.ID, Attrs: []auditlog.Attr{
		{Name: "peer", Value: string(peer)},
		{Name: "from", Value: a.Old.Day.String()},
		{Name: "to", Value: a.New.Day.String()},
		{Name: "amount_before", Value: a.Old.Amount.String()},
		{Name: "amount", Value: a.New.Amount.String()},
	}})
}

// repeatMovements says again what this region has said before. It does not ask again for a refund that the home has
// forgotten: operators may have made up for that in the account.
func (x *tx) repeatMovements(_ time.Time, c *RepeatMovements) state.Outcome {
	for _, id := range c.IDs {
		switch m := (PairMovement{ID: id}); {
		case m.Origin() != c.Peer:
			x.repeatCapture(c.Peer, m)
		case m.IsRefund():
			if r := x.returns.Get(returnKey(m.HoldID(), m.refundID())); r != nil {
				x.sendRefundAnswer(&r.Return)
			}
		default:
			if h := x.holds.Get(id); h != nil && h.State.Final() {
				x.sendOutcome(h, false)
			}
		}
	}
	return state.Outcome{}
}

func (x *tx) repeatCapture(peer federation.Region, m PairMovement) {
	p := x.payments.Get(m.PaymentID())
	for i := 0; p != nil && i < len(p.Legs); i++ {
		if l := &p.Legs[i]; l.HoldID == m.ID && l.Region == string(peer) && l.Captured > 0 && l.Share > 0 {
			x.sendLegMessage(p, payment.Effect{Do: payment.SendCapture, Leg: i})
			if x.Format >= FormatAlarms {
				x.payments.Put(p.ID, p)
			}
		}
	}
}

// countOldMovements counts a page of the records that an older format has left, and reports whether that was the last.
// Captures come first, since a refund belongs to the day of its capture.
func (x *tx) countOldMovements() bool {
	letters, after := string([]byte{state.KeyHold, state.KeyPayment, state.KeyReturn, state.KeyRefund}), ""
	cursor := state.Key(state.KeyMeta, "counted")
	if last, has := x.Get(cursor); has {
		letters, after = letters[strings.IndexByte(letters, last[0]):], string(last[1:])
	}
	for _, letter := range []byte(letters) {
		keys := state.Keys(x.Txn, []byte{letter}, after, PageMax)
		for _, key := range keys {
			x.countOldRecord(letter, key)
			after = key
		}
		if x.Set(cursor, state.Key(letter, after)); len(keys) == PageMax {
			return false
		}
		after = ""
	}
	return true
}

// countOldRecord dates a leg by the end of its payment or refund. Where the home has another day, that heals.
func (x *tx) countOldRecord(letter byte, key string) {
	switch letter {
	case state.KeyHold:
		if h := x.holds.Get(key); h != nil {
			x.countHold(h)
		}
	case state.KeyPayment:
		for i, p := 0, x.payments.Get(key); p != nil && i < len(p.Legs); i++ {
			x.countLeg(&p.Legs[i], lastChange(p.StateChanges, p.Created))
		}
	case state.KeyReturn:
		if r := x.returns.Get(key); r != nil && x.holds.Get(r.HoldID) != nil {
			x.countReturn(x.holds.Get(r.HoldID), r)
		}
	case state.KeyRefund:
		for i, r := 0, x.refunds.Get(key); r != nil && i < len(r.Legs); i++ {
			x.countRefundLeg(r, &r.Legs[i], lastChange(r.StateChanges, r.Created))
		}
	}
}
