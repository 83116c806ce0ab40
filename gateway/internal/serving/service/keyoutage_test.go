package service_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestQuoteBlamesNoPeerForTheKeys: the keys still work for the look-up, but not for the query to the payer.
func TestQuoteBlamesNoPeerForTheKeys(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		payer := regiontest.NewEmployee(string(beijing), "吴长辈", 1, 500_000)
		child := regiontest.NewResident(string(shanghai), "吴小天", 2)
		w.openAccounts(payer, child)
		w.makeGrant(payer, child)
		letPass(2 * time.Second)
		w.sh.Exchange.HadKeyOutage = func(time.Duration) bool { return true }
		quoted, err := w.sh.Service.Quote(t.Context(), w.sh.PaymentRequest(child, "v", "50.00"))
		if codeOf(err) != code.NoLeader {
			t.Errorf("the quote is %s with %+v: %v", quoted.Status, quoted.Declines, err)
		}
	})
}
