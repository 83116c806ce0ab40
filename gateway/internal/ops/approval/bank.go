package approval

// This file summarizes the acts about bank entries and about the center's settlements.

import (
	"cmp"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
)

func describeEntry(e *ledger.BankEntry) admin.Words {
	direction, end := say("支出", "paid"), say("计入划款 %s", "counts for transfer %s", e.Transfer)
	if e.Incoming {
		direction = say("收入", "received")
	}
	switch {
	case e.Void && e.Why == bank.WhyReturned:
		end = say("作为被退回的付款或其退回而剔除，不能再次计入", "is taken out as a returned payment or its return, and can never count again")
	case e.Void:
		end = say("不再计入", "no longer counts")
	case e.Accepted:
		end = say("确认为划款 %s 的退回", "is accepted as the return of transfer %s", e.Transfer)
	case e.Why == bank.WhyAccount && e.Account == "":
		end = say("注意：无法识别（%s）。请导出带有对方账号的对账单",
			"WARNING: it is unidentified (%s). Export the statement with the counterparty's account", e.Why)
	case e.Transfer == "":
		end = say("注意：无法识别（%s）", "WARNING: it is unidentified (%s)", e.Why)
	}
	return say("%s ¥%s，日期 %s，流水号 %q，对方账号 %q：%s", "%s ¥%s on %s, serial %q, account %q: %s",
		direction, e.Amount, e.Day, e.Serial, e.Account, end)
}

func describeMark(m *ledger.BankMark, t *ledger.OwnTransfer) admin.Words {
	how := say("已付款", "paid")
	if m.Received {
		how = say("已收款", "received")
	}
	if m.Reversed {
		how = say("撤回“%s”", "no longer %s", how)
	}
	return say("¥%s %s，%s → %s，银行流水号 %q", "¥%s %s, from %s to %s, bank reference %q", t.Amount, how, t.From, t.To,
		m.Serial)
}

func beginBankSummary(c *ledger.BookBank, round string) *admin.ActSummary {
	switch c.Kind {
	case ledger.BookConfirm:
		return newSummary(say("确认清算批次 %s 的转账", "confirm a transfer of clearing round %s", round), say(
			"确认经签名后发送给对方，只能由两名操作员冲正。请先与银行回单核对。",
			"The confirmation is signed and sent to the other region, and only two operators can reverse it. "+
				"Compare it with the bank's record first."))
	case ledger.BookReverse:
		return newSummary(say("冲正银行流水的匹配", "reverse a match"), say(
			"被冲正的划款将重新列入付款清单。请先向银行核实款项确未到账或已退回。",
			"A reversed transfer can appear on a payment list again. Check with the bank first that the money has not "+
				"moved or was returned."))
	}
	return newSummary(say("匹配 %s 至 %s 的银行对账单", "match the bank statement from %s to %s", c.From, c.Until), say(
		"已付足的划款经签名后通知对方，只能由两名操作员冲正。请先确认该文件来自银行且未经修改。",
		"Each complete transfer is signed and reported to the other region, and only two operators can reverse it. "+
			"Check first that the file comes unchanged from the bank."),
		say("共 %d 笔流水：新增 %d 笔，此前已匹配 %d 笔，与清算无关 %d 笔。",
			"The statement has %d entries: %d are new, %d were matched before, and %d do not concern clearing.",
			c.Rows, len(c.Entries), c.Known, c.Other), describeDirections(c.Entries))
}

func describeDirections(entries []ledger.BankEntry) admin.Words {
	sums := map[bool]money.Amount{}
	for _, e := range entries {
		sums[e.Incoming] += e.Amount
	}
	return say("所列流水共支出 ¥%s，收入 ¥%s。", "The listed entries pay ¥%s and receive ¥%s.", sums[false], sums[true])
}

// summarizeBank lists the entries. Its facts say what becomes of each transfer that is not simply paid.
func (r Reader) summarizeBank(c *ledger.BookBank) (*admin.ActSummary, error) {
	book, err := bank.ReadBook(r.View, r.InForce)
	var items []item
	var facts []admin.Words
	round := ""
	for i := range c.Entries {
		items = append(items, item{c.Entries[i].Amount, describeEntry(&c.Entries[i])})
	}
	for _, t := range book.Transfers {
		if !slices.ContainsFunc(c.Transfers, func(b ledger.BankTransfer) bool { return b.Reference == t.Reference }) {
			continue
		}
		round = t.Of.ID
		for i := range c.Marks {
			if m := &c.Marks[i]; m.Transfer == t.Reference && len(c.Entries) == 0 {
				items = append(items, item{t.Amount, describeMark(m, t)})
			} else if m.Transfer == t.Reference && c.Kind != ledger.BookMatch {
				facts = append(facts, describeMark(m, t))
			}
		}
		if issue, amount := findIssueAfter(t, c); issue != "" {
			what := map[string]admin.Words{
				ledger.IssuePartial: say("未付足，尚差", "is paid in part, and lacks"), ledger.IssueDouble: say("多付", "is overpaid by"),
				ledger.IssueReturned: say("被退回", "has a return of"),
			}[issue]
			facts = append(facts, say("注意：划款 %s %s ¥%s。", "WARNING: transfer %s %s ¥%s.", t.Reference, what, amount))
		}
	}
	s := beginBankSummary(c, round)
	if s.Facts = append(s.Facts, facts...); len(c.Checks) > 0 {
		s.Facts = append(s.Facts, say("%d 笔划款将不再标记为“可能已付”，其中未匹配的可列入副本清单。按副本付款前须先向银行核实。",
			"%d transfers are no longer marked as possibly paid, and the unmatched ones can be listed as a copy. "+
				"Ask the bank before you pay them.", len(c.Checks)))
	}
	return addItems(s, items), err
}

// findIssueAfter returns what will be wrong with a transfer after a command.
func findIssueAfter(t *ledger.OwnTransfer, c *ledger.BookBank) (string, money.Amount) {
	for _, e := range c.Entries {
		t.Entries = slices.DeleteFunc(t.Entries, func(old ledger.BankEntry) bool { return old.ID == e.ID })
		if e.Transfer == t.Reference {
			t.Entries = append(t.Entries, e)
		}
	}
	return t.FindIssue()
}

func (r Reader) summarizeDisputed(c *ledger.AcceptSettlement) (*admin.ActSummary, error) {
	stored, err := r.View.Settlement(c.Number)
	var items []item
	for _, t := range cmp.Or(stored, new(ledger.Settlement)).Head.ListTransfers() {
		if t.From == r.InForce.Self || t.To == r.InForce.Self {
			items = append(items, item{t.Amount, say("¥%s，%s → %s", "¥%s from %s to %s", t.Amount, t.From, t.To)})
		}
	}
	return addItems(newSummary(say("接受有争议的结算单 %s", "accept the disputed settlement %s", c.ID), say(
		"批准后本统筹区的划款按清算中心所列金额支付，其业务日记为已清算。网关不会补回差额，请先与联盟办公室商定。",
		"This region's transfer becomes payable with the center's amount, and the settlement's days count as cleared. "+
			"The gateway does not make up for a wrong amount, so agree on that with the federation authority first."),
		say("注意：本统筹区核对发现问题（%s），详见 gateway clearing show。",
			"WARNING: this region's check has found a fault (%s). See gateway clearing show.", c.Fault),
		say("结算单遗漏的业务日仍列为未清算，可能计入以后的结算单。请勿在网关之外支付，以免重复付款。",
			"A day that the settlement omits stays uncleared, and can enter a later settlement. Do not pay it outside the "+
				"gateway, or it may be paid twice.")), items), err
}

func (r Reader) summarizeCorrection(c *ledger.KeepDeposits) *admin.ActSummary {
	var items []item
	for i := range c.Deposits {
		d := &c.Deposits[i].Deposit
		p := ledger.SumPosition(r.InForce.Self, []ledger.ClearingLine{d.Line()})
		items = append(items, item{p.Payable - p.Receivable, say("¥%s，对方 %s，业务日 %s", "¥%s to region %s for %s",
			p.Payable-p.Receivable, d.FindPeer(r.InForce.Self), d.Day.Day)})
	}
	return addItems(newSummary(say("更正已提交清算中心的业务日", "correct a day that the center has"), say(
		"差额将计入下一份结算单，由本统筹区承担。每个业务日只能更正一次。请先确认新版本正确。",
		"The difference enters the next settlement, and this region pays it. A day can be corrected only once, so check "+
			"first that the newer version is right.")), items)
}
