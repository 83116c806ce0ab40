package runner

import (
	"fmt"
	"testing"

	"gongji/gateway/client/admin"
)

// TestBankPaysOnlyWhatIsOpen: a user may already have matched a statement of their own.
func TestBankPaysOnlyWhatIsOpen(t *testing.T) {
	t.Parallel()
	f := &Federation{o: Options{Dir: t.TempDir()}}
	order := func(amount, paid, state string) admin.BankOrder {
		return admin.BankOrder{List: "1", Amount: amount, Paid: paid, State: state}
	}
	unpaid := order("4.00", "0.00", admin.OrderUnpaid)
	transfers := []admin.ClearingTransfer{
		{Reference: "returned", Orders: []admin.BankOrder{unpaid}},
		{Reference: "paid", Orders: []admin.BankOrder{order("4.00", "4.00", admin.OrderPaid)}},
		{Reference: "confirmed", Orders: []admin.BankOrder{unpaid}, Paid: admin.ClearingMark{Reference: "B1"}},
		{Reference: "assumed", Orders: []admin.BankOrder{{Amount: "4.00", State: admin.OrderUnpaid, Assumed: true}}},
		{Reference: "parts", Orders: []admin.BankOrder{order("4.06", "4.00", admin.OrderUnpaid), unpaid}},
	}
	for day := range 4 {
		if day == 2 {
			transfers[0].Orders = []admin.BankOrder{order("4.00", "0.00", admin.OrderCanceled), unpaid}
			transfers[0].Entries = []admin.BankEntry{{Serial: "TN000001", Amount: "4.00"}, {Serial: "B2", Amount: "4.00"}}
		}
		if err := f.executeLists(transfers); err != nil {
			t.Fatal(err)
		}
	}
	book, err := f.readBankBook()
	var got []any
	for _, p := range book {
		got = append(got, p.Reference, p.Fen)
	}
	if err != nil || fmt.Sprint(got) != "[returned 400 parts 6 parts 400 returned 400]" {
		t.Errorf("got %v, %v", got, err)
	}
}
