package journal_test

import (
	"strings"
	"testing"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestRowOfHoldWithForeignID: a visit region gives a hold an ID that is not derived from its payment's. The
// row's ID must still fit its key, or the beneficiary's home rejects the whole statement of the honest payer's region.
func TestRowOfHoldWithForeignID(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithWalletRegions(t, nil)
	f.Grants(f.Son, f.Mother)
	body := ledgertest.Request(f, "x")
	body.GetHoldRequest().HoldId = "h-310000-other-1"
	f.Say(shanghai, beijing, body, &f.Mother)
	page, err := exchange.RowReader{View: f.View(beijing)}.Read(map[string]map[string]bool{f.Number(beijing, f.Son): nil},
		ledger.StatementQuery{From: date.Of(f.Now), To: date.Of(f.Now), Limit: 10, Rows: true})
	if rows := page.GetRows(); err != nil || len(rows) != 1 || !strings.HasSuffix(rows[0].GetKey(), rows[0].GetId()) {
		t.Errorf("%v, %v", page, err)
	}
}
