package aging_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestLateRefund: a refund recalls an archived payment in both regions, and is cleared. The payment then leaves
// again, and only its newest version can return.
func TestLateRefund(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p := f.Pay(f.NewOrder(f.Mother, "100.00"))
	holdKey := state.Key(state.KeyHold, p.Legs[0].HoldID)
	f.Age(390)
	f.WantInState(p, true)
	f.Age(500)
	f.WantInState(p, false)

	f.Refuses(shanghai, f.RefundCommand(p, "60.00"), code.ArchiveUnavailable)
	forged := f.Find(shanghai, ledger.PaymentKey(p.ID))
	forged.Proof.Bundle.Rows = forged.Proof.Bundle.Rows[:1]
	f.Refuses(shanghai, forged, code.InvalidRequest)
	first, firstHold := f.Find(shanghai, ledger.PaymentKey(p.ID)), f.Find(beijing, holdKey)
	f.Must(shanghai, first)
	id := f.Refunds(p, "60.00")
	f.WantRefund(id, "requested 60.00; 110000 requested 60.00")
	f.Must(beijing, &ledger.RaiseAlarm{What: ledger.AlarmArchiveNeeded, ID: p.Legs[0].HoldID})
	f.RecallWaiting()
	f.WantAlarms(beijing)
	f.WantRefund(id, "done 60.00; 110000 done 60.00")
	f.WantBack(p, "60.00", "40.00")
	f.WantAccount(f.Son, "9960.00", "0.00")

	f.Pass(ledgertest.OneDay)
	if owed := f.ClearDays(); owed != -6000 {
		t.Errorf("the late refund is cleared with %d fen", owed)
	}
	f.Age(110)
	f.WantInState(p, false)
	f.Refuses(shanghai, first, code.Conflict)
	f.Refuses(beijing, firstHold, code.Conflict)
	for _, again := range []string{id, id[:len(id)-1] + "9"} { // a repeat, and more than is left
		f.Says(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: &wirepb.Refund{
			RefundId: again, HoldId: p.Legs[0].HoldID, PaymentId: p.ID, Amount: 6000,
		}}})
		f.RecallWaiting()
	}
	f.WantAccount(f.Son, "9960.00", "0.00")
	f.WantBack(p, "60.00", "40.00")
}

// TestMissingArchiveDelaysOneRefund: the link continues while a refund waits for its archive.
func TestMissingArchiveDelaysOneRefund(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p := f.Pay(f.NewOrder(f.Mother, "100.00"))
	f.Age(440)
	f.Must(shanghai, f.Find(shanghai, ledger.PaymentKey(p.ID)))
	id := f.Refunds(p, "100.00")
	f.Pass(time.Hour) // the origin repeats the refund
	f.Pay(f.NewOrder(f.Mother, "1.00"))
	f.WantAccount(f.Son, "9899.00", "0.00")
	f.RecallWaiting()
	f.WantRefund(id, "done 100.00; 110000 done 100.00")
	f.WantAccount(f.Son, "9999.00", "0.00")
}

// TestStragglers: a payment stays while it is not cleared, or if it changes between the cut and the drop.
func TestStragglers(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p := f.Pay(f.NewOrder(f.Mother, "100.00"))
	f.Pass(420 * ledgertest.OneDay)
	f.CloseDays()
	f.Archive()
	f.WantInState(p, true)

	f.ClearDays()
	f.Pass(11 * ledgertest.OneDay)
	visit, home := f.CutPayments(shanghai), f.CutPayments(beijing)
	outdated := f.Find(shanghai, ledger.PaymentKey(p.ID))
	f.Refunds(p, "100.00")
	f.DropPayments(shanghai, visit)
	f.DropPayments(beijing, home)
	f.WantBack(p, "100.00", "0.00")
	f.WantInState(p, true)

	f.Age(110)
	f.WantInState(p, false)
	f.Refuses(shanghai, outdated, code.Conflict)
	f.Must(shanghai, f.Find(shanghai, ledger.PaymentKey(p.ID)))
	f.WantBack(p, "100.00", "0.00")
}

// TestArchivedPaymentIsNotPaidAgain: neither a platform, a peer nor an amendment repeats an archived payment.
func TestArchivedPaymentIsNotPaidAgain(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	order := f.NewOrder(f.Mother, "100.00")
	p := f.Pay(order)
	l := p.Legs[0]
	f.Age(450)
	f.Refuses(shanghai, order, code.InvalidRequest)
	again := f.NewOrder(f.Mother, "100.00")
	again.Bill, again.ArchivedShares = p.Bill, []ledger.BillShare{{PaymentID: p.ID, Used: p.Counted}}
	f.Refuses(shanghai, again, code.AmountExceedsSelfBorne)
	v := f.View(shanghai)
	if !v.MayBeArchivedBill(p.Institution, p.Bill.ID) || v.MayBeArchivedBill(p.Institution, p.Bill.ID+"0") {
		t.Error("the highest archived bill number is wrong")
	}
	for _, day := range []date.Date{date.Of(p.Created), date.Of(f.Now)} {
		f.Refuses(beijing, &ledger.AmendDays{Peer: shanghai, Amendments: []ledger.Amendment{{
			Old: ledger.PairMovement{ID: l.HoldID}, New: ledger.PairMovement{ID: l.HoldID, Day: day, Of: day, Amount: 1},
		}}}, code.WrongState)
	}
	f.Must(beijing, &ledger.AmendDays{Peer: shanghai, Reported: []ledger.ReportedDay{{Day: date.Of(p.Created)}}})
	f.WantOpenDays()

	for _, holdID := range []string{l.HoldID, l.HoldID + "7"} { // the second one never existed
		f.Say(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
			HoldId: holdID, PaymentId: p.ID, GrantId: l.GrantID, Amount: 10000, Purpose: string(policy.PurposeOutpatient),
			DecideBy: f.Now.Add(time.Minute).UnixMicro(), Ticket: []byte(ledgertest.TicketOf(p.ID)),
		}}}, &f.Mother)
		f.Says(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
			HoldId: holdID, PaymentId: p.ID, ActId: holdID + "/10000", Amount: 10000,
		}}})
		f.RecallWaiting()
	}
	f.WantAccount(f.Son, "9900.00", "0.00")
	f.Pass(ledgertest.OneDay)
	if owed := f.ClearDays(); owed != 0 {
		t.Errorf("%d fen are cleared a second time", owed)
	}
}

// TestRecoveryOfArchivedPayment: a recovery books no archived capture again, and rebuilds a lost late
// refund once.
func TestRecoveryOfArchivedPayment(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p := f.Pay(f.NewOrder(f.Mother, "100.00"))
	l := p.Legs[0]
	f.Age(440)
	refund := ledger.RefundFacts{RefundID: "r" + p.ID[1:] + "-1", HoldID: l.HoldID, Amount: 3000, State: "done"}
	rebuilds := map[federation.Region]*ledger.Rebuild{
		beijing: {Source: shanghai, Holds: []ledger.HoldFacts{{
			ID: l.HoldID, Visit: ledger.Visit{GrantID: l.GrantID}, Placed: 10000, End: "captured", Captured: 10000,
		}}},
		shanghai: {Source: beijing, Legs: []ledger.LegFacts{{
			ID: l.HoldID, Placed: 10000, Share: 10000, End: "captured", Captured: 10000,
		}}},
	}
	for _, at := range f.Order {
		c := rebuilds[at]
		f.Must(at, &ledger.Restored{})
		f.Must(at, &ledger.BeginRecovery{Generation: 2, Epoch: 2})
		c.Generation, c.Refunds = 2, []ledger.RefundFacts{refund}
		f.Must(at, c)
		if f.CountKeys(at, p) > 0 {
			t.Fatalf("%s has rebuilt an archived record", at)
		}
		f.Must(at, f.Find(at, f.View(at).ListWaiting()[0]))
		f.Must(at, c)
		n := f.Regions[at].Nodes[0]
		ledgertest.NoError(t, n.Machine.Reset(n.Txn)) // only a restarted node sees the parked deadlines
	}
	f.WantAccount(f.Son, "9930.00", "0.00")
	f.WantRefund(refund.RefundID, "done 30.00; 110000 done 30.00")
}

// TestArchivedEntryIsNotPostedAgain: an archived credit is recognized and can be corrected.
func TestArchivedEntryIsNotPostedAgain(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	f.Enter(beijing, "", f.Entry("0012", ledger.EntryCredit, f.Son, "50.00"))
	f.Age(440)
	fix := f.Entry("13", ledger.EntryCorrectDown, f.Son, "5.00")
	fix.Corrects = "0012"
	c := &ledger.PostEntries{Entries: []ledger.Entry{f.Entry("12", ledger.EntryCredit, f.Son, "50.00"), fix}}
	c.By, c.Second = "li", "wang"
	f.Refuses(beijing, c, code.WrongState)
	c.Drops, _ = f.View(beijing).EntryDrops()
	for _, key := range ledger.EntryKeys(&c.Entries[0]) {
		f.Must(beijing, f.Find(beijing, key))
	}
	if parts := f.Must(beijing, c).Parts; !parts[0].Replay || parts[1].Refused != "" {
		t.Errorf("got %+v", parts)
	}
	f.WantAccount(f.Son, "10045.00", "0.00")
}

// TestHoldOfKeptMoneyStays until the account takes the money, because only the hold names its owner.
func TestHoldOfKeptMoneyStays(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	aunt := f.Live("Aunt", shanghai, ledgertest.Resident())
	wallet := f.GrantsWith(f.Son, aunt, ledgertest.Virtual(300_00))
	p := f.Pay(f.NewOrder(aunt, "100.00"))
	id := p.Legs[0].HoldID
	f.Must(beijing, &ledger.KeepUnreturned{Ref: id, Amount: 40_00, Returnable: true})
	f.Age(440)
	kept := f.View(beijing).ListKept(wallet)
	if h, err := f.View(beijing).Hold(id); h == nil || len(kept) != 1 {
		t.Fatalf("the hold is %v, and the wallet keeps %v: %v", h, kept, err)
	}
	f.Must(beijing, &ledger.SuspenseResult{Item: kept[0], Amount: 40_00, Done: true})
	f.Age(110)
	if h, err := f.View(beijing).Hold(id); h != nil || err != nil {
		t.Errorf("the hold stays after the return: %v", err)
	}
}
