package ledger

import "gongji/gateway/internal/domain/money"

func sampleSide(amount money.Amount) MovementSide {
	return MovementSide{PairMovement{"h-1", 3, 2, amount}, "captured", true}
}

func sampleClosedDay() ClosedDay {
	return ClosedDay{
		"110000", "310000", 2,
		DaySum{[32]byte{1}, DayTotals{1, 2, 3, -4}, DayTotals{5, 6, 7, 8}},
		DaySignature{"a", sampleTime(1), []byte("A")},
		DaySignature{"b", sampleTime(2), []byte("B")},
		[]byte("chain"),
		true,
	}
}

func sampleDayTell() DayTell {
	return DayTell{
		"form",
		[]RangeDigest{{[32]byte{1}, 2}},
		[]PairMovement{sampleSide(4).Movement},
		[]MovementSide{sampleSide(5)},
		sampleClosedDay().ByA,
		[]byte("chain"),
		[]ReportedDay{{3}},
		true, new(sampleSignedHead()),
	}
}
