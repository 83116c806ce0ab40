package visit

// This file repeats by day a premium attempt that has not found a person at night. The daily attempts
// begin at midnight, so a table that is reloaded every night would otherwise fail all of them.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// nightEnds is the time of day by which an agency's batch jobs are over.
const nightEnds = 8 * time.Hour

func (x *Tx) planRetryByDay(rec *ledger.PremiumRecord) {
	morning := date.Of(x.Now).Start().Add(nightEnds)
	missing := []code.Code{code.BeneficiaryNotInsured, code.IdentityMismatch, code.NotFound}
	if x.Format >= ledger.FormatRoutine && x.Now.Before(morning) && slices.Contains(missing, rec.Code) {
		x.setPremiumDeadline(rec, morning.UTC())
	}
}

func (x *Tx) retryByDay(rec *ledger.PremiumRecord) {
	x.setPremiumDeadline(rec, time.Time{})
	s := x.Seasons.Get(ledger.SeasonKey(rec.Purpose))
	premium, step := ledger.NextSeasonStep(x.Rules, rec.Purpose, s, x.Now)
	switch {
	case s == nil || s.Year != rec.Year || s.Day != date.Of(x.Now) || s.Closing || s.Closed || step == ledger.SeasonClose:
	case s.Open >= ledger.PremiumsOpenMax: // the person's number spreads the waiting ones over some minutes
		spread := time.Duration(x.Config.Hash([]byte(rec.Person))[0]) * time.Second
		x.setPremiumDeadline(rec, x.Now.Add(time.Minute+spread))
	case len(x.usableMandates(x.Now, rec.Purpose, rec.Person)) > 0:
		x.startPremiumAttempt(x.Now, s, premium, rec.Person)
	}
}
