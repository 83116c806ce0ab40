//go:build integration && !race

package node_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/fsm/ledger"
)

// scaledCore returns a percentage of each true opening balance.
type scaledCore struct {
	*adaptertest.SimCore

	percent int64
}

func (c scaledCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	a, err := c.SimCore.Person(ctx, p)
	a.Opening = a.Opening * c.percent / 100
	return a, err
}

// TestUpgradeWaitsForPlausibleOpenings: the new column is unfilled, or has the wrong unit. The status says
// so, and the upgrade waits until it is corrected, or until operators have decided that it is right.
func TestUpgradeWaitsForPlausibleOpenings(t *testing.T) {
	t.Parallel()
	for name, percent := range map[string]int64{"unfilled": 0, "yuan": 1, "converted twice": 100_00} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes, core := newCoreNodes(t, 1)
			p := nodes[0]
			holdServedFormat(t, p)
			startAll(t, p)
			payAtHome(t, p)

			p.cfg.Upgrade.Hold = false
			p.restartWithCore(scaledCore{core, percent}, "")
			until(t, "the upgrade has a verdict", func() bool {
				_, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
				return strings.Contains(string(body), "most opening balances") || p.readFormat() == ledger.FormatNewest
			})
			if p.readFormat() == ledger.FormatNewest {
				t.Fatal("the upgrade has finished")
			}

			if percent == 0 {
				p.cfg.Upgrade.Without = []string{"opening"}
			} else {
				percent = 100
			}
			p.restartWithCore(scaledCore{core, percent}, "")
			until(t, "the upgrade finishes", func() bool { return p.readFormat() == ledger.FormatNewest })
		})
	}
}
