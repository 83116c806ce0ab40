package ledger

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
	"gongji/gateway/internal/fsm/state"
)

// replacedRulesMax bounds the stored versions that were in force and were replaced on their first day.
const replacedRulesMax = 500

// readRules reads the rule book from the state.
func readRules(r consensus.Reader) (policy.RuleBook, error) {
	versions, err := readRuleVersions(r, metaRules)
	if err != nil || len(versions) == 0 {
		return policy.RuleBook{}, err
	}
	return policy.NewRuleBook(versions...)
}

func readRuleVersions(r consensus.Reader, name string) ([]policy.Rules, error) {
	var versions []policy.Rules
	var failed error
	lo := state.Key(state.KeyMeta, name)
	r.Scan(lo, state.PrefixEnd(lo), func(_, value []byte) bool {
		rules, err := policy.DecodeRules(value)
		if err != nil {
			failed = err
			return false
		}
		versions = append(versions, rules)
		return true
	})
	return versions, failed
}

// setRules puts a version of the rules in force from its day. That day may not be over, except in a new region, which
// has no rules yet. A version that was in force for a part of today and is replaced today is stored apart, so that the
// history has no gap; the same version again changes nothing.
func (x *tx) setRules(now time.Time, c *SetRules) state.Outcome {
	rules, err := policy.DecodeRules(c.Rules)
	if err != nil {
		return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
	}
	if x.Format < FormatWallet && rules.UsesWalletKeys() { // an older node cannot decode them
		return state.Refuse(code.InvalidRequest)
	}
	if rules.Region != string(x.Self) {
		return state.Refuse(code.InvalidRegion)
	}
	data, err := policy.EncodeRules(rules) // one form in the state, however the document was written
	if err != nil {
		return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
	}
	day := rules.EffectiveFrom.String()
	key := state.Key(state.KeyMeta, metaRules+day)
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
	if err = x.checkYearStart(book, today); err != nil {
		return refusalOf(err)
	}
	if err = x.checkSeasons(&rules); err != nil {
		return refusalOf(err)
	}
	if known && rules.EffectiveFrom <= today {
		if !x.keepReplacedRules(now, day, old) {
			return state.Refuse(code.RateLimited)
		}
	}
	x.Rules, x.inForceChanged = book, true
	x.Set(key, data)
	return state.Outcome{ID: day}
}

func refusePastRules(err error) state.Outcome {
	out := state.Outcome{Code: code.InvalidRequest, Field: "/effective_from", Detail: err.Error()}
	if errors.Is(err, policy.ErrPast) {
		out.Detail = "The rules may not change for days that are over."
		out.DetailZH = "规则不得溯及既往。"
	}
	return out
}

// keepReplacedRules stores a version that was in force in the history; false if the history is full.
func (x *tx) keepReplacedRules(now time.Time, day string, data []byte) bool {
	if len(state.Keys(x.Txn, state.Key(state.KeyMeta, metaReplaced), "", replacedRulesMax)) == replacedRulesMax {
		return false
	}
	x.Set(state.Key(state.KeyMeta, metaReplaced+day+"/"+strconv.FormatInt(now.UnixMicro(), 10)), slices.Clone(data))
	return true
}

// withdrawRules deletes a version that is not yet in force.
func (x *tx) withdrawRules(now time.Time, c *WithdrawRules) state.Outcome {
	key := state.Key(state.KeyMeta, metaRules+c.From.String())
	_, known := x.Get(key)
	switch {
	case !c.From.Valid() || !known:
		return state.Refuse(code.NotFound)
	case c.From <= date.Of(now):
		return state.Refuse(code.WrongState)
	}
	left := slices.DeleteFunc(x.Rules.Versions(), func(r policy.Rules) bool { return r.EffectiveFrom == c.From })
	book, err := policy.NewRuleBook(left...)
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	x.Rules, x.inForceChanged = book, true
	x.Delete(key)
	return state.Outcome{ID: c.From.String()}
}

// RulesHistory are the versions that were in force and were replaced on their own day, oldest first.
func (v View) RulesHistory() ([]policy.Rules, error) { return readRuleVersions(v.State, metaReplaced) }
