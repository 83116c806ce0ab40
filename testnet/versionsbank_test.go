//go:build integration && unix

package main_test

// This file takes unfinished bank work of release 0.4.0 through the upgrade. Beijing is the center. It collects
// 80.00 from Fuzhou, and pays that and its own 80.00 to Shanghai.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/testnet/topology"
)

const (
	bankCenter = topology.CenterRegion
	bankPayer  = "350100"
	bankPayee  = "310000"
)

// mixedBank is the bank and the finance offices of a mixedFederation.
type mixedBank struct {
	*mixedFederation

	today    string
	serial   int
	rows     map[string]string // of each region's statement
	balances map[string][]admin.ClearingBalance
}

func (b *mixedBank) call(code, method, path string, body, result any) {
	b.t.Helper()
	region, _ := b.session.Region(code)
	data, err := json.Marshal(body)
	if b.must(err); body == nil {
		data = nil
	}
	request, err := http.NewRequestWithContext(b.t.Context(), method, region.Nodes[0].Admin+"/admin/v1/clearing"+path,
		bytes.NewReader(data))
	b.must(err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(admin.ReasonHeader, "test")
	response, err := http.DefaultClient.Do(request)
	b.must(err)
	data, err = io.ReadAll(response.Body)
	if b.must(response.Body.Close()); err != nil || response.StatusCode != http.StatusOK {
		b.t.Fatalf("%s, clearing%s: %s %s %v", code, path, response.Status, data, err)
	}
	if result != nil {
		b.must(json.Unmarshal(data, result))
	}
}

func (b *mixedBank) readStatement(code string) admin.Clearing {
	var s admin.Clearing
	b.call(code, http.MethodGet, "", nil, &s)
	return s
}

func (b *mixedBank) findTransfer(code, peer string) admin.ClearingTransfer {
	all := b.readStatement(code).Rounds[0].Transfers
	return all[slices.IndexFunc(all, func(x admin.ClearingTransfer) bool { return x.Peer == peer })]
}

func (b *mixedBank) wantList(code, total string, isCopy bool) {
	b.t.Helper()
	var list admin.PaymentList
	if b.call(code, http.MethodPost, "/instruct", nil, &list); list.Total != total || list.Copy != isCopy {
		b.t.Fatalf("%s lists %+v, want %s, copy %t", code, list, total, isCopy)
	}
}

// addRow adds a row with the transfer's reference to a region's statement. A negative amount is a debit.
func (b *mixedBank) addRow(code, peer, amount string) {
	columns := "," + amount
	if debit, found := strings.CutPrefix(amount, "-"); found {
		columns = debit + ","
	}
	b.serial++
	b.rows[code] += fmt.Sprintf("%s,S%02d,%s,%s,%s\n", b.today, b.serial, columns, topology.BankAccount(peer).Number,
		b.findTransfer(code, peer).Reference)
}

// match also has all rows that were matched before.
func (b *mixedBank) match(code string) {
	file := []byte("记账日期,交易流水号,支出,收入,对方账号,附言\n" + b.rows[code])
	b.call(code, http.MethodPost, "/match", admin.StatementUpload{File: file}, nil)
}

func (b *mixedBank) pay(from, to, amount string) {
	b.addRow(from, to, "-"+amount)
	b.addRow(to, from, amount)
	b.match(from)
	b.match(to)
}

// startBankWork leaves the center with three listed parts: one is paid, one has come back, and one has been on a copy
// and is still at the bank. Fuzhou has paid half of a list that it has also copied.
func (f *mixedFederation) startBankWork(pairs []topology.Pair) *mixedBank {
	a := &agingTestnet{testnetProcess: f.testnetProcess, t: f.t, s: f.readSession(f.t)}
	if a.today().AddDate(0, 0, 1).Day() == 1 { // Both payments must be in one month.
		a.run("advance", "--days", "1")
	}
	a.pay(pairs[1])
	a.pay(pairs[3])
	a.run("advance", "--to", a.today().AddDate(0, 1, 3-a.today().Day()).Format(time.DateOnly))
	b := &mixedBank{mixedFederation: f, today: a.s.Today, rows: map[string]string{}}
	b.wantList(bankPayer, "80.00", false)
	b.wantList(bankPayer, "80.00", true)
	b.wantList(bankCenter, "80.00", false)
	b.pay(bankCenter, bankPayee, "80.00")
	b.pay(bankPayer, bankCenter, "30.00")
	b.wantList(bankCenter, "30.00", false)
	b.addRow(bankCenter, bankPayee, "-30.00")
	b.match(bankCenter)
	b.pay(bankPayer, bankCenter, "10.00")
	b.wantList(bankCenter, "10.00", false)
	b.wantList(bankCenter, "10.00", true)
	b.addRow(bankCenter, bankPayee, "30.00")
	b.match(bankCenter)
	b.noteBalances()
	return b
}

func (b *mixedBank) noteBalances() {
	b.balances = map[string][]admin.ClearingBalance{}
	for _, r := range b.session.Regions {
		b.balances[r.Code] = b.readStatement(r.Code).Balances
	}
}

// wantSameBalances does nothing if b is nil, as it is for the releases without bank matching.
func (b *mixedBank) wantSameBalances() {
	if b == nil {
		return
	}
	b.t.Helper()
	for code, want := range b.balances {
		if got := b.readStatement(code).Balances; len(got) == 0 || !slices.Equal(got, want) {
			b.t.Fatalf("%s has the balances %+v, want %+v", code, got, want)
		}
	}
}

// finish pays the rest while only the center is upgraded. b may be nil.
func (b *mixedBank) finish() {
	if b == nil {
		return
	}
	b.wantSameBalances()
	b.wantList(bankCenter, "0.00", false)
	b.pay(bankCenter, bankPayee, "10.00")
	b.pay(bankPayer, bankCenter, "40.00")
	b.awaitConfirmed(bankPayer, bankCenter)
	b.wantList(bankCenter, "0.00", false)
	open, reference := b.readStatement(bankCenter).Unidentified, b.findTransfer(bankCenter, bankPayee).Reference
	if len(open) != 2 {
		b.t.Fatalf("the open entries are %+v, want the return and the copied part", open)
	}
	b.call(bankCenter, http.MethodPost, "/assign", admin.Assignment{Decisions: []admin.BankDecision{
		{ID: open[0].ID, As: admin.AsReturn, Of: []admin.BankShare{{ID: reference + "-2"}}},
		{ID: open[1].ID, As: admin.AsPayment, Of: []admin.BankShare{{ID: reference}}},
		{ID: reference + "-0", As: admin.AsCancel},
	}}, nil)
	b.wantList(bankCenter, "70.00", false)
	b.pay(bankCenter, bankPayee, "70.00")
	b.awaitConfirmed(bankCenter, bankPayee)
	b.wantList(bankCenter, "0.00", false)
	b.noteBalances()
}

// awaitConfirmed waits until each side of a transfer has the signed mark of the other.
func (b *mixedBank) awaitConfirmed(from, to string) {
	for code, peer := range map[string]string{from: to, to: from} {
		b.await(code+" has both marks of its transfer with "+peer, func() bool {
			b.call(peer, http.MethodPost, "/run", nil, nil)
			b.call(code, http.MethodPost, "/run", nil, nil)
			x := b.findTransfer(code, peer)
			return x.State == admin.TransferConfirmed && x.Settled == x.Amount && x.Issue == "" &&
				x.Paid.Reference != "" && x.Received.Reference != ""
		})
	}
}
