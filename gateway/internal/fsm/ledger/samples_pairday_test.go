package ledger_test

import (
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

func sampleSide(amount money.Amount) ledger.MovementSide {
	return ledger.MovementSide{ledger.PairMovement{"h-1", 3, 2, amount}, "captured", true}
}

func sampleClosedDay() ledger.ClosedDay {
	return ledger.ClosedDay{
		"110000", "310000", 2,
		ledger.DaySum{[32]byte{1}, ledger.DayTotals{1, 2, 3, -4}, ledger.DayTotals{5, 6, 7, 8}},
		ledger.DaySignature{"a", sampleTime(1), []byte("A")},
		ledger.DaySignature{"b", sampleTime(2), []byte("B")},
		[]byte("chain"),
		true,
	}
}

func sampleDayTell() ledger.DayTell {
	return ledger.DayTell{
		"form",
		[]ledger.RangeDigest{{[32]byte{1}, 2}},
		[]ledger.PairMovement{sampleSide(4).Movement},
		[]ledger.MovementSide{sampleSide(5)},
		sampleClosedDay().ByA,
		[]byte("chain"),
		[]ledger.ReportedDay{{3}},
		true, new(sampleSignedHead()),
	}
}
