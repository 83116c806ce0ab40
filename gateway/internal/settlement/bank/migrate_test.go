//go:build !race

package bank_test

// This file continues the bank work that release 0.4.0 has left unfinished. `.ci/releases/record 3dad299d-bank` has
// recorded it, and .ci/releases/bank.go.txt explains the steps in each test's name.

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/simtest/countrytest"
)

// recordedOffice is a region's log with one transfer, and what the bank has really done.
type recordedOffice struct {
	Name         string
	Region, Peer federation.Region
	Log          []struct {
		At   time.Time
		Data []byte
	}
	End             time.Time
	Waiting         []byte // a command that is not approved yet
	Rows            []recordedRow
	Pending         []money.Amount // the orders that the bank will still execute
	Funds           money.Amount   // what the region may pass on so far
	Books, Approved recordedBooks  // before and after that approval

	w *countrytest.Country
}

type recordedRow struct {
	bankfile.Entry

	As      string // what it really is
	Returns string // the serial of the payment
}

type recordedBooks struct {
	Balances       []admin.ClearingBalance
	State, Settled string
}

func (r *recordedOffice) apply(data []byte) error {
	c, err := ledger.DecodeCommand(data)
	r.w.Must(err)
	return r.w.Try(r.Region, c)
}

func (r *recordedOffice) replay() {
	r.w.Start(r.Region, consensustest.Backup{})
	for _, c := range r.Log {
		countrytest.PassTime(time.Until(c.At))
		_ = r.apply(c.Data) // A log also has rejected commands.
	}
	countrytest.PassTime(time.Until(r.End) + time.Second)
}

func (r *recordedOffice) readTransfer() admin.ClearingTransfer {
	return r.w.FindTransfer(r.Region, r.Peer)
}

func (r *recordedOffice) wantBooks(want recordedBooks) {
	r.w.T.Helper()
	x, balances := r.readTransfer(), r.w.ReadStatement(r.Region).Balances
	if x.PossiblyPaid && want.State == admin.TransferWaiting { // An assumed order covers the part that has waited.
		x.State = want.State
	}
	if x.State != want.State || x.Settled != want.Settled || !slices.Equal(balances, want.Balances) {
		r.w.T.Fatalf("the transfer is %s with %s, and the balances are %+v, want %+v", x.State, x.Settled, balances, want)
	}
}

func (r *recordedOffice) isReturned(serial string) bool {
	return slices.ContainsFunc(r.Rows, func(row recordedRow) bool { return row.Returns == serial })
}

func (r *recordedOffice) sumArrived() money.Amount {
	var sum money.Amount
	for _, row := range r.Rows {
		if row.As == admin.AsPayment && !r.isReturned(row.Serial) {
			sum += row.Amount
		}
	}
	return sum
}

// payList gives the next list to the bank unless it is a copy. The bank then executes all its orders.
func (r *recordedOffice) payList() {
	list, x := r.w.TakeList(r.Region), r.readTransfer()
	if !list.Copy && len(list.Payments) > 0 {
		r.Pending = append(r.Pending, r.w.ParseAmount(list.Total))
	}
	for _, amount := range r.Pending {
		row := entry(fmt.Sprint(len(r.Rows)+1), r.Peer, amount, x.Reference)
		row.Incoming = x.Incoming
		r.Rows = append(r.Rows, recordedRow{Entry: row, As: admin.AsPayment})
	}
	if r.Pending = nil; r.sumArrived() > r.Funds {
		r.w.T.Fatalf("the payee has %s of %s after the list %+v", r.sumArrived(), r.Funds, list)
	}
}

// explainRows matches the whole statement, and tells the truth about each row that does not count as it should.
func (r *recordedOffice) explainRows() {
	var rows []bankfile.Entry
	var keep []int
	for i, row := range r.Rows {
		rows, keep = append(rows, row.Entry), append(keep, i+2)
	}
	c, err := r.w.Regions[r.Region].Bank().PlanMatch(r.w.T.Context(), countrytest.NewStatement(r.Region, rows...), keep...)
	r.w.Must(err)
	r.w.Put(r.Region, c)
	for _, row := range r.Rows {
		isRow := func(e admin.BankEntry) bool { return e.Serial == row.Serial }
		s := r.w.ReadStatement(r.Region)
		wrong := s.OtherBusiness
		if row.As == admin.AsOther {
			wrong = r.readTransfer().Entries
		}
		if slices.ContainsFunc(s.Unidentified, isRow) {
			r.explain(row)
		} else if at := slices.IndexFunc(wrong, isRow); at >= 0 {
			r.w.Reverse(r.Region, wrong[at].ID)
			r.explain(row)
		}
	}
}

func (r *recordedOffice) explain(row recordedRow) {
	x := r.readTransfer()
	var targets []string
	switch {
	case row.As == admin.AsOther:
		if r.Name == "payer list fund pay match" && r.w.Decide(r.Region, row.Serial, admin.AsReturn, x.Orders[0].ID) == nil {
			r.w.T.Fatal("the funding has returned the payment that follows it")
		}
	case x.Incoming:
		targets = []string{x.Reference}
	case row.As == admin.AsPayment:
		target := x.Reference
		for _, o := range slices.Backward(x.Orders) {
			if o.State == admin.OrderUnpaid && r.w.ParseAmount(o.Amount)-r.w.ParseAmount(o.Paid) >= row.Amount {
				target = o.ID
			}
		}
		targets = []string{target + ":" + row.Amount.String()}
	default:
		r.explainReturn(row)
		return
	}
	r.w.Must(r.w.Decide(r.Region, row.Serial, row.As, targets...))
}

// explainReturn names an order that has the returned payment's amount, or else the one with the most money.
func (r *recordedOffice) explainReturn(row recordedRow) {
	paid := r.Rows[slices.IndexFunc(r.Rows, func(p recordedRow) bool { return p.Serial == row.Returns })].Amount
	for rest := row.Amount; rest > 0; {
		x, s := r.readTransfer(), r.w.ReadStatement(r.Region)
		e := s.Unidentified[slices.IndexFunc(s.Unidentified, func(e admin.BankEntry) bool { return e.Serial == row.Serial })]
		if len(s.Returnable[e.ID]) == 0 {
			r.w.T.Fatalf("the entry %s can return none of %+v", row.Serial, x.Orders)
		}
		choices := s.Returnable[e.ID]
		choice := choices[max(slices.IndexFunc(choices, func(c admin.BankShare) bool {
			return r.w.ParseAmount(c.Amount) >= rest+paid-row.Amount
		}), 0)]
		r.cancelUnpaid(choice.ID)
		var fee money.Amount
		if rest -= r.w.ParseAmount(choice.Amount); rest <= 0 {
			fee = paid - row.Amount
		}
		r.w.Must(r.w.Decide(r.Region, row.Serial, admin.AsReturn, choice.ID+":"+fee.String()))
	}
}

// cancelUnpaid cancels one order if it is unpaid, or with an empty ID all of them. The bank has no pending order.
func (r *recordedOffice) cancelUnpaid(id string) {
	for _, o := range r.readTransfer().Orders {
		if o.State == admin.OrderUnpaid && (id == "" || id == o.ID) {
			r.w.Must(r.w.Decide(r.Region, o.ID, admin.AsCancel))
		}
	}
}

// finish expects that the operators' right decisions make the next list pay exactly the rest.
func (r *recordedOffice) finish() {
	if r.explainRows(); r.readTransfer().Settled != r.sumArrived().String() && r.readTransfer().Paid.Reference != "" {
		r.w.Reverse(r.Region, r.readTransfer().Reference) // The confirmation by hand was wrong.
	}
	x := r.readTransfer()
	if x.Settled != r.sumArrived().String() {
		r.w.T.Fatalf("the payee has %s of %+v", r.sumArrived(), x)
	}
	if x.Incoming {
		return
	}
	if r.Peer == chengdu && r.Funds == debt && r.w.FindTransfer(r.Region, xiamen).Settled == "0.00" {
		r.w.Confirm(string(r.Region), string(xiamen), r.w.FindTransfer(r.Region, xiamen)) // A restore has lost the receipt.
	}
	r.cancelUnpaid("")
	r.cancelUnpaid(bank.NameOrder(x.Reference, 0))
	if r.payList(); r.sumArrived() != r.Funds {
		r.w.T.Fatalf("the payee has %s, want %s: %+v", r.sumArrived(), r.Funds, r.readTransfer())
	}
	r.explainRows()
	if x = r.readTransfer(); x.Settled != r.Funds.String() || (x.State == admin.TransferPaid) != (r.Funds == debt) {
		r.w.T.Fatalf("the payee has %s of %+v", r.Funds, x)
	}
	r.w.WantList(r.Region, "")
	r.w.WantAlarms(r.Region)
}

// wantCertainList expects that ordinary work continues without a decision.
func (r *recordedOffice) wantCertainList() {
	want, certain := map[string]string{
		"payer":                               "400.00 false",
		"payer list":                          "400.00 true",
		"payer list pay refund match reverse": "400.00 false",
		"agent list pay match receive":        "300.00 false",
		"agent list pay match receive list":   "300.00 true",
	}[r.Name]
	list, _, err := r.w.Regions[r.Region].Bank().PlanList(r.w.T.Context())
	if r.w.Must(err); certain && fmt.Sprintf("%s %t", list.Total, list.Copy) != want {
		r.w.T.Fatalf("the list is %+v, want the total and copy %s", list, want)
	}
}

// play approves the waiting request directly after the upgrade, or only after the next list.
func (r *recordedOffice) play(t *testing.T, late bool) {
	t.Helper()
	countrytest.Run(t, []federation.Region{r.Region}, func(w *countrytest.Country) {
		r.w = w
		r.replay()
		r.wantBooks(r.Books)
		w.Put(r.Region, &ledger.Upgrade{Format: ledger.FormatNewest})
		if r.wantBooks(r.Books); r.Waiting != nil && !late {
			w.Must(r.apply(r.Waiting))
			r.wantBooks(r.Approved)
		}
		r.wantCertainList()
		if r.payList(); late {
			_ = r.apply(r.Waiting) // It is rejected if the list has changed the transfer.
			r.payList()
		}
		r.finish()
	})
}

// TestRecordsOfRelease: whatever release 0.4.0 has listed, matched, confirmed and reversed, the balances
// stay equal, the next list pays nothing twice, and operators can finish the transfer.
func TestRecordsOfRelease(t *testing.T) {
	t.Parallel()
	file, err := os.Open("testdata/records-3dad299d.jsonl.gz")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	for decoder := json.NewDecoder(text); decoder.More(); {
		var r recordedOffice
		if err = decoder.Decode(&r); err != nil {
			t.Fatal(err)
		}
		run := func(name string, own recordedOffice, late bool) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				own.Rows, own.Pending = slices.Clone(own.Rows), slices.Clone(own.Pending)
				own.play(t, late)
			})
		}
		if run(r.Name, r, false); r.Waiting != nil {
			run(r.Name+" late", r, true)
		}
	}
}
