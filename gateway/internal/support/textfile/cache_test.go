package textfile_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/support/textfile"
)

// TestCacheOutlastsAHangingFile: only the first caller waits, and the new value arrives when the file responds.
func TestCacheOutlastsAHangingFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		watch := &textfile.Watch{Clock: time.Now, Logger: slog.New(slog.DiscardHandler)}
		path, values := filepath.Join(t.TempDir(), "secret"), make(chan string, 1)
		values <- "old"
		cache, _ := textfile.NewCache(watch, "secret_file", func() (string, error) { return <-values, nil }, path)
		if err := os.WriteFile(path, []byte("changed"), 0o600); err != nil {
			t.Fatal(err)
		}
		first := cache.Latest()
		began := time.Now()
		if second := cache.Latest(); first != "old" || second != "old" || time.Since(began) > 0 {
			t.Errorf("%q, and %q after %s", first, second, time.Since(began))
		}
		if got := watch.ListHanging(); !slices.Equal(got, []string{"secret_file"}) {
			t.Errorf("%q hang", got)
		}
		values <- "new"
		synctest.Wait()
		if got := cache.Get(); got != "new" || len(watch.ListHanging()) > 0 {
			t.Errorf("%q, while %q hang", got, watch.ListHanging())
		}
	})
}
