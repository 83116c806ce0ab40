//go:build integration && !race

package node_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
)

// yearlessCore returns neither year nor opening, which the contract of release 0.6.0 allowed.
type yearlessCore struct{ *adaptertest.SimCore }

func (c yearlessCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	a, err := c.SimCore.Person(ctx, p)
	a.Year, a.Opening = 0, 0
	return a, err
}

// TestUpgradeWaitsForOpeningBalances: the region keeps paying at the previous release's format, its status
// fails, and it accepts no rules with a share, until its core system returns the opening balances.
func TestUpgradeWaitsForOpeningBalances(t *testing.T) {
	t.Parallel()
	const failure = "does not return this year's opening balances"
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	holdServedFormat(t, p)
	startAll(t, p)
	payAtHome(t, p)

	p.cfg.Upgrade.Hold = false
	p.restartWithCore(yearlessCore{core}, "")
	until(t, "the upgrade names its obstacle", func() bool { return p.readReadiness().hasWarning("opening balances") })
	p.awaitCoreStatus(failure)
	awaitPaymentStatus(t, p, payAgain(t, p).PaymentID, client.PaymentCaptured)
	_, rules := p.askAdmin(http.MethodGet, "/admin/v1/rules/current")
	if status, text := p.postRules(string(rules), "application/yaml"); status != http.StatusConflict ||
		!strings.Contains(text, failure) {
		t.Errorf("rules with a share: %d %s", status, text)
	}
	if format := p.readFormat(); format != ledger.FormatServed {
		t.Fatalf("the format is %d", format)
	}

	p.restartWithCore(core, "")
	p.awaitUpgrade()
	if status, text := p.postRules(string(rules), "application/yaml"); status != http.StatusOK {
		t.Errorf("the same rules with opening balances: %d %s", status, text)
	}
}

// TestOldRegionServesWithoutOpeningBalances: a region from before 0.6.0 passes the gate, and waits there.
func TestOldRegionServesWithoutOpeningBalances(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	payInFirstFormat(t, p, core)
	p.deps.Core = yearlessCore{core}
	startAll(t, p)
	until(t, "the upgrade names its obstacle", func() bool { return p.readReadiness().hasWarning("opening balances") })
	if format := p.readFormat(); format != ledger.FormatServed {
		t.Fatalf("the format is %d", format)
	}
	awaitPaymentStatus(t, p, payAgain(t, p).PaymentID, client.PaymentCaptured)
}
