package ledger

func sampleLifeEvents() *EnterLifeEvents {
	return &EnterLifeEvents{
		[]LifeEvent{{
			"2026-12-0001", LifeNewNumber, samplePerson(), true, new(samplePerson()), sampleBundle(), true, true, true,
			new(sampleFacts()),
		}},
		"li", "wang",
	}
}

func sampleLifeRecords() []sample {
	return []sample{
		of("life event", LifeEventRecord{LifeDied, "n-1", sampleTime(1)}),
		of("departure", Departure{LifeNewNumber, "n-2", 1}),
	}
}
