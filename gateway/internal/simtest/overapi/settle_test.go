package overapi_test

// These tests follow single bills through settle and reverse. Package recovery has the random test and the restores.

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// refusingCore is a core system that can reject captures and refunds, and delay holds and captures.
type refusingCore struct {
	*adaptertest.SimCore

	refusesCaptures, refusesRefunds, delaysHolds, delaysCaptures atomic.Bool
}

func (c *refusingCore) Hold(
	ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64,
) (int64, error) {
	if c.delaysHolds.Load() {
		<-time.After(time.Second)
	}
	return c.SimCore.Hold(ctx, call, p, amount, floor)
}

func (c *refusingCore) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if c.delaysCaptures.Load() {
		<-time.After(3 * time.Second)
	}
	if c.refusesCaptures.Load() {
		return &adapters.RefusedError{Reason: adapters.ReasonBalance}
	}
	return c.SimCore.Capture(ctx, call, hold, amount)
}

func (c *refusingCore) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if c.refusesRefunds.Load() {
		return &adapters.RefusedError{Reason: adapters.ReasonStatus}
	}
	return c.SimCore.Refund(ctx, call, hold, amount)
}

// cashier works in Shanghai. The patient is from Fuzhou, and her son's account is in Beijing's core system.
type cashier struct {
	*world

	at          federation.Region
	core        *refusingCore
	ahead       *atomic.Int64 // how far the regions' clocks have jumped
	son, mother regiontest.Person
}

const sonsBalance = 9000_00

func clockAhead(by *atomic.Int64) func() time.Time {
	return func() time.Time { return time.Now().Add(time.Duration(by.Load())) }
}

func withCashier(t *testing.T, act func(c *cashier)) {
	t.Helper()
	core := &refusingCore{SimCore: adaptertest.NewCore(0, time.Now, adaptertest.Faults{})}
	ahead := new(atomic.Int64)
	config := regiontest.Config{Cores: map[federation.Region]adapters.Core{beijing: core}, Clock: clockAhead(ahead)}
	withFederation(t, config, func(w *world) {
		c := &cashier{
			world: w, at: shanghai, core: core, ahead: ahead,
			son:    regiontest.NewEmployee("110000", "Son", 1, 0),
			mother: regiontest.NewResident("350100", "Mother", 2),
		}
		core.AddPerson(regiontest.CorePersonOf(c.son), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: 1, Balance: sonsBalance, Opening: sonsBalance, Year: 2000,
		})
		w.openAccounts(c.mother)
		w.makeGrant(c.son, c.mother)
		act(c)
	})
}

func (c *cashier) newBill() object { return c.paymentBody(c.at, c.mother, "200.00") }

// changed returns a copy of a request with one other value.
func changed(request object, key string, value any) object {
	out := maps.Clone(request)
	out[key] = value
	return out
}

// again returns a new request for the same bill.
func (c *cashier) again(request object) object {
	return changed(request, "request_id", c.nextID("request"))
}

// want calls settle or reverse, and compares the result, the cash, the relatives' share, the other payments and the
// reason, as far as the response has them. An error has only its code.
func (c *cashier) want(call string, request object, want string) client.BillResult {
	c.t.Helper()
	_, r, problem := postJSON[client.BillResult](c.world, c.at, "/v1/payments/"+call, request)
	got := strings.Join(strings.Fields(strings.Join([]string{
		problem, r.Result, r.CashDue, r.RelativesPaid, r.OthersPaid, r.Reason,
	}, " ")), " ")
	if got != want || problem == "" && (r.Final == (r.Result == "pending") || r.Message == "" || r.MessageZH == "") {
		c.t.Fatalf("%s: got %q, want %q: %+v", call, got, want, r)
	}
	return r
}

// wantPayment sends a released call, and compares the payment's status or the error code. It returns the payment's path.
func (c *cashier) wantPayment(path string, request object, want string) string {
	c.t.Helper()
	_, p, problem := postJSON[client.Payment](c.world, c.at, path, request)
	if p.Status+problem != want {
		c.t.Fatalf("%s: got %q, want %q", path, p.Status+problem, want)
	}
	return "/v1/payments/" + p.PaymentID
}

func (c *cashier) newAct() object { return object{"request_id": c.nextID("act")} }

// wantSpent judges by the core system, in which nothing may be held either.
func (c *cashier) wantSpent(fen int64) {
	c.t.Helper()
	passTime(time.Second)
	if a := c.core.Accounts()[0].Account; sonsBalance-a.Balance != fen || a.Held != 0 {
		c.t.Fatalf("the account is %+v, but %d fen should be spent", a, fen)
	}
}

func (c *cashier) wantAlarm(what string) {
	c.t.Helper()
	var open []string
	err := c.Regions[c.at].ReadState(func(v ledger.View) error {
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			open = append(open, a.What)
			return true
		})
		return nil
	})
	if err != nil || !slices.Contains(open, what) {
		c.t.Fatalf("the alarms %q lack %s: %v", open, what, err)
	}
}

func (c *cashier) put(command state.Command) {
	c.t.Helper()
	if _, err := c.Regions[c.at].Put(c.t.Context(), command); err != nil {
		c.t.Fatal(err)
	}
}

const (
	paidInFull            = "paid 0.00 200.00"
	reversedWhole         = "reversed 0.00 0.00"
	paidByAnother         = "already_paid 0.00 0.00 200.00 amount_exceeds_self_borne"
	reversedBesideAnother = "reversed 0.00 200.00 other_request_pays"
	awaitsAnother         = "pending other_payment"
	releasedPayment       = "/v1/payments"
)

// TestSecondWindowNeverPaysACanceledBill: the second window's result is final, so its retry takes nothing after
// the first payment was returned.
func TestSecondWindowNeverPaysACanceledBill(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		first := c.newBill()
		second := c.again(first)
		c.wantPayment(releasedPayment, first, "held")
		c.want("settle", second, awaitsAnother)
		c.want("settle", changed(first, "confirm", "auto"), paidInFull)
		c.want("settle", second, paidByAnother)
		c.wantSpent(200_00)
		c.want("reverse", c.again(first), reversedBesideAnother)
		c.want("reverse", first, reversedWhole)
		c.want("reverse", first, reversedWhole)
		c.want("settle", first, reversedWhole)
		c.want("settle", second, paidByAnother)
		c.wantPayment(releasedPayment, first, "request_closed")
		c.wantPayment(releasedPayment, second, "request_closed")
		path := "/v1/payments/" + c.want("settle", first, reversedWhole).Payment.PaymentID
		c.wantPayment(path+"/cancel", object{"request_id": second["request_id"]}, "conflict")
		c.wantSpent(0)
		c.want("settle", c.again(first), paidInFull)
	})
}

// TestRejectedBillEnds: a request that cannot pay is closed, unless its amounts or its bill cannot be read.
func TestRejectedBillEnds(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		patient := personBody(c.mother)
		const unpaid = "not_paid 200.00 0.00 0.00 "
		for _, x := range []struct {
			key   string
			value any
			want  string
		}{
			{"beneficiary", changed(patient, "region", "440100"), unpaid + "invalid_region"},
			{"beneficiary", changed(patient, "id_type", "99"), unpaid + "not_supported"},
			{"beneficiary", changed(patient, "name", "Other"), unpaid + "identity_mismatch"},
			{"institution", object{"code": "H1", "kind": "hospital"}, unpaid + "institution_not_designated"},
			{"decide_within_seconds", 80000, unpaid + "invalid_request"},
			{"amount", "0.00", "not_paid 0.00 0.00 0.00 invalid_amount"},
			{"amount", "200.01", "not_paid 200.00 0.00 0.00 amount_exceeds_self_borne"},
			{"amount", "200", "invalid_amount"},
			{"bill", object{"id": "b", "total": "1.00", "fund_paid": "0.00", "self_borne": "200.00"}, "invalid_amount"},
			{"visit_date", "today", "invalid_request"},
			{"visit_date", date.Of(time.Now()).AddDays(-401).String(), "invalid_request"},
			{"unknown", "1", "invalid_request"},
		} {
			valid := c.newBill()
			request := changed(valid, x.key, x.value)
			first := c.want("settle", request, x.want)
			if retry := c.want("settle", request, x.want); retry != first {
				t.Errorf("%+v is repeated as %+v", first, retry)
			}
			if first.Final {
				c.wantPayment(releasedPayment, valid, "request_closed")
				c.want("settle", valid, "conflict")
			} else {
				c.want("settle", valid, paidInFull)
				c.want("reverse", valid, reversedWhole)
			}
		}
		c.wantSpent(0)
	})
}

// TestLateAttemptFindsItsIDClosed: a rejection during a pause stays in force when payments are reopened. An
// outage closes nothing.
func TestLateAttemptFindsItsIDClosed(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		paused, delayed := c.newBill(), c.newBill()
		c.put(&ledger.Pause{Region: shanghai, By: "operator", Reason: "test"})
		c.want("settle", paused, "not_paid 200.00 0.00 0.00 region_pair_closed")
		c.put(&ledger.Reopen{Region: shanghai, Since: c.Regions[shanghai].Ledger.InForce().Pauses[0].Since})
		c.want("settle", paused, "not_paid 200.00 0.00 0.00 region_pair_closed")
		c.wantPayment(releasedPayment, paused, "request_closed")
		c.wantSpent(0)

		lane := federation.Lane{From: shanghai, To: fuzhou}
		c.Bus.Cut(lane)
		c.want("settle", delayed, "region_unreachable")
		c.Bus.Mend(lane)
		passTime(time.Minute)
		c.want("settle", delayed, paidInFull)
	})
}

// TestReverseInEveryState: nothing is held or taken afterward, wherever the request had got to.
func TestReverseInEveryState(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		unknown := c.newBill()
		c.want("reverse", object{
			"request_id": unknown["request_id"], "bill": unknown["bill"], "institution": unknown["institution"],
		}, reversedWhole)
		c.want("settle", unknown, reversedWhole)

		held := c.newBill()
		path := c.wantPayment(releasedPayment, held, "held")
		c.want("reverse", changed(held, "amount", "x"), reversedWhole)
		c.wantPayment(path+"/confirm", c.newAct(), "wrong_state")

		partlyRefunded := c.newBill()
		path = "/v1/payments/" + c.want("settle?wait=5", partlyRefunded, paidInFull).Payment.PaymentID
		c.wantPayment(path+"/refunds", object{"request_id": "part", "amount": "50.00", "reason": "returned"}, "done")
		c.want("settle", partlyRefunded, paidInFull)
		c.want("reverse", partlyRefunded, reversedWhole)

		requested := c.newBill()
		c.core.delaysHolds.Store(true)
		late := make(chan client.BillResult)
		go func() {
			_, r, _ := postJSON[client.BillResult](c.world, shanghai, "/v1/payments/settle", requested)
			late <- r
		}()
		passTime(500 * time.Millisecond)
		if r := c.want("reverse", requested, reversedWhole); r.Payment.Captured != "0.00" || (<-late).Result == "paid" {
			t.Errorf("the reversal did not stop the confirmation: %+v", r.Payment)
		}
		c.wantSpent(0)
	})
}

// TestReversalWaitsForThePayer: a bill is paid during an outage of the payer's region. While its reversal waits,
// no other request may take the bill for paid.
func TestReversalWaitsForThePayer(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		next := c.again(bill)
		c.wantPayment(releasedPayment, bill, "held")
		lane := federation.Lane{From: shanghai, To: beijing}
		c.Bus.Cut(lane)
		c.want("settle", bill, paidInFull)
		c.want("reverse", bill, "pending in_progress")
		c.want("settle", bill, "pending in_progress")
		c.want("settle", next, awaitsAnother)
		c.Bus.Mend(lane)
		passTime(time.Minute)
		c.wantSpent(0) // The refund has needed no further call.
		c.want("settle", bill, reversedWhole)
		c.want("reverse", bill, reversedWhole)
		c.want("settle", next, paidInFull)
		c.wantSpent(200_00)
	})
}

// TestReverseTouchesOnlyItsOwnBill: a reused ID, or that of a confirmation or a refund, returns no money.
func TestReverseTouchesOnlyItsOwnBill(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill, confirmation := c.newBill(), c.newAct()
		path := c.wantPayment(releasedPayment, bill, "held")
		c.wantPayment(path+"/confirm", confirmation, "captured")
		c.wantPayment(path+"/refunds", object{"request_id": "refund", "amount": "1.00", "reason": "returned"}, "done")
		for _, wrong := range []object{
			changed(c.newBill(), "request_id", bill["request_id"]),
			changed(bill, "institution", object{"code": "H31000000002", "kind": "hospital"}),
			changed(bill, "request_id", confirmation["request_id"]),
			changed(bill, "request_id", "refund"),
		} {
			c.want("reverse", wrong, "conflict")
			c.want("settle", wrong, "conflict")
		}
		tooOld := changed(c.newBill(), "visit_date", date.Of(time.Now()).AddDays(-400).String())
		c.want("reverse", tooOld, "invalid_request")
		c.wantSpent(199_00)
	})
}

// TestReversedShortfallFreesItsBill: a shortfall is never cash. It counts as paid until the bill is canceled.
func TestReversedShortfallFreesItsBill(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		c.core.refusesCaptures.Store(true)
		c.want("settle?wait=5", bill, paidInFull)
		c.core.refusesCaptures.Store(false)
		c.want("settle", c.again(bill), paidByAnother)
		c.want("reverse", bill, reversedWhole)
		c.wantAlarm(ledger.AlarmShortfallReversed)
		c.want("settle", c.again(bill), paidInFull)
		c.wantSpent(200_00)
	})
}

// TestReversalStartsOneRefund: after that refund has failed, the alarm and the refund call take over.
func TestReversalStartsOneRefund(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		c.core.refusesRefunds.Store(true)
		path := "/v1/payments/" + c.want("settle", bill, paidInFull).Payment.PaymentID
		c.want("reverse", bill, "refund_failed 200.00 0.00")
		c.wantAlarm(ledger.AlarmRefundFailed)
		c.core.refusesRefunds.Store(false)
		c.want("reverse", bill, "refund_failed 200.00 0.00")
		c.want("settle", bill, "reversed 0.00 200.00")
		c.want("settle", c.again(bill), awaitsAnother) // The money is still to be returned, so it pays no bill.
		c.wantSpent(200_00)
		c.wantPayment(path+"/refunds", object{"request_id": "rest", "amount": "200.00", "reason": "reversal"}, "done")
		c.want("reverse", bill, reversedWhole)
		c.wantSpent(0)
	})
}

// TestSettleNeverConfirmsACompletion: an emergency stays completable after not_paid, until it is reversed.
func TestSettleNeverConfirmsACompletion(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		newEmergency := func() object {
			return changed(changed(c.newBill(), "purpose", "emergency"), "grants", []string{"g-110000-unknown"})
		}
		const declined = "not_paid 200.00 0.00 0.00 no_active_grant"
		closed := newEmergency()
		path := "/v1/payments/" + c.want("settle", closed, declined).Payment.PaymentID
		c.wantPayment(path+"/complete", c.newAct(), "held")
		c.want("settle", closed, declined)
		c.wantPayment(path+"/confirm", c.newAct(), "captured")
		c.want("settle", closed, declined)
		c.want("reverse", closed, reversedWhole)

		open := newEmergency()
		path = c.wantPayment(releasedPayment, open, "declined")
		c.wantPayment(path+"/complete", c.newAct(), "held")
		c.want("settle", open, "pending in_progress")
		c.want("reverse", open, reversedWhole)

		reversed := newEmergency()
		path = "/v1/payments/" + c.want("settle", reversed, declined).Payment.PaymentID
		c.want("reverse", reversed, reversedWhole)
		c.wantPayment(path+"/complete", c.newAct(), "expired")
		c.wantSpent(0)
		c.want("settle", changed(c.newBill(), "purpose", "emergency"), paidInFull)
	})
}

// TestPaidPremiumEndsOtherRequests: neither a new request nor an earlier, expired one is collected in cash.
// A payment of the same region that can still be canceled leaves them pending.
func TestPaidPremiumEndsOtherRequests(t *testing.T) {
	t.Parallel()
	for _, regions := range [][2]federation.Region{
		{fuzhou, fuzhou}, {fuzhou, shanghai}, {shanghai, shanghai}, {shanghai, fuzhou},
	} {
		withCashier(t, func(c *cashier) {
			newPremium := func(at federation.Region) object {
				c.at = at
				premium := changed(c.newBill(), "purpose", "resident_premium")
				return changed(premium, "institution", object{"code": "T" + string(at) + "00001", "kind": "tax"})
			}
			expired, second := newPremium(regions[1]), newPremium(regions[1])
			c.wantPayment(releasedPayment, expired, "held")
			c.SkipTime(time.Hour)
			first := newPremium(regions[0])
			c.wantPayment(releasedPayment, first, "held")
			if regions[0] == regions[1] {
				c.want("settle", second, awaitsAnother)
				c.want("settle", expired, awaitsAnother)
			}
			c.want("settle?wait=5", first, paidInFull)
			c.at = regions[1]
			const paidBefore = "already_paid 0.00 0.00 0.00 premium_paid"
			c.want("settle", second, paidBefore)
			c.want("settle", expired, paidBefore)
			c.at = regions[0]
			c.want("reverse", first, reversedWhole)
			c.at = regions[1]
			c.want("settle", second, paidBefore)
			c.wantSpent(0)
		})
	}
}

// TestGivingUpBesideAnotherPayment: the cashier has collected cash, and learns that another window has paid too.
func TestGivingUpBesideAnotherPayment(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		other := c.newBill()
		own := c.again(other)
		c.wantPayment(releasedPayment, other, "held")
		c.want("reverse", own, awaitsAnother)
		path := "/v1/payments/" + c.want("settle?wait=5", other, paidInFull).Payment.PaymentID
		c.want("reverse", own, reversedBesideAnother)

		c.Bus.Cut(federation.Lane{From: shanghai, To: beijing})
		c.wantPayment(path+"/refunds", object{"request_id": "part", "amount": "10.00", "reason": "returned"}, "requested")
		c.want("settle", c.again(other), "already_paid 0.00 0.00 190.00 amount_exceeds_self_borne")
	})
}
