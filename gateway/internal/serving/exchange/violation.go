package exchange

// This file handles what the log reports of a peer's messages: refusals, and entries that were written for nothing.

import (
	"log/slog"
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// auditViolation counts and audits a numbered message that the log has refused.
func (t *term) auditViolation(x ledger.Violation) {
	t.s.Metrics.countRefusedMessage(x.Peer, x.Reason)
	t.s.Audit("message_refused", slog.String("peer", string(x.Peer)), slog.String("reason", x.Reason),
		slog.String("id", x.ID))
}

// chargePeerCost charges a peer's budget with the entries that its messages have cost for nothing.
func (t *term) chargePeerCost(w ledger.PeerCost) {
	if p := t.peer(w.Peer); p != nil {
		p.repeats.use(time.Duration(w.Messages) * repeatCredit) // which these messages have earned on their arrival
		p.chargeRepeat(t.s.Now(), time.Duration(w.Messages)*costEntry)
	}
}
