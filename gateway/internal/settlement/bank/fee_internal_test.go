package bank

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/internal/fsm/ledger"
)

// TestFeeWaitsForTheUpgrade: a node of 0.6.0 would read a debit's fee as that of a return.
func TestFeeWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	k := &booking{Book: &Book{in: ledger.InForce{Format: ledger.FormatResults - 1}}}
	if err := k.recordArrival("R-1", "398.00"); !strings.Contains(fmt.Sprint(err), "Finish the upgrade") {
		t.Errorf("got %v", err)
	}
}
