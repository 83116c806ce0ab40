package service_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/simtest/regiontest"
)

// TestFilteredListInThePayersRegion: a filtered page looks at up to 2,000 payments, and there are only 22.
func TestFilteredListInThePayersRegion(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		w.captureFromTwo()
		grandson, _ := w.newFamily()
		canceled := w.makePayment(w.sh, grandson, "1.00")
		letPass(time.Second)
		if _, _, err := w.sh.Service.Cancel(t.Context(), regiontest.RequestKey("cancel"), canceled.PaymentID); err != nil {
			t.Fatal(err)
		}
		letPass(time.Second)
		for range 20 {
			w.makePayment(w.sh, grandson, "1.00")
		}
		for _, at := range []*regiontest.Region{w.sh, w.bj} {
			found, err := at.Service.ListNewestPayments(t.Context(), "released", "")
			if err != nil || len(found.Payments) != 1 {
				t.Errorf("%s lists %d payments, more: %v, %v", at.Code, len(found.Payments), found.More, err)
			}
		}
	})
}
