package payer_test

import (
	"slices"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

func wantCall(f *ledgertest.Federation, l *payment.Leg, want hold.Action) {
	f.T.Helper()
	calls := f.View(beijing).Calls()
	if got := f.Hold(l).PendingCall(); got != want || slices.Contains(calls, l.HoldID) != (want != 0) {
		f.T.Fatalf("call %d is under way, want %d; of %q", got, want, calls)
	}
}

// TestCorePath is intent → effect → result, for every call.
func TestCorePath(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	p, l := f.Asks("100.00")
	wantCall(f, l, hold.CallPerson)
	f.Answers(l, hold.CallHold, ledgertest.WithHeld(10000)) // nobody asked that
	f.WantHold(l, hold.Requested)
	f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
	wantCall(f, l, hold.CallHold)
	if h := f.WantHold(l, hold.Requested); h.Amount != 10000 || !h.Checked || h.UsedAmount() != 10000 {
		t.Fatalf("%+v", h)
	}
	f.Answers(l, hold.CallPerson, ledgertest.Facts(0, 0)) // the same answer late
	f.Answers(l, hold.CallHold, ledgertest.WithHeld(10000))
	wantCall(f, l, 0)
	f.Want(p, "held 100.00/100.00; 110000 placed 100.00")
	f.Confirms(p, "60.00")
	f.Flow()
	wantCall(f, l, hold.CallCapture)
	f.Want(p, "capturing 100.00/100.00; 110000 capturing 100.00")
	f.Answers(l, hold.CallCapture, nil)
	wantCall(f, l, 0)
	f.Want(p, "captured 100.00/100.00; 110000 captured 100.00 took 60.00")
	f.Answers(l, hold.CallCapture, nil)
	f.WantHold(l, hold.Captured)
}

// TestCoreCounts: holds count from the check on, whatever the core says of open holds; two at once never exceed a
// limit.
func TestCoreCounts(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	p, a := f.Asks("100.00")
	q, b := f.Asks("100.00")
	f.Answers(a, hold.CallPerson, ledgertest.Facts(20000, 0))
	f.Answers(b, hold.CallPerson, ledgertest.Facts(20000, 0))
	if h := f.Hold(b); h.Amount != 2000 || h.LimitedBy != code.AnnualQuota { // 120.00 a year
		t.Fatalf("%+v", h)
	}
	f.Answers(a, hold.CallHold, ledgertest.WithHeld(10000))
	f.Answers(b, hold.CallHold, ledgertest.WithHeld(1500))
	f.Want(q, "held 15.00/100.00; 110000 placed 15.00 balance_insufficient")
	f.Confirms(p, "10.00")
	f.Flow()
	f.Answers(a, hold.CallCapture, nil)
	// 10.00 taken and 15.00 held of the year's 120.00. The core's own count of open holds may be behind ours or before it.
	_, c := f.Asks("200.00")
	f.Answers(c, hold.CallPerson, ledgertest.Facts(9000, 8000))
	if h := f.Hold(c); h.Amount != 1000 || h.LimitedBy != code.BalanceInsufficient {
		t.Fatalf("%+v", h)
	}
	_, d := f.Asks("200.00")
	f.Answers(d, hold.CallPerson, ledgertest.Facts(2600, 0))
	if h := f.Hold(d); h.State != hold.Declined || h.Code != code.AnnualQuota { // 35.00 of ⌊0.60 × 26.00⌋ are used
		t.Fatalf("%+v", h)
	}
}

// TestOpenHoldsOfACore: what is asked of the core counts against the balance from the check on, although the core
// does not know of it yet; what it frees is free.
func TestOpenHoldsOfACore(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	says := func(c *ledger.CoreResult) {
		ledgertest.Facts(10000, 0)(c)
		c.Facts.Opening = 1_000_000
	}
	_, a := f.Asks("80.00")
	_, b := f.Asks("80.00")
	f.Answers(a, hold.CallPerson, says)
	f.Answers(b, hold.CallPerson, says)
	if h := f.Hold(b); h.Amount != 2000 || h.LimitedBy != code.BalanceInsufficient {
		t.Fatalf("%+v", h)
	}
	f.Answers(a, hold.CallHold, ledgertest.WithRefusal(adapters.ReasonBalance))
	_, c := f.Asks("90.00")
	f.Answers(c, hold.CallPerson, says)
	if h := f.Hold(c); h.Amount != 8000 || h.LimitedBy != code.BalanceInsufficient {
		t.Fatalf("%+v", h)
	}
}

// TestCoreRefuses to know the person, or to hold. Either declines the leg, and the grant stays.
func TestCoreRefuses(t *testing.T) {
	t.Parallel()
	for reason, want := range map[adapters.Reason]string{
		adapters.ReasonUnknownPerson: "identity_mismatch", adapters.ReasonIdentity: "identity_mismatch",
		adapters.ReasonScheme: "payer_scheme", adapters.ReasonStatus: "payer_not_insured",
		adapters.ReasonBalance: "balance_insufficient", adapters.ReasonClosed: "core_unavailable",
		adapters.ReasonReleased: "core_unavailable", adapters.ReasonLate: "core_unavailable",
		adapters.ReasonConflict: "core_unavailable", adapters.ReasonInvalid: "core_unavailable", "new": "core_unavailable",
	} {
		f := ledgertest.WithCore(t)
		p, l := f.Asks("100.00")
		f.Answers(l, hold.CallPerson, ledgertest.WithRefusal(reason))
		f.Want(p, "declined 0.00/100.00; 110000 declined 0.00; -110000 "+want)
		if g := f.Grant(l.GrantID); g.Status != grant.StatusActive || g.Cause != "" ||
			f.IndexRecord(g.ID).Entry.Status != grant.StatusActive {
			t.Errorf("after %s, the grant is %s", reason, g.Status)
		}
		p, l = f.Asks("100.00")
		f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
		f.Answers(l, hold.CallHold, ledgertest.WithRefusal(reason))
		f.Want(p, "declined 0.00/100.00; 110000 declined 0.00; -110000 "+want)
		wantCall(f, l, 0)
		p, l = f.Asks("120.00") // the whole quota is free again
		f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
		f.Answers(l, hold.CallHold, ledgertest.WithHeld(12000))
		f.Want(p, "held 120.00/120.00; 110000 placed 120.00")
	}
}

// TestCoreHoldsNothing is no answer: the call is repeated, and given up at decide_by with a release.
func TestCoreHoldsNothing(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	p, l := f.Asks("100.00")
	f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
	f.Answers(l, hold.CallHold, ledgertest.WithHeld(0))
	f.Answers(l, hold.CallHold, ledgertest.WithHeld(-5))
	wantCall(f, l, hold.CallHold)
	r := f.Regions[beijing]
	f.Pass(hold.CallWait)
	if !slices.Contains(r.Last.Calls, l.HoldID) {
		t.Errorf("%+v", r.Last)
	}
	f.Now = f.Hold(l).DecideBy
	f.Pass(0)
	f.WantHold(l, hold.Abandoning)
	wantCall(f, l, hold.CallRelease)
	f.Answers(l, hold.CallRelease, nil)
	f.Want(p, "expired 0.00/100.00; 110000 released 0.00")
	f.WantHold(l, hold.Released)
}

// TestReleaseBeforeTheCoresAnswer: abandoning, until the core has confirmed a release; what it says of the hold
// meanwhile does not count.
func TestReleaseBeforeTheCoresAnswer(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	p, l := f.Asks("100.00")
	f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
	f.Pass(payment.LegWait)
	f.Flow()
	f.WantHold(l, hold.Abandoning)
	wantCall(f, l, hold.CallRelease)
	if h := f.Hold(l); h.State.API() != "releasing" || h.UsedAmount() != 10000 {
		t.Errorf("%+v", h)
	}
	f.Want(p, "releasing 0.00/100.00; 110000 releasing 0.00; -110000 region_unreachable")
	f.Answers(l, hold.CallHold, ledgertest.WithHeld(10000))
	f.WantHold(l, hold.Abandoning)
	f.Answers(l, hold.CallHold, ledgertest.WithRefusal(adapters.ReasonBalance))
	f.WantHold(l, hold.Abandoning)
	f.Answers(l, hold.CallRelease, ledgertest.WithRefusal(adapters.ReasonLate)) // not confirmed
	f.WantHold(l, hold.Abandoning)
	f.Answers(l, hold.CallRelease, nil)
	f.WantHold(l, hold.Released)
	f.Want(p, "declined 0.00/100.00; 110000 released 0.00; -110000 region_unreachable")
	_, l = f.Asks("120.00")
	f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
	if h := f.Hold(l); h.Amount != 12000 {
		t.Errorf("something still counts: %+v", h)
	}
}

// TestReleaseBeforeTheCheck: the core was only asked about the person, so nothing can be held there.
func TestReleaseBeforeTheCheck(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	_, l := f.Asks("100.00")
	f.Pass(payment.LegWait)
	f.Flow()
	f.WantHold(l, hold.Released)
	f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
	f.WantHold(l, hold.Released)
	wantCall(f, l, 0)
}

// TestCoreRefusesToCapture: failed only after a release was confirmed; if that one is refused as captured, the leg
// is captured.
func TestCoreRefusesToCapture(t *testing.T) {
	t.Parallel()
	undoing := func() (*ledgertest.Federation, *ledger.PaymentRecord, *payment.Leg) {
		f := ledgertest.WithCore(t)
		p, l := f.Asks("100.00")
		f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
		f.Answers(l, hold.CallHold, ledgertest.WithHeld(10000))
		f.Confirms(p, "60.00")
		f.Flow()
		f.Answers(l, hold.CallCapture, ledgertest.WithRefusal(adapters.ReasonStatus))
		f.WantHold(l, hold.Undoing)
		wantCall(f, l, hold.CallRelease)
		f.Want(p, "capturing 100.00/100.00; 110000 capturing 100.00")
		if f.Hold(l).State.API() != "capturing" {
			t.Error("undoing shows as capturing")
		}
		return f, p, l
	}
	f, p, l := undoing()
	f.Answers(l, hold.CallRelease, nil)
	f.WantHold(l, hold.CaptureFailed)
	f.Want(p, "captured 100.00/100.00; 110000 capture_failed 100.00")
	if got := f.Payment(p.ID); got.Shortfall() != 6000 || got.Legs[0].Claim || got.UsedAmount() != 0 {
		t.Errorf("%+v", got.Legs[0])
	}

	f, p, l = undoing()
	f.Answers(l, hold.CallRelease, func(c *ledger.CoreResult) {
		c.Refused, c.Amount = string(adapters.ReasonCaptured), 6000
	})
	f.WantHold(l, hold.Captured)
	f.Want(p, "captured 100.00/100.00; 110000 captured 100.00 took 60.00")
}

// TestCoreTookAfterAll: the core's word wins over a release, with its amount, and the bill counts it.
func TestCoreTookAfterAll(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	p, l := f.Asks("100.00")
	f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
	f.Answers(l, hold.CallHold, ledgertest.WithHeld(10000))
	f.Cancels(p)
	f.Flow()
	wantCall(f, l, hold.CallRelease)
	f.Answers(l, hold.CallRelease, func(c *ledger.CoreResult) {
		c.Refused, c.Amount = string(adapters.ReasonCaptured), 4000
	})
	f.Want(p, "released 100.00/100.00; 110000 captured 100.00 took 40.00")
	p = f.Payment(p.ID)
	if used, err := f.View(shanghai).BillUsed(p.Institution, p.Bill.ID); err != nil || used != 4000 {
		t.Errorf("the bill has used %s, %v", used, err)
	}
}

// TestCallsAreTakenUp: what is under way stands in the state, wakes by itself, and is known to the next leader.
func TestCallsAreTakenUp(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	_, a := f.Asks("10.00")
	_, b := f.Asks("10.00")
	f.Answers(a, hold.CallPerson, ledgertest.Facts(20000, 0))
	want := []string{a.HoldID, b.HoldID}
	slices.Sort(want)
	if got := f.View(beijing).Calls(); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	r := f.Regions[beijing]
	due := r.Nodes[0].Machine.NextDue()
	if due.After(f.Now.Add(hold.CallWait)) || due.IsZero() {
		t.Errorf("wakes at %s", due)
	}
	f.Must(beijing, &ledger.CoreResult{HoldID: "h-310000-none-1", Call: hold.CallHold})
	f.Now = f.Now.Add(hold.CallWait)
	f.Must(beijing, &ledger.Tick{})
	got := slices.Clone(r.Last.Calls)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("after the wait %q are called", got)
	}
}

// TestGrantWithCore: the payer's facts come with the command; nobody is taken in without them.
func TestGrantWithCore(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	other := ledgertest.Someone{Number: "110101199003070028", Name: "Other", Home: beijing}
	c := f.GrantCommand(other, f.Mother, f.Terms(beijing))
	f.Refuses(beijing, c, code.IdentityMismatch)
	c.PayerFacts = &ledger.Facts{}
	f.Refuses(beijing, c, code.IdentityMismatch)
	c.PayerFacts = &ledger.Facts{Known: true, Scheme: 390, Status: 1}
	f.Refuses(beijing, c, code.PayerScheme)
	self := f.GrantCommand(other, other, f.Terms(beijing))
	self.PayerFacts = new(ledgertest.Employee(1, 1))
	f.Refuses(beijing, self, code.InvalidRelation)
	f.Refuses(beijing, &ledger.OpenAccounts{}, code.NotSupported)

	order := &ledger.SetOrder{Request: f.Request(), Beneficiary: f.Person(beijing, other)}
	f.Refuses(beijing, order, code.IdentityMismatch)
	order.Facts = &ledger.Facts{Known: true}
	f.Must(beijing, order) // known to the core, and not to the state yet: there is nothing to order
	if _, ok, err := f.View(beijing).Account("n"); ok || err != nil {
		t.Error("an account without a Book")
	}
	v, in := f.View(beijing), f.Regions[beijing].Nodes[0].Machine.InForce()
	w := ledger.QuoteRequest{
		Origin: shanghai, GrantID: f.GrantIn("110000", f.Mother), Amount: 50000, Purpose: policy.PurposeOutpatient,
		Beneficiary: tokensOf(f.Person(beijing, f.Mother)),
	}
	if q, err := v.Quote(f.Now, w, new(ledgertest.Employee(20000, 20000)), in); err != nil || q.Amount != 12000 {
		t.Errorf("%+v, %v", q, err)
	}
	if q, err := v.Quote(f.Now, w, &ledger.Facts{}, in); err != nil || q.Code != code.NotFound {
		t.Errorf("%+v, %v", q, err)
	}
}

// TestDecisionsWhileTheCoreIsSilent come once it answers again, days later.
func TestDecisionsWhileTheCoreIsSilent(t *testing.T) {
	t.Parallel()
	f := ledgertest.WithCore(t)
	p, l := f.Asks("100.00")
	f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
	f.Answers(l, hold.CallHold, ledgertest.WithHeld(10000))
	f.Confirms(p, "100.00")
	f.Flow()
	f.Cut(beijing, shanghai)
	for range 100 {
		f.Pass(time.Hour)
	}
	wantCall(f, l, hold.CallCapture)
	f.Heal()
	f.Answers(l, hold.CallCapture, nil)
	f.Want(p, "captured 100.00/100.00; 110000 captured 100.00 took 100.00")
}

// tokensOf are the tokens of a command's person.
func tokensOf(p ledger.Person) ledger.Tokens { return p.Tokens() }
