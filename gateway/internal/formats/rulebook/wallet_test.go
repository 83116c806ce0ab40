package rulebook_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
)

// withKey returns Shanghai's sample with one more line and its source.
func withKey(t *testing.T, line string) string {
	t.Helper()
	key, _, _ := strings.Cut(line, ":")
	return strings.Replace(document(t, "310000"), "sources: ", "sources:\n  "+key+": invented ", 1) + line + "\n"
}

// TestWalletKeys reads, stores and writes each key of data format 7.
func TestWalletKeys(t *testing.T) {
	t.Parallel()
	if old := loadRules(t, "310000"); old.UsesWalletKeys() {
		t.Error("rules without a new key need the new format")
	}
	schema := compileSchema(t)
	for line, want := range map[string]policy.WalletRules{
		"kin_account_code: accept": {AcceptsKinCode: true},
		"kin_account_code: refuse": {},
		"wallet_first: true":       {WalletFirst: true},
		`year_starts: "07-01"`:     {YearStarts: 701},
		`year_starts: "01-01"`:     {},
		"funding_by_scope: {cross_province: [virtual_limit]}": {ScopeFundings: []policy.ScopeFundings{
			{Scope: policy.ScopeCrossProvince, Fundings: []string{policy.FundingVirtualLimit}},
		}},
		`top_ups: {amount_max: "50.00", per_day_max: 3}`: {TopUps: policy.TopUpLimits{AmountMax: 5000, PerDayMax: 3}},
		"binding_checks: {one_spouse: true, ages: true, beneficiaries_max: 8}": {
			BindingChecks: policy.BindingChecks{OneSpouse: true, Ages: true, BeneficiariesMax: 8},
		},
		`birth_certificate_id_type: "14"`: {BirthCertificateType: "14"},
	} {
		doc := withKey(t, line)
		read, err := rulebook.Read([]byte(doc))
		if err = errors.Join(err, schema.Validate(schemaValue(t, doc))); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		data, err := policy.EncodeRules(read)
		stored, failed := policy.DecodeRules(data)
		if err != nil || failed != nil || fmt.Sprint(stored.WalletRules) != fmt.Sprint(want) || !stored.UsesWalletKeys() {
			t.Errorf("%s is stored as %+v: %v, %v", line, stored.WalletRules, err, failed)
		}
		written, err := rulebook.Write(stored)
		back, failed := rulebook.Read(written)
		if err != nil || failed != nil || fmt.Sprint(back.WalletRules) != fmt.Sprint(want) {
			t.Errorf("%s is written as %+v: %v, %v", line, back.WalletRules, err, failed)
		}
	}
}

func TestWrongWalletKeys(t *testing.T) {
	t.Parallel()
	for line, field := range map[string]string{
		"kin_account_code: true":                  "kin_account_code",
		"funding_by_scope: {abroad: [balance]}":   "funding_by_scope.abroad",
		"funding_by_scope: {same_region: []}":     "funding_by_scope.same_region",
		"funding_by_scope: {same_region: [cash]}": "funding_by_scope.same_region[0]",
		`top_ups: {amount_max: "0.00"}`:           "top_ups.amount_max",
		"top_ups: {per_day_max: 0}":               "top_ups.per_day_max",
		`year_starts: "02-29"`:                    "year_starts",
		"binding_checks: {spouses: 1}":            "binding_checks.spouses",
		`birth_certificate_id_type: "01"`:         "birth_certificate_id_type",
	} {
		_, err := rulebook.Read([]byte(withKey(t, line)))
		if wrong, ok := errors.AsType[*rulebook.ProblemsError](err); !ok || wrong.Problems[0].Field != field {
			t.Errorf("%s: %v", line, err)
		}
	}
}
