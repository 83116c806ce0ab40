package ledger

// This file applies the facts that a recovery has collected, and rebuilds grants and virtual limits from them.

import (
	"cmp"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// coverNumberSkip is added to a cover's references, because the core system does not list those that it has refused.
const coverNumberSkip = 1000

func count(n *int, changed bool) {
	if changed {
		*n++
	}
}

func (x *tx) rebuild(_ time.Time, c *Rebuild) state.Outcome {
	s := x.findPendingSource(c.Generation, c.Source)
	if s == nil {
		return state.Outcome{Replay: true}
	}
	for i := range c.Covers {
		x.rebuildCover(&c.Covers[i])
	}
	for i := range c.Holds {
		count(&s.Counts.Holds, x.rebuildHold(c.Source, &c.Holds[i]))
		for j := range c.Refunds { // the next hold may need the money that came back
			if c.Refunds[j].HoldID == c.Holds[i].ID {
				count(&s.Counts.Refunds, x.rebuildReturn(c.Source, &c.Refunds[j]))
			}
		}
	}
	for i := range c.Legs {
		count(&s.Counts.Legs, x.rebuildLeg(c.Source, &c.Legs[i]))
	}
	x.rebuildInsuredYears(c.Years)
	for i := range c.Refunds {
		x.deferRefundFacts(c.Source, &c.Refunds[i])
		returned, asked := x.rebuildReturn(c.Source, &c.Refunds[i]), x.rebuildRefund(c.Source, &c.Refunds[i])
		count(&s.Counts.Refunds, returned || asked)
	}
	for _, data := range c.Grants {
		body, _ := wire.Decode([]byte(data)) // the leader has decoded it, and a nil body has no notice
		count(&s.Counts.Grants,
			x.rebuildGrant(c.Source, body.GetGrantNotice()) || x.rebuildMandate(c.Source, body.GetMandateNotice()))
	}
	x.storeSource(s)
	return state.Outcome{}
}

// rebuildGrant applies the last notice that this region had sent about a grant. A grant that was made in the lost
// interval cannot be rebuilt, because no notice names its payer. It is ended at the beneficiary's home.
func (x *tx) rebuildGrant(home federation.Region, n *wirepb.GrantNotice) bool {
	if !isIDOf("g", n.GetGrantId(), x.Self) {
		return false
	}
	g, status := x.grants.Get(n.GetGrantId()), grant.Status(n.GetStatus())
	if g == nil && !status.Final() {
		n.Revision, n.Status = n.GetRevision()+1, string(grant.StatusEnded)
		x.sendTo(home, &wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: n}}, nil, nil)
		return true
	}
	if g == nil || g.BeneficiaryRegion != string(home) || n.GetRevision() < g.Version ||
		n.GetRevision() == g.Version && g.ChangedAt.Before(x.History.Began) {
		return false
	}
	x.transitionGrant(x.Now, Request{}, g.ID, func(g grant.Grant) (grant.Grant, error) {
		if g.Version = n.GetRevision() + 1; g.Status.Final() {
			return g, nil
		}
		g.Status, g.Cause, g.ChangedAt = status, x.causeWithEvent(grant.Cause(n.GetEndCause()), n.GetEndEvent()), x.Now
		g.Terms.PerPaymentLimit, g.Terms.AnnualLimit = parseLimit(n.GetPerPaymentLimit()), parseLimit(n.GetAnnualLimit())
		if x.Format >= FormatWallet {
			g.Terms.MonthlyLimit = parseLimit(n.GetMonthlyLimit())
		}
		g.Terms.ValidUntil, _ = date.Parse(n.GetValidUntil()) // an empty date means that the grant has no end
		var err error
		g.Terms.ValidFrom, err = date.Parse(n.GetValidFrom())
		return g, err
	})
	x.rebuildDeparture(x.grants.Get(g.ID))
	return true
}

// rebuildMandate ends a mandate that was ended or made in the lost interval, and moves the revisions past the lost
// ones.
func (x *tx) rebuildMandate(home federation.Region, n *wirepb.MandateNotice) bool {
	g := x.grants.Get(n.GetGrantId())
	if g == nil || g.BeneficiaryRegion != string(home) {
		return false
	}
	rec := x.mandates.Get(grantMandatesKey(g.ID))
	if rec == nil {
		rec = new(MandatesRecord)
	}
	rec.Revision = max(rec.Revision, n.GetRevision())
	x.mandates.Put(grantMandatesKey(g.ID), rec)
	i := slices.IndexFunc(rec.List, func(m Mandate) bool { return m.ID == n.GetMandateId() })
	switch active := n.GetStatus() == MandateActive; {
	case active && (i < 0 || rec.List[i].Status != MandateActive):
		x.sendMandateNotice(g, rec,
			&Mandate{ID: n.GetMandateId(), Purpose: policy.Purpose(n.GetPurpose()), Status: MandateEnded})
	case !active && i >= 0 && rec.List[i].Status == MandateActive:
		x.endMandatesOf(x.Now, g, n.GetMandateId())
	default:
		return false
	}
	return true
}

// rebuildCover makes a cover name the holds that the core system has now.
func (x *tx) rebuildCover(f *CoverFacts) {
	c, g := x.covers.Get(f.GrantID), x.grants.Get(f.GrantID)
	if x.isLostCover(c, g) {
		c = nil
	}
	if x.doubtCover(c, f); c != nil && g != nil {
		x.resetCover(c, g, f)
	}
}

func (x *tx) resetCover(c *Cover, g *GrantRecord, f *CoverFacts) {
	c.Holds, c.Number = slices.Clone(f.Open), max(c.Number, f.Number)+coverNumberSkip
	c.ForTopUp, c.Floor = false, 0 // what the core holds for a requested top-up is released and asked for again
	c.Replaced, c.Drawn = 0, max(c.Drawn, c.sumHolds().Less(g.Reserve.Left))
	x.planCoverCall(c, g.Reserve.Left)
}

// adoptLostCover keeps the unreleased backing holds of a lost wallet in a cover without a grant. Their release is then
// repeated, and listed as open work.
func (x *tx) adoptLostCover(n *WalletNote) {
	if len(n.Unreleased) == 0 || x.grants.Get(n.GrantID) != nil {
		return
	}
	c := cmp.Or(x.covers.Get(n.GrantID), &Cover{GrantID: n.GrantID})
	for _, h := range n.Unreleased {
		c.Holds = appendOnce(c.Holds, h)
	}
	x.releaseLostCover(c)
}

func (x *tx) isLostCover(c *Cover, g *GrantRecord) bool {
	return c != nil && g == nil && x.Format >= FormatRoutine
}

// releaseLostCover releases the next hold of a lost wallet, or deletes the cover if none is left.
func (x *tx) releaseLostCover(c *Cover) {
	if len(c.Holds) > 0 {
		x.keepCover(c, hold.CallRelease, hold.CallWait)
		return
	}
	x.keepCover(c, 0, 0)
	x.covers.Put(c.GrantID, nil)
}

// RegionOfID returns the region that has made an id, or "".
func RegionOfID(id string) federation.Region { return regionOfID(id) }
