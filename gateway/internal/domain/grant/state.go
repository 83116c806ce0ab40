package grant

// This file has the transitions of a grant, and its status on a given day.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// Entry is what is known of a grant at the beneficiary's home region, which may not be the
// region that keeps it: enough to put grants in order and to ask the payers' homes.
type Entry struct {
	ID         string
	Status     Status
	ValidFrom  date.Date
	ValidUntil date.Date // 0 for none
	CreatedAt  time.Time
}

// Entry gives the grant's own.
func (g Grant) Entry() Entry {
	return Entry{
		ID: g.ID, Status: g.Status, CreatedAt: g.CreatedAt,
		ValidFrom: g.Terms.ValidFrom, ValidUntil: g.Terms.ValidUntil,
	}
}

// EffectiveStatus is the status on a Beijing day: ended from the day after valid_until,
// except where the grant was revoked before.
func (e Entry) EffectiveStatus(day date.Date) Status {
	if !e.Status.Final() && e.ValidUntil != 0 && day > e.ValidUntil {
		return StatusEnded
	}
	return e.Status
}

// Usable tells whether the grant can be used on a Beijing day: active, from valid_from to
// valid_until.
func (e Entry) Usable(day date.Date) bool {
	return e.EffectiveStatus(day) == StatusActive && day >= e.ValidFrom
}

// Disposition says how a payment treats a grant that stands in its order: it is asked, declined with a reason, or
// passed over silently.
type Disposition int

// The dispositions.
const (
	PassOver Disposition = iota // revoked, ended, pending: silently
	Decline                     // suspended, or not yet valid: declined grant_not_active
	Ask                         // usable: the payer's home is asked
)

// Disposition says how a payment on a Beijing day treats the grant.
func (e Entry) Disposition(day date.Date) Disposition {
	switch e.EffectiveStatus(day) {
	case StatusActive:
		if day < e.ValidFrom {
			return Decline
		}
		return Ask
	case StatusSuspended:
		return Decline
	case StatusPending, StatusRevoked, StatusEnded:
		return PassOver
	default:
		return PassOver // a status of a later version: no money moves by it
	}
}

// EffectiveStatus is Entry's.
func (g Grant) EffectiveStatus(day date.Date) Status { return g.Entry().EffectiveStatus(day) }

// Usable is Entry's.
func (g Grant) Usable(day date.Date) bool { return g.Entry().Usable(day) }

// Blocks tells whether the grant makes another one of the same two persons a duplicate.
func (g Grant) Blocks(day date.Date) bool { return !g.EffectiveStatus(day).Final() }

// Patch is what a change asks for. A nil field stays; one that points to a zero value is
// removed, which only the optional ones can be.
type Patch struct {
	ValidFrom       *date.Date
	ValidUntil      *date.Date
	PerPaymentLimit *money.Amount
	AnnualLimit     *money.Amount
	Status          *Status // StatusActive or StatusSuspended
	MonthlyLimit    *money.Amount
}

// Empty tells whether there is nothing to change.
func (p Patch) Empty() bool { return p == Patch{} }

// Check is the part of Change that needs no grant: nothing to change, a status that cannot
// be asked for, a limit or date that is none, valid_until before today or before the
// valid_from of the same patch. All are 400s, and so come before every wrong_state.
func (p Patch) Check(today date.Date) error {
	switch {
	case p.Empty():
		return code.RefuseWith(code.InvalidRequest, "", "There is nothing to change.", "没有需要变更的内容。")
	case p.ValidFrom != nil && !p.ValidFrom.Valid():
		return code.Refuse(code.InvalidRequest, "/valid_from")
	case p.PerPaymentLimit != nil && !isValidLimit(*p.PerPaymentLimit):
		return code.Refuse(code.InvalidAmount, "/per_payment_limit")
	case p.AnnualLimit != nil && !isValidLimit(*p.AnnualLimit):
		return code.Refuse(code.InvalidAmount, "/annual_limit")
	case p.MonthlyLimit != nil && !isValidLimit(*p.MonthlyLimit):
		return code.Refuse(code.InvalidAmount, "/monthly_limit")
	case p.Status != nil && *p.Status != StatusActive && *p.Status != StatusSuspended:
		return code.Refuse(code.InvalidRequest, "/status")
	}
	if p.ValidUntil == nil {
		return nil
	}
	from := date.Date(0)
	if p.ValidFrom != nil {
		from = *p.ValidFrom
	}
	return checkValidity(from, *p.ValidUntil, today)
}

// Change applies a patch. The present values again are no change: the grant comes
// back as it was, with the same Version. Refused: what Check refuses; wrong_state for a
// revoked, ended or pending grant; invalid_request if valid_until would lie before
// valid_from.
func (g Grant) Change(p Patch, at time.Time) (Grant, error) {
	today := date.Of(at)
	if err := p.Check(today); err != nil {
		return Grant{}, err
	}
	if s := g.EffectiveStatus(today); s != StatusActive && s != StatusSuspended {
		return Grant{}, wrongState(s)
	}
	next := g
	setIfGiven(&next.Terms.ValidFrom, p.ValidFrom)
	setIfGiven(&next.Terms.ValidUntil, p.ValidUntil)
	setIfGiven(&next.Terms.PerPaymentLimit, p.PerPaymentLimit)
	setIfGiven(&next.Terms.AnnualLimit, p.AnnualLimit)
	setIfGiven(&next.Terms.MonthlyLimit, p.MonthlyLimit)
	setIfGiven(&next.Status, p.Status)
	if err := checkValidity(next.Terms.ValidFrom, next.Terms.ValidUntil, today); err != nil {
		if p.ValidUntil == nil { // then valid_from is what has moved
			return Grant{}, code.Refuse(code.InvalidRequest, "/valid_from")
		}
		return Grant{}, err
	}
	if isUnchanged(g, next) {
		return g, nil
	}
	return next.nextVersion(at), nil
}

func setIfGiven[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// isUnchanged compares what a patch can change.
func isUnchanged(a, b Grant) bool {
	return a.Status == b.Status && a.Terms.ValidFrom == b.Terms.ValidFrom &&
		a.Terms.ValidUntil == b.Terms.ValidUntil && a.Terms.PerPaymentLimit == b.Terms.PerPaymentLimit &&
		a.Terms.AnnualLimit == b.Terms.AnnualLimit && a.Terms.MonthlyLimit == b.Terms.MonthlyLimit
}

// nextVersion marks a new version.
func (g Grant) nextVersion(at time.Time) Grant {
	g.Version++
	g.ChangedAt = at
	return g
}

// withStatus moves the grant to a status as a new version.
func (g Grant) withStatus(s Status, at time.Time) Grant {
	g.Status = s
	return g.nextVersion(at)
}

// wrongState is the 409 for a grant in state s.
func wrongState(s Status) error {
	return code.RefuseWith(code.WrongState, "", "The grant is "+string(s)+".", "共济关系当前状态为 "+string(s)+"。")
}

// Revoke ends the grant for ever; holds already placed still finish. wrong_state for
// one that is revoked or ended.
func (g Grant) Revoke(at time.Time) (Grant, error) {
	return g.finish(StatusRevoked, CausePayer, at)
}

// Renounce ends the grant for ever by the beneficiary's will, also one that waits for the
// beneficiary's consent; holds already placed still finish. It is revoked, with its Cause: ended is what
// comes by itself. wrong_state for one that is revoked or ended.
func (g Grant) Renounce(at time.Time) (Grant, error) {
	return g.finish(StatusRevoked, CauseBeneficiary, at)
}

// Accept is the beneficiary's consent: a pending grant becomes active. wrong_state in
// every other status.
func (g Grant) Accept(at time.Time) (Grant, error) {
	if s := g.EffectiveStatus(date.Of(at)); s != StatusPending {
		return Grant{}, wrongState(s)
	}
	return g.withStatus(StatusActive, at), nil
}

// End ends the grant because an insurance of either side changed, as cause says. wrong_state for
// one that is revoked or ended.
func (g Grant) End(at time.Time, cause Cause) (Grant, error) { return g.finish(StatusEnded, cause, at) }

// finish moves a grant that is not over to a final status.
func (g Grant) finish(final Status, cause Cause, at time.Time) (Grant, error) {
	if s := g.EffectiveStatus(date.Of(at)); s.Final() {
		return Grant{}, wrongState(s)
	}
	g.Cause = cause
	return g.withStatus(final, at), nil
}

// Expire writes down that the validity is over, for a grant whose virtual limit still holds money by then.
// wrong_state for one whose validity is not over, or that was final before.
func (g Grant) Expire(at time.Time) (Grant, error) {
	if g.Status.Final() || g.EffectiveStatus(date.Of(at)) != StatusEnded {
		return Grant{}, wrongState(g.Status)
	}
	g.Cause = CauseValidity
	return g.withStatus(StatusEnded, at), nil
}
