package exchange_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// threeRegions are the pilot regions, all of them running. Beijing is the one that will be restored.
type threeRegions struct {
	*regiontest.Federation

	t      *testing.T
	father regiontest.Person // pays, at home in Beijing
	aunt   regiontest.Person // pays, at home in Shanghai
	child  regiontest.Person // at home in Fuzhou; Beijing's payer pays
	niece  regiontest.Person // at home in Fuzhou; Shanghai's payer pays
	visits int
}

func withThreeRegions(t *testing.T, act func(t *testing.T, w *threeRegions)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{NoInboxes: true})
		if err != nil {
			t.Fatal(err)
		}
		act(t, startThreeRegions(t, f))
	})
}

// startThreeRegions starts the three regions, with people, accounts and a grant in Beijing and in Shanghai.
func startThreeRegions(t *testing.T, f *regiontest.Federation) *threeRegions {
	t.Helper()
	f.Start(t)
	w := &threeRegions{
		Federation: f, t: t,
		father: regiontest.NewEmployee(string(beijing), "王建国", 1, 900_000_00),
		aunt:   regiontest.NewEmployee(string(shanghai), "李美华", 2, 900_000_00),
		child:  regiontest.NewResident(string(fuzhou), "王小明", 3), niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
	}
	passTime(joining)
	w.must(f.Regions[beijing].OpenAccounts(t.Context(), w.father))
	w.must(f.Regions[shanghai].OpenAccounts(t.Context(), w.aunt))
	w.must(f.Regions[fuzhou].OpenAccounts(t.Context(), w.child, w.niece))
	passTime(time.Second)
	w.createGrant(beijing, w.father, w.child)
	w.createGrant(shanghai, w.aunt, w.niece)
	passTime(2 * time.Second)
	return w
}

func (w *threeRegions) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *threeRegions) createGrant(home federation.Region, payer, beneficiary regiontest.Person) {
	w.t.Helper()
	_, err := w.Regions[home].MakeGrant(w.t.Context(), payer, beneficiary)
	w.must(err)
}

// payVisit asks for 10.00 at a region; it is held, or declined with a reason.
func (w *threeRegions) payVisit(at federation.Region, who regiontest.Person) client.Payment {
	w.t.Helper()
	w.visits++
	p, err := w.Regions[at].MakePayment(w.t.Context(), who, fmt.Sprint("visit-", w.visits), "10.00")
	w.must(err)
	return p
}

func (w *threeRegions) payAndHold(at federation.Region, who regiontest.Person) string {
	w.t.Helper()
	p := w.payVisit(at, who)
	if p.Status != "held" || len(p.Legs) != 1 {
		w.t.Fatalf("%+v", p)
	}
	return p.PaymentID
}

func (w *threeRegions) confirmPayment(at federation.Region, payment string) client.Payment {
	w.t.Helper()
	p, _, err := w.Regions[at].Service.Confirm(w.t.Context(), regiontest.RequestKey("c-"+payment), payment, nil,
		5*time.Second)
	w.must(err)
	return p
}

func holdOf(payment string) string { return "h" + strings.TrimPrefix(payment, "p") + "-1" }

func (w *threeRegions) holdState(home federation.Region, payment string) string {
	w.t.Helper()
	out := ""
	w.must(w.Regions[home].ReadState(func(v ledger.View) error {
		h, err := v.Hold(holdOf(payment))
		if h != nil {
			out = h.State.String()
		}
		return err
	}))
	return out
}

func (w *threeRegions) linkRecord(at, peer federation.Region) ledger.LinkRecord {
	w.t.Helper()
	var l ledger.LinkRecord
	w.must(w.Regions[at].ReadState(func(v ledger.View) error {
		var err error
		l, err = v.Link(peer)
		return err
	}))
	return l
}

// differences are what a region names of a peer: kind, id, here, there.
func (w *threeRegions) differences(at, peer federation.Region) []string {
	w.t.Helper()
	out := []string{}
	w.must(w.Regions[at].ReadState(func(v ledger.View) error {
		return v.Differences(peer, func(d *ledger.Difference) bool {
			out = append(out, fmt.Sprintf("%s %s %q %q", d.Kind, d.ID, d.Here, d.There))
			return true
		})
	}))
	slices.Sort(out)
	return out
}

func (w *threeRegions) hasAudit(at federation.Region, what string) bool {
	return slices.ContainsFunc(w.Regions[at].Audits.List(), func(s string) bool { return strings.Contains(s, what) })
}

// beginNewEpochs begins a new epoch between Beijing, which was restored, and its peers, as the operators of both sides
// do.
func (w *threeRegions) beginNewEpochs() {
	w.t.Helper()
	for _, peer := range []federation.Region{shanghai, fuzhou} {
		r := w.Regions[beijing]
		_, err := r.Put(w.t.Context(), &ledger.BeginEpoch{Peer: peer, Epoch: r.Exchange.NewEpoch()})
		w.must(err)
		passTime(3 * time.Second)
		told := w.linkRecord(peer, beijing).NewEpoch
		if told == 0 {
			w.t.Fatalf("%s has not heard of the new epoch", peer)
		}
		other := w.Regions[peer]
		_, err = other.Put(w.t.Context(), &ledger.ResumeLink{Peer: beijing, Epoch: told, OwnEpoch: other.Exchange.NewEpoch()})
		w.must(err)
	}
	passTime(10 * time.Second)
}

// lostHistory is what happened before the backup of Beijing and after it.
type lostHistory struct {
	backup  consensustest.Backup
	known   string // held before the backup
	decided string // held before it, captured after
	after   string // held after it
	taken   string // captured after it
	own     string // asked for at Beijing after it, held in Shanghai
}

// restoreBackup restores Beijing from a backup after it has worked on for a while. If forgotten is set, the bus has
// lost the messages of that time too.
func (w *threeRegions) restoreBackup(forgotten bool) lostHistory {
	w.t.Helper()
	var l lostHistory
	l.known, l.decided = w.payAndHold(shanghai, w.child), w.payAndHold(shanghai, w.child)
	passTime(time.Second)
	l.backup = w.Regions[beijing].Group.Backup()
	passTime(time.Second)
	w.confirmPayment(shanghai, l.decided)
	l.after, l.taken = w.payAndHold(shanghai, w.child), w.payAndHold(shanghai, w.child)
	w.confirmPayment(shanghai, l.taken)
	l.own = w.payAndHold(beijing, w.niece)
	passTime(2 * time.Second)
	for _, peer := range []federation.Region{shanghai, fuzhou} {
		if lane := (federation.Lane{From: peer, To: beijing}); forgotten {
			w.Bus.Trim(lane, len(w.Bus.Records(lane)))
		}
	}
	w.must(w.Restore(w.t.Context(), beijing, l.backup))
	passTime(5 * time.Second)
	return l
}

// TestRestoredRegionIsStopped: a region that was restored and does not know it notices by what its peers have of it. It
// stops, says so, and agrees on nothing new; nothing that it sends is lost as a repeat.
func TestRestoredRegionIsStopped(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *threeRegions) {
		w.restoreBackup(true)
		if l := w.linkRecord(beijing, shanghai); !l.Differs() {
			t.Errorf("the link goes on: %+v", l)
		}
		if !w.hasAudit(beijing, "history_lost") || !w.hasAudit(beijing, "link_stopped") {
			t.Errorf("operators are not told: %q", w.Regions[beijing].Audits.List())
		}
		if p := w.payVisit(beijing, w.niece); p.Status == "held" {
			t.Errorf("a new hold is agreed: %+v", p)
		}
	})
}

// TestRestoredWithinRetention: what the bus still has is applied once more, so that only what the region had begun
// itself is lost.
func TestRestoredWithinRetention(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *threeRegions) {
		l := w.restoreBackup(false)
		w.beginNewEpochs()
		for at, want := range map[federation.Region]string{
			beijing:  fmt.Sprintf("leg %s %q %q", holdOf(l.own), "", "placed"),
			shanghai: fmt.Sprintf("hold %s %q %q", holdOf(l.own), "placed", ""),
		} {
			peer := shanghai
			if at == shanghai {
				peer = beijing
			}
			if got := w.differences(at, peer); !slices.Equal(got, []string{want}) {
				t.Errorf("%s: got %q, want %q", at, got, want)
			}
		}
		if w.holdState(beijing, l.taken) != "captured" || w.holdState(beijing, l.decided) != "captured" {
			t.Error("what the bus had was not applied")
		}
	})
}

// TestNewEpochDropsNothing: what waits for a peer when the link begins anew arrives, in the new epoch.
func TestNewEpochDropsNothing(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *threeRegions) {
		held := w.payAndHold(shanghai, w.child)
		w.Bus.Cut(federation.Lane{From: shanghai, To: beijing})
		w.confirmPayment(shanghai, held)
		passTime(2 * time.Second)
		if w.holdState(beijing, held) != hold.Placed.String() {
			t.Fatalf("it came through: %s", w.holdState(beijing, held))
		}
		backup := w.Regions[beijing].Group.Backup() // of this moment: nothing is lost
		w.must(w.Restore(t.Context(), beijing, backup))
		w.Bus.Mend(federation.Lane{From: shanghai, To: beijing})
		w.beginNewEpochs()
		if s := w.holdState(beijing, held); s != hold.Captured.String() {
			t.Errorf("what waited did not arrive: %s", s)
		}
		if l := w.linkRecord(beijing, shanghai); l.IsRecovering() {
			t.Errorf("without a difference nobody need be asked: %+v", l.Recovery)
		}
	})
}
