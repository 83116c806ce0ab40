package aging

// This file lists everything that grows with payments or days, and decides when the rows that belong to no single
// payment leave the state. ADR 26 explains what stays.

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// entryBundle precedes the office's number in the id of an entry's bundle.
const entryBundle = "e-"

// cutSource is a range of keys that a pass reads. take archives a row, deletes it, skips ahead, or leaves it.
type cutSource struct {
	prefix []byte // empty if the region has no such rows
	take   func(ledger.Row)
}

// cutSources lists the sources in the order of a pass. The state stores a position in this list, so any change to it
// needs a new data format.
func (c *cutter) cutSources() []cutSource {
	var movements []byte
	if book, ok := c.x.Config.Book.(archivableBook); ok {
		movements = book.MovementPrefix()
	}
	uses := func(kind string) cutSource {
		return cutSource{state.KeyOf(state.KeyLimitUse, kind), c.expireUse}
	}
	sources := []cutSource{
		{[]byte{state.KeyPayment}, c.takeByID(c.bundlePayment)},
		{[]byte{state.KeyHold}, c.takeByID(c.bundleHold)},
		{[]byte{state.KeyDayList}, c.takeDayEntry},
		{movements, c.takeBookMovement},
		{state.Key(state.KeyFeed, ledger.PartWalletRow), c.takeWalletRow},
		{state.Key(state.KeyTopUp, "g"), c.takeTopUp},
		{state.Key(state.KeyPairDay, ledger.PartDay), c.takePairDay},
		{ledger.RegisterKey("r"), c.takePremium},
		{ledger.RegisterKey(ledger.KeyPremiumOf), c.expirePremiumUse},
		uses(ledger.UseYear), uses(ledger.UseSpend), uses(ledger.UseGrant), uses(ledger.UseMonth),
	}
	if !c.x.ReplaysBefore(ledger.FormatRoutine) {
		for _, kind := range []string{
			ledger.KeyPremiumHold, ledger.KeyHintSent, ledger.KeyHintSender, ledger.KeyHintPerson, ledger.KeyHintCount,
		} {
			sources = append(sources, cutSource{ledger.RegisterKey(kind), c.expirePremiumRow})
		}
	}
	if !c.x.ReplaysBefore(ledger.FormatCenter) {
		sources = append(sources, cutSource{state.Key(state.KeyCenter, ledger.PartCenterDeposit), c.takeCenterDeposit})
	}
	return sources
}

// takeIfOld archives rows that were made before the horizon. Otherwise it skips the group, whose later rows are newer.
func (c *cutter) takeIfOld(at time.Time, group []byte, rows ...ledger.Row) {
	if at.Before(c.cut.Before) {
		c.add(ledger.Bundle{Rows: rows}, at, at)
	} else {
		c.skip(group)
	}
}

// groupOf returns a key up to the end of its first part, which follows two letters.
func groupOf(key []byte) []byte { return key[:2+len(state.JoinKey(state.SplitKey(key[2:])[0]))] }

func (c *cutter) takeDayEntry(r ledger.Row) {
	var e ledger.DayEntry
	c.x.Fail(record.Decode(r.Value, &e))
	c.takeIfOld(e.At, groupOf(r.Key), r)
}

func (c *cutter) takeWalletRow(r ledger.Row) {
	var e ledger.FeedEntry
	c.x.Fail(record.Decode(r.Value, &e))
	c.takeIfOld(e.At, groupOf(r.Key), r)
}

func (c *cutter) takeTopUp(r ledger.Row) {
	key := ledger.TopUpKey(string(r.Value))
	if t := state.Load[ledger.TopUp](c.x.State, state.KeyTopUp, key); t != nil && t.Status != ledger.TopUpRequested {
		c.takeIfOld(t.Ended, groupOf(r.Key), append(findRows(c.x, state.Key(state.KeyTopUp, key)), r)...)
	}
}

// takeBookMovement leaves each account its first movement, which has the balance that it was opened with.
func (c *cutter) takeBookMovement(r ledger.Row) {
	book, _ := c.x.Config.Book.(archivableBook)
	m, err := book.DecodeMovement(r.Key, r.Value)
	c.x.Fail(err)
	if err != nil || m.Seq == 1 {
		return
	}
	rows := []ledger.Row{r}
	if m.Kind.Posting() && m.At.Before(c.cut.Before) {
		if entry := c.findEntryRows(m.Ref); len(entry) > 0 {
			posting := findRows(c.x, book.PostingKey(m.Ref))
			c.add(ledger.Bundle{ID: entryBundle + m.Ref, Rows: slices.Concat(entry, posting, rows)}, m.At, m.At)
			return
		}
	}
	if _, _, reserve := ledger.ParseReserveRef(m.Ref); reserve && m.Kind == adapters.KindRelease {
		rows = append(rows, findRows(c.x, book.HoldKey(m.Ref))...) // a wallet never uses a number again
	}
	c.takeIfOld(m.At, r.Key[:len(r.Key)-8], rows...)
}

// findEntryRows returns the record of an office entry, and its copy under the number without leading zeros.
func (c *cutter) findEntryRows(number string) []ledger.Row {
	rows := findRows(c.x, state.Key(state.KeyEntry, number))
	if trimmed := ledger.TrimZeros(number); len(rows) > 0 && trimmed != "" && trimmed != number {
		if padded := findRows(c.x, state.Key(state.KeyEntry, ledger.PaddedEntry+trimmed)); len(padded) > 0 &&
			bytes.Equal(padded[0].Value, rows[0].Value) {
			rows = append(rows, padded...)
		}
	}
	return rows
}

// takePairDay archives the days of a month that has ended before the horizon, and is closed and cleared.
func (c *cutter) takePairDay(r ledger.Row) {
	var d ledger.PairDay
	c.x.Fail(record.Decode(r.Value, &d))
	month := ledger.FindMonth(d.Day)
	if ledger.FindMonthEnd(month) >= date.Of(c.cut.Before) {
		c.skip(state.Key(state.KeyPairDay, ledger.PartDay+string(d.Peer)))
		return
	}
	if !c.x.IsMonthArchived(d.Peer, month) && !c.freezeMonth(d.Peer, month) {
		return
	}
	key := func(part string) []byte { return state.Key(state.KeyPairDay, ledger.PairDayKey(part, d.Peer, d.Day)) }
	sums := scanRows(c.x, key(ledger.PartSum), state.PrefixEnd(key(ledger.PartSum)), record.ListMax-2*looseRowsMax)
	rows := slices.Concat([]ledger.Row{r}, sums, findRows(c.x, key(ledger.PartRevision), key(ledger.PartReport)))
	for _, id := range []ledger.DepositID{{Day: d.Day}, {Day: d.Day, Correction: true}} {
		if d.ViaCenter {
			rows = append(rows, findRows(c.x, state.Key(state.KeySettlement, ledger.OwnDepositKey(d.Peer, id)))...)
		}
	}
	c.add(ledger.Bundle{Rows: rows}, d.Day.Start().UTC(), d.Compared)
}

// takeCenterDeposit archives the center's copy of a signed day. Its line stays, so it cannot be deposited again.
func (c *cutter) takeCenterDeposit(r ledger.Row) {
	var d ledger.Deposit
	c.x.Fail(record.Decode(r.Value, &d))
	c.takeIfOld((d.Day.Day + 1).Start().UTC(), state.Key(state.KeyCenter, ledger.PartCenterDeposit), r)
}

// freezeMonth carries the totals of a month forward if nothing in it is open or due, and reports whether it has.
func (c *cutter) freezeMonth(peer federation.Region, month date.Date) bool {
	days, err := c.x.View().PairDays(peer, month, ledger.FindMonthEnd(month))
	due, failed := c.x.View().ListDue(c.x.Self, peer, month, month)
	waiting, unread := c.x.View().WaitingDays(peer, month)
	c.x.Fail(errors.Join(err, failed, unread))
	line := ledger.ClearingLine{A: min(c.x.Self, peer), B: max(c.x.Self, peer), Month: month}
	for _, d := range days {
		if d.IsOpen(c.x.Self) || len(due) > 0 || waiting.Days != 0 || c.awaitsCorrection(&d) {
			return false
		}
		if d.Closed != nil {
			line.AddDay(&d)
		}
	}
	c.x.Store(state.KeyPaymentArchive, ledger.PairDayKey(ledger.PartMonth, peer, month),
		&ledger.ArchivedMonth{Closed: line})
	return true
}

// awaitsCorrection reports whether operators have yet to decide about a second version of a day.
func (c *cutter) awaitsCorrection(d *ledger.PairDay) bool {
	if !d.ViaCenter {
		return false
	}
	a, err := c.x.View().Alarm(ledger.AlarmDayDiffers, string(d.Peer)+"/"+d.Day.String())
	c.x.Fail(err)
	return a != nil && a.IsOpen()
}

// isDayCleared reports whether a day is closed and cleared. A day with the core system only has to be compared.
func isDayCleared(x *journal.Tx, peer federation.Region, day date.Date) bool {
	if x.IsMonthArchived(peer, day) {
		return true
	}
	d := x.FindPairDay(peer, day)
	if done := d.IsDone(x.Self); !done || peer == x.Self {
		return done
	}
	if d.ViaCenter {
		waiting, err := x.View().WaitingDays(peer, ledger.FindMonth(day))
		x.Fail(err)
		return waiting.Days&ledger.DepositID{Day: day}.Bit() == 0
	}
	cleared := state.Load[ledger.ClearingLine](x.State, state.KeyClearing,
		ledger.PairDayKey(ledger.PartCleared, peer, ledger.FindMonth(day)))
	return cleared != nil && cleared.Days>>(day-ledger.FindMonth(day))&1 == 1
}

func (c *cutter) takePremium(r ledger.Row) {
	var rec ledger.PremiumRecord
	c.x.Fail(record.Decode(r.Value, &rec))
	switch {
	case !visit.IsPremiumBefore(rec.Key(), c.cut.Before):
		c.skip(ledger.RegisterKey("r", string(rec.Purpose)))
	case !rec.State.IsOpen() && rec.Due.IsZero():
		end := time.Date(rec.Year, time.December, 31, 0, 0, 0, 0, time.UTC)
		c.add(ledger.Bundle{Rows: []ledger.Row{r}}, end, end)
	}
}

// expirePremiumUse deletes the register of an insured year for which no payment is admitted any more.
func (c *cutter) expirePremiumUse(r ledger.Row) {
	if visit.IsPremiumBefore(string(r.Value), c.cut.Before) {
		c.raiseHorizon()
		c.x.Delete(r.Key)
		c.x.Delete(ledger.RegisterKey(ledger.KeyPremiumUse, string(r.Value), ledger.LastPart(string(r.Key[1:]))))
	}
}

// expireUse deletes what was used of a limit in a past year or month. No rule reads it, and the holds repeat it.
func (c *cutter) expireUse(r ledger.Row) {
	if payer.IsUseBefore(string(r.Key[1:]), c.cut.Before, c.x.BenefitYear(c.cut.Before)) {
		c.raiseHorizon()
		c.x.Delete(r.Key)
	}
}

func (c *cutter) expirePremiumRow(r ledger.Row) {
	if visit.IsPremiumBefore(state.SplitKey(r.Key[1:])[1], c.cut.Before) {
		c.x.Delete(r.Key)
	}
}
