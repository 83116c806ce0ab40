package bank

// This file makes the list of payments that the finance office gives to its bank.

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// notesMax is how many notes a list's file has. They share one cell.
const notesMax = 40

// copyTotalsMax is how many totals of earlier copies an order keeps.
const copyTotalsMax = 8

// PlanList orders what can be paid now, and returns the command that records this. If there is nothing, it returns a
// copy of the unpaid orders. A list is never both, so that nobody pays a row again by mistake. The command is nil if
// there is nothing to record.
func (o *Office) PlanList(ctx context.Context) (*admin.PaymentList, *ledger.Instruct, error) {
	l := &listing{list: &admin.PaymentList{At: o.Now()}}
	c, err := withBook(ctx, o, l.plan)
	return l.list, c, err
}

// listing is the work on one payment list.
type listing struct {
	*Book

	list  *admin.PaymentList
	c     ledger.Instruct
	total money.Amount
	// copied has the orders of a copy. They share their memory with those in c.
	copied []*ledger.BankOrder
}

// nameList uses the time, because a restore would set back a counter.
func (b *Book) nameList(at time.Time) string {
	const beijingOffset = 8 * time.Hour
	return string(b.in.Self) + at.UTC().Add(beijingOffset).Format("-20060102-150405")
}

func (l *listing) plan(b *Book) (*ledger.Instruct, error) {
	if b.in.Directory.HasLeft(b.in.Self) {
		return nil, refuse("This region has left the federation. Its successor %s pays its transfers.",
			"本统筹区已退出联盟，其划款由承继方 %s 支付。", b.in.Directory.Successor(b.in.Self))
	}
	l.Book, l.list.Region, l.list.Account = b, string(b.in.Self), b.findAccount(b.in.Self).Number
	if slices.ContainsFunc(b.Transfers, func(t *ledger.OwnTransfer) bool { return b.sumListable(t) > 0 }) {
		l.list.Number = b.nameList(l.list.At)
		if _, taken := b.lists[l.list.Number]; taken {
			l.list.Number += "-" + strconv.Itoa(len(b.lists))
		}
	}
	for _, t := range b.Transfers {
		if err := l.addTransfer(t); err != nil {
			return nil, err
		}
	}
	l.list.Total, l.list.Copy = l.total.String(), l.list.Number == "" && l.total > 0
	for _, o := range l.copied {
		latest := o.CopyTotals[max(len(o.CopyTotals)-copyTotalsMax, 0):]
		o.CopyTotals = ledger.AppendOnce(latest, ledger.CopyTotal{Amount: l.total})
	}
	if len(l.c.Transfers) == 0 {
		return nil, nil //nolint:nilnil // there is nothing to record
	}
	return &l.c, nil
}

func (l *listing) leaveOut(t *ledger.OwnTransfer, en, zh string, args ...any) {
	why := bilingual.Format("%s, %s to %s: %s", "%s，%s 元，收款方%s：%s", t.Reference, t.Amount, l.NameRegion(t.Peer),
		bilingual.Format(en, zh, args...))
	l.list.LeftOut = append(l.list.LeftOut, admin.Words(why))
}

// explainHold says why nothing of an unpaid transfer may be on a list or a copy. It is empty if there is no reason.
func (b *Book) explainHold(t *ledger.OwnTransfer) bilingual.Text {
	switch debit := b.findOpenDebit(t); {
	case !t.IsPayable():
		return bilingual.Format("It must not be paid yet. The clearing report says why.", "暂不得付款，原因见清算单。")
	case t.Received.Stands():
		return bilingual.Format("The payee has already confirmed it. Match a bank statement. If the money has not arrived, "+
			"the payee must withdraw its confirmation.",
			"收款方已确认到账，请匹配银行对账单。如款项并未到账，须由收款方撤回确认。")
	case debit != "":
		return bilingual.Format("The open entry %q may be its payment. First decide what that entry is.",
			"待处理流水 %q 可能就是该划款。请先认定该流水的性质。", b.FindSerial(debit))
	case b.sumAssumed(t) > 0 && b.MayHaveCopy(t):
		return bilingual.Format("It may already have been paid from a copy or a lost list. Match the statements of all "+
			"paying accounts since %s. If the bank has neither paid nor received such an order, confirm that by canceling "+
			"the assumed order %s.",
			"可能已按副本或丢失的清单支付。请匹配各付款账户自 %s 以来的对账单。如银行既未支付也未收到这样的指令，请取消推定指令 %s，以确认副本未付。",
			date.Of(t.Of.At), NameOrder(t.Reference, 0))
	case b.sumAssumed(t) > 0:
		return bilingual.Format("It may already have been paid. Match the statements of all paying accounts since %s. If "+
			"the bank has no other debit and no pending order for it, cancel the assumed order %s.",
			"可能已经支付。请匹配各付款账户自 %s 以来的对账单。如银行确认该划款没有其他扣款，也没有待执行的指令，请取消推定指令 %s。",
			date.Of(t.Of.At), NameOrder(t.Reference, 0))
	case b.findAccount(t.Peer).Number == "":
		return bilingual.Format("The directory has no bank account for the payee. Ask the federation authority to add it.",
			"目录中没有收款方的银行账户，请联盟办公室补录。")
	case len(t.Book.Orders) >= recordsMax:
		return explainTooMany(t)
	}
	return bilingual.Text{}
}

func (l *listing) addTransfer(t *ledger.OwnTransfer) error {
	if t.Incoming || l.IsInternal(t) || !l.IsOpen(t) && t.IsPayable() || t.Of.Verdict.Why == ledger.RoundRejected {
		return nil
	}
	if t.Paid.Stands() {
		if issue, _ := findIssue(t); issue != "" || l.isLate(t, l.list.At) {
			l.leaveOut(t, "It counts as paid, but its entries or orders differ, or the payee has not confirmed it in time. "+
				"Ask the bank.", "已记为已付，但其流水或指令不符，或收款方未按时确认。请向银行核实。")
		}
		return nil
	}
	hold := l.explainHold(t)
	if hold.EN != "" {
		l.leaveOut(t, "%s", "%s", hold)
	} else if waiting := t.Amount - l.available[t]; waiting > 0 {
		l.leaveOut(t, "%s waits for money that this region has not received yet. Only that part is left out.",
			"其中 %s 元须待本统筹区收到款项后再付，未列入的只是这一部分。", waiting)
	}
	l.addUnpaid(t, l.list.Number == "" && hold.EN == "" && !l.isInDoubt(t) && t.Book.SumOrdered() <= t.Amount)
	return l.addOrder(t, l.sumListable(t))
}

// addUnpaid reprints or names the older orders. A copy has only those that the bank could still execute as they are.
func (l *listing) addUnpaid(t *ledger.OwnTransfer, reprint bool) {
	unpaid, _ := listUnpaid(t)
	before := l.total
	for _, n := range unpaid {
		o := &t.Book.Orders[n-1]
		if reprint && o.List != "" && t.Book.SumPaid(n) == 0 && o.Account == l.findAccount(t.Peer).Number {
			o.Prints = max(o.Prints, 1) + 1
			l.copied = append(l.copied, o)
			l.addRow(t, n)
			continue
		}
		if o.List == "" {
			l.leaveOut(t, "The order %s has no list, and %s of it is not matched. Cancel it if the bank has no such payment.",
				"指令 %s 没有对应的清单，尚有 %s 元未匹配。如银行确无此笔付款，请取消该指令。", NameOrder(t.Reference, n), t.Book.SumUnpaid(n))
			continue
		}
		l.leaveOut(t, "The order %s of %s lacks a debit of %s. Match a current statement. Cancel the order only if the bank "+
			"will never execute it.", "指令 %s（%s）尚有 %s 元未见扣款。请匹配最新的对账单。仅在银行确认不会执行时才可取消该指令。",
			NameOrder(t.Reference, n), date.Of(o.At), t.Book.SumUnpaid(n))
	}
	// The transfer's new version also stops each waiting decision whose approver would not know of the copy.
	if l.total > before {
		l.c.Transfers = append(l.c.Transfers, t.Book)
	}
}

func (l *listing) addOrder(t *ledger.OwnTransfer, amount money.Amount) error {
	last, err := l.view.LastInstruction(t.Peer)
	if err != nil || amount == 0 {
		return err
	}
	former, err := l.view.FormerAccounts(t.Peer)
	account := l.findAccount(t.Peer)
	next := ledger.Instruction{ // its At is that of the instruction that it replaces
		Transfer: t.Reference, Amount: l.available[t], Last: amount, At: t.Instruction.At, Payee: t.Peer,
		Account: strings.Join([]string{account.Number, account.Holder, account.Bank}, "\n"),
	}
	if next.Changed = last.Account != next.Account; last.Account == "" {
		next.Changed = len(former) > 0 || t.Peer != t.To
	}
	// Nobody may have verified the account of an order that was never paid.
	next.Changed = next.Changed || t.Instruction.Changed && t.Book.SumAllocated() == 0
	order := ledger.BankOrder{
		List: l.list.Number, At: l.list.At, Account: account.Number, Changed: next.Changed, Amount: amount, Prints: 1,
	}
	t.Book.Orders = append(t.Book.Orders, order)
	l.c.Instructions, l.c.Transfers = append(l.c.Instructions, next), append(l.c.Transfers, t.Book)
	l.addRow(t, len(t.Book.Orders))
	return err
}

func (l *listing) addRow(t *ledger.OwnTransfer, number int) {
	o, account := t.Book.Orders[number-1], l.findAccount(t.Peer)
	l.total += o.Amount
	l.list.Payments = append(l.list.Payments, admin.ListedPayment{
		Reference: t.Reference, Round: t.Of.ID, Payee: string(t.Peer), Account: o.Account, Holder: account.Holder,
		Bank: account.Bank, Amount: o.Amount.String(), Part: o.Amount < t.Amount, AccountChanged: o.Changed,
		Order: NameOrder(t.Reference, number), List: o.List, Day: date.Of(o.At).String(),
	})
	for _, e := range l.listDismissed(t) {
		l.list.Warnings = append(l.list.Warnings, admin.Words(describeDismissed(e)))
	}
	for _, debt := range l.Transfers {
		if debt.Incoming && debt.Peer == t.Peer && debt.IsPayable() && debt.SumSettled() < debt.Amount &&
			(debt.Of.Month < t.Of.Month || l.isLate(debt, l.list.At)) {
			text := bilingual.Format("The payee %s of order %s still owes this region %s for %s (%s).",
				"收款方%s（指令 %s）尚欠本统筹区 %s 元，属于 %s（%s）。", l.NameRegion(t.Peer), NameOrder(t.Reference, number),
				debt.Amount-debt.SumSettled(), ledger.FormatMonth(debt.Of.Month), debt.Reference)
			l.list.Warnings = append(l.list.Warnings, admin.Words(text))
		}
	}
}

// MakeListTable returns a payment list as a table. Programs pay every row, so the total and the list's notes are
// columns of the first row. Each row of a copy says so, because rows are pasted into other files.
func MakeListTable(list *admin.PaymentList) spreadsheet.Page {
	page := spreadsheet.Page{Name: "付款清单 payment list", Amounts: 2, Texts: 4, Rows: [][]string{{
		"注意 note", "付款账号 from account", "收款方 payee", "收款账号 account", "收款户名 holder", "开户行 bank", "附言 reference",
		"金额 amount", "清单合计 list total", "清单编号 list number", "清单日期 list date", "指令 order", "清单说明 list notes",
	}}}
	total, about := list.Total, []string{}
	if list.Copy {
		about = append(about, "合计为本副本各行之和。 The total is that of this copy's rows.")
	}
	for i, w := range slices.Concat(list.Warnings, list.LeftOut) {
		if i == notesMax {
			about = append(about, "其余说明见命令输出或控制台。 The command and the console show further notes.")
			break
		}
		about = append(about, w.ZH+" "+w.EN)
	}
	for _, p := range list.Payments {
		var notes []string
		if list.Copy {
			page.Name = "副本 COPY"
			notes = append(notes, "副本，勿重复支付，不得用于重付退汇 COPY: do not pay twice, and never use it to repay a return")
		}
		if p.AccountChanged {
			notes = append(notes, "【账户已变更，请电话核实】 ACCOUNT CHANGED: verify it by phone")
		}
		if p.Part {
			notes = append(notes, "部分金额 part of the transfer")
		}
		page.Rows = append(page.Rows, []string{
			strings.Join(notes, "; "), list.Account, p.Payee, p.Account, p.Holder, p.Bank, p.Reference, p.Amount,
			total, p.List, p.Day, p.Order, strings.Join(about, " "),
		})
		total, about = "", nil
	}
	return page
}

// DescribeList names a payment list in the audit log.
func DescribeList(list *admin.PaymentList) string {
	return strings.TrimSpace(fmt.Sprintf("%d transfers, %s, copy %t %s", len(list.Payments), list.Total, list.Copy,
		list.Number))
}
