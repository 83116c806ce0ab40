package visit_test

import (
	"testing"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestPaymentOutranksALateClosing: the leader saw an unknown ID or an unpaid payment, but the log has put a
// payment or its completion first. Storing the closing would make the cashier collect cash as well.
func TestPaymentOutranksALateClosing(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	wantIgnored := func(request ledger.Request, seenPayment string) {
		t.Helper()
		closing := ledger.Closing{Result: ledger.ClosedNotPaid}
		out := f.Must(shanghai, &ledger.CloseRequest{Request: request, PaymentID: seenPayment, Closing: closing})
		rec, err := f.View(shanghai).Request(request.Platform, request.ID)
		if err != nil || !out.Replay || rec.Closing != nil {
			t.Errorf("the outcome is %+v, and the record is %+v: %v", out, rec, err)
		}
	}
	bill := f.Bill(shanghai, f.Mother, "100.00")
	f.Must(shanghai, bill)
	wantIgnored(bill.Request, "")

	patient := f.Live("patient", fuzhou, ledgertest.Resident())
	declined := emergency(f, patient, 0)
	p := f.Payment(f.Must(shanghai, declined).ID)
	wantIgnored(declined.Request, "")
	f.Grants(f.Son, patient)
	f.Must(shanghai, f.Completion(p, patient))
	wantIgnored(declined.Request, p.ID)
}
