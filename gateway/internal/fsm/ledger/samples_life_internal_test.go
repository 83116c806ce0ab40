package ledger

func sampleLifeEvents() *EnterLifeEvents {
	return &EnterLifeEvents{
		[]LifeEvent{{"2026-12-0001", LifeNewNumber, samplePerson(), true, new(samplePerson()), sampleBundle(), true}},
		"li", "wang",
	}
}

func sampleLifeRecords() []sample {
	return []sample{
		of("life event", LifeEventRecord{LifeDied, "n-1", sampleTime(1)}),
		of("renumbered person", PersonRecord{
			sampleHash(1), []byte("sealed"), "masked", "called", "110000", true, &Renumbering{sampleTime(1), sampleBundle()},
		}),
		of("departure", Departure{LifeNewNumber, "n-2", 1}),
	}
}
