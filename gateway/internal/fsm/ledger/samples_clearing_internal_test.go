package ledger

func sampleRound() *Round {
	return &Round{
		"r", 1, "110000", sampleTime(1),
		[]ClearingLine{{"110000", "310000", 1, 5, 7, -2}},
		[]Transfer{{"110000", "310000", 9}},
		true,
		[]DaySignature{sampleClosedDay().ByA},
		nil,
	}
}

func sampleNetRound() *Round {
	r := sampleRound()
	r.Net = &NetRound{[]ClearingPosition{{"110000", 1, 2, 3, 4, [32]byte{5}, true}}, r.Lines, 6, 7}
	return r
}

func sampleConfirmations() *AddConfirmations {
	return &AddConfirmations{"r", 1, sampleRound().Signatures}
}

func sampleNetAsk() ClearingAsk {
	return ClearingAsk{
		Page: 1, Confirm: sampleNetRound(), Confirmations: sampleConfirmations(), Have: []byte{1},
		LinesOf: &RoundHead{ID: "l"}, Stop: &RoundHead{ID: "s"},
	}
}

func sampleNetTell() ClearingTell {
	return ClearingTell{
		Waiting: []RoundHead{{"r", 1, 2, 3, 4}}, Confirmations: sampleRound().Signatures, Have: []byte{1},
	}
}

func sampleMarks() *MarkTransfers {
	return &MarkTransfers{"r", []TransferMark{{1, true, "bank", sampleClosedDay().ByB}}}
}

func sampleClearingTell() ClearingTell {
	r := sampleRound()
	return ClearingTell{
		"form",
		[]RoundHead{{"r", 1, 2, 0, 0}},
		"p", r.Lines, r.Signatures[0], r, sampleMarks().Marks,
		[]RoundHead{{"s", 1, 2, 0, 0}},
		nil, nil, nil,
	}
}

func sampleIrregular() Irregular {
	return Irregular{"h-1", IrregularClaim, "310000", 2, 3, 1, EndPaid, sampleTime(1), "bank"}
}
