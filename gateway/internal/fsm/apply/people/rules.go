package people

// This file puts versions of the region's rules in force, each from its day.

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// replacedRulesMax bounds the stored versions that were in force and were replaced on their first day.
const replacedRulesMax = 500

// ReadRules reads the rule book from the state.
func ReadRules(r consensus.Reader) (policy.RuleBook, error) {
	versions, err := ledger.ReadRuleVersions(r, ledger.MetaRules)
	if err != nil || len(versions) == 0 {
		return policy.RuleBook{}, err
	}
	return policy.NewRuleBook(versions...)
}

// SetRules puts a version of the rules in force from its day. That day may not be over, except in a new region, which
// has no rules yet. A version that was in force for a part of today and is replaced today is stored apart, so that the
// history has no gap; the same version again changes nothing.
func SetRules(x *journal.Tx, now time.Time, c *ledger.SetRules) state.Outcome {
	rules, err := policy.DecodeRules(c.Rules)
	if err != nil {
		return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
	}
	if x.ReplaysBefore(ledger.FormatWallet) && rules.UsesWalletKeys() ||
		x.ReplaysBefore(ledger.FormatResults) && rules.NeedsResultsFormat() ||
		x.ReplaysBefore(ledger.FormatCorrections) && rules.UsesPremiumKeys() { // older releases could not decode them
		return state.Refuse(code.InvalidRequest)
	}
	if rules.Region != string(x.Self) {
		return state.Refuse(code.InvalidRegion)
	}
	if !x.ReplaysBefore(ledger.FormatResults) { // The approval may come after the upgrade.
		rules = rules.WithoutInterimShare()
	}
	data, err := policy.EncodeRules(rules) // one form in the state, however the document was written
	if err != nil {
		return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
	}
	day := rules.EffectiveFrom.String()
	key := state.Key(state.KeyMeta, ledger.MetaRules+day)
	old, known := x.Get(key)
	if known && string(old) == string(data) {
		return state.Outcome{ID: day, Replay: true}
	}
	today := date.Of(now)
	since := today
	if _, none := x.Rules.At(today); none != nil {
		since = rules.EffectiveFrom
	}
	book, err := x.Rules.With(rules, since)
	if err != nil {
		return refusePastRules(err)
	}
	if err = checkYearStart(x, book, today); err != nil {
		return journal.RefusalOf(err)
	}
	if err = checkSeasons(x, &rules); err != nil {
		return journal.RefusalOf(err)
	}
	if known && rules.EffectiveFrom <= today {
		if !keepReplacedRules(x, now, day, old) {
			return state.Refuse(code.RateLimited)
		}
	}
	restartPremiumPasses(x, &rules, today)
	x.Rules, x.InForceChanged = book, true
	x.Set(key, data)
	return state.Accept(day)
}

// EndInterimShares is a part of the entry that raises the format, so no bill is declined for such a share in between.
func EndInterimShares(x *journal.Tx) {
	for _, v := range x.Rules.Versions() {
		if !v.HasInterimShare() {
			continue
		}
		rules := v.WithoutInterimShare()
		data, unwritten := policy.EncodeRules(rules)
		book, err := x.Rules.With(rules, rules.EffectiveFrom)
		if err = errors.Join(unwritten, err); err != nil {
			x.Fail(err)
			return
		}
		x.Rules, x.InForceChanged = book, true
		x.Set(state.Key(state.KeyMeta, ledger.MetaRules+rules.EffectiveFrom.String()), data)
	}
}

// restartPremiumPasses retries the premiums that new rules for today change, because the season may end tonight.
func restartPremiumPasses(x *journal.Tx, next *policy.Rules, today date.Date) {
	before, none := x.Rules.At(today)
	if x.ReplaysBefore(ledger.FormatCorrections) || none != nil || next.EffectiveFrom != today {
		return
	}
	for _, p := range next.Premiums {
		key := ledger.SeasonKey(p.Purpose)
		if s := x.Seasons.Get(key); s != nil && !s.Closing && !s.Closed && !slices.Contains(before.Premiums, p) {
			s.Carried, s.Done = s.After != "", false
			x.Seasons.Put(key, s)
		}
	}
}

func refusePastRules(err error) state.Outcome {
	if errors.Is(err, policy.ErrPast) {
		return ledger.RefusePastRules()
	}
	return state.Outcome{Code: code.InvalidRequest, Field: "/effective_from", Detail: err.Error()}
}

// keepReplacedRules stores a version that was in force in the history; false if the history is full.
func keepReplacedRules(x *journal.Tx, now time.Time, day string, data []byte) bool {
	if len(x.ListKeys(state.Key(state.KeyMeta, ledger.MetaReplaced), replacedRulesMax)) == replacedRulesMax {
		return false
	}
	x.Set(state.Key(state.KeyMeta, ledger.MetaReplaced+day+"/"+strconv.FormatInt(now.UnixMicro(), 10)), slices.Clone(data))
	return true
}

// WithdrawRules deletes a version that is not yet in force.
func WithdrawRules(x *journal.Tx, now time.Time, c *ledger.WithdrawRules) state.Outcome {
	if rejected := c.Check(x.Rules, date.Of(now)); rejected != "" {
		return state.Refuse(rejected)
	}
	left := slices.DeleteFunc(x.Rules.Versions(), func(r policy.Rules) bool { return r.EffectiveFrom == c.From })
	book, err := policy.NewRuleBook(left...)
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	x.Rules, x.InForceChanged = book, true
	x.Remove(state.KeyMeta, ledger.MetaRules+c.From.String())
	return state.Outcome{ID: c.From.String()}
}

// checkYearStart checks that a new rule book has one benefit year from today on, and that it changes that year only
// while no quota has been used.
func checkYearStart(x *journal.Tx, next policy.RuleBook, today date.Date) error {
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
	case (changes || differs) && hasHolds(x):
		return code.RefuseWith(code.WrongState, "/year_starts",
			"year_starts cannot change, because this region already has holds. Keep the value of the rules in force.",
			"本统筹区已有资金冻结记录，year_starts 不能再变更，请沿用现行规则的取值。")
	case differs:
		return code.RefuseWith(code.InvalidRequest, "/year_starts",
			"year_starts must be the same in today's rules and in all later versions. Withdraw the later versions, and "+
				"change it in a version that takes effect today.",
			"今日生效的规则与此后各版本的 year_starts 必须一致。请先撤回此后的版本，再用今日生效的版本变更。")
	case changes && current.BenefitYear(today) < old.BenefitYear(today) && x.HasKey([]byte{state.KeyBook}):
		return code.RefuseWith(code.WrongState, "/year_starts",
			"The imported accounts already have the opening balances of a later year. Change year_starts on or after the "+
				"new first day, or create the region with this value.",
			"已导入的账户带有更晚年度的年初余额。请在新的年度起始日当天或之后变更 year_starts，或在建立统筹区时即采用该取值。")
	}
	return nil
}

// hasHolds reports whether any money was ever held for a payment or a wallet. Old records of use are deleted.
func hasHolds(x *journal.Tx) bool {
	return !x.ArchivedBefore.IsZero() || x.HasKey(state.KeyOf(state.KeyLimitUse, ledger.UseYear))
}

// checkSeasons rejects a version that introduces an early season. It is usually meant to extend the last season, but it
// would take the next premium of every mandate. A region that has always collected that early may continue.
func checkSeasons(x *journal.Tx, next *policy.Rules) error {
	before, none := x.Rules.At(min(next.EffectiveFrom, x.Today()))
	if x.ReplaysBefore(ledger.FormatRoutine) || none != nil {
		return nil //nolint:nilerr // a region's first rules extend nothing
	}
	for _, p := range next.Premiums {
		if old, ok := before.Premium(p.Purpose); p.IsEarly() && (!ok || !old.IsEarly()) {
			return code.RefuseWith(code.InvalidRequest, "/premiums/"+string(p.Purpose)+"/season_from",
				"A season collects for the year after its start, so this one would charge next year's premium early. To "+
					"extend a season past New Year, keep its season_from and change only season_to.",
				"缴费期征收的是其开始日次年的保费，该缴费期会提前扣缴下一年度的保费。如需跨年延长缴费期，请保留原 season_from，只修改 season_to。")
		}
	}
	return nil
}
