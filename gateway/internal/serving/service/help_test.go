package service_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	beijing  = regiontest.Beijing
	shanghai = regiontest.Shanghai
	fuzhou   = regiontest.Fuzhou
)

// testFederation is a federation in virtual time, for tests that call the service.
type testFederation struct {
	*regiontest.Federation

	t          *testing.T
	bj, sh, fz *regiontest.Region
	next       int
	platform   *regiontest.Platform // who signs, where a test has one
}

func runFederation(t *testing.T, c regiontest.Config, act func(t *testing.T, w *testFederation)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(c)
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		letPass(1200 * time.Millisecond) // every leader has joined its peers
		act(t, &testFederation{Federation: f, t: t, bj: f.Regions[beijing], sh: f.Regions[shanghai], fz: f.Regions[fuzhou]})
	})
}

func letPass(d time.Duration) {
	synctest.Wait()
	<-time.After(d)
	synctest.Wait()
}

// openAccounts opens accounts, each at home.
func (w *testFederation) openAccounts(people ...regiontest.Person) {
	w.t.Helper()
	for _, p := range people {
		if err := w.regionByCode(p.Region).OpenAccounts(w.t.Context(), p); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *testFederation) regionByCode(code string) *regiontest.Region {
	for _, r := range w.Regions {
		if string(r.Code) == code {
			return r
		}
	}
	w.t.Fatalf("no region %s", code)
	return nil
}

// makeGrant makes a grant at the payer's home.
func (w *testFederation) makeGrant(payer, beneficiary regiontest.Person, change ...func(*client.GrantRequest)) string {
	w.t.Helper()
	id, err := w.regionByCode(payer.Region).MakeGrant(w.t.Context(), payer, beneficiary, change...)
	if err != nil {
		w.t.Fatal(err)
	}
	return id
}

func (w *testFederation) makePayment(
	r *regiontest.Region, who regiontest.Person, amount string, change ...func(*client.PaymentRequest),
) client.Payment {
	w.t.Helper()
	w.next++
	p, err := r.MakePayment(w.t.Context(), who, fmt.Sprint("visit-", w.next), amount, change...)
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func (w *testFederation) nextKey() ledger.Request {
	w.next++
	return regiontest.RequestKey(fmt.Sprint("key-", w.next))
}

// codeOf is the code of a refusal; other errors show as they are.
func codeOf(err error) code.Code {
	if err == nil {
		return "none"
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Code
	}
	if code := code.Of(err); code != "" {
		return code
	}
	return code.Code(err.Error())
}

func wantRefusal(t *testing.T, err error, want code.Code) {
	t.Helper()
	if got := codeOf(err); got != want {
		t.Errorf("answered %s, want %s", got, want)
	}
}

// regionOf is the right region that a refusal names.
func regionOf(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Region
	}
	return ""
}

func declineCodes(p client.Payment) string {
	out := p.Status
	for _, d := range p.Declines {
		out += " " + d.Code
	}
	return out
}

// searchForAll is a platform that works for everybody.
func searchForAll(platform string) api.Searcher {
	return api.Searcher{Platform: platform, Reaches: func(string) bool { return true }}
}
