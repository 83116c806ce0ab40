package ledger

func sampleTopUp() TopUp {
	return TopUp{"t-1", "g-1", "request", 9, TopUpFailed, "annual_quota", 2027, sampleTime(1), sampleTime(2), 3, 4}
}

func sampleWalletRecords() []sample {
	return []sample{of("top-up", sampleTopUp()), of("top-ups of a day", TopUpDay{20_000, 2})}
}
