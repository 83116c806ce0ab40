package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
)

// TestInsuredYearSurvivesRestore: a recovered premium counts for the year that it named, and not for the
// default year.
func TestInsuredYearSurvivesRestore(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		grant, failed := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.son)
		w.must(failed)
		pay := func(id, amount string, year int) error {
			p, err := w.Regions[beijing].MakePayment(w.t.Context(), w.son, id, amount, func(f *client.PaymentRequest) {
				f.Institution = client.Institution{Code: "T" + string(beijing) + "00001", Kind: "tax"}
				f.Purpose, f.Confirm, f.Grants, f.InsuredYear = "resident_premium", client.ConfirmAuto, []string{grant}, year
			})
			if err == nil && p.Status != client.PaymentCaptured {
				t.Errorf("%s: %+v", id, p)
			}
			return err
		}
		next := time.Now().Year() + 1
		w.takeBackup()
		w.must(pay("lost", "400.00", next))
		w.recoverFully()
		w.wantCode(pay("again", "300.00", next), code.PremiumPaid)
		w.must(pay("default", "200.00", 0))
		w.wantSpent(shanghai, 600_00, 0)
	})
}
