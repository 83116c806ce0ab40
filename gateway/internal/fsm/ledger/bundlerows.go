package ledger

// This file lists everything that grows with payments or days, and decides when the rows that belong to no single
// payment leave the state. ADR 26 explains what stays.

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// entryBundle precedes the office's number in the id of an entry's bundle.
const entryBundle = "e-"

// cutSource is a range of keys that a pass reads. take archives a row, deletes it, skips ahead, or leaves it.
type cutSource struct {
	prefix []byte // empty if the region has no such rows
	take   func(Row)
}

// cutSources lists the sources in the order of a pass. The state stores a position in this list, so any change to it
// needs a new data format.
func (c *cutter) cutSources() []cutSource {
	var movements []byte
	if book, ok := c.cfg.Book.(archivableBook); ok {
		movements = book.MovementPrefix()
	}
	uses := func(kind string) cutSource {
		return cutSource{state.Key(state.KeyLimitUse, state.JoinKey(kind)), c.expireUse}
	}
	sources := []cutSource{
		{[]byte{state.KeyPayment}, c.takeByID(c.bundlePayment)},
		{[]byte{state.KeyHold}, c.takeByID(c.bundleHold)},
		{[]byte{state.KeyDayList}, c.takeDayEntry},
		{movements, c.takeBookMovement},
		{state.Key(state.KeyFeed, partWalletRow), c.takeWalletRow},
		{state.Key(state.KeyTopUp, "g"), c.takeTopUp},
		{state.Key(state.KeyPairDay, partDay), c.takePairDay},
		{registerKey("r"), c.takePremium},
		{registerKey(keyPremiumOf), c.expirePremiumUse},
		uses(useYear), uses(useSpend), uses(useGrant), uses(useMonth),
	}
	if c.Format >= FormatRoutine {
		for _, kind := range []string{keyPremiumHold, keyHintSent, keyHintSender, keyHintPerson, keyHintCount} {
			sources = append(sources, cutSource{registerKey(kind), c.expirePremiumRow})
		}
	}
	return sources
}

// takeIfOld archives rows that were made before the horizon. Otherwise it skips the group, whose later rows are newer.
func (c *cutter) takeIfOld(at time.Time, group []byte, rows ...Row) {
	if at.Before(c.cut.Before) {
		c.add(Bundle{Rows: rows}, at, at)
	} else {
		c.skip(group)
	}
}

// groupOf returns a key up to the end of its first part, which follows two letters.
func groupOf(key []byte) []byte { return key[:2+len(state.JoinKey(state.SplitKey(key[2:])[0]))] }

func (c *cutter) takeDayEntry(r Row) {
	var e DayEntry
	c.Fail(record.Decode(r.Value, &e))
	c.takeIfOld(e.At, groupOf(r.Key), r)
}

func (c *cutter) takeWalletRow(r Row) {
	var e FeedEntry
	c.Fail(record.Decode(r.Value, &e))
	c.takeIfOld(e.At, groupOf(r.Key), r)
}

func (c *cutter) takeTopUp(r Row) {
	key := topUpKey(string(r.Value))
	if t := state.Load[TopUp](c.Tx, state.KeyTopUp, key); t != nil && t.Status != TopUpRequested {
		c.takeIfOld(t.Ended, groupOf(r.Key), append(c.findRows(state.Key(state.KeyTopUp, key)), r)...)
	}
}

// takeBookMovement leaves each account its first movement, which has the balance that it was opened with.
func (c *cutter) takeBookMovement(r Row) {
	book, _ := c.cfg.Book.(archivableBook)
	m, err := book.DecodeMovement(r.Key, r.Value)
	if c.Fail(err); err != nil || m.Seq == 1 {
		return
	}
	rows := []Row{r}
	if m.Kind.Posting() && m.At.Before(c.cut.Before) {
		if entry := c.findEntryRows(m.Ref); len(entry) > 0 {
			c.add(Bundle{entryBundle + m.Ref, slices.Concat(entry, c.findRows(book.PostingKey(m.Ref)), rows)}, m.At, m.At)
			return
		}
	}
	if _, _, reserve := ParseReserveRef(m.Ref); reserve && m.Kind == adapters.KindRelease {
		rows = append(rows, c.findRows(book.HoldKey(m.Ref))...) // a wallet never uses a number again
	}
	c.takeIfOld(m.At, r.Key[:len(r.Key)-8], rows...)
}

// findEntryRows returns the record of an office entry, and its copy under the number without leading zeros.
func (c *cutter) findEntryRows(number string) []Row {
	rows := c.findRows(state.Key(state.KeyEntry, number))
	if trimmed := trimZeros(number); len(rows) > 0 && trimmed != "" && trimmed != number {
		if padded := c.findRows(state.Key(state.KeyEntry, paddedEntry+trimmed)); len(padded) > 0 &&
			bytes.Equal(padded[0].Value, rows[0].Value) {
			rows = append(rows, padded...)
		}
	}
	return rows
}

// takePairDay archives the days of a month that has ended before the horizon, and is closed and cleared.
func (c *cutter) takePairDay(r Row) {
	var d PairDay
	c.Fail(record.Decode(r.Value, &d))
	month := FindMonth(d.Day)
	if FindMonthEnd(month) >= date.Of(c.cut.Before) {
		c.skip(state.Key(state.KeyPairDay, partDay+string(d.Peer)))
		return
	}
	if !c.isMonthArchived(d.Peer, month) && !c.freezeMonth(d.Peer, month) {
		return
	}
	key := func(part string) []byte { return state.Key(state.KeyPairDay, pairDayKey(part, d.Peer, d.Day)) }
	sums := c.scanRows(key(partSum), state.PrefixEnd(key(partSum)), record.ListMax-2*looseRowsMax)
	rows := slices.Concat([]Row{r}, sums, c.findRows(key(partRevision), key(partReport)))
	c.add(Bundle{Rows: rows}, d.Day.Start().UTC(), d.Compared)
}

// freezeMonth carries the totals of a month forward if nothing in it is open or due, and reports whether it has.
func (c *cutter) freezeMonth(peer federation.Region, month date.Date) bool {
	days, err := c.view().PairDays(peer, month, FindMonthEnd(month))
	due, failed := c.view().ListDue(c.Self, peer, month, month)
	c.Fail(errors.Join(err, failed))
	line := ClearingLine{A: min(c.Self, peer), B: max(c.Self, peer), Month: month}
	for _, d := range days {
		if d.isOpen(c.Self) || len(due) > 0 {
			return false
		}
		if d.Closed != nil {
			line.addDay(d.Closed)
		}
	}
	c.Store(state.KeyPaymentArchive, pairDayKey(partMonth, peer, month), &archivedMonth{line})
	return true
}

// isMonthArchived reports whether the days of a day's month have left the state, or are leaving. They never change.
func (x *tx) isMonthArchived(peer federation.Region, day date.Date) bool {
	if x.ArchivedBefore.IsZero() || day >= date.Of(x.ArchivedBefore) {
		return false
	}
	_, has := x.Get(state.Key(state.KeyPaymentArchive, pairDayKey(partMonth, peer, FindMonth(day))))
	return has
}

// listArchivedMonths returns the totals of the closed days of the archived months from first to last.
func (v View) listArchivedMonths(peer federation.Region, first, last date.Date) ([]ClearingLine, error) {
	var lines []ClearingLine
	err := state.EachBetween(v.State, state.Key(state.KeyPaymentArchive, pairDayKey(partMonth, peer, first)),
		state.Key(state.KeyPaymentArchive, pairDayKey(partMonth, peer, max(first, last+1))), func(m *archivedMonth) bool {
			lines = append(lines, m.Closed)
			return true
		})
	return lines, err
}

// isDayCleared reports whether a day is closed and cleared. A day with the core system only has to be compared.
func (x *tx) isDayCleared(peer federation.Region, day date.Date) bool {
	if x.isMonthArchived(peer, day) {
		return true
	}
	if done := x.findPairDay(peer, day).IsDone(x.Self); !done || peer == x.Self {
		return done
	}
	cleared := state.Load[ClearingLine](x.Tx, state.KeyClearing, pairDayKey(partCleared, peer, FindMonth(day)))
	return cleared != nil && cleared.Days>>(day-FindMonth(day))&1 == 1
}

// isPremiumBefore reports whether the insured year of a premium has ended before a time.
func isPremiumBefore(premium string, at time.Time) bool {
	parts := state.SplitKey([]byte(premium))
	return !at.IsZero() && len(parts) > 2 && parsePeriod(parts[2]) < date.Of(at).Year()
}

// parsePeriod reads a year or a month from a key. What is no number never ends.
func parsePeriod(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return math.MaxInt
	}
	return n
}

func (c *cutter) takePremium(r Row) {
	var rec PremiumRecord
	c.Fail(record.Decode(r.Value, &rec))
	switch {
	case !isPremiumBefore(rec.Key(), c.cut.Before):
		c.skip(registerKey("r", string(rec.Purpose)))
	case !rec.State.IsOpen() && rec.Due.IsZero():
		end := time.Date(rec.Year, time.December, 31, 0, 0, 0, 0, time.UTC)
		c.add(Bundle{Rows: []Row{r}}, end, end)
	}
}

// expirePremiumUse deletes the register of an insured year for which no payment is admitted any more.
func (c *cutter) expirePremiumUse(r Row) {
	if isPremiumBefore(string(r.Value), c.cut.Before) {
		c.raiseHorizon()
		c.Delete(r.Key)
		c.Delete(registerKey(keyPremiumUse, string(r.Value), lastPart(string(r.Key[1:]))))
	}
}

// expireUse deletes what was used of a limit in a past year or month. No rule reads it, and the holds repeat it.
func (c *cutter) expireUse(r Row) {
	if isUseBefore(string(r.Key[1:]), c.cut.Before, c.BenefitYear(c.cut.Before)) {
		c.raiseHorizon()
		c.Delete(r.Key)
	}
}

// isUseBefore reports whether the period of a useRecord has ended before a time, which is in the given benefit year.
func isUseBefore(key string, at time.Time, benefitYear int) bool {
	parts, day := state.SplitKey([]byte(key)), date.Of(at)
	switch period := parsePeriod(parts[len(parts)-1]); parts[0] {
	case useYear, useSpend:
		return period < benefitYear
	case useGrant:
		return period < day.Year()
	case useMonth:
		return period < day.Year()*100+day.MonthDay()/100
	}
	return false
}

// mayBeExpired reports whether a pass can have deleted a useRecord. No benefit year is later than the calendar year.
func (x *tx) mayBeExpired(useKey string) bool {
	return !x.ArchivedBefore.IsZero() && isUseBefore(useKey, x.ArchivedBefore, date.Of(x.ArchivedBefore).Year())
}
