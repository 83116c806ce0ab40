package payer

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
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const endGrantsMax = 256 // grants in one command; the next one has the rest

// EndForBeneficiary ends a grant when the beneficiary's home says so; no other region can. A grant that is over
// stays as it is.
func EndForBeneficiary(
	x *journal.Tx, now time.Time, peer federation.Region, id string, by func(grant.Grant, time.Time) (grant.Grant, error),
) {
	g := x.Grants.Get(id)
	if g == nil || g.BeneficiaryRegion != string(peer) {
		x.ReportViolation(peer, ledger.ViolationGrant, id)
		return
	}
	TransitionGrant(x, now, ledger.Request{}, id, func(g grant.Grant) (grant.Grant, error) { return by(g, now) })
}

// HandleGrantRenounced ends a grant that its beneficiary no longer wants.
func HandleGrantRenounced(x *journal.Tx, now time.Time, peer federation.Region, id string) {
	if x.Grants.Get(id) == nil {
		NoteLostEnd(x, peer, id, grant.CauseBeneficiary)
	}
	EndForBeneficiary(x, now, peer, id, grant.Grant.Renounce)
}

// SetStanding sets scheme and status of a person who has an account here.
func SetStanding(x *journal.Tx, now time.Time, c *ledger.SetStanding) state.Outcome {
	book := x.Config.Book
	if book == nil {
		return state.Refuse(code.NotSupported)
	}
	no, rec, named := x.FindPersonRecord(&c.Person)
	if !named || !rec.InBook {
		return state.Refuse(code.IdentityMismatch)
	}
	mark := x.Departure(no)
	if mark != nil && !isDepartureRebuilt(x, no) {
		return state.Outcome{
			Code:     code.WrongState,
			Detail:   "A move or a death is on record for this person. Enter moved_back or death_withdrawn first.",
			DetailZH: "该人员已登记转出或死亡，请先办理转回或撤销死亡登记。",
		}
	}
	account := adapters.Account{Scheme: int(c.Scheme), Status: int(c.Status), Provisional: true}
	if BookRefusal(x, book.Open(x, now, no, account)) != "" {
		return state.Refuse(code.InvalidRequest)
	}
	if mark != nil {
		mark.Status = account.Status
		x.Store(state.KeyLife, ledger.PartDeparture+no, mark)
	}
	return state.Accept(no)
}

// RenounceGrant ends a grant for the beneficiary, and sends that to the payer's home. From this entry on no look-up
// offers the grant.
func RenounceGrant(x *journal.Tx, now time.Time, c *ledger.RenounceGrant) state.Outcome {
	message := &wirepb.Body{Kind: &wirepb.Body_GrantRenounced{GrantRenounced: &wirepb.GrantRenounced{GrantId: c.GrantID}}}
	return decideForBeneficiary(x, now, c.Request, c.GrantID, message, func(rec *ledger.IndexRecord) bool {
		rec.Renounced = c.Request.ID
		return !rec.Entry.EffectiveStatus(date.Of(now)).Final()
	})
}

// decideForBeneficiary records what a beneficiary has decided about a grant, and sends it to the payer's home. decide
// changes the grant in the index, and reports whether it may be decided so.
func decideForBeneficiary(
	x *journal.Tx, now time.Time, r ledger.Request, grantID string, message *wirepb.Body,
	decide func(rec *ledger.IndexRecord) bool,
) state.Outcome {
	if out, done := x.CheckRequest(r); done {
		return out
	}
	rec := IndexRecord(x, grantID)
	if rec == nil {
		return state.Refuse(code.NotFound)
	}
	decided := *rec // a refusal changes nothing
	if !decide(&decided) {
		return state.Refuse(code.WrongState)
	}
	*rec = decided
	KeepIndexRecord(x, rec)
	x.RememberRequest(now, r, ledger.RequestResultGrant, grantID)
	x.SendTo(federation.Region(rec.PayerRegion), message, nil, nil)
	return state.Accept(grantID)
}

// EndInsurance sends the payers' homes that a beneficiary's insurance here has ended.
func EndInsurance(x *journal.Tx, now time.Time, c *ledger.EndInsurance) state.Outcome {
	if isStillInsured(x, c.Person, policy.Standing.BeneficiaryInsuranceEnded) || areEndsWithheld(x) {
		return state.Refuse(code.WrongState)
	}
	var list []string
	day := date.Of(now)
	err := state.Each(x, state.KeyOf(state.KeyIndex, c.Person), func(rec *ledger.IndexRecord) bool {
		if rec.NeedsEndNotice(now, day) {
			list = append(list, rec.Entry.ID)
		}
		return len(list) < endGrantsMax
	})
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	if !admitEnds(x, c.Person, len(list)) {
		return state.Refuse(code.WrongState)
	}
	for _, id := range list {
		sendInsuranceEnd(x, now, id)
	}
	return state.Outcome{}
}

func sendInsuranceEnd(x *journal.Tx, now time.Time, grantID string) {
	rec := IndexRecord(x, grantID)
	if rec == nil || !rec.NeedsEndNotice(now, date.Of(now)) || delaysBeneficiaryEnd(x, rec) {
		return
	}
	AnnouncePremiums(x, rec.Beneficiary, x.Self, DepartureEvent(x, rec.Beneficiary))
	rec.EndSent = now
	KeepIndexRecord(x, rec)
	x.SendTo(federation.Region(rec.PayerRegion), &wirepb.Body{Kind: &wirepb.Body_InsuranceEnded{
		InsuranceEnded: &wirepb.InsuranceEnded{GrantId: grantID, Event: string(DepartureEvent(x, rec.Beneficiary))},
	}}, nil, nil)
}

// isStillInsured reports whether the state contradicts the leader's finding that a person's insurance has ended. With
// an external core the finding counts, unless it may be about a number that has just been replaced.
func isStillInsured(x *journal.Tx, person string, hasEnded func(policy.Standing) bool) bool {
	if x.Config.Book == nil {
		return x.Departure(person) == nil && wasRenumberedSince(x, person, x.Now.Add(-renumberGrace))
	}
	return !hasEnded(x.BookStanding(person))
}

// endIfPayerUninsured ends a grant when its payer's insurance has ended. A suspension does not end it, since the
// payer may come back. What counts is the answer of the core or the Book; without one the grant stays as it is. Only
// the daily check ends the grants of an unknown person, or of one whose status must last.
func endIfPayerUninsured(x *journal.Tx, now time.Time, grantID string, payer policy.Standing) {
	if !payer.PayerInsuranceEnded() || !x.ReplaysBefore(ledger.FormatRoutine) && !payer.Known || areEndsWithheld(x) {
		return
	}
	if g := x.Grants.Get(grantID); g == nil || g.Status.Final() || admitEnds(x, string(g.Payer), 1) {
		endForPayer(x, now, grantID)
	}
}

func endForPayer(x *journal.Tx, now time.Time, grantID string) {
	if AwaitsLostEvents(x) && delaysPayerEnd(x, x.Grants.Get(grantID)) {
		return
	}
	TransitionGrant(x, now, ledger.Request{}, grantID, func(g grant.Grant) (grant.Grant, error) {
		return g.End(now, grant.CausePayerInsurance.WithEvent(DepartureEvent(x, string(g.Payer))))
	})
}

// KeepIndexRecord stores a grant of the index. Grants that are over have a table of their own, so that a look-up never
// reads through them. A grant that the beneficiary has renounced is over here, even if its payer's home does not know
// yet.
func KeepIndexRecord(x *journal.Tx, rec *ledger.IndexRecord) {
	if rec.Renounced != "" && !rec.Entry.Status.Final() {
		rec.Entry.Status, rec.Cause = grant.StatusRevoked, grant.CauseBeneficiary
	}
	key := state.JoinKey(rec.Beneficiary, rec.Entry.ID)
	if rec.Entry.Status.Final() || rec.Over {
		x.Index.Put(key, nil)
		x.EndedIndex.Put(key, rec)
		x.TouchPerson(rec.Beneficiary)
		return
	}
	x.Index.Put(key, rec)
}

// HandleInsuranceEnded ends a grant because the beneficiary's home reports the end of their insurance.
func HandleInsuranceEnded(x *journal.Tx, now time.Time, peer federation.Region, id, event string) {
	EndForBeneficiary(x, now, peer, id, func(g grant.Grant, at time.Time) (grant.Grant, error) {
		AnnouncePremiums(x, string(g.Beneficiary), peer, grant.Event(event))
		return g.End(at, CauseWithEvent(x, grant.CauseBeneficiaryInsurance, event))
	})
}
