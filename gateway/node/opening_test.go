//go:build integration && !race

package node_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/rulebook"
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
// fails, and it accepts no other share, until its core system returns the opening balances.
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
	_, current := p.askAdmin(http.MethodGet, "/admin/v1/rules/current")
	rules := regexp.MustCompile(`(?m)^effective_from:.*`).ReplaceAllString(string(current),
		"effective_from: "+date.Of(time.Now()).AddDays(2).String())
	if status, text := p.postRules(rules, "application/yaml"); status != http.StatusOK {
		t.Errorf("rules with the same share: %d %s", status, text)
	}
	rules = strings.Replace(rules, `"0.60"`, `"0.55"`, 1)
	if status, text := p.postRules(rules, "application/yaml"); status != http.StatusConflict ||
		!strings.Contains(text, failure) {
		t.Errorf("rules with another share: %d %s", status, text)
	}
	if format := p.readFormat(); format != ledger.FormatServed {
		t.Fatalf("the format is %d", format)
	}

	p.restartWithCore(core, "")
	p.awaitUpgrade()
	if status, text := p.postRules(rules, "application/yaml"); status != http.StatusOK {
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

// beginYearEarlier gives the nodes rules under which the days of the estimate are over.
func beginYearEarlier(t *testing.T, nodes ...*testNode) {
	t.Helper()
	path, start := filepath.Join(t.TempDir(), "rules.yaml"), time.Now().AddDate(0, -4, 0).Format("01")
	rules := strings.Replace(string(must(rulebook.Document(string(beijing)))), "\nsources:",
		"\nyear_starts: \""+start+"-01\"\nsources:\n  year_starts: invented\n", 1)
	if err := os.WriteFile(path, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, p := range nodes {
		p.cfg.RulesFile = path
	}
}

// awaitUpgradeVerdict waits until the format has risen, or a node says why it does not.
func awaitUpgradeVerdict(t *testing.T, nodes ...*testNode) {
	t.Helper()
	until(t, "the upgrade finishes, or names its obstacle", func() bool {
		for _, p := range nodes {
			if p.readFormat() == ledger.FormatNewest || p.readReadiness().hasWarning("opening balances") {
				return true
			}
		}
		return false
	})
}

// TestUpgradeWaitsForEveryNodesQuery: each node has its own query. A failover to a node with the old one
// declines no bill.
func TestUpgradeWaitsForEveryNodesQuery(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 3)
	beginYearEarlier(t, nodes...)
	holdServedFormat(t, nodes...)
	startAll(t, nodes...)
	payAtHome(t, nodes...)
	stopAll(nodes...)

	var edited atomic.Pointer[testNode]
	for _, p := range nodes {
		p.cfg.Upgrade.Hold = false
		p.deps.Core = nodeQueryCore{core, func() bool {
			if lead, _ := p.node.Log().Leadership(); lead.Leader {
				edited.CompareAndSwap(nil, p)
			}
			return edited.Load() == p
		}}
	}
	startAll(t, nodes...)
	awaitUpgradeVerdict(t, nodes...)
	edited.Load().stop()
	var next *testNode
	until(t, "another node leads", func() bool {
		for _, next = range nodes {
			if lead, _ := next.node.Log().Leadership(); lead.Leader && next != edited.Load() {
				return true
			}
		}
		return false
	})
	if paid := payAgain(t, next); paid.Status == client.PaymentDeclined {
		t.Errorf("at format %d, the bill is declined: %+v", next.readFormat(), paid.Declines)
	}
}

// nodeQueryCore is a database as seen by one node, whose query may have been edited.
type nodeQueryCore struct {
	*adaptertest.SimCore

	isEdited func() bool
}

func (c nodeQueryCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if c.isEdited() {
		return c.SimCore.Person(ctx, p)
	}
	return yearlessCore{c.SimCore}.Person(ctx, p)
}

func (c nodeQueryCore) ListFields(context.Context) ([]string, error) {
	if c.isEdited() {
		return nil, adapters.ErrUnsupported
	}
	return []string{"account", "name", "scheme", "status", "balance"}, nil
}

// partialCore has the opening balance of one account only, which is the first that is looked up.
type partialCore struct {
	*adaptertest.SimCore

	first *atomic.Pointer[string]
}

func (c partialCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if c.first.CompareAndSwap(nil, &p.Number); *c.first.Load() == p.Number {
		return c.SimCore.Person(ctx, p)
	}
	return yearlessCore{c.SimCore}.Person(ctx, p)
}

// TestUpgradeWaitsForMoreThanOneAccount: of two employees with grants, only one has an opening balance.
func TestUpgradeWaitsForMoreThanOneAccount(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	holdServedFormat(t, p)
	startAll(t, p)
	payAtHome(t, p)
	second := newInsured(beijing, 3, "张三", "")
	core.AddPerson(adapters.Person{IDType: "01", Number: second.IDNumber, Name: "张三"},
		adapters.Account{Scheme: 310, Status: 1, Balance: 4084_00})
	text := must(dial(t, p).Commitment(t.Context()))
	must(dial(t, p).CreateGrant(t.Context(), client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: personOf(beijing, second),
		Beneficiary: personOf(beijing, newInsured(beijing, 1, "张一", "")), Relation: "child", Channel: "portal",
		Proofs: []client.Proof{}, ValidFrom: date.Of(time.Now()).String(),
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
	}))

	p.cfg.Upgrade.Hold = false
	p.restartWithCore(partialCore{core, new(atomic.Pointer[string])}, "")
	awaitUpgradeVerdict(t, p)
	if format := p.readFormat(); format != ledger.FormatServed {
		t.Errorf("the format is %d, so the other payer's bills are declined", format)
	}
}
