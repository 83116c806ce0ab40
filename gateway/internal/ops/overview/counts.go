package overview

// This file reads the open work and the held money from the node's own state, and sums the traffic with each peer.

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
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/support/lists"
)

const (
	slotLength    = 5 * time.Minute
	slotsShown    = 36
	slotsOfHour   = 12
	alarmsShown   = 20
	requestsShown = 100
	heldMax       = 20_000 // open payments and holds that are added up
)

// slot has the payments of slotLength, by the payer's region.
type slot struct {
	answers  map[string]mean
	declines map[string]map[code.Code]int
	newest   map[string]Response
	minutes  uint8 // has the minuteBit of each final minute that was added
}

func newSlot() *slot {
	return &slot{answers: map[string]mean{}, declines: map[string]map[code.Code]int{}, newest: map[string]Response{}}
}

func minuteBit(at time.Time) uint8 { return 1 << (at.Sub(at.Truncate(slotLength)) / time.Minute) }

// has reports whether a minute was added. The slot may be nil.
func (s *slot) has(at time.Time) bool { return s != nil && s.minutes&minuteBit(at) != 0 }

// add adds another slot, which may be nil.
func (s *slot) add(o *slot) {
	if o == nil {
		return
	}
	for region, m := range o.answers {
		s.answers[region] = s.answers[region].add(m)
	}
	for region, r := range o.newest {
		s.noteResponse(region, r)
	}
	for region, declines := range o.declines {
		for why, n := range declines {
			s.addDeclines(region, why, n)
		}
	}
}

func (s *slot) addDeclines(region string, why code.Code, n int) {
	if s.declines[region] == nil {
		s.declines[region] = make(map[code.Code]int)
	}
	s.declines[region][why] += n
}

type mean struct{ sum, count int64 }

func (m mean) add(o mean) mean { return mean{m.sum + o.sum, m.count + o.count} }

func (m mean) value() int64 { return m.sum / max(m.count, 1) }

func (w *Watch) countState(now time.Time) Counts {
	var c Counts
	c.Err = w.Log.ReadStale(func(r consensus.Reader) error {
		v := w.Ledger.View(r)
		return errors.Join(c.addHeld(v), w.countWork(v, now, &c))
	})
	return c
}

func (w *Watch) countWork(v ledger.View, now time.Time, c *Counts) error {
	countAct := func(a *access.ActRecord) (admin.Words, *admin.ActSummary) {
		if c.Acts++; c.Acts <= requestsShown {
			c.Requested = append(c.Requested, a.Act.Target)
		}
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

// countPeers adds the response times and declines of each peer.
func (h *history) countPeers(c *Counts) {
	slots := maps.Clone(h.slots)
	for at, got := range h.open {
		key, sum := time.Unix(at, 0).Truncate(slotLength).Unix(), newSlot()
		sum.add(slots[key])
		sum.add(got.slot)
		slots[key] = sum
	}
	regions := map[string]bool{}
	for _, s := range slots {
		for region := range s.answers {
			regions[region] = true
		}
		for region := range s.declines {
			regions[region] = true
		}
	}
	empty := newSlot()
	find := func(at time.Time) *slot { return cmp.Or(slots[at.Truncate(slotLength).Unix()], empty) }
	recent := newSlot()
	recent.add(find(h.now.Add(-slotLength)))
	recent.add(find(h.now))
	c.Traffic, c.Newest = map[string]admin.Traffic{}, recent.newest
	c.Sampled, c.Err = h.behind, cmp.Or(c.Err, h.err)
	for region := range regions {
		c.Traffic[region] = sumSlots(find, region, h.firstSlot())
	}
}

func sumSlots(find func(time.Time) *slot, region string, first time.Time) admin.Traffic {
	var t admin.Traffic
	var hour, before mean
	declines := make(map[code.Code]int)
	for i := range slotsShown {
		at := first.Add(time.Duration(i) * slotLength)
		s, old := find(at), find(at.Add(-week)).answers[region]
		t.Points = append(t.Points, admin.Point{At: at, AnswerMS: s.answers[region].value(), LastWeekMS: old.value()})
		if i >= slotsShown-slotsOfHour {
			hour, before = hour.add(s.answers[region]), before.add(old)
			for code, n := range s.declines[region] {
				declines[code] += n
			}
		}
	}
	t.AnswerMS, t.LastWeekMS = hour.value(), before.value()
	for _, code := range lists.Keys(declines) {
		t.Declines = append(t.Declines, admin.Decline{
			Code: string(code), Words: explainCode(code), Count: declines[code],
		})
	}
	slices.SortStableFunc(t.Declines, func(a, b admin.Decline) int { return cmp.Compare(b.Count, a.Count) })
	return t
}
