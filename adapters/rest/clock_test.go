package rest_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/rest"
)

// TestClockIsTheDateHeader: it counts even if the request is rejected. Without it, the core system is no witness.
func TestClockIsTheDateHeader(t *testing.T) {
	t.Parallel()
	want := time.Date(2031, 5, 6, 7, 8, 9, 0, time.UTC)
	for _, date := range [][]string{{want.Format(http.TimeFormat)}, nil} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["Date"] = date
			w.WriteHeader(http.StatusUnauthorized)
		}))
		t.Cleanup(server.Close)
		c, err := rest.NewClient(rest.Options{URL: server.URL, AttemptsMax: 1, AttemptTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		got, err := rest.NewCore(c, adapters.Capabilities{}).ReadClock(t.Context())
		if (err == nil) != (date != nil) || err == nil && !got.Equal(want) {
			t.Errorf("with the header %q: %v, %v", date, got, err)
		}
	}
}
