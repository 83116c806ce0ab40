package simtest_test

// This file handles the nodes of a lost region that keep running, or that come back.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func (d *drill) markReplaced(lost []*lostCluster) {
	for _, c := range lost {
		for _, m := range c.old {
			m.isReplaced.Store(d.loss.old != oldDestroyed)
		}
	}
}

// checkOldNodesStop reconnects the old nodes, which have to find out that they were replaced.
func (d *drill) checkOldNodesStop(lost []*lostCluster) error {
	var runs []*nodeRun
	for _, c := range lost {
		for _, m := range c.old {
			if d.loss.old == oldReturning {
				d.events.addEvent("FAULT", "", "%s is back", m.id)
				d.setCutOff(m, false)
			}
			if l := m.currentRun(); l != nil {
				runs = append(runs, l)
			}
		}
	}
	return d.repeatStep("the old nodes have stopped", func() error {
		if i := slices.IndexFunc(runs, func(l *nodeRun) bool { return !l.superseded.Load() }); i >= 0 {
			return fmt.Errorf("%s still runs", runs[i].m.id)
		}
		return nil
	})
}

// releaseLateHolds releases the backing holds that old nodes have placed since the recovery began.
// Operators would do this in the core system after the alarm hold_forgotten, which can take a day.
func releaseLateHolds(lost []*lostCluster) error {
	var err error
	for _, c := range lost {
		for _, m := range c.old {
			for key := range m.lateHolds.Range {
				ref, _ := key.(string)
				err = errors.Join(err, c.region.releaseIfForgotten(ref))
			}
		}
	}
	return err
}

// releaseIfForgotten releases a backing hold, unless its wallet lists it.
func (r *region) releaseIfForgotten(ref string) error {
	grant, _, isBacking := ledger.ParseReserveRef(ref)
	if !isBacking {
		return nil
	}
	run := (&fault{region: r}).leaderMachine().currentRun()
	if run == nil {
		return errDown
	}
	var cover *ledger.Cover
	err := run.node.Log().ReadStale(func(s consensus.Reader) error {
		var unread error
		cover, unread = state.Read[ledger.Cover](s, state.KeyCover, grant)
		return unread
	})
	if err != nil || cover != nil && slices.Contains(cover.ListRefs(), ref) {
		return err
	}
	run.m.w.events.addEvent("operator", "", "releases %s in the core system", ref)
	return r.core.Release(context.Background(), adapters.Call{Ref: ref}, ref)
}
