package exchange_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

const openingBalance money.Amount = 900_000_00

// The kinds of accounts that a restored region can have.
const inBook, inPlainCore, inCoreWithNotes = "book", "core", "core with notes"

// inRecordedCore is a core system without optional calls, for which a test can respond.
const inRecordedCore = "recorded core"

// lostRegion is a federation in which Beijing is restored. Beijing has a Book, or a simulated core system.
type lostRegion struct {
	*threeRegions

	sim      *adaptertest.SimCore // nil with a Book
	rec      *recorder            // in front of sim, only with inRecordedCore
	son      regiontest.Person    // at home in Beijing, where the father pays
	toChild  string               // the father's grants
	toSon    string
	backup   consensustest.Backup
	restores uint64
	upgrade  func() // follows each restore, if it is set
	holdBack func() // keeps a region of withOlderRegion from upgrading again

	skipped atomic.Int64 // how far the clocks of runLostRegion have jumped, in nanoseconds
}

func withLostRegion(t *testing.T, core, tags bool, act func(w *lostRegion)) {
	t.Helper()
	runLostRegion(t, map[bool]string{false: inBook, true: inPlainCore}[core], tags, act)
}

func runLostRegion(t *testing.T, kind string, tags bool, act func(w *lostRegion)) {
	t.Helper()
	core := kind != inBook
	synctest.Test(t, func(t *testing.T) {
		w := &lostRegion{son: regiontest.NewResident(string(beijing), "王小刚", 5)}
		config := regiontest.Config{NoInboxes: core} // so that most stories run on both routes
		config.Clock = func() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }
		if core {
			w.sim = adaptertest.NewCoreWith(adaptertest.SimOptions{
				Clock: config.Clock, Claims: both, Notes: kind == inCoreWithNotes,
			})
			config.Cores = map[federation.Region]adapters.Core{beijing: w.sim}
		}
		if kind == inRecordedCore {
			w.rec = &recorder{Core: w.sim}
			config.Cores[beijing] = w.rec
		}
		f, err := regiontest.New(config)
		w.threeRegions = &threeRegions{
			Federation: f, t: t, father: regiontest.NewEmployee(string(beijing), "王建国", 1, openingBalance),
			aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, openingBalance),
			child: regiontest.NewResident(string(fuzhou), "王小明", 3), niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.must(err)
		f.Start(t)
		passTime(joining)
		w.addPeople()
		if tags {
			w.put(beijing, &ledger.NameHistory{ID: "history"})
		}
		act(w)
	})
}

// withBothLostRegions runs a story with each kind of accounts.
func withBothLostRegions(t *testing.T, act func(w *lostRegion)) {
	t.Helper()
	t.Parallel()
	for name, core := range map[string]bool{"book": false, "core": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withLostRegion(t, core, true, act)
		})
	}
}

func (w *lostRegion) addPeople() {
	ctx := w.t.Context()
	if w.sim == nil {
		w.must(w.Regions[beijing].OpenAccounts(ctx, w.father, w.son))
	} else {
		w.sim.AddPerson(corePersonOf(w.father),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: openingBalance.Fen()})
		w.sim.AddPerson(corePersonOf(w.son), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
	}
	w.must(w.Regions[shanghai].OpenAccounts(ctx, w.aunt))
	w.must(w.Regions[fuzhou].OpenAccounts(ctx, w.child, w.niece))
	passTime(time.Second)
	var first, second error
	w.toChild, first = w.Regions[beijing].MakeGrant(ctx, w.father, w.child)
	w.toSon, second = w.Regions[beijing].MakeGrant(ctx, w.father, w.son)
	w.must(errors.Join(first, second))
	w.createGrant(shanghai, w.aunt, w.niece)
	passTime(2 * time.Second)
}

func (w *lostRegion) put(at federation.Region, c state.Command) {
	w.t.Helper()
	out, err := w.Regions[at].Put(w.t.Context(), c)
	if err != nil || out.Code != "" {
		w.t.Fatalf("%T: %+v, %v", c, out, err)
	}
}

func (w *lostRegion) takeBackup() {
	passTime(2 * time.Second)
	w.backup = w.Regions[beijing].Group.Backup()
	passTime(time.Second)
}

func (w *lostRegion) restore() {
	w.t.Helper()
	passTime(2 * time.Second)
	w.must(w.Restore(w.t.Context(), beijing, w.backup.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	passTime(joining)
	if w.upgrade != nil {
		w.upgrade()
	}
}

func (w *lostRegion) begin() {
	w.t.Helper()
	w.restores++
	w.put(beijing, &ledger.BeginRecovery{Generation: w.restores, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
	passTime(30 * time.Second)
}

// beginUnheard begins a recovery in which a peer gets no queries. Only the dates of its heartbeats can then end the
// scan of its pair topic.
func (w *lostRegion) beginUnheard() {
	w.t.Helper()
	if w.begin(); w.sim != nil {
		passTime(federation.ClockSkewMax)
	}
}

func (w *lostRegion) finish() {
	w.t.Helper()
	w.put(beijing, &ledger.FinishRecovery{Generation: w.restores})
	passTime(2 * time.Second)
}

func (w *lostRegion) recoverFully() {
	w.t.Helper()
	w.restore()
	w.begin()
	w.finish()
	w.wantSettled()
}

func (w *lostRegion) wantSettled() {
	w.t.Helper()
	for _, peer := range []federation.Region{shanghai, fuzhou} {
		here, there := w.linkRecord(beijing, peer), w.linkRecord(peer, beijing)
		if here.IsRecovering() || there.IsRecovering() || there.NewEpoch != 0 {
			w.t.Fatalf("the link with %s waits: %q, %q\n%+v", peer, w.differences(beijing, peer),
				w.differences(peer, beijing), w.Regions[beijing].Ledger.InForce().History)
		}
	}
}

func (w *lostRegion) changeLanes(peer federation.Region, change func(federation.Lane)) {
	change(federation.Lane{From: beijing, To: peer})
	change(federation.Lane{From: peer, To: beijing})
}

// request makes an automatically confirmed payment, or repeats it.
func (w *lostRegion) request(at federation.Region, who regiontest.Person, id, amount string) (client.Payment, error) {
	f := w.Regions[at].PaymentRequest(who, "visit-"+id, amount)
	f.Confirm = client.ConfirmAuto
	key := regiontest.RequestKey(id)
	copy(key.Digest[16:], amount)
	p, _, err := w.Regions[at].Service.CreatePayment(w.t.Context(), key, f)
	return p, err
}

func (w *lostRegion) pay(at federation.Region, who regiontest.Person, id, amount string) string {
	w.t.Helper()
	p, err := w.request(at, who, id, amount)
	if err != nil || p.Status != client.PaymentCaptured || p.Captured != amount {
		w.t.Fatalf("%s: %+v, %v", id, p, err)
	}
	return p.PaymentID
}

func (w *lostRegion) refund(at federation.Region, payment, id string, amount money.Amount) (client.Refund, error) {
	r, _, err := w.Regions[at].Service.CreateRefund(w.t.Context(), regiontest.RequestKey(id), payment,
		client.RefundRequest{}, amount)
	return r, err
}

func (w *lostRegion) wantRefunded(at federation.Region, payment, id string, amount money.Amount) string {
	w.t.Helper()
	r, err := w.refund(at, payment, id, amount)
	if err != nil || r.Status != "done" {
		w.t.Fatalf("refund %s: %+v, %v", id, r, err)
	}
	return r.RefundID
}

func (w *lostRegion) wantCode(err error, code code.Code) {
	w.t.Helper()
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != code {
		w.t.Fatalf("got %v, want %s", err, code)
	}
}

func (w *lostRegion) wantStatus(payment, status string) {
	w.t.Helper()
	if p, err := w.Regions[beijing].Service.Payment(w.t.Context(), payment); err != nil || p.Status != status {
		w.t.Fatalf("%+v, %v; want %s", p, err, status)
	}
}

// wantSpent judges by the payer's account in a region.
func (w *lostRegion) wantSpent(at federation.Region, spent, held money.Amount) {
	w.t.Helper()
	var account adapters.Account
	if at == beijing && w.sim != nil {
		account = w.sim.Accounts()[0].Account
	} else {
		w.must(w.Regions[at].ReadState(func(v ledger.View) error {
			return v.Accounts(func(_ string, a adapters.Account, opening money.Amount) error {
				if opening > 0 {
					account = a
				}
				return nil
			})
		}))
	}
	if account.Balance != (openingBalance-spent).Fen() || account.Held != held.Fen() {
		w.t.Fatalf("%s: %+v; want %s spent and %s held", at, account, spent, held)
	}
}

func (w *lostRegion) wantAlarms(want ...string) {
	w.t.Helper()
	got := w.openAlarms()
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		w.t.Fatalf("alarms %q, want %q", got, want)
	}
}

func (w *lostRegion) wantDayAgrees() {
	w.t.Helper()
	r, day := w.Regions[beijing].Exchange.Reconciler(), date.Of(time.Now())
	found, err := r.CompareDay(w.t.Context(), shanghai, day)
	wantKinds(w.t, found, err)
	if w.sim != nil {
		found, err = r.CompareCore(w.t.Context(), day, nil)
		wantKinds(w.t, found, err)
	}
}

// TestRecoveredHomeKeepsWhatItPaid: holds, captures and refunds for another region's hospital come back, count
// in the payer's statement, and can be finished. Nobody has to do anything in the other regions.
func TestRecoveredHomeKeepsWhatItPaid(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		decided := w.payAndHold(shanghai, w.child)
		w.takeBackup()
		w.confirmPayment(shanghai, decided)
		taken, open := w.pay(shanghai, w.child, "taken", "300.00"), w.payAndHold(shanghai, w.child)
		w.wantRefunded(shanghai, taken, "first", 100_00)
		w.recoverFully()
		w.wantSpent(beijing, 210_00, 10_00)

		w.confirmPayment(shanghai, open)
		w.wantRefunded(shanghai, taken, "second", 200_00)
		w.pay(shanghai, w.child, "new", "1.00")
		w.wantSpent(beijing, 21_00, 0)
		today := date.Of(time.Now()).String()
		s, err := w.Regions[beijing].Service.Statement(w.t.Context(),
			client.StatementRequest{Person: w.father.Person, Role: "payer", From: today, To: today, Limit: 100})
		if err != nil || len(s.Entries) != 10 {
			w.t.Errorf("want four holds, four captures and two refunds: %+v, %v", s, err)
		}
		w.wantAlarms()
		w.wantDayAgrees()
		if !w.hasAuditLine(shanghai, "link_followed") {
			w.t.Error("the peer has not audited that it resumed the link")
		}
	})
}

// TestRetryAfterRecoveryTakesNothing: the origin has lost a payment and a refund that another region carried
// out.
func TestRetryAfterRecoveryTakesNothing(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		w.takeBackup()
		paid := w.pay(beijing, w.niece, "lost", "70.00")
		first := w.wantRefunded(beijing, paid, "first", 3_00)
		w.restore()
		_, err := w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
		w.begin()
		w.finish()
		w.wantSettled()
		w.wantAlarms()

		bill, err := w.Regions[beijing].Service.BillOfDay(w.t.Context(),
			ledger.DayQuery{List: ledger.ListBill, Platform: "test", Day: date.Of(time.Now())}, 10)
		if err != nil || len(bill.Items) != 2 {
			w.t.Errorf("the platform's bill should have the payment and the refund: %+v, %v", bill, err)
		}
		_, err = w.request(beijing, w.niece, "lost", "71.00")
		w.wantCode(err, code.Conflict)
		if again := w.pay(beijing, w.niece, "lost", "70.00"); again != paid {
			w.t.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		if again := w.wantRefunded(beijing, paid, "first", 3_00); again != first {
			w.t.Errorf("the retry made %s, and the original is %s", again, first)
		}
		if second := w.wantRefunded(beijing, paid, "second", 5_00); second == first {
			w.t.Errorf("%s is used twice", first)
		}
		w.wantSpent(shanghai, 62_00, 0)
		w.wantRefunded(beijing, paid, "third", 3_00)
		w.wantSpent(shanghai, 59_00, 0)
		w.wantDayAgrees()
	})
}

// TestRetryOfUntaggedPaymentNeedsOperators: the payments that a backup of an earlier release lacks have no tag.
func TestRetryOfUntaggedPaymentNeedsOperators(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, false, func(w *lostRegion) {
		w.takeBackup()
		w.pay(beijing, w.son, "local", "70.00")
		w.pay(beijing, w.niece, "remote", "80.00")
		w.recoverFully()
		_, err := w.request(beijing, w.son, "local", "70.00")
		w.wantCode(err, code.PossibleDuplicate)
		_, err = w.request(beijing, w.niece, "remote", "80.00")
		w.wantCode(err, code.PossibleDuplicate)
		w.pay(beijing, w.niece, "another visit", "80.00")
		w.wantSpent(beijing, 70_00, 0)
		w.wantSpent(shanghai, 160_00, 0)
	})
}

// TestGrantsAfterRecovery: a revoked grant stays revoked, and a lost one is no longer offered.
func TestGrantsAfterRecovery(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		ctx := w.t.Context()
		w.takeBackup()
		_, _, err := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.toChild)
		w.must(err)
		lost, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece)
		w.must(err)
		w.createGrant(shanghai, w.aunt, w.son)
		before, err := w.Regions[beijing].Service.Notices(ctx, "test", 0, 100)
		w.must(err)
		w.recoverFully()

		if g, failed := w.Regions[beijing].Service.Grant(ctx, w.toChild); failed != nil || g.Status != "revoked" {
			w.t.Errorf("%+v, %v", g, failed)
		}
		w.must(w.Regions[fuzhou].ReadState(func(v ledger.View) error {
			rec, failed := v.IndexRecord(lost)
			if failed == nil && !rec.Entry.Status.Final() {
				w.t.Errorf("the beneficiary's home still offers the lost grant: %+v", rec)
			}
			return failed
		}))
		w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			notices, failed := v.Notices("test", before.Notices[len(before.Notices)-1].Number, 1)
			if len(notices) == 0 || notices[0].Kind != ledger.NoticeRecovery {
				w.t.Errorf("a platform that has read the lost notices gets %+v", notices)
			}
			return failed
		}))
		w.pay(beijing, w.son, "after", "1.00")
	})
}

// TestSecondRecoveryInADayNeedsThePeersOperators: a member cannot restart a link as often as it likes.
func TestSecondRecoveryInADayNeedsThePeersOperators(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		w.takeBackup()
		w.pay(shanghai, w.child, "first", "10.00")
		w.recoverFully()
		w.pay(shanghai, w.child, "second", "20.00")
		w.restore()
		w.begin()
		for _, peer := range []federation.Region{shanghai, fuzhou} {
			w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
				s, err := v.Source(peer)
				if s.Waits != ledger.WaitsOperators {
					w.t.Errorf("%+v", s)
				}
				return err
			}))
			w.put(peer, &ledger.ResumeLink{
				Peer: beijing, Epoch: w.linkRecord(peer, beijing).NewEpoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch(),
			})
		}
		passTime(20 * time.Second)
		w.finish()
		w.wantSettled()
		w.wantSpent(beijing, 30_00, 0)
		w.wantAlarms()
	})
}

// TestVirtualLimitAfterRecovery: the core system keeps the limit under another reference than the backup.
func TestVirtualLimitAfterRecovery(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		ctx := w.t.Context()
		limited, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece, withLimit("1000.00"))
		w.must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{limited}})
		w.must(err)
		w.takeBackup()
		w.pay(shanghai, w.niece, "lost", "10.00")
		_, _, err = w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.toChild)
		w.must(err)
		_, err = w.Regions[beijing].MakeGrant(ctx, w.father, w.child, withLimit("500.00"))
		w.must(err)
		w.recoverFully()
		w.pay(shanghai, w.niece, "after", "25.00")
		passTime(5 * time.Second)
		if g, failed := w.Regions[beijing].Service.Grant(ctx, limited); failed != nil || g.LimitLeft != "965.00" {
			w.t.Errorf("%+v, %v", g, failed)
		}
		w.wantSpent(beijing, 35_00, 965_00)
		w.wantAlarms()
	})
}

// TestPaymentOfTwoPayersAfterRecovery: the first leg is local, and the second is at a peer. A core system knows
// the first. With a Book it is lost, and an alarm says so.
func TestPaymentOfTwoPayersAfterRecovery(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		ctx := w.t.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece, func(g *client.GrantRequest) {
			g.PerPaymentLimit = "30.00"
		})
		w.must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{first}})
		w.must(err)
		w.takeBackup()
		paid := w.pay(beijing, w.niece, "lost", "100.00")
		w.recoverFully()
		again, err := w.request(beijing, w.niece, "lost", "100.00")
		if err != nil || again.PaymentID != paid || again.Status != client.PaymentCaptured {
			w.t.Fatalf("%+v, %v", again, err)
		}
		w.wantSpent(shanghai, 70_00, 0)
		if w.sim == nil {
			w.wantAlarms("recovery_incomplete " + paid)
			return
		}
		w.wantAlarms()
		w.wantRefunded(beijing, paid, "all", 100_00)
		w.wantSpent(beijing, 0, 0)
		w.wantSpent(shanghai, 0, 0)
	})
}

// TestRefundIDWithAnotherAmountFails: an origin of an earlier release reuses a refund's number after its
// restore. The home must not report the new refund as done.
func TestRefundIDWithAnotherAmountFails(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, false, func(w *lostRegion) {
		paid := w.pay(beijing, w.niece, "paid", "10.00")
		w.takeBackup()
		w.wantRefunded(beijing, paid, "first", 3_00)
		w.must(w.Restore(w.t.Context(), beijing, w.backup))
		passTime(joining)
		w.beginNewEpochs()
		if r, err := w.refund(beijing, paid, "second", 5_00); err != nil || r.Status != "failed" {
			w.t.Errorf("%+v, %v", r, err)
		}
		w.wantSpent(shanghai, 7_00, 0)
	})
}

// TestForgottenHoldIsReleasedByForce: a call of the lost nodes reaches the core system after the recovery has
// read it. The daily comparison finds the hold, and two operators release it.
func TestForgottenHoldIsReleasedByForce(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		const late = "h-110000-late-1"
		w.takeBackup()
		w.recoverFully()
		_, err := w.sim.Hold(w.t.Context(), adapters.Call{Ref: late}, corePersonOf(w.father), 25_00, 0)
		w.must(err)
		w.wantDayAgrees()
		w.wantAlarms("hold_forgotten " + late)
		w.put(beijing, &ledger.ForceRelease{HoldID: late, Operator: "li", Second: "wang", Reason: "nobody decides"})
		passTime(time.Second)
		w.wantSpent(beijing, 0, 0)
		w.wantAlarms()
	})
}

func (w *lostRegion) hasAuditLine(at federation.Region, event string) bool {
	found := false
	w.must(w.Regions[at].ReadState(func(v ledger.View) error {
		v.State.Scan([]byte{state.KeyAudit}, []byte{state.KeyAudit + 1}, func(_, value []byte) bool {
			found = strings.Contains(string(value), event)
			return !found
		})
		return nil
	}))
	return found
}

func (w *lostRegion) openAlarms() []string {
	var got []string
	w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			got = append(got, a.What+" "+a.ID)
			return true
		})
		return nil
	}))
	return got
}
