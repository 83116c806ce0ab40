package service_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/service"
	"gongji/gateway/internal/simtest/regiontest"
)

func parseAmount(t *testing.T, s string) *money.Amount {
	t.Helper()
	a, err := money.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return &a
}

// TestPaymentIsShown: two payers of two regions pay one bill; persons are masked; a repeat shows it as it is now.
func TestPaymentIsShown(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		first := w.makeGrant(payers[0], grandson, func(f *client.GrantRequest) { f.PerPaymentLimit = "120.00" })
		second := w.makeGrant(payers[2], grandson)
		key := regiontest.RequestKey("pay-1")
		f := w.sh.PaymentRequest(grandson, "v-1", "200.00")
		p, replay, err := w.sh.Service.CreatePayment(t.Context(), key, f)
		if err != nil || replay {
			t.Fatalf("%+v, %v", replay, err)
		}
		if p.Status != "held" || p.Amount != "200.00" || p.Held != "200.00" || p.CashDue != "0.00" || len(p.Legs) != 2 {
			t.Fatalf("%+v", p)
		}
		want := []client.Leg{
			{
				HoldID: p.Legs[0].HoldID, GrantID: first, Payer: payers[0].Masked(), Region: "110000", Status: "placed",
				Amount: "120.00", Captured: "0.00", Refunded: "0.00", LimitedBy: "payment_limit",
			},
			{
				HoldID: p.Legs[1].HoldID, GrantID: second, Payer: payers[2].Masked(), Region: "350100", Status: "placed",
				Amount: "80.00", Captured: "0.00", Refunded: "0.00",
			},
		}
		if !slices.Equal(p.Legs, want) {
			t.Errorf("%+v\nwant\n%+v", p.Legs, want)
		}
		p, _, err = w.sh.Service.Confirm(t.Context(), w.nextKey(), p.PaymentID, parseAmount(t, "150.00"), 5*time.Second)
		if err != nil || p.Status != "captured" || p.Captured != "150.00" || p.CashDue != "50.00" || p.Held != "200.00" ||
			p.Legs[0].Captured != "120.00" || p.Legs[1].Captured != "30.00" || p.Legs[1].Amount != "80.00" {
			t.Errorf("%+v, %v", p, err)
		}
		again, replay, err := w.sh.Service.CreatePayment(t.Context(), key, f)
		if err != nil || !replay || again.Status != "captured" {
			t.Errorf("a repeat: %+v %+v %v", again, replay, err)
		}
		key.Digest[31]++
		_, _, err = w.sh.Service.CreatePayment(t.Context(), key, f)
		wantRefusal(t, err, code.Conflict)
		_, err = w.bj.Service.Payment(t.Context(), p.PaymentID)
		wantRefusal(t, err, code.NotFound)
	})
}

// TestDecisions: what a payment may be decided to in which state.
func TestDecisions(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[2], grandson)
		confirm := func(p client.Payment, a *money.Amount) (client.Payment, error) {
			p, _, err := w.sh.Service.Confirm(t.Context(), w.nextKey(), p.PaymentID, a, 5*time.Second)
			return p, err
		}
		cancel := func(p client.Payment) (client.Payment, error) {
			p, _, err := w.sh.Service.Cancel(t.Context(), w.nextKey(), p.PaymentID)
			return p, err
		}
		held := w.makePayment(w.sh, grandson, "10.00")
		_, err := confirm(held, parseAmount(t, "10.01"))
		wantRefusal(t, err, code.InvalidAmount)
		done, err := confirm(held, nil)
		if err != nil || done.Status != "captured" || done.Captured != "10.00" {
			t.Errorf("%+v, %v", done, err)
		}
		_, err = confirm(held, nil)
		wantRefusal(t, err, code.WrongState)
		_, err = cancel(held)
		wantRefusal(t, err, code.WrongState)

		held = w.makePayment(w.sh, grandson, "10.00")
		if done, err = cancel(held); err != nil || done.Status != "released" || done.CashDue != "10.00" {
			t.Errorf("%+v, %v", done, err)
		}
		_, err = confirm(held, nil)
		wantRefusal(t, err, code.WrongState)

		held = w.makePayment(w.sh, grandson, "10.00", func(f *client.PaymentRequest) { *f.DecideWithinSeconds = 5 })
		letPass(5*time.Second + time.Millisecond)
		_, err = confirm(held, nil)
		wantRefusal(t, err, code.Expired)
		letPass(time.Second)
		if done, err = w.sh.Service.Payment(t.Context(), held.PaymentID); err != nil || done.Status != "expired" {
			t.Errorf("%+v, %v", done, err)
		}
		_, err = cancel(client.Payment{PaymentID: "p-310000-none"})
		wantRefusal(t, err, code.NotFound)

		auto := w.makePayment(w.sh, grandson, "10.00", func(f *client.PaymentRequest) { f.Confirm = client.ConfirmAuto })
		if auto.Status != "captured" || auto.Captured != "10.00" {
			t.Errorf("%+v", auto)
		}
	})
}

// TestOneBill: what all payments of a bill hold or took is never above what is left of it, whatever their ids.
func TestOneBill(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[2], grandson)
		half := func(f *client.PaymentRequest) { f.Amount = "60.00" }
		results := make(chan error, 4)
		for range cap(results) {
			go func() {
				_, err := w.sh.MakePayment(t.Context(), grandson, "one-bill", "100.00", half)
				results <- err
			}()
		}
		made := 0
		for range cap(results) {
			if err := <-results; err == nil {
				made++
			} else {
				wantRefusal(t, err, code.AmountExceedsSelfBorne)
			}
		}
		if made != 1 {
			t.Errorf("%d payments of 60.00 for a bill of 100.00", made)
		}
	})
}

// TestSameRequestTwice: the same request several times at once makes one payment, and each is answered with it.
func TestSameRequestTwice(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[2], grandson)
		f := w.sh.PaymentRequest(grandson, "one-bill", "100.00")
		key := w.nextKey()
		results := make(chan string, 6)
		for i := range cap(results) {
			go func() {
				<-time.After(time.Duration(i) * 10 * time.Microsecond)
				p, _, err := w.sh.Service.CreatePayment(t.Context(), key, f)
				if err != nil || p.Status != "held" && p.Status != "requested" {
					t.Errorf("%s, %v", p.Status, err)
				}
				results <- p.PaymentID
			}()
		}
		first := <-results
		for range cap(results) - 1 {
			if id := <-results; id != first {
				t.Errorf("payments %s and %s", first, id)
			}
		}
	})
}

// TestGivenUp: a payer's home that does not answer is declined, its late hold is given back, and the next one pays.
func TestGivenUp(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[0], grandson)
		w.makeGrant(payers[2], grandson)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		began := time.Now()
		p := w.makePayment(w.sh, grandson, "50.00")
		if d := time.Since(began); p.Status != "held" || d < 3*time.Second || d > 4*time.Second {
			t.Fatalf("%s after %s", declineCodes(p), d)
		}
		if len(p.Legs) != 1 || p.Legs[0].Region != "350100" || declineCodes(p) != "held region_unreachable" {
			t.Errorf("%+v", p)
		}
		// A confirm does not wait for the leg that was given up.
		p, _, err := w.sh.Service.Confirm(t.Context(), w.nextKey(), p.PaymentID, nil, 5*time.Second)
		if err != nil || p.Status != "captured" {
			t.Errorf("%+v, %v", p, err)
		}
		w.Bus.Mend(federation.Lane{From: beijing, To: shanghai})
		letPass(30 * time.Second)
		if q := w.makePayment(w.bj, grandson, "50.00"); q.Legs[0].Region != "110000" {
			t.Errorf("after that: %+v", q)
		}
	})
}

// TestSearchPayments: by request, visit and bill, in pages.
func TestSearchPayments(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[2], grandson)
		var made []string
		for range 5 {
			p, err := w.sh.MakePayment(t.Context(), grandson, "v", "50.00", func(f *client.PaymentRequest) { f.Amount = "5.00" })
			if err != nil {
				t.Fatal(err)
			}
			made = append(made, p.PaymentID)
		}
		slices.Sort(made)
		for name, f := range map[string]client.PaymentSearch{"visit": {VisitID: "v"}, "bill": {BillID: "v"}} {
			var got []string
			for f.Limit = 2; ; {
				list, next, err := w.sh.Service.SearchPayments(t.Context(), searchForAll("test"), f)
				if err != nil {
					t.Fatal(err)
				}
				for _, p := range list {
					got = append(got, p.PaymentID)
				}
				if f.Cursor = next; next == "" {
					break
				}
			}
			slices.Sort(got)
			sameIDs(t, name, got, made)
		}
		key := w.nextKey()
		p, _, err := w.sh.Service.CreatePayment(t.Context(), key, w.sh.PaymentRequest(grandson, "other", "1.00"))
		if err != nil {
			t.Fatal(err)
		}
		byRequest := client.PaymentSearch{RequestID: key.ID, Limit: 5}
		list, _, err := w.sh.Service.SearchPayments(t.Context(), searchForAll("test"), byRequest)
		if err != nil || len(list) != 1 || list[0].PaymentID != p.PaymentID {
			t.Errorf("by request: %+v, %v", list, err)
		}
		list, _, err = w.sh.Service.SearchPayments(t.Context(), searchForAll("another platform"), byRequest)
		if err != nil || len(list) != 0 {
			t.Errorf("another platform finds %d", len(list))
		}
	})
}

// TestSearchOfAnotherPlatform: of a visit that two hospitals have numbered alike each finds its own payments, in whole
// pages, and no cursor leads to another's.
func TestSearchOfAnotherPlatform(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[2], grandson)
		made := map[string][]string{}
		for i := range 6 {
			key := w.nextKey()
			key.Platform = []string{"one", "two"}[i%2]
			f := w.sh.PaymentRequest(grandson, "v", "1.00")
			f.Bill.ID = key.ID
			p, _, err := w.sh.Service.CreatePayment(t.Context(), key, f)
			if err != nil {
				t.Fatal(err)
			}
			made[key.Platform] = append(made[key.Platform], p.PaymentID)
		}
		one := api.Searcher{Platform: "one", Reaches: func(maker string) bool { return maker == "one" }}
		f := client.PaymentSearch{VisitID: "v", Limit: 2}
		first, next, err := w.sh.Service.SearchPayments(t.Context(), one, f)
		if err != nil || len(first) != 2 || next != first[1].PaymentID {
			t.Fatalf("%d, %q, %v", len(first), next, err)
		}
		f.Cursor = next
		second, next, err := w.sh.Service.SearchPayments(t.Context(), one, f)
		if err != nil || len(second) != 1 || next != "" {
			t.Fatalf("%d, %q, %v", len(second), next, err)
		}
		sameIDs(t, "one", []string{first[0].PaymentID, first[1].PaymentID, second[0].PaymentID}, made["one"])
		// However many payments of others there are, a page ends, and its cursor names none of them.
		f.Cursor, f.Limit = "", 9
		var paged []string
		for pages := 1; ; pages++ {
			var ids []string
			err = w.sh.ReadState(func(v ledger.View) error {
				var failed error
				ids, f.Cursor, failed = service.SearchPage(v, one, f)
				return failed
			})
			if err != nil {
				t.Fatal(err)
			}
			if paged = append(paged, ids...); f.Cursor == "" {
				if pages != 2 {
					t.Errorf("%d pages", pages)
				}
				break
			}
			if strings.Contains(f.Cursor, "p-310000") {
				t.Errorf("the cursor is %s", f.Cursor)
			}
		}
		sameIDs(t, "in bounded pages", paged, made["one"])
		f.Cursor = made["two"][0]
		if found, _, err := w.sh.Service.SearchPayments(t.Context(), one, f); err != nil || len(found) > 0 {
			t.Errorf("behind another's payment: %d, %v", len(found), err)
		}
	})
}
