//go:build integration

package recovery_test

// This file tests the search for bill_used while recovered payments change.

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// hookedService runs a function after each reading of a bill's payments.
type hookedService struct {
	api.Service

	after func()
}

func (s hookedService) PaymentsOfBill(ctx context.Context, institution, bill string) ([]api.BillPayment, error) {
	defer s.after()
	return s.Service.PaymentsOfBill(ctx, institution, bill)
}

// TestRetryDuringSearchHidesNoBill: a platform searches for a rejected bill. Meanwhile, the lost request
// of that bill comes again, so that the last unknown bill becomes known.
func TestRetryDuringSearchHidesNoBill(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		bill := newCashierBill(w, w.Son)
		payInTwoSteps(w, bill)
		w.RecoverFully()
		again := bill
		again.RequestID, again.Credential.Type = "again", "kin_account"
		wantSettlement(w, again, client.Pending)
		r, registry := w.Regions[beijing], prometheus.NewRegistry()
		server, err := api.New(api.Deps{
			Region: string(beijing), Log: r.Log, Hasher: emm.New(), UnsignedAllowed: true,
			Service: hookedService{r.Service.Service, func() { wantSettlement(w, bill, client.Paid) }},
			Clock:   time.Now, Logger: r.Logger(), Metrics: registry, Gatherer: registry,
		})
		w.Must(err)
		found, err := connectThrough(w, apiLine{&rulesDrill{}, server}).SearchPayments(w.T.Context(),
			client.PaymentSearch{BillID: bill.Bill.ID, Institution: bill.Institution.Code, Limit: 1})
		if w.WantSpent(beijing, 100_00, 0); err == nil && found.BillUsed != "" && found.BillUsed != "100.00" {
			w.T.Errorf("100.00 of the bill is captured, but bill_used is %s", found.BillUsed)
		}
		wantSettlement(w, again, client.Pending)
	})
}

// withRecordedShanghai runs a story in which Beijing has no history ID yet, and Shanghai's aunt is in a core system.
func withRecordedShanghai(t *testing.T, act func(w *restoretest.LostRegion)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		core := adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: restoretest.CoreClaims()})
		w := &restoretest.LostRegion{Rec: &regiontest.Recorder{Core: core}}
		f, err := regiontest.New(regiontest.Config{Cores: map[federation.Region]adapters.Core{shanghai: w.Rec}})
		w.ThreeRegions = &restoretest.ThreeRegions{
			Federation: f, T: t, Aunt: regiontest.NewEmployee(string(shanghai), "李美华", 2, restoretest.OpeningBalance),
			Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		regiontest.PassTime(regiontest.Joining)
		core.AddPerson(regiontest.CorePersonOf(w.Aunt),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: restoretest.OpeningBalance.Fen()})
		w.Must(w.Regions[fuzhou].OpenAccounts(t.Context(), w.Niece))
		regiontest.PassTime(time.Second)
		w.CreateGrant(shanghai, w.Aunt, w.Niece)
		regiontest.PassTime(2 * time.Second)
		act(w)
	})
}

// TestLostShortfallIsNotCollectedInCash: a lost payment was confirmed, but nothing could be captured. The
// payer's region owes the whole bill, whether or not the recovered payment names it.
func TestLostShortfallIsNotCollectedInCash(t *testing.T) {
	for _, name := range []string{"known bill", "unknown bill"} {
		t.Run(name, func(t *testing.T) {
			withRecordedShanghai(t, func(w *restoretest.LostRegion) {
				if name == "known bill" {
					w.Put(beijing, &ledger.NameHistory{ID: "history"})
				}
				w.TakeBackup()
				bill := newCashierBill(w, w.Niece)
				confirmWithShortfall(w, bill, "100.00")
				id := connectCashier(w).Settle(w.T.Context(), bill).Payment.PaymentID
				w.RecoverFully()
				if p := w.ReadPayment(id); p.Shortfall != "100.00" {
					w.T.Fatalf("the recovered payment has no shortfall: %+v", p)
				}
				if name == "known bill" { // The same request would get its payment.
					bill.RequestID = "again"
				}
				wantSettlement(w, bill, client.Pending)
			})
		})
	}
}

// TestLostShortfallIsNotChargedAgain: no other relative pays what a recovered payment's region owes.
func TestLostShortfallIsNotChargedAgain(t *testing.T) {
	for _, shortfall := range []string{"100.00", "40.00"} {
		withRecordedShanghai(t, func(w *restoretest.LostRegion) {
			w.Put(beijing, &ledger.NameHistory{ID: "history"})
			kin := regiontest.NewResident(string(fuzhou), "陈小华", 77)
			cousin := regiontest.NewEmployee(string(fuzhou), "李小军", 6, restoretest.OpeningBalance)
			w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), kin, cousin))
			_, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, kin,
				func(g *client.GrantRequest) { g.AnnualLimit = shortfall })
			w.Must(err)
			regiontest.PassTime(2 * time.Second)
			w.CreateGrant(fuzhou, cousin, kin)
			w.TakeBackup()
			bill := newCashierBill(w, kin)
			confirmWithShortfall(w, bill, shortfall)
			w.RecoverFully()
			bill.RequestID, bill.VisitID, bill.Amount = "again", "another", shortfall
			if _, err = connectCashier(w).Quote(w.T.Context(), bill); codeOf(err) != "amount_exceeds_self_borne" {
				w.T.Errorf("the quote gets %v", err)
			}
			wantSettlement(w, bill, client.Pending)
		})
	}
}
