package journal

// This file writes the index from which statements are read.

import (
	"fmt"
	"slices"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// MovementKey is the key of a movement; n is the number of a refund, 0 for what a hold did itself.
func MovementKey(at time.Time, holdID string, kind hold.MoveKind, n int) string {
	return fmt.Sprintf("%0*x.%s.%d.%d", ledger.StampDigits, at.UnixMicro(), holdID, kind, n)
}

// PostMovements brings the index in line with the movements of a hold. A hold of a payment that came to nothing stands
// in no statement, unless its money was taken all the same. That is known only when the release arrives, so its
// movements are taken out of the index then.
func (x *Tx) PostMovements(h *ledger.HoldRecord) {
	if h.Account == "" {
		return
	}
	hidden := h.Void && h.Captured == 0
	for _, m := range h.Movements() {
		bit := uint64(1) << m.Kind
		if posted := h.Posted&bit != 0; posted == !hidden {
			continue
		}
		key := state.Key(state.KeyStatement, state.JoinKey(h.Account)+MovementKey(m.At, h.ID, m.Kind, 0))
		if hidden {
			x.Delete(key)
		} else {
			x.Set(key, []byte(h.GrantID))
		}
		h.Posted ^= bit
	}
}

// PostReturn adds money that came back to the index.
func (x *Tx) PostReturn(h *ledger.HoldRecord, r *ledger.ReturnRecord) {
	_, n, ok := refund.OfID(r.RefundID)
	if !ok || h.Account == "" || r.State != refund.ReturnDone {
		return
	}
	x.Set(state.Key(state.KeyStatement, state.JoinKey(h.Account)+MovementKey(r.Ended, h.ID, hold.MoveRefund, n)),
		[]byte(h.GrantID))
}

// InstitutionName is the name that this region gives the payers' homes. It is empty for an unknown institution.
func (x *Tx) InstitutionName(institution string) string {
	if x.ReplaysBefore(ledger.FormatWallet) {
		return ""
	}
	rules, _ := x.Rules.At(x.Today()) // without rules, only the table is read
	found, err := x.View().Institution(rules, institution)
	x.Fail(err)
	if found == nil {
		return ""
	}
	return found.Name
}

// AcceptName returns a name that a peer has sent, or nothing if it cannot be stored or shown.
func (x *Tx) AcceptName(name string) string {
	if x.ReplaysBefore(ledger.FormatWallet) || len(name) > ledger.TextMax ||
		slices.ContainsFunc([]rune(name), isUnprintable) {
		return ""
	}
	return name
}

// isUnprintable uses fixed ranges, because the Unicode tables differ between Go releases.
func isUnprintable(r rune) bool { return r < ' ' || r >= 0x7f && r < 0xa0 }
