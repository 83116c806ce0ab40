package client_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
)

// TestThreeDigits: a time has three digits of a second, and is cut, so that no deadline is shown later than it is.
func TestThreeDigits(t *testing.T) {
	t.Parallel()
	for nanos, want := range map[int]string{0: "000", 120_000_000: "120", 999_999_000: "999"} {
		got := client.FormatTime(time.Date(2026, 11, 20, 2, 0, 0, nanos, time.UTC))
		if got != "2026-11-20T10:00:00."+want+"+08:00" {
			t.Error(got)
		}
	}
}

// TestBillCutOff: a bill that breaks off is an error, and is not written a second time behind its first part.
func TestBillCutOff(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, "part")
	}))
	defer server.Close()
	c, err := client.New(client.Options{Nodes: []string{server.URL}, HTTP: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	var file strings.Builder
	err = c.WriteDailyBill(t.Context(), &file, client.BillQuery{Day: "2026-11-20"})
	if !errors.Is(err, client.ErrCutOff) || file.String() != "part" {
		t.Errorf("%q, %v", &file, err)
	}
}
