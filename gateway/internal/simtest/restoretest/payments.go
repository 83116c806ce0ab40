package restoretest

// This file pays and refunds around a restore, and checks the money and the alarms.

import (
	"errors"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// Request makes an automatically confirmed payment, or repeats it.
func (w *LostRegion) Request(at federation.Region, who regiontest.Person, id, amount string) (client.Payment, error) {
	f := w.Regions[at].PaymentRequest(who, "visit-"+id, amount)
	f.Confirm = client.ConfirmAuto
	key := regiontest.RequestKey(id)
	copy(key.Digest[16:], amount)
	p, _, err := w.Regions[at].Service.CreatePayment(w.T.Context(), key, f)
	return p, err
}

// Pay makes a payment that must be captured in full, and returns its ID.
func (w *LostRegion) Pay(at federation.Region, who regiontest.Person, id, amount string) string {
	w.T.Helper()
	p, err := w.Request(at, who, id, amount)
	if err != nil || p.Status != client.PaymentCaptured || p.Captured != amount {
		w.T.Fatalf("%s: %+v, %v", id, p, err)
	}
	return p.PaymentID
}

// Refund requests a refund, or retries it.
func (w *LostRegion) Refund(at federation.Region, payment, id string, amount money.Amount) (client.Refund, error) {
	r, _, err := w.Regions[at].Service.CreateRefund(w.T.Context(), regiontest.RequestKey(id), payment,
		client.RefundRequest{}, amount)
	return r, err
}

// WantRefunded makes a refund that must succeed, and returns its ID.
func (w *LostRegion) WantRefunded(at federation.Region, payment, id string, amount money.Amount) string {
	w.T.Helper()
	r, err := w.Refund(at, payment, id, amount)
	if err != nil || r.Status != "done" {
		w.T.Fatalf("refund %s: %+v, %v", id, r, err)
	}
	return r.RefundID
}

// WantCode expects an API error with a code.
func (w *LostRegion) WantCode(err error, code code.Code) {
	w.T.Helper()
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != code {
		w.T.Fatalf("got %v, want %s", err, code)
	}
}

// WantStatus compares the status of a payment in Beijing.
func (w *LostRegion) WantStatus(payment, status string) {
	w.T.Helper()
	if p, err := w.Regions[beijing].Service.Payment(w.T.Context(), payment); err != nil || p.Status != status {
		w.T.Fatalf("%+v, %v; want %s", p, err, status)
	}
}

// WantSpent judges by the payer's account in a region.
func (w *LostRegion) WantSpent(at federation.Region, spent, held money.Amount) {
	w.T.Helper()
	var account adapters.Account
	if at == beijing && w.Sim != nil {
		account = w.Sim.Accounts()[0].Account
	} else {
		w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
			return v.Accounts(func(_ string, a adapters.Account, opening money.Amount) error {
				if opening > 0 {
					account = a
				}
				return nil
			})
		}))
	}
	if account.Balance != (OpeningBalance-spent).Fen() || account.Held != held.Fen() {
		w.T.Fatalf("%s: %+v; want %s spent and %s held", at, account, spent, held)
	}
}

// WantAlarms compares Beijing's open alarms, in any order.
func (w *LostRegion) WantAlarms(want ...string) {
	w.T.Helper()
	got := w.OpenAlarms()
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		w.T.Fatalf("alarms %q, want %q", got, want)
	}
}

// WantDayAgrees checks that Beijing's current day agrees with Shanghai and with its core system.
func (w *LostRegion) WantDayAgrees() {
	w.T.Helper()
	r, day := w.Regions[beijing].Exchange.Reconciler(), date.Of(time.Now())
	found, err := r.CompareDay(w.T.Context(), shanghai, day)
	regiontest.WantKinds(w.T, found, err)
	if w.Sim != nil {
		found, err = r.CompareCore(w.T.Context(), day, nil)
		regiontest.WantKinds(w.T, found, err)
	}
}

// HasAuditLine reports whether a region has audited an event.
func (w *LostRegion) HasAuditLine(at federation.Region, event string) bool {
	found := false
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		v.State.Scan([]byte{state.KeyAudit}, []byte{state.KeyAudit + 1}, func(_, value []byte) bool {
			found = strings.Contains(string(value), event)
			return !found
		})
		return nil
	}))
	return found
}

// OpenAlarms lists Beijing's open alarms, each as its kind and ID.
func (w *LostRegion) OpenAlarms() []string {
	var got []string
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			got = append(got, a.What+" "+a.ID)
			return true
		})
		return nil
	}))
	return got
}

// ReadPayment returns a payment that was requested in Beijing.
func (w *LostRegion) ReadPayment(id string) client.Payment {
	w.T.Helper()
	p, err := w.Regions[beijing].Service.Payment(w.T.Context(), id)
	w.Must(err)
	return p
}
