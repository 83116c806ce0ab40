package host

// This file evens out how many regions each host leads. A host hands a region to one that leads at least two fewer.
// Each such step lowers the sum of the squares of the hosts' counts, so the steps come to an end, wherever the regions'
// nodes stand. No host is in charge, and none needs a list of the others.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/node"
)

const (
	offerTimeout = time.Second
	gapMin       = 2 // over a gap of one a hand-over would only swap the counts
)

// offer is a member that could take over a region.
type offer struct {
	region  *region
	from    *node.Node
	to      string
	leaders int // of the member's host
}

// listLeaders returns the nodes that lead their regions.
func (h *host) listLeaders() map[*region]*node.Node {
	leaders := map[*region]*node.Node{}
	for _, r := range h.listRegions() {
		if s := r.readStatus(); s.Leads {
			leaders[r] = s.node
		}
	}
	return leaders
}

func (h *host) spreadLeaders(ctx context.Context) {
	// Hosts in step would all pick the same idle one at once.
	for pause(ctx, h.cfg.Interval+rand.N(h.cfg.Interval)) { //nolint:gosec // no secret
		h.handOverOne(ctx)
	}
}

// handOverOne stops after one attempt, which outdates the offers.
func (h *host) handOverOne(ctx context.Context) {
	for _, o := range h.gatherOffers(ctx) {
		if len(h.listLeaders())-o.leaders < gapMin {
			return
		}
		err := o.from.HandOver(ctx, o.to) // which logs an attempt that fails
		if errors.Is(err, admin.ErrNoHeir) {
			continue
		}
		if err == nil {
			h.logger.InfoContext(ctx, "transferred leadership to a host that leads fewer regions",
				slog.String("region", o.region.code), slog.String("peer", o.to))
		}
		o.region.handOverAt = time.Now()
		return
	}
}

// gatherOffers asks the other voters of the regions that this host leads. The idlest comes first.
func (h *host) gatherOffers(ctx context.Context) []offer {
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	var (
		mu     sync.Mutex
		calls  sync.WaitGroup
		offers []offer
	)
	for r, n := range h.listLeaders() {
		if time.Since(r.handOverAt) < pauseIntervals*h.cfg.Interval {
			continue
		}
		lead, _ := n.Log().Leadership()
		for _, m := range n.Log().Members() {
			if !m.Voter || m.ID == lead.LeaderID {
				continue
			}
			calls.Go(func() {
				if leaders, ok := n.AskOffer(ctx, m.Addr); ok {
					mu.Lock()
					defer mu.Unlock()
					offers = append(offers, offer{region: r, from: n, to: m.ID, leaders: leaders})
				}
			})
		}
	}
	calls.Wait()
	slices.SortFunc(offers, func(a, b offer) int { return cmp.Compare(a.leaders, b.leaders) })
	return offers
}
