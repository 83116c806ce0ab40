package node

// This file reports whether the core system returns the opening balances, for the status and for the upgrade.

import (
	"context"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/support/finding"
)

// checkOpenings renews the result of listOpenings for the status. askCore reports a core system that does not respond.
func (n *Node) checkOpenings(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, peopleWithin)
	defer cancel()
	payers := 1 // The look-ups of payments find the others.
	if n.ledger.InForce().Format < ledger.FormatResults {
		payers = exchange.SampleSmall
	}
	if n.judgesOpenings() && !n.practice {
		_ = n.exchange.CheckOpenings(ctx, payers)
	}
}

// sampleCore makes the look-ups of an upgrade. Nobody waits for it, so only each look-up has a timeout.
func (n *Node) sampleCore(ctx context.Context) error {
	return n.exchange.CheckOpenings(ctx, exchange.SampleLarge)
}

// judgesOpenings is true on the leader, which makes the look-ups, and on every node during an upgrade.
func (n *Node) judgesOpenings() bool {
	return n.isLeader() || n.ledger.InForce().Format < ledger.FormatResults
}

// listOpenings judges what the look-ups have shown, and makes no call.
func (n *Node) listOpenings() []admin.Finding {
	if !n.judgesOpenings() {
		return nil
	}
	seen := n.exchange.Openings()
	seen.AreOdd = n.exchange.HasOddOpenings() && n.ledger.InForce().Format < ledger.FormatResults &&
		!slices.Contains(n.cfg.Upgrade.Without, fitness.StepOpening)
	f := seen.JudgeBook(n.ledger.InForce().Rules, date.Of(n.deps.Clock()))
	if f.Verdict == finding.Good {
		return nil
	}
	return []admin.Finding{fitness.Export("", fitness.StepOpening, f)}
}
