package node

// This file connects the check of the clock after a start, and an operator's confirmation of it.

import (
	"context"
	"strings"
	"sync"
	"time"

	"gongji/gateway/internal/cluster/clockcheck"
)

// confirmClockPrefix is followed by the time that an operator has confirmed on another node.
const confirmClockPrefix = "confirm-clock "

func (n *Node) openClockGuard() error {
	n.clockGuard = &clockcheck.Guard{Deps: clockcheck.Deps{
		Log: n.log, Ledger: n.ledger, Bus: n.bus, Sealer: n.sealer, Core: n.deps.Core,
		Now: n.deps.Clock, Confirmed: n.deps.ConfirmedClock, Random: n.deps.Random, Logger: n.deps.Logger,
	}}
	return nil
}

// checkClock lets a practice restore pass, because it has no witness and its log is thrown away.
func (n *Node) checkClock(ctx context.Context, last time.Time) bool {
	return n.practice || n.clockGuard.Check(ctx, last)
}

// acknowledgeClock confirms this node's clock, and those of the members that agree with it. The operator therefore need
// not find the leader.
func (n *Node) acknowledgeClock(ctx context.Context) {
	n.log.AcknowledgeClock()
	n.clockGuard.Acknowledge()
	request := []byte(confirmClockPrefix + n.deps.Clock().Format(time.RFC3339))
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	var asking sync.WaitGroup
	for _, m := range n.members.ListMembers() {
		asking.Go(func() { _, _ = n.log.AskNode(ctx, m.Peer, request) }) // the status shows a leader that still waits
	}
	asking.Wait()
}

// answerClock reports whether a request comes from acknowledgeClock.
func (n *Node) answerClock(request []byte) bool {
	text, ok := strings.CutPrefix(string(request), confirmClockPrefix)
	at, err := time.Parse(time.RFC3339, text)
	if ok && err == nil && n.deps.Clock().Sub(at).Abs() <= clockcheck.Tolerance {
		n.log.ConfirmClock()
		n.clockGuard.Acknowledge()
	}
	return ok
}

func (n *Node) listClockReasons() []string {
	if !n.clockGuard.IsWaiting() {
		return nil
	}
	return []string{"the clock is not confirmed"}
}

func (n *Node) listClockWarnings() []string {
	var warnings []string
	for _, f := range n.clockGuard.ListFindings() {
		warnings = append(warnings, f.What.EN+". "+f.Fix.EN+" / "+f.What.ZH+"。"+f.Fix.ZH)
	}
	return warnings
}
