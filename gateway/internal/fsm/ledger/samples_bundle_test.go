package ledger_test

import (
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func sampleRows() ledger.Bundle {
	return ledger.Bundle{"p-1", []ledger.Row{{[]byte("key"), []byte("value")}}}
}

// bundleRecords are the records of payment archives.
func bundleRecords() []sample {
	a := ledger.PaymentArchive{
		3, sampleTime(1), sampleTime(2), sampleTime(3), sampleTime(4), sampleTime(5), 2, 70, sampleHash(1), sampleHash(2),
		sampleTime(6), "k1", []byte("signature"), 1, true,
	}
	facts := &ledger.RefundFacts{"r-1-1", "h-1-1", 5, "failed", "conflict", sampleTime(1), "110000", true}
	return []sample{
		of("payment archive", a),
		of("bundle page", ledger.BundlePage{[]ledger.Bundle{sampleRows()}}),
		of("payment cut", ledger.PaymentCut{
			2, sampleTime(1), sampleTime(2), sampleTime(3), true, 4, []byte("next"), a, []byte("roots"), 5, 6,
		}),
		of("recalled", ledger.RecalledRecord{3}),
		of("waiting", ledger.WaitingRecord{[]ledger.WaitingItem{{"310000", []byte("body"), facts, new(sampleDifference())}}}),
		of("archived month", ledger.ArchivedMonth{ledger.ClearingLine{"110000", "310000", 20_000, 3, 4, 5}}),
	}
}

func bundleCommands() []state.Command {
	return []state.Command{
		&ledger.CutPayments{3, time.Hour}, &ledger.SealPayments{3, sampleHash(4), sampleTime(3), "k1", []byte("signature")},
		&ledger.ConfirmPayments{"110000-1", 3}, &ledger.DropPayments{3, 2},
		&ledger.Recall{[]byte("key"), &ledger.BundleProof{3, 4, []byte("path"), sampleRows()}},
	}
}
