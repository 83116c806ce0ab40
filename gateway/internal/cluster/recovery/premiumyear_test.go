//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestInsuredYearSurvivesRestore: a recovered premium counts for the year that it named, and not for the
// default year.
func TestInsuredYearSurvivesRestore(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		grant, failed := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Son)
		w.Must(failed)
		pay := func(id, amount string, year int) error {
			p, err := w.Regions[beijing].MakePayment(w.T.Context(), w.Son, id, amount, func(f *client.PaymentRequest) {
				f.Institution = client.Institution{Code: "T" + string(beijing) + "00001", Kind: "tax"}
				f.Purpose, f.Confirm, f.Grants, f.InsuredYear = "resident_premium", client.ConfirmAuto, []string{grant}, year
			})
			if err == nil && p.Status != client.PaymentCaptured {
				t.Errorf("%s: %+v", id, p)
			}
			return err
		}
		next := time.Now().Year() + 1
		w.TakeBackup()
		w.Must(pay("lost", "400.00", next))
		w.RecoverFully()
		w.WantCode(pay("again", "300.00", next), code.PremiumPaid)
		w.Must(pay("default", "200.00", 0))
		w.WantSpent(shanghai, 600_00, 0)
	})
}
