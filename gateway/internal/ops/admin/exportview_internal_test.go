package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
)

// exportedLog is a log and its view.
type exportedLog struct {
	Log
	consensus.Reader

	jobs     leader.Jobs
	replaced bool
}

func (l *exportedLog) Read(_ context.Context, see func(consensus.Reader) error) error { return see(l) }

func (l *exportedLog) Jobs() *leader.Jobs { return &l.jobs }

func (l *exportedLog) IsReplaced() bool { return l.replaced }

// slowResponse takes a minute for each write.
type slowResponse struct {
	http.ResponseWriter

	deadline time.Time
}

func (w *slowResponse) SetWriteDeadline(at time.Time) error {
	w.deadline = at
	return nil
}

func (w *slowResponse) Write(p []byte) (int, error) {
	if time.Sleep(time.Minute); time.Now().After(w.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	return len(p), nil
}

// TestLongExport: an export runs for hours and shows its progress, until the node has to replace its state.
func TestLongExport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const pages = 300
		log, page := new(exportedLog), bytes.Repeat([]byte("row\n"), exportPage)
		s, q := &Server{Deps: Deps{Log: log}}, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		export := func(ctx context.Context, _ consensus.Reader, out io.Writer) error {
			for i := range pages {
				if _, err := out.Write(page); cmp.Or(err, ctx.Err()) != nil {
					t.Fatalf("page %d: %v, %v", i, err, ctx.Err())
				}
			}
			if jobs := log.jobs.List(); len(jobs) != 1 || jobs[0].Done != pages*exportPage {
				t.Errorf("the status shows %+v", jobs)
			}
			log.replaced = true
			_, err := out.Write(page)
			return err
		}
		err := s.exportView(new(slowResponse), q, exportStall, export)
		if !errors.Is(err, context.Canceled) || len(log.jobs.List()) > 0 {
			t.Errorf("the export ended with %v, and the status shows %+v", err, log.jobs.List())
		}
	})
}
