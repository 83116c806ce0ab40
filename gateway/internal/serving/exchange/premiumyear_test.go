//go:build integration

package exchange_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestInsuredYearSurvivesRestore: a recovered premium counts for the year that it named, and not for the
// default year.
func TestInsuredYearSurvivesRestore(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		grant, failed := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.son)
		w.must(failed)
		pay := func(id, amount string, year int) error {
			p, err := w.Regions[beijing].MakePayment(w.t.Context(), w.son, id, amount, func(f *client.PaymentRequest) {
				f.Institution = client.Institution{Code: "T" + string(beijing) + "00001", Kind: "tax"}
				f.Purpose, f.Confirm, f.Grants, f.InsuredYear = "resident_premium", client.ConfirmAuto, []string{grant}, year
			})
			if err == nil && p.Status != client.PaymentCaptured {
				t.Errorf("%s: %+v", id, p)
			}
			return err
		}
		next := time.Now().Year() + 1
		w.takeBackup()
		w.must(pay("lost", "400.00", next))
		w.recoverFully()
		w.wantCode(pay("again", "300.00", next), code.PremiumPaid)
		w.must(pay("default", "200.00", 0))
		w.wantSpent(shanghai, 600_00, 0)
	})
}

// TestMoveTakesNoSecondPremiumFromASibling: the son's region tells the new home that the year is paid.
func TestMoveTakesNoSecondPremiumFromASibling(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing, shanghai}, func(w *walletFamily) {
		ctx, first := w.t.Context(), w.bind(w.mother)
		if w.orderPremium(first); !w.isPremiumPaid(first) {
			w.t.Fatal("the first premium is not paid")
		}
		w.must(w.Regions[fuzhou].EnterLifeEvent(ctx, "1", ledger.LifeMovedOut, w.mother, nil))
		passTime(10 * time.Second)
		daughter := regiontest.NewEmployee(string(shanghai), "王建华", 7, 5000_00)
		w.mother.Region = string(beijing)
		w.insure(w.mother, daughter)
		again := w.bind(w.mother)
		w.orderPremium(again)
		list, err := w.Regions[beijing].Service.Mandates(ctx, again)
		if w.must(err); len(list.Mandates[0].Results) != 1 || list.Mandates[0].Results[0].Status != "skipped" {
			w.t.Fatalf("the son's new mandate: %+v", list)
		}
		id, err := w.Regions[shanghai].MakeGrant(ctx, daughter, w.mother)
		w.must(err)
		_, _, err = w.Regions[shanghai].Service.CreateMandate(ctx, w.key(), id,
			client.MandateRequest{Purpose: "resident_premium"})
		w.must(err)
		passTime(10 * time.Second)
		w.skipDays(1)
		if left := w.cores[shanghai].Accounts()[0].Account.Balance; left != 5000_00 {
			w.t.Errorf("the daughter has paid %d fen for the same year; open work %q", 5000_00-left, w.listWork(beijing))
		}
		_, _, err = w.Regions[beijing].Service.RevokeGrant(ctx, w.key(), again)
		w.must(err)
		w.skipDays(1)
		left, work := w.cores[shanghai].Accounts()[0].Account.Balance, w.listWork(beijing)
		if left != 5000_00 || strings.Count(fmt.Sprint(work), ledger.AlarmPremiumClaimed) != 1 {
			w.t.Errorf("without the son's grant, the daughter has %d fen; open work %q", left, work)
		}
	})
}
