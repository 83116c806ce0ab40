package node

// This file ranks the nodes by their health checks, for the choice of the next leader.

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/consensus"
	wire "gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/threshold"
)

const (
	// failingFor is how long a leader's real calls must fail before it yields. A probe of the core system ends sooner.
	failingFor = 7 * time.Second
	// yieldEvery is the least time between two such handovers in a region. It is short, because a needless
	// handover must not delay a needed one for long.
	yieldEvery = time.Minute
)

// Questions to another node.
const (
	askRank     = "rank as leader"
	askSettings = "shared settings"
	tellYield   = "the leader yields"
)

// rank orders the candidates, the best first. Nodes exchange the numbers, so they never change.
type rank int

const (
	rankFit      rank = iota
	rankUnknown       // It is ready, but has not finished a health check.
	rankFlawed        // A check has failed, but payments and the backup would work.
	rankImpaired      // The backup or some brokers would fail, or something hangs.
	rankUnfit         // Payments would fail.
)

// candidate is a member's response to askRank.
type candidate struct {
	member consensus.Member

	Rank   rank `json:"rank"`
	Tested bool `json:"tested"` // Every probe has a result.
	Waits  bool `json:"waits"`  // A leader has yielded within yieldEvery.
}

func (n *Node) rankSelf(ctx context.Context) candidate {
	at := n.relief.yieldedAt.Load()
	own := candidate{Tested: n.fitness.IsComplete(), Waits: at != nil && time.Since(*at) < yieldEvery}
	for _, step := range n.listFailedSteps() {
		own.Rank = max(own.Rank, rankFailure(step))
	}
	switch {
	case len(n.notReady(ctx)) > 0:
		own.Rank = rankUnfit
	case n.hangs():
		own.Rank = max(own.Rank, rankImpaired)
	case len(n.busWatch.lastWarnings()) > 0:
		own.Rank = max(own.Rank, rankFlawed)
	case !own.Tested:
		own.Rank = max(own.Rank, rankUnknown)
	}
	return own
}

func rankFailure(step string) rank {
	switch step {
	case stepCore, stepKafka, stepClients:
		return rankUnfit
	case stepBackup, stepBrokers:
		return rankImpaired
	}
	return rankFlawed
}

// renewRank is rankSelf with new results, as far as they arrive while another node waits.
func (n *Node) renewRank(ctx context.Context) candidate {
	brief, cancel := context.WithTimeout(ctx, n.cfg.Timing.Election/2)
	defer cancel()
	n.fitness.Refresh(brief, fitness.Fresh, 0)
	return n.rankSelf(ctx)
}

// rankHeirs returns the members that could take over, the fittest first.
func (n *Node) rankHeirs(ctx context.Context) []candidate {
	heirs := n.log.ListHeirs(ctx)
	all := make([]candidate, len(heirs))
	var asking sync.WaitGroup
	for i, m := range heirs {
		all[i] = candidate{member: m, Rank: rankUnfit}
		asking.Go(func() {
			_ = json.Unmarshal(n.askMember(ctx, m, askRank), &all[i]) // Without a response, it stays unfit.
		})
	}
	asking.Wait()
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.Rank, b.Rank) })
	return all
}

// listHeirs returns the member only, or else those of the best rank. Even an unfit one is better than an election.
func (n *Node) listHeirs(ctx context.Context, only string) []consensus.Member {
	if only != "" {
		return slices.DeleteFunc(n.log.ListHeirs(ctx), func(m consensus.Member) bool { return m.ID != only })
	}
	var best []consensus.Member
	all := n.rankHeirs(ctx)
	for _, c := range all {
		if c.Rank == all[0].Rank {
			best = append(best, c.member)
		}
	}
	return best
}

// chooseFittest returns one of some members.
func (n *Node) chooseFittest(ctx context.Context, ids []string) string {
	for _, c := range n.rankHeirs(ctx) {
		if slices.Contains(ids, c.member.ID) {
			return c.member.ID
		}
	}
	return ids[0]
}

// answerFitness returns false for questions that are not about the health check.
func (n *Node) answerFitness(ctx context.Context, question []byte) ([]byte, bool) {
	ctx, stop := context.WithTimeout(ctx, n.cfg.Timing.Election) // The caller waits no longer.
	defer stop()
	var answer any
	switch string(question) {
	case askRank:
		answer = n.renewRank(ctx)
	case askSettings:
		answer = n.listShared()
	case tellYield:
		n.relief.yieldedAt.Store(new(time.Now()))
	case askFirstTarget:
		answer = n.anchors[0].Expects(ctx)
	case askSecondTarget:
		answer = n.anchors[1].Expects(ctx)
	default:
		return n.answerEntry(ctx, question)
	}
	data, err := json.Marshal(answer)
	return slices.Concat(question, data), err == nil
}

// rankRealCalls returns the rank that the leader's own work shows. It also renews the probe of the core system.
func (n *Node) rankRealCalls() rank {
	bus, ok := n.bus.(testableBus)
	if n.glanceAtCore().State == wire.CoreAway || ok && bus.HasFailedWithin(failingFor) {
		return rankUnfit
	}
	if n.hangs() {
		return rankImpaired
	}
	if s := n.shipper.Status(); s != nil && s.Problem != "" && s.LagMS > threshold.BackupLag.Milliseconds() {
		return rankImpaired
	}
	return rankFit
}

// yieldWhenFailing is the leader's work.
func (n *Node) yieldWhenFailing(ctx context.Context) error {
	for ; ctx.Err() == nil; leader.Pause(ctx, time.Second) {
		if n.rankRealCalls() == rankFit { //nolint:contextcheck // It waits for a second at most.
			continue
		}
		n.rankHeirs(ctx) // All nodes begin their checks now, because one that hangs has no result before its timeout.
		n.renewRank(ctx)
		leader.Pause(ctx, failingFor)
		if shown := n.rankRealCalls(); shown != rankFit { //nolint:contextcheck // as above
			n.yield(ctx, shown)
		}
	}
	return nil
}

// yield hands over only to a node that passes a test which this one fails. A fault that all nodes share, or that no
// test finds, would follow the leadership.
func (n *Node) yield(ctx context.Context, shown rank) {
	own := n.renewRank(ctx)
	if own.Waits || own.Rank < rankImpaired {
		return
	}
	all := n.rankHeirs(ctx)
	at := slices.IndexFunc(all, func(c candidate) bool { return c.Tested && c.Rank < min(own.Rank, shown) })
	if at < 0 || slices.ContainsFunc(all, func(c candidate) bool { return c.Waits }) {
		return
	}
	n.relief.yieldedAt.Store(new(time.Now()))
	n.askVoters(ctx, tellYield)
	n.deps.Logger.WarnContext(ctx, "this leader's calls keep failing; handing over to a node whose health check passes",
		slog.String("leader", all[at].member.ID), slog.String("reason", strings.Join(n.listFailedSteps(), " ")))
	_ = n.HandOver(ctx, all[at].member.ID) // It logs a failure.
}
