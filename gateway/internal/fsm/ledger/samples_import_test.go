package ledger_test

import (
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func sampleMakeGrant() ledger.MakeGrant {
	facts := sampleFacts()
	return ledger.MakeGrant{
		sampleRequest(), "g-1", samplePerson(), &facts, samplePerson(),
		policy.Standing{Known: true, Scheme: 390, Status: 2},
		sampleBundle(), sampleTerms(), true,
	}
}

func sampleExplanation() *state.Explanation {
	return &state.Explanation{Field: "/payer", Detail: "detail", DetailZH: "说明"}
}

func sampleOrigin() ledger.GrantOrigin {
	return ledger.GrantOrigin{
		"i-1", "CN-7", 2,
		[]ledger.PaidYear{{"resident_premium", 2027}},
		ledger.ImportedUse{20_000, 1, 2, 2026, 3},
		[]string{"annual_limit"},
		&ledger.CorrectedOrigin{sampleTime(1), 1, 2},
	}
}

func sampleImport() ledger.ApproveImport {
	totals := ledger.ImportTotals{1, 2, 3, 4, 5, 6, 7, 20_000, 8, 9, 10}
	return ledger.ApproveImport{
		"i-1", "app",
		[]ledger.ImportPart{{[32]byte{1}, totals}},
		"li", "wang", true,
		[]ledger.ImportChange{{"key/0", "CN-7", "values"}},
		&ledger.ImportedList{ledger.ListInstitutions, "i-2", 1, 2, 3, []ledger.PeopleChanges{{1, 2, 3, "digest", 4, 5}}},
		&ledger.ReviewedCorrection{
			[]string{"digest"},
			[]ledger.ChangeSum{{"limit_raised", 1, 2}},
			[]ledger.ImportChange{{"key", "CN-7", "values"}},
			2, 3, 5, 4,
			[]string{"CN-8"},
		},
	}
}

func sampleImportGrants() *ledger.ImportGrants {
	result := ledger.PremiumResult{2027, ledger.PremiumPaid, 400, "timeout", "p-1", sampleTime(3)}
	mandate := ledger.Mandate{
		"m-1", "ltc_premium", 400, ledger.MandateActive, sampleTime(1), sampleTime(2), []ledger.PremiumResult{result},
	}
	row := ledger.ImportRow{
		sampleMakeGrant(), "active", sampleOrigin(), []ledger.Mandate{mandate}, 20_000, 1, 2, 3, "values", "consent", true,
	}
	change := sampleImport().Changes[0]
	return &ledger.ImportGrants{
		"i-1", 3, "li", []ledger.ImportRow{row}, []ledger.RowCorrection{{change, row, row, true}}, []string{"key"},
	}
}

func sampleImportRecords() []sample {
	return []sample{
		of("import", ledger.ImportRecord{sampleImport(), sampleTime(1)}),
		of("imported row", ledger.ImportedRow{
			"g-1", "values", []ledger.YearAmount{{2026, 1}}, &sampleImportGrants().Rows[0], 1, true,
		}),
		of("counted row", ledger.CountedRow{"i-1", 1, 2026, 2}),
		of("imported spending", ledger.ImportedSpending{1, "i-1", 2, 3, 4, 5, []string{"key"}}),
		of("paid year", ledger.PaidYear{"ltc_premium", 2027}),
	}
}
