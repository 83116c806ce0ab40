package visit

// This file repeats a premium attempt on the same day, if a payer could not be asked or a person was not found at night
// . The daily attempts begin at midnight, so a table that is reloaded every night would otherwise
// fail all of them.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// nightEnds is the time of day by which an agency's batch jobs are over.
// A premium that finds no insured person or no amount to collect at night is retried at this time.
const nightEnds = 8 * time.Hour

// After an outage of a payer's region or core system, the next attempt waits for outageWait. The wait doubles with each
// such attempt, up to about four hours, so that a long outage causes few payments.
const (
	outageWait      = 2 * time.Minute
	outageDoublings = 7
)

func metOutage(x *journal.Tx, rec *ledger.PremiumRecord) bool {
	if x.ReplaysBefore(ledger.FormatCauses) || rec.State != ledger.StateWaiting || rec.PaymentID == "" {
		return false
	}
	p := x.Payments.Get(rec.PaymentID)
	return p != nil && p.Status() == payment.Declined && slices.ContainsFunc(p.Declines, func(d payment.Decline) bool {
		return d.Code == code.RegionUnreachable || d.Code == code.CoreUnavailable
	})
}

func planRetryByDay(x *journal.Tx, rec *ledger.PremiumRecord) {
	if metOutage(x, rec) {
		wait := outageWait << min(rec.Outages, outageDoublings)
		rec.Outages++
		setPremiumDeadline(x, rec, x.Now.Add(wait))
		return
	}
	rec.Outages = 0 // endPremium has stored the record
	morning := x.Today().Start().Add(nightEnds)
	missing := []code.Code{code.BeneficiaryNotInsured, code.IdentityMismatch, code.NotFound}
	if !x.ReplaysBefore(ledger.FormatCorrections) { // A nightly job can also change the payer's status, or the amount due.
		missing = append(missing, code.PayerNotInsured, code.PayerScheme, code.InvalidAmount, code.PremiumPaid)
	}
	if !x.ReplaysBefore(ledger.FormatRoutine) && x.Now.Before(morning) && slices.Contains(missing, rec.Code) {
		setPremiumDeadline(x, rec, morning.UTC().Add(spreadRetry(x, rec)))
	}
}

func retryByDay(x *journal.Tx, rec *ledger.PremiumRecord) {
	setPremiumDeadline(x, rec, time.Time{})
	s := x.Seasons.Get(ledger.SeasonKey(rec.Purpose))
	premium, step := ledger.NextSeasonStep(x.Rules, rec.Purpose, s, x.Now)
	switch {
	case s == nil || s.Year != rec.Year || s.Day != x.Today() || s.Closing || s.Closed || step == ledger.SeasonClose:
	case s.Open >= ledger.PremiumsOpenMax: // the person's number spreads the waiting ones over some minutes
		spread := time.Duration(x.Config.Hash([]byte(rec.Person))[0]) * time.Second
		setPremiumDeadline(x, rec, x.Now.Add(time.Minute+spread+spreadRetry(x, rec)))
	case len(usableMandates(x, x.Now, rec.Purpose, rec.Person)) > 0:
		startPremiumAttempt(x, x.Now, s, premium, rec.Person)
	}
}

// spreadRetry delays a retry so that about 50 are due in a second, but by four hours at most.
func spreadRetry(x *journal.Tx, rec *ledger.PremiumRecord) time.Duration {
	s, h := x.Seasons.Get(ledger.SeasonKey(rec.Purpose)), x.Config.Hash([]byte(rec.Person))
	if x.ReplaysBefore(ledger.FormatCorrections) || s == nil {
		return 0
	}
	return time.Duration((int(h[1])<<8|int(h[2]))%min((s.Waiting+s.Skipped)/50+1, 4*60*60)) * time.Second
}

// waitsForMoney reports whether all payers lacked the money within the last week. Every attempt stores a payment, so
// the next one waits, except in the last week of the season or a grant, under new rules or with a new mandate.
func waitsForMoney(x *journal.Tx, rec *ledger.PremiumRecord, premium policy.Premium) bool {
	const week = 7
	today := x.Today()
	rules, none := x.Rules.At(today)
	if x.ReplaysBefore(ledger.FormatCorrections) || none != nil || rec.State != ledger.StateWaiting ||
		premium.DaysLeft(today) <= week {
		return false
	}
	p := x.Payments.Get(rec.PaymentID)
	if p == nil || p.Status() != payment.Declined || date.Of(p.Created) <= max(today.AddDays(-week), rules.EffectiveFrom) {
		return false
	}
	lacks := []code.Code{code.BalanceInsufficient, code.RetainedFloor, code.AnnualQuota}
	mandates := usableMandates(x, x.Now, rec.Purpose, rec.Person)
	return !slices.ContainsFunc(mandates, func(m *ledger.MandateNoticeRecord) bool {
		ends := x.Index.Get(state.JoinKey(rec.Person, m.GrantID)).Entry.EffectiveStatus(today.AddDays(week)).Final()
		return ends || m.Since.After(p.Created) || !slices.ContainsFunc(p.Declines, func(d payment.Decline) bool {
			return d.GrantID == m.GrantID && slices.Contains(lacks, d.Code)
		})
	})
}
