package node

// This file changes the leader so that no request is refused: docs/operations/nodes.md.

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/ops/admin"
)

const (
	// holdElections times timing.election is how long requests wait for a leader: enough for most elections.
	holdElections = 3
	// cutAfter is when requests that wait for another region are answered with what is known, since all new ones wait for
	// them. pauseMax is when leadership goes all the same: a look-up has ended by then.
	cutAfter = 2 * time.Second
	pauseMax = 5 * time.Second
	// passTries: raft's attempt fails if a heartbeat reaches the heir just as it stands for election.
	passTries = 3
	lookEvery = 5 * time.Millisecond
)

// askReads is a question to another node. An answer begins with its question, which no refusal of another version does.
const askReads = "reads of term "

// HandOver gives leadership to the member to, or to the fittest if that is empty, and returns when another node serves.
// Requests under way end first, and new ones wait. Nothing is disturbed if this node does not lead, or no such member
// can; both are errors.
func (n *Node) HandOver(ctx context.Context, to string) error {
	select {
	case n.relief.turn <- struct{}{}:
		defer func() { <-n.relief.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	before, _ := n.log.Leadership()
	if !before.Leader {
		return admin.ErrNotLeader
	}
	heirs := n.listHeirs(ctx, to)
	if len(heirs) == 0 {
		return admin.ErrNoHeir
	}
	// A caller that goes away must not let requests in while raft refuses their commands. Each step has its own bound.
	ctx, began := context.WithoutCancel(ctx), time.Now()
	defer n.api.ResumeRequests()
	n.awaitRequests(n.api.PauseRequests())
	if err := n.passLeadership(ctx, heirs, before.Term); err != nil {
		n.deps.Logger.WarnContext(ctx, "failed to transfer leadership", slog.Any("error", err))
		return err
	}
	now, _ := n.log.Leadership()
	n.deps.Logger.InfoContext(ctx, "transferred leadership", slog.String("leader", now.LeaderID),
		slog.Float64("took_seconds", time.Since(began).Seconds()))
	return nil
}

func (n *Node) awaitRequests(ended <-chan struct{}) {
	defer n.exchange.CutWaits(false)
	cut, limit := time.After(cutAfter), time.After(pauseMax)
	if n.guard.findOutage() != nil || n.hasCoreFault() { // Requests that need either cannot finish here.
		cut, limit = time.After(0), time.After(time.Second)
	}
	for {
		select {
		case <-cut:
			n.exchange.CutWaits(true)
		case <-ended:
			return
		case <-limit:
			return
		}
	}
}

func (n *Node) passLeadership(ctx context.Context, heirs []consensus.Member, term uint64) error {
	var err error
	for try := range passTries {
		err = n.log.PassLeadership(ctx, heirs[try%len(heirs)])
		if err == nil || errors.Is(err, consensus.ErrNoLeader) { // an attempt may succeed after its time
			return n.awaitHeir(ctx, term)
		}
		leader.Pause(ctx, lookEvery) // raft answers before it takes the next attempt
	}
	return err
}

// awaitHeir waits until another node serves, and has fetched the nonces of reads if its version does that.
func (n *Node) awaitHeir(ctx context.Context, term uint64) error {
	if !awaitCondition(ctx, holdElections*n.cfg.Timing.Election, func(ctx context.Context) bool {
		now, _ := n.log.Leadership()
		return now.Term > term && now.LeaderID != "" && now.LeaderID != n.cfg.NodeID && n.reachesLeader(ctx)
	}) {
		return consensus.ErrNoLeader
	}
	awaitCondition(ctx, n.cfg.Timing.Election, func(ctx context.Context) bool {
		return n.relief.readsAsked.Load() >= term && n.reachesLeader(ctx) // that round lets the answer leave
	})
	return nil
}

func (n *Node) reachesLeader(ctx context.Context) bool {
	return leader.CatchUp(ctx, n.log) == nil
}

// awaitCondition reports whether a condition came to hold in time.
func awaitCondition(ctx context.Context, most time.Duration, holds func(context.Context) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for ; !holds(ctx); leader.Pause(ctx, lookEvery) {
		if ctx.Err() != nil {
			return false
		}
	}
	return true
}

// fetchReads asks all members, since this node may never have heard who led that term.
func (n *Node) fetchReads(term uint64) []byte {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var (
		calls sync.WaitGroup
		first sync.Once
		reads []byte
	)
	for _, m := range n.log.Members() {
		calls.Go(func() {
			if data := n.askMember(ctx, m, askReads+strconv.FormatUint(term, 10)); len(data) > 0 {
				first.Do(func() { reads = data })
				cancel()
			}
		})
	}
	calls.Wait()
	return reads
}

// askMember returns nil if the member does not answer the question.
func (n *Node) askMember(ctx context.Context, m consensus.Member, question string) []byte {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.Election)
	defer cancel()
	answer, err := n.log.AskNode(ctx, m.Addr, []byte(question))
	if data, ok := bytes.CutPrefix(answer, []byte(question)); ok && err == nil {
		return data
	}
	return nil
}

// answerHandOver returns false for questions that are not of this file.
func (n *Node) answerHandOver(question []byte) ([]byte, bool) {
	digits, ok := bytes.CutPrefix(question, []byte(askReads))
	term, err := strconv.ParseUint(string(digits), 10, 64)
	if !ok || err != nil {
		return nil, false
	}
	defer n.relief.readsAsked.Store(term)
	return slices.Concat(question, n.api.HandOnReads(term)), true
}
