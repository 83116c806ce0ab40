//go:build integration && !race

package node_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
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
	"gongji/gateway/internal/fsm/ledger"
)

// januaryCore keeps the contract. Its year began after a bill of 10.00, and nothing has been credited since.
type januaryCore struct{ *adaptertest.SimCore }

func (c januaryCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	a, err := c.SimCore.Person(ctx, p)
	a.Opening, a.Credited = min(a.Opening, 4074_00), 0
	return a, err
}

func (januaryCore) ListFields(context.Context) ([]string, error) {
	return []string{"account", "name", "scheme", "status", "balance", "year", "opening", "credited"}, nil
}

// TestRefundIsNoMissingCredit: credited excludes refunds, so the refund of last year's bill lifts a
// balance above its opening balance. That neither fails the status nor stops the upgrade.
func TestRefundIsNoMissingCredit(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	holdServedFormat(t, p)
	startAll(t, p)
	payAtHome(t, p)
	status, text := p.postShare(0, "annual_share: \"0.60\"\ncarried_over_only: true",
		"  annual_share: invented\n  carried_over_only: invented")
	if status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
	bill := payAgain(t, p).PaymentID
	awaitPaymentStatus(t, p, bill, client.PaymentCaptured)

	p.restartWithCore(januaryCore{core}, "")
	must(dial(t, p).CreateRefund(t.Context(), bill,
		client.RefundRequest{RequestID: client.NewRequestID(), Amount: "10.00", Reason: "returned"}))
	until(t, "the refund arrives", func() bool { return core.Accounts()[0].Account.Balance == 4084_00 })
	p.cfg.Upgrade.Hold = false
	p.restartWithCore(januaryCore{core}, "")
	awaitUpgradeVerdict(t, p)
	if _, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask"); strings.Contains(string(body), "s credits") {
		t.Error("the status fails because of missing credits")
	}
	if format := p.readFormat(); format != ledger.FormatNewest {
		t.Errorf("the format stays %d", format)
	}
}

// proposeRules requests the approval of the node's initial rules from today on, with or without their share.
func (p *testNode) proposeRules(who *member, keepsShare bool) (string, string) {
	p.f.t.Helper()
	rules := regexp.MustCompile(`(?m)^effective_from:.*`).ReplaceAllString(
		string(must(os.ReadFile(p.cfg.RulesFile))), "effective_from: "+date.Of(time.Now()).String())
	if !keepsShare {
		rules = regexp.MustCompile(`(?m)^ *annual_share:.*\n`).ReplaceAllString(rules, "")
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/admin/v1/rules", strings.NewReader(rules))
	r.Header.Set("Content-Type", "application/yaml")
	r.Header.Set("Authorization", "Bearer "+who.token)
	p.node.Admin().ServeHTTP(w, r)
	var act struct{ ID, Digest string }
	if err := json.Unmarshal(w.Body.Bytes(), &act); err != nil || w.Code != http.StatusAccepted {
		p.f.t.Fatalf("%d %s", w.Code, w.Body)
	}
	return act.ID, act.Digest
}

// TestLateApprovalBringsNoShareBack: a request that kept the share has waited while the region dropped it.
func TestLateApprovalBringsNoShareBack(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	beginYearEarlier(t, p)
	holdServedFormat(t, p)
	p.deps.Core, p.cfg.Upgrade.Hold = yearlessCore{core}, true
	startAll(t, p)
	payAtHome(t, p)
	p.stop()
	p.cfg.Upgrade.Hold = false
	people := p.f.startWithStaff(nodes, "li", "wang")

	early, earlyDigest := p.proposeRules(people["li"], true)
	id, digest := p.proposeRules(people["li"], false)
	p.approve(people["wang"], id, digest)
	until(t, "the upgrade finishes", func() bool { return p.readFormat() == ledger.FormatNewest })
	awaitPaymentStatus(t, p, payAgain(t, p).PaymentID, client.PaymentCaptured)

	status, _ := p.callAs(people["wang"], http.MethodPost, "/admin/v1/acts/"+early+"/approve",
		`{"digest":"`+earlyDigest+`"}`)
	if paid := payAgain(t, p); paid.Status == client.PaymentDeclined {
		t.Errorf("the approval got %d, and the next bill is declined: %+v", status, paid.Declines)
	}
}

// TestStatusNamesTheLaterRules: the operators have dropped the share, as the status told them. It must now say
// that a later version still has one.
func TestStatusNamesTheLaterRules(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	holdServedFormat(t, p)
	p.deps.Core = yearlessCore{core}
	startAll(t, p)
	payAtHome(t, p)
	if status, text := p.postShare(200, `annual_share: "0.60"`, "  annual_share: invented"); status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
	if status, text := p.postShare(0, "", ""); status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
	p.cfg.Upgrade.Hold = false
	p.restartWithCore(yearlessCore{core}, "")
	awaitUpgradeVerdict(t, p)
	_, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
	found := regexp.MustCompile(`"step":"opening".*?core-sql\.md`).FindString(string(body))
	if day := date.Of(time.Now()).AddDays(200).String(); p.readFormat() != ledger.FormatNewest &&
		!strings.Contains(found, day) {
		t.Errorf("the upgrade waits, and the status does not name the rules of %s: %s", day, found)
	}
}

// sampledCore lacks the opening balance of one account, and lists whom one node has looked up.
type sampledCore struct {
	*adaptertest.SimCore

	seen *sync.Map
	gap  *atomic.Value
}

func (c sampledCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if c.seen.Store(p.Number, true); c.gap.Load() == p.Number {
		return yearlessCore{c.SimCore}.Person(ctx, p)
	}
	return c.SimCore.Person(ctx, p)
}

// TestUpgradeWaitsWhileTheStatusFails: a bill shows the leader an account without an opening balance, after
// its sample has passed and before the last node is back.
func TestUpgradeWaitsWhileTheStatusFails(t *testing.T) {
	t.Parallel()
	const families = ledger.PageMax + 4
	nodes, core := newCoreNodes(t, 3)
	beginYearEarlier(t, nodes...)
	holdServedFormat(t, nodes...)
	startAll(t, nodes...)
	var payers []string
	at, today := dial(t, nodes...), date.Of(time.Now()).String()
	text := must(at.Commitment(t.Context()))
	for n := range families {
		payer, child := newInsured(beijing, 10+n, "张三", ""), newInsured(beijing, 500+n, "张四", "")
		core.AddPerson(adapters.Person{IDType: "01", Number: payer.IDNumber, Name: "张三"},
			adapters.Account{Scheme: 310, Status: 1, Balance: 4084_00})
		core.AddPerson(adapters.Person{IDType: "01", Number: child.IDNumber, Name: "张四"},
			adapters.Account{Scheme: 390, Status: 1})
		must(at.CreateGrant(t.Context(), client.GrantRequest{
			RequestID: client.NewRequestID(), Payer: personOf(beijing, payer), Beneficiary: personOf(beijing, child),
			Relation: "child", Channel: "portal", Proofs: []client.Proof{}, ValidFrom: today,
			Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
		}))
		payers = append(payers, payer.IDNumber)
	}
	stopAll(nodes...)

	missing, gap := new(atomic.Value), -1
	for _, p := range nodes {
		p.deps.Core, p.cfg.Upgrade.Hold = sampledCore{core, new(sync.Map), missing}, false
	}
	startAll(t, nodes[:2]...)
	for _, p := range nodes[:2] {
		until(t, "the node waits only for the last one", func() bool {
			return p.readReadiness().hasWarning("start " + nodes[2].cfg.NodeID + " with")
		})
	}
	for _, p := range nodes[:2] { // The leader's daily check may have seen everybody.
		gap = max(gap, slices.IndexFunc(payers, func(number string) bool {
			_, isSeen := p.deps.Core.(sampledCore).seen.Load(number)
			return !isSeen
		}))
	}
	missing.Store(payers[gap])
	pay := func() client.Payment {
		child, id := newInsured(beijing, 500+gap, "张四", ""), client.NewRequestID()
		return must(dial(t, nodes[:2]...).CreatePayment(t.Context(), client.PaymentRequest{
			RequestID: id, Beneficiary: personOf(beijing, child), Confirm: client.ConfirmAuto,
			Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
			Institution: client.Institution{Code: "H11000000001", Kind: "hospital"}, Purpose: "outpatient", VisitID: id,
			VisitDate: today, Amount: "10.00",
			Bill: client.Bill{ID: id, Total: "10.00", FundPaid: "0.00", SelfBorne: "10.00"},
		}))
	}
	awaitPaymentStatus(t, nodes[0], pay().PaymentID, client.PaymentCaptured)
	until(t, "the status fails", func() bool {
		return slices.ContainsFunc(nodes[:2], func(p *testNode) bool {
			_, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
			return strings.Contains(string(body), "does not return this year's opening balances")
		})
	})

	startAll(t, nodes[2])
	awaitUpgradeVerdict(t, nodes...)
	if paid := pay(); paid.Status == client.PaymentDeclined {
		t.Errorf("at format %d, the bill is declined: %+v", nodes[0].readFormat(), paid.Declines)
	}
}
