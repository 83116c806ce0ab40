package clearing

// This file tells the finance office what to do next.

import (
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// step is something that the finance office can have to do. The console has its own words for each name.
type step struct {
	name    string
	applies func(*admin.Clearing) bool
	en, zh  string
}

// steps has the most urgent first.
var steps = []step{
	{
		"dispute",
		func(s *admin.Clearing) bool {
			return slices.ContainsFunc(s.Disputes, func(d admin.ClearingDispute) bool { return d.Open })
		},
		"Save the proofs of the dispute with gateway clearing export, and contact the federation authority.",
		"请用 gateway clearing export 保存争议的证据，并联系联盟办公室。",
	},
	{
		"overordered",
		hasTransfer(func(x admin.ClearingTransfer) bool { return x.Issue == ledger.IssueOverordered }),
		"A transfer's orders exceed its amount. Stop the unpaid one at the bank, and cancel it with " +
			"gateway clearing assign.",
		"有划款的指令超过其金额。请通知银行停止执行未付的指令，再用 gateway clearing assign 将其取消。",
	},
	{
		"decide",
		func(s *admin.Clearing) bool {
			return len(s.Unidentified) > 0
		},
		"Ask the bank what each open entry is. Record that with gateway clearing assign, or on the Money page.",
		"请向银行核实每笔待处理流水，然后用 gateway clearing assign 或在“资金”页面登记其性质。",
	},
	{
		"instruct",
		hasTransfer(func(x admin.ClearingTransfer) bool { return x.Listable != "" }),
		"Run gateway clearing instruct --out FILE, and pay the list.",
		"请执行 gateway clearing instruct --out FILE，并按清单付款。",
	},
	{
		"copied",
		hasTransfer(func(x admin.ClearingTransfer) bool { return x.PossiblyPaid && x.Copied }),
		"A copy of the list may have been paid. Run gateway clearing match FILE with a current bank statement. If the " +
			"bank has neither paid nor received a copy, confirm that: cancel the assumed order with gateway clearing assign.",
		"清单的副本可能已经支付。请用最新的银行对账单执行 gateway clearing match FILE。如银行既未支付也未收到副本，" +
			"请用 gateway clearing assign 取消推定指令，以确认副本未付。",
	},
	{
		"possibly_paid",
		hasTransfer(func(x admin.ClearingTransfer) bool { return x.PossiblyPaid }),
		"Some transfers may already have been paid. Run gateway clearing match FILE with a current bank statement. If " +
			"the bank has no other debit and no pending order for one, cancel its assumed order with gateway clearing assign.",
		"部分划款可能已经支付。请用最新的银行对账单执行 gateway clearing match FILE。如银行确认某笔划款没有其他扣款，" +
			"也没有待执行的指令，请用 gateway clearing assign 取消其推定指令。",
	},
	{
		"differs",
		hasTransfer(needsInquiry),
		"A transfer's entries differ from its amount. Ask the bank. If an excess has made up a fee that was deducted on " +
			"the way, the payer runs gateway clearing assign ORDER=arrived:AMOUNT. Otherwise have it returned, and run " +
			"gateway clearing match FILE.",
		"有划款的流水与其金额不符。请向银行核实。多付的款项如是补足途中扣收的手续费，" +
			"由付款方执行 gateway clearing assign ORDER=arrived:AMOUNT；否则须退回，然后执行 gateway clearing match FILE。",
	},
	{
		"held",
		hasTransfer(isHeldBack), "Run gateway clearing instruct --out FILE. It says why a transfer cannot be paid yet.",
		"请执行 gateway clearing instruct --out FILE，查看划款暂不能支付的原因。",
	},
	{
		"short",
		hasTransfer(isShort),
		"A transfer has arrived only in part. Run gateway clearing match FILE with a current bank statement. If a bank " +
			"has kept a fee, ask the payer to record it. The payer's next list then has the difference.",
		"有划款只收到一部分。请用最新的银行对账单执行 gateway clearing match FILE。如差额是银行扣收的手续费，请付款方登记，其下一份付款清单将补足差额。",
	},
	{
		"match",
		hasTransfer(lacksEntry),
		"When the bank has moved the money, run gateway clearing match FILE with its statement. If that skips the " +
			"payment's row, add --keep ROW.",
		"银行划款后，请用其对账单执行 gateway clearing match FILE。如该笔款项所在的行被跳过，请加 --keep 行号。",
	},
	{
		"do_not_pay",
		func(s *admin.Clearing) bool {
			return slices.ContainsFunc(s.DoNotPay, func(r admin.ClearingRound) bool { return r.Why != ledger.RoundRejected })
		},
		"Pay nothing that is listed under do not pay. Run gateway clearing run, and then gateway alarms list.",
		"“不得付款”所列款项请勿支付。请执行 gateway clearing run，再执行 gateway alarms list。",
	},
	{
		"wait_for_payee",
		hasTransfer(func(x admin.ClearingTransfer) bool { return x.State == admin.TransferPaid }),
		"Wait for the payee to confirm the transfer. If it does not, ask the payee and the bank where the money is. If " +
			"the bank confirms that a fee was deducted on the way, run gateway clearing assign ORDER=arrived:AMOUNT.",
		"请等待收款方确认到账。如迟迟未确认，请向收款方和银行查询款项去向。如银行确认途中扣收了手续费，" +
			"请执行 gateway clearing assign ORDER=arrived:AMOUNT。",
	},
	{
		"wait_for_clearing",
		func(s *admin.Clearing) bool {
			return len(s.Rounds)+len(s.ClearedLater) == 0
		},
		"This month has no settlement or round. If it has closed days, wait for the monthly clearing.",
		"该月尚无结算单或清算批次。如有已关账的业务日，请等待月度清算。",
	},
}

func hasTransfer(test func(admin.ClearingTransfer) bool) func(*admin.Clearing) bool {
	return func(s *admin.Clearing) bool { return slices.ContainsFunc(listOwnTransfers(s), test) }
}

func findStep(s *admin.Clearing) step {
	for _, next := range steps {
		if next.applies(s) {
			return next
		}
	}
	return step{name: "none", en: "No transfer is open.", zh: "没有未了结的划款。"}
}

// FindNextStep says what the finance office should do next about a statement.
func FindNextStep(s *admin.Clearing) bilingual.Text {
	next := findStep(s)
	return bilingual.Text{EN: next.en, ZH: next.zh}
}

// DescribeTotals says what this region owes and is owed for the statement's month, and how much of that has moved. The
// unconfirmed transfers of other months have their own sums.
func DescribeTotals(s *admin.Clearing) []bilingual.Text {
	all := describeOwed(s.Region, listOwnTransfers(&admin.Clearing{Rounds: s.Rounds}))
	earlier := describeOwed(s.Region, listOwnTransfers(&admin.Clearing{Unconfirmed: s.Unconfirmed}))
	if len(all)+len(earlier) == 0 {
		return []bilingual.Text{{EN: "This region has nothing to pay or collect.", ZH: "本统筹区没有应付或应收的划款。"}}
	}
	for _, sums := range earlier {
		all = append(all, bilingual.Format("Unconfirmed transfers of other months. %s", "其他月份未确认的划款：%s", sums))
	}
	return all
}

func describeOwed(region string, transfers []admin.ClearingTransfer) []bilingual.Text {
	var all []bilingual.Text
	for _, incoming := range []bool{false, true} {
		var owed, moved, left money.Amount
		for _, x := range transfers {
			if x.Incoming == incoming && x.State != admin.TransferStopped && x.Peer != region {
				amount, _ := money.Parse(x.Amount)
				settled, _ := money.Parse(x.Settled) // a negative sum counts as nothing
				owed += amount
				moved += settled
				left += max(amount-settled, 0)
			}
		}
		en, zh := "To pay: ¥%s. Paid: ¥%s. Still to pay: ¥%s.", "应付 ¥%s，已付 ¥%s，尚待支付 ¥%s。"
		if incoming {
			en, zh = "To collect: ¥%s. Received: ¥%s. Still to collect: ¥%s.", "应收 ¥%s，已收 ¥%s，尚待收取 ¥%s。"
		}
		if owed > 0 {
			all = append(all, bilingual.Format(en, zh, owed, moved, left))
		}
	}
	return all
}

// isHeldBack reports whether a transfer is due, although no order for it is at the bank.
func isHeldBack(x admin.ClearingTransfer) bool {
	return !x.Incoming && x.State == admin.TransferDue &&
		!slices.ContainsFunc(x.Orders, func(o admin.BankOrder) bool { return o.State == admin.OrderUnpaid && o.List != "" })
}

// needsInquiry leaves out a transfer that is paid in parts, unless this region has confirmed all of it.
func needsInquiry(x admin.ClearingTransfer) bool {
	return x.Issue != "" && (x.Issue != ledger.IssuePartial || x.Settled == x.Amount) && !isShort(x)
}

// isShort reports whether this region lacks a part of a transfer that the payer has confirmed in full. Until then, the
// payer may be paying in parts.
func isShort(x admin.ClearingTransfer) bool {
	return x.Incoming && x.Issue == ledger.IssuePartial && x.Paid.Reference != ""
}

// lacksEntry reports whether this region has yet to match its side of a transfer with another region.
func lacksEntry(x admin.ClearingTransfer) bool {
	isInternal := x.State == admin.TransferConfirmed && x.Received.Reference == ""
	return x.State != admin.TransferStopped && !isInternal && x.Settled != x.Amount
}
