package exchange_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
)

// archiveWait is how long a peer waits for a missing archive.
const archiveWait = 15 * time.Minute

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
		w.must(os.Rename(file+".moved", file))
		passTime(30 * time.Second)
		w.finish()
		w.wantSettled()
		w.wantSpent(beijing, 601_00, 0)
		w.wantAlarms()
	})
}

// TestRecoveryReportsALostArchive: if the archive does not return, the recovery continues with an alarm.
func TestRecoveryReportsALostArchive(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		w.must(os.Remove(filepath.Join(w.loseArchivedPayments(), archive.EvidenceName(2))))
		w.restore()
		w.begin()
		passTime(archiveWait)
		if got := w.openAlarms(); !slices.ContainsFunc(got, func(a string) bool {
			return strings.Contains(a, "evidence_rejected")
		}) {
			w.t.Errorf("alarms %q", got)
		}
	})
}
