package ledger_test

import (
	"strings"
	"testing"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
)

// TestRowOfHoldWithForeignID: a visit region gives a hold an ID that is not derived from its payment's. The
// row's ID must still fit its key, or the beneficiary's home rejects the whole statement of the honest payer's region.
func TestRowOfHoldWithForeignID(t *testing.T) {
	t.Parallel()
	f := withWalletRegions(t, nil)
	f.grants(f.son, f.mother)
	body := request(f, "x")
	body.GetHoldRequest().HoldId = "h-310000-other-1"
	f.say(shanghai, beijing, body, &f.mother)
	page, err := exchange.RowReader{View: f.view(beijing)}.Read(map[string]map[string]bool{f.number(beijing, f.son): nil},
		ledger.StatementQuery{From: date.Of(f.now), To: date.Of(f.now), Limit: 10, Rows: true})
	if rows := page.GetRows(); err != nil || len(rows) != 1 || !strings.HasSuffix(rows[0].GetKey(), rows[0].GetId()) {
		t.Errorf("%v, %v", page, err)
	}
}
