package overview

// This file has what a node does while nobody looks.

import (
	"context"
	"time"
)

const noteEvery = 5 * time.Second

// Run works until ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	for started := w.Now(); ctx.Err() == nil; {
		_, changed := w.Log.Leadership()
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

// noteSigns notes what has begun, and forgets what has ended.
func (w *Watch) noteSigns() {
	lead, _ := w.Log.Leadership()
	signs := w.Signs()
	holds := map[string]bool{
		sinceNoLeader: lead.LeaderID == "", sinceLeads: lead.Leader, sinceKafka: len(signs.Kafka) > 0,
		sinceNoRoom: signs.NoRoom, sinceCore: signs.CoreAway,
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
