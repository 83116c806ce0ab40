package ledger

import "gongji/gateway/internal/fsm/state"

func sampleDeletionReport() *DeletionReport {
	return &DeletionReport{sampleTime(2), "/backup", true, 3, []string{"evidence/00000001.archive"}, 2, "denied"}
}

// sampleRetention are the records of retention.
func sampleRetention() []sample {
	return []sample{
		of("deletion", Deletion{
			sampleTime(2), sampleTime(1), "an", "bo",
			ArchiveMarks{4, 5, 6},
			sampleHash(1), sampleHash(2), sampleHash(3), sampleTime(3), "k1", []byte("signature"), 1, []byte("after"), 7, 8,
			sampleTime(4), 9,
		}),
		of("deletion reports", DeletionReports{[]DeletionReport{*sampleDeletionReport()}}),
		of("time", TimeRecord{sampleTime(1)}),
	}
}

func sampleRetentionCommands() []state.Command {
	return []state.Command{
		&OrderDeletion{
			sampleTime(1),
			ArchiveMarks{1, 2, 3},
			ArchiveMarks{4, 5, 6},
			sampleHash(2),
			PersonCount{7, 8, true},
			"an", "bo", sampleTime(2),
		},
		&SignDeletion{sampleTime(2), sampleTime(3), "k1", []byte("signature")},
		&DeletePersons{sampleTime(2), 1, []byte("after"), []byte("next"), true, []DeletedToken{{sampleHash(5)}}},
		sampleDeletionReport(), &OffloadArchives{9},
	}
}
