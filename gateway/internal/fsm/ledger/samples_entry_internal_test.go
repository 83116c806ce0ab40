package ledger

// sampleEntries is the command of the office's entries.
func sampleEntries() *PostEntries {
	renamed := samplePerson()
	return &PostEntries{
		[]Entry{{"2026-11-0001", EntryCorrectUp, samplePerson(), 500, "2026-10-0007", "reason", &renamed}},
		"li", "wang", 3,
	}
}

func sampleEntry() sample {
	return of("entry", EntryRecord{EntryCorrectUp, "n-1", 500, 500, "2026-10-0007", "reason", "li", "wang"})
}
