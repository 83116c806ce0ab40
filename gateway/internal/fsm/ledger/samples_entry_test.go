package ledger_test

import "gongji/gateway/internal/fsm/ledger"

// sampleEntries is the command of the office's entries.
func sampleEntries() *ledger.PostEntries {
	renamed := samplePerson()
	return &ledger.PostEntries{
		[]ledger.Entry{{"2026-11-0001", ledger.EntryCorrectUp, samplePerson(), 500, "2026-10-0007", "reason", &renamed}},
		"li", "wang", 3,
	}
}

func sampleEntry() sample {
	return of("entry", ledger.EntryRecord{ledger.EntryCorrectUp, "n-1", 500, 500, "2026-10-0007", "reason", "li", "wang"})
}
