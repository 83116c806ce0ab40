package overapi_test

// This file tests that a platform can tell a final bill from an unfinished one, and a whole bill from a part.

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
)

const firstBill = "/v1/daily-bills/2000-01-01"

func untilMidnight() time.Duration { return time.Until((date.Of(time.Now()) + 1).Start()) }

// checkDayOver checks what the bill and both lists say about the first day, and returns the bill.
func (w *world) checkDayOver(want bool) string {
	w.t.Helper()
	bill := w.get(beijing, firstBill)
	payments := getJSON[client.PaymentList](w, beijing, "/v1/payments?day=2000-01-01")
	refunds := getJSON[client.RefundList](w, beijing, "/v1/refunds?day=2000-01-01")
	if bill.Header().Get("Gongji-Day-Over") != strconv.FormatBool(want) || *payments.DayOver != want ||
		*refunds.DayOver != want || strings.HasSuffix(bill.Body.String(), ",provisional: the day is not over\r\n") == want {
		w.t.Errorf("want %t: lists %t %t, bill %v %s", want, *payments.DayOver, *refunds.DayOver, bill.Header(), bill.Body)
	}
	return bill.Body.String()
}

// TestBillIsFinalOnceItsDayIsOver: a payment that is held at midnight goes into the next day's bill.
func TestBillIsFinalOnceItsDayIsOver(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	config := onlyBeijing()
	config.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	withFederation(t, config, func(w *world) {
		pay := w.openFamily()
		ahead.Store(int64(untilMidnight() - time.Second))
		pay("5.00", object{"confirm": "auto"})
		held := pay("7.00", nil)
		w.checkDayOver(false)
		passTime(time.Second) // no command of the new day has been applied yet
		final := w.checkDayOver(true)
		mustPost[client.Payment](w, beijing, "/v1/payments/"+held.PaymentID+"/confirm", object{})
		if later := w.checkDayOver(true); later != final || !strings.HasSuffix(final, "\ntotal,,5.00,0.00,,,,,,,,,,,\r\n") {
			w.t.Errorf("the final bill %s has become %s", final, later)
		}
		if next := w.get(beijing, "/v1/daily-bills/2000-01-02").Body.String(); !strings.Contains(next, held.PaymentID) {
			w.t.Errorf("the next bill lacks the payment: %s", next)
		}
	})
}

// behindLog is a log whose commands are all stamped by a clock that is behind.
type behindLog struct{ consensus.Log }

func (l behindLog) Status() consensus.Status {
	s := l.Log.Status()
	s.LastStamp = s.LastStamp.Add(-time.Hour)
	return s
}

// TestFastClockDoesNotEndTheDay: the log decides, since the leader can still add rows to the day.
func TestFastClockDoesNotEndTheDay(t *testing.T) {
	t.Parallel()
	config, ahead := onlyBeijing(), new(atomic.Int64)
	config.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	config.Log = func(_ federation.Region, log consensus.Log) consensus.Log { return behindLog{log} }
	withFederation(t, config, func(w *world) {
		ahead.Store(int64(untilMidnight() + time.Minute))
		w.checkDayOver(false)
	})
}

// TestDayThatHasNotBegunIsRefused: it would look like a day without payments.
func TestDayThatHasNotBegunIsRefused(t *testing.T) {
	t.Parallel()
	withFederation(t, onlyBeijing(), func(w *world) {
		for _, target := range []string{"/v1/daily-bills/", "/v1/payments?day=", "/v1/refunds?day="} {
			var p client.Problem
			err := json.Unmarshal(w.get(beijing, target+"2000-01-02").Body.Bytes(), &p)
			if err != nil || p.Status != http.StatusBadRequest || p.Field != "/day" || !strings.Contains(p.Detail, "not begun") {
				w.t.Errorf("%s: %+v, %v", target, p, err)
			}
		}
	})
}

// TestBillOverHTTP10HasItsLength: without one, a proxy takes a broken connection for the end of the file.
func TestBillOverHTTP10HasItsLength(t *testing.T) {
	t.Parallel()
	withFederation(t, onlyBeijing(), func(w *world) {
		w.openFamily()("5.00", object{"confirm": "auto"})
		r := httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, firstBill, http.NoBody)
		r.ProtoMinor = 0
		r.Header.Set("Gongji-Call", "call-1")
		got := httptest.NewRecorder()
		w.servers[beijing].ServeHTTP(got, r)
		if want := w.checkDayOver(false); got.Body.String() != want || got.Header().Get("Gongji-Call") != "call-1" ||
			got.Header().Get("Content-Length") != strconv.Itoa(len(want)) {
			w.t.Errorf("%v %s", got.Header(), got.Body)
		}
	})
}
