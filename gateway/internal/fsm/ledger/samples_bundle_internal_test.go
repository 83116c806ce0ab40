package ledger

import (
	"time"

	"gongji/gateway/internal/fsm/state"
)

func sampleRows() Bundle { return Bundle{"p-1", []Row{{[]byte("key"), []byte("value")}}} }

// bundleRecords are the records of payment archives.
func bundleRecords() []sample {
	a := PaymentArchive{
		3, sampleTime(1), sampleTime(2), sampleTime(3), sampleTime(4), sampleTime(5), 2, 70, sampleHash(1), sampleHash(2),
		sampleTime(6), "k1", []byte("signature"), 1, true,
	}
	facts := &RefundFacts{"r-1-1", "h-1-1", 5, "failed", "conflict", sampleTime(1), "110000", true}
	return []sample{
		of("payment archive", a),
		of("bundle page", BundlePage{[]Bundle{sampleRows()}}),
		of("payment cut", PaymentCut{
			2, sampleTime(1), sampleTime(2), sampleTime(3), true, 4, []byte("next"), a, []byte("roots"), 5, 6,
		}),
		of("recalled", RecalledRecord{3}),
		of("waiting", WaitingRecord{[]WaitingItem{{"310000", []byte("body"), facts, new(sampleDifference())}}}),
		of("archived month", ArchivedMonth{ClearingLine{"110000", "310000", 20_000, 3, 4, 5}}),
	}
}

func bundleCommands() []state.Command {
	return []state.Command{
		&CutPayments{3, time.Hour}, &SealPayments{3, sampleHash(4), sampleTime(3), "k1", []byte("signature")},
		&ConfirmPayments{"110000-1", 3}, &DropPayments{3, 2},
		&Recall{[]byte("key"), &BundleProof{3, 4, []byte("path"), sampleRows()}},
	}
}
