package ledger

// This file checks a new grant against the payer's other grants and the region's rules for bindings. The checks run in
// the log, so that two concurrent requests cannot both pass.

import (
	"math"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// checkBinding needs no format check, because rules with these keys cannot be set before FormatWallet.
func (x *tx) checkBinding(g *grant.Grant, implausibleAges bool, rules *policy.Rules) error {
	err := rules.CheckFunding(policy.ScopeOf(g.PayerRegion, g.BeneficiaryRegion), string(g.Terms.Funding))
	if err != nil {
		return err
	}
	checks := rules.BindingChecks
	b := policy.Binding{Relation: g.Terms.Relation, ImplausibleAges: implausibleAges}
	if checks.BeneficiariesMax > 0 || checks.OneSpouse && b.Relation == policy.RelationSpouse {
		b.Existing = x.boundRelations(string(g.Payer), date.Of(g.CreatedAt))
	}
	return checks.Check(b)
}

// boundRelations returns the relation of each of a payer's grants that is neither revoked nor ended. It must read all
// of the payer's grants, because the oldest may still be in force.
func (x *tx) boundRelations(payer string, day date.Date) []policy.Relation {
	var relations []policy.Relation
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyByPayer, state.JoinKey(payer)), "", math.MaxInt) {
		if g := x.grants.Get(state.SplitKey([]byte(key))[1]); g != nil && g.Blocks(day) {
			relations = append(relations, g.Terms.Relation)
		}
	}
	return relations
}
