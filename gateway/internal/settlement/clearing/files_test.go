package clearing_test

// This file checks what the tables of a statement say about the center and the bank.

import (
	"strings"
	"testing"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestTablesFollowATransfer: the tables and the next step change with each thing that the finance office does.
func TestTablesFollowATransfer(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		wantNext := func(want string, texts ...string) {
			w.T.Helper()
			s := w.ReadMonth(fuzhou, ledger.FindMonth(w.Day))
			if next := clearing.FindNextStep(s); !strings.Contains(next.EN, want) || next.ZH == "" {
				w.T.Errorf("the next step is %+v, want %s", next, want)
			}
			w.WantExported(s, texts...)
		}
		wantNext("clearing instruct", "own transfers,"+reference)
		if strings.HasPrefix(reference, ledger.SettlementPrefix) {
			w.WantExported(w.ReadMonth(beijing, ledger.FindMonth(w.Day)), "center,110000,", "netted,2,")
		}
		w.WantList(fuzhou, "400.00")
		wantNext("When the bank has moved", "instructed 2")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -100_00, reference),
			countrytest.NewEntry("=2", beijing, -5_00, reference[:8])))
		w.Must(w.Decide(fuzhou, "1", "payment", reference))
		wantNext("Ask the bank", "未付足 partial", ",400.00,100.00,400.00", ",'=2,",
			"no_reference "+reference[:8]+",0.00,5.00", "balances,110000,0.00,-400.00,-100.00,-300.00")
		w.Reverse(fuzhou, w.ReadStatement(fuzhou).Unidentified[0].ID)
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("3", beijing, -300_00, reference)))
		wantNext("Wait for the payee", "other business,b-", "orders,"+reference+"-1", "paid,400.00,400.00")
		w.Must(w.Match(beijing, beijing, countrytest.NewEntry("1", fuzhou, 400_00, reference)))
		w.Work(beijing, fuzhou)
		wantNext("No transfer is open")
	})
}
