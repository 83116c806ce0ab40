package bank_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/internal/simtest/countrytest"
)

const (
	beijing = countrytest.Beijing
	fujian  = countrytest.Fujian
	fuzhou  = countrytest.Fuzhou
	xiamen  = countrytest.Xiamen
	chengdu = countrytest.Chengdu

	stranger federation.Region = "999999"
)

var (
	five  = countrytest.Five
	entry = countrytest.NewEntry
)

// withDebt lets Fuzhou owe Chengdu 400.00 for December, through the center Beijing. reference is Fuzhou's.
func withDebt(t *testing.T, test func(w *countrytest.Country, reference string)) {
	t.Helper()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		test(w, w.FindTransfer(fuzhou, beijing).Reference)
	})
}

// wantOpen compares the serials and reasons of a region's open entries.
func wantOpen(w *countrytest.Country, at federation.Region, want ...string) {
	w.T.Helper()
	var got []string
	for _, e := range w.ReadStatement(at).Unidentified {
		got = append(got, e.Serial+" "+e.Why)
	}
	if !slices.Equal(got, want) {
		w.T.Fatalf("%s has the open entries %q, want %q", at, got, want)
	}
}

func wantText(w *countrytest.Country, got any, want ...string) {
	w.T.Helper()
	for _, part := range want {
		if text := fmt.Sprint(got); !strings.Contains(text, part) || strings.Contains(text, "%!") {
			w.T.Fatalf("%q is not in %s", part, text)
		}
	}
}

// previewReversal returns what Fuzhou's approver would see, or the error.
func previewReversal(w *countrytest.Country, id string) any {
	c, err := w.Regions[fuzhou].Bank().PlanReversal(w.T.Context(), id)
	if err != nil {
		return err
	}
	return summarize(w, c)
}

// summarize returns what Fuzhou's approver sees of a command.
func summarize(w *countrytest.Country, c *ledger.BookBank) *admin.ActSummary {
	const at = fuzhou
	return countrytest.ReadView(w, at, func(v ledger.View) (*admin.ActSummary, error) {
		return approval.Reader{View: v, InForce: w.Regions[at].Ledger.InForce(), Hash: federationtest.Hash}.Summarize(c)
	})
}
