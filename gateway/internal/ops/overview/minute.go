package overview

// This file reads the payments and the bill rows of one minute.

import (
	"math"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
)

// noActiveGrant is the reason of a decline for which no payer could be asked.
const noActiveGrant code.Code = client.ReasonNoActiveGrant

// minute is what is kept of a minute for a week. Its size does not depend on the number of payments.
type minute struct {
	outcomes admin.Outcomes
	latency  histogram
}

func (m *minute) add(o *minute) {
	addOutcomes(&m.outcomes, o.outcomes)
	for i, n := range &o.latency {
		m.latency[i] += n
	}
}

func addOutcomes(to *admin.Outcomes, o admin.Outcomes) {
	to.Approved, to.Declined = to.Approved+o.Approved, to.Declined+o.Declined
	to.Rejected, to.Failed = to.Rejected+o.Rejected, to.Failed+o.Failed
}

// histogram counts durations in four buckets for each doubling, from 1 ms to 65 s. The last bucket has all longer ones.
type histogram [16*bucketsPerDoubling + 1]uint32

const bucketsPerDoubling = 4

func (h *histogram) observe(took time.Duration) {
	ms := max(float64(took)/float64(time.Millisecond), 1)
	h[min(int(math.Ceil(bucketsPerDoubling*math.Log2(ms))), len(h)-1)]++
}

// findPercentile returns the upper bound of a percentile in milliseconds, or 0 if the histogram is empty.
func (h *histogram) findPercentile(percent int64) int64 {
	var total, seen int64
	for _, n := range h {
		total += int64(n)
	}
	for i, n := range h {
		if seen += int64(n); n > 0 && 100*seen >= percent*total {
			return int64(math.Ceil(math.Exp2(float64(i) / bucketsPerDoubling)))
		}
	}
	return 0
}

func (h *histogram) describe() admin.Latency {
	return admin.Latency{P50MS: h.findPercentile(50), P90MS: h.findPercentile(90), P99MS: h.findPercentile(99)}
}

// billSum adds up rows of the daily bills.
type billSum struct {
	payments, refunds int
	paid, refunded    money.Amount
}

func (s billSum) add(o billSum) billSum {
	return billSum{s.payments + o.payments, s.refunds + o.refunds, s.paid + o.paid, s.refunded + o.refunded}
}

// reason is why a request did not succeed.
type reason struct {
	outcome string
	code    code.Code
}

// dayTotals has the figures that are kept only for today.
type dayTotals struct {
	bill         billSum
	institutions map[string]billSum // only designated institutions can take payments, which limits the map
	reasons      map[reason]int
}

func newDayTotals() dayTotals {
	return dayTotals{institutions: map[string]billSum{}, reasons: map[reason]int{}}
}

func (t *dayTotals) add(o *dayTotals) {
	t.bill = t.bill.add(o.bill)
	for institution, sum := range o.institutions {
		t.institutions[institution] = t.institutions[institution].add(sum)
	}
	for why, n := range o.reasons {
		t.reasons[why] += n
	}
}

// reading is everything that was read of one minute.
type reading struct {
	minute  minute
	totals  dayTotals
	slot    *slot
	waiting bool // a payment has no result yet
}

// reader reads minutes from one view of the state.
type reader struct {
	ledger.View

	region    string
	vault     *vault.Vault
	platforms []string
	reads     int // records and scans so far
}

// listBilledPlatforms lists the platforms that have a bill, including those whose keys were revoked.
func listBilledPlatforms(v ledger.View) []string {
	const list = string(ledger.ListBill)
	var platforms []string
	for after := ""; ; {
		keys := state.Keys(v.State, state.Key(state.KeyDayList, list), after, 1)
		if len(keys) == 0 {
			return platforms
		}
		platform := state.SplitKey([]byte(keys[0][len(list):]))[0]
		platforms, after = append(platforms, platform), list+state.JoinKey(platform)+"\xff" // a time follows the name
	}
}

func (r *reader) readMinute(at time.Time, withBills bool) (*reading, error) {
	got, end := &reading{totals: newDayTotals(), slot: newSlot()}, at.Add(time.Minute)
	key := func(t time.Time) []byte { return state.Key(state.KeyPayment, r.vault.FirstIDAt("p-"+r.region, t)) }
	r.reads++
	err := state.EachBetween(r.State, key(at), key(end), func(p *ledger.PaymentRecord) bool {
		r.reads++
		got.addPayment(p)
		return true
	})
	// No ID sorts before this one, so the query begins with the first row of the minute.
	q := ledger.DayQuery{List: ledger.ListBill, Day: date.Of(at), After: ledger.DayEntry{At: at, ID: "\x00"}}
	for i := 0; withBills && err == nil && i < len(r.platforms); i++ {
		q.Platform = r.platforms[i]
		r.reads++
		err = r.DayEntries(q, func(e *ledger.DayEntry) bool {
			if !e.At.Before(end) {
				return false
			}
			r.reads++
			got.addBillRow(e)
			return true
		})
	}
	return got, err
}

func (g *reading) addBillRow(e *ledger.DayEntry) {
	row := billSum{payments: 1, paid: e.Captured}
	if e.Refunded > 0 {
		row = billSum{refunds: 1, refunded: e.Refunded}
	}
	g.totals.bill = g.totals.bill.add(row)
	g.totals.institutions[e.Institution] = g.totals.institutions[e.Institution].add(row)
}

// addPayment counts a payment by its first result, which a later confirmation, cancellation or refund does not change.
func (g *reading) addPayment(p *ledger.PaymentRecord) {
	for _, d := range p.Declines {
		g.slot.addDeclines(d.Region, d.Code, 1)
	}
	i := slices.IndexFunc(p.StateChanges, func(c ledger.StateChange) bool { return c.State != uint8(payment.Requested) })
	if i < 0 && p.State == payment.Requested {
		g.waiting = true
		return
	}
	first := p.State // payments of the oldest format have no list of changes
	if i >= 0 {
		first = payment.State(p.StateChanges[i].State)
		took := p.StateChanges[i].At.Sub(p.Created)
		g.minute.latency.observe(took)
		g.slot.addResponses(p, took)
	}
	switch why := findReason(p, first); why.outcome {
	case admin.OutcomeFailed:
		g.minute.outcomes.Failed++
		g.totals.reasons[why]++
	case admin.OutcomeDeclined:
		g.minute.outcomes.Declined++
		g.totals.reasons[why]++
	default:
		g.minute.outcomes.Approved++
	}
}

// findReason returns the zero reason for an approved payment. As in gongji_payments_total, a payment has failed if
// money is missing because a payer could not be asked, even if another payer gave a part.
func findReason(p *ledger.PaymentRecord, first payment.State) reason {
	held := first == payment.Held || first == payment.Capturing || first == payment.Captured
	away := slices.IndexFunc(p.Declines, func(d payment.Decline) bool {
		return d.Code == code.RegionUnreachable || d.Code == code.CoreUnavailable
	})
	switch {
	case !held && wasCompleted(p): // its legs and declines are now those of the later attempt
		return reason{admin.OutcomeDeclined, completedLater}
	case away >= 0 && (!held || p.Held < p.Amount):
		return reason{admin.OutcomeFailed, p.Declines[away].Code}
	case held:
		return reason{}
	case len(p.Declines) == 0 && len(p.Legs) > 0: // it expired before the payer's region responded
		return reason{admin.OutcomeFailed, code.RegionUnreachable}
	}
	why := reason{admin.OutcomeDeclined, noActiveGrant}
	for _, d := range p.Declines {
		usable := d.Code != code.GrantNotActive && d.Code != code.NotFound
		if usable && (why.code == noActiveGrant || why.code == code.OwnAccountFirst) {
			why.code = limitCode(d.Code)
		}
	}
	return why
}

// wasCompleted reports whether a declined emergency payment was requested again.
func wasCompleted(p *ledger.PaymentRecord) bool {
	i := slices.IndexFunc(p.StateChanges, func(c ledger.StateChange) bool { return c.State == uint8(payment.Declined) })
	return i >= 0 && i < len(p.StateChanges)-1
}

// completedLater replaces the reason of a decline that a later attempt has overwritten.
const completedLater code.Code = "completed_later"

// otherCode stands for internal errors, and for the codes of newer versions.
const otherCode code.Code = "other"

// limitCode keeps codes that a peer has made up from growing a map.
func limitCode(c code.Code) code.Code {
	if c.Valid() {
		return c
	}
	return otherCode
}
