package service_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// captureFromTwo has two payers in two regions pay at Shanghai: 120.00 from Beijing, then 80.00 from Fuzhou.
func (w *testFederation) captureFromTwo() (client.Payment, []string) {
	w.t.Helper()
	grandson, payers := w.newFamily()
	grants := []string{
		w.makeGrant(payers[0], grandson, func(f *client.GrantRequest) { f.PerPaymentLimit = "120.00" }),
		w.makeGrant(payers[2], grandson),
	}
	p := w.makePayment(w.sh, grandson, "200.00")
	p, _, err := w.sh.Service.Confirm(w.t.Context(), w.nextKey(), p.PaymentID, nil, 5*time.Second)
	if err != nil || p.Captured != "200.00" {
		w.t.Fatalf("%+v, %v", p, err)
	}
	return p, grants
}

func (w *testFederation) giveBack(p client.Payment, sum string) (client.Refund, error) {
	w.t.Helper()
	r, replay, err := w.sh.Service.CreateRefund(w.t.Context(), w.nextKey(), p.PaymentID,
		client.RefundRequest{Amount: sum, Reason: "变更"}, *parseAmount(w.t, sum))
	if err == nil && replay {
		w.t.Errorf("%+v", replay)
	}
	return r, err
}

// refundLine is a refund in one line.
func refundLine(r client.Refund) string {
	out := fmt.Sprint(r.Status, " ", r.Amount)
	if r.Code != "" {
		out += " " + r.Code
	}
	for _, l := range r.Legs {
		out += fmt.Sprintf("; %s %s %s", l.Region, l.Status, l.Amount)
	}
	return out
}

// TestRefunds: partial and repeated, the last used payer first, never beyond; shown by list and id, and in the
// payment; the same request is the same refund.
func TestRefunds(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		p, _ := w.captureFromTwo()
		key := regiontest.RequestKey("refund-1")
		f := client.RefundRequest{Amount: "100.00", Reason: "变更"}
		r, replay, err := w.sh.Service.CreateRefund(t.Context(), key, p.PaymentID, f, *parseAmount(t, f.Amount))
		if err != nil || replay || refundLine(r) != "done 100.00; 350100 done 80.00; 110000 done 20.00" {
			t.Fatalf("%s, %+v, %v", refundLine(r), replay, err)
		}
		if r.PaymentID != p.PaymentID || r.Reason != "变更" || r.Created == "" || r.Legs[0].HoldID != p.Legs[1].HoldID ||
			r.Legs[1].GrantID != p.Legs[0].GrantID {
			t.Errorf("%+v", r)
		}
		again, replay, err := w.sh.Service.CreateRefund(t.Context(), key, p.PaymentID, f, *parseAmount(t, f.Amount))
		if err != nil || !replay || again.RefundID != r.RefundID {
			t.Errorf("a repeat: %+v %+v %v", again, replay, err)
		}
		made, err := w.sh.Service.FindRequest(t.Context(), key)
		if err != nil || made == nil || made.Result != "refund" || made.ID != r.RefundID {
			t.Errorf("the request made %+v, %v", made, err)
		}
		_, err = w.giveBack(p, "100.01")
		wantRefusal(t, err, code.RefundExceedsCaptured)
		if r, err = w.giveBack(p, "100.00"); err != nil || refundLine(r) != "done 100.00; 110000 done 100.00" {
			t.Errorf("%s, %v", refundLine(r), err)
		}
		p, err = w.sh.Service.Payment(t.Context(), p.PaymentID)
		if err != nil || p.Refunded != "200.00" || p.Legs[0].Refunded != "120.00" || p.Legs[1].Refunded != "80.00" ||
			p.Status != "captured" || p.Captured != "200.00" || p.CashDue != "0.00" {
			t.Errorf("%+v, %v", p, err)
		}
		list, err := w.sh.Service.Refunds(t.Context(), p.PaymentID)
		if err != nil || len(list) != 2 || list[1].RefundID != r.RefundID {
			t.Errorf("%+v, %v", list, err)
		}
		_, err = w.sh.Service.Refund(t.Context(), "r-310000-none-1")
		wantRefusal(t, err, code.NotFound)
		_, err = w.sh.Service.Refunds(t.Context(), "p-310000-none")
		wantRefusal(t, err, code.NotFound)
		_, err = w.bj.Service.Refund(t.Context(), r.RefundID)
		wantRefusal(t, err, code.NotFound)
		_, err = w.giveBack(client.Payment{PaymentID: "p-310000-none"}, "1.00")
		wantRefusal(t, err, code.NotFound)
	})
}

// TestRefundAfterTheEnd: also when the grant was revoked and the payer is suspended. The refund to a closed
// account is done too, because a suspense item takes it.
func TestRefundAfterTheEnd(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		p, grants := w.captureFromTwo()
		_, payers := w.newFamily()
		if _, _, err := w.bj.Service.RevokeGrant(t.Context(), w.nextKey(), grants[0]); err != nil {
			t.Fatal(err)
		}
		w.setStanding(payers[0], policy.StatusSuspended)
		if r, err := w.giveBack(p, "100.00"); err != nil || r.Status != "done" {
			t.Errorf("%s, %v", refundLine(r), err)
		}
		w.setStanding(payers[0], policy.StatusTerminated)
		r, err := w.giveBack(p, "50.00")
		if err != nil || refundLine(r) != "done 50.00; 110000 done 50.00" {
			t.Errorf("%s, %v", refundLine(r), err)
		}
		p, err = w.sh.Service.Payment(t.Context(), p.PaymentID)
		if err != nil || p.Refunded != "150.00" {
			t.Errorf("%+v, %v", p, err)
		}
		w.setStanding(payers[0], policy.StatusNormal)
		if r, err = w.giveBack(p, "50.00"); err != nil || r.Status != "done" {
			t.Errorf("%s, %v", refundLine(r), err)
		}
	})
}

// setStanding sets a person's insured status at home.
func (w *testFederation) setStanding(p regiontest.Person, status policy.InsuredStatus) {
	w.t.Helper()
	home := w.regionByCode(p.Region)
	who, err := home.Vault.Person(p.Identity(), home.Vault.NewPersonNumber())
	if err != nil {
		w.t.Fatal(err)
	}
	if _, err = home.Put(w.t.Context(), &ledger.SetStanding{
		Person: who, Scheme: policy.SchemeEmployee, Status: status,
	}); err != nil {
		w.t.Fatal(err)
	}
}

// TestRefundWaitsForARegion: while a payer's home cannot be reached the refund is requested and says so, counts
// against what is left, and is done when the home is back.
func TestRefundWaitsForARegion(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		p, _ := w.captureFromTwo()
		w.Bus.Cut(federation.Lane{From: shanghai, To: beijing})
		r, err := w.giveBack(p, "150.00")
		if err != nil || refundLine(r) != "requested 150.00; 350100 done 80.00; 110000 requested 70.00" {
			t.Fatalf("%s, %v", refundLine(r), err)
		}
		_, err = w.giveBack(p, "50.01")
		wantRefusal(t, err, code.RefundExceedsCaptured)
		letPass(20 * time.Minute)
		if r = w.readRefund(r); r.Code != "region_unreachable" || r.Status != "requested" {
			t.Errorf("%s", refundLine(r))
		}
		w.Bus.Mend(federation.Lane{From: shanghai, To: beijing})
		letPass(time.Minute)
		if r = w.readRefund(r); refundLine(r) != "done 150.00; 350100 done 80.00; 110000 done 70.00" {
			t.Errorf("%s", refundLine(r))
		}
	})
}

func (w *testFederation) readRefund(r client.Refund) client.Refund {
	w.t.Helper()
	r, err := w.sh.Service.Refund(w.t.Context(), r.RefundID)
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}

// TestRefundWaitsForACore: a payer's core that does not answer: requested with that reason, and done when it is
// back; the account has its money, once.
func TestRefundWaitsForACore(t *testing.T) {
	t.Parallel()
	sim := adaptertest.NewCore(5, time.Now, adaptertest.Faults{})
	runFederation(t, regiontest.Config{Cores: map[federation.Region]adapters.Core{beijing: sim}},
		func(t *testing.T, w *testFederation) {
			payer := regiontest.NewEmployee("110000", "王建国", 1, 100_000)
			child := regiontest.NewResident("310000", "王小明", 2)
			sim.AddPerson(adapters.Person{IDType: payer.IDType, Number: payer.IDNumber, Name: payer.Name}, adapters.Account{
				Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: 100_000,
			})
			w.openAccounts(child)
			w.makeGrant(payer, child)
			p := w.makePayment(w.sh, child, "100.00")
			p, _, err := w.sh.Service.Confirm(t.Context(), w.nextKey(), p.PaymentID, nil, 5*time.Second)
			if err != nil || p.Captured != "100.00" {
				t.Fatalf("%+v, %v", p, err)
			}
			sim.SetFaults(adaptertest.Faults{Down: true})
			r, err := w.giveBack(p, "60.00")
			if err != nil || refundLine(r) != "requested 60.00 core_unavailable; 110000 requested 60.00" {
				t.Errorf("%s, %v", refundLine(r), err)
			}
			letPass(20 * time.Minute)
			if r = w.readRefund(r); r.Status != "requested" || r.Code != "core_unavailable" {
				t.Errorf("%s", refundLine(r))
			}
			sim.SetFaults(adaptertest.Faults{})
			letPass(3 * time.Minute)
			if r = w.readRefund(r); refundLine(r) != "done 60.00; 110000 done 60.00" {
				t.Errorf("%s", refundLine(r))
			}
			if a := sim.Accounts()[0].Account; a.Balance != 96_000 {
				t.Errorf("the account has %d", a.Balance)
			}
		})
}

// TestRefundsRace: many at the same time on one payment: together never beyond what was captured.
func TestRefundsRace(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		p, _ := w.captureFromTwo()
		done := make(chan bool)
		const many = 12
		for i := range many {
			key := regiontest.RequestKey(fmt.Sprint("race-", i))
			go func() {
				r, _, err := w.sh.Service.CreateRefund(t.Context(), key, p.PaymentID,
					client.RefundRequest{Amount: "30.00", Reason: "race"}, 3000)
				done <- err == nil && r.Status == "done"
			}()
		}
		count := 0
		for range many {
			if <-done {
				count++
			}
		}
		p, err := w.sh.Service.Payment(t.Context(), p.PaymentID)
		if err != nil || count != 6 || p.Refunded != "180.00" {
			t.Errorf("%d of %d refunds, %s back, %v", count, many, p.Refunded, err)
		}
	})
}
