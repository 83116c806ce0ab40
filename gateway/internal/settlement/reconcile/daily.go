package reconcile

// This file has the leader close past days automatically.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	closeEvery = 10 * time.Minute // also how long after midnight late messages and slow clocks are waited for
	countEvery = time.Minute
	peersMax   = 32 // at the same time, so that peers that do not respond delay the others very little
	largeMax   = 4  // days of more than chainPage movements at the same time, because each is read completely
	// DaysMax is how far back days are looked after.
	DaysMax = ledger.RequestDays
)

// ListPeers lists those whose days are compared: the region itself stands for its core system.
func (r *Reconciler) ListPeers() []federation.Region {
	peers := r.Ledger.InForce().Peers()
	if r.Core != nil {
		peers = append(peers, r.Self)
	}
	return peers
}

// ListAllPeers is ListPeers with the regions that have days here although their pair has left the directory.
func (r *Reconciler) ListAllPeers() ([]federation.Region, error) {
	return leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) ([]federation.Region, error) {
		removed := slices.DeleteFunc(v.ListPastPeers(r.Self), r.Ledger.InForce().IsPeer)
		return append(r.ListPeers(), removed...), nil
	})
}

// NamePeer is what operators call one of ListPeers.
func (r *Reconciler) NamePeer(peer federation.Region) string {
	if peer == r.Self {
		return admin.CorePeer
	}
	return string(peer)
}

// IsOverdue reports whether a day with movements or differences is not done by noon of the next one.
func (r *Reconciler) IsOverdue(d *ledger.PairDay) bool {
	return !d.IsDone(r.Self) && (d.Moved || d.Differences > 0) && d.Day < date.Of(r.Now().Add(-12*time.Hour))
}

// Run closes days and counts the overdue ones by peer whenever this node leads, until ctx ends.
func (r *Reconciler) Run(ctx context.Context, overdue *prometheus.GaugeVec) error {
	return leader.Run(ctx, r.Log, func(ctx context.Context) error {
		defer overdue.Reset()
		var work errgroup.Group
		work.SetLimit(1 + peersMax)
		work.Go(func() error {
			for counts := map[federation.Region]int{}; ctx.Err() == nil; leader.Pause(ctx, countEvery) {
				r.countOverdue(ctx, overdue, counts)
			}
			return nil
		})
		var busy sync.Map
		large := semaphore.NewWeighted(largeMax)
		for leader.Pause(ctx, closeEvery); ctx.Err() == nil; leader.Pause(ctx, closeEvery) {
			for _, c := range r.planClosings(large) {
				if _, running := busy.LoadOrStore(c.peer, true); !running {
					work.Go(func() error {
						defer busy.Delete(c.peer)
						c.run(ctx)
						return nil
					})
				}
			}
		}
		return work.Wait()
	})
}

// listOpenDays reads the open days of all peers, from DaysMax days before last.
func (r *Reconciler) listOpenDays(last date.Date) ([]ledger.PairDay, error) {
	return leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) ([]ledger.PairDay, error) {
		days, err := v.ListOpenDays(r.Self, last)
		return slices.DeleteFunc(days, func(d ledger.PairDay) bool { return d.Day < last.AddDays(-DaysMax) }), err
	})
}

// countOverdue also raises an alarm for each overdue day that has differences. counts has the peers with a series.
// With many peers, a peer gets its series only when it is first late.
func (r *Reconciler) countOverdue(ctx context.Context, gauge *prometheus.GaugeVec, counts map[federation.Region]int) {
	days, err := r.listOpenDays(date.Of(r.Now()))
	if err != nil {
		return // it is retried in a minute
	}
	for peer := range counts {
		counts[peer] = 0
	}
	if len(r.Ledger.InForce().Peers()) <= admin.FewPeersMax {
		peers, _ := r.ListAllPeers() // the same applies here
		for _, peer := range peers {
			counts[peer] = 0
		}
	}
	days = slices.DeleteFunc(days, func(d ledger.PairDay) bool { return !r.IsOverdue(&d) })
	for _, d := range days {
		counts[d.Peer]++
	}
	for peer, n := range counts {
		gauge.WithLabelValues(r.NamePeer(peer)).Set(float64(n))
	}
	r.raiseDisputes(ctx, days)
}

func (r *Reconciler) raiseDisputes(ctx context.Context, days []ledger.PairDay) {
	for _, d := range days {
		if d.Differences > 0 && r.IsOverdue(&d) {
			r.raiseDispute(ctx, &d)
		}
	}
}

func (r *Reconciler) raiseDispute(ctx context.Context, d *ledger.PairDay) {
	c := &ledger.RaiseAlarm{What: ledger.AlarmDayDisputed, ID: r.NamePeer(d.Peer) + "/" + d.Day.String(), Peer: d.Peer}
	stored, err := leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) (*ledger.AlarmRecord, error) {
		return v.Alarm(c.What, c.ID)
	})
	if stored == nil && err == nil {
		_ = r.propose(ctx, c)
	}
}

// closing is one attempt to close the past days with a peer.
type closing struct {
	pair

	last  date.Date
	epoch uint64 // of a restarted link whose peer has not reported its days yet, or 0
	large *semaphore.Weighted
	// optional is set for a closed peer without open days, whose gateway may be switched off.
	optional bool
}

// planClosings leaves out the peers with which there is nothing to do.
func (r *Reconciler) planClosings(large *semaphore.Weighted) []*closing {
	last, history := date.Of(r.Now().Add(-closeEvery))-1, r.Ledger.InForce().History
	days, err := r.listOpenDays(last)
	links, unread := leader.ReadOwnState(r.Log, r.Ledger, ledger.View.ReadLinks)
	if err != nil || unread != nil {
		return nil // it is retried at the next attempt
	}
	open := map[federation.Region]bool{}
	for _, d := range days {
		open[d.Peer] = true
	}
	var plan []*closing
	for _, peer := range r.ListPeers() {
		c := &closing{pair: pair{Reconciler: r, peer: peer}, last: last, large: large}
		c.optional = !open[peer] && r.Ledger.InForce().IsClosed(peer)
		l := links[string(peer)]
		if l != nil && l.Recovery != nil && !l.Recovery.DaysListed && r.Ledger.InForce().ByInbox(peer) {
			c.epoch = l.Out.Epoch
		}
		if !history.InRecovery() && !history.IsUnsettled(peer) && (open[peer] || c.epoch != 0 || peer == r.Self) {
			plan = append(plan, c)
		}
	}
	return plan
}

// CloseDays makes one attempt to close the past days, as Run does periodically.
func (r *Reconciler) CloseDays(ctx context.Context) error {
	var all error
	for _, c := range r.planClosings(semaphore.NewWeighted(largeMax)) {
		if err := c.closeDays(ctx); err != nil && !c.optional {
			all = errors.Join(all, fmt.Errorf("close the days with %s: %w", r.NamePeer(c.peer), err))
		}
	}
	days, err := r.listOpenDays(date.Of(r.Now()))
	r.raiseDisputes(ctx, days)
	return errors.Join(all, err)
}

func (c *closing) run(ctx context.Context) {
	if err := c.closeDays(ctx); err != nil && ctx.Err() == nil && !c.optional {
		c.Logger.InfoContext(ctx, "failed to reconcile a day; retrying later",
			slog.String("peer", c.NamePeer(c.peer)), slog.String("error", err.Error()))
	}
}

func (c *closing) closeDays(ctx context.Context) error {
	var unlisted error
	if c.epoch != 0 {
		unlisted = c.fetchDays(ctx, c.epoch) // if the peer refuses, the days that this region knows are still compared
	}
	days, err := c.listDue()
	for _, day := range days {
		if err != nil && !errors.Is(err, ErrChanged) && !errors.Is(err, ErrDigest) {
			break
		}
		err = c.closeDue(ctx, day)
	}
	return cmp.Or(err, unlisted)
}

// listDue lists the days to close, the newest first. With a core system, these are all days from the first known one,
// because only a comparison shows that the other side has nothing either.
func (c *closing) listDue() ([]date.Date, error) {
	days, err := leader.ReadOwnState(c.Log, c.Ledger, func(v ledger.View) ([]ledger.PairDay, error) {
		return v.PairDays(c.peer, c.last.AddDays(-DaysMax), c.last)
	})
	first, known := c.last, map[date.Date]ledger.PairDay{}
	for _, d := range days {
		first, known[d.Day] = min(first, d.Day), d
	}
	var due []date.Date
	for day, skipsEmpty := c.last, c.peer != c.Self; day >= first; day-- {
		switch d := known[day]; {
		case d.Closed != nil, skipsEmpty && !d.Moved && d.Differences == 0:
		case d.Differences > 0 && d.Compared.Before(c.Ledger.InForce().CoreLoss.LastRepair().Ended):
			due = append(due, day)
		case c.peer == c.Self && date.Of(d.Compared) > day: // it reads all entries, so only operators repeat it
		default:
			due = append(due, day)
		}
	}
	return due, err
}

func (c *closing) closeDue(ctx context.Context, day date.Date) error {
	if c.peer == c.Self {
		_, err := c.CompareCore(ctx, day, nil)
		return err
	}
	sum, err := leader.ReadOwnState(c.Log, c.Ledger, func(v ledger.View) (ledger.DaySum, error) {
		return v.SumDay(c.peer, day, "")
	})
	if err != nil {
		return err
	}
	if sum.AToB.Count+sum.BToA.Count > chainPage {
		if err = c.large.Acquire(ctx, 1); err != nil {
			return err
		}
		defer c.large.Release(1)
	}
	found, err := c.CloseDay(ctx, c.peer, day)
	if err == nil && len(found) > 0 {
		_, err = c.askThere(ctx, &ledger.DayAsk{Day: day, Differs: true})
	}
	return err
}
