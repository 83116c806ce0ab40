package overview

// This file has what a node does while nobody looks.

import (
	"context"
	"sync"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
)

const (
	noteEvery  = 5 * time.Second
	probeEvery = 10 * time.Second // the core system is not tried more often
	probeWait  = time.Second      // well below answerWithin: a slow core system must not hide the leader
)

// Run works until ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { w.probeWhenWanted(ctx) })
	for started := w.Now(); ctx.Err() == nil; {
		lead, changed := w.Log.Leadership()
		if lead.Leader && w.ProbeAlways {
			w.wantProbe()
		}
		w.noteSigns()
		w.keepDiary(ctx, started)
		w.saveRejections(ctx)
		select {
		case <-changed:
		case <-time.After(noteEvery):
		case <-ctx.Done():
		}
	}
	return nil
}

// HasCoreFault reports whether the last probe found that the core system cannot take money. Only the leader probes.
func (w *Watch) HasCoreFault() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.core.State == admin.CoreAway
}

func (w *Watch) wantProbe() {
	select {
	case w.coreWanted <- struct{}{}:
	default:
	}
}

// awaitProbe asks for a probe. If there is no recent result, it waits briefly for one, because a caller may look only
// once.
func (w *Watch) awaitProbe() {
	w.mu.Lock()
	known, probed := w.core.State != "", w.probed
	w.mu.Unlock()
	if w.wantProbe(); known || probed == nil {
		return
	}
	select {
	case <-probed:
	case <-time.After(probeWait):
	}
}

func (w *Watch) probeWhenWanted(ctx context.Context) {
	w.mu.Lock()
	w.probed = make(chan struct{})
	w.mu.Unlock()
	for ctx.Err() == nil {
		var core admin.Core
		select {
		case <-w.coreWanted:
			core = w.ProbeCore(ctx)
		case <-time.After(probeEvery): // an old result must not pass for the present
		case <-ctx.Done():
		}
		w.mu.Lock()
		close(w.probed)
		w.core, w.probed = core, make(chan struct{})
		w.mu.Unlock()
		if core.State != "" {
			leader.Pause(ctx, probeEvery)
		}
	}
}

// noteSigns notes what has begun, and forgets what has ended.
func (w *Watch) noteSigns() {
	lead, _ := w.Log.Leadership()
	signs := w.Signs()
	holds := map[string]bool{
		sinceNoLeader: lead.LeaderID == "", sinceLeads: lead.Leader, sinceKafka: len(signs.Kafka) > 0,
		sinceNoRoom: signs.NoRoom,
	}
	if lead.Leader {
		status := w.Log.Status()
		for _, id := range status.Peers {
			_, heard := status.Lag[id]
			holds[sinceAway+id] = !heard && id != status.ID
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	holds[sinceCore] = w.core.State == admin.CoreAway
	next := map[string]time.Time{} // reports keep the old map
	for key, on := range holds {
		if at, known := w.since[key]; on && known {
			next[key] = at
		} else if on {
			next[key] = w.Now()
		}
	}
	w.since = next
}
