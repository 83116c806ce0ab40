//go:build integration && !race

package node_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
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
	addPayer(t, p, core, 3)

	p.cfg.Upgrade.Hold = false
	p.restartWithCore(partialCore{core, new(atomic.Pointer[string])}, "")
	awaitUpgradeVerdict(t, p)
	if format := p.readFormat(); format != ledger.FormatServed {
		t.Errorf("the format is %d, so the other payer's bills are declined", format)
	}
}

// TestRegionWithoutOpeningsCanChangeItsRules: release 0.6.0 required annual_share. A region whose core system
// has no opening balances needs a way to rules without a share.
func TestRegionWithoutOpeningsCanChangeItsRules(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	holdServedFormat(t, p)
	p.deps.Core = yearlessCore{core}
	startAll(t, p)
	payAtHome(t, p)
	p.cfg.Upgrade.Hold = false
	p.restartWithCore(yearlessCore{core}, "")
	awaitUpgradeVerdict(t, p)

	rules := regexp.MustCompile(`(?m)^effective_from:.*`).ReplaceAllString(
		string(must(rulebook.Document(string(beijing)))), "effective_from: "+date.Of(time.Now()).AddDays(1).String())
	var refusals []string
	for _, doc := range []string{
		regexp.MustCompile(`(?m)^ *annual_share:.*\n`).ReplaceAllString(rules, ""),
		strings.Replace(rules, `"0.60"`, `"1.00"`, 1),
	} {
		status, text := p.postRules(doc, "application/yaml")
		if status == http.StatusOK {
			return
		}
		refusals = append(refusals, text)
	}
	t.Errorf("at format %d, no rules are accepted:\n%s", p.readFormat(), strings.Join(refusals, "\n"))
}

// postShare posts Beijing's rules from so many days on, with other lines for annual_share and its source.
func (p *testNode) postShare(days int, share, source string) (int, string) {
	rules := regexp.MustCompile(`(?m)^effective_from:.*`).ReplaceAllString(
		string(must(rulebook.Document(string(beijing)))), "effective_from: "+date.Of(time.Now()).AddDays(days).String())
	rules = regexp.MustCompile(`(?m)^annual_share:.*`).ReplaceAllString(rules, share)
	return p.postRules(regexp.MustCompile(`(?m)^ +annual_share:.*`).ReplaceAllString(rules, source), "application/yaml")
}

// TestRulesWithoutShareFinishTheUpgrade: they do so on their first day, and no bill is declined.
func TestRulesWithoutShareFinishTheUpgrade(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	holdServedFormat(t, p)
	p.deps.Core = yearlessCore{core}
	startAll(t, p)
	payAtHome(t, p)
	p.cfg.Upgrade.Hold = false
	for _, step := range []struct{ days, format int }{{2, ledger.FormatServed}, {0, ledger.FormatNewest}} {
		if status, text := p.postShare(step.days, "", ""); status != http.StatusOK {
			t.Fatalf("rules without a share: %d %s", status, text)
		}
		if status, text := p.postShare(3, `annual_share: "1.00"`, "  annual_share: x"); status != http.StatusConflict {
			t.Fatalf("rules with a real share: %d %s", status, text)
		}
		p.restartWithCore(yearlessCore{core}, "") // The node asks again immediately.
		awaitUpgradeVerdict(t, p)
		if format := p.readFormat(); format != step.format {
			t.Fatalf("with rules that begin in %d days, the format is %d", step.days, format)
		}
		awaitPaymentStatus(t, p, payAgain(t, p).PaymentID, client.PaymentCaptured)
	}
	if _, rules := p.askAdmin(http.MethodGet, "/admin/v1/rules/current"); strings.Contains(string(rules), "annual_share") {
		t.Errorf("the rules are\n%s", rules)
	}
}

// creditlessCore has balances that have risen, and omits credited, which the HTTP contract allows.
type creditlessCore struct {
	*adaptertest.SimCore

	credited int64
}

func (c creditlessCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	a, err := c.SimCore.Person(ctx, p)
	a.Opening, a.Credited, a.OmitsCredited = a.Balance/2, c.credited, c.credited == 0
	return a, err
}

// TestCarriedOverOnlyNeedsCredits: without them, relatives would use this year's money.
func TestCarriedOverOnlyNeedsCredits(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	startAll(t, p)
	payAtHome(t, p)
	for credited, want := range []int{http.StatusConflict, http.StatusOK} {
		p.restartWithCore(creditlessCore{core, int64(credited)}, "")
		status, text := p.postShare(2, "carried_over_only: true", "  carried_over_only: invented")
		if status != want || status != http.StatusOK && !strings.Contains(text, "this year's credits") {
			t.Errorf("with %d fen credited: %d %s", credited, status, text)
		}
	}
}

// addPayer binds one more employee to the patient of payAtHome.
func addPayer(t *testing.T, p *testNode, core *adaptertest.SimCore, n int) {
	t.Helper()
	payer := newInsured(beijing, n, "张三", "")
	core.AddPerson(adapters.Person{IDType: "01", Number: payer.IDNumber, Name: "张三"},
		adapters.Account{Scheme: 310, Status: 1, Balance: 4084_00})
	text := must(dial(t, p).Commitment(t.Context()))
	must(dial(t, p).CreateGrant(t.Context(), client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: personOf(beijing, payer),
		Beneficiary: personOf(beijing, newInsured(beijing, 1, "张一", "")), Relation: "child", Channel: "portal",
		Proofs: []client.Proof{}, ValidFrom: date.Of(time.Now()).String(),
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
	}))
}

// gappyCore lacks the opening balance of one account, which is the tenth that is looked up.
type gappyCore struct {
	*adaptertest.SimCore

	mu   sync.Mutex
	seen []string
}

func (c *gappyCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	c.mu.Lock()
	if !slices.Contains(c.seen, p.Number) {
		c.seen = append(c.seen, p.Number)
	}
	isTenth := slices.Index(c.seen, p.Number) == 9
	c.mu.Unlock()
	if isTenth {
		return yearlessCore{c.SimCore}.Person(ctx, p)
	}
	return c.SimCore.Person(ctx, p)
}

// TestUpgradeWaitsForTheTenthPayer: the upgrade looks up more payers than the status does.
func TestUpgradeWaitsForTheTenthPayer(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	holdServedFormat(t, p)
	startAll(t, p)
	payAtHome(t, p)
	for n := range 9 {
		addPayer(t, p, core, 3+n)
	}
	p.cfg.Upgrade.Hold = false
	p.restartWithCore(&gappyCore{SimCore: core}, "")
	awaitUpgradeVerdict(t, p)
	if format := p.readFormat(); format != ledger.FormatServed {
		t.Errorf("the format is %d, so the last payer's bills are declined", format)
	}
}
