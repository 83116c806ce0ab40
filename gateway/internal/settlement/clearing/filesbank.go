package clearing

// This file adds the center and the bank to the tables of a statement.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
)

var bankWords = map[string]string{
	ledger.IssuePartial: "未付足", ledger.IssueDouble: "多付", ledger.IssueReturned: "已退回",
	ledger.IssueOverordered: "指令超额",
	admin.OrderUnpaid:       "未扣款", admin.OrderPaid: "已扣款", admin.OrderCanceled: "已取消",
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
	add(!x.Instructed.IsZero() && x.Settled != x.Amount,
		"已列入清单 instructed "+x.Instructed.UTC().Add(beijingOffset).Format(time.DateOnly))
	return notes
}

func (t tables) addEntry(table int, e *admin.BankEntry, note string) {
	in, out := "0.00", e.Amount
	if e.Incoming {
		in, out = out, in
	}
	if e.Label != "" {
		note += " " + e.Label
	}
	if e.Whole != "" {
		note += " 整笔 part of " + e.Whole
	}
	if e.Fee != "" {
		note += " 手续费 fee " + e.Fee
	}
	if e.Void && table == tableEntries {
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
		for _, o := range x.Orders {
			if o.Assumed {
				o.List = "推定 assumed"
			}
			state := bankWords[o.State] + " " + o.State
			if o.Copies > 0 {
				state += ", 副本 copies " + strconv.Itoa(o.Copies)
			}
			t.addRow(tableOrders, o.ID, o.List, o.Account, state, o.Paid, o.Amount)
		}
	}
	for _, e := range s.OtherBusiness {
		t.addEntry(tableOther, &e, e.Remark)
	}
	for _, e := range s.Unidentified {
		t.addEntry(tableUnidentified, &e, bank.ExplainWhy(e.Why).ZH+" "+e.Why+" "+e.Remark)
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
