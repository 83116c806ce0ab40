package closing

// This file reports, amends and closes the days of a pair of regions.

import (
	"math"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// IndexOpenDays runs once, before the format rises to FormatInbox. It reads one small record for each peer and day.
func IndexOpenDays(x *journal.Tx) {
	days, err := x.View().ListOpenDays(x.Self, math.MaxInt32)
	if err != nil {
		x.Fail(err)
	}
	for i := range days {
		x.Store(state.KeyPairDay, ledger.PairDayKey(ledger.PartOpen, days[i].Peer, days[i].Day), &days[i])
	}
}

// openReportedDays opens the days that a peer has reported, so that this region closes them or raises an alarm even if
// it knows none of their movements.
func openReportedDays(x *journal.Tx, c *ledger.AmendDays) {
	for _, r := range c.Reported {
		if d := x.FindPairDay(c.Peer, r.Day); d.Closed == nil && !d.Moved {
			d.Moved = true
			x.KeepPairDay(d)
		}
	}
	if link := x.PeerLink(c.Peer); link.Recovery != nil && link.Out.Epoch == c.Epoch {
		link.Recovery.DaysListed = true
		x.Links.Put(string(c.Peer), link)
	}
}

func refuseChangedDay() state.Outcome {
	return state.Outcome{
		Code: code.WrongState, Detail: "The day is closed, not over, or has changed meanwhile. Compare it again.",
		DetailZH: "该业务日已关账、尚未结束或已有变动，请重新对账。",
	}
}

// ReportDay keeps the result of a comparison. A closed day stays closed, whatever the peer has lost of it.
func ReportDay(x *journal.Tx, now time.Time, c *ledger.ReportDay) state.Outcome {
	if x.IsMonthArchived(c.Peer, c.Day) {
		return state.Outcome{Replay: true}
	}
	d := x.FindPairDay(c.Peer, c.Day)
	d.Compared, d.Differences = now, c.Found
	x.KeepPairDay(d)
	x.Store(state.KeyPairDay, ledger.PairDayKey(ledger.PartReport, c.Peer, c.Day), c)
	return state.Outcome{}
}

// CloseDay stores the signed totals of a day, unless the day has changed since they were computed.
func CloseDay(x *journal.Tx, now time.Time, c *ledger.CloseDay) state.Outcome {
	peer := c.Closed.A
	if peer == x.Self {
		peer = c.Closed.B
	}
	if x.IsMonthArchived(peer, c.Closed.Day) {
		return refuseChangedDay()
	}
	d := x.FindPairDay(peer, c.Closed.Day)
	sum, err := x.View().SumDay(peer, d.Day, "")
	if err != nil {
		x.Fail(err)
	}
	if sum != c.Closed.Sum || d.Day >= date.Of(now) {
		return refuseChangedDay()
	}
	if x.ReplaysBefore(ledger.FormatAlarms) {
		c.Closed.Chain = nil // the releases of those formats did not see the field
	}
	if len(c.Closed.Chain) > 0 {
		if c.Revision == nil || *c.Revision != readRevision(x, peer, d.Day) {
			return refuseChangedDay()
		}
		x.Set(state.Key(state.KeyPairDay, ledger.PartChains+string(peer)), nil)
	}
	switch {
	case c.Closed.ViaCenter && !routeToCenter(x, d), !c.Closed.ViaCenter && d.ViaCenter:
		return refuseChangedDay()
	case d.Closed != nil && d.Closed.ViaCenter == c.Closed.ViaCenter:
		return state.Outcome{Replay: true}
	}
	d.Closed, d.Compared, d.Differences = &c.Closed, now, 0
	x.KeepPairDay(d)
	if d.ViaCenter {
		depositClosedDay(x, d)
	}
	x.FoldSums(d)
	x.Remove(state.KeyPairDay, ledger.PairDayKey(ledger.PartReport, peer, d.Day))
	return state.Outcome{}
}

// AmendDays corrects movements in the days with a peer. It applies all amendments or none.
func AmendDays(x *journal.Tx, now time.Time, c *ledger.AmendDays) state.Outcome {
	seen := map[string]bool{}
	for _, a := range c.Amendments {
		if !a.New.IsValid(x.Self, c.Peer) || a.New.Day > date.Of(now) || seen[a.New.ID] {
			return state.Refuse(code.InvalidRequest)
		}
		seen[a.New.ID] = true
		if !mayAmend(x, c.Peer, a) {
			return refuseChangedDay()
		}
	}
	for _, a := range c.Amendments {
		amendMovement(x, now, c.Peer, a)
	}
	if !x.ReplaysBefore(ledger.FormatInbox) {
		openReportedDays(x, c)
	}
	return state.Outcome{ID: string(c.Peer)}
}

// mayAmend reports whether a movement is still as it was seen, and can change.
func mayAmend(x *journal.Tx, peer federation.Region, a ledger.Amendment) bool {
	old := x.FindMovement(peer, a.New.ID)
	if old == nil {
		old = &ledger.PairMovement{ID: a.New.ID}
	}
	return *old == a.Old && (old.Amount <= 0 || x.FindPairDay(peer, old.Day).Closed == nil) &&
		!concernsArchive(x, peer, &a.New)
}

func amendMovement(x *journal.Tx, now time.Time, peer federation.Region, a ledger.Amendment) {
	if a.Old.Amount > 0 {
		x.Remove(state.KeyPairDay, x.SumMovement(peer, a.Old, -1))
	}
	if !x.ReplaysBefore(ledger.FormatHistory) {
		x.Remove(state.KeyPairMovement, a.New.ID+string(peer))
	}
	a.New.Day = x.PlaceMovement(peer, a.New)
	if a.Old.Amount > 0 && !x.ReplaysBefore(ledger.FormatAlarms) {
		recordMove(x, now, peer, a)
	}
}

func readRevision(x *journal.Tx, peer federation.Region, day date.Date) ledger.DayRevision {
	if r := state.Load[ledger.DayRevision](x.State, state.KeyPairDay,
		ledger.PairDayKey(ledger.PartRevision, peer, day)); r != nil {
		return *r
	}
	return ledger.DayRevision{}
}

// recordMove audits that a movement has left its day, in the same log entry as the move.
func recordMove(x *journal.Tx, now time.Time, peer federation.Region, a ledger.Amendment) {
	x.Store(state.KeyPairDay, ledger.PairDayKey(ledger.PartRevision, peer, a.Old.Day),
		&ledger.DayRevision{Removals: readRevision(x, peer, a.Old.Day).Removals + 1})
	x.WriteAudit(now, auditlog.Line{Event: "movement_moved", Object: a.Old.ID, Attrs: []auditlog.Attr{
		{Name: "peer", Value: string(peer)},
		{Name: "from", Value: a.Old.Day.String()},
		{Name: "to", Value: a.New.Day.String()},
		{Name: "amount_before", Value: a.Old.Amount.String()},
		{Name: "amount", Value: a.New.Amount.String()},
	}})
}

// RepeatMovements says again what this region has said before. It does not ask again for a refund that the home has
// forgotten: operators may have made up for that in the account.
func RepeatMovements(x *journal.Tx, _ time.Time, c *ledger.RepeatMovements) state.Outcome {
	for _, id := range c.IDs {
		switch m := (ledger.PairMovement{ID: id}); {
		case m.Origin() != c.Peer:
			repeatCapture(x, c.Peer, m)
		case m.IsRefund():
			if r := x.Returns.Get(ledger.ReturnKey(m.HoldID(), m.RefundID())); r != nil {
				payer.SendRefundAnswer(x, &r.Return)
			}
		default:
			if h := x.Holds.Get(id); h != nil && h.State.Final() {
				x.SendOutcome(h, false)
			}
		}
	}
	return state.Outcome{}
}

func repeatCapture(x *journal.Tx, peer federation.Region, m ledger.PairMovement) {
	p := x.Payments.Get(m.PaymentID())
	for i := 0; p != nil && i < len(p.Legs); i++ {
		if l := &p.Legs[i]; l.HoldID == m.ID && l.Region == string(peer) && l.Captured > 0 && l.Share > 0 {
			visit.SendLegMessage(x, p, payment.Effect{Do: payment.SendCapture, Leg: i})
			if !x.ReplaysBefore(ledger.FormatAlarms) {
				x.Payments.Put(p.ID, p)
			}
		}
	}
}

// CountOldMovements counts a page of the records that an older format has left, and reports whether that was the last.
// Captures come first, since a refund belongs to the day of its capture.
func CountOldMovements(x *journal.Tx) bool {
	letters, after := string([]byte{state.KeyHold, state.KeyPayment, state.KeyReturn, state.KeyRefund}), ""
	cursor := state.Key(state.KeyMeta, "counted")
	if last, has := x.Get(cursor); has {
		letters, after = letters[strings.IndexByte(letters, last[0]):], string(last[1:])
	}
	for _, letter := range []byte(letters) {
		keys := state.Keys(x.Txn, []byte{letter}, after, ledger.PageMax)
		for _, key := range keys {
			countOldRecord(x, letter, key)
			after = key
		}
		x.Set(cursor, state.Key(letter, after))
		if len(keys) == ledger.PageMax {
			return false
		}
		after = ""
	}
	return true
}

// countOldRecord dates a leg by the end of its payment or refund. Where the home has another day, that heals.
func countOldRecord(x *journal.Tx, letter byte, key string) {
	switch letter {
	case state.KeyHold:
		if h := x.Holds.Get(key); h != nil {
			x.CountHold(h)
		}
	case state.KeyPayment:
		for i, p := 0, x.Payments.Get(key); p != nil && i < len(p.Legs); i++ {
			x.CountLeg(&p.Legs[i], ledger.LastChange(p.StateChanges, p.Created))
		}
	case state.KeyReturn:
		if r := x.Returns.Get(key); r != nil && x.Holds.Get(r.HoldID) != nil {
			x.CountReturn(x.Holds.Get(r.HoldID), r)
		}
	case state.KeyRefund:
		for i, r := 0, x.Refunds.Get(key); r != nil && i < len(r.Legs); i++ {
			x.CountRefundLeg(r, &r.Legs[i], ledger.LastChange(r.StateChanges, r.Created))
		}
	}
}

// concernsArchive reports whether an amendment would change an archived day, or a movement that may be archived. The
// state cannot tell such a movement from an unknown one, and would count it a second time.
func concernsArchive(x *journal.Tx, peer federation.Region, m *ledger.PairMovement) bool {
	if m.Amount > 0 && x.IsMonthArchived(peer, m.Day) {
		return true
	}
	key := m.RecordKey(peer)
	return visit.MayHaveBeenArchived(x, key[0], string(key[1:]))
}
