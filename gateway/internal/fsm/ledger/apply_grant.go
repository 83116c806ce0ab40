package ledger

// This file carries out commands and messages about grants. The payer's home keeps the grant; the beneficiary's home
// keeps an index of grants, which notices from the payers' homes keep up to date.

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// makeGrant makes a grant. The first check that fails gives the answer, in the order of grant.New.
func (x *tx) makeGrant(now time.Time, c *MakeGrant) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	rules, err := x.Rules.At(date.Of(now))
	if err != nil {
		return state.Refuse(code.RelationNotAllowed)
	}
	payer := x.personStanding(&c.Payer, c.PayerFacts)
	beneficiary := c.Standing
	home := federation.Region(c.Beneficiary.Region)
	if home == x.Self && x.cfg.Book != nil {
		beneficiary = x.personStanding(&c.Beneficiary, nil)
	}
	payerNo, beneficiaryNo := x.personNumber(&c.Payer), x.personNumber(&c.Beneficiary)
	if payer = x.standingAfterEvents(payerNo, payer); home == x.Self {
		beneficiary = x.standingAfterEvents(beneficiaryNo, beneficiary)
	}
	if c.Payer.Token == c.Beneficiary.Token {
		beneficiaryNo = payerNo
	}
	digest := x.cfg.Hash([]byte(rules.Commitment.TextZH))
	pair := state.JoinKey(payerNo, beneficiaryNo)
	day := date.Of(now)
	g, err := grant.New(c.Terms, grant.Facts{
		ID: c.GrantID, Payer: grant.PersonRef(payerNo), Beneficiary: grant.PersonRef(beneficiaryNo),
		PayerRegion: string(x.Self), BeneficiaryRegion: c.Beneficiary.Region,
		PayerStanding: payer, BeneficiaryStanding: beneficiary, Rules: rules,
		CommitmentDigest: hex.EncodeToString(digest[:]), PairOpen: x.PairForGrant(now, home, c.Terms),
		Duplicate: x.hasBlockingGrant(pair, day), At: now,
		BothConsents: rules.Consent.Both(policy.ScopeOf(string(x.Self), c.Beneficiary.Region)),
	})
	if err == nil {
		err = x.checkBinding(&g, c.ImplausibleAges, rules)
	}
	if err != nil {
		return refusalOf(err)
	}
	if err = x.checkFirstAmount(payerNo, c, rules); err != nil {
		return refusalOf(err)
	}
	x.findOrAddPerson(&c.Payer) // only now: a refused grant registers nobody
	x.findOrAddPerson(&c.Beneficiary)
	x.renameVisitor(&c.Beneficiary)
	rec := &GrantRecord{Grant: g, Persons: c.Persons, Request: c.Request.ID}
	if x.Format >= FormatNotices {
		rec.Platform = c.Request.Platform
	}
	x.publishGrant(rec)
	x.createReserve(now, rec, rules)
	x.keepGrant(now, rec)
	x.pairs.Put(pair, &pairRecord{GrantID: g.ID})
	x.Set(state.Key(state.KeyByPayer, state.JoinKey(payerNo, g.ID)), nil)
	x.Set(state.Key(state.KeyByBeneficiary, state.JoinKey(beneficiaryNo, g.ID)), nil)
	x.Set(state.Key(state.KeyByHome, state.JoinKey(g.BeneficiaryRegion, g.ID)), nil)
	x.rememberRequest(now, c.Request, RequestResultGrant, g.ID)
	x.sendGrantNotice(rec, &c.Beneficiary)
	x.keepGrantTag(g.ID)
	x.continueLostGrant(rec)
	return state.Outcome{ID: g.ID}
}

// hasBlockingGrant reports whether the two persons have a grant that excludes another one.
func (x *tx) hasBlockingGrant(pair string, day date.Date) bool {
	p := x.pairs.Get(pair)
	if p == nil {
		return false
	}
	g := x.grants.Get(p.GrantID)
	return g != nil && g.Blocks(day)
}

// sendGrantNotice sends the beneficiary's home the present state of a grant; who may be nil for a beneficiary on
// record.
func (x *tx) sendGrantNotice(g *GrantRecord, who *Person) {
	p := x.persons.Get(string(g.Payer))
	if p == nil {
		x.Fail(fmt.Errorf("ledger: the payer of a grant is missing from the state"))
		return
	}
	if who == nil {
		b := x.persons.Get(string(g.Beneficiary))
		if b == nil {
			x.Fail(fmt.Errorf("ledger: the beneficiary of a grant is missing from the state"))
			return
		}
		who = &Person{Number: string(g.Beneficiary), MaskedNumber: b.MaskedNumber, MaskedName: b.MaskedName, Region: b.Region}
	}
	n := &wirepb.GrantNotice{
		GrantId: g.ID, Revision: g.Version, Relation: string(g.Terms.Relation), Status: string(g.Status),
		ValidFrom: g.Terms.ValidFrom.String(), Created: g.CreatedAt.UnixMicro(),
		Payer: p.MaskedNumber, PayerName: p.MaskedName, Channel: string(g.Terms.Channel), Funding: string(g.Terms.Funding),
		EndCause: string(g.Cause.General()), EndEvent: string(g.Cause.Event()),
	}
	if rules, err := x.Rules.At(date.Of(x.Now)); err == nil {
		n.Hotline = rules.Hotline
	}
	if g.Terms.ValidUntil != 0 {
		n.ValidUntil = g.Terms.ValidUntil.String()
	}
	if g.Terms.PerPaymentLimit > 0 {
		n.PerPaymentLimit = g.Terms.PerPaymentLimit.String()
	}
	if g.Terms.AnnualLimit > 0 {
		n.AnnualLimit = g.Terms.AnnualLimit.String()
	}
	if g.Terms.MonthlyLimit > 0 {
		n.MonthlyLimit = g.Terms.MonthlyLimit.String()
	}
	if g.Terms.Limit > 0 {
		n.Limit = g.Terms.Limit.String()
	}
	x.sendTo(federation.Region(g.BeneficiaryRegion),
		&wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: n}}, &g.Persons, who)
	if g.Status.Final() {
		x.endMandatesOf(x.Now, g, "")
	} else {
		x.sendMandateNotices(g)
	}
}

// transitionGrant applies a transition to a grant and sends the beneficiary's home the new state.
func (x *tx) transitionGrant(
	now time.Time, r Request, id string, by func(grant.Grant) (grant.Grant, error),
) state.Outcome {
	if r.ID != "" {
		if out, done := x.checkRequest(r); done {
			return out
		}
	}
	g := x.grants.Get(id)
	if g == nil {
		return state.Refuse(code.NotFound)
	}
	next, err := by(g.Grant)
	if err != nil {
		return refusalOf(err)
	}
	changed := next.Version != g.Version
	g.Grant = next
	x.keepGrant(now, g)
	if r.ID != "" {
		x.rememberRequest(now, r, RequestResultGrant, id)
	}
	if changed {
		x.publishGrant(g)
		x.sendGrantNotice(g, nil)
	}
	return state.Outcome{ID: id}
}

func (x *tx) changeGrant(now time.Time, c *ChangeGrant) state.Outcome {
	return x.transitionGrant(now, c.Request, c.GrantID, func(g grant.Grant) (grant.Grant, error) {
		return g.Change(c.Patch, now)
	})
}

func (x *tx) revokeGrant(now time.Time, c *RevokeGrant) state.Outcome {
	return x.transitionGrant(now, c.Request, c.GrantID, func(g grant.Grant) (grant.Grant, error) { return g.Revoke(now) })
}

// acceptGrant records the beneficiary's consent, and sends it to the payer's home.
func (x *tx) acceptGrant(now time.Time, c *AcceptGrant) state.Outcome {
	message := &wirepb.Body{Kind: &wirepb.Body_GrantConsent{GrantConsent: &wirepb.GrantConsent{GrantId: c.GrantID}}}
	return x.decideForBeneficiary(now, c.Request, c.GrantID, message, func(rec *IndexRecord) bool {
		first := rec.Accepted == ""
		rec.Accepted = c.Request.ID
		return first && rec.Entry.EffectiveStatus(date.Of(now)) == grant.StatusPending
	})
}

// handleGrantConsent applies the beneficiary's consent at the payer's home. Only the beneficiary's home can send it.
func (x *tx) handleGrantConsent(now time.Time, peer federation.Region, m *wirepb.GrantConsent) {
	g := x.grants.Get(m.GetGrantId())
	if g == nil || g.BeneficiaryRegion != string(peer) {
		x.reportViolation(peer, ViolationGrant, m.GetGrantId())
		return
	}
	x.transitionGrant(now, Request{}, g.ID, func(g grant.Grant) (grant.Grant, error) { return g.Accept(now) })
}

// indexRecord finds a grant in the index, also one that is over.
func (x *tx) indexRecord(grantID string) *IndexRecord {
	no, ok := x.Get(state.Key(state.KeyIndexID, grantID))
	if !ok {
		return nil
	}
	key := state.JoinKey(string(no), grantID)
	if rec := x.index.Get(key); rec != nil {
		return rec
	}
	return x.endedIndex.Get(key)
}

// handleGrantNotice adds a grant to the beneficiary's index, or updates it. Only the payer's home can send it: the id
// names that region.
func (x *tx) handleGrantNotice(peer federation.Region, m *wirepb.GrantNotice, in *InMessage) {
	// A home that has lost a grant cannot name its beneficiary any more, and still has to end it.
	lost := x.Format >= FormatRecovery && grant.Status(m.GetStatus()).Final() && x.indexRecord(m.GetGrantId()) != nil
	if !isIDOf("g", m.GetGrantId(), peer) || in.Person == nil && !lost {
		x.reportViolation(peer, ViolationGrant, m.GetGrantId())
		return
	}
	from, err := date.Parse(m.GetValidFrom())
	if err != nil {
		return
	}
	var until date.Date
	if m.GetValidUntil() != "" {
		if until, err = date.Parse(m.GetValidUntil()); err != nil {
			return
		}
	}
	rec := x.indexRecord(m.GetGrantId())
	if rec == nil {
		no := in.Person.Number
		if in.Person.Tokens() != nil { // a message of this region to itself names the person by number
			no = x.currentPerson(x.findOrAddPerson(in.Person))
		}
		rec = &IndexRecord{Beneficiary: no, PayerRegion: string(peer)}
		x.Set(state.Key(state.KeyIndexID, m.GetGrantId()), []byte(no))
	}
	defer x.followLifeEvents(rec, in.Person) // also after a revision that is already known
	if m.GetRevision() <= rec.Revision ||
		x.Format >= FormatRecovery && rec.Entry.Status.Final() && !grant.Status(m.GetStatus()).Final() {
		return
	}
	x.updateIndexRecord(rec, m, from, until)
}

func (x *tx) updateIndexRecord(rec *IndexRecord, m *wirepb.GrantNotice, from, until date.Date) {
	rec.Entry = grant.Entry{
		ID: m.GetGrantId(), Status: grant.Status(m.GetStatus()), ValidFrom: from, ValidUntil: until,
		CreatedAt: time.UnixMicro(m.GetCreated()).UTC(),
	}
	rec.Revision = m.GetRevision()
	rec.Payer, rec.PayerName = m.GetPayer(), m.GetPayerName()
	rec.Relation, rec.Channel, rec.Funding = m.GetRelation(), m.GetChannel(), m.GetFunding()
	rec.Hotline = m.GetHotline()
	rec.PerPayment, rec.Annual = parseLimit(m.GetPerPaymentLimit()), parseLimit(m.GetAnnualLimit())
	if x.Format >= FormatWallet {
		rec.Monthly = parseLimit(m.GetMonthlyLimit())
	}
	rec.Limit, rec.Cause = parseLimit(m.GetLimit()), ""
	if cause := grant.Cause(m.GetEndCause()); cause.Valid() {
		rec.Cause = x.causeWithEvent(cause, m.GetEndEvent())
	}
	x.keepIndexRecord(rec)
	if !x.History.Began.IsZero() {
		x.registerLostPremiums(rec)
	}
	x.effects.Grants = appendOnce(x.effects.Grants, rec.Entry.ID)
}

func parseLimit(s string) money.Amount {
	a, err := money.Parse(s)
	if err != nil {
		return 0
	}
	return a
}

// setOrder sets the order of use.
func (x *tx) setOrder(now time.Time, c *SetOrder) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	no, _, named := x.findPersonRecord(&c.Beneficiary)
	if x.cfg.Book == nil && c.Facts != nil {
		named = c.Facts.Known
	}
	if !named {
		return state.Outcome{Code: code.IdentityMismatch, Field: "/beneficiary"}
	}
	var own []grant.Entry
	ids := slices.Clone(c.Grants)
	for i, id := range ids[:min(len(ids), grant.OrderMax)] {
		ids[i] = x.currentGrantID(id)
		if rec := x.indexRecord(ids[i]); rec != nil && rec.Beneficiary == no {
			own = append(own, rec.Entry)
		}
	}
	if err := grant.CheckOrder(ids, own, date.Of(now)); err != nil {
		return refusalOf(err)
	}
	key := state.Key(state.KeyOrder, no)
	if len(c.Grants) == 0 {
		x.Delete(key)
	} else {
		x.Set(key, record.Encode(&orderRecord{Grants: ids}))
	}
	x.rememberRequest(now, c.Request, RequestResultOrder, no)
	return state.Outcome{ID: no}
}
