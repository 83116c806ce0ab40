package overapi_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	ops "gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/simtest/regiontest"
)

func (y *years) readTrail(r *regiontest.Region, id string) (*admin.Trail, error) {
	return leader.ReadState(y.t.Context(), r.Log, r.Ledger, func(v ledger.View) (*admin.Trail, error) {
		return r.Exchange.Clearer().DescribeTrail(v, id)
	})
}

func (y *years) splitClaim(month string) (*admin.Claim, error) {
	first, err := date.Parse(month + "-01")
	y.must(err)
	return leader.ReadState(y.t.Context(), y.visit.Log, y.visit.Ledger, func(v ledger.View) (*admin.Claim, error) {
		return y.visit.Exchange.Clearer().SplitClaim(y.t.Context(), v, first)
	})
}

// wantTrailAndClaim checks the payment of day 1 and its refund in both regions. It returns the month of their round.
func (y *years) wantTrailAndClaim() string {
	y.t.Helper()
	var month string
	for _, r := range []*regiontest.Region{y.visit, y.home} {
		trail, err := y.readTrail(r, y.paid[1].PaymentID)
		if y.must(err); trail == nil || len(trail.Movements) != 2 || len(trail.Rounds) != 1 {
			y.t.Fatalf("%s has %+v", r.Code, trail)
		}
		capture, refund, round := trail.Movements[0], trail.Movements[1], trail.Rounds[0]
		if month = round.Month; capture.Amount != "10.00" || capture.Day != y.dateOf(1).String() || !refund.Refund ||
			refund.Amount != "4.00" || refund.Day != y.dateOf(2).String() || refund.DayState != ledger.DayClosed ||
			round.Transfers[0].Amount != "16.00" {
			y.t.Errorf("%s has %+v", r.Code, trail)
		}
	}
	claim, err := y.splitClaim(month)
	y.must(err)
	if got := fmt.Sprint(claim.Rows); len(claim.Rows) != 1 || claim.Rows[0].Institution == "" ||
		!strings.HasSuffix(got, "outpatient   3 20.00 4.00 16.00}]") || claim.Total.Net != "16.00" {
		y.t.Errorf("%+v", claim)
	}
	return month
}

// TestTrailAndClaimOutliveTheState: both are the same after the payment has moved to an archive. Without
// that archive, neither is silently shortened.
func TestTrailAndClaimOutliveTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		y := startYears(t)
		y.beginDay(1)
		y.paid[1] = y.pay()
		y.pay()
		y.beginDay(2)
		y.wantResponse(y.refund(1, "part", "4.00"), http.StatusOK)
		passTime(time.Second)
		y.beginDay(3)
		y.jumpTo(33)
		y.clearMonth()
		y.wantTrailAndClaim()
		y.jumpTo(440)
		y.pay()
		y.beginDay(441)
		y.wantArchived(1)
		month := y.wantTrailAndClaim()
		y.must(os.Remove(y.findArchive(y.visit, "p"+y.paid[1].PaymentID)))
		_, err := y.readTrail(y.visit, y.paid[1].PaymentID)
		if _, failed := y.splitClaim(month); code.Of(err) != code.ArchiveUnavailable || code.Of(failed) != code.Of(err) {
			t.Errorf("without the archive: %v, %v", err, failed)
		}
		id := y.paid[1].PaymentID
		y.wantResponse(y.askAdmin(y.visit, "clearing/institutions?month="+month), http.StatusServiceUnavailable)
		y.wantResponse(y.askAdmin(y.home, "payments/"+id), http.StatusOK, `"day_state":"closed"`, `"amount":"16.00"`)
		y.wantResponse(y.askAdmin(y.home, "evidence?clearing=true&payment="+id), http.StatusOK, "gongji closed day",
			`"rounds":[`)
	})
}

// TestUnavailableArchiveHidesNoPayment: a refund brings a payment back into the state, and the archive
// with its first day is lost afterward.
func TestUnavailableArchiveHidesNoPayment(t *testing.T) {
	withOldPayment(t, func(y *years) {
		y.pay()
		y.beginDay(441)
		y.wantArchived(1)
		id := y.paid[1].PaymentID
		file := y.findArchive(y.visit, "p"+id)
		y.wantResponse(y.refund(1, "late", "4.00"), http.StatusOK)
		passTime(time.Minute)
		y.must(os.Remove(file))
		y.wantResponse(y.askAdmin(y.visit, "payments/"+id), http.StatusOK, `"payment_id":"`+id, `"code":"clearing"`)
		y.wantResponse(y.askAdmin(y.visit, "evidence?clearing=true&payment="+id), http.StatusOK, `"payments (clearing)"`)
	})
}

// adminLog is a log without the digests that only the status needs.
type adminLog struct{ consensus.Log }

func (adminLog) Digests() map[uint64]string { return nil }

// askAdmin reads from a region's operators' API, which has no operators here.
func (y *years) askAdmin(r *regiontest.Region, path string) *httptest.ResponseRecorder {
	d := ops.Deps{
		Log: adminLog{r.Log}, Ledger: r.Ledger, Exchange: r.Exchange, Service: r.Service.Service, Now: y.now,
		Random: func(b []byte) { _, _ = rand.Read(b) }, Logger: slog.New(slog.DiscardHandler),
		Audit: func(context.Context, string, ...slog.Attr) {}, API: http.NotFoundHandler(),
	}
	d.Config.Region, d.Config.NodeID, d.Config.Operators.None = string(r.Code), string(r.Code)+"-1", true
	server, err := ops.New(d)
	y.must(err)
	q := httptest.NewRequestWithContext(y.t.Context(), http.MethodGet, "/admin/v1/"+path, http.NoBody)
	q.Header.Set(admin.ReasonHeader, "test")
	rec := httptest.NewRecorder()
	server.Handler().ServeHTTP(rec, q)
	return rec
}
