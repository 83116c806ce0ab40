package archive

// This file spreads the writing of an archive over time. At once it would take a processor for a second or more, on all
// nodes together, and payments would wait for that.

import (
	"context"
	"time"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	pageMessages = 256                    // a few milliseconds of work; each page searches its place in the state anew
	pageTimeMax  = 128 * time.Millisecond // 2,000 messages a second
	// paceLead is how many times as fast as its messages came an archive is written at least, so that it is done long
	// before the next one is due.
	paceLead = 3
)

// pace says when the pages of one archive are due. A writer that is behind does not wait.
type pace struct {
	pageTime time.Duration
	next     time.Time
}

func newPace(a *ledger.ArchiveRecord) *pace {
	pages := time.Duration(a.CountMessages()/pageMessages + 1) //nolint:gosec // far fewer than that
	return &pace{pageTime: min(a.Cut.Sub(a.Since)/paceLead/pages, pageTimeMax), next: time.Now()}
}

func (p *pace) awaitPage(ctx context.Context) error {
	if wait := time.Until(p.next); wait > 0 {
		leader.Pause(ctx, wait)
	}
	p.next = p.next.Add(p.pageTime)
	return ctx.Err()
}
