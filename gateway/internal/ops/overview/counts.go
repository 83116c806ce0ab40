package overview

// This file reads figures from the node's own state. Payments are sorted by time there, so every node has last week's
// answer times, whoever led then, and a payment pays nothing for being counted.

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/search"
)

const (
	slotLength  = 5 * time.Minute
	slotsShown  = 36
	slotsOfHour = 12
	alarmsShown = 20
	slotMax     = 500    // payments that are read of one slot
	heldMax     = 20_000 // open payments and holds that are added up
)

// slot has the payments of slotLength, by the payer's region.
type slot struct {
	answers  map[string]mean
	declines map[string]map[code.Code]int
	payments int
	final    bool // it need not be read again
}

type mean struct{ sum, count int64 }

func (m mean) add(o mean) mean { return mean{m.sum + o.sum, m.count + o.count} }

func (m mean) value() int64 { return m.sum / max(m.count, 1) }

func (w *Watch) countState(now time.Time) Counts {
	var c Counts
	c.Err = w.Log.ReadStale(func(r consensus.Reader) error {
		v := w.Ledger.View(r)
		return errors.Join(c.addHeld(v), w.countWork(v, now, &c), w.countTraffic(v, now, &c))
	})
	return c
}

func (w *Watch) countWork(v ledger.View, now time.Time, c *Counts) error {
	countAct := func(*access.ActRecord) (admin.Words, *admin.ActSummary) {
		c.Acts++
		return admin.Words{}, nil
	}
	work, err := search.Judge{Self: w.Config.Region, Now: now}.ListWork(v, true, countAct)
	c.Open, c.Overdue, c.Alarms = work.Total, work.Overdue, work.Alarms
	for i := range work.Items {
		if work.Items[i].Kind == admin.KindAlarm && len(c.OldestAlarms) < alarmsShown {
			c.OldestAlarms = append(c.OldestAlarms, work.Items[i])
		}
	}
	return err
}

func (c *Counts) addHeld(v ledger.View) error {
	c.HeldHere, c.HeldAway = map[string]money.Amount{}, map[string]money.Amount{}
	seen := 0
	goOn := func() bool {
		seen++
		c.HeldCut = seen >= heldMax
		return !c.HeldCut
	}
	return v.VisitOpen(ledger.OpenVisitors{
		Payments: func(p *ledger.PaymentRecord) bool {
			for i := range p.Legs {
				if l := &p.Legs[i]; l.State == payment.LegPlaced {
					c.HeldAway[l.Region] += l.Amount
				}
			}
			return goOn()
		},
		Holds: func(h *ledger.HoldRecord) bool {
			if h.State == hold.Placed || h.State == hold.InDoubt {
				c.HeldHere[h.Origin] += h.Amount
			}
			return goOn()
		},
	})
}

func (w *Watch) countTraffic(v ledger.View, now time.Time, c *Counts) error {
	first, applied := now.Truncate(slotLength).Add(-(slotsShown-1)*slotLength), w.Log.Status().LastStamp
	slots, regions := map[int64]*slot{}, map[string]bool{}
	for i := range 2 * slotsShown {
		at := first.Add(time.Duration(i/2)*slotLength - time.Duration(i%2)*week)
		s := w.slots[at.Unix()]
		if s == nil || !s.final {
			var err error
			if s, err = w.readSlot(v, at); err != nil {
				return err
			}
			s.final = applied.Sub(at) > 2*slotLength // every hold has been answered or given up by then
		}
		slots[at.Unix()], c.Sampled = s, c.Sampled || s.payments == slotMax
		for region := range s.answers {
			regions[region] = true
		}
		for region := range s.declines {
			regions[region] = true
		}
	}
	w.slots, c.Traffic, c.CoreAway = slots, map[string]admin.Traffic{}, map[string]bool{}
	newest, before := slots[now.Truncate(slotLength).Unix()], slots[now.Add(-slotLength).Truncate(slotLength).Unix()]
	for region := range regions {
		c.Traffic[region] = w.sumSlots(region, first)
		const code = code.CoreUnavailable
		c.CoreAway[region] = newest.declines[region][code]+before.declines[region][code] > 0
	}
	return nil
}

func (w *Watch) readSlot(v ledger.View, at time.Time) (*slot, error) {
	s := &slot{answers: map[string]mean{}, declines: map[string]map[code.Code]int{}}
	key := func(t time.Time) []byte {
		return state.Key(state.KeyPayment, w.Vault.FirstIDAt("p-"+w.Config.Region, t))
	}
	return s, state.EachBetween(v.State, key(at), key(at.Add(slotLength)), s.addPayment)
}

func (s *slot) addPayment(p *ledger.PaymentRecord) bool {
	for _, d := range p.Declines {
		if s.declines[d.Region] == nil {
			s.declines[d.Region] = make(map[code.Code]int)
		}
		s.declines[d.Region][d.Code]++
	}
	// With several payers the record does not say who took how long.
	i := slices.IndexFunc(p.StateChanges, func(c ledger.StateChange) bool { return c.State != uint8(payment.Requested) })
	if len(p.Legs) == 1 && i >= 0 && p.StateChanges[i].At.After(p.Created) {
		region, took := p.Legs[0].Region, p.StateChanges[i].At.Sub(p.Created)
		s.answers[region] = s.answers[region].add(mean{max(took.Milliseconds(), 1), 1})
	}
	s.payments++
	return s.payments < slotMax
}

func (w *Watch) sumSlots(region string, first time.Time) admin.Traffic {
	var t admin.Traffic
	var hour, before mean
	declines := make(map[code.Code]int)
	for i := range slotsShown {
		at := first.Add(time.Duration(i) * slotLength)
		s, old := w.slots[at.Unix()], w.slots[at.Add(-week).Unix()].answers[region]
		t.Points = append(t.Points, admin.Point{At: at, AnswerMS: s.answers[region].value(), LastWeekMS: old.value()})
		if i >= slotsShown-slotsOfHour {
			hour, before = hour.add(s.answers[region]), before.add(old)
			for code, n := range s.declines[region] {
				declines[code] += n
			}
		}
	}
	t.AnswerMS, t.LastWeekMS = hour.value(), before.value()
	for _, code := range slices.Sorted(maps.Keys(declines)) {
		t.Declines = append(t.Declines, admin.Decline{
			Code: string(code), Words: say(code.MessageZH(), code.Message()), Count: declines[code],
		})
	}
	slices.SortStableFunc(t.Declines, func(a, b admin.Decline) int { return cmp.Compare(b.Count, a.Count) })
	return t
}
