package search

// This file orders the events of several regions, whose clocks differ.

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/support/lists"
)

// SortRegionEvents returns one region's events in the order of its log. Within one log entry, that is what was
// received, what this changed, and what was sent. It needs the exact timestamps, which a client.TraceEvent lacks.
func SortRegionEvents(events []*wirepb.TraceEvent) []*wirepb.TraceEvent {
	rank := func(e *wirepb.TraceEvent) int {
		switch {
		case e.GetMessageId() == "":
			return 1
		case strings.HasPrefix(e.GetWhat(), "sent "):
			return 2
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(events), func(a, b *wirepb.TraceEvent) int {
		return cmp.Or(cmp.Compare(a.GetTime(), b.GetTime()), rank(a)-rank(b))
	})
}

// causalEvent is an event with what must precede it. Keys name messages and state changes.
type causalEvent struct {
	client.TraceEvent

	at    time.Time
	key   string
	needs []string
}

func newCausalEvent(e *client.TraceEvent) *causalEvent {
	c := &causalEvent{TraceEvent: *e}
	c.at, _ = time.Parse(time.RFC3339Nano, e.Time) // an event without a time comes first
	sent, received := "sent "+e.MessageID, "received "+e.MessageID
	switch word, _, _ := strings.Cut(e.What, " "); {
	case word == "sent":
		c.key = sent
	case word == "received":
		c.key, c.needs = received, []string{sent}
	case word == "receipt":
		c.needs = []string{sent, received}
	case word == "payment" && e.FromState == "":
		c.key = "created"
	case word == "payment":
		c.key = e.ToState
	case word == "hold" && e.ToState == client.PaymentCaptured: // a region may report its states without its messages
		c.needs = []string{"created", client.PaymentCapturing}
	default:
		c.needs = []string{"created"}
	}
	return c
}

// causalMerge merges the events of regions, each in the order of its own log.
type causalMerge struct {
	regions []string // the visit region first
	queues  map[string][]*causalEvent
	pending map[string]bool // the keys of events that are still queued
}

// SortByCause orders events so that a message is sent before it is received, and received before it is acknowledged.
// Clocks decide only between events that do not depend on each other. The events of each region must be in order.
func SortByCause(origin string, events []client.TraceEvent) []client.TraceEvent {
	m := causalMerge{queues: map[string][]*causalEvent{}, pending: map[string]bool{}}
	for i := range events {
		e := newCausalEvent(&events[i])
		m.queues[e.Region], m.pending[e.key] = append(m.queues[e.Region], e), true
	}
	for _, queue := range m.queues {
		slices.SortStableFunc(queue, func(a, b *causalEvent) int { return a.at.Compare(b.at) })
	}
	m.regions = append([]string{origin}, lists.Keys(m.queues)...)
	out := events[:0]
	for range events {
		region, i := m.chooseNext()
		e := m.queues[region][i]
		m.queues[region], out = slices.Delete(m.queues[region], i, i+1), append(out, e.TraceEvent)
		delete(m.pending, e.key)
	}
	return out
}

func (m *causalMerge) isReady(e *causalEvent) bool {
	return !slices.ContainsFunc(e.needs, func(key string) bool { return m.pending[key] })
}

// chooseNext returns the region of the next event, and its place in that region's queue.
func (m *causalMerge) chooseNext() (string, int) {
	var next *causalEvent
	for _, region := range m.regions {
		if q := m.queues[region]; len(q) > 0 && m.isReady(q[0]) && (next == nil || q[0].at.Before(next.at)) {
			next = q[0]
		}
	}
	if next != nil {
		return next.Region, 0
	}
	// All regions wait for each other if log entries share a timestamp, or if a peer reports an impossible order.
	last := ""
	for _, region := range m.regions {
		if i := slices.IndexFunc(m.queues[region], m.isReady); i >= 0 {
			return region, i
		}
		if len(m.queues[region]) > 0 {
			last = region
		}
	}
	return last, 0
}
