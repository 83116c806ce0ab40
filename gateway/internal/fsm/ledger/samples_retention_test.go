package ledger_test

import (
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func sampleDeletionReport() *ledger.DeletionReport {
	return &ledger.DeletionReport{sampleTime(2), "/backup", true, 3, []string{"evidence/00000001.archive"}, 2, "denied"}
}

// sampleRetention are the records of retention.
func sampleRetention() []sample {
	return []sample{
		of("deletion", ledger.Deletion{
			sampleTime(2), sampleTime(1), "an", "bo",
			ledger.ArchiveMarks{4, 5, 6},
			sampleHash(1), sampleHash(2), sampleHash(3), sampleTime(3), "k1", []byte("signature"), 1, []byte("after"), 7, 8,
			sampleTime(4), 9,
		}),
		of("deletion reports", ledger.DeletionReports{[]ledger.DeletionReport{*sampleDeletionReport()}}),
		of("time", ledger.TimeRecord{sampleTime(1)}),
	}
}

func sampleRetentionCommands() []state.Command {
	return []state.Command{
		&ledger.OrderDeletion{
			sampleTime(1),
			ledger.ArchiveMarks{1, 2, 3},
			ledger.ArchiveMarks{4, 5, 6},
			sampleHash(2),
			ledger.PersonCount{7, 8, true},
			"an", "bo", sampleTime(2),
		},
		&ledger.SignDeletion{sampleTime(2), sampleTime(3), "k1", []byte("signature")},
		&ledger.DeletePersons{
			sampleTime(2), 1, []byte("after"), []byte("next"), true, []ledger.DeletedToken{{sampleHash(5)}},
		},
		sampleDeletionReport(), &ledger.OffloadArchives{9},
	}
}
