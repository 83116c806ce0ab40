package overview

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestTrafficMemoryStaysBoundedOverWeeks checks the numbers in docs/limits.md.
func TestTrafficMemoryStaysBoundedOverWeeks(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	w := New(Deps{Now: func() time.Time { return now }})
	h := &w.history
	for i := range 16 * 24 * 60 {
		if now = now.Add(time.Minute); i%60 == 0 {
			h.now = now
			h.dropOutdated(&ledger.History{}, true)
		}
		got := &reading{totals: newDayTotals(), slot: newSlot()}
		got.addBillRow(&ledger.DayEntry{Institution: now.String(), Captured: 1})
		h.keep(now, got)
		if i%5 == 0 { // every new minute costs a pass over the week
			w.CountRejection(code.Code(now.String()))
		}
	}
	h.now = now
	h.dropOutdated(&ledger.History{}, true)
	const overhead = 96 // the four outcomes, the allocator's rounding and the entry of the map
	if n, size := len(h.minutes), binary.Size(histogram{})+overhead; n > 10_261 || n < 7*24*60 || n*size > 4<<20 {
		t.Errorf("%d minutes of %d bytes are kept", n, size)
	}
	if len(h.slots) > 2*slotsShown || len(h.totals.institutions) > 24*60 {
		t.Errorf("%d slots and %d institutions are kept", len(h.slots), len(h.totals.institutions))
	}
	r := w.copyRejections(true)
	if len(r.Minutes) > 7*24*12+1 || len(r.Codes) != 1 {
		t.Errorf("the rejections have %d minutes and the codes %v", len(r.Minutes), r.Codes)
	}
	for i := range int64(7 * 24 * 60) {
		r.Minutes[now.Unix()-60*i] = [2]int{9_999_999, 9_999_999}
	}
	if data, err := json.Marshal(r); err != nil || len(data) > rejectionsMax/2 {
		t.Errorf("a full week of rejections takes %d bytes: %v", len(data), err)
	}
}

// TestCountingResumesAfterItsLimitAndAfterARestore: totals that are too low say so, and no minute is counted twice.
func TestCountingResumesAfterItsLimitAndAfterARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{Codes: []federation.Region{regiontest.Beijing}})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		time.Sleep(time.Second)
		r := f.Regions[regiontest.Beijing]
		payer, child := regiontest.NewEmployee("110000", "郑一", 1, 1_000_000), regiontest.NewResident("110000", "郑二", 2)
		opened := r.OpenAccounts(t.Context(), payer, child)
		if _, err = r.MakeGrant(t.Context(), payer, child); errors.Join(opened, err) != nil {
			t.Fatal(opened, err)
		}
		for i := range 5 {
			confirm := func(q *client.PaymentRequest) { q.Confirm = client.ConfirmAuto }
			if _, err = r.MakePayment(t.Context(), child, fmt.Sprint("v-", i), "1.00", confirm); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		h := history{now: time.Now(), stamp: r.Log.Status().LastStamp}
		for _, restore := range []ledger.History{{}, {Generation: 1, LostFrom: h.now, Began: h.now}} {
			h.dropOutdated(&restore, true)
			var today admin.Today
			for round := 0; round == 0 || h.behind; round++ {
				err = r.ReadState(func(v ledger.View) error {
					return h.readMinutes(&reader{v, "110000", r.Vault, listBilledPlatforms(v), readsMax - 20})
				})
				if today, _ = h.sumToday(); err != nil || round == 0 && !today.Counting || round > 1000 {
					t.Fatalf("round %d has %+v: %v", round, today, err)
				}
			}
			if today.Counting || today.Paid != "5.00" || today.Requests.Approved != 5 ||
				today.Incomplete != (restore.Generation > 0) {
				t.Errorf("generation %d has %+v", restore.Generation, today)
			}
		}
	})
}

func TestPercentilesAreAtMostOneBucketTooHigh(t *testing.T) {
	t.Parallel()
	var h histogram
	for ms := range 1000 {
		h.observe(time.Duration(ms+1) * time.Millisecond)
	}
	for _, percent := range []int64{1, 50, 90, 99} {
		if got, exact := h.findPercentile(percent), 10*percent; got < exact || float64(got) > math.Ceil(1.19*float64(exact)) {
			t.Errorf("percentile %d is %d ms, want %d ms", percent, got, exact)
		}
	}
	h.observe(-time.Second)
	if h.observe(time.Hour); h.findPercentile(100) != 65_536 {
		t.Errorf("the longest duration is %d ms", h.findPercentile(100))
	}
}

func TestCompletedEmergencyPaymentIsNoOutage(t *testing.T) {
	t.Parallel()
	p := &ledger.PaymentRecord{Payment: payment.Payment{Amount: 9, Held: 9, Legs: make([]payment.Leg, 1)}}
	for _, s := range []payment.State{payment.Declined, payment.Requested, payment.Captured} {
		p.StateChanges = append(p.StateChanges, ledger.StateChange{State: uint8(s)})
	}
	if got := findReason(p, payment.Declined); got != (reason{admin.OutcomeDeclined, completedLater}) {
		t.Errorf("the reason is %v", got)
	}
}

func TestInsufficientBalanceIsNotBlamedOnTheAccountAlone(t *testing.T) {
	t.Parallel()
	got := explainCode(code.BalanceInsufficient)
	if !strings.Contains(got.EN, "wallet") || !strings.Contains(got.ZH, "钱包") {
		t.Errorf("an empty wallet is explained as %v", got)
	}
}

func TestPaymentFailsIfMoneyIsMissingBecauseOfAnOutage(t *testing.T) {
	t.Parallel()
	away, poor := payment.Decline{Code: code.RegionUnreachable}, payment.Decline{Code: code.BalanceInsufficient}
	failed := reason{admin.OutcomeFailed, code.RegionUnreachable}
	for name, c := range map[string]struct {
		first payment.State
		p     payment.Payment
		want  reason
	}{
		"another payer gave all":    {payment.Held, payment.Payment{Held: 9, Declines: []payment.Decline{away}}, reason{}},
		"another payer gave a part": {payment.Held, payment.Payment{Held: 5, Declines: []payment.Decline{away}}, failed},
		"nobody gave":               {payment.Releasing, payment.Payment{Declines: []payment.Decline{poor, away}}, failed},
		"expired while asking":      {payment.Releasing, payment.Payment{Legs: make([]payment.Leg, 1)}, failed},
		"no money": {
			payment.Declined,
			payment.Payment{Declines: []payment.Decline{{Code: code.GrantNotActive}, poor}},
			reason{admin.OutcomeDeclined, code.BalanceInsufficient},
		},
	} {
		c.p.Amount = 9
		if got := findReason(&ledger.PaymentRecord{Payment: c.p}, c.first); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
