package bank

// This file makes the list of payments that the finance office gives to its bank.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/bilingual"
)

// PlanList returns the transfers that can be paid now and cannot have been paid before, and the command that records
// this. If there are none, it returns a copy with the other rows that are not matched yet. A list is never both, so
// that nobody pays a row again by mistake. The command is nil if there is nothing to record.
func (o *Office) PlanList(ctx context.Context) (*admin.PaymentList, *ledger.Instruct, error) {
	var c *ledger.Instruct
	list, err := withBook(ctx, o, func(b *Book) (*admin.PaymentList, error) {
		if b.in.Directory.HasLeft(b.in.Self) {
			return nil, refuse("This region has left the federation. Its successor %s pays its transfers.",
				"本统筹区已退出联盟，其划款由承继方 %s 支付。", b.in.Directory.Successor(b.in.Self))
		}
		l := &listing{Book: b, list: &admin.PaymentList{
			Region: string(b.in.Self), Account: b.findAccount(b.in.Self).Number, At: o.Now(),
		}}
		for _, t := range b.Transfers {
			if err := l.addTransfer(t); err != nil {
				return nil, err
			}
		}
		if records := l.finish(); len(records) > 0 {
			c = &ledger.Instruct{Instructions: records}
		}
		return l.list, nil
	})
	return list, c, err
}

// listing is the work on one payment list.
type listing struct {
	*Book

	list          *admin.PaymentList
	fresh, copies []ledger.Instruction
	copied        []ledger.Instruction // what a copy records
	unlisted      int                  // the copies with an amount that has been on no list
}

func (l *listing) leaveOut(why bilingual.Text) {
	l.list.LeftOut = append(l.list.LeftOut, admin.Words{EN: why.EN, ZH: why.ZH})
}

func (l *listing) addTransfer(t *ledger.OwnTransfer) error {
	switch issue, lacking := t.FindIssue(); {
	case t.Incoming || l.IsInternal(t):
		return nil
	case t.Paid.Stands() && issue == ledger.IssuePartial:
		l.leaveOut(bilingual.Format("%s was confirmed by hand, but its bank entries lack %s. Match a current statement. "+
			"If that amount has not arrived, run gateway clearing reverse.",
			"%s 已手工确认，但其银行流水尚差 %s 元。请匹配最新的对账单。如该金额并未到账，请执行 gateway clearing reverse。",
			t.Reference, lacking))
		return nil
	case t.Paid.Stands() && issue != ledger.IssueReturned:
		return nil
	}
	if why := l.explainOmission(t); why.EN != "" {
		l.leaveOut(why)
	}
	next, err := l.planInstruction(t)
	switch {
	case err != nil || !l.mayPay(t):
		return err
	case next.Last > 0 && !l.mayLackRecords(t) && !hasReversedPayment(t) && !mayBeResent(t):
		l.fresh = append(l.fresh, next)
		return nil
	}
	return l.addCopy(t, next)
}

// hasReversedPayment reports whether operators have taken out a payment that may be real, and may have been on no list.
func hasReversedPayment(t *ledger.OwnTransfer) bool {
	return slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool { return !e.Incoming && e.Why == WhyReversed })
}

// addCopy records a transfer's first copy. Operators may pay it, so no later return makes the transfer new again.
func (l *listing) addCopy(t *ledger.OwnTransfer, next ledger.Instruction) error {
	record, sums := t.Instruction, t.SumEntries()
	if next.Last > 0 {
		record, l.unlisted = next, l.unlisted+1
	}
	last, err := l.view.LastInstruction(t.Peer)
	if err != nil {
		return err
	}
	record.Payee, record.Account = t.Peer, last.Account // a copy does not count as having shown a changed account
	open := record.Amount - max(sums.Moved-sums.Reversed, 0)
	if next.Last > 0 { // an earlier part may have been paid, so it does not share a row with this one
		open = min(open, next.Last)
	}
	if open <= 0 {
		return nil
	}
	if record.Copied = true; next.Last > 0 || !t.Instruction.Copied {
		l.copied = append(l.copied, record)
	}
	next.Last, next.Changed = open, next.Changed || t.Instruction.Changed
	l.copies = append(l.copies, next)
	return nil
}

// finish adds the rows to the list, and returns what must be recorded.
func (l *listing) finish() []ledger.Instruction {
	if l.list.Copy = len(l.fresh) == 0 && len(l.copies) > 0; l.list.Copy {
		l.addPayments(l.list, l.copies)
		return l.copied
	}
	if l.addPayments(l.list, l.fresh); l.unlisted > 0 {
		l.leaveOut(bilingual.Format("Transfers that may already have been paid (%d) are on the next list, as a copy.",
			"另有 %d 笔划款可能已经支付，下一份清单会以副本的形式列出。", l.unlisted))
	}
	return l.fresh
}

func (b *Book) mayPay(t *ledger.OwnTransfer) bool {
	issue, _ := t.FindIssue()
	return issue != ledger.IssueReturned && t.IsPayable() && len(b.listDoubts(t)) == 0 &&
		b.findAccount(t.Peer).Number != "" && !t.Received.Stands() && !b.mayHaveEntry(t)
}

// mayHaveEntry reports whether an unidentified payment has a transfer's reference or amount, or may have gone to
// its payee.
func (b *Book) mayHaveEntry(t *ledger.OwnTransfer) bool {
	return len(b.loose) == UnidentifiedMax || slices.ContainsFunc(b.loose, func(e ledger.BankEntry) bool {
		return !e.Incoming && (strings.Contains(e.Remark, t.Reference) || e.Amount == t.Amount ||
			e.Account == "" && !ledger.IsReference(e.Remark) ||
			isAccount(e.Account, b.findAccount(t.Peer).Number) || isAccount(e.Account, b.findAccount(t.To).Number))
	})
}

// explainOmission says why a transfer that is not paid yet, or a part of it, is not on the list.
func (b *Book) explainOmission(t *ledger.OwnTransfer) bilingual.Text {
	var why bilingual.Text
	switch issue, _ := t.FindIssue(); {
	case t.Of.Verdict.Why == ledger.RoundRejected:
		return why
	case !t.IsPayable():
		why = bilingual.Format("It must not be paid yet. See gateway clearing show.", "暂不得付款，请查看 gateway clearing show。")
	case t.Received.Stands():
		why = bilingual.Format("The payee has already confirmed it. Match a bank statement. If the money has not arrived, "+
			"the payee must run gateway clearing reverse.",
			"收款方已确认到账，请匹配银行对账单。如款项并未到账，须由收款方执行 gateway clearing reverse。")
	case len(b.listDoubts(t)) > 0:
		why = bilingual.Format("It may already have been paid. First match a statement of the account of %s, from %s "+
			"until today. If the bank cannot export that, run gateway clearing reverse.",
			"可能已经支付。请先匹配 %s 的账户自 %s 至今的对账单。如银行无法导出，请执行 gateway clearing reverse。",
			b.findPayer(t, b.listDoubts(t)[0]), findFirstDay(t))
	case b.mayHaveEntry(t):
		why = bilingual.Format("An unidentified bank entry may be its payment. Assign that entry with gateway clearing "+
			"confirm, or take it out with gateway clearing reverse.",
			"有一笔无法识别的银行流水可能就是该划款。请用 gateway clearing confirm 认领，或用 gateway clearing reverse 剔除。")
	case b.findAccount(t.Peer).Number == "":
		why = bilingual.Format("The directory has no bank account for the payee. Ask the federation authority to add it.",
			"目录中没有收款方的银行账户，请联盟办公室补录。")
	case issue == ledger.IssueReturned:
		why = bilingual.Format("The bank has returned it. Run gateway clearing reverse to pay it again.",
			"已被银行退回。如需重新支付，请先执行 gateway clearing reverse。")
	case b.available[t] < t.Amount:
		why = bilingual.Format("%s waits for money that this region has not received yet.", "其中 %s 元须待本统筹区收到款项后再付。",
			t.Amount-b.available[t])
	default:
		return why
	}
	return bilingual.Format("%s, %s to %s: %s", "%s，%s 元，收款方 %s：%s", t.Reference, t.Amount, t.Peer, why)
}

func describeAccount(a federation.BankAccount) string {
	return strings.Join([]string{a.Number, a.Holder, a.Bank}, "\n")
}

// planInstruction returns the next row of a transfer. Its At is that of the instruction that it replaces.
func (b *Book) planInstruction(t *ledger.OwnTransfer) (ledger.Instruction, error) {
	next := ledger.Instruction{
		Transfer: t.Reference, Amount: b.available[t], Last: b.available[t] - b.sumCommitted(t), At: t.Instruction.At,
		Payee: t.Peer, Account: describeAccount(b.findAccount(t.Peer)), Copied: t.Instruction.Copied,
	}
	last, err := b.view.LastInstruction(t.Peer)
	if err != nil || last.Account != "" {
		next.Changed = last.Account != next.Account
		return next, err
	}
	former, err := b.view.FormerAccounts(t.Peer)
	next.Changed = len(former) > 0 || t.Peer != t.To
	return next, err
}

func (b *Book) addPayments(list *admin.PaymentList, rows []ledger.Instruction) {
	var total money.Amount
	for _, row := range rows {
		t, account := b.findTransfer(row.Transfer), b.findAccount(row.Payee)
		list.Payments = append(list.Payments, admin.ListedPayment{
			Reference: t.Reference, Round: t.Of.ID, Payee: string(row.Payee), Account: account.Number, Holder: account.Holder,
			Bank: account.Bank, Amount: row.Last.String(), Part: row.Last < t.Amount, AccountChanged: row.Changed,
		})
		total += row.Last
	}
	list.Total = total.String()
}

// MakeListTable returns a payment list as a table. Each row of a copy says so, because rows are pasted into other
// files.
func MakeListTable(list *admin.PaymentList) spreadsheet.Page {
	page := spreadsheet.Page{Name: "付款清单 payment list", Amounts: 1, Rows: [][]string{{
		"注意 note", "付款账号 from account", "收款方 payee", "收款账号 account", "收款户名 holder", "开户行 bank", "附言 reference",
		"金额 amount",
	}}}
	if list.Copy {
		page.Name = "副本 COPY"
	}
	for _, p := range list.Payments {
		var notes []string
		if list.Copy {
			notes = append(notes, "副本，勿重复支付 COPY: do not pay twice")
		}
		if p.AccountChanged {
			notes = append(notes, "【账户已变更，请电话核实】 ACCOUNT CHANGED: verify it by phone")
		}
		if p.Part {
			notes = append(notes, "部分金额 part of the transfer")
		}
		page.Rows = append(page.Rows, []string{
			strings.Join(notes, "; "), list.Account, p.Payee, p.Account, p.Holder, p.Bank, p.Reference, p.Amount,
		})
	}
	return page
}

// DescribeList names a payment list in the audit log.
func DescribeList(list *admin.PaymentList) string {
	return fmt.Sprintf("%d transfers, %s, copy %t", len(list.Payments), list.Total, list.Copy)
}
