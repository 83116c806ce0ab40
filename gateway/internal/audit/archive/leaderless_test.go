package archive_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"gongji/consensus"
	"gongji/gateway/internal/audit/archive"
)

// refusingLog takes no entries, for one reason.
type refusingLog struct {
	consensus.Log

	why error
}

func (l refusingLog) Propose(context.Context, []byte) ([]byte, error) { return nil, l.why }

// TestStartWithoutLeader: a region that is electing its leader is no error of the archives; another refusal is.
func TestStartWithoutLeader(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.passDay()
		for _, c := range []struct {
			why  error
			told bool
		}{{consensus.ErrNoLeader, false}, {consensus.ErrTooLarge, true}} {
			var out bytes.Buffer
			deps := r.all[0].Deps
			deps.Node = "new" // the log has not heard of its archives, so it has something to tell
			deps.Log, deps.Logger = refusingLog{deps.Log, c.why}, slog.New(slog.NewTextHandler(&out, nil))
			a, err := archive.NewEvidence(deps, 1, nil)
			if err != nil {
				r.t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(r.t.Context())
			go func() { _ = a.Run(ctx) }()
			synctest.Wait()
			cancel()
			synctest.Wait()
			if told := strings.Contains(out.String(), "failed to update the archives"); told != c.told {
				r.t.Errorf("%v: %q", c.why, out.String())
			}
		}
	})
}
