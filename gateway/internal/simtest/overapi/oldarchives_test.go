package overapi_test

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// jumpTo moves the clock without closing or clearing anything.
func (y *years) jumpTo(day int) {
	y.ahead.Add(int64(y.dateOf(day).Start().Add(10 * time.Hour).Sub(y.now())))
	passTime(2 * archive.DefaultInterval)
}

// withOldPayment clears a payment of day 1, and goes to day 440, when it is cut into an archive.
func withOldPayment(t *testing.T, test func(*years)) {
	synctest.Test(t, func(t *testing.T) {
		y := startYears(t)
		y.beginDay(1)
		y.paid[1] = y.pay()
		y.beginDay(2)
		y.jumpTo(33)
		y.clearMonth()
		y.jumpTo(440)
		test(y)
	})
}

func (y *years) listAlarmKinds(r *regiontest.Region) []string {
	var kinds []string
	y.must(r.ReadState(func(v ledger.View) error {
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			kinds = append(kinds, a.What)
			return true
		})
		return nil
	}))
	return kinds
}

// TestClearingNeedsNoOldArchive: an archive of a month that was cleared more than a year ago
// is unavailable. This month's statement and alarms must still work.
func TestClearingNeedsNoOldArchive(t *testing.T) {
	for _, name := range []string{"intact", "unavailable"} {
		t.Run(name, func(t *testing.T) {
			withOldPayment(t, func(y *years) {
				y.pay()
				y.beginDay(441)
				y.wantArchived(1)
				if name == "unavailable" {
					y.must(os.Remove(y.findArchive(y.visit, "p"+y.paid[1].PaymentID)))
				}
				y.jumpTo(480) // the payment of day 440 is now past its deadline
				c := y.visit.Exchange.Clearer()
				if _, err := c.MakeStatement(y.t.Context(), c.FindLastMonth(), false); err != nil {
					y.t.Errorf("last month has no statement: %v", err)
				}
				err := c.RaiseAlarms(y.t.Context())
				if got := y.listAlarmKinds(y.visit); !slices.Contains(got, ledger.AlarmClearingLate) {
					y.t.Errorf("last month is late, and the alarms are %q: %v", got, err)
				}
			})
		})
	}
}

// TestCorruptedArchiveIsNotTheOnlyCopy: a region of one node has a dozen archives. The newest is
// damaged in the hour between its confirmation and the drop. Its payment must stay refundable.
func TestCorruptedArchiveIsNotTheOnlyCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const archives, apart = 12, 11
		y := startYears(t)
		for i := 1; i <= archives; i++ {
			y.jumpTo(i * apart)
			y.paid[i] = y.pay()
			y.beginDay(i*apart + 1)
		}
		y.jumpTo(200)
		y.clearMonth()
		for i := 1; i <= archives; i++ {
			y.jumpTo(402 + i*apart)
		}
		passTime(45 * time.Minute)
		y.must(y.visit.ReadState(func(v ledger.View) error {
			p, err := v.Payment(y.paid[archives].PaymentID)
			if p == nil {
				t.Fatal("the payment has already left the state")
			}
			return err
		}))
		name := filepath.Join(y.visit.Payments.Dir, archive.PaymentsName(archives))
		data, err := os.ReadFile(name)
		y.must(err)
		data[100] ^= 0xff
		y.must(os.WriteFile(name, data, 0o600))
		passTime(30 * time.Minute)
		y.wantResponse(y.refund(archives, "late", "10.00"), http.StatusOK, `"status":"done"`)
	})
}

// TestRefundAfterHomesRetention: the payer's region keeps payments for three years, and the visit
// region for longer. A refund of the whole payment must not be reported as more than was captured.
func TestRefundAfterHomesRetention(t *testing.T) {
	withOldPayment(t, func(y *years) {
		y.jumpTo(441)
		y.wantArchived(1)
		y.Data.Expires = y.Data.Expires.AddDate(1, 0, 0)
		for _, m := range y.Data.Members {
			for i := range m.Keys {
				m.Keys[i].NotAfter = y.Data.Expires
			}
		}
		y.must(y.UpdateDirectory(y.t.Context()))
		y.jumpTo(3*365 + 60)
		_, err := y.home.Put(y.t.Context(), &ledger.OrderDeletion{
			Before: y.dateOf(40).Start(), Through: ledger.ArchiveMarks{Payments: 1}, Operator: "first", Second: "second",
			Ordered: y.now().Add(-time.Hour).Truncate(time.Second),
		})
		y.must(err)
		passTime(5 * time.Minute)
		y.refund(1, "late", "10.00")
		passTime(time.Minute)
		if body := y.refund(1, "late", "10.00").Body.String(); !strings.Contains(body, "payment_deleted") &&
			!strings.Contains(body, `"status":"done"`) {
			y.t.Errorf("%s\nalarms in the payer's region: %q", body, y.listAlarmKinds(y.home))
		}
	})
}

// TestAlarmCheckFetchesNoArchive: the check that runs every ten minutes must not bring offloaded
// archives back from the stores.
func TestAlarmCheckFetchesNoArchive(t *testing.T) {
	withOldPayment(t, func(y *years) {
		y.pay()
		y.beginDay(441)
		name := y.findArchive(y.visit, "p"+y.paid[1].PaymentID)
		stored := filepath.Join(y.t.TempDir(), "stored")
		_, err := y.visit.Put(y.t.Context(), &ledger.OffloadArchives{Through: 1})
		y.must(err)
		y.must(os.Rename(name, stored))
		y.visit.Payments.Fetch = func(file string) error {
			y.t.Errorf("the check fetches %s", file)
			return os.Rename(stored, name)
		}
		y.must(y.visit.Exchange.Clearer().RaiseAlarms(y.t.Context()))
	})
}
