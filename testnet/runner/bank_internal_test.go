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
	}
	for range 2 {
		if err := f.executeLists(transfers); err != nil {
			t.Fatal(err)
		}
	}
	book, err := f.readBankBook()
	if err != nil || len(book) != 1 || book[0].Reference != "partial" || book[0].Fen != 600 {
		t.Errorf("got %+v, %v", book, err)
	}
}
