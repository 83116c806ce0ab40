//go:build integration

package exchange_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
)

// TestOneAccountDoesNotFailTheCore: one payer's account is locked, and the cashier tries three times. The check
// fails only when a second payer is affected.
func TestOneAccountDoesNotFailTheCore(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		w.rec.answerWith(func(kind, _ string) error {
			if kind == "hold" {
				return adapters.ErrUnavailable
			}
			return nil
		})
		for i := range 3 {
			_, _ = w.request(beijing, w.son, fmt.Sprint("attempt-", i), "10.00")
			passTime(20 * time.Second)
		}
		if err := w.Regions[beijing].Exchange.CheckHolds(); err != nil {
			t.Error(err)
		}
		kin, _ := w.addFamily()
		_, _ = w.request(beijing, kin, "another payer", "10.00")
		if w.Regions[beijing].Exchange.CheckHolds() == nil {
			t.Error("two payers cannot pay, and the check passes")
		}
		w.skipped.Add(int64(time.Hour))
		w.must(w.Regions[beijing].Exchange.CheckHolds())
	})
}
