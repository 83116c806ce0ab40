package reconcile

// This file compares the captures and refunds of a day with those that the region's core system has made.

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"maps"
	"slices"
	"strings"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// entriesMax bounds the captures and refunds of a day, of each of which 8 bytes are remembered.
const entriesMax = 32 << 20

// Entries hands a day's entries to take, page by page.
type Entries func(take func([]adapters.Movement) error) error

func (r *Reconciler) fetchEntries(ctx context.Context, day date.Date) Entries {
	return func(take func([]adapters.Movement) error) error {
		for cursor := ""; ; {
			page, next, err := r.Core.Entries(ctx, day.Start(), cursor)
			if err != nil || next != "" && next == cursor {
				return errors.Join(ErrCore, err)
			}
			if err = take(page); err != nil || next == "" {
				return err
			}
			cursor = next
		}
	}
}

type coreComparison struct {
	*Reconciler

	day   date.Date
	seed  maphash.Seed
	seen  []uint64 // hashes of the core's references
	found map[string]ledger.DayDifference
	// returns has the references of the suspense items that the core system has credited.
	returns map[string]bool
}

// CompareCore compares a day with a file's entries, or without one with the adapter's. It stores the differences and
// returns them, at most FoundMax. Forgotten holds become alarms.
func (r *Reconciler) CompareCore(ctx context.Context, day date.Date, file Entries) ([]ledger.DayDifference, error) {
	if r.Core == nil {
		return nil, ErrNoCore
	}
	ctx, cancel := context.WithTimeout(ctx, CoreRunMax)
	defer cancel()
	c := &coreComparison{Reconciler: r, day: day, seed: maphash.MakeSeed(), found: map[string]ledger.DayDifference{}}
	c.returns = map[string]bool{}
	job := leader.BeginJob(r.Log, "reconciliation with the core system", "与核心系统对账")
	defer job.End()
	entries := file
	if file == nil {
		entries = r.fetchEntries(ctx, day)
	}
	err := entries(func(page []adapters.Movement) error {
		failed := r.readState(ctx, func(v ledger.View) error { return c.checkEntries(v, page) })
		return cmp.Or(failed, job.Yield(ctx, len(page)))
	})
	if err == nil && file == nil {
		err = c.addRepeated(ctx, job)
	}
	slices.Sort(c.seen)
	origins, unread := c.listOrigins(ctx)
	err = errors.Join(err, unread)
	for _, origin := range origins {
		for i := 0; i < parts && err == nil; i++ {
			err = r.readState(ctx, func(v ledger.View) error { return c.checkLog(v, origin, ledger.PlaceDigits[i:i+1]) })
			err = cmp.Or(err, job.Yield(ctx, 0))
		}
	}
	if err == nil && file == nil {
		err = cmp.Or(c.excuseCut(ctx, job), c.checkPremiums(ctx, job))
	}
	if err != nil {
		return nil, err
	}
	if file == nil && day >= date.Of(r.Now())-1 { // the list is not that of a day, so older days do not repeat it
		defer r.compareOpenHolds(ctx, job) // It may use up the time, so the day's result is stored first.
	}
	found := slices.SortedFunc(maps.Values(c.found), func(a, b ledger.DayDifference) int {
		return strings.Compare(a.Here.Movement.ID, b.Here.Movement.ID)
	})
	if file == nil { // With a file, the core system may not be able to respond.
		defer r.raiseLosses(ctx, found)
	}
	return found, r.keepReport(ctx, r.Self, day, found)
}

// listOrigins lists this region and the peers that have movements in the day.
func (c *coreComparison) listOrigins(ctx context.Context) ([]federation.Region, error) {
	origins := []federation.Region{c.Self}
	err := c.readState(ctx, func(v ledger.View) error {
		for _, peer := range v.ListPastPeers(c.Self) {
			d, err := v.PairDay(peer, c.day)
			if err != nil {
				return err
			}
			if d.Moved {
				origins = append(origins, peer)
			}
		}
		return nil
	})
	return origins, err
}

// readEntry reports false for what moves no money, or is not the gateway's.
func readEntry(e *adapters.Movement, day date.Date) (ledger.PairMovement, bool) {
	m := ledger.PairMovement{ID: e.Ref, Day: day, Of: day}
	ours := m.Origin().Valid() && m.IsValid(m.Origin(), m.Origin())
	if m.Amount = money.Amount(e.Amount); m.IsRefund() != (e.Kind == adapters.KindRefund) {
		m.Amount = -m.Amount // booked in the wrong direction
	}
	return m, ours && (e.Kind == adapters.KindCapture || e.Kind == adapters.KindRefund)
}

func (c *coreComparison) addDifference(here ledger.MovementSide, there ledger.PairMovement) {
	here.Movement.Of, here.Fixed = here.Movement.Day, false // a core system knows no corrections
	if d := nameDifference(here, ledger.MovementSide{Movement: there}); d.Kind != "" && len(c.found) < FoundMax {
		c.found[there.ID] = d
	}
}

func (c *coreComparison) checkEntries(v ledger.View, page []adapters.Movement) error {
	for i := range page {
		m, ours := readEntry(&page[i], c.day)
		if !ours {
			continue
		}
		if c.seen = append(c.seen, maphash.String(c.seed, m.ID)); len(c.seen) > entriesMax {
			return ErrCore
		}
		here, err := v.PairMovement(m.Origin(), m.ID)
		if err == nil && here.Amount == m.Amount && (here.Day == m.Day || c.mayRepeat(here.Day, m.Day)) {
			continue
		}
		if err = c.checkDiffering(v, m, here); err != nil {
			return err
		}
	}
	return nil
}

// checkDiffering adds the difference of an entry, unless an irregular item explains it.
func (c *coreComparison) checkDiffering(v ledger.View, m, here ledger.PairMovement) error {
	isReturn, err := v.IsSuspenseReturn(m)
	lack, unread := v.CoreLack(m.HoldID())
	switch {
	case err != nil || unread != nil:
		return errors.Join(err, unread)
	case lack != nil && m.Amount < here.Amount: // A repair could capture only a part.
		return nil
	case isReturn && !c.returns[m.ID]: // A second entry is a difference.
		c.returns[m.ID] = true
		return nil
	}
	side, err := v.FindSide(m.Origin(), m)
	if err == nil {
		c.addDifference(side, m)
	}
	return err
}

// checkLog finds what the core has not at all, or several times. A refund in suspense must not be there.
func (c *coreComparison) checkLog(v ledger.View, origin federation.Region, within string) error {
	var failed error
	err := v.PairMovements(origin, c.day, within, func(m ledger.PairMovement) bool {
		if m.Origin() != origin {
			return true // paid from an account of the peer's
		}
		there, key := ledger.PairMovement{ID: m.ID}, maphash.String(c.seed, m.ID)
		for i, _ := slices.BinarySearch(c.seen, key); i < len(c.seen) && c.seen[i] == key; i++ {
			there.Day, there.Of, there.Amount = c.day, c.day, there.Amount+m.Amount
		}
		var inSuspense bool
		if inSuspense, failed = v.IsInSuspense(m); inSuspense {
			m = ledger.PairMovement{ID: m.ID}
		}
		if failed == nil && there.Amount < m.Amount {
			var lack *ledger.Irregular
			if lack, failed = v.CoreLack(m.HoldID()); lack != nil {
				return true // It is an irregular item.
			}
		}
		c.addDifference(ledger.MovementSide{Movement: m}, there)
		return failed == nil
	})
	return errors.Join(err, failed)
}

// excuseCut drops the differences of movements that the core has made once, but on the other side of a midnight.
func (c *coreComparison) excuseCut(ctx context.Context, job *leader.Job) error {
	beside := map[string]money.Amount{}
	for _, day := range []date.Date{c.day - 1, c.day + 1} {
		if len(c.found) == 0 || day > date.Of(c.Now()) {
			break
		}
		if err := c.fetchEntries(ctx, day)(func(page []adapters.Movement) error {
			for i := range page {
				if m, ours := readEntry(&page[i], day); ours && c.found[m.ID].Kind != "" {
					beside[m.ID] += m.Amount
				}
			}
			return job.Yield(ctx, len(page))
		}); err != nil {
			return err
		}
	}
	maps.DeleteFunc(c.found, func(id string, d ledger.DayDifference) bool {
		here := d.Here.Movement
		return max(here.Day-c.day, c.day-here.Day) <= 1 && here.Amount == d.There.Movement.Amount+beside[id]
	})
	return nil
}
