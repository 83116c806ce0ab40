package clearing_test

// This file checks what the tables of a statement say about the center and the bank.

import (
	"strings"
	"testing"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
)

// wantExported expects texts in the CSV file of a statement.
func (w *country) wantExported(s *admin.Clearing, texts ...string) {
	w.t.Helper()
	var file strings.Builder
	w.must(clearing.WriteCSV(&file, s))
	for _, text := range texts {
		if !strings.Contains(strings.ReplaceAll(file.String(), "\t", ""), text) {
			w.t.Errorf("the file lacks %q:\n%s", text, &file)
		}
	}
}

// wantMovements expects the net of the movements that are exported with a statement.
func (w *country) wantMovements(at federation.Region, s *admin.Clearing, want string) {
	w.t.Helper()
	c := w.regions[at]
	w.must(c.Log.Read(w.t.Context(), func(r consensus.Reader) error {
		var file strings.Builder
		_, net, err := clearing.WriteMovements(w.t.Context(), &file, c.Ledger.View(r), s, "")
		if net.String() != want {
			w.t.Errorf("the movements add up to %s, want %s:\n%s", net, want, &file)
		}
		return err
	}))
}

// TestTablesFollowATransfer: the tables and the next step change with each thing that the finance office does.
func TestTablesFollowATransfer(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		wantNext := func(want string, texts ...string) {
			w.t.Helper()
			s := w.readMonth(fuzhou, ledger.FindMonth(w.day))
			if next := clearing.FindNextStep(s); !strings.Contains(next.EN, want) || next.ZH == "" {
				w.t.Errorf("the next step is %+v, want %s", next, want)
			}
			w.wantExported(s, texts...)
		}
		wantNext("clearing instruct", "own transfers,"+reference)
		if strings.HasPrefix(reference, ledger.SettlementPrefix) {
			w.wantExported(w.readMonth(beijing, ledger.FindMonth(w.day)), "center,110000,", "netted,2,")
		}
		w.wantList(fuzhou, "400.00")
		wantNext("When the bank has moved", "instructed 2")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -100_00, reference), entry("=2", beijing, -5_00, "")))
		wantNext("Ask the bank", "未付足 partial", ",400.00,100.00,400.00", ",'=2,", "no_reference,0.00,5.00",
			"balances,110000,0.00,-400.00,-100.00,-300.00")
		w.reverse(fuzhou, w.readStatement(fuzhou).Unidentified[0].ID)
		w.must(w.match(fuzhou, fuzhou, entry("3", beijing, -300_00, reference)))
		wantNext("Wait for the payee")
		w.must(w.match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		w.work(beijing, fuzhou)
		wantNext("No transfer is open")
	})
}
