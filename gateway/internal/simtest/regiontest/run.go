package regiontest

// This file runs the regions of a Federation, and restores one from a backup.

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Run runs every region until ctx ends.
func (f *Federation) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, r := range f.Regions {
		g.Go(func() error { return f.runRegion(ctx, r) })
	}
	return g.Wait()
}

// runRegion runs a region's nodes until ctx ends. After a restore it runs the new ones.
func (f *Federation) runRegion(ctx context.Context, r *Region) error {
	for {
		inner, stop := context.WithCancel(ctx)
		g, working := errgroup.WithContext(inner)
		for _, n := range r.Nodes {
			g.Go(func() error { return n.mem.Run(working) })
			g.Go(func() error { return n.Exchange.Run(working) })
			g.Go(func() error { return n.Premiums.Run(working) })
			g.Go(func() error { return n.Rotator.Run(working) })
			if n.keeper != nil {
				g.Go(func() error { return leader.Run(working, n.Log, n.watchCore) })
			}
			if n.Archives != nil {
				g.Go(func() error { return n.Archives.Run(working) })
				g.Go(func() error { return n.PaymentArchives.Run(working) })
			}
		}
		var again *restoreRequest
		select {
		case again = <-r.restores:
		case <-working.Done():
		}
		stop()
		if err := g.Wait(); err != nil || again == nil {
			return err
		}
		again.done <- f.rebuildRegion(r, again.from)
	}
}

// watchCore runs only on a leader, where it has work. Its timer would otherwise fire throughout the days of SkipTime.
func (n *Node) watchCore(ctx context.Context) error {
	n.keeper.WatchCore(ctx)
	return nil
}

// restoreRequest asks keep to replace a region's log by a backup.
type restoreRequest struct {
	from consensustest.Backup
	done chan error
}

// Restore stops a region, replaces its log by the backup, as after a restore on new disks, and starts it again with
// new nodes. The keys stay.
func (f *Federation) Restore(ctx context.Context, code federation.Region, from consensustest.Backup) error {
	r := f.Regions[code]
	x := &restoreRequest{from: from, done: make(chan error, 1)}
	r.restores <- x
	if err := <-x.done; err != nil {
		return err
	}
	return r.awaitLeader(ctx)
}

// rebuildRegion makes a region's nodes anew and gives them the backup.
func (f *Federation) rebuildRegion(r *Region, from consensustest.Backup) error {
	r.Nodes = nil
	if err := f.makeRegion(r); err != nil {
		return err
	}
	r.Group.Restore(from)
	return nil
}

// InstallRules puts rules and directory into the log of every region.
func (f *Federation) InstallRules(ctx context.Context) error {
	for _, code := range f.config.Codes {
		r := f.Regions[code]
		if err := r.awaitLeader(ctx); err != nil {
			return err
		}
		rules, err := f.initialRules(code)
		if err != nil {
			return err
		}
		rules.Premiums[0].InsuredYear = 0
		if f.config.Rules != nil {
			f.config.Rules(code, &rules)
		}
		if _, err = r.Put(ctx, &ledger.Upgrade{Format: cmp.Or(f.config.Format, ledger.FormatNewest)}); err != nil {
			return err
		}
		if r.Ledger.InForce().Format >= ledger.FormatResults {
			nameFirstSeason(&rules)
		}
		data, err := policy.EncodeRules(rules)
		if err != nil {
			return err
		}
		for _, c := range []state.Command{&ledger.SetRules{Rules: data}, &ledger.SetDirectory{Signed: f.signed}} {
			if _, err := r.Put(ctx, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// nameFirstSeason gives each premium without a year the one of its present or next season.
func nameFirstSeason(rules *policy.Rules) {
	for i, p := range rules.Premiums {
		day := date.Of(time.Now())
		for !p.InSeason(day) {
			day++
		}
		rules.Premiums[i].InsuredYear = cmp.Or(p.InsuredYear, p.CollectsFor(day))
	}
}

// StateInsuredYear makes the region's first rules state their premium for an insured year, from today.
func (r *Region) StateInsuredYear(ctx context.Context, year int) error {
	rules := r.Ledger.InForce().Rules.Versions()[0].Normalize()
	rules.EffectiveFrom, rules.Premiums[0].InsuredYear = date.Of(r.Service.Now()), year
	data, err := policy.EncodeRules(rules)
	if err == nil {
		_, err = r.Put(ctx, &ledger.SetRules{Rules: data})
	}
	return err
}

// initialRules are the rules that a region begins with.
func (f *Federation) initialRules(code federation.Region) (policy.Rules, error) {
	like, borrowed := f.config.Like[code]
	if !borrowed {
		return rulebook.LoadBuiltIn(string(code))
	}
	rules, err := rulebook.LoadBuiltIn(string(like))
	rules.Region = string(code)
	rules.Institutions = slices.Clone(rules.Institutions)
	for i := range rules.Institutions {
		rules.Institutions[i].Code = strings.Replace(rules.Institutions[i].Code, string(like), string(code), 1)
	}
	return rules, err
}

// Start runs the federation until the test ends, with rules and directory in every log.
func (f *Federation) Start(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- f.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the federation ended with %v", err)
		}
		if err := f.bus.Close(); err != nil {
			t.Errorf("bus: %v", err)
		}
	})
	if err := f.InstallRules(ctx); err != nil {
		t.Fatal(err)
	}
}

const readyEvery = 10 * time.Millisecond

// awaitLeader waits until the region has a leader. Of several nodes it makes the first one lead, since tests talk to
// that one.
func (r *Region) awaitLeader(ctx context.Context) error {
	for {
		lead, changed := r.Log.Leadership()
		runs := r.Log.ReadStale(func(consensus.Reader) error { return nil }) == nil
		if runs && lead.LeaderID != "" {
			if len(r.Nodes) > 1 && !lead.Leader {
				r.Group.SetLeader(0)
			}
			return nil
		}
		select {
		case <-changed:
		case <-time.After(readyEvery): // a node that starts after its leader gets no notice of it
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
