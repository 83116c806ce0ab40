package clearing

// This file adds the center and the bank to the tables of a statement, and finds the finance office's next step.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/support/bilingual"
)

var bankWords = map[string]string{
	ledger.IssuePartial: "未付足", ledger.IssueDouble: "多付", ledger.IssueReturned: "已退回",
	bank.WhyNoReference: "无参考码", bank.WhyUnknown: "参考码不明", bank.WhyAccount: "对方账号不符", bank.WhyDoNotPay: "不得付款",
	bank.WhySerial: "流水号已使用", bank.WhyTooMany: "流水过多",
}

// listOwnTransfers lists this region's transfers of the month, and its open ones of other months.
func listOwnTransfers(s *admin.Clearing) []admin.ClearingTransfer {
	var all []admin.ClearingTransfer
	for i := range s.Rounds {
		all = append(all, s.Rounds[i].Transfers...)
	}
	all = append(all, s.Unconfirmed...)
	return slices.DeleteFunc(all, func(x admin.ClearingTransfer) bool { return x.Reference == "" })
}

func listNotes(x *admin.ClearingTransfer) []string {
	const beijingOffset = 8 * time.Hour
	var notes []string
	add := func(applies bool, note string) {
		if applies {
			notes = append(notes, note)
		}
	}
	add(x.State == admin.TransferStopped, "不得付款 do not pay")
	add(x.PossiblyPaid, "可能已付 possibly paid")
	add(x.Issue != "", bankWords[x.Issue]+" "+x.Issue)
	add(x.Peer != x.From && x.Peer != x.To, "承继方 successor "+x.Peer)
	add(x.Available != "", "可付 available "+x.Available)
	add(!x.Instructed.IsZero(), "已列入清单 instructed "+x.Instructed.UTC().Add(beijingOffset).Format(time.DateOnly))
	return notes
}

func (t tables) addEntry(table int, e *admin.BankEntry, note string) {
	in, out := "0.00", e.Amount
	if e.Incoming {
		in, out = out, in
	}
	if e.Void {
		note += " 已冲正 reversed"
	}
	t.addRow(table, e.ID, e.Day, e.Serial, e.Account, strings.TrimSpace(note), in, out)
}

func (t tables) addBank(s *admin.Clearing) {
	for _, x := range listOwnTransfers(s) {
		t.addRow(tableOwn, x.Reference, x.Round, x.From+" → "+x.To, strings.Join(listNotes(&x), ", "),
			cmp.Or(x.InstructedAmount, "0.00"), x.Settled, x.Amount)
		for i := range x.Entries {
			t.addEntry(tableEntries, &x.Entries[i], x.Reference)
		}
	}
	for _, e := range s.Unidentified {
		t.addEntry(tableUnidentified, &e, bankWords[e.Why]+" "+e.Why+" "+e.Remark)
	}
	for _, b := range s.Balances {
		t.addRow(tableBalances, b.Peer, b.Opening, b.Settlements, b.Bank, b.Closing)
	}
}

// addDayProofs adds the signatures of a pair's days, and the center's receipts for them.
func (t tables) addDayProofs(p *admin.ClearingPair) {
	for _, d := range p.Days {
		t.addProof(p.Peer+" "+d.Day, d.Proof)
		t.addProof(p.Peer+" "+d.Day+" receipt", d.Receipt)
	}
}

func (t tables) addClearedLater(p *admin.ClearingPair) {
	if len(p.Days) == 0 && p.Adjustment == nil { // the statement has no detail
		t.addSums(tableLater, p.Sums, p.Round, p.Peer, p.Month)
	}
	for _, d := range p.Days {
		t.addSums(tableLater, d.Sums, p.Round, p.Peer, d.Day)
	}
	if t.addDayProofs(p); p.Adjustment != nil {
		t.addSums(tableLater, *p.Adjustment, p.Round, p.Peer, "调整 adjustment "+p.Month)
	}
}

func (t tables) addCenter(s *admin.Clearing) {
	for _, r := range slices.Concat(s.Rounds, s.DoNotPay) {
		if r.Settlement != 0 {
			t.addRow(tableCenter, r.Organizer, r.ID, strconv.Itoa(r.Settlement))
		}
	}
	if s.Center != "" && !slices.ContainsFunc(t[tableCenter].Rows, func(row []string) bool { return row[0] == s.Center }) {
		t.addRow(tableCenter, s.Center, "", "")
	}
	for _, d := range s.Disputes {
		state := map[bool]string{true: "未了结 open", false: "已了结 resolved"}[d.Open]
		t.addRow(tableDisputes, d.ID, d.Center, d.Peer, d.Day, state, d.Fault, d.Cause.ZH+" "+d.Cause.EN)
		for i, p := range d.Proofs {
			t.addProof(d.ID+" dispute "+strconv.Itoa(i+1), p)
		}
	}
}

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
			len(s.Unidentified) > 0 || has(needsInquiry),
			"Ask the bank about the unidentified or differing entries. Then run gateway clearing match, confirm or reverse.",
			"请向银行核实无法识别或金额不符的流水，然后执行 gateway clearing match、confirm 或 reverse。",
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

// needsInquiry leaves out a transfer of which an agent has paid the part that it could.
func needsInquiry(x admin.ClearingTransfer) bool {
	return x.Issue != "" && (x.Issue != ledger.IssuePartial || x.Settled != x.InstructedAmount)
}

// lacksEntry reports whether this region has yet to match its side of a transfer with another region.
func lacksEntry(x admin.ClearingTransfer) bool {
	isInternal := x.State == admin.TransferConfirmed && x.Received.Reference == ""
	return x.State != admin.TransferStopped && !isInternal && x.Settled != x.Amount
}
