package ledger_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const oneDay = 24 * time.Hour

// agingFed is a federation whose payment archives are kept in memory. The son pays from Beijing, and his mother is
// treated in Shanghai.
type agingFed struct {
	*fed

	files map[federation.Region][][]ledger.Bundle
}

func newAgingFed(t *testing.T) *agingFed {
	t.Helper()
	f := &agingFed{federationOf(t, beijing, shanghai), map[federation.Region][][]ledger.Bundle{}}
	f.upgrade()
	f.son = f.live("Son", beijing, employee(1_000_000, 1_000_000))
	f.mother = f.live("Mother", shanghai, resident())
	f.grants(f.son, f.mother)
	return f
}

// newOrder is a request whose id has its time, as the ids of the service have.
func (f *agingFed) newOrder(who someone, amount string) *ledger.CreatePayment {
	c := f.bill(shanghai, who, amount)
	letters := make([]byte, ledger.TimeLetters)
	for i, ms := len(letters)-1, f.now.UnixMilli(); i >= 0; i, ms = i-1, ms>>5 {
		letters[i] = ledger.IDLetters[ms&31]
	}
	c.PaymentID = fmt.Sprintf("p-%s-%s%013d", shanghai, letters, f.fresh)
	c.Ticket, c.AutoConfirm = []byte(ticketOf(c.PaymentID)), true
	return c
}

func (f *agingFed) pay(c *ledger.CreatePayment) *ledger.PaymentRecord {
	f.t.Helper()
	f.must(shanghai, c)
	f.flow()
	p := f.payment(c.PaymentID)
	if p.CapturedSum() != c.Amount {
		f.t.Fatalf("the payment is %s: %v", p.State, p.Declines)
	}
	return p
}

func (f *agingFed) closeDays() {
	f.t.Helper()
	for _, at := range f.order {
		days, err := f.view(at).ListOpenDays(at, date.Of(f.now)-1)
		noError(f.t, err)
		for _, d := range days {
			sum, err := f.view(at).SumDay(d.Peer, d.Day, "")
			noError(f.t, err)
			f.must(at, &ledger.CloseDay{Closed: ledger.ClosedDay{A: beijing, B: shanghai, Day: d.Day, Sum: sum}})
		}
	}
}

// clearDays closes all past days and clears them. It returns what Beijing has owed, in fen.
func (f *agingFed) clearDays() int64 {
	f.t.Helper()
	f.closeDays()
	lines, err := f.view(beijing).ListDue(beijing, shanghai, ledger.FindMonth(date.Of(begins)), date.Of(f.now))
	other, failed := f.view(shanghai).ListDue(shanghai, beijing, ledger.FindMonth(date.Of(begins)), date.Of(f.now))
	if err != nil || failed != nil || !slices.Equal(lines, other) {
		f.t.Fatalf("the regions disagree: %v, %v, %v, %v", lines, other, err, failed)
	}
	round := ledger.Round{ID: f.id(date.Of(f.now).String(), beijing), Organizer: beijing, Lines: lines}
	for _, at := range f.order {
		f.must(at, &ledger.KeepRound{Round: round})
	}
	var owed int64
	for _, l := range lines {
		owed += l.AToB.Fen()
	}
	return owed
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cutPayments cuts and seals an archive if one is due, and returns its number or 0.
func (f *agingFed) cutPayments(at federation.Region) uint64 {
	f.t.Helper()
	no, err := f.view(at).NextPaymentCut(f.now, ledger.PaymentAge)
	noError(f.t, err)
	for done := no == 0; !done; {
		done = f.must(at, &ledger.CutPayments{No: no, Age: ledger.PaymentAge}).Replay
	}
	a, err := f.view(at).PaymentArchive(no)
	if noError(f.t, err); no == 0 || a == nil {
		return 0
	}
	var file []ledger.Bundle
	for i := range a.Pages {
		page, err := f.view(at).BundlePage(no, i)
		noError(f.t, err)
		file = append(file, page.Bundles...)
	}
	if federation.Root(hash, leavesOf(file)) != a.Root {
		f.t.Fatal("the pages do not have the archive's root")
	}
	f.files[at] = append(f.files[at], file)
	f.must(at, &ledger.SealPayments{No: no, Digest: a.Root, KeyID: "key"})
	return no
}

func leavesOf(file []ledger.Bundle) [][32]byte {
	var leaves [][32]byte
	for i := range file {
		leaves = append(leaves, file[i].Leaf(hash))
	}
	return leaves
}

func (f *agingFed) dropPayments(at federation.Region, no uint64) {
	f.t.Helper()
	f.must(at, &ledger.ConfirmPayments{Node: "a", Through: no})
	if out := f.apply(at, &ledger.DropPayments{No: no, Need: 2}); out.Code != code.WrongState {
		f.t.Fatal("the state drops an archive that only one node has")
	}
	f.must(at, &ledger.ConfirmPayments{Node: "b", Through: no})
	for f.apply(at, &ledger.DropPayments{No: no, Need: 2}).Code == "" {
		f.same(at)
	}
}

func (f *agingFed) archive() {
	f.t.Helper()
	for _, at := range f.order {
		if no := f.cutPayments(at); no != 0 {
			f.dropPayments(at, no)
		}
	}
}

// age clears everything, and archives what is old enough after so many days.
func (f *agingFed) age(days int) {
	f.t.Helper()
	f.pass(oneDay)
	f.clearDays()
	f.pass(time.Duration(days) * oneDay)
	f.archive()
}

// find makes the command that recalls the newest archived version of a key.
func (f *agingFed) find(at federation.Region, key []byte) *ledger.Recall {
	for n, file := range slices.Backward(f.files[at]) {
		for i, b := range file {
			if slices.ContainsFunc(b.RecallKeys(), func(k []byte) bool { return bytes.Equal(k, key) }) {
				return &ledger.Recall{Key: key, Proof: ledger.ProveBundle(hash, uint64(n+1), leavesOf(file), i, b)}
			}
		}
	}
	return &ledger.Recall{Key: key}
}

// recallWaiting does the leaders' work.
func (f *agingFed) recallWaiting() {
	f.t.Helper()
	for range 2 { // a response can wait in the other region
		f.flow()
		for _, at := range f.order {
			for _, key := range f.view(at).ListWaiting() {
				f.must(at, f.find(at, key))
			}
		}
	}
	f.flow()
}

// countKeys counts the keys of a region that contain the unique part of a payment's id. It ignores evidence, alarms,
// day lists and the records of archives, which have their own lifetimes.
func (f *agingFed) countKeys(at federation.Region, p *ledger.PaymentRecord) int {
	n := 0
	f.view(at).State.Scan(nil, nil, func(key, _ []byte) bool {
		if !strings.Contains("I!H<", string(key[:1])) && bytes.Contains(key, []byte(p.ID[1:])) {
			n++
		}
		return true
	})
	return n
}

func (f *agingFed) wantInState(p *ledger.PaymentRecord, want bool) {
	f.t.Helper()
	for _, at := range f.order {
		if n := f.countKeys(at, p); n > 0 != want {
			f.t.Fatalf("%s has %d keys of the payment", at, n)
		}
	}
}

// TestLateRefund: a refund recalls an archived payment in both regions, and is cleared. The payment then leaves
// again, and only its newest version can return.
func TestLateRefund(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p := f.pay(f.newOrder(f.mother, "100.00"))
	holdKey := state.Key(state.KeyHold, p.Legs[0].HoldID)
	f.age(390)
	f.wantInState(p, true)
	f.age(500)
	f.wantInState(p, false)

	f.refuses(shanghai, f.refundCommand(p, "60.00"), code.ArchiveUnavailable)
	forged := f.find(shanghai, ledger.PaymentKey(p.ID))
	forged.Proof.Bundle.Rows = forged.Proof.Bundle.Rows[:1]
	f.refuses(shanghai, forged, code.InvalidRequest)
	first, firstHold := f.find(shanghai, ledger.PaymentKey(p.ID)), f.find(beijing, holdKey)
	f.must(shanghai, first)
	id := f.refunds(p, "60.00")
	f.wantRefund(id, "requested 60.00; 110000 requested 60.00")
	f.must(beijing, &ledger.RaiseAlarm{What: ledger.AlarmArchiveNeeded, ID: p.Legs[0].HoldID})
	f.recallWaiting()
	f.wantAlarms(beijing)
	f.wantRefund(id, "done 60.00; 110000 done 60.00")
	f.wantBack(p, "60.00", "40.00")
	f.wantAccount(f.son, "9960.00", "0.00")

	f.pass(oneDay)
	if owed := f.clearDays(); owed != -6000 {
		t.Errorf("the late refund is cleared with %d fen", owed)
	}
	f.age(110)
	f.wantInState(p, false)
	f.refuses(shanghai, first, code.Conflict)
	f.refuses(beijing, firstHold, code.Conflict)
	for _, again := range []string{id, id[:len(id)-1] + "9"} { // a repeat, and more than is left
		f.says(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: &wirepb.Refund{
			RefundId: again, HoldId: p.Legs[0].HoldID, PaymentId: p.ID, Amount: 6000,
		}}})
		f.recallWaiting()
	}
	f.wantAccount(f.son, "9960.00", "0.00")
	f.wantBack(p, "60.00", "40.00")
}

// TestMissingArchiveDelaysOneRefund: the link continues while a refund waits for its archive.
func TestMissingArchiveDelaysOneRefund(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p := f.pay(f.newOrder(f.mother, "100.00"))
	f.age(440)
	f.must(shanghai, f.find(shanghai, ledger.PaymentKey(p.ID)))
	id := f.refunds(p, "100.00")
	f.pass(time.Hour) // the origin repeats the refund
	f.pay(f.newOrder(f.mother, "1.00"))
	f.wantAccount(f.son, "9899.00", "0.00")
	f.recallWaiting()
	f.wantRefund(id, "done 100.00; 110000 done 100.00")
	f.wantAccount(f.son, "9999.00", "0.00")
}

// TestStragglers: a payment stays while it is not cleared, or if it changes between the cut and the drop.
func TestStragglers(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p := f.pay(f.newOrder(f.mother, "100.00"))
	f.pass(420 * oneDay)
	f.closeDays()
	f.archive()
	f.wantInState(p, true)

	f.clearDays()
	f.pass(11 * oneDay)
	visit, home := f.cutPayments(shanghai), f.cutPayments(beijing)
	outdated := f.find(shanghai, ledger.PaymentKey(p.ID))
	f.refunds(p, "100.00")
	f.dropPayments(shanghai, visit)
	f.dropPayments(beijing, home)
	f.wantBack(p, "100.00", "0.00")
	f.wantInState(p, true)

	f.age(110)
	f.wantInState(p, false)
	f.refuses(shanghai, outdated, code.Conflict)
	f.must(shanghai, f.find(shanghai, ledger.PaymentKey(p.ID)))
	f.wantBack(p, "100.00", "0.00")
}

// TestArchivedPaymentIsNotPaidAgain: neither a platform, a peer nor an amendment repeats an archived payment.
func TestArchivedPaymentIsNotPaidAgain(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	order := f.newOrder(f.mother, "100.00")
	p := f.pay(order)
	l := p.Legs[0]
	f.age(450)
	f.refuses(shanghai, order, code.InvalidRequest)
	again := f.newOrder(f.mother, "100.00")
	again.Bill, again.ArchivedShares = p.Bill, []ledger.BillShare{{PaymentID: p.ID, Used: p.Counted}}
	f.refuses(shanghai, again, code.AmountExceedsSelfBorne)
	v := f.view(shanghai)
	if !v.MayBeArchivedBill(p.Institution, p.Bill.ID) || v.MayBeArchivedBill(p.Institution, p.Bill.ID+"0") {
		t.Error("the highest archived bill number is wrong")
	}
	for _, day := range []date.Date{date.Of(p.Created), date.Of(f.now)} {
		f.refuses(beijing, &ledger.AmendDays{Peer: shanghai, Amendments: []ledger.Amendment{{
			Old: ledger.PairMovement{ID: l.HoldID}, New: ledger.PairMovement{ID: l.HoldID, Day: day, Of: day, Amount: 1},
		}}}, code.WrongState)
	}
	f.must(beijing, &ledger.AmendDays{Peer: shanghai, Reported: []ledger.ReportedDay{{Day: date.Of(p.Created)}}})
	f.wantOpenDays()

	for _, holdID := range []string{l.HoldID, l.HoldID + "7"} { // the second one never existed
		f.say(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
			HoldId: holdID, PaymentId: p.ID, GrantId: l.GrantID, Amount: 10000, Purpose: string(policy.PurposeOutpatient),
			DecideBy: f.now.Add(time.Minute).UnixMicro(), Ticket: []byte(ticketOf(p.ID)),
		}}}, &f.mother)
		f.says(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
			HoldId: holdID, PaymentId: p.ID, ActId: holdID + "/10000", Amount: 10000,
		}}})
		f.recallWaiting()
	}
	f.wantAccount(f.son, "9900.00", "0.00")
	f.pass(oneDay)
	if owed := f.clearDays(); owed != 0 {
		t.Errorf("%d fen are cleared a second time", owed)
	}
}

// TestRecoveryOfArchivedPayment: a recovery books no archived capture again, and rebuilds a lost late
// refund once.
func TestRecoveryOfArchivedPayment(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p := f.pay(f.newOrder(f.mother, "100.00"))
	l := p.Legs[0]
	f.age(440)
	refund := ledger.RefundFacts{RefundID: "r" + p.ID[1:] + "-1", HoldID: l.HoldID, Amount: 3000, State: "done"}
	rebuilds := map[federation.Region]*ledger.Rebuild{
		beijing: {Source: shanghai, Holds: []ledger.HoldFacts{{
			ID: l.HoldID, Visit: ledger.Visit{GrantID: l.GrantID}, Placed: 10000, End: "captured", Captured: 10000,
		}}},
		shanghai: {Source: beijing, Legs: []ledger.LegFacts{{
			ID: l.HoldID, Placed: 10000, Share: 10000, End: "captured", Captured: 10000,
		}}},
	}
	for _, at := range f.order {
		c := rebuilds[at]
		f.must(at, &ledger.Restored{})
		f.must(at, &ledger.BeginRecovery{Generation: 2, Epoch: 2})
		c.Generation, c.Refunds = 2, []ledger.RefundFacts{refund}
		f.must(at, c)
		if f.countKeys(at, p) > 0 {
			t.Fatalf("%s has rebuilt an archived record", at)
		}
		f.must(at, f.find(at, f.view(at).ListWaiting()[0]))
		f.must(at, c)
		n := f.regions[at].nodes[0]
		noError(t, n.l.Reset(n.txn)) // only a restarted node sees the parked deadlines
	}
	f.wantAccount(f.son, "9930.00", "0.00")
	f.wantRefund(refund.RefundID, "done 30.00; 110000 done 30.00")
}

// TestArchivedEntryIsNotPostedAgain: an archived credit is recognized and can be corrected.
func TestArchivedEntryIsNotPostedAgain(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	f.enter(beijing, "", f.entry("0012", ledger.EntryCredit, f.son, "50.00"))
	f.age(440)
	fix := f.entry("13", ledger.EntryCorrectDown, f.son, "5.00")
	fix.Corrects = "0012"
	c := &ledger.PostEntries{Entries: []ledger.Entry{f.entry("12", ledger.EntryCredit, f.son, "50.00"), fix}}
	c.By, c.Second = "li", "wang"
	f.refuses(beijing, c, code.WrongState)
	c.Drops, _ = f.view(beijing).EntryDrops()
	for _, key := range ledger.EntryKeys(&c.Entries[0]) {
		f.must(beijing, f.find(beijing, key))
	}
	if parts := f.must(beijing, c).Parts; !parts[0].Replay || parts[1].Refused != "" {
		t.Errorf("got %+v", parts)
	}
	f.wantAccount(f.son, "10045.00", "0.00")
}

// measure returns the bytes of each letter, without the evidence and the audit log, which have their own archives.
func (f *agingFed) measure(at federation.Region) (map[string]int, int) {
	sizes, sum := map[string]int{}, 0
	f.view(at).State.Scan(nil, nil, func(key, value []byte) bool {
		if !strings.Contains("eVoIWEQ", string(key[:1])) {
			sizes[string(key[:1])] += len(key) + len(value)
			sum += len(key) + len(value)
		}
		return true
	})
	return sizes, sum
}

// forgetEvidence keeps a long test fast.
func (f *agingFed) forgetEvidence() {
	for _, at := range f.order {
		for _, n := range f.regions[at].nodes {
			for _, letter := range []byte("eVI") {
				for _, key := range state.Keys(n.txn, []byte{letter}, "", 1<<20) {
					n.txn.Delete(state.Key(letter, key))
				}
			}
		}
	}
}

// TestStateStopsGrowing: with payments, refunds, top-ups and credits at a steady rate, the state grows by less
// than 5% between days 450 and 900.
func TestStateStopsGrowing(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	aunt := f.live("Aunt", shanghai, resident())
	wallet := f.grantsWith(f.son, aunt, virtual(1000))
	before := map[federation.Region]int{}
	for day := 1; day <= 900; day++ {
		p := f.pay(f.newOrder([]someone{f.mother, aunt}[day%2], "1.00"))
		if day%10 == 0 {
			f.refunds(p, "0.50")
			f.must(beijing, f.topUpCommand(wallet, 500))
			drops, _ := f.view(beijing).EntryDrops()
			credit := f.entry(fmt.Sprint(day), ledger.EntryCredit, f.son, "10.00")
			f.must(beijing, &ledger.PostEntries{Entries: []ledger.Entry{credit}, By: "li", Drops: drops})
			f.forgetEvidence()
		}
		f.pass(oneDay)
		if day%30 == 0 {
			f.clearDays()
		}
		f.archive()
		if day == 450 {
			_, before[beijing] = f.measure(beijing)
			_, before[shanghai] = f.measure(shanghai)
		}
	}
	for at, old := range before {
		sizes, sum := f.measure(at)
		if t.Logf("%s has grown from %d to %d bytes: %v", at, old, sum, sizes); sum*100 >= old*105 {
			t.Errorf("%s has grown by 5%% or more", at)
		}
	}
	first := true
	noError(t, f.view(beijing).Movements(f.number(beijing, f.son), func(m adapters.Movement) bool {
		first = m.Ref == adapters.RefOpening
		return false
	}))
	if !first {
		t.Error("the account has lost its opening balance")
	}
}
