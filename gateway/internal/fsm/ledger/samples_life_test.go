package ledger_test

import "gongji/gateway/internal/fsm/ledger"

func sampleLifeEvents() *ledger.EnterLifeEvents {
	return &ledger.EnterLifeEvents{
		[]ledger.LifeEvent{{
			"2026-12-0001", ledger.LifeNewNumber, samplePerson(), true, new(samplePerson()), sampleBundle(), true, true, true,
			new(sampleFacts()),
		}},
		"li", "wang",
	}
}

func sampleLifeRecords() []sample {
	return []sample{
		of("life event", ledger.LifeEventRecord{ledger.LifeDied, "n-1", sampleTime(1)}),
		of("departure", ledger.Departure{ledger.LifeNewNumber, "n-2", 1}),
	}
}
