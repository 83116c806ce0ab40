package closing

// This file keeps the book of the clearing center. A deposit gets its settlement when it arrives, and a cut-off only
// moves a watermark, so no command visits a month's days.

import (
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// loadBook returns the center's book if it is current in an epoch, and has begun or not as wanted. Otherwise it is nil.
func loadBook(x *journal.Tx, epoch int, began bool) *ledger.CenterBook {
	book, err := x.View().CenterBook()
	x.Fail(err)
	if book.Epoch != epoch || book.Began != began || !book.IsCurrent(x.InForce) {
		return nil
	}
	return &book
}

// StartCenter starts an epoch once. A center that is restored within it needs the next one.
func StartCenter(x *journal.Tx, now time.Time, c *ledger.StartCenter) state.Outcome {
	book, err := x.View().CenterBook()
	x.Fail(err)
	if center, epoch := x.Center(); center != x.Self || epoch != c.Epoch || book.Epoch >= epoch {
		return state.Refuse(code.WrongState)
	}
	book = ledger.CenterBook{Epoch: c.Epoch, Token: now.UnixMicro(), Recovery: x.History.Began, Closed: book.Closed}
	x.Store(state.KeyCenter, ledger.PartCenterBook, &book)
	return state.Outcome{}
}

// BeginCenter makes the book agree with the federation's chain of settlements.
func BeginCenter(x *journal.Tx, _ time.Time, c *ledger.BeginCenter) state.Outcome {
	book, m := loadBook(x, c.Epoch, false), loadMembership(x)
	if book == nil || c.Last.Number < m.Certified || loadHead(x, c.Last.Number).Digest != c.Last.Digest {
		return state.Refuse(code.WrongState)
	}
	dropHeadsAfter(x, m, c.Last.Number)
	if c.Last.Number > 0 {
		x.Store(state.KeySettlement, ledger.PartHead+ledger.NumberKey(c.Last.Number), &c.Last)
	}
	if adoptChain(x) {
		dropLateLines(x, c.Last.Month)
	}
	book.Began, book.Closed = true, c.Last.Month
	x.Store(state.KeyCenter, ledger.PartCenterBook, book)
	return state.Outcome{}
}

// adoptChain leaves a CenterMonth for exactly the stored settlements. It reports whether one of them is new to the
// book.
func adoptChain(x *journal.Tx) bool {
	heads, err := x.View().ListSignedHeads()
	x.Fail(err)
	var keys []string
	adopted := false
	for _, h := range heads {
		key := ledger.PartCenterMonth + ledger.DateKey(h.Month)
		keys = append(keys, key)
		m, s := state.Load[ledger.CenterMonth](x.State, state.KeyCenter, key), loadSettlement(x, h.Number)
		if m == nil || m.Digest != h.Digest && (s.Head.Center != x.Self || s.Head.Epoch != m.Epoch) {
			x.Store(state.KeyCenter, key, &ledger.CenterMonth{Month: h.Month, CutOff: s.Head.CutOff, Digest: h.Digest})
			adopted = true
		}
	}
	for _, key := range x.ListKeys(state.Key(state.KeyCenter, ledger.PartCenterMonth), math.MaxInt) {
		if !slices.Contains(keys, key) {
			x.Remove(state.KeyCenter, key)
		}
	}
	return adopted
}

// dropLateLines takes the days of closed months out of the open settlements, because another center may have settled
// them. The members deposit them again in the new epoch.
func dropLateLines(x *journal.Tx, closed date.Date) {
	v := x.View()
	for month := v.FindNextSettlement(closed); month != 0; month = v.FindNextSettlement(month) {
		for _, party := range v.ListCenterParties(month) {
			lines, err := v.CenterLines(month, party)
			x.Fail(err)
			for i := range lines {
				if lines[i].Month <= closed {
					x.Remove(state.KeyCenter, ledger.CenterLineKey(month, party, &lines[i]))
				}
			}
		}
	}
}

// AddDeposits skips a deposit that has a settlement or may have one, and a correction of a day that has none.
func AddDeposits(x *journal.Tx, now time.Time, c *ledger.AddDeposits) state.Outcome {
	book := loadBook(x, c.Epoch, true)
	if book == nil {
		return state.Refuse(code.WrongState)
	}
	v, last := x.View(), ledger.FindMonth(date.Of(now))
	for i := range c.Deposits {
		d := &c.Deposits[i]
		line := d.Line()
		in, known, err := v.FindSettlementOf(book, line, last)
		x.Fail(err)
		if in != 0 || !known || d.Day.Day >= date.Of(now) || d.Correction != nil && !mayCorrect(x, book, d) {
			continue
		}
		month := line.Month
		if month <= book.Closed {
			month = ledger.NextMonth(book.Closed)
		}
		sum, err := state.Value[ledger.ClearingLine](x.Txn, state.KeyCenter, ledger.CenterLineKey(month, line.A, &line))
		x.Fail(err)
		sum.Add(line)
		x.Store(state.KeyCenter, ledger.CenterLineKey(month, line.A, &line), &sum)
		x.Store(state.KeyCenter, ledger.CenterLineKey(month, line.B, &line), &sum)
		x.Store(state.KeyCenter, ledger.CenterDepositKey(line.A, line.B, d.ID()), d)
	}
	return state.Outcome{}
}

// mayCorrect reports whether the day of a correction was deposited in the version that the correction replaces.
func mayCorrect(x *journal.Tx, book *ledger.CenterBook, d *ledger.Deposit) bool {
	first := ledger.Deposit{Day: d.Correction.Replaces}
	in, _, err := x.View().FindSettlementOf(book, first.Line(), ledger.FindMonth(x.Today()))
	stored, unread := x.View().CenterDeposit(d.Day.A, d.Day.B, first.ID())
	x.Fail(err)
	x.Fail(unread)
	return in != 0 && (stored == nil || stored.Text() == first.Text())
}

// CutOff closes a settlement only when the one before it is final.
func CutOff(x *journal.Tx, now time.Time, c *ledger.CutOff) state.Outcome {
	book, m := loadBook(x, c.Epoch, true), loadMembership(x)
	if book == nil || m.Certified != m.Last || loadHead(x, m.Last).Month != book.Closed {
		return state.Refuse(code.WrongState)
	}
	month := x.View().FindNextSettlement(book.Closed)
	if month == 0 || now.Before(ledger.FindCutOff(month)) {
		return state.Refuse(code.WrongState)
	}
	book.Closed = month
	x.Store(state.KeyCenter, ledger.PartCenterBook, book)
	x.Store(state.KeyCenter, ledger.PartCenterMonth+ledger.DateKey(month), &ledger.CenterMonth{
		Month: month, CutOff: now, Epoch: c.Epoch,
	})
	return state.Outcome{}
}

// RestoreLines also gives each line to the peer whose own lines have not arrived, which may need it to find them.
func RestoreLines(x *journal.Tx, _ time.Time, c *ledger.RestoreLines) state.Outcome {
	m, err := x.View().CenterMonth(c.Settlement)
	x.Fail(err)
	if loadBook(x, c.Epoch, true) == nil || m == nil {
		return state.Refuse(code.WrongState)
	}
	if m.Knows(c.Party) {
		return state.Outcome{Replay: true}
	}
	listKeys := func(l *ledger.ClearingLine) []string {
		var keys []string
		for _, party := range []federation.Region{l.A, l.B} {
			if !m.Knows(party) {
				keys = append(keys, ledger.CenterLineKey(c.Settlement, party, l))
			}
		}
		return keys
	}
	stale, err := x.View().CenterLines(c.Settlement, c.Party)
	x.Fail(err)
	for i := range stale {
		for _, key := range listKeys(&stale[i]) {
			x.Remove(state.KeyCenter, key)
		}
	}
	for i := range c.Lines {
		for _, key := range listKeys(&c.Lines[i]) {
			x.Store(state.KeyCenter, key, &c.Lines[i])
		}
	}
	m.Have = append(m.Have, c.Party)
	x.Store(state.KeyCenter, ledger.PartCenterMonth+ledger.DateKey(c.Settlement), m)
	return state.Outcome{}
}
