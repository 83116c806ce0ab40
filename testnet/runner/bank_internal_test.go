package runner

import (
	"testing"

	"gongji/gateway/client/admin"
)

// TestBankPaysOnlyWhatIsOpen: a user may already have matched a statement of their own.
func TestBankPaysOnlyWhatIsOpen(t *testing.T) {
	t.Parallel()
	f := &Federation{o: Options{Dir: t.TempDir()}}
	transfers := []admin.ClearingTransfer{
		{Reference: "paid", InstructedAmount: "406.00", Settled: "406.00"},
		{Reference: "partial", InstructedAmount: "406.00", Settled: "400.00"},
		{
			Reference: "mixed", InstructedAmount: "406.00", Settled: "400.00",
			Entries: []admin.BankEntry{{Serial: "TN000001", Amount: "100.00"}, {Serial: "B1", Amount: "300.00"}},
		},
	}
	for range 2 {
		if err := f.executeLists(transfers); err != nil {
			t.Fatal(err)
		}
	}
	book, err := f.readBankBook()
	if err != nil || len(book) != 2 || book[0].Fen != 6_00 || book[1].Fen != 106_00 {
		t.Errorf("got %+v, %v", book, err)
	}
}
