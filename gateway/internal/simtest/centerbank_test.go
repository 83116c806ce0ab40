package simtest_test

// This file plays the bank and the finance offices of the center drill.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/testnet/check"
)

// What can go wrong with a row of a payment list.
const (
	paidPartly       = "paid partly"
	paidTwice        = "paid twice"
	paidAndReturned  = "returned"
	paidWithoutLabel = "paid without a reference"
	returnedLessFee  = "returned less a fee"
	neverPaid        = "lost"
)

const (
	outsider     = "999999"   // owns the accounts of the finance bureau and of the bank itself
	unrelatedFen = 987_654_32 // is more than any transfer
	noLabel      = "清算款"
)

func listMishaps() []string {
	return []string{neverPaid, paidPartly, paidTwice, paidAndReturned, paidWithoutLabel, returnedLessFee}
}

func findAccount(region string) string { return "6222000000" + region }

// simBank has all accounts. It knows nothing of the gateways.
type simBank struct {
	*centerDrill

	payments []bankPayment
	matched  map[federation.Region]map[string]bool // the serials in the statements that each region has matched
	pending  []func()                              // what the bank or an office does on the next working day
	troubled map[string]bool                       // the references that have had their mishap
	careful  federation.Region                     // is about to be restored, so its office leaves nothing pending
}

type bankPayment struct {
	check.BankPayment

	day    date.Date
	remark string
}

func newSimBank(c *centerDrill) *simBank {
	b := &simBank{centerDrill: c, matched: map[federation.Region]map[string]bool{}, troubled: map[string]bool{}}
	for _, code := range c.codes {
		b.matched[code] = map[string]bool{}
	}
	return b
}

func (b *simBank) listPayments() []check.BankPayment {
	var all []check.BankPayment
	for _, p := range b.payments {
		for code, serials := range b.matched {
			if serials[p.Serial] {
				p.MatchedBy = append(p.MatchedBy, string(code))
			}
		}
		all = append(all, p.BankPayment)
	}
	return all
}

func (b *simBank) sumMoved(t *client.AuditTransfer) int64 {
	var sum int64
	for _, p := range b.payments {
		if p.Reference != t.Reference {
			continue
		}
		if p.From != t.From && p.From != string(b.left[federation.Region(t.From)]) {
			p.Amount = -p.Amount
		}
		sum += p.Amount
	}
	return sum
}

func (b *simBank) execute(p check.BankPayment, remark string) {
	today := date.Of(b.now())
	p.Serial, p.Day = cmp.Or(p.Serial, fmt.Sprint("S", len(b.payments)+1)), today.String()
	b.payments = append(b.payments, bankPayment{p, today, remark})
	b.note("bank payment", p.Reference, "%+v", p)
}

func (b *simBank) finishPending() {
	playAll(b.pending)
	b.pending = nil
}

// pay executes a row of a payment list. Each transfer has at most one mishap, and the kinds take turns.
func (b *simBank) pay(from federation.Region, row admin.ListedPayment, mishaps bool) {
	p := check.BankPayment{From: string(from), To: row.Payee, Amount: parseFen(row.Amount), Reference: row.Reference}
	back, remark, mishap := p, "清算款 "+row.Reference, ""
	back.From, back.To = p.To, p.From
	if mishaps && !b.troubled[p.Reference] && !row.Part && p.Amount > 1 &&
		(b.rng.IntN(2) == 0 || len(b.troubled) < len(listMishaps())) {
		mishap = listMishaps()[len(b.troubled)%len(listMishaps())]
		b.troubled[p.Reference] = true
		b.note(mishap, p.Reference, "%s", p.Reference)
	}
	switch mishap {
	case paidPartly:
		rest := p
		rest.Amount = 1 + b.rng.Int64N(p.Amount-1)
		p.Amount -= rest.Amount
		b.pending = append(b.pending, func() { b.execute(rest, remark) })
	case paidTwice:
		again := p
		again.Mistake, back.Mistake = true, true
		b.execute(again, remark)
		fallthrough
	case paidAndReturned:
		b.pending = append(b.pending, func() { b.execute(back, "退汇 "+row.Reference) })
	case returnedLessFee:
		back.Fee = 1 + p.Amount/50
		b.pending = append(b.pending, func() { b.execute(back, "退汇 户名不符") })
	case paidWithoutLabel:
		remark = noLabel
	case neverPaid:
		return
	}
	b.execute(p, remark)
}

// addOtherBusiness books what resembles a row of a payment list: its funding, and other payments to the same member.
func (b *simBank) addOtherBusiness(from federation.Region, row admin.ListedPayment) {
	p := check.BankPayment{From: string(from), To: row.Payee, Amount: parseFen(row.Amount)}
	switch b.seen["other business"]++; b.seen["other business"] % 4 {
	case 0:
		p.From, p.To = outsider, p.From
		b.execute(p, "财政拨款 "+row.Reference)
		b.note("funding", row.Reference, "%s", row.Reference)
	case 1:
		b.execute(p, "往来款")
	default:
		p.Amount = unrelatedFen
		b.execute(p, "异地就医")
	}
}

// payBatch books a list as one debit, and every other time together with a hospital's bill. Each payee gets one credit
// for all its transfers.
func (b *simBank) payBatch(from federation.Region, list *admin.PaymentList) {
	batch := fmt.Sprint("B", len(b.payments)+1)
	for _, row := range list.Payments {
		b.execute(check.BankPayment{
			Serial: batch + "-" + row.Payee, Batch: batch, From: string(from), To: row.Payee, Amount: parseFen(row.Amount),
			Reference: row.Reference,
		}, row.Reference)
	}
	if b.note("batch", "", "%s", batch); b.seen["batch"]%2 == 1 {
		b.execute(check.BankPayment{Batch: batch, From: string(from), To: outsider, Amount: unrelatedFen}, "医院结算")
	}
}

// playOffices plays a working day of each finance office. With mishaps, some take the day off.
func (b *simBank) playOffices(mishaps bool) {
	b.finishPending()
	for _, i := range b.rng.Perm(len(b.codes)) {
		code := b.codes[i]
		if mishaps && b.rng.IntN(5) == 0 {
			continue
		}
		if mishaps {
			b.confirmEarly(code)
		}
		b.matchStatement(code, code)
		for left, successor := range b.left {
			if successor == code {
				b.matchStatement(code, left)
			}
		}
		b.finishOpenWork(code, mishaps)
		b.cancelOrders(code, mishaps)
		if mishaps && code != b.careful {
			b.makeMistake(code)
		}
		b.payList(code, mishaps)
	}
}

func (b *simBank) payList(code federation.Region, mishaps bool) {
	list, instruct, err := b.Regions[code].Exchange.Clearer().Bank().PlanList(b.t.Context())
	if b.must(err); instruct != nil {
		b.put(code, instruct)
	}
	// Guangzhou's successor would see both sides of a batch, and the checker expects one entry for each payment.
	if list.Number != "" && code != guangzhou && (b.rng.IntN(6) < len(list.Payments) || b.seen["batch"] == 0) {
		b.payBatch(code, list)
		return
	}
	for _, row := range list.Payments {
		if b.addOtherBusiness(code, row); !list.Copy || b.isMissing(code, row) {
			b.pay(code, row, mishaps)
		}
	}
}

// isMissing is the bank's response when an office asks whether it may pay a copy.
func (b *simBank) isMissing(code federation.Region, row admin.ListedPayment) bool {
	return slices.ContainsFunc(b.listTransfers(code), func(t admin.ClearingTransfer) bool {
		return t.Reference == row.Reference && parseFen(row.Amount) <=
			parseFen(t.InstructedAmount)-b.sumMoved(&client.AuditTransfer{Reference: t.Reference, From: t.From})
	})
}

// listTransfers lists a region's transfers of last month, and its unfinished ones.
func (b *simBank) listTransfers(code federation.Region) []admin.ClearingTransfer {
	s := b.readStatement(code)
	all := s.Unconfirmed
	for _, r := range s.Rounds {
		all = append(all, r.Transfers...)
	}
	return slices.DeleteFunc(all, func(t admin.ClearingTransfer) bool {
		return t.Reference == "" || t.Peer == string(code) || t.State == admin.TransferStopped
	})
}

func isConfirmedHere(t *admin.ClearingTransfer) bool {
	return t.Incoming && t.Received.Reference != "" || !t.Incoming && t.Paid.Reference != ""
}

// matchStatement matches the statement of an account. It overlaps with earlier ones, and begins with the run if the
// office has open work.
func (b *simBank) matchStatement(code, owner federation.Region) {
	today := date.Of(b.now())
	s := &bankfile.Statement{Account: findAccount(string(owner)), From: today.AddDays(-b.rng.IntN(40)), Until: today}
	if len(b.readStatement(code).Unidentified) > 0 ||
		slices.ContainsFunc(b.listTransfers(code), func(t admin.ClearingTransfer) bool { return t.PossiblyPaid }) {
		s.From = today.AddDays(-366)
	}
	own := slices.DeleteFunc(slices.Clone(b.payments), func(p bankPayment) bool {
		return p.From != string(owner) && p.To != string(owner)
	})
	if at := slices.IndexFunc(own, func(p bankPayment) bool { return !b.matched[code][p.Serial] }); at >= 0 {
		s.From = min(s.From, own[at].day)
	}
	serials := map[string]bool{}
	var keep []int
	for _, p := range slices.DeleteFunc(own, func(p bankPayment) bool { return p.day < s.From }) {
		if row := addRow(s, p.describeRow(owner)); !b.matched[code][p.Serial] && b.mustKeep(code, owner, &p) {
			keep = append(keep, row)
		}
		serials[p.Serial] = true
	}
	if b.match(code, s, "matched"); len(keep) > 0 {
		b.match(code, s, "kept", keep...)
	}
	maps.Copy(b.matched[code], serials)
	if len(s.Entries) > 0 && today%2 == 0 {
		b.downloadAgain(code, s)
	}
}

// downloadAgain offers a matched statement without its serial numbers. Each row with a reference must be known.
func (b *simBank) downloadAgain(code federation.Region, s *bankfile.Statement) {
	for i := range s.Entries {
		s.Entries[i].Serial = fmt.Sprintf("%sT/%d.00", s.Entries[i].Day, i)
	}
	command, err := b.Regions[code].Exchange.Clearer().Bank().PlanMatch(b.t.Context(), s)
	b.must(err)
	b.note("second download", "", "at %s: %d known rows", code, command.Known)
	for _, e := range command.Entries {
		if e.Version == 0 && e.Remark != "" {
			b.events.reportFailure("R-42 a second download has a new entry at %s: %+v", code, e)
		}
	}
}

// describeRow returns a payment as the statement of one of its two accounts shows it.
func (p *bankPayment) describeRow(owner federation.Region) bankfile.Entry {
	e := bankfile.Entry{
		Serial: p.Serial, Day: p.day, Incoming: p.To == string(owner), Amount: money.Amount(p.Amount),
		Account: findAccount(p.To), Remark: p.remark,
	}
	switch {
	case e.Incoming && p.Fee > 0:
		e.Account, e.Amount = findAccount(outsider), money.Amount(p.Amount-p.Fee)
	case e.Incoming:
		e.Account = findAccount(p.From)
	case p.Batch != "":
		e.Serial, e.Account, e.Remark = p.Batch, "", "批量转账"
	}
	return e
}

// addRow joins the payments that share a serial, and returns the number of the row.
func addRow(s *bankfile.Statement, e bankfile.Entry) int {
	for i := range s.Entries {
		if row := &s.Entries[i]; row.Serial == e.Serial {
			row.Amount, row.Remark = row.Amount+e.Amount, row.Remark+" "+e.Remark
			return row.Row
		}
	}
	e.Row = len(s.Entries) + 2
	s.Entries = append(s.Entries, e)
	return e.Row
}

// mustKeep reports whether a payment concerns clearing although its row may have neither a reference nor an amount that
// the region waits for.
func (b *simBank) mustKeep(code, owner federation.Region, p *bankPayment) bool {
	if p.Reference == "" || owner != code && (p.From == string(code) || p.To == string(code)) {
		return false
	}
	if p.remark == noLabel {
		t := b.findTransfer(code, p.Reference)
		return t.Reference == "" || t.Peer == string(code)
	}
	return p.Fee > 0 || p.Batch != "" && p.From == string(owner)
}

func (b *simBank) match(code federation.Region, s *bankfile.Statement, event string, keep ...int) {
	command, err := b.Regions[code].Exchange.Clearer().Bank().PlanMatch(b.t.Context(), s, keep...)
	if b.outside.expectNoError(err); err == nil && len(command.Entries) > 0 {
		b.put(code, command)
		b.note(event, "", "at %s, for %s: %d new entries of %d", code, s.Account, len(command.Entries), len(s.Entries))
	}
}

func (b *simBank) confirm(code federation.Region, t *admin.ClearingTransfer, serial string) {
	command, err := b.Regions[code].Exchange.Clearer().PlanConfirmation(b.t.Context(), t.Round, federation.Region(t.Peer),
		money.Amount(parseFen(t.Amount)), serial)
	if b.outside.expectNoError(err); err == nil {
		b.put(code, command)
		b.note("confirmed by hand", t.Reference, "%s at %s with %s", t.Reference, code, serial)
	}
}

func (b *simBank) reverse(code federation.Region, id string) {
	command, err := b.Regions[code].Exchange.Clearer().Bank().PlanReversal(b.t.Context(), id)
	if b.outside.expectNoError(err); err == nil {
		b.put(code, command)
		b.note("reversed", id, "%s at %s", id, code)
	}
}

// findOnlyPayment returns a transfer's payment if it has exactly one, and that is complete and has its own row.
func (b *simBank) findOnlyPayment(t *admin.ClearingTransfer) (bankPayment, bool) {
	found := slices.DeleteFunc(slices.Clone(b.payments), func(p bankPayment) bool { return p.Reference != t.Reference })
	if len(found) != 1 || found[0].Batch != "" {
		return bankPayment{}, false
	}
	return found[0], found[0].Amount == parseFen(t.Amount)
}

// confirmEarly confirms some transfers from the bank's advice, before the statement has been matched.
func (b *simBank) confirmEarly(code federation.Region) {
	for _, t := range b.listTransfers(code) {
		if p, complete := b.findOnlyPayment(&t); complete && !isConfirmedHere(&t) && b.rng.IntN(3) == 0 {
			b.confirm(code, &t, p.Serial)
		}
	}
}

// makeMistake lets a payee confirm money that has not arrived until the next working day, or lets either side reverse
// a right match and confirm or assign it again. A payer writes a payment list in between.
func (b *simBank) makeMistake(code federation.Region) {
	for _, t := range b.listTransfers(code) {
		p, complete := b.findOnlyPayment(&t)
		switch {
		case b.troubled[t.Reference] || b.rng.IntN(6) > 0:
		case t.Incoming && !isConfirmedHere(&t) && len(t.Entries) == 0:
			b.confirm(code, &t, "typo-"+t.Reference)
			b.pending = append(b.pending, func() { b.reverse(code, t.Reference) })
		case complete && len(t.Entries) == 1:
			b.reverse(code, t.Reference)
			b.payList(code, false)
			b.confirm(code, &t, p.Serial)
		case len(t.Entries) > 0:
			b.reverse(code, t.Entries[0].ID)
			b.payList(code, false)
			b.finishOpenWork(code, false)
		}
	}
}
