package rebuild

// This file applies the facts that a recovery has collected, and rebuilds grants and virtual limits from them.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func count(n *int, changed bool) {
	if changed {
		*n++
	}
}

// Rebuild applies one batch of the facts from a source.
func Rebuild(x *journal.Tx, _ time.Time, c *ledger.Rebuild) state.Outcome {
	s := findPendingSource(x, c.Generation, c.Source)
	if s == nil {
		return state.Outcome{Replay: true}
	}
	for i := range c.Covers {
		rebuildCover(x, &c.Covers[i])
	}
	for i := range c.Holds {
		count(&s.Counts.Holds, rebuildHold(x, c.Source, &c.Holds[i]))
		reportPossibleShortfall(x, c.Source, &c.Holds[i])
		for j := range c.Refunds { // the next hold may need the money that came back
			if c.Refunds[j].HoldID == c.Holds[i].ID {
				count(&s.Counts.Refunds, payer.RebuildReturn(x, c.Source, &c.Refunds[j]))
			}
		}
	}
	for i := range c.Legs {
		count(&s.Counts.Legs, visit.RebuildLeg(x, c.Source, &c.Legs[i]))
	}
	visit.RebuildInsuredYears(x, c.Years)
	for i := range c.Refunds {
		deferRefundFacts(x, c.Source, &c.Refunds[i])
		returned, asked := payer.RebuildReturn(x, c.Source, &c.Refunds[i]), MergeRefund(x, c.Source, &c.Refunds[i])
		count(&s.Counts.Refunds, returned || asked)
	}
	for _, data := range c.Grants {
		body, _ := wire.Decode([]byte(data)) // the leader has decoded it, and a nil body has no notice
		count(&s.Counts.Grants,
			rebuildGrant(x, c.Source, body.GetGrantNotice()) || rebuildMandate(x, c.Source, body.GetMandateNotice()))
	}
	storeSource(x, s)
	return state.Outcome{}
}

// reportPossibleShortfall raises the alarm of a local payment whose released hold may have had a rejected capture. It
// also marks the payment as unproven, so that settle gives no final result while the alarm is open.
func reportPossibleShortfall(x *journal.Tx, source federation.Region, f *ledger.HoldFacts) {
	if x.ReplaysBefore(ledger.FormatResults) || source != x.Self || f.Take == 0 || hold.ParseEnd(f.End) != hold.Released {
		return
	}
	if h := x.Holds.Get(f.ID); h != nil {
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.PaymentID, "", f.Take)
		x.Set(state.Key(state.KeyRecovery, ledger.PartUnproven+h.PaymentID), nil)
	}
}

// rebuildGrant applies the last notice that this region had sent about a grant. A grant that was made in the lost
// interval cannot be rebuilt, because no notice names its payer. It is ended at the beneficiary's home.
func rebuildGrant(x *journal.Tx, home federation.Region, n *wirepb.GrantNotice) bool {
	if !ledger.IsIDOf("g", n.GetGrantId(), x.Self) {
		return false
	}
	g, status := x.Grants.Get(n.GetGrantId()), grant.Status(n.GetStatus())
	if g == nil && status == grant.StatusRevoked {
		payer.NoteLostEnd(x, home, n.GetGrantId(), grant.Cause(n.GetEndCause()))
	}
	if g == nil && !status.Final() {
		n.Revision, n.Status = n.GetRevision()+1, string(grant.StatusEnded)
		x.SendTo(home, &wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: n}}, nil, nil)
		return true
	}
	if g == nil || g.BeneficiaryRegion != string(home) || n.GetRevision() < g.Version ||
		n.GetRevision() == g.Version && g.ChangedAt.Before(x.History.Began) {
		return false
	}
	payer.TransitionGrant(x, x.Now, ledger.Request{}, g.ID, func(g grant.Grant) (grant.Grant, error) {
		g.Version = n.GetRevision() + 1
		if g.Status.Final() {
			return g, nil
		}
		g.Status, g.Cause, g.ChangedAt = status, payer.CauseWithEvent(x, grant.Cause(n.GetEndCause()), n.GetEndEvent()), x.Now
		g.Terms.PerPaymentLimit, g.Terms.AnnualLimit = payer.ParseLimit(n.GetPerPaymentLimit()),
			payer.ParseLimit(n.GetAnnualLimit())
		if !x.ReplaysBefore(ledger.FormatWallet) {
			g.Terms.MonthlyLimit = payer.ParseLimit(n.GetMonthlyLimit())
		}
		g.Terms.ValidUntil, _ = date.Parse(n.GetValidUntil()) // an empty date means that the grant has no end
		var err error
		g.Terms.ValidFrom, err = date.Parse(n.GetValidFrom())
		return g, err
	})
	payer.RebuildDeparture(x, x.Grants.Get(g.ID))
	return true
}

// rebuildMandate ends a mandate that was ended or made in the lost interval, and moves the revisions past the lost
// ones.
func rebuildMandate(x *journal.Tx, home federation.Region, n *wirepb.MandateNotice) bool {
	g := x.Grants.Get(n.GetGrantId())
	if g == nil || g.BeneficiaryRegion != string(home) {
		return false
	}
	rec := x.Mandates.Get(ledger.GrantMandatesKey(g.ID))
	if rec == nil {
		rec = new(ledger.MandatesRecord)
	}
	rec.Revision = max(rec.Revision, n.GetRevision())
	x.Mandates.Put(ledger.GrantMandatesKey(g.ID), rec)
	i := slices.IndexFunc(rec.List, func(m ledger.Mandate) bool { return m.ID == n.GetMandateId() })
	switch active := n.GetStatus() == ledger.MandateActive; {
	case active && (i < 0 || rec.List[i].Status != ledger.MandateActive):
		payer.SendMandateNotice(x, g, rec,
			&ledger.Mandate{ID: n.GetMandateId(), Purpose: policy.Purpose(n.GetPurpose()), Status: ledger.MandateEnded})
	case !active && i >= 0 && rec.List[i].Status == ledger.MandateActive:
		payer.EndMandatesOf(x, x.Now, g, n.GetMandateId())
	default:
		return false
	}
	return true
}

// rebuildCover makes a cover name the holds that the core system has now.
func rebuildCover(x *journal.Tx, f *ledger.CoverFacts) {
	c, g := x.Covers.Get(f.GrantID), x.Grants.Get(f.GrantID)
	if payer.IsLostCover(x, c, g) {
		c = nil
	}
	doubtCover(x, c, f)
	if c != nil && g != nil {
		payer.ResetCover(x, c, g, f)
	}
}

// adoptLostCover keeps the unreleased backing holds of a lost wallet in a cover without a grant. Their release is then
// repeated, and listed as open work.
func adoptLostCover(x *journal.Tx, n *ledger.WalletNote) {
	if len(n.Unreleased) == 0 || x.Grants.Get(n.GrantID) != nil {
		return
	}
	c := cmp.Or(x.Covers.Get(n.GrantID), &ledger.Cover{GrantID: n.GrantID})
	for _, h := range n.Unreleased {
		c.Holds = ledger.AppendOnce(c.Holds, h)
	}
	payer.ReleaseLostCover(x, c)
}

// rebuildGrantEnd ends a grant again whose end this region had acknowledged, but not announced before its loss.
func rebuildGrantEnd(x *journal.Tx, n *ledger.GrantEndNote) {
	switch g := x.Grants.Get(n.GrantID); {
	case g == nil && n.Renounced:
		payer.NoteLostEnd(x, n.Peer, n.GrantID, grant.CauseBeneficiary)
	case g == nil || g.Status.Final():
	case n.Renounced:
		payer.EndForBeneficiary(x, x.Now, n.Peer, n.GrantID, grant.Grant.Renounce)
	default:
		payer.HandleInsuranceEnded(x, x.Now, n.Peer, n.GrantID, n.Event)
	}
}

// doubtRemadeWallets applies a peer's holds to the wallets that were created before that peer was read.
func doubtRemadeWallets(x *journal.Tx) {
	for _, key := range x.ListKeys(state.Key(state.KeyRecovery, ledger.PartRemade), math.MaxInt) {
		id, _ := x.Get(state.Key(state.KeyRecovery, key))
		payer.DoubtLaterWallet(x, x.Grants.Get(string(id)))
	}
}
