package command_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestExportIsNamedWhenComplete: a command that is killed during a long export leaves no file of that name.
func TestExportIsNamedWhenComplete(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out := filepath.Join(dir, "grants.csv")
	list := func() string {
		names, _ := filepath.Glob(filepath.Join(dir, "*"))
		return strings.Join(names, " ")
	}
	var calls atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Trailer", "Gongji-Summary")
		_, _ = w.Write([]byte("row\n"))
		for w.(http.Flusher).Flush(); list() == "" && q.Context().Err() == nil; {
			<-time.After(time.Millisecond)
		}
		if _, err := os.Stat(out); err == nil {
			t.Error("an incomplete export has its final name")
		}
		if calls.Add(1) > 1 {
			w.Header().Set("Gongji-Summary", "rows=1")
		}
	}))
	defer node.Close()
	session := writeFile(t, "session", "token")
	for _, want := range []struct{ failure, files string }{
		{"run the command again", ""}, {"", out}, {"file exists", out},
	} {
		_, _, err := run(t, "grants", "export", "--out", out, "--session", session, "--admin", node.URL)
		if list() != want.files || (err == nil) != (want.failure == "") ||
			err != nil && !strings.Contains(err.Error(), want.failure) {
			t.Errorf("the error is %v and the folder has %q, want %+v", err, list(), want)
		}
	}
}
