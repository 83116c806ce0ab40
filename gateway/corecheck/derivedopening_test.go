package corecheck_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/corecheck"
)

// TestDerivedOpeningIsCompared: a system that calculates the opening balance from its credits always adds up,
// also if it takes their yuan for fen. This account began the year with 1000.00, and was credited 5000.00.
func TestDerivedOpeningIsCompared(t *testing.T) {
	t.Parallel()
	const balance, creditedYuan = 6000_00, 5000
	a := adapters.Account{Year: 2027, Balance: balance, Credited: creditedYuan, Opening: balance - creditedYuan}
	if (corecheck.Amounts{Balance: "6000.00"}).Compare(a) == nil {
		t.Errorf("an opening balance of %d fen passes, although it is 1000.00 yuan", a.Opening)
	}
}
