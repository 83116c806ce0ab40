package ledger

func sampleRound() *Round {
	return &Round{
		"r", 1, "110000", sampleTime(1),
		[]ClearingLine{{"110000", "310000", 1, 5, 7, -2}},
		[]Transfer{{"110000", "310000", 9}},
		true,
		[]DaySignature{sampleClosedDay().ByA},
		&NetRound{
			[]ClearingPosition{{"110000", 1, 2, 3, 4, [32]byte{5}, true}},
			[]ClearingLine{{"110000", "310000", 1, 5, 7, -2}},
			6, 7,
		},
	}
}

func sampleConfirmations() *AddConfirmations {
	return &AddConfirmations{"r", 1, sampleRound().Signatures}
}

func sampleMarks() *MarkTransfers {
	return &MarkTransfers{"r", []TransferMark{{1, true, "bank", sampleClosedDay().ByB}}}
}

func sampleClearingTell() ClearingTell {
	r := sampleRound()
	return ClearingTell{
		"form",
		[]RoundHead{{"r", 1, 2, 3, 4}},
		"p", r.Lines, r.Signatures[0], r, sampleMarks().Marks,
		[]RoundHead{{"s", 1, 2, 3, 4}},
		[]RoundHead{{"w", 1, 2, 3, 4}},
		r.Signatures,
		[]byte{1},
		sampleCenterTell(),
	}
}

func sampleIrregular() Irregular {
	return Irregular{"h-1", IrregularClaim, "310000", 2, 3, 1, EndPaid, sampleTime(1), "bank"}
}
