package service_test

import (
	"net/http"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestMakers: who made a payment or a grant is known for as long as it lives: by the grant's id, and for those that
// were made before ids said it, by the request or its evidence. Who uses the maker's request id for something
// else with the grant has not made it.
func TestMakers(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		app, err := w.sh.RegisterPlatform(t.Context(), "app")
		if err != nil {
			t.Fatal(err)
		}
		if _, err = w.sh.RegisterPlatform(t.Context(), "another"); err != nil {
			t.Fatal(err)
		}
		key, err := app.SignRequest(http.MethodPost, "/v1/grants", []byte("{}"))
		if err != nil {
			t.Fatal(err)
		}
		f, err := w.sh.GrantRequest(t.Context(), payers[1], grandson)
		if err != nil {
			t.Fatal(err)
		}
		g, _, err := w.sh.Service.CreateGrant(t.Context(), key, f)
		if err != nil {
			t.Fatal(err)
		}
		same := regiontest.RequestKey(key.ID)
		same.Platform = "another"
		suspended := client.GrantPatch{Status: "suspended"}
		if _, _, err = w.sh.Service.PatchGrant(t.Context(), same, g.GrantID, suspended); err != nil {
			t.Fatal(err)
		}
		for platform, want := range map[string]bool{"app": true, "another": false, "": false} {
			made, err := w.sh.Service.IsGrantMaker(t.Context(), g.GrantID, []string{"nobody", platform})
			if err != nil || made != want {
				t.Errorf("%q has made it: %t, %v", platform, made, err)
			}
			err = w.sh.ReadState(func(v ledger.View) error {
				made, asker, err := w.sh.Service.UnmarkedGrantMaker(v, g.GrantID, time.Now(), "nobody", platform)
				if made != want || asker != "app" {
					t.Errorf("%q has made it, by its request: %t, by its evidence: %q", platform, made, asker)
				}
				return err
			})
			if err != nil {
				t.Error(err)
			}
		}
		_, err = w.sh.Service.IsGrantMaker(t.Context(), "g-310000-none", []string{"app"})
		wantRefusal(t, err, code.NotFound)
		_, err = w.bj.Service.IsGrantMaker(t.Context(), g.GrantID, []string{"app"})
		wantRefusal(t, err, code.NotHomeRegion)
		p := w.makePayment(w.sh, grandson, "1.00")
		if maker, err := w.sh.Service.PaymentMaker(t.Context(), p.PaymentID); err != nil || maker != "test" {
			t.Errorf("the payment is of %q, %v", maker, err)
		}
		_, err = w.sh.Service.PaymentMaker(t.Context(), "p-310000-none")
		wantRefusal(t, err, code.NotFound)
	})
}

// TestMakerNobodyNames: a grant whose id does not say who made it, and whose request is forgotten and was never kept as
// evidence, stays open to every platform, so that its payer can revoke it. While an archive is missing that may name
// the maker, the request is to be repeated.
func TestMakerNobodyNames(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		f, err := w.sh.GrantRequest(t.Context(), payers[1], grandson)
		if err != nil {
			t.Fatal(err)
		}
		g, _, err := w.sh.Service.CreateGrant(t.Context(), regiontest.RequestKey("old"), f)
		if err != nil {
			t.Fatal(err)
		}
		ask := func(days int) (bool, error) {
			made := false
			err := w.sh.ReadState(func(v ledger.View) error {
				var err error
				made, _, err = w.sh.Service.UnmarkedGrantMaker(v, g.GrantID, time.Now().AddDate(0, 0, days), "app")
				return err
			})
			return made, err
		}
		for days, want := range map[int]bool{1: false, ledger.RequestDays + 1: true} {
			if made, err := ask(days); err != nil || made != want {
				t.Errorf("after %d days the grant is open: %t, %v", days, made, err)
			}
		}
		for _, c := range []state.Command{
			&ledger.CutArchive{No: 1}, &ledger.SealArchive{No: 1, KeyID: "key"},
			&ledger.ConfirmArchives{Node: "another", Through: 1}, &ledger.DropArchive{No: 1, Need: 1},
		} {
			if _, err := w.sh.Put(t.Context(), c); err != nil {
				t.Fatalf("%T: %v", c, err)
			}
		}
		w.sh.Service.Exchange.Archives = archive.Folder{Dir: dir, Hash: w.sh.Sealer.Hash}
		_, err = ask(ledger.RequestDays + 1)
		wantRefusal(t, err, code.Timeout)
	})
}
