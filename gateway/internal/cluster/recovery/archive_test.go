package recovery_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/recovery"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
	"gongji/gateway/internal/support/record"
)

// loseArchivedPayments makes two payments after Beijing's backup, and moves Shanghai's evidence of each to an archive.
// It returns the folder.
func loseArchivedPayments(w *restoretest.LostRegion) string {
	sh, dir := w.Regions[shanghai], w.T.TempDir()
	sh.Exchange.Archives = archive.Folder{Dir: dir, Hash: sh.Sealer.Hash}
	a, err := archive.NewEvidence(archive.Deps{
		Region: shanghai, Log: sh.Log, Ledger: sh.Ledger, Sealer: sh.Sealer, Dir: dir, Keep: time.Hour, Early: true,
		Interval: time.Second, Node: "n", Members: func() []string { return []string{"n"} }, Now: time.Now,
		Logger: sh.Logger(), Audit: sh.WriteAudit,
	}, 1, nil)
	w.Must(err)
	w.TakeBackup()
	for _, id := range []string{"first", "second"} {
		w.Pay(shanghai, w.Child, id, "300.00")
		passTime(2 * time.Second)
		w.Must(a.Update(w.T.Context()))
	}
	w.Must(sh.ReadState(func(v ledger.View) error {
		last, failed := v.LastDroppedArchive()
		if last != 2 {
			w.T.Errorf("archive %d has left the state", last)
		}
		return failed
	}))
	return dir
}

// TestRecoveryReadsThePeersArchives: the peer returns messages that have left its state. While one of its
// archives is missing, the recovery waits and the peer names the file.
func TestRecoveryReadsThePeersArchives(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		file := filepath.Join(loseArchivedPayments(w), archive.EvidenceName(2))
		w.Pay(shanghai, w.Child, "third", "1.00")
		w.Must(os.Rename(file, file+".moved"))
		w.RestoreBeijing()
		w.Begin()
		history := w.Regions[beijing].Ledger.InForce().History
		if !history.IsPending(shanghai) || !strings.Contains(w.Regions[shanghai].Output.String(), filepath.Base(file)) {
			w.T.Fatalf("the recovery does not wait, or the file is not named: %+v", history)
		}
		wantLossReported(w, history.Epoch)
		w.Must(os.Rename(file+".moved", file))
		passTime(10 * time.Second)
		w.Finish()
		w.WantSettled()
		w.WantSpent(beijing, 601_00, 0)
		w.WantAlarms()
	})
}

// wantLossReported asks Shanghai as if an hour had passed. Its response ends with a message that is out of order, which
// raises evidence_rejected in the restored region.
func wantLossReported(w *restoretest.LostRegion, epoch uint64) {
	sh, tell := w.Regions[shanghai], new(ledger.RecoveryTell)
	later := &recovery.Rebuilder{
		Self: shanghai, Log: sh.Log, Ledger: sh.Ledger, Sealer: sh.Sealer, Archives: sh.Exchange.Archives,
		Logger: sh.Logger(), Now: func() time.Time { return time.Now().Add(time.Hour) },
	}
	ask := &ledger.RecoveryAsk{Announcement: ledger.Announcement{Epoch: epoch}, Epoch: 1, Number: 2}
	data, err := later.Answer(w.T.Context(), beijing, record.Encode(ask))
	w.Must(errors.Join(err, record.Decode(data, tell)))
	if tell.Waits != "" || len(tell.Messages) != 1 || tell.Messages[0].Epoch != 0 {
		w.T.Errorf("%+v", tell)
	}
}
