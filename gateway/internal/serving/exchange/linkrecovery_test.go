package exchange_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func withThreeRegions(t *testing.T, act func(t *testing.T, w *restoretest.ThreeRegions)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{ListsPairs: true})
		if err != nil {
			t.Fatal(err)
		}
		act(t, restoretest.StartThreeRegions(t, f))
	})
}

func holdState(w *restoretest.ThreeRegions, home federation.Region, payment string) string {
	w.T.Helper()
	out := ""
	w.Must(w.Regions[home].ReadState(func(v ledger.View) error {
		h, err := v.Hold(regiontest.HoldOf(payment))
		if h != nil {
			out = h.State.String()
		}
		return err
	}))
	return out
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
func restoreBackup(w *restoretest.ThreeRegions, forgotten bool) lostHistory {
	w.T.Helper()
	var l lostHistory
	l.known, l.decided = w.PayAndHold(shanghai, w.Child), w.PayAndHold(shanghai, w.Child)
	passTime(time.Second)
	l.backup = w.Regions[beijing].Group.Backup()
	passTime(time.Second)
	w.ConfirmPayment(shanghai, l.decided)
	l.after, l.taken = w.PayAndHold(shanghai, w.Child), w.PayAndHold(shanghai, w.Child)
	w.ConfirmPayment(shanghai, l.taken)
	l.own = w.PayAndHold(beijing, w.Niece)
	passTime(2 * time.Second)
	for _, peer := range []federation.Region{shanghai, fuzhou} {
		if lane := (federation.Lane{From: peer, To: beijing}); forgotten {
			w.Bus.Trim(lane, len(w.Bus.Records(lane)))
		}
	}
	w.Must(w.Restore(w.T.Context(), beijing, l.backup))
	passTime(5 * time.Second)
	return l
}

// TestRestoredRegionIsStopped: a region that was restored and does not know it notices by what its peers have of it. It
// stops, says so, and agrees on nothing new; nothing that it sends is lost as a repeat.
func TestRestoredRegionIsStopped(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *restoretest.ThreeRegions) {
		restoreBackup(w, true)
		if l := w.LinkRecord(beijing, shanghai); !l.Differs() {
			t.Errorf("the link goes on: %+v", l)
		}
		if !w.HasAudit(beijing, "history_lost") || !w.HasAudit(beijing, "link_stopped") {
			t.Errorf("operators are not told: %q", w.Regions[beijing].Audits.List())
		}
		if p := w.PayVisit(beijing, w.Niece); p.Status == "held" {
			t.Errorf("a new hold is agreed: %+v", p)
		}
	})
}

// TestRestoredWithinRetention: what the bus still has is applied once more, so that only what the region had begun
// itself is lost.
func TestRestoredWithinRetention(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *restoretest.ThreeRegions) {
		l := restoreBackup(w, false)
		w.BeginNewEpochs()
		for at, want := range map[federation.Region]string{
			beijing:  fmt.Sprintf("leg %s %q %q", regiontest.HoldOf(l.own), "", "placed"),
			shanghai: fmt.Sprintf("hold %s %q %q", regiontest.HoldOf(l.own), "placed", ""),
		} {
			peer := shanghai
			if at == shanghai {
				peer = beijing
			}
			if got := w.Differences(at, peer); !slices.Equal(got, []string{want}) {
				t.Errorf("%s: got %q, want %q", at, got, want)
			}
		}
		if holdState(w, beijing, l.taken) != "captured" || holdState(w, beijing, l.decided) != "captured" {
			t.Error("what the bus had was not applied")
		}
	})
}

// TestNewEpochDropsNothing: what waits for a peer when the link begins anew arrives, in the new epoch.
func TestNewEpochDropsNothing(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *restoretest.ThreeRegions) {
		held := w.PayAndHold(shanghai, w.Child)
		w.Bus.Cut(federation.Lane{From: shanghai, To: beijing})
		w.ConfirmPayment(shanghai, held)
		passTime(2 * time.Second)
		if holdState(w, beijing, held) != hold.Placed.String() {
			t.Fatalf("it came through: %s", holdState(w, beijing, held))
		}
		backup := w.Regions[beijing].Group.Backup() // of this moment: nothing is lost
		w.Must(w.Restore(t.Context(), beijing, backup))
		w.Bus.Mend(federation.Lane{From: shanghai, To: beijing})
		w.BeginNewEpochs()
		if s := holdState(w, beijing, held); s != hold.Captured.String() {
			t.Errorf("what waited did not arrive: %s", s)
		}
		if l := w.LinkRecord(beijing, shanghai); l.IsRecovering() {
			t.Errorf("without a difference nobody need be asked: %+v", l.Recovery)
		}
	})
}
