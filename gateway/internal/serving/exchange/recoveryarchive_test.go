package exchange_test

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
	"gongji/gateway/internal/support/record"
)

// loseArchivedPayments makes two payments after Beijing's backup, and moves Shanghai's evidence of each to an archive.
// It returns the folder.
func (w *lostRegion) loseArchivedPayments() string {
	sh, dir := w.Regions[shanghai], w.t.TempDir()
	sh.Exchange.Archives = archive.Folder{Dir: dir, Hash: sh.Sealer.Hash}
	a, err := archive.NewEvidence(archive.Deps{
		Region: shanghai, Log: sh.Log, Ledger: sh.Ledger, Sealer: sh.Sealer, Dir: dir, Keep: time.Hour, Early: true,
		Interval: time.Second, Node: "n", Members: func() []string { return []string{"n"} }, Now: time.Now,
		Logger: sh.Logger(), Audit: sh.WriteAudit,
	}, 1, nil)
	w.must(err)
	w.takeBackup()
	for _, id := range []string{"first", "second"} {
		w.pay(shanghai, w.child, id, "300.00")
		passTime(2 * time.Second)
		w.must(a.Update(w.t.Context()))
	}
	w.must(sh.ReadState(func(v ledger.View) error {
		last, failed := v.LastDroppedArchive()
		if last != 2 {
			w.t.Errorf("archive %d has left the state", last)
		}
		return failed
	}))
	return dir
}

// TestRecoveryReadsThePeersArchives: the peer returns messages that have left its state. While one of its
// archives is missing, the recovery waits and the peer names the file.
func TestRecoveryReadsThePeersArchives(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		file := filepath.Join(w.loseArchivedPayments(), archive.EvidenceName(2))
		w.pay(shanghai, w.child, "third", "1.00")
		w.must(os.Rename(file, file+".moved"))
		w.restore()
		w.begin()
		history := w.Regions[beijing].Ledger.InForce().History
		if !history.IsPending(shanghai) || !strings.Contains(w.Regions[shanghai].Output.String(), filepath.Base(file)) {
			w.t.Fatalf("the recovery does not wait, or the file is not named: %+v", history)
		}
		w.wantLossReported(history.Epoch)
		w.must(os.Rename(file+".moved", file))
		passTime(10 * time.Second)
		w.finish()
		w.wantSettled()
		w.wantSpent(beijing, 601_00, 0)
		w.wantAlarms()
	})
}

// wantLossReported asks Shanghai as if an hour had passed. Its response ends with a message that is out of order, which
// raises evidence_rejected in the restored region.
func (w *lostRegion) wantLossReported(epoch uint64) {
	sh, tell := w.Regions[shanghai], new(ledger.RecoveryTell)
	later := &recovery.Rebuilder{
		Self: shanghai, Log: sh.Log, Ledger: sh.Ledger, Sealer: sh.Sealer, Archives: sh.Exchange.Archives,
		Logger: sh.Logger(), Now: func() time.Time { return time.Now().Add(time.Hour) },
	}
	ask := &ledger.RecoveryAsk{Announcement: ledger.Announcement{Epoch: epoch}, Epoch: 1, Number: 2}
	data, err := later.Answer(w.t.Context(), beijing, record.Encode(ask))
	w.must(errors.Join(err, record.Decode(data, tell)))
	if tell.Waits != "" || len(tell.Messages) != 1 || tell.Messages[0].Epoch != 0 {
		w.t.Errorf("%+v", tell)
	}
}
