//go:build integration

package exchange_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// movingFamily is a mother whose son has paid her premium in Fuzhou, and a daughter in Shanghai.
type movingFamily struct {
	*walletFamily

	paid     string // the son's payment
	daughter regiontest.Person
}

func withMovingFamily(t *testing.T, act func(w *movingFamily)) {
	t.Helper()
	withWalletFamily(t, []federation.Region{beijing, shanghai}, func(f *walletFamily) {
		w := &movingFamily{walletFamily: f, daughter: regiontest.NewEmployee(string(shanghai), "王建华", 7, 5000_00)}
		first := w.bind(w.mother)
		w.orderPremium(first)
		list, err := w.Regions[beijing].Service.Mandates(w.t.Context(), first)
		w.must(err)
		w.paid = list.Mandates[0].Results[0].PaymentID
		w.insure(w.daughter)
		act(w)
	})
}

func (w *movingFamily) enterMove() {
	w.t.Helper()
	w.must(w.Regions[fuzhou].EnterLifeEvent(w.t.Context(), "1", ledger.LifeMovedOut, w.mother, nil))
	passTime(15 * time.Second)
}

func (w *movingFamily) arrive(who regiontest.Person) regiontest.Person {
	who.Region = string(shanghai)
	w.insure(who)
	return who
}

func (w *movingFamily) orderByDaughter(who regiontest.Person) {
	w.t.Helper()
	id, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.daughter, who)
	w.must(err)
	_, _, err = w.Regions[shanghai].Service.CreateMandate(w.t.Context(), w.key(), id,
		client.MandateRequest{Purpose: "resident_premium"})
	w.must(err)
	passTime(15 * time.Second)
}

func (w *movingFamily) refund(at federation.Region, id string) {
	w.t.Helper()
	_, _, err := w.Regions[at].Service.CreateRefund(w.t.Context(), w.key(), id, client.RefundRequest{}, 400_00)
	w.must(err)
	passTime(5 * time.Second)
}

// wantCharged checks what a payer's core system has taken of 5,000.00.
func (w *walletFamily) wantCharged(p regiontest.Person, want int64) {
	w.t.Helper()
	a, err := w.cores[federation.Region(p.Region)].Person(w.t.Context(), regiontest.CorePersonOf(p))
	if w.must(err); 5000_00-a.Balance != want {
		w.t.Fatalf("%s is charged %d fen, want %d", p.Name, 5000_00-a.Balance, want)
	}
}

// TestNewHomeAsksTheFormerHome: a payer whose region knows nothing of the first premium pays only after
// its refund. The tax office gets nothing either, and nobody pays while the former home is unreachable.
func TestNewHomeAsksTheFormerHome(t *testing.T) {
	t.Parallel()
	withMovingFamily(t, func(w *movingFamily) {
		w.enterMove()
		moved := w.arrive(w.mother)
		w.Regions[fuzhou].Group.SetLeader(-1)
		w.orderByDaughter(moved)
		w.wantCharged(w.daughter, 0)
		w.SkipDays(1)
		_, err := w.Regions[beijing].MakePayment(w.t.Context(), moved, "tax", "400.00", func(f *client.PaymentRequest) {
			f.Institution = client.Institution{Code: "T" + string(beijing) + "00001", Kind: "tax"}
			f.Purpose, f.Confirm = "resident_premium", client.ConfirmAuto
		})
		if err == nil || !strings.Contains(err.Error(), "premium_paid") {
			w.t.Errorf("the tax office's request: %v", err)
		}
		w.wantCharged(w.daughter, 0)
		w.wantWork(shanghai, ledger.AlarmPremiumClaimed)
		w.refund(fuzhou, w.paid)
		w.SkipDays(1)
		w.wantCharged(w.daughter, 400_00)
	})
}

// TestMoveWithTheSamePayerRaisesNoAlarm: the payer's own region confirms the first premium.
func TestMoveWithTheSamePayerRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	withMovingFamily(t, func(w *movingFamily) {
		w.enterMove()
		w.orderPremium(w.bind(w.arrive(w.mother)))
		w.wantCharged(w.son, 400_00)
		w.wantWork(shanghai, "")
	})
}

// TestMoveStopsNoPremiumOfALookalike: the masked number and name are those of the person who has moved.
func TestMoveStopsNoPremiumOfALookalike(t *testing.T) {
	t.Parallel()
	withMovingFamily(t, func(w *movingFamily) {
		w.enterMove()
		other := w.mother
		other.Name = "李桂兰"
		w.orderByDaughter(w.arrive(other))
		w.wantCharged(w.daughter, 400_00)
		w.wantWork(shanghai, "")
	})
}

// TestLateMoveRevealsTheSecondPremium: the new home has collected before the former one knew of the move.
func TestLateMoveRevealsTheSecondPremium(t *testing.T) {
	t.Parallel()
	withMovingFamily(t, func(w *movingFamily) {
		w.orderByDaughter(w.arrive(w.mother))
		w.wantWork(shanghai, "")
		w.enterMove()
		w.wantWork(shanghai, ledger.AlarmPremiumTwice)
	})
}

// TestDisprovedClaimBlocksNoOtherPayer: the son's region claims the premium, but places a hold for it after the
// refund. His limit is too low, so the daughter has to pay the rest.
func TestDisprovedClaimBlocksNoOtherPayer(t *testing.T) {
	t.Parallel()
	withMovingFamily(t, func(w *movingFamily) {
		moved := w.arrive(w.mother)
		grants, err := w.Regions[fuzhou].Service.Summary(w.t.Context(), w.mother.Identity())
		w.must(err)
		_, _, err = w.Regions[beijing].Service.RevokeGrant(w.t.Context(), w.key(), grants.Grants[0].GrantID)
		w.must(err)
		w.orderPremium(w.bind(moved, func(r *client.GrantRequest) { r.AnnualLimit = "100.00" }))
		w.orderByDaughter(moved)
		w.wantCharged(w.daughter, 0)
		w.refund(fuzhou, w.paid)
		w.SkipDays(1)
		w.SkipDays(1)
		w.wantCharged(w.son, 100_00)
		w.wantCharged(w.daughter, 300_00)
	})
}

// TestRestoredNewHomeLearnsOfTheMoveAgain: the backup is older than the former home's announcement.
func TestRestoredNewHomeLearnsOfTheMoveAgain(t *testing.T) {
	t.Parallel()
	withMovingFamily(t, func(w *movingFamily) {
		lost := &restoretest.LostRegion{ThreeRegions: &restoretest.ThreeRegions{Federation: w.Federation, T: w.t}}
		w.orderByDaughter(w.father)
		lost.TakeBackup()
		w.must(w.Regions[fuzhou].EnterLifeEvent(w.t.Context(), "1", ledger.LifeMovedOut, w.father, nil))
		lost.RecoverFully()
		passTime(10 * time.Second)
		w.father.Region = string(beijing)
		w.insure(w.father)
		w.orderPremium(w.bind(w.father))
		w.wantCharged(w.son, 400_00)
		w.wantWork(beijing, ledger.AlarmPremiumClaimed)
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
		w.SkipDays(1)
		if left := w.cores[shanghai].Accounts()[0].Account.Balance; left != 5000_00 {
			w.t.Errorf("the daughter has paid %d fen for the same year; open work %q", 5000_00-left, w.listWork(beijing))
		}
		_, _, err = w.Regions[beijing].Service.RevokeGrant(ctx, w.key(), again)
		w.must(err)
		w.SkipDays(1)
		left, work := w.cores[shanghai].Accounts()[0].Account.Balance, w.listWork(beijing)
		if left != 5000_00 || strings.Count(fmt.Sprint(work), ledger.AlarmPremiumClaimed) != 1 {
			w.t.Errorf("without the son's grant, the daughter has %d fen; open work %q", left, work)
		}
	})
}
