package service_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestQuoteBlamesNoPeerForTheKeys: the keys still work for the look-up, but not for the query to the payer.
func TestQuoteBlamesNoPeerForTheKeys(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		payer := regiontest.NewEmployee(string(beijing), "吴长辈", 1, 500_000)
		child := regiontest.NewResident(string(shanghai), "吴小天", 2)
		w.openAccounts(payer, child)
		w.makeGrant(payer, child)
		letPass(2 * time.Second)
		w.sh.Exchange.HadKeyOutage = func(time.Duration) bool { return true }
		quoted, err := w.sh.Service.Quote(t.Context(), w.sh.PaymentRequest(child, "v", "50.00"))
		if codeOf(err) != code.NoLeader {
			t.Errorf("the quote is %s with %+v: %v", quoted.Status, quoted.Declines, err)
		}
	})
}

// TestLookUpDuringKeyTrouble: a node whose own keys have stalled does not blame the peer for a missing answer.
func TestLookUpDuringKeyTrouble(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, _ := w.newFamily()
		letPass(2 * time.Second)
		w.sh.Exchange.HadKeyTrouble = func(within time.Duration) bool { return within > 0 }
		w.Bus.Cut(federation.Lane{From: fuzhou, To: shanghai})
		_, err := w.sh.MakePayment(t.Context(), grandson, "v", "1.00")
		wantRefusal(t, err, code.NoLeader)
	})
}

// TestStatementDuringKeyTrouble: a statement blames no peer either.
func TestStatementDuringKeyTrouble(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		for _, payer := range payers {
			w.makeGrant(payer, grandson)
		}
		w.makePayment(w.sh, grandson, "10.00")
		letPass(2 * time.Second)
		w.fz.Exchange.HadKeyTrouble = func(time.Duration) bool { return true }
		w.Bus.Cut(federation.Lane{From: beijing, To: fuzhou})
		_, err := w.askStatement(grandson, client.RoleBeneficiary)
		wantRefusal(t, err, code.NoLeader)
	})
}

// TestKeyTroubleSkipsNoPayer: holds that time out while this node's keys stall do not mark the peer as silent.
// Otherwise later payments would report its core system as unavailable, and would charge the second payer.
func TestKeyTroubleSkipsNoPayer(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		patients := w.addPatients(60, false, shanghai, beijing)
		letPass(2 * time.Second)
		var stalled atomic.Bool
		w.fz.Exchange.HadKeyTrouble = func(time.Duration) bool { return stalled.Load() }
		payAll := func(visit string, check func(client.Decline) bool) {
			var all sync.WaitGroup
			for _, patient := range patients {
				all.Go(func() {
					p, _ := w.fz.MakePayment(w.t.Context(), patient, visit+patient.IDNumber[10:], "1.00")
					if len(p.Declines) > 0 && !check(p.Declines[0]) {
						w.t.Errorf("%s the stall: %+v", visit, p.Declines[0])
					}
				})
			}
			all.Wait()
		}
		var timeouts atomic.Int32
		stalled.Store(true)
		w.core.Delay.Store(int64(4 * time.Second)) // Shanghai acknowledges the requests, and Fuzhou reads no response.
		payAll("during", func(d client.Decline) bool {
			timeouts.Add(1)
			return strings.Contains(d.Message, "either region")
		})
		stalled.Store(false)
		w.core.Delay.Store(0)
		payAll("after", func(client.Decline) bool { return false })
		if timeouts.Load() < 8 {
			w.t.Errorf("only %d holds have timed out", timeouts.Load())
		}
	})
}
