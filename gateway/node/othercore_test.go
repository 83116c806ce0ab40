//go:build integration && !race

package node_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
)

// plainCore hides the optional calls of a core system, so that it stores no generation.
type plainCore struct{ adapters.Core }

// forBothKindsOfCore runs a test with core systems that store the generation, and with ones that do not.
func forBothKindsOfCore(t *testing.T, test func(t *testing.T, connect func(*adaptertest.SimCore) adapters.Core)) {
	t.Helper()
	for name, connect := range map[string]func(*adaptertest.SimCore) adapters.Core{
		"with a fence":    func(c *adaptertest.SimCore) adapters.Core { return c },
		"without a fence": func(c *adaptertest.SimCore) adapters.Core { return plainCore{c} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, connect)
		})
	}
}

func (p *testNode) restartWithCore(core adapters.Core, newCore string) {
	p.f.t.Helper()
	p.stop()
	p.deps.Core, p.cfg.NewCore = core, newCore
	startAll(p.f.t, p)
}

func (p *testNode) awaitCoreStatus(words string) {
	p.f.t.Helper()
	until(p.f.t, "the status of the core system has "+words, func() bool {
		_, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
		return strings.Contains(string(body), words)
	})
}

func awaitPaymentStatus(t *testing.T, p *testNode, id, status string) {
	t.Helper()
	until(t, "the payment is "+status, func() bool {
		now, err := dial(t, p).Payment(t.Context(), id)
		return err == nil && now.Status == status
	})
}

// payAgain asks for another 10.00 yuan under the grant of payAtHome.
func payAgain(t *testing.T, p *testNode) client.Payment {
	t.Helper()
	return must(requestPayment(t.Context(), t, p))
}

// tryPayment does not retry for long while the core system is unavailable.
func tryPayment(t *testing.T, p *testNode) (client.Payment, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	return requestPayment(ctx, t, p)
}

func requestPayment(ctx context.Context, t *testing.T, p *testNode) (client.Payment, error) {
	t.Helper()
	child, id := newInsured(beijing, 2, "张二", "0.00"), client.NewRequestID()
	return dial(t, p).CreatePayment(ctx, client.PaymentRequest{
		RequestID: id, Beneficiary: personOf(beijing, child), Confirm: client.ConfirmAuto,
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
		Institution: client.Institution{Code: "H11000000001", Kind: "hospital"}, Purpose: "outpatient", VisitID: id,
		VisitDate: date.Of(time.Now()).String(), Amount: "10.00",
		Bill: client.Bill{ID: id, Total: "10.00", FundPaid: "0.00", SelfBorne: "10.00"},
	})
}

func wantSpent(t *testing.T, core *adaptertest.SimCore, fen int64) {
	t.Helper()
	if spent := 4084_00 - core.Accounts()[0].Account.Balance; spent != fen {
		t.Errorf("%d fen were taken, want %d", spent, fen)
	}
}

// TestCaptureWaitsForTheCoreThatHasItsHold: another core system would reject the capture, and the money
// would stay held in the earlier one. new_core does not override this.
func TestCaptureWaitsForTheCoreThatHasItsHold(t *testing.T) {
	t.Parallel()
	forBothKindsOfCore(t, func(t *testing.T, connect func(*adaptertest.SimCore) adapters.Core) {
		nodes, earlier := newCoreNodes(t, 1)
		p, other := nodes[0], newFamilyCore()
		p.deps.Core = connect(earlier)
		startAll(t, p)
		held := payAtHome(t, p)

		p.restartWithCore(connect(other), findLastingDay().String())
		must(dial(t, p).Confirm(t.Context(), held.PaymentID, client.Confirmation{RequestID: client.NewRequestID()},
			time.Second))
		p.awaitCoreStatus("wallets or premiums (1)")
		if now := must(dial(t, p).Payment(t.Context(), held.PaymentID)); now.Status != client.PaymentCapturing {
			t.Errorf("the payment is %s", now.Status)
		}
		if g := must(other.Generation(t.Context())); g.History != "" {
			t.Errorf("the other core system has received the generation %v", g)
		}

		p.restartWithCore(connect(earlier), "")
		awaitPaymentStatus(t, p, held.PaymentID, client.PaymentCaptured)
		wantSpent(t, earlier, 60_00)
		wantSpent(t, other, 0)
	})
}

// countingCore counts the persons that are looked up.
type countingCore struct {
	adapters.Core

	lookups *atomic.Int64
}

func (c countingCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	c.lookups.Add(1)
	return c.Core.Person(ctx, p)
}

// TestOtherCoreIsNotAskedAboutPersons: its responses could create a wallet without money, or end a grant.
func TestOtherCoreIsNotAskedAboutPersons(t *testing.T) {
	t.Parallel()
	nodes, _ := newCoreNodes(t, 1)
	p, other := nodes[0], countingCore{newFamilyCore(), new(atomic.Int64)}
	startAll(t, p)
	payAtHome(t, p)
	p.restartWithCore(other, "")
	if paid, _ := tryPayment(t, p); other.lookups.Load() > 0 {
		t.Errorf("%d persons were looked up for the payment %+v", other.lookups.Load(), paid)
	}
}

// TestOtherCoreNeedsTodaysDeclaration: nothing is unfinished. After one payment, the setting is not needed.
func TestOtherCoreNeedsTodaysDeclaration(t *testing.T) {
	t.Parallel()
	forBothKindsOfCore(t, func(t *testing.T, connect func(*adaptertest.SimCore) adapters.Core) {
		nodes, earlier := newCoreNodes(t, 1)
		p, other := nodes[0], newFamilyCore()
		p.deps.Core = connect(earlier)
		startAll(t, p)
		first := payAtHome(t, p)
		must(dial(t, p).Confirm(t.Context(), first.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 0))
		awaitPaymentStatus(t, p, first.PaymentID, client.PaymentCaptured)

		p.restartWithCore(connect(other), (date.Of(time.Now()) - 1).String())
		if refused, err := tryPayment(t, p); err == nil {
			awaitPaymentStatus(t, p, refused.PaymentID, client.PaymentDeclined)
		}
		p.awaitCoreStatus("set new_core")
		if warnings := strings.Join(p.readReadiness().Warnings, "\n"); !strings.Contains(warnings, "earlier holds") {
			t.Errorf("the warnings are %q", warnings)
		}
		wantSpent(t, other, 0)

		for _, newCore := range []string{findLastingDay().String(), ""} {
			p.restartWithCore(connect(other), newCore)
			awaitPaymentStatus(t, p, payAgain(t, p).PaymentID, client.PaymentCaptured)
		}
		wantSpent(t, earlier, 60_00)
		wantSpent(t, other, 20_00)
	})
}
