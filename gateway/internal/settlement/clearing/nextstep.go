package clearing

// This file tells the finance office what to do next.

import (
	"cmp"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/bilingual"
)

// FindNextStep says what the finance office should do next about a statement.
func FindNextStep(s *admin.Clearing) bilingual.Text {
	own := listOwnTransfers(s)
	has := func(test func(x admin.ClearingTransfer) bool) bool { return slices.ContainsFunc(own, test) }
	for _, step := range []struct {
		applies bool
		en, zh  string
	}{
		{
			slices.ContainsFunc(s.Disputes, func(d admin.ClearingDispute) bool { return d.Open }),
			"Save the proofs of the dispute with gateway clearing export, and contact the federation authority.",
			"请用 gateway clearing export 保存争议的证据，并联系联盟办公室。",
		},
		{
			has(func(x admin.ClearingTransfer) bool { return x.PossiblyPaid }),
			"Some transfers may already have been paid. Run gateway clearing match FILE with a current bank statement.",
			"部分划款可能已经支付。请用最新的银行对账单执行 gateway clearing match FILE。",
		},
		{
			has(isListable), "Run gateway clearing instruct --out FILE, and pay the list.",
			"请执行 gateway clearing instruct --out FILE，并按清单付款。",
		},
		{
			has(isReturned) && !slices.ContainsFunc(s.Unidentified, func(e admin.BankEntry) bool { return !e.Incoming }),
			"The bank has returned a transfer. Run gateway clearing reverse with its reference, so that it can be paid again.",
			"有划款被银行退回。请用其参考码执行 gateway clearing reverse，以便重新支付。",
		},
		{
			len(s.Unidentified) > 0 || has(needsInquiry),
			"Ask the bank about the unidentified or differing entries. Then run gateway clearing match, confirm or reverse.",
			"请向银行核实无法识别或金额不符的流水，然后执行 gateway clearing match、confirm 或 reverse。",
		},
		{
			has(mayNeedCopy),
			"A payment was returned or reversed. Run gateway clearing instruct --out FILE, and ask the bank about each row. " +
				"Then pay the copy, but only the rows of which nothing has arrived or is in a pending order. Afterward, run " +
				"gateway clearing match FILE.",
			"有付款被退回或冲正。请执行 gateway clearing instruct --out FILE，并向银行逐行核实。副本中只支付完全未到账、" +
				"也没有待执行指令的行，然后执行 gateway clearing match FILE。",
		},
		{
			has(lacksEntry), "When the bank has moved the money, run gateway clearing match FILE with its statement.",
			"银行划款后，请用其对账单执行 gateway clearing match FILE。",
		},
		{
			slices.ContainsFunc(s.DoNotPay, func(r admin.ClearingRound) bool { return r.Why != ledger.RoundRejected }),
			"Pay nothing that is listed under do not pay. Run gateway clearing run, and see docs/operations/clearing.md.",
			"“不得付款”所列款项请勿支付。请执行 gateway clearing run，并查阅 docs/operations/clearing.zh-CN.md。",
		},
		{
			has(func(x admin.ClearingTransfer) bool { return x.State == admin.TransferPaid }),
			"Wait for the payee to confirm the transfer.", "请等待收款方确认到账。",
		},
		{
			len(s.Rounds)+len(s.ClearedLater) == 0,
			"This month has no settlement or round. If it has closed days, wait for the monthly clearing.",
			"该月尚无结算单或清算批次。如有已关账的业务日，请等待月度清算。",
		},
	} {
		if step.applies {
			return bilingual.Text{EN: step.en, ZH: step.zh}
		}
	}
	return bilingual.Text{EN: "No transfer is open.", ZH: "没有未了结的划款。"}
}

// isListable reports whether a transfer, or a further part of it, can go on a payment list.
func isListable(x admin.ClearingTransfer) bool {
	payable := cmp.Or(x.Available, x.Amount)
	return !x.Incoming && (x.State == admin.TransferDue || x.State == admin.TransferWaiting) &&
		x.Issue != ledger.IssueReturned && payable != cmp.Or(x.InstructedAmount, "0.00") && payable != x.Settled
}

func isReturned(x admin.ClearingTransfer) bool { return !x.Incoming && x.Issue == ledger.IssueReturned }

// mayNeedCopy reports whether a transfer counts as listed, although its payment has come back or was taken out.
func mayNeedCopy(x admin.ClearingTransfer) bool {
	return !x.Incoming && (x.State == admin.TransferDue || x.State == admin.TransferWaiting) &&
		x.InstructedAmount != "" && x.InstructedAmount != x.Settled &&
		slices.ContainsFunc(x.Entries, func(e admin.BankEntry) bool { return e.Incoming || e.Void })
}

// needsInquiry leaves out a transfer of which an agent has paid the part that it could.
func needsInquiry(x admin.ClearingTransfer) bool {
	return x.Issue != "" && (x.Issue != ledger.IssuePartial || x.Settled != x.InstructedAmount && !mayNeedCopy(x))
}

// lacksEntry reports whether this region has yet to match its side of a transfer with another region.
func lacksEntry(x admin.ClearingTransfer) bool {
	isInternal := x.State == admin.TransferConfirmed && x.Received.Reference == ""
	return x.State != admin.TransferStopped && !isInternal && x.Settled != x.Amount
}
