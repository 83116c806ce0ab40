package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/simtest/regiontest"
)

// askStatement asks for all of today's movements of somebody, at home.
func (w *testFederation) askStatement(
	who regiontest.Person, role string, change ...func(*client.StatementRequest),
) (client.Statement, error) {
	day := date.Of(time.Now()).String()
	f := client.StatementRequest{Person: who.Person, Role: role, From: day, To: day, Limit: 100}
	for _, c := range change {
		c(&f)
	}
	return w.regionByCode(who.Region).Service.Statement(w.t.Context(), f)
}

// movementsLine writes a statement in short: kind, amount and the leg's present status.
func movementsLine(s client.Statement) string {
	var out []string
	for _, e := range s.Entries {
		out = append(out, fmt.Sprintf("%s %s (%s)", e.Kind, e.Amount, e.Status))
	}
	return strings.Join(out, ", ")
}

// TestStatements: a payer sees the movements of the own account and for whom, a beneficiary those of all payers
// of all regions and who gave; a part taken is a capture and a release, a cancelled one a release, a refund a refund.
func TestStatements(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[0], grandson, func(f *client.GrantRequest) { f.PerPaymentLimit = "120.00" })
		w.makeGrant(payers[2], grandson)
		p := w.makePayment(w.sh, grandson, "200.00")
		if _, _, err := w.sh.Service.Confirm(t.Context(), w.nextKey(), p.PaymentID, parseAmount(t, "150.00"),
			5*time.Second); err != nil {
			t.Fatal(err)
		}
		cancelled := w.makePayment(w.bj, grandson, "10.00")
		if _, _, err := w.bj.Service.Cancel(t.Context(), w.nextKey(), cancelled.PaymentID); err != nil {
			t.Fatal(err)
		}
		refund := client.RefundRequest{Amount: "40.00", Reason: "too much"}
		_, _, err := w.sh.Service.CreateRefund(t.Context(), w.nextKey(), p.PaymentID, refund, *parseAmount(t, refund.Amount))
		if err != nil {
			t.Fatal(err)
		}
		w.makePayment(w.fz, grandson, "5.00")
		letPass(time.Second)

		son, err := w.askStatement(payers[0], client.RolePayer)
		want := "hold 120.00 (captured), capture 120.00 (captured), hold 10.00 (released), release 10.00 (released), " +
			"refund 10.00 (captured), hold 5.00 (placed)"
		if err != nil || movementsLine(son) != want || son.NextCursor != "" {
			t.Errorf("%s, %v\nwant %s", movementsLine(son), err, want)
		}
		if e := son.Entries[1]; e.Counterparty != grandson.Masked() || e.PaymentID != p.PaymentID ||
			e.Purpose != "outpatient" || e.Institution != "H31000000001" ||
			e.HoldID != p.Legs[0].HoldID || !strings.HasSuffix(e.Time, "+08:00") {
			t.Errorf("%+v", e)
		}
		all, err := w.askStatement(grandson, client.RoleBeneficiary)
		want = "hold 120.00 (captured), hold 80.00 (captured), capture 120.00 (captured), capture 30.00 (captured), " +
			"release 50.00 (captured), hold 10.00 (released), release 10.00 (released), refund 30.00 (captured), " +
			"refund 10.00 (captured), hold 5.00 (placed)"
		if got := strings.Split(movementsLine(all), ", "); err != nil || !sameWords(got, strings.Split(want, ", ")) {
			t.Errorf("%s, %v\nwant %s", movementsLine(all), err, want)
		}
		if !slices.IsSortedFunc(all.Entries, func(a, b client.StatementEntry) int {
			return strings.Compare(a.Time, b.Time)
		}) {
			t.Errorf("out of order: %+v", all.Entries)
		}
		if e := all.Entries[0]; e.Counterparty != payers[0].Masked() {
			t.Errorf("%+v", e)
		}
		w.checkPages(grandson, all)
		yesterday := func(f *client.StatementRequest) {
			f.To = date.Of(time.Now()).AddDays(-1).String()
			f.From = f.To
		}
		if none, err := w.askStatement(payers[0], client.RolePayer, yesterday); err != nil || len(none.Entries) != 0 {
			t.Errorf("yesterday: %s, %v", movementsLine(none), err)
		}
	})
}

// sameWords compares without order: movements of one moment may stand in either.
func sameWords(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// checkPages reads a statement again in pages of every size: the same entries, none twice, none left out.
func (w *testFederation) checkPages(who regiontest.Person, whole client.Statement) {
	w.t.Helper()
	for limit := 1; limit <= len(whole.Entries)+1; limit++ {
		var got []client.StatementEntry
		cursor := ""
		for range len(whole.Entries) + 1 {
			page, err := w.askStatement(who, client.RoleBeneficiary, func(f *client.StatementRequest) {
				f.Limit, f.Cursor = limit, cursor
			})
			if err != nil || len(page.Entries) > limit {
				w.t.Fatalf("limit %d: %d entries, %v", limit, len(page.Entries), err)
			}
			got = append(got, page.Entries...)
			if cursor = page.NextCursor; cursor == "" {
				break
			}
		}
		if !slices.Equal(got, whole.Entries) {
			w.t.Errorf("limit %d: %s", limit, movementsLine(client.Statement{Entries: got}))
		}
	}
}

// TestNothingCame: what was held for a payment that came to nothing stands in no statement.
func TestNothingCame(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[0], grandson, func(f *client.GrantRequest) { f.PerPaymentLimit = "60.00" })
		no := false
		p := w.makePayment(w.sh, grandson, "100.00", makeEmergency, func(f *client.PaymentRequest) { f.AllowPartial = &no })
		if p.Status != "declined" || len(p.Legs) != 0 {
			t.Fatalf("%+v", p)
		}
		for who, role := range map[*regiontest.Person]string{
			&payers[0]: client.RolePayer, &grandson: client.RoleBeneficiary,
		} {
			if s, err := w.askStatement(*who, role); err != nil || len(s.Entries) != 0 {
				t.Errorf("%s: %s, %v", role, movementsLine(s), err)
			}
		}
		w.makeGrant(payers[2], grandson)
		if p, err := w.completePayment(w.sh, p, func(f *client.Completion) { f.Confirm = client.ConfirmAuto }); err != nil ||
			p.Status != "captured" || len(p.Legs) != 2 {
			t.Fatalf("%+v, %v", p, err)
		}
		s, err := w.askStatement(payers[0], client.RolePayer)
		if want := "hold 60.00 (captured), capture 60.00 (captured)"; err != nil || movementsLine(s) != want {
			t.Errorf("after the completion: %s, %v", movementsLine(s), err)
		}
	})
}

// TestStatementRefused: only at home, only under the right name, only with every region's answer unless
// the caller takes less; and nobody is told of what is not theirs.
func TestStatementRefused(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		w.makeGrant(payers[0], grandson)
		w.makeGrant(payers[2], grandson)
		w.makePayment(w.sh, grandson, "10.00")
		_, err := w.sh.Service.Statement(t.Context(), client.StatementRequest{
			Person: grandson.Person, Role: client.RolePayer, From: "2026-11-01", To: "2026-11-30", Limit: 1,
		})
		wantRefusal(t, err, code.NotHomeRegion)
		for _, role := range []string{client.RolePayer, client.RoleBeneficiary} {
			wrong := grandson
			wrong.Name = "周大宝"
			_, err = w.askStatement(wrong, role)
			wantRefusal(t, err, code.IdentityMismatch)
			_, err = w.askStatement(regiontest.NewResident(string(fuzhou), "无名", 99), role)
			wantRefusal(t, err, code.IdentityMismatch)
		}
		_, err = w.askStatement(grandson, client.RoleBeneficiary, func(f *client.StatementRequest) { f.Cursor = "x" })
		wantRefusal(t, err, code.InvalidRequest)
		if s, err := w.askStatement(grandson, client.RolePayer); err != nil || len(s.Entries) != 0 {
			t.Errorf("a resident as payer: %s, %v", movementsLine(s), err)
		}
		w.Bus.Cut(federation.Lane{From: beijing, To: fuzhou})
		letPass(10 * time.Second)
		_, err = w.askStatement(grandson, client.RoleBeneficiary)
		wantRefusal(t, err, code.RegionUnreachable)
		s, err := w.askStatement(grandson, client.RoleBeneficiary, func(f *client.StatementRequest) { f.AllowMissing = true })
		if err != nil || !slices.Equal(s.Missing, []string{"110000"}) || len(s.Entries) != 0 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}
