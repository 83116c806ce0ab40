package ledger

// This file reads the versions of the region's rules.

import (
	"gongji/consensus"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// ReadRuleVersions decodes the versions of the rules that are stored under a name in state.KeyMeta.
func ReadRuleVersions(r consensus.Reader, name string) ([]policy.Rules, error) {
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

// RulesHistory are the versions that were in force and were replaced on their own day, oldest first.
func (v View) RulesHistory() ([]policy.Rules, error) { return ReadRuleVersions(v.State, MetaReplaced) }
