package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// spendWallet has a wallet in Beijing and an account in another region share a payment in Shanghai. Part of it is
// refunded, a second payment is cancelled, and the wallet ends while a third one is held.
func (w *testFederation) spendWallet() (regiontest.Person, regiontest.Person) {
	w.t.Helper()
	ctx := w.t.Context()
	step := func(_ any, _ bool, err error) {
		w.t.Helper()
		if letPass(time.Second); err != nil {
			w.t.Fatal(err)
		}
	}
	grandson, payers := w.newFamily()
	wallet := w.makeGrant(payers[0], grandson, func(f *client.GrantRequest) {
		f.Funding, f.Limit, f.PerPaymentLimit = "virtual_limit", "500.00", "120.00"
	})
	w.makeGrant(payers[2], grandson)
	letPass(time.Second)
	p := w.makePayment(w.sh, grandson, "200.00").PaymentID
	step(w.sh.Service.Confirm(ctx, w.nextKey(), p, parseAmount(w.t, "150.00"), 5*time.Second))
	step(w.sh.Service.CreateRefund(ctx, w.nextKey(), p, client.RefundRequest{Reason: "error"}, *parseAmount(w.t, "40.00")))
	step(w.bj.Service.Cancel(ctx, w.nextKey(), w.makePayment(w.bj, grandson, "10.00").PaymentID))
	open := w.makePayment(w.sh, grandson, "5.00").PaymentID
	letPass(time.Second)
	step(w.bj.Service.RevokeGrant(ctx, w.nextKey(), wallet))
	step(w.sh.Service.Cancel(ctx, w.nextKey(), open))
	return grandson, payers[0]
}

// readRows reads a person's rows in pages of the given size.
func (w *testFederation) readRows(who regiontest.Person, role string, limit int) []client.StatementRow {
	w.t.Helper()
	var rows []client.StatementRow
	for cursor := ""; ; {
		page, err := w.askStatement(who, role, func(f *client.StatementRequest) {
			f.View, f.Limit, f.Cursor = client.ViewRows, limit, cursor
		})
		if err != nil || len(page.Rows) > limit || len(page.Entries) > 0 {
			w.t.Fatalf("%+v, %v", page, err)
		}
		if rows, cursor = append(rows, page.Rows...), page.NextCursor; cursor == "" {
			return rows
		}
	}
}

func joinLines[T any](list []T, describe func(T) string) string {
	var out []string
	for _, item := range list {
		out = append(out, describe(item))
	}
	return strings.Join(out, ", ")
}

func describeRow(r client.StatementRow) string {
	text := fmt.Sprintf("%s %s %s by %d", r.Kind, r.Amount, r.Status, len(r.Shares))
	for _, back := range r.Refunds {
		text += fmt.Sprintf(" (%s %s, %s back)", back.Amount, back.Status, r.Refunded)
	}
	return text
}

// TestStatementRows: both persons see one row for each payment, top-up and return, in pages of any size.
func TestStatementRows(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, son := w.spendWallet()
		const later = "wallet_return 5.00 done by 1, wallet_return 385.00 done by 1, payment 0.00 released by 1, " +
			"payment 0.00 released by 1, "
		for _, limit := range []int{1, 2, 100} {
			want := later + "payment 120.00 captured by 1 (10.00 done, 10.00 back), top_up 500.00 done by 1"
			if got := joinLines(w.readRows(son, client.RolePayer, limit), describeRow); got != want {
				t.Errorf("the payer has %s\nwant %s", got, want)
			}
			rows := w.readRows(grandson, client.RoleBeneficiary, limit)
			want = later + "payment 150.00 captured by 2 (40.00 done, 40.00 back), top_up 500.00 done by 1"
			if got := joinLines(rows, describeRow); got != want {
				t.Fatalf("the beneficiary has %s\nwant %s", got, want)
			}
			if at := rows[4].Institution; at.Name == "" || at.Place == "" || at.Region != "310000" ||
				rows[5].TopUpID == "" || rows[5].Shares[0].Counterparty != son.Masked() {
				t.Errorf("%+v in %+v", at, rows)
			}
		}
		_, err := w.askStatement(son, client.RolePayer, func(f *client.StatementRequest) {
			f.View, f.Cursor = client.ViewRows, "next"
		})
		wantRefusal(t, err, code.InvalidRequest)
	})
}

// TestPayerNotices: the platform that made a grant gets the optional kinds that it has enabled, and no others.
func TestPayerNotices(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		key := w.nextKey()
		if _, _, err := w.bj.Service.SetNoticeKinds(t.Context(), key, ledger.OptionalNotices()); err != nil {
			t.Fatal(err)
		}
		w.spendWallet()
		for r, want := range map[*regiontest.Region]string{
			w.bj: "top_up 500.00, capture 120.00, capture_refund 10.00, wallet_return 385.00, wallet_return 5.00",
			w.sh: "", w.fz: "",
		} {
			list, err := r.Service.Notices(t.Context(), key.Platform, 0, 100)
			optional := slices.DeleteFunc(list.Notices, func(n client.Notice) bool { return !ledger.IsOptionalNotice(n.Kind) })
			got := joinLines(optional, func(n client.Notice) string { return n.Kind + " " + n.Amount + n.BillID })
			if err != nil || got != want {
				t.Errorf("%s, %v\nwant %s", got, err, want)
			}
		}
	})
}

// TestSupervisionFeed: a region lists each movement once, as the payer's home and as the visit region.
func TestSupervisionFeed(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, son := w.spendWallet()
		for r, want := range map[*regiontest.Region]string{
			w.bj: "home top_up 500.00, home hold 120.00, home capture 120.00, home refund 10.00, local hold 10.00, " +
				"local release 10.00, home hold 5.00, home wallet_return 385.00, home release 5.00, home wallet_return 5.00",
			w.sh: "visit hold 120.00, visit capture 120.00, visit refund 10.00, visit hold 5.00, visit release 5.00",
		} {
			var all []client.Movement
			for page := (client.MovementList{More: true}); page.More; all = append(all, page.Movements...) {
				var err error
				if page, err = r.Service.Movements(t.Context(), "office", page.NextCursor, 3); err != nil {
					t.Fatal(err)
				}
			}
			for i, m := range all {
				if m.Number != uint64(i+1) || m.Beneficiary != grandson.Masked() {
					t.Errorf("movement %d is %+v", i+1, m)
				}
			}
			all = slices.DeleteFunc(all, func(m client.Movement) bool { return m.Payer != son.Masked() })
			got := joinLines(all, func(m client.Movement) string { return m.Side + " " + m.Kind + " " + m.Amount })
			if got != want {
				t.Errorf("%s\nwant %s", got, want)
			}
		}
		for cursor, want := range map[string]code.Code{"next": code.InvalidRequest, "1.1": code.WrongState} {
			_, err := w.bj.Service.Movements(t.Context(), "office", cursor, 1)
			wantRefusal(t, err, want)
		}
	})
}
