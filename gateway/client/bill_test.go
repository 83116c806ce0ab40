package client_test

import (
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
)

const (
	paidRow   = "支付,2026-11-20 10:00:50,150.00,0.00,\r\n"
	wholeBill = "\ufeff类型,时间,支付金额,退费金额,退费原因\r\n" + paidRow +
		"退费,2026-11-20 10:00:52,0.00,50.00,\"a\r\n合计,,150.00,50.00,\r\n\"\r\n合计,,150.00,50.00,\r\n"
)

// TestPartOfABillIsNeverWritten: a proxy that speaks HTTP/1.0 passes on any part as a whole response.
func TestPartOfABillIsNeverWritten(t *testing.T) {
	t.Parallel()
	bad := []string{strings.Replace(wholeBill, paidRow, "", 1), wholeBill + paidRow, "<html>\n"}
	for n := range len(wholeBill) {
		bad = append(bad, wholeBill[:n])
	}
	synctest.Test(t, func(t *testing.T) {
		for _, part := range bad {
			var file strings.Builder
			c := newClientInProcess(t, inProcess(answerJSON(part)), "http://node")
			err := c.WriteDailyBill(t.Context(), &file, client.BillQuery{Day: "2026-11-20"})
			if !errors.Is(err, client.ErrCutOff) || file.Len() > 0 {
				t.Fatalf("%q: %q, %v", part, &file, err)
			}
		}
	})
}

// TestBillIsFetchedUntilItIsWhole: also through a proxy that compresses, and not the bill of another day.
func TestBillIsFetchedUntilItIsWhole(t *testing.T) {
	t.Parallel()
	n := newNode(t, answerJSON("part", "Content-Length", "100"), answerJSON(strings.ReplaceAll(wholeBill, "-20 ", "-19 ")),
		func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			packed := gzip.NewWriter(w)
			_, _ = io.WriteString(packed, wholeBill)
			_ = packed.Close()
		})
	web := &http.Client{Transport: &http.Transport{DisableCompression: true}}
	var file strings.Builder
	err := newClient(t, client.Options{Nodes: []string{n.URL}, HTTP: web}).
		WriteDailyBill(t.Context(), &file, client.BillQuery{Day: "2026-11-20"})
	if err != nil || file.String() != wholeBill {
		t.Errorf("%q, %v", &file, err)
	}
}

func TestBillSaysWhetherItsDayIsOver(t *testing.T) {
	t.Parallel()
	for _, said := range []string{"true", "false", ""} {
		c := newClientInProcess(t, inProcess(answerJSON(wholeBill, "Gongji-Day-Over", said)), "http://node")
		bill, err := c.DailyBill(t.Context(), client.BillQuery{Day: "2026-11-20"})
		if err != nil || (bill.DayOver == nil) != (said == "") || said != "" && *bill.DayOver != (said == "true") {
			t.Errorf("%q: %v, %v", said, bill.DayOver, err)
		}
	}
}

// TestResponsesAboveTheUsualLimit: a bill of that size is whole, and any other response fails, although its
// beginning is valid.
func TestResponsesAboveTheUsualLimit(t *testing.T) {
	t.Parallel()
	const limit = 16 << 20
	row := "支付,2026-11-20 10:00:51,0.00,0.00," + strings.Repeat("x", 1<<10) + "\r\n"
	long := strings.Replace(wholeBill, paidRow, paidRow+strings.Repeat(row, limit/len(row)+1), 1)
	var file strings.Builder
	c := newClientInProcess(t, inProcess(answerJSON(long)), "http://node")
	err := c.WriteDailyBill(t.Context(), &file, client.BillQuery{Day: "2026-11-20"})
	if err != nil || file.String() != long {
		t.Errorf("%d of %d bytes, %v", file.Len(), len(long), err)
	}
	for size, want := range map[int]error{limit: nil, limit + 1: client.ErrAnswer} {
		const info = `{"region":"110000"}`
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond) // for one attempt
			defer cancel()
			padded := answerJSON(info + strings.Repeat(" ", size-len(info)))
			if _, err := newClientInProcess(t, inProcess(padded), "http://node").Info(ctx); !errors.Is(err, want) {
				t.Errorf("%d bytes: %v", size, err)
			}
		})
	}
}
