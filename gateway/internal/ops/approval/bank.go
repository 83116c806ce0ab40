package approval

// This file summarizes the acts about bank entries and about the center's settlements.

import (
	"cmp"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
)

func describeRow(e *ledger.BankEntry) admin.Words {
	direction := say("paid", "支出")
	if e.Incoming {
		direction = say("received", "收入")
	}
	row := say("%s ¥%s on %s, serial %q, account %q", "%s ¥%s，日期 %s，流水号 %q，对方账号 %q",
		direction, e.Amount, e.Day, e.Serial, e.Account)
	if e.Label != "" {
		return say("%s, marked %s", "%s，银行注明“%s”", row, e.Label)
	}
	return row
}

func describeEntry(e *ledger.BankEntry) admin.Words {
	end := say("counts for transfer %s", "计入划款 %s", e.Transfer)
	switch {
	case e.Void: // this and the next are in requests of release 0.4.0
		end = say("no longer counts", "不再计入")
	case e.Accepted:
		end = say("is accepted as the return of transfer %s", "确认为划款 %s 的退回", e.Transfer)
	case e.Why == bank.WhyAccount && e.Account == "" && e.Label == "":
		end = say("WARNING: it stays open. Export the statement with the counterparty's account",
			"注意：列为待处理。请导出带有对方账号的对账单")
	case e.Transfer == "":
		end = say("WARNING: it stays open, because %s", "注意：列为待处理，因为%s", bank.ExplainWhy(e.Why))
	}
	return say("%s: %s", "%s：%s", describeRow(e), end)
}

// describeStep says what a decision does. It begins with the amount by which the items are sorted. t is nil if the
// decision concerns no transfer.
func describeStep(s ledger.BankStep, e *ledger.BankEntry, t *ledger.OwnTransfer) admin.Words {
	of, row := s.Transfer, describeRow(e)
	if t != nil && !t.Incoming {
		of = bank.NameOrder(of, s.Order)
	}
	return map[string]admin.Words{
		admin.AsPayment:  say("¥%s pays %s: %s", "¥%s 计入 %s：%s", s.Amount, of, row),
		admin.AsReturn:   say("¥%s is the return of %s: %s", "¥%s 是 %s 的退回：%s", s.Amount, of, row),
		admin.AsOther:    say("¥%s is other business: %s", "¥%s 属于其他业务：%s", s.Amount, row),
		admin.AsArrived:  say("¥%s of order %s has reached the payee: %s", "¥%s 是指令 %s 的实收金额：%s", s.Amount, of, row),
		bank.StepReopen:  say("¥%s is open again: %s", "¥%s 重新列为待处理：%s", s.Amount, row),
		admin.AsCancel:   say("¥%s of order %s is unpaid, and is canceled", "¥%s 未扣款，取消指令 %s", s.Amount, of),
		bank.StepRestore: say("¥%s of order %s is no longer canceled", "¥%s 恢复有效，指令为 %s", s.Amount, of),
	}[s.Kind]
}

// confirmsCopy reports whether a decision makes money payable that a copy of its list may have paid. t may be nil.
func confirmsCopy(book *bank.Book, s ledger.BankStep, t *ledger.OwnTransfer) bool {
	return s.Kind == admin.AsCancel && !s.Assumed && t != nil && book.MayHaveCopy(t)
}

// describeFee says what a decision does with a bank's fee.
func describeFee(s ledger.BankStep, t *ledger.OwnTransfer) admin.Words {
	if s.Kind == bank.StepReopen {
		return say("WARNING: the fee of ¥%s for transfer %s is removed. If it was deducted, record it again.",
			"注意：划款 %[2]s 的手续费 ¥%[1]s 将被撤销。如确已扣收，须重新登记。", s.Fee, s.Transfer)
	}
	kept := say("WARNING: ¥%s is recorded as the bank's fee, and so has not reached the payee.",
		"注意：¥%s 记为银行手续费，视为收款方未收到。", s.Fee)
	if s.Kind == admin.AsArrived && t.Book.SumOrdered() < t.Amount {
		return say("%s The fee can be paid again.", "%s该手续费可再次支付。", kept)
	}
	return kept
}

// describeRisks says what the approver must know about a decision. t is nil if the request changes no such transfer.
func describeRisks(book *bank.Book, s ledger.BankStep, e *ledger.BankEntry, t *ledger.OwnTransfer) admin.Words {
	var all admin.Words
	add := func(applies bool, en, zh string, args ...any) {
		if applies {
			w := say(en, zh, args...)
			all = admin.Words{ZH: all.ZH + w.ZH, EN: strings.TrimSpace(all.EN + " " + w.EN)}
		}
	}
	add(s.Kind == admin.AsOther && s.Transfer != "",
		"WARNING: the entry %q may pay or return transfer %s, which could then be paid twice or stay unpaid.",
		"注意：流水 %q 可能是划款 %s 的付款或退回。如认定有误，该划款可能重复支付或漏付。",
		e.Serial, s.Transfer)
	if t == nil {
		return all
	}
	order, peer, cancels := bank.NameOrder(s.Transfer, s.Order), book.NameRegion(t.Peer), s.Freed > 0 && !t.Incoming
	add(confirmsCopy(book, s, t),
		"WARNING: transfer %s may have been on a copy of its list. You confirm that the copy was not paid.",
		"注意：划款 %s 可能出过清单副本。批准即确认该副本未付。", s.Transfer)
	if cancels && s.Order > 0 {
		add(true, "The order %s to account %q is canceled.", "取消指令 %s，其收款账号为 %q。", order, t.Book.Orders[s.Order-1].Account)
	}
	add(cancels && s.Order == 0,
		"The assumed order %s is canceled. Every debit for this transfer must be matched, and no order may be pending.",
		"取消推定指令 %s。该划款的每笔扣款须均已匹配，且银行没有待执行的指令。",
		order)
	add(s.Dismissed != "", "WARNING: the entry %q, which counts as other business, may be this order's debit.",
		"注意：已认定为其他业务的流水 %q 可能就是该指令的扣款。", book.FindSerial(s.Dismissed))
	add(cancels && !s.Assumed && t.Book.SumOrdered() < t.Amount, "Up to ¥%s can be paid again.", "最多 ¥%s 可再次支付。", s.Freed)
	add(cancels && s.Assumed, "¥%s enters the assumed order, because a copy or a lost list may have paid it again. It is "+
		"ordered again only when that order is canceled too.",
		"¥%s 转入推定指令，因为可能已按副本或丢失的清单再次支付。取消该推定指令之后，才会再次列入清单。", s.Freed)
	lowers := cancels || s.Kind == admin.AsArrived
	add(lowers && !t.Received.Stands(), "The payee %s has not confirmed the transfer.", "收款方%s尚未确认到账。", peer)
	add(lowers && t.Received.Stands(), "WARNING: the payee %s has confirmed the transfer.", "注意：收款方%s已确认到账。", peer)
	add(cancels && e.ID != "" && !s.Foreign, "The return comes from the payee's account %q.", "退回来自收款方账户 %q。", e.Account)
	add(s.Foreign && (cancels || e.Amount == s.Amount || e.Incoming),
		"WARNING: the entry %q has the account %q, which does not belong to %s.", "注意：流水 %q 的对方账号 %q 不属于%s。", e.Serial,
		e.Account, peer)
	add(s.Foreign && cancels, "Funding from a third party is no return.", "财政拨款不是退回。")
	add(s.Fee > 0, "%s", "%s", describeFee(s, t))
	twin := cmp.Or(append(book.ListTwins(e), new(ledger.BankEntry))...)
	add(s.Repeated && twin.ID != "",
		"WARNING: the entries %q and %q have the same day, amount and reference. If they are one row from two downloads, "+
			"this counts it twice.", "注意：流水 %q 与 %q 的日期、金额和参考码均相同。如为同一笔的两次导出，批准将使其重复计入。", e.Serial, twin.Serial)
	add(s.Repeated && twin.ID == "",
		"WARNING: transfer %s has had an entry like %q. Check that this is not another export of the same row.",
		"注意：划款 %s 已有与流水 %q 相似的流水。请确认不是同一笔的重复导出。",
		s.Transfer, e.Serial)
	return all
}

func describeMark(book *bank.Book, m *ledger.BankMark, t *ledger.OwnTransfer) admin.Words {
	how := say("paid", "已付款")
	if m.Received {
		how = say("received", "已收款")
	}
	if m.Reversed {
		how = say("no longer %s", "撤回“%s”", how)
	}
	return say("¥%s %s, from %s to %s, bank reference %q", "¥%s %s，%s → %s，银行流水号 %q", t.Amount, how,
		book.NameRegion(t.From), book.NameRegion(t.To), m.Serial)
}

func beginBankSummary(c *ledger.BookBank, round string) *admin.ActSummary {
	switch c.Kind {
	case ledger.BookConfirm:
		return newSummary(say("confirm a transfer of clearing round %s", "确认清算批次 %s 的转账", round), say(
			"The confirmation is signed and sent to the other region, and only two operators can reverse it. Compare it with "+
				"the bank's record first.", "确认经签名后发送给对方，只能由两名操作员冲正。请先与银行回单核对。"))
	case ledger.BookReverse, ledger.BookAssign:
		title := say("reverse a match", "冲正银行流水的匹配")
		if c.Kind == ledger.BookAssign {
			title = say("decide about bank entries and orders", "认定银行流水和付款指令")
		}
		if len(c.Instructions) == 0 && !slices.ContainsFunc(c.Steps, func(s ledger.BankStep) bool { return s.Freed > 0 }) {
			return newSummary(title, say(
				"Each changed confirmation is signed and sent to the other region, and only two operators can reverse it.",
				"划款状态的变化经签名后通知对方，只能由两名操作员冲正。"))
		}
		return newSummary(title, say(
			"The amount can appear on a payment list again, and then this cannot be undone. Check with the bank first that "+
				"the money has not moved or was returned, and that the bank will not execute or resend the order.",
			"相应金额将重新列入付款清单，此后不可恢复。请先向银行核实款项未付出或已退回，且银行不会再执行或重发。"))
	}
	if len(c.Entries)+len(c.Checks) == 0 {
		return newSummary(say("match the bank statement from %s to %s", "匹配 %s 至 %s 的银行对账单", c.From, c.Until),
			say("Nothing has changed.", "未作任何更改。"), say(
				"The statement has nothing new: of %d entries, %d were matched before, and %d do not concern clearing. If a "+
					"payment is missing, check the period, and that the export has the remarks.",
				"对账单没有新的内容：共 %d 笔流水，此前已匹配 %d 笔，与清算无关 %d 笔。如缺少某笔付款，请核对期间，并确认导出内容包含附言。", c.Rows, c.Known, c.Other))
	}
	return newSummary(say("match the bank statement from %s to %s", "匹配 %s 至 %s 的银行对账单", c.From, c.Until), say(
		"Each complete transfer is signed and reported to the other region, and only two operators can reverse it. Check "+
			"first that the file comes unchanged from the bank.",
		"已付足的划款经签名后通知对方，只能由两名操作员冲正。请先确认该文件来自银行且未经修改。"),
		say("The statement has %d entries: %d are new, %d were matched before, and %d do not concern clearing.",
			"共 %d 笔流水：新增 %d 笔，此前已匹配 %d 笔，与清算无关 %d 笔。",
			c.Rows, len(c.Entries)-len(c.Noted), c.Known, c.Other))
}

// The kinds of change in a request about bank entries. What cannot be undone comes first.
const (
	changeCopy = iota
	changeCancel
	changeReturn
	changeArrived
	changePaid
	changeReceived
	changeRestore
	changeOpen
	changeOther
	changeNoted
)

func listBankChanges() []*total {
	return []*total{
		changeCopy:     newTotal("confirm that no copy was paid, and pay again", "确认副本未付并再次支付"),
		changeCancel:   newTotal("cancel orders of", "取消指令"),
		changeReturn:   newTotal("record returns of", "认定退回"),
		changeArrived:  newTotal("count orders with what has arrived, which is", "按实收金额计入指令"),
		changePaid:     newTotal("count as paid", "记为已付"),
		changeReceived: newTotal("count as received", "记为已收"),
		changeRestore:  newTotal("restore orders of", "恢复指令"),
		changeOpen:     newTotal("list as open", "列为待处理"),
		changeOther:    newTotal("take out as other business", "列为其他业务"),
		changeNoted:    newTotal("only add details to known entries of", "仅为已有流水补充信息"),
	}
}

func classifyEntry(c *ledger.BookBank, e *ledger.BankEntry) int {
	switch {
	case slices.Contains(c.Noted, e.ID):
		return changeNoted
	case e.Void:
		return changeOther
	case e.Transfer == "":
		return changeOpen
	case e.Incoming:
		return changeReceived
	}
	return changePaid
}

// describeSteps returns an item for each decision, and a fact for each one with a risk, since items can be cut off.
func describeSteps(
	book *bank.Book, c *ledger.BookBank, transfers map[string]*ledger.OwnTransfer,
) ([]*total, []admin.Words) {
	kinds := listBankChanges()
	facts := make([][]admin.Words, len(kinds))
	entries := map[string]*ledger.BankEntry{"": {}}
	for i := range c.Entries {
		e := &c.Entries[i]
		if entries[e.ID] = e; len(c.Steps) == 0 {
			kinds[classifyEntry(c, e)].addItem(e.Amount, describeEntry(e))
		} else if e.Why == bank.WhyRest && e.Rest > 0 {
			rest := say("The entry %q stays open with ¥%s.", "流水 %q 尚余 ¥%s 待处理。", e.Serial, e.Rest)
			facts[changeOpen] = append(facts[changeOpen], rest)
		}
	}
	for _, s := range c.Steps {
		e, t := entries[s.Entry], transfers[s.Transfer]
		kind := map[string]int{
			admin.AsCancel: changeCancel, admin.AsReturn: changeReturn, admin.AsPayment: changePaid,
			admin.AsOther: changeOther, bank.StepRestore: changeRestore, bank.StepReopen: changeOpen,
			admin.AsArrived: changeArrived,
		}[s.Kind]
		if confirmsCopy(book, s, t) {
			kind = changeCopy
		} else if kind == changePaid && e.Incoming {
			kind = changeReceived
		}
		kinds[kind].addItem(s.Amount, describeStep(s, e, t))
		if risks := describeRisks(book, s, e, t); risks.EN != "" {
			facts[kind] = append(facts[kind], risks)
		}
	}
	return kinds, slices.Concat(facts...)
}

// adviseKeep names the way to a skipped row while a transfer lacks its entry.
func adviseKeep(book *bank.Book, c *ledger.BookBank) []admin.Words {
	if c.Other == 0 || !slices.ContainsFunc(book.Transfers, book.AwaitsEntry) {
		return nil
	}
	return []admin.Words{say("A transfer still lacks its bank entry. If a skipped row has paid it, as a batch or "+
		"together with a fee, match the file again, and give the number of the row to keep as the spreadsheet shows it.",
		"仍有划款未见银行流水。如某个被跳过的行已支付该划款（如批量付款，或连同手续费一并扣款），请再次匹配该文件，并按表格中的行号指明需要保留的行。")}
}

// summarizeBank lists the decisions, or else the entries. Its facts name each transfer that is not simply paid.
func (r Reader) summarizeBank(c *ledger.BookBank) (*admin.ActSummary, error) {
	book, err := bank.ReadBook(r.View, r.InForce)
	transfers, round := map[string]*ledger.OwnTransfer{}, ""
	var sums []admin.Words
	for _, t := range book.Transfers {
		at := slices.IndexFunc(c.Transfers, func(b ledger.BankTransfer) bool { return b.Reference == t.Reference })
		if at < 0 {
			continue
		}
		transfers[t.Reference], t.Book, round = t, c.Transfers[at], t.Of.ID
		if sum := t.Book.SumAllocated(); sum > t.Amount {
			sums = append(sums, say("WARNING: transfer %s is overpaid by ¥%s.", "注意：划款 %s 多付 ¥%s。", t.Reference, sum-t.Amount))
		} else if t.Book.SumOrdered() > t.Amount {
			sums = append(sums, say(
				"WARNING: the orders of transfer %s exceed its amount. Stop the unpaid one at the bank, and cancel it.",
				"注意：划款 %s 的指令超过其金额。请通知银行停止执行未付的指令，并将其取消。",
				t.Reference))
		} else if sum > 0 && sum < t.Amount {
			sums = append(sums, say("The transfer %s is paid in part, and lacks ¥%s.", "划款 %s 未付足，尚差 ¥%s。", t.Reference,
				t.Amount-sum))
		}
	}
	kinds, facts := describeSteps(book, c, transfers)
	var marks []item
	for _, m := range c.Marks {
		if t := transfers[m.Transfer]; t != nil && len(c.Entries)+len(c.Steps) == 0 {
			marks = append(marks, item{t.Amount, describeMark(book, &m, t)})
		} else if t != nil && c.Kind != ledger.BookMatch {
			sums = append(sums, describeMark(book, &m, t))
		}
	}
	s := beginBankSummary(c, round)
	s.Facts = slices.Concat(s.Facts, facts, sums, adviseKeep(book, c))
	if len(kinds[changeCopy].items) > 0 {
		s.Irreversible = say("By approving, you confirm that no copy of the payment list was paid or is with the bank, "+
			"apart from debits that are already matched. Otherwise the money is paid twice. %s",
			"批准即确认付款清单的副本均未支付，也未提交给银行（已匹配的扣款除外），否则将重复付款。%s", s.Irreversible)
	}
	if len(marks) > 0 {
		return addItems(s, marks), err
	}
	return addKinds(s, kinds), err
}

func (r Reader) summarizeDisputed(c *ledger.AcceptSettlement) (*admin.ActSummary, error) {
	stored, err := r.View.Settlement(c.Number)
	kinds := r.listOwnTransfers(cmp.Or(stored, new(ledger.Settlement)).Head.ListTransfers())
	return addKinds(newSummary(say("accept the disputed settlement %s", "接受有争议的结算单 %s", c.ID), say(
		"This region's transfer becomes payable with the center's amount, and the settlement's days count as cleared. The "+
			"gateway does not make up for a wrong amount, so agree on that with the federation authority first.",
		"批准后本统筹区的划款按清算中心所列金额支付，其业务日记为已清算。网关不会补回差额，请先与联盟办公室商定。"),
		say("WARNING: this region's check has found a fault (%s). See the clearing report.",
			"注意：本统筹区核对发现问题（%s），详见清算单。", c.Fault),
		say("A day that the settlement omits stays uncleared, and can enter a later settlement. Do not pay it outside the "+
			"gateway, or it may be paid twice.",
			"结算单遗漏的业务日仍列为未清算，可能计入以后的结算单。请勿在网关之外支付，以免重复付款。")), kinds), err
}

func (r Reader) summarizeCorrection(c *ledger.KeepDeposits) *admin.ActSummary {
	var items []item
	for i := range c.Deposits {
		d := &c.Deposits[i].Deposit
		p := ledger.SumPosition(r.InForce.Self, []ledger.ClearingLine{d.Line()})
		items = append(items, item{p.Payable - p.Receivable, say("¥%s to region %s for %s", "¥%s，对方 %s，业务日 %s",
			p.Payable-p.Receivable, d.FindPeer(r.InForce.Self), d.Day.Day)})
	}
	return addItems(newSummary(say("correct a day that the center has", "更正已提交清算中心的业务日"), say(
		"The difference enters the next settlement, and this region pays it. A day can be corrected only once, so check "+
			"first that the newer version is right.",
		"差额将计入下一份结算单，由本统筹区承担。每个业务日只能更正一次。请先确认新版本正确。")), items)
}
