package service_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

func byWord(word string) *wirepb.Search { return &wirepb.Search{Word: word} }

func byID(id string) *wirepb.Search { return &wirepb.Search{Payments: []string{id}} }

func formatStep(s *admin.Step) string {
	if s == nil {
		return "done"
	}
	words := []string{s.Code, s.Owner, s.Region}
	if s.Overdue {
		words = append(words, "overdue")
	}
	for _, o := range s.Offers {
		words = append(words, o.Act)
	}
	return strings.Join(words, " ")
}

// wantFound searches, and compares status, money, next step and gaps of each payment.
func (w *testFederation) wantFound(at *regiontest.Region, ask *wirepb.Search, want ...string) admin.Findings {
	w.t.Helper()
	found, err := at.Service.FindPayments(w.t.Context(), ask, "")
	var got []string
	for _, c := range found.Payments {
		words := []string{c.Status, c.Money + " " + c.Taken, formatStep(c.Next)}
		for _, g := range c.Missing {
			words = append(words, g.Region+" "+g.Code)
		}
		got = append(got, strings.Join(words, ", "))
	}
	text, failed := json.Marshal(found)
	if err != nil || failed != nil || !slices.Equal(got, want) {
		w.t.Fatalf("%s, %v: %v %v\n got %q\nwant %q", at.Code, ask, err, failed, got, want)
	}
	if strings.Contains(string(text), "19700101") || strings.Contains(string(text), "%!") {
		w.t.Errorf("a clear number, or a broken sentence: %s", text)
	}
	return found
}

func (w *testFederation) wantWork(at *regiontest.Region, want ...string) {
	w.t.Helper()
	var got []string
	err := at.ReadState(func(v ledger.View) error {
		work, err := search.Judge{Self: string(at.Code), Now: time.Now()}.ListWork(v, false, nil)
		for _, x := range work.Items {
			got = append(got, fmt.Sprint(x.Kind, " ", x.Amount, " ", formatStep(&x.Next)))
		}
		return err
	})
	if err != nil || !slices.Equal(got, want) {
		w.t.Errorf("%s: %v\n got %q\nwant %q", at.Code, err, got, want)
	}
}

func (w *testFederation) applyAt(at *regiontest.Region, c state.Command) {
	w.t.Helper()
	if o, err := at.Put(w.t.Context(), c); err != nil || o.Code != "" {
		w.t.Fatalf("%+v, %v", o, err)
	}
}

func (w *testFederation) cutPair(a, b federation.Region) {
	w.Bus.Cut(federation.Lane{From: a, To: b})
	w.Bus.Cut(federation.Lane{From: b, To: a})
}

// TestFindEverywhere: every region with a part finds a payment by every word, with one time line; a
// payer's home does not learn who else has paid.
func TestFindEverywhere(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		p, _ := w.captureFromTwo()
		const paid = "captured, taken 200.00, done"
		day := date.Of(time.Now())
		for _, at := range w.Regions {
			for _, ask := range []*wirepb.Search{
				byID(p.PaymentID), byWord(p.BillID), byWord(regiontest.IdentityNumber(string(fuzhou), 40)),
				{Institution: p.Institution.Code, Day: day.String(), Amount: 200_00},
			} {
				c := w.wantFound(at, ask, paid).Payments[0]
				regions := map[string]bool{}
				for _, e := range c.Timeline {
					regions[e.Region] = true
				}
				if len(regions) != 3 || c.Payers[0].Person.Name == "" || (c.Payers[1].Person.Name == "") != (at == w.bj) {
					t.Errorf("%s, %v: events of %v, payers %+v", at.Code, ask, regions, c.Payers)
				}
			}
			w.wantFound(at, &wirepb.Search{Institution: p.Institution.Code, Day: day.String(), Amount: 199_00})
			w.wantFound(at, &wirepb.Search{Word: p.BillID, Day: day.AddDays(-1).String()})
		}
		payer := regiontest.IdentityNumber(string(beijing), 41)
		w.wantFound(w.bj, byWord(payer), paid)
		w.wantFound(w.sh, byWord(payer), paid)
		w.wantFound(w.sh, byWord(findMaskTwin(payer)))

		w.cutPair(shanghai, fuzhou)
		w.wantFound(w.bj, byID(p.PaymentID), paid+", 350100 not_relayed")
		if _, err := w.giveBack(p, "10.00"); err != nil {
			t.Fatal(err)
		}
		letPass(11 * time.Second)
		w.wantWork(w.sh, "refund 10.00 home_silent operators 350100 retry_refund")
	})
}

// findMaskTwin is a valid number with another year of birth, and the same mask.
func findMaskTwin(number string) string {
	for year := 1971; ; year++ {
		if twin, err := person.ParseNumber(fmt.Sprint(number[:6], year, number[10:])); err == nil {
			return twin.Clear()
		}
	}
}

// TestFindOnlyOwn: a region without a part finds nothing. Of many payments the newest are shown.
func TestFindOnlyOwn(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[1], child)
		p := w.makePayment(w.sh, child, "1.00")
		const held = "held, held 0.00, undecided platform 310000"
		for _, ask := range []*wirepb.Search{
			byID(p.PaymentID), byWord(p.BillID), byWord(child.IDNumber),
			{Institution: p.Institution.Code, Day: date.Of(time.Now()).String()},
			{Patient: &wirepb.MaskedPerson{Number: child.Masked().IDNumber, Name: child.Masked().Name}},
		} {
			w.wantFound(w.fz, ask, held) // the patient's home has no record of its own
			got, _ := w.bj.Exchange.SearchRegions(t.Context(), map[string]*wirepb.Search{string(shanghai): ask})
			if a := got[string(shanghai)]; a == nil || len(a.GetPayments())+len(a.GetHolds()) > 0 {
				t.Errorf("%v: %v", ask, a)
			}
		}
		for range search.FoundMax {
			letPass(time.Millisecond)
			p = w.makePayment(w.sh, child, "1.00")
		}
		found := w.wantFound(w.sh, byWord(child.IDNumber), slices.Repeat([]string{held}, search.FoundMax)...)
		if !found.More || found.Payments[0].PaymentID != p.PaymentID {
			t.Errorf("more %t, first %s", found.More, found.Payments[0].PaymentID)
		}
	})
}

// TestFindWhileAway: both sides of a broken link find the payment, guess nothing, and name who has to act.
func TestFindWhileAway(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[0], child)
		p := w.makePayment(w.sh, child, "50.00", func(r *client.PaymentRequest) { *r.DecideWithinSeconds = 10 })
		letPass(time.Second)
		w.makePayment(w.bj, child, "7.00")
		w.cutPair(shanghai, beijing)
		if _, _, err := w.sh.Service.Confirm(t.Context(), w.nextKey(), p.PaymentID, nil, 0); err != nil {
			t.Fatal(err)
		}
		letPass(41 * time.Second)
		const silent = "home_silent operators 110000 overdue"
		const doubt = "in_doubt operators 310000 overdue ask_again force_release"
		w.wantFound(w.sh, byWord(child.IDNumber), "capturing, unknown 0.00, "+silent+", 110000 no_answer, 310000 mask_only")
		for _, ask := range []*wirepb.Search{
			byWord(p.VisitID),
			{Word: child.IDNumber, Amount: 50_00},
			{Institution: p.Institution.Code, Day: date.Of(time.Now()).String()},
		} {
			w.wantFound(w.bj, ask, "unknown, held 0.00, "+doubt+", 310000 no_answer")
		}
		w.cutPair(fuzhou, beijing)
		w.wantFound(w.fz, byWord(child.IDNumber), "capturing, unknown 0.00, "+silent+", 110000 no_answer, 310000 mask_only")
		w.wantWork(w.sh, "payment 50.00 "+silent)
		w.wantWork(w.bj, "hold 50.00 "+doubt, "hold 7.00 undecided platform 110000", "payment 7.00 undecided platform 110000")
	})
}

// TestHospitalNotTold: a notice counts as taken only if it was sent and taken.
func TestHospitalNotTold(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		const address, paid = "https://his.example/n", "captured, taken 200.00, "
		p, _ := w.captureFromTwo()
		wantNotice := func(notice, next string) {
			t.Helper()
			if told := w.wantFound(w.sh, byID(p.PaymentID), paid+next).Payments[0].Told; told.Notice != notice {
				t.Errorf("%+v, want %s", told, notice)
			}
		}
		w.applyAt(w.sh, &ledger.AllowAddress{Platform: "test", URL: address})
		w.applyAt(w.sh, &ledger.SetAddresses{Request: w.nextKey(), URLs: []string{address}})
		wantNotice("no_address", "done")
		w.applyAt(w.sh, &ledger.RetryNotices{Platform: "test", From: 1})
		d := &ledger.Delivery{Platform: "test", URL: address, First: 1, Last: 3} // all but the last
		if err := w.sh.ReadState(func(v ledger.View) error {
			s, err := v.Subscription("test")
			d.Begun = s.Receivers[0].Begun
			return err
		}); err != nil {
			t.Fatal(err)
		}
		w.applyAt(w.sh, d)
		wantNotice("waiting", "under_way gateway 310000")
		d.Last, d.Failure = 4, "status 500"
		w.applyAt(w.sh, d)
		wantNotice("failing", "notice_failing platform 310000 retry_notice")
		w.wantWork(w.sh, "notice  notice_failing platform 310000 retry_notice")
		d.Failure = ""
		w.applyAt(w.sh, d)
		wantNotice("taken", "done")
	})
}
