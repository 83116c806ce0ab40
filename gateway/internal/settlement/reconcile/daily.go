package reconcile

// This file has the leader close past days by itself.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	closeEvery = 10 * time.Minute // also how long after midnight late messages and slow clocks are waited for
	countEvery = time.Minute
	peersMax   = 4 // at once, so that a slow one does not hold up the others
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
		listed := r.ListPeers()
		removed := slices.DeleteFunc(v.ListPastPeers(r.Self), func(p federation.Region) bool {
			return slices.Contains(listed, p)
		})
		return append(listed, removed...), nil
	})
}

// NamePeer is what operators call one of ListPeers.
func (r *Reconciler) NamePeer(peer federation.Region) string {
	if peer == r.Self {
		return admin.CorePeer
	}
	return string(peer)
}

// IsDone reports whether a day is closed. A core system signs nothing: there it is enough that the whole day agreed.
func (r *Reconciler) IsDone(d *ledger.PairDay) bool {
	return d.Closed != nil || d.Peer == r.Self && d.Differences == 0 && date.Of(d.Compared) > d.Day
}

// IsOverdue reports whether a day with movements or differences is not done by noon of the next one.
func (r *Reconciler) IsOverdue(d *ledger.PairDay) bool {
	return !r.IsDone(d) && (d.Moved || d.Differences > 0) && d.Day < date.Of(r.Now().Add(-12*time.Hour))
}

// Run closes days and counts the overdue ones by peer whenever this node leads, until ctx ends.
func (r *Reconciler) Run(ctx context.Context, overdue *prometheus.GaugeVec) error {
	return leader.Run(ctx, r.Log, func(ctx context.Context) error {
		defer overdue.Reset()
		var work errgroup.Group
		work.SetLimit(1 + peersMax)
		work.Go(func() error {
			for ; ctx.Err() == nil; leader.Pause(ctx, countEvery) {
				r.countOverdue(ctx, overdue)
			}
			return nil
		})
		var busy sync.Map
		for leader.Pause(ctx, closeEvery); ctx.Err() == nil; leader.Pause(ctx, closeEvery) {
			for _, peer := range r.ListPeers() {
				if _, running := busy.LoadOrStore(peer, true); !running {
					work.Go(func() error {
						defer busy.Delete(peer)
						r.closePastDays(ctx, peer)
						return nil
					})
				}
			}
		}
		return work.Wait()
	})
}

func (r *Reconciler) listDays(peer federation.Region, last date.Date) ([]ledger.PairDay, error) {
	return leader.ReadOwnState(r.Log, r.Ledger, func(v ledger.View) ([]ledger.PairDay, error) {
		return v.PairDays(peer, last.AddDays(-DaysMax), last)
	})
}

// countOverdue also raises an alarm for each overdue day that has differences.
func (r *Reconciler) countOverdue(ctx context.Context, gauge *prometheus.GaugeVec) {
	peers, _ := r.ListAllPeers() // what fails here is tried again in a minute
	for _, peer := range peers {
		days, err := r.listDays(peer, date.Of(r.Now()))
		if err != nil {
			continue
		}
		days = slices.DeleteFunc(days, func(d ledger.PairDay) bool { return !r.IsOverdue(&d) })
		gauge.WithLabelValues(r.NamePeer(peer)).Set(float64(len(days)))
		for _, d := range days {
			if d.Differences > 0 && r.Ledger.InForce().Format >= ledger.FormatAlarms {
				r.raiseDispute(ctx, &d)
			}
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

// closePastDays goes from the first day that is known to yesterday. Empty days are closed too: only the peer's
// signature says that it has nothing either.
func (r *Reconciler) closePastDays(ctx context.Context, peer federation.Region) {
	last := date.Of(r.Now().Add(-closeEvery)) - 1
	days, err := r.listDays(peer, last)
	first, skip := last, map[date.Date]bool{}
	for _, d := range days {
		// A core system has to give all its entries for a comparison, so only operators repeat one.
		first, skip[d.Day] = min(first, d.Day), d.Closed != nil || peer == r.Self && date.Of(d.Compared) > d.Day
	}
	for day := last; day >= first && (err == nil || errors.Is(err, ErrChanged) || errors.Is(err, ErrDigest)); day-- {
		switch {
		case skip[day]:
		case peer == r.Self:
			_, err = r.CompareCore(ctx, day, nil)
		default:
			_, err = r.CloseDay(ctx, peer, day)
		}
	}
	if err != nil && ctx.Err() == nil {
		r.Logger.LogAttrs(ctx, slog.LevelInfo, "failed to reconcile a day; retrying later",
			slog.String("peer", r.NamePeer(peer)),
			slog.String("error", err.Error()))
	}
}
