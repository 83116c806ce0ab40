package node

// This file reports whether the core system returns the opening balances, for the status and for the upgrade.

import (
	"context"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/finding"
)

// checkOpenings renews the result of listOpenings, and reports whether the core system has responded.
func (n *Node) checkOpenings(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, peopleWithin)
	defer cancel()
	return n.judgesOpenings() && !n.practice && n.exchange.CheckOpenings(ctx) == nil
}

// judgesOpenings is true on the leader, which makes the look-ups, and on every node during an upgrade.
func (n *Node) judgesOpenings() bool {
	return n.isLeader() || n.ledger.InForce().Format < ledger.FormatResults
}

func (n *Node) listOpenings() []admin.Finding {
	today := date.Of(n.deps.Clock())
	rules, err := n.ledger.InForce().Rules.At(today)
	if err != nil || !n.judgesOpenings() {
		return nil
	}
	if f := n.exchange.Openings().Judge(rules, today); f.Verdict != finding.Good {
		return []admin.Finding{fitness.Export("", fitness.StepOpening, f)}
	}
	return nil
}
