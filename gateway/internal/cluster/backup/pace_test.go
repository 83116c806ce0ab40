package backup_test

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

type logWithJobs struct {
	consensus.Log

	jobs leader.Jobs
}

func (l *logWithJobs) Jobs() *leader.Jobs { return &l.jobs }

// TestSigningYieldsToPatients: in virtual time, a table takes a second to read, and the disk then rests as long.
func TestSigningYieldsToPatients(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log, began := new(logWithJobs), time.Now()
		s := &backup.Signer{
			Log: log, Logger: slog.New(slog.DiscardHandler), Directory: func() *federation.Directory { return nil },
			Sign: func([]byte) (string, []byte, error) { return "key", nil, nil },
		}
		signature := s.SignSnapshot([]consensus.SnapshotFile{{Name: "1.sst", Open: func() (io.ReadCloser, error) {
			time.Sleep(time.Second)
			log.jobs.Notify(ledger.Effects{Paying: true})
			return io.NopCloser(strings.NewReader("table")), nil
		}}})
		if signature == nil || time.Since(began) != 2*time.Second {
			t.Errorf("the signature is %q after %s", signature, time.Since(began))
		}
	})
}
