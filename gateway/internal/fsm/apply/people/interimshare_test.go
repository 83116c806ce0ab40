package people_test

import (
	"testing"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestInterimShareEndsWithTheUpgrade: until then, the state has a share, which release 0.6.0 requires. Only an
// unedited interim share ends, whether the rules are approved before the upgrade or after it.
func TestInterimShareEndsWithTheUpgrade(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ first, stored, want money.Share }{
		"no share":     {money.NoShare, money.Whole, money.NoShare},
		"edited share": {money.NoShare, money.Whole / 2, money.Whole / 2},
		"real share":   {money.Whole, money.Whole, money.Whole},
	} {
		f := ledgertest.New(ledgertest.AtFormat(t, ledger.FormatServed), beijing)
		set := f.ChangedRules(func(r *policy.Rules) {
			r.AnnualShare, r.PurposeShares = c.first, nil
			*r = r.WithInterimShare()
			r.AnnualShare = c.stored
		})
		wantShare := func(want money.Share) {
			t.Helper()
			f.Same(beijing)
			all, err := ledger.ReadRuleVersions(f.View(beijing).State, ledger.MetaRules)
			if err != nil || all[len(all)-1].AnnualShare != want {
				t.Errorf("%s: the rules are %+v, %v", name, all, err)
			}
		}
		f.Must(beijing, set)
		wantShare(c.stored)
		f.Must(beijing, &ledger.Upgrade{Format: ledger.FormatResults})
		wantShare(c.want)
		f.Must(beijing, set)
		wantShare(c.want)
	}
}
