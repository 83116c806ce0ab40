package ledger_test

import "gongji/gateway/internal/fsm/ledger"

func sampleTopUp() ledger.TopUp {
	return ledger.TopUp{
		"t-1", "g-1", "request", 9, ledger.TopUpFailed, "annual_quota", 2027, sampleTime(1), sampleTime(2), 3, 4,
	}
}

func sampleWalletRecords() []sample {
	return []sample{of("top-up", sampleTopUp()), of("top-ups of a day", ledger.TopUpDay{20_000, 2})}
}
