package ledger_test

import "gongji/gateway/internal/fsm/ledger"

func sampleRound() *ledger.Round {
	return &ledger.Round{
		"r", 1, "110000", sampleTime(1),
		[]ledger.ClearingLine{{"110000", "310000", 1, 5, 7, -2}},
		[]ledger.Transfer{{"110000", "310000", 9}},
		true,
		[]ledger.DaySignature{sampleClosedDay().ByA},
		&ledger.NetRound{
			[]ledger.ClearingPosition{{"110000", 1, 2, 3, 4, [32]byte{5}, true}},
			[]ledger.ClearingLine{{"110000", "310000", 1, 5, 7, -2}},
			6, 7,
		},
	}
}

func sampleConfirmations() *ledger.AddConfirmations {
	return &ledger.AddConfirmations{"r", 1, sampleRound().Signatures}
}

func sampleMarks() *ledger.MarkTransfers {
	return &ledger.MarkTransfers{"r", []ledger.TransferMark{{1, true, "bank", sampleClosedDay().ByB}}}
}

func sampleClearingTell() ledger.ClearingTell {
	r := sampleRound()
	return ledger.ClearingTell{
		"form",
		[]ledger.RoundHead{{"r", 1, 2, 3, 4}},
		"p", r.Lines, r.Signatures[0], r, sampleMarks().Marks,
		[]ledger.RoundHead{{"s", 1, 2, 3, 4}},
		[]ledger.RoundHead{{"w", 1, 2, 3, 4}},
		r.Signatures,
		[]byte{1},
		sampleCenterTell(),
	}
}

func sampleIrregular() ledger.Irregular {
	return ledger.Irregular{"h-1", ledger.IrregularClaim, "310000", 2, 3, 1, ledger.EndPaid, sampleTime(1), "bank"}
}
