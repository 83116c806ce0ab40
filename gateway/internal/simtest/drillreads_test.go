package simtest_test

// This file has a leader replaced while it still believes that it leads, and reads from it meanwhile.

import (
	"context"
	"slices"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/consensus/raftlog"
)

const (
	handovers     = 12
	handoverDelay = 200 * time.Millisecond // of a slow leader; far below the time after which it gives up by itself
	readsLength   = 3 * handoverDelay
	readsApart    = 2 * time.Millisecond
)

func (d *drill) playHandovers() error {
	unnoticed := 0
	for round := range handovers {
		time.Sleep(5 * time.Second) // until there is a leader again, which has heard all members
		m := (&fault{region: d.subject}).leaderMachine()
		log := m.currentRun().node.Log()
		heirs := log.ListHeirs(context.Background())
		if len(heirs) == 0 {
			continue
		}
		slow := round%2 == 0
		if slow {
			d.net.slowDown(m.id, handoverDelay)
			time.Sleep(readsLength) // so that answers to many calls are under way
		}
		var work sync.WaitGroup
		work.Go(func() { unnoticed += d.watchReads(log) })
		time.Sleep(time.Duration(d.rng.Int64N(int64(handoverDelay / 2))))
		if !slow {
			d.changeRoutes(m, func(string, string) {}, d.net.cutRoute)
		}
		d.events.addEvent("operator", "", "%s hands over to %s", m.id, heirs[0].ID)
		_ = log.PassLeadership(context.Background(), heirs[0]) // it may never hear that this has worked
		work.Wait()
		d.net.restoreAllRoutes()
	}
	if unnoticed == 0 {
		return d.plan.reportGap("no read came to a leader that was replaced without knowing it")
	}
	return nil
}

// watchReads reads from a leader again and again. It returns how many reads began when it was replaced unknowingly.
func (d *drill) watchReads(log *raftlog.Node) int {
	var reads sync.WaitGroup
	defer reads.Wait()
	term, unnoticed := log.Status().Term, 0
	for end := time.Now().Add(readsLength); time.Now().Before(end); time.Sleep(readsApart) {
		replaced := slices.ContainsFunc(d.subject.machines, func(m *machine) bool {
			s := m.currentRun().node.Log().Status()
			return s.State == "leader" && s.Term > term
		})
		if replaced && log.Status().Term == term {
			unnoticed++
		}
		reads.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), readsLength)
			defer cancel()
			err := log.Read(ctx, func(consensus.Reader) error { return nil })
			if s := log.Status(); err == nil && replaced && s.Term == term {
				d.events.reportFailure("%s has answered a read in term %d, after the election of the next leader", s.ID, term)
			}
		})
	}
	return unnoticed
}
