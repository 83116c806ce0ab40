package kafkabus

// This file repeats the check of a region's topics, at a cost that does not grow with their number.

import (
	"context"
	"slices"
	"strings"
	"time"

	"gongji/federation"
)

const (
	// sampleSize is the number of topics that every check of a Watch covers, not counting those with a problem.
	sampleSize = 6
	// While its sample does not change, a Watch checks all topics once in fullCheckEvery, or in pausePerTopic for each
	// topic if that is longer. The brokers' work for one topic grows with the members, and so does the number of nodes.
	fullCheckEvery = time.Minute
	pausePerTopic  = 1500 * time.Millisecond
)

// Watch repeats Look for one list of lanes. Each call checks a sample: the first lanes, and some that had a problem.
// All lanes are checked when the sample's result changes, and periodically. A Watch is not safe for concurrent use.
type Watch struct {
	look  func(context.Context, []federation.Lane) (Troubles, error)
	lanes []federation.Lane

	checked  time.Time // when all lanes were checked
	troubles Troubles  // the result of that check
	sample   []federation.Lane
}

// NewWatch returns a Watch that calls look, which is usually Bus.Look. The region's own inbox should be the first lane.
func NewWatch(look func(context.Context, []federation.Lane) (Troubles, error), lanes []federation.Lane) *Watch {
	return &Watch{look: look, lanes: lanes}
}

// Look returns the current problems. Its errors are those of Bus.Look.
func (w *Watch) Look(ctx context.Context) (Troubles, error) {
	if len(w.lanes) <= sampleSize {
		return w.look(ctx, w.lanes)
	}
	if time.Since(w.checked) < max(fullCheckEvery, time.Duration(len(w.lanes))*pausePerTopic) {
		found, err := w.look(ctx, w.sample)
		if err != nil {
			return nil, err
		}
		if w.summarize(found) == w.summarize(w.troubles) {
			return w.troubles, nil
		}
	}
	troubles, err := w.look(ctx, w.lanes)
	if err != nil {
		return nil, err
	}
	w.checked, w.troubles, w.sample = time.Now(), troubles, slices.Clone(w.lanes[:sampleSize])
	for _, t := range troubles {
		shown := t.Names[:min(len(t.Names), namesShown)]
		for _, l := range w.lanes[sampleSize:] {
			if slices.Contains(shown, l.Topic()) {
				w.sample = append(w.sample, l)
			}
		}
	}
	return troubles, nil
}

// summarize describes the troubles that affect the sample.
func (w *Watch) summarize(troubles Troubles) string {
	var parts []string
	for _, t := range troubles {
		if t.Kind != TroubleTopic && t.Kind != TroubleRight && t.Kind != TroubleSetting {
			parts = append(parts, string(t.Kind))
			continue
		}
		for _, l := range w.sample {
			if slices.Contains(t.Names, l.Topic()) {
				parts = append(parts, string(t.Kind), t.Setting, l.Topic())
			}
		}
	}
	return strings.Join(parts, " ")
}
