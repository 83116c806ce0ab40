package bankfile

// This file makes the checks that need the whole file: the order and the signs of the rows, balances and totals.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// reading is one way to understand the rows, and how well the balances agree with it.
type reading struct {
	isSigned bool
	rows     []*booking // oldest first
	checks   int        // balances that were compared
	breaks   int        // balances that differ
	first    error      // the first of them
}

func (r *reader) finish() (Statement, error) {
	if err := r.checkSize(); err != nil {
		return Statement{}, err
	}
	best, err := r.chooseReading()
	if err == nil {
		err = cmp.Or(best.first, r.checkTotals(best.isSigned))
	}
	if err != nil {
		return Statement{}, err
	}
	s := Statement{From: cmp.Or(r.from, r.month[0]), Until: cmp.Or(r.until, r.month[1])}
	if s.Entries, err = r.makeEntries(best); err == nil {
		err = r.completePeriod(&s)
	}
	if err != nil {
		return Statement{}, err
	}
	s.Account, s.AccountRow = r.account, r.accountRow
	return s, nil
}

// checkSize keeps all sums from overflowing.
func (r *reader) checkSize() error {
	const turnoverMax = 1000 * money.Max
	var sum money.Amount
	for i := range r.rows {
		if sum += max(r.rows[i].value, -r.rows[i].value); sum > turnoverMax {
			return &spreadsheet.RowError{
				Row: r.rows[i].Row, Reason: bilingual.Format("the sum of the amounts is too large", "金额之和过大"),
				Fix: exportAgain(),
			}
		}
	}
	return nil
}

// listOrders returns the orders in which the bank may have booked the rows, the likeliest first. Some banks list the
// newest day first, and the rows of each day in their order.
func (r *reader) listOrders() [][]*booking {
	down := make([]*booking, len(r.rows))
	for i := range r.rows {
		down[i] = &r.rows[i]
	}
	up := slices.Clone(down)
	slices.Reverse(up)
	byDay := func(a, b *booking) int { return cmp.Compare(a.Day, b.Day) }
	if len(down) > 0 && cmp.Or(byDay(down[0], up[0]), cmp.Compare(down[0].clock, up[0].clock)) > 0 {
		down, up = up, down
	}
	sorted := func(rows []*booking) []*booking { return slices.SortedStableFunc(slices.Values(rows), byDay) }
	return [][]*booking{sorted(down), sorted(up), down, up}
}

// chooseReading decides whether a minus sign marks outgoing money or a reversal. It asks if the file does not show it.
func (r *reader) chooseReading() (reading, error) {
	orders := r.listOrders()
	try := func(isSigned bool) reading {
		var all []reading
		for _, rows := range orders {
			all = append(all, r.followBalance(rows, isSigned))
		}
		return slices.MinFunc(all, func(a, b reading) int { return a.breaks - b.breaks })
	}
	find := func(is func(booking) bool) int { return slices.IndexFunc(r.rows, is) }
	if r.isSigned || find(func(b booking) bool { return b.value != 0 }) < 0 {
		return try(true), nil
	}
	plain := try(false)
	if !r.rows[0].hasSide {
		hasSigns := find(func(b booking) bool { return b.value < 0 || b.hasPlus }) >= 0
		if plain.checks > 0 && plain.breaks == 0 && (r.contradicts == 0 || r.contradicts != plain.rows[0].Row) ||
			hasSigns && r.contradicts == 0 {
			return plain, nil
		}
		return plain, r.askDirection(plain)
	}
	negative := find(func(b booking) bool { return b.isDebit && b.value < 0 })
	if negative < 0 {
		return plain, nil
	}
	hasPositive := find(func(b booking) bool { return b.isDebit && b.value > 0 }) >= 0
	switch signed := try(true); {
	case signed.breaks < plain.breaks:
		return signed, nil
	case plain.breaks < signed.breaks, plain.breaks > 0, hasPositive:
		return plain, nil
	}
	return plain, &spreadsheet.RowError{
		Row: r.rows[negative].Row, Question: askSigns(), Reason: bilingual.Format(
			"all debits are negative, so they may be payments or reversals", "借方金额全为负数，无法区分支出与红字冲正"),
		Fix: bilingual.Format(
			"confirm the sign with a mapping, or export the statement with its opening balance and balances",
			"请用映射确认负号的含义，或导出带期初余额和余额的对账单"),
	}
}

func askSigns() *mapping.Question {
	q := &mapping.Question{
		Text: bilingual.Format("How does the statement mark outgoing money?", "对账单如何表示支出？"),
		Open: []mapping.Decision{{Section: mapping.Outflow, Value: mapping.Open}},
	}
	q.Add(mapping.Negative, bilingual.Format(
		"all outgoing amounts have a minus sign, and all others are incoming", "支出都带负号，其余都是收入"))
	return q
}

// askDirection returns the error of a file with one column of amounts, which may have a direction in an unknown column.
func (r *reader) askDirection(plain reading) error {
	e := r.direction.Refuse(bilingual.Format(
		"the file does not show whether the amounts are incoming or outgoing", "无法确定各金额是收入还是支出"),
		bilingual.Format(
			"map the column with the direction, or confirm that outgoing amounts have a minus sign",
			"请映射借贷标志列，或确认支出都带负号"))
	if plain.checks > 2*plain.breaks && r.contradicts == 0 { // most balances agree, so a row is missing
		return plain.first
	}
	q := askSigns()
	if e.Question != nil {
		for _, a := range e.Question.Answers {
			a.Meaning = bilingual.Format("column %s has the direction", "%s 列是借贷标志", a.Meaning.EN)
			q.Answers = append(q.Answers, a)
		}
	}
	e.Row, e.Heading, e.Found, e.Question = cmp.Or(r.contradicts, e.Row), "", bilingual.Text{}, q
	return e
}

// followBalance compares each stated balance with the previous one and the rows between them.
func (r *reader) followBalance(rows []*booking, isSigned bool) reading {
	g := reading{isSigned: isSigned, rows: rows}
	// Each page may have its own opening and closing balance. Those of the statement are at the ends.
	openings, closings := slices.Clone(r.openings), slices.Clone(r.closings)
	if len(rows) > 0 && rows[0].Row > rows[len(rows)-1].Row {
		slices.Reverse(openings)
		slices.Reverse(closings)
	}
	var running money.Amount
	known, passed := len(openings) > 0, make(map[money.Amount]bool)
	if known {
		running = openings[0].amount
	}
	for _, b := range rows {
		if known && len(openings)+len(closings) > 0 {
			passed[running] = true
		}
		if running += b.change(isSigned); b.hasBalance {
			g.compare(known, balance{b.Row, b.balance}, running)
			running, known = b.balance, true
		}
	}
	passed[running] = true
	for i, b := range slices.Concat(openings, closings) {
		endsStatement := len(closings) > 0 && i == len(openings)+len(closings)-1 &&
			!slices.ContainsFunc(closings, func(c balance) bool { return c.amount == running })
		if i >= len(openings) && b.amount == running || endsStatement || !passed[b.amount] {
			g.compare(known, b, running)
		}
	}
	return g
}

func (g *reading) compare(known bool, stated balance, running money.Amount) {
	if !known {
		return
	}
	if g.checks++; stated.amount == running {
		return
	}
	if g.breaks++; g.first == nil {
		g.first = &spreadsheet.RowError{Row: stated.row, Fix: exportAgain(), Reason: bilingual.Format(
			"the balance is %s yuan, but the previous balance and the amounts give %s, so a row is missing, repeated or changed",
			"余额为%s元，但按上一余额和发生额应为%s元，有行缺失、重复或被改动", stated.amount, running)}
	}
}

// tally adds up rows. The first index is 0 for debits and 1 for credits. A bank lists a reversal either on its original
// side or by its effect, which is the second index.
type tally struct{ sums, counts [2][2]int64 }

func (t tally) plus(b *booking, isSigned bool) tally {
	change := b.change(isSigned).Fen()
	for way, isDebit := range []bool{b.isDebit || !b.hasSide && change < 0, change < 0} {
		side, amount := 1, change
		if isDebit {
			side, amount = 0, -change
		}
		if t.sums[side][way] += amount; change != 0 || way == 0 {
			t.counts[side][way]++
		}
	}
	return t
}

// accepted returns what a total may say about the rows after an earlier tally.
func (t tally) accepted(since tally, stated total) []int64 {
	now, before := t.sums, since.sums
	if stated.isCount {
		now, before = t.counts, since.counts
	}
	var all []int64
	for way := range 2 {
		switch debit, credit := now[0][way]-before[0][way], now[1][way]-before[1][way]; {
		case stated.side == fieldDebit:
			all = append(all, debit, -debit)
		case stated.side == fieldCredit:
			all = append(all, credit)
		case stated.isCount:
			all = append(all, debit+credit)
		default:
			all = append(all, debit+credit, credit-debit, debit-credit)
		}
	}
	return all
}

func (r *reader) checkTotals(isSigned bool) error {
	var all, above, firstMonth tally
	for i := range r.rows {
		all = all.plus(&r.rows[i], isSigned)
	}
	previous, next := map[total]tally{}, 0
	for _, t := range r.totals {
		for ; next < t.after; next++ {
			if above = above.plus(&r.rows[next], isSigned); isSameMonth(r.rows[next].Day, r.from) {
				firstMonth = firstMonth.plus(&r.rows[next], isSigned)
			}
		}
		kind := total{label: t.label, side: t.side, isCount: t.isCount}
		accepted := all.accepted(tally{}, t)
		if t.after > 0 {
			accepted = slices.Concat(above.accepted(previous[kind], t), above.accepted(tally{}, t), accepted)
		}
		hasEarlierDays := r.countsEarlierDays(t) && max(t.value, -t.value) >= firstMonth.accepted(tally{}, t)[0]
		if previous[kind] = above; slices.Contains(accepted, t.value) || hasEarlierDays {
			continue
		}
		reason := bilingual.Format("the total is %s yuan, but the rows add up to %s", "合计为%s元，但各行之和为%s元",
			money.Amount(t.value), money.Amount(accepted[0]))
		if t.isCount {
			reason = bilingual.Format("the total counts %d rows, but there are %d", "合计为%d笔，但实际有%d笔", t.value, accepted[0])
		}
		return &spreadsheet.RowError{Row: t.row, Reason: reason, Fix: exportAgain()}
	}
	return nil
}

// countsEarlierDays reports whether a total runs from the start of a month that began before the statement's period.
func (r *reader) countsEarlierDays(t total) bool {
	if r.from == 0 || !strings.Contains(t.label, "本月") || !strings.Contains(t.label, "累计") {
		return false
	}
	return isSameMonth(r.from.AddDays(-1), r.from) && (t.after == 0 || isSameMonth(r.rows[t.after-1].Day, r.from))
}

func isSameMonth(a, b date.Date) bool {
	const length = len("2006-01")
	return b.Valid() && a.String()[:length] == b.String()[:length]
}

func (r *reader) makeEntries(g reading) ([]Entry, error) {
	type seen struct{ row, count int }
	var entries []Entry
	earlier := map[Entry]seen{}
	for _, b := range g.rows {
		change := b.change(g.isSigned)
		if change == 0 {
			continue
		}
		e := b.Entry
		e.Incoming, e.Amount = change > 0, max(change, -change)
		other, err := r.findCounterparty(b, e.Incoming)
		if err != nil {
			return nil, err
		}
		e.Account = cmp.Or(e.Account, other)
		key := Entry{Serial: e.Serial, Day: e.Day, Incoming: e.Incoming, Amount: e.Amount}
		first := earlier[key]
		earlier[key] = seen{cmp.Or(first.row, e.Row), first.count + 1}
		switch {
		case first.count > 0 && !b.hasBalance && !isFee(&e):
			return nil, &spreadsheet.RowError{Row: e.Row, Fix: exportAgain(), Reason: bilingual.Format(
				"row %d has the same serial number, day and amount", "与第%d行的流水号、日期和金额都相同", first.row)}
		case first.count > 0: // the balances prove that both were booked, or they are fees
			e.Serial += "#" + strconv.Itoa(first.count+1)
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// isFee reports whether the bank has charged a fee. It charges equal fees for the payments of a batch.
func isFee(e *Entry) bool {
	return !e.Incoming && e.Account == "" && strings.Contains(e.Remark, "手续费")
}

// findCounterparty chooses between the payer's and the payee's account. A reversal may keep those of the original.
func (r *reader) findCounterparty(b *booking, isIncoming bool) (string, error) {
	own, other := b.payer, b.payee
	if b.hasSide && !b.isDebit || !b.hasSide && isIncoming {
		own, other = other, own
	}
	if SameAccount(other, r.account) && !SameAccount(own, r.account) {
		return own, nil
	}
	return other, r.noteAccount(own, b.Row)
}

// completePeriod takes the days that the title lacks from the rows, and rejects a row outside the stated period.
func (r *reader) completePeriod(s *Statement) error {
	var first, last date.Date
	for i := range r.rows {
		b := &r.rows[i]
		if b.Day < s.From || s.Until != 0 && b.Day > s.Until {
			return &spreadsheet.RowError{Row: b.Row, Reason: bilingual.Format(
				"the day %s is outside the period in the title", "日期%s不在标题的起止日期之内", b.Day,
			), Fix: bilingual.Format(
				"export the statement again, with a column 记账日期 for the day of booking",
				"请重新导出对账单，并包含“记账日期”列")}
		}
		first, last = min(cmp.Or(first, b.Day), b.Day), max(last, b.Day)
	}
	if s.From, s.Until = cmp.Or(s.From, first), cmp.Or(s.Until, last); s.From == 0 || s.Until == 0 {
		return bilingual.Errorf("%w: it has neither entries nor a period: export a statement whose title has the period",
			"文件既没有交易也没有起止日期：请导出标题中带起止日期的对账单", spreadsheet.ErrFile)
	}
	return nil
}
