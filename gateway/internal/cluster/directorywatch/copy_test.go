package directorywatch_test

import (
	"bytes"
	"context"
	"os"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/cluster/directorywatch"
)

// TestRestartKeepsNewerCopy: a restarted node has the directory of its last snapshot until it has replayed
// its log. Its copy must not forget revocations and new root keys meanwhile.
func TestRestartKeepsNewerCopy(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		version := func(v uint64, by ...federation.SignFunc) []byte {
			return w.next(w.Directory, func(d *federation.DirectoryData) { d.Version = v }, by...)
		}
		startWith := func(copied []byte, posted ...[]byte) []byte {
			dir := t.TempDir()
			if err := os.WriteFile(directorywatch.CopyPath(dir), copied, 0o600); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error)
			go func() { done <- w.watches[beijing].KeepCopy(ctx, dir) }()
			passTime(5 * time.Second)
			for _, signed := range posted {
				w.post(federation.DirectoryKey(federation.PeekVersion(signed)), signed)
				passTime(5 * time.Second)
			}
			cancel()
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			copied, _ = os.ReadFile(directorywatch.CopyPath(dir))
			return copied
		}
		first, fourth, sixth := w.Directory.Signed(), version(4), version(6)
		for _, c := range []struct {
			name      string
			got, want []byte
		}{
			{"without a leader", startWith(fourth), fourth},
			{"truncated copy", startWith(fourth[:len(fourth)/2]), first},
			{"forged copy", startWith(version(4, w.sh.Sealer.Sign)), first},
			{"during the replay", startWith(fourth, version(2)), fourth},
			{"after the replay", startWith(fourth, fourth, sixth), sixth},
		} {
			if !bytes.Equal(c.got, c.want) {
				t.Errorf("%s: version %d, want %d", c.name, federation.PeekVersion(c.got), federation.PeekVersion(c.want))
			}
		}
	})
}
