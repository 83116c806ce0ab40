package ledger

// This file decides in which periods a hold counts. An account's quota follows the region's benefit year, and the
// limits that a payer sets follow the calendar.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// BenefitYear returns the year whose quota applies at a time. A benefit year is named after the calendar year in which
// it starts. The embedded account store reads this method through adapters.Calendar.
func (f InForce) BenefitYear(at time.Time) int {
	day := date.Of(at)
	if rules, err := f.Rules.At(day); err == nil {
		return rules.BenefitYear(day)
	}
	return day.Year()
}

// BenefitYearStart returns when the benefit year of a time has begun.
func (f InForce) BenefitYearStart(at time.Time) time.Time {
	month, day := 1, 1
	if rules, err := f.Rules.At(date.Of(at)); err == nil && rules.YearStarts != 0 {
		month, day = rules.YearStarts/100, rules.YearStarts%100
	}
	return time.Date(f.BenefitYear(at), time.Month(month), day, 0, 0, 0, 0, date.Beijing())
}

// setPeriod makes a hold count in the benefit year and the calendar month of a time.
func (f InForce) setPeriod(h *HoldRecord, at time.Time) {
	h.Year = f.BenefitYear(at)
	if day := date.Of(at); f.Format >= FormatWallet {
		h.Month = day.Year()*100 + day.MonthDay()/100
	}
}

// CalendarYear returns the year in which the hold counts against its grant's annual limit.
func (h *HoldRecord) CalendarYear() int {
	if h.Month == 0 {
		return h.Year
	}
	return h.Month / 100
}

// checkYearStart checks that a new rule book has one benefit year from today on, and that it changes that year only
// while no quota has been used.
func (x *tx) checkYearStart(next policy.RuleBook, today date.Date) error {
	current, err := next.At(today)
	if err != nil {
		current = &next.Versions()[0]
	}
	old, err := x.Rules.At(today)
	changes := err == nil && old.YearStarts != current.YearStarts
	differs := slices.ContainsFunc(next.Versions(), func(r policy.Rules) bool {
		return r.EffectiveFrom > today && r.YearStarts != current.YearStarts
	})
	switch {
	case (changes || differs) && x.hasHolds():
		return code.RefuseWith(code.WrongState, "/year_starts",
			"year_starts cannot change, because this region already has holds. Keep the value of the rules in force.",
			"本统筹区已有资金冻结记录，year_starts 不能再变更，请沿用现行规则的取值。")
	case differs:
		return code.RefuseWith(code.InvalidRequest, "/year_starts",
			"year_starts must be the same in today's rules and in all later versions. Withdraw the later versions, and "+
				"change it in a version that takes effect today.",
			"今日生效的规则与此后各版本的 year_starts 必须一致。请先撤回此后的版本，再用今日生效的版本变更。")
	case changes && current.BenefitYear(today) < old.BenefitYear(today) && x.hasKey([]byte{state.KeyBook}):
		return code.RefuseWith(code.WrongState, "/year_starts",
			"The imported accounts already have the opening balances of a later year. Change year_starts on or after the "+
				"new first day, or create the region with this value.",
			"已导入的账户带有更晚年度的年初余额。请在新的年度起始日当天或之后变更 year_starts，或在建立统筹区时即采用该取值。")
	}
	return nil
}

// hasHolds reports whether any money was ever held for a payment or a wallet. Old records of use are deleted.
func (x *tx) hasHolds() bool {
	return !x.ArchivedBefore.IsZero() || x.hasKey(state.Key(state.KeyLimitUse, state.JoinKey(useYear)))
}

func (x *tx) hasKey(prefix []byte) bool { return len(state.Keys(x.Txn, prefix, "", 1)) > 0 }
