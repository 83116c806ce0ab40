//go:build integration

package exchange_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestOneAccountDoesNotFailTheCore: one payer's account is locked, and the cashier tries three times. The check
// fails only when a second payer is affected.
func TestOneAccountDoesNotFailTheCore(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		w.Rec.AnswerWith(func(kind, _ string) error {
			if kind == "hold" {
				return adapters.ErrUnavailable
			}
			return nil
		})
		for i := range 3 {
			_, _ = w.Request(beijing, w.Son, fmt.Sprint("attempt-", i), "10.00")
			passTime(20 * time.Second)
		}
		if err := w.Regions[beijing].Exchange.CheckHolds(); err != nil {
			t.Error(err)
		}
		kin, _ := w.AddFamily()
		_, _ = w.Request(beijing, kin, "another payer", "10.00")
		if w.Regions[beijing].Exchange.CheckHolds() == nil {
			t.Error("two payers cannot pay, and the check passes")
		}
		w.Skipped.Add(int64(time.Hour))
		w.Must(w.Regions[beijing].Exchange.CheckHolds())
	})
}
