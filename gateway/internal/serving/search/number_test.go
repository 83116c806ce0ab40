package search_test

import (
	"strings"
	"testing"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// TestMaskingKeepsOwnIDs: the audit log must keep a random ID that has 18 digits in a row, but no identity
// number, whatever surrounds it.
func TestMaskingKeepsOwnIDs(t *testing.T) {
	t.Parallel()
	const digits, valid = "310419492771839588", "110105194912310038"
	head := ledger.SettlementHead{Month: date.Date(20_000)}
	for _, id := range []string{
		"a-" + digits + "ae8913578525e4", "2026-11-" + digits + "abcdef", digits + strings.Repeat("f", 46),
		head.NameTransfer(ledger.Transfer{From: "110000", To: "310000"}),
	} {
		if got := search.MaskNumbers("/acts/" + id + "/approve"); !strings.Contains(got, id) {
			t.Errorf("%s has become %s", id, got)
		}
	}
	for _, text := range []string{
		digits, "GJ" + digits, "a-" + digits, valid, "a-" + valid + "ae8913578525e4", "a-0" + valid + "ae8913578525e",
		"2026-11-" + valid + "abcdef",
	} {
		if got := search.MaskNumbers(text); strings.Contains(got, digits) || strings.Contains(got, valid) {
			t.Errorf("%s is not masked", got)
		}
	}
}
