//go:build integration

package exchange_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/finding"
)

func (w *walletFamily) skipTo(month time.Month, day int) {
	w.SkipTime(time.Until(time.Date(2001, month, day, 10, 0, 0, 0, date.Beijing())))
}

// wantOpenings checks the verdict that Beijing's status shows.
func (w *walletFamily) wantOpenings(want finding.Verdict) {
	w.t.Helper()
	r, today := w.Regions[beijing], date.Of(time.Now())
	rules, err := r.Ledger.InForce().Rules.At(today)
	w.must(errors.Join(err, r.Exchange.CheckOpenings(w.t.Context(), 1)))
	if f := r.Exchange.Openings().Judge(rules, today); f.Verdict != want {
		w.t.Errorf("on %s, the status has %v, want %s", today, f, want)
	}
}

func (w *walletFamily) wantDeclined(who regiontest.Person, want code.Code) {
	w.t.Helper()
	quote, err := w.Regions[shanghai].Service.Quote(w.t.Context(), w.Regions[shanghai].PaymentRequest(who, "q", "1.00"))
	w.must(err)
	for _, p := range []client.Payment{quote, w.spend(who, "1.00")} {
		if p.Status != client.PaymentDeclined || len(p.Declines) != 1 || p.Declines[0].Code != string(want) {
			w.t.Errorf("the quote or payment is %+v, want %s", p, want)
		}
	}
}

// TestOpeningIsEstimatedFor31Days: after them, only money that is already shared moves.
func TestOpeningIsEstimatedFor31Days(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		wallet, direct := w.bind(w.mother, regiontest.WithLimit("500.00")), w.bind(w.father)
		w.wantOpenings(finding.Good)
		w.skipTo(time.January, 1)
		w.cores[beijing].WithholdOpenings(true)
		w.wantOpenings(finding.Warning)
		w.skipTo(time.January, 31)
		paid := w.spend(w.father, "100.00")
		w.wantOpenings(finding.Warning)

		w.skipTo(time.February, 1)
		w.wantDeclined(w.father, code.CoreUnavailable)
		w.wantOpenings(finding.Failed)
		_, _, topUp := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), w.key(), wallet, 10_00)
		aunt := regiontest.NewResident(string(fuzhou), "王小妹", 4)
		w.insure(aunt)
		_, firstAmount := w.Regions[beijing].MakeGrant(w.t.Context(), w.son, aunt, regiontest.WithLimit("10.00"))
		for _, err := range []error{topUp, firstAmount} {
			if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != code.CoreUnavailable ||
				!strings.Contains(e.Detail, "opening balance") {
				w.t.Errorf("filling a wallet: %v", err)
			}
		}
		quota, err := w.Regions[beijing].Service.Quota(w.t.Context(), client.QuotaRequest{Person: w.son.Person, Limit: 10})
		w.must(err)
		for _, g := range quota.Grants {
			if want := map[string]string{wallet: "500.00", direct: "0.00"}[g.GrantID]; g.Available != want {
				w.t.Errorf("the quota offers %+v, want %s", g, want)
			}
		}
		w.wantPaid(w.mother, "200.00")
		w.giveBack(paid, 100_00)

		w.cores[beijing].WithholdOpenings(false)
		w.wantPaid(w.father, "100.00")
		w.wantOpenings(finding.Good)
	})
}

// TestPublishedOpeningReplacesTheEstimate: the estimate is 5,000.00, and the real figure 1,000.00.
func TestPublishedOpeningReplacesTheEstimate(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		w.bind(w.father)
		w.skipTo(time.January, 5)
		core := w.cores[beijing]
		core.WithholdOpenings(true)
		w.wantPaid(w.father, "400.00")
		core.AddPerson(regiontest.CorePersonOf(w.son),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Year: 2001, Opening: 1000_00})
		core.WithholdOpenings(false)
		if p := w.spend(w.father, "400.00"); p.Captured != "200.00" {
			w.t.Errorf("200.00 of the quota of 600.00 are left, but the payment is %+v", p)
		}
		w.wantDeclined(w.father, code.AnnualQuota)
	})
}

// TestWhoNeedsNoOpening: the core system gives none on 28 December.
func TestWhoNeedsNoOpening(t *testing.T) {
	t.Parallel()
	withRules := func(change func(*policy.Rules)) func(*regiontest.Config) {
		return func(c *regiontest.Config) { c.Rules = func(_ federation.Region, r *policy.Rules) { change(r) } }
	}
	for name, change := range map[string]func(*regiontest.Config){
		"before the upgrade": func(c *regiontest.Config) { c.Format = ledger.FormatBills },
		"without a share":    withRules(func(r *policy.Rules) { r.AnnualShare, r.PurposeShares = money.NoShare, nil }),
		"early in its year":  withRules(func(r *policy.Rules) { r.YearStarts = 1201 }),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
				w.cores[beijing].WithholdOpenings(true)
				w.bind(w.mother, regiontest.WithLimit("500.00"))
				w.bind(w.father)
				w.wantPaid(w.father, "100.00")
			}, change)
		})
	}
}
