package ledger

// This file carries out what ends grants: the beneficiary renounces one, or somebody's insurance ends.

import (
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// How the end of a beneficiary's insurance is sent to the payers' homes.
const (
	endGrantsMax   = 256            // grants in one command; the next one has the rest
	endResendAfter = 24 * time.Hour // after which it is sent again if the grant has not ended
)

// endForBeneficiary ends a grant when the beneficiary's home says so; no other region can. A grant that is over
// stays as it is.
func (x *tx) endForBeneficiary(
	now time.Time, peer federation.Region, id string, by func(grant.Grant, time.Time) (grant.Grant, error),
) {
	g := x.grants.Get(id)
	if g == nil || g.BeneficiaryRegion != string(peer) {
		x.reportViolation(peer, ViolationGrant, id)
		return
	}
	x.transitionGrant(now, Request{}, id, func(g grant.Grant) (grant.Grant, error) { return by(g, now) })
}

// setStanding sets scheme and status of a person who has an account here.
func (x *tx) setStanding(now time.Time, c *SetStanding) state.Outcome {
	book := x.cfg.Book
	if book == nil {
		return state.Refuse(code.NotSupported)
	}
	no, rec, named := x.findPersonRecord(&c.Person)
	if !named || !rec.InBook {
		return state.Refuse(code.IdentityMismatch)
	}
	mark := x.departure(no)
	if mark != nil && !x.isDepartureRebuilt(no) {
		return state.Outcome{
			Code:     code.WrongState,
			Detail:   "A move or a death is on record for this person. Enter moved_back or death_withdrawn first.",
			DetailZH: "该人员已登记转出或死亡，请先办理转回或撤销死亡登记。",
		}
	}
	account := adapters.Account{Scheme: int(c.Scheme), Status: int(c.Status), Provisional: true}
	if x.bookRefusal(book.Open(x, now, no, account)) != "" {
		return state.Refuse(code.InvalidRequest)
	}
	if mark != nil {
		mark.Status = account.Status
		x.Store(state.KeyLife, partDeparture+no, mark)
	}
	return state.Outcome{ID: no}
}

// renounceGrant ends a grant for the beneficiary, and sends that to the payer's home. From this entry on no look-up
// offers the grant.
func (x *tx) renounceGrant(now time.Time, c *RenounceGrant) state.Outcome {
	message := &wirepb.Body{Kind: &wirepb.Body_GrantRenounced{GrantRenounced: &wirepb.GrantRenounced{GrantId: c.GrantID}}}
	return x.decideForBeneficiary(now, c.Request, c.GrantID, message, func(rec *IndexRecord) bool {
		rec.Renounced = c.Request.ID
		return !rec.Entry.EffectiveStatus(date.Of(now)).Final()
	})
}

// decideForBeneficiary records what a beneficiary has decided about a grant, and sends it to the payer's home. decide
// changes the grant in the index, and reports whether it may be decided so.
func (x *tx) decideForBeneficiary(
	now time.Time, r Request, grantID string, message *wirepb.Body, decide func(rec *IndexRecord) bool,
) state.Outcome {
	if out, done := x.checkRequest(r); done {
		return out
	}
	rec := x.indexRecord(grantID)
	if rec == nil {
		return state.Refuse(code.NotFound)
	}
	decided := *rec // a refusal changes nothing
	if !decide(&decided) {
		return state.Refuse(code.WrongState)
	}
	*rec = decided
	x.keepIndexRecord(rec)
	x.rememberRequest(now, r, RequestResultGrant, grantID)
	x.sendTo(federation.Region(rec.PayerRegion), message, nil, nil)
	return state.Outcome{ID: grantID}
}

// endInsurance sends the payers' homes that a beneficiary's insurance here has ended.
func (x *tx) endInsurance(now time.Time, c *EndInsurance) state.Outcome {
	if x.isStillInsured(c.Person, policy.Standing.BeneficiaryInsuranceEnded) || x.areEndsWithheld() {
		return state.Refuse(code.WrongState)
	}
	var list []string
	day := date.Of(now)
	err := state.Each(x, state.Key(state.KeyIndex, state.JoinKey(c.Person)), func(rec *IndexRecord) bool {
		if rec.NeedsEndNotice(now, day) {
			list = append(list, rec.Entry.ID)
		}
		return len(list) < endGrantsMax
	})
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	if !x.admitEnds(c.Person, len(list)) {
		return state.Refuse(code.WrongState)
	}
	for _, id := range list {
		x.sendInsuranceEnd(now, id)
	}
	return state.Outcome{}
}

// NeedsEndNotice reports whether the payer's home is to be sent that the beneficiary's insurance has ended: the grant
// is not over, and it was not sent within the last day.
func (r *IndexRecord) NeedsEndNotice(now time.Time, day date.Date) bool {
	return !r.Entry.EffectiveStatus(day).Final() && (r.EndSent.IsZero() || now.Sub(r.EndSent) >= endResendAfter)
}

func (x *tx) sendInsuranceEnd(now time.Time, grantID string) {
	rec := x.indexRecord(grantID)
	if rec == nil || !rec.NeedsEndNotice(now, date.Of(now)) || x.delaysBeneficiaryEnd(rec) {
		return
	}
	x.announcePremiums(rec.Beneficiary, x.Self, x.departureEvent(rec.Beneficiary))
	rec.EndSent = now
	x.keepIndexRecord(rec)
	x.sendTo(federation.Region(rec.PayerRegion), &wirepb.Body{Kind: &wirepb.Body_InsuranceEnded{
		InsuranceEnded: &wirepb.InsuranceEnded{GrantId: grantID, Event: string(x.departureEvent(rec.Beneficiary))},
	}}, nil, nil)
}

// bookAccount reads an account of the region's Book.
func (x *tx) bookAccount(person string) (adapters.Account, bool) {
	account, known, err := x.cfg.Book.Account(x, person)
	if err != nil {
		x.Fail(err)
	}
	return account, known
}

func (x *tx) bookStanding(person string) policy.Standing {
	f := FactsOf(x.bookAccount(person))
	return f.Standing()
}

// isStillInsured reports whether the state contradicts the leader's finding that a person's insurance has ended. With
// an external core the finding counts, unless it may be about a number that has just been replaced.
func (x *tx) isStillInsured(person string, hasEnded func(policy.Standing) bool) bool {
	if x.cfg.Book == nil {
		return x.departure(person) == nil && x.wasRenumberedSince(person, x.Now.Add(-renumberGrace))
	}
	return !hasEnded(x.bookStanding(person))
}

// Standing is the person's insurance standing, which decides whether they may pay and be paid for.
func (f *Facts) Standing() policy.Standing {
	return policy.Standing{Known: f.Known, Scheme: policy.Scheme(f.Scheme), Status: policy.InsuredStatus(f.Status)}
}

// endIfPayerUninsured ends a grant when its payer's insurance has ended. A suspension does not end it, since the
// payer may come back. What counts is the answer of the core or the Book; without one the grant stays as it is. Only
// the daily check ends the grants of an unknown person.
func (x *tx) endIfPayerUninsured(now time.Time, grantID string, payer policy.Standing) {
	if !payer.PayerInsuranceEnded() || x.Format >= FormatRoutine && !payer.Known || x.areEndsWithheld() {
		return
	}
	if g := x.grants.Get(grantID); g == nil || g.Status.Final() || x.admitEnds(string(g.Payer), 1) {
		x.endForPayer(now, grantID)
	}
}

func (x *tx) endForPayer(now time.Time, grantID string) {
	if x.awaitsLostEvents() && x.delaysPayerEnd(x.grants.Get(grantID)) {
		return
	}
	x.transitionGrant(now, Request{}, grantID, func(g grant.Grant) (grant.Grant, error) {
		return g.End(now, grant.CausePayerInsurance.WithEvent(x.departureEvent(string(g.Payer))))
	})
}

// keepIndexRecord stores a grant of the index. Grants that are over have a table of their own, so that a look-up never
// reads through them. A grant that the beneficiary has renounced is over here, even if its payer's home does not know
// yet.
func (x *tx) keepIndexRecord(rec *IndexRecord) {
	if rec.Renounced != "" && !rec.Entry.Status.Final() {
		rec.Entry.Status, rec.Cause = grant.StatusRevoked, grant.CauseBeneficiary
	}
	key := state.JoinKey(rec.Beneficiary, rec.Entry.ID)
	if rec.Entry.Status.Final() || rec.Over {
		x.index.Put(key, nil)
		x.endedIndex.Put(key, rec)
		x.touchPerson(rec.Beneficiary)
		return
	}
	x.index.Put(key, rec)
}

func (x *tx) handleInsuranceEnded(now time.Time, peer federation.Region, id, event string) {
	x.endForBeneficiary(now, peer, id, func(g grant.Grant, at time.Time) (grant.Grant, error) {
		x.announcePremiums(string(g.Beneficiary), peer, grant.Event(event))
		return g.End(at, x.causeWithEvent(grant.CauseBeneficiaryInsurance, event))
	})
}

// rebuildGrantEnd ends a grant again whose end this region had acknowledged, but not announced before its loss.
func (x *tx) rebuildGrantEnd(n *GrantEndNote) {
	switch g := x.grants.Get(n.GrantID); {
	case g == nil || g.Status.Final():
	case n.Renounced:
		x.endForBeneficiary(x.Now, n.Peer, n.GrantID, grant.Grant.Renounce)
	default:
		x.handleInsuranceEnded(x.Now, n.Peer, n.GrantID, n.Event)
	}
}
