//go:build unix && !race

package node_test

// This file measures continuous backup. docs/performance.md has the results.

import (
	"context"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

var backupGrantsFlag = flag.Int("backup-grants", 10_000, "of BenchmarkBackupSize, with ten payments each")

// restartWithBackup restarts a node with a target.
func (h *history) restartWithBackup(b *testing.B, target string, snapshotEvery time.Duration) {
	b.Helper()
	h.stop()
	h.cfg.Backup.Target, h.cfg.Backup.SnapshotEvery = target, snapshotEvery
	startAll(b, h.testNode)
	awaitShipped(b, []*testNode{h.testNode})
}

// BenchmarkBackupLoss prints how much of the log a region of three nodes would lose if all died under full load. At
// random moments it compares what the target has with what the leader has applied: "lost-ms" is the age of the oldest
// entry that the target lacks. At the last moment the target is cut off, and a real restore checks the method.
func BenchmarkBackupLoss(b *testing.B) {
	const moments = 40
	f, people, target := newTestbed(b, beijing, shanghai), newFamilies(2*benchPayers), b.TempDir()+"/target"
	nodes := f.newNodes(shanghai, 3, people...)
	for _, p := range nodes {
		setTuning(p).cfg.Backup.Target = target
	}
	startAll(b, nodes...)
	var families []*household
	for i := range benchPayers {
		h := &household{payer: personOf(shanghai, people[2*i]), child: personOf(shanghai, people[2*i+1])}
		h.sh = dial(b, nodes...)
		h.createGrant(b, h.sh, h.payer)
		families = append(families, h)
	}
	leads := awaitShipped(b, nodes)
	var (
		times      []time.Time
		applied    []uint64
		worst, sum time.Duration
		reach      uint64
	)
	rate := payDuring(b, families, func() {
		for moment := range moments {
			for end := time.Now().Add(rand.N(time.Second)); time.Now().Before(end); <-time.After(5 * time.Millisecond) {
				times, applied = append(times, time.Now()), append(applied, leads.node.Log().Status().AppliedIndex)
			}
			if moment == moments-1 {
				if err := os.Rename(target, target+".lost"); err != nil {
					b.Error(err)
				}
				target += ".lost"
			}
			reach = findLastShipped(b, target)
			if i := sort.Search(len(applied), func(i int) bool { return applied[i] > reach }); i < len(applied) {
				lost := time.Since(times[max(i-1, 0)])
				worst, sum = max(worst, lost), sum+lost
			}
		}
	})
	for _, p := range nodes {
		p.stop()
	}
	leads.cfg.DataDir = b.TempDir()
	var out strings.Builder
	program, file := command.Program{Stdout: &out, Stderr: &out}, (&backupDrill{testNode: leads, t: b}).saveConfig()
	err := program.Run(b.Context(), []string{"restore", "--config", file, "--from", target})
	if err != nil || reach > 0 && !strings.Contains(out.String(), fmt.Sprintf("Restored up to entry %d.", reach)) {
		b.Errorf("want entry %d: %v\n%s", reach, err, &out)
	}
	b.ReportMetric(rate, "payments/s")
	b.ReportMetric(float64(worst.Milliseconds()), "worst-lost-ms")
	b.ReportMetric(float64(sum.Milliseconds())/moments, "mean-lost-ms")
}

// findLastShipped returns the highest index in the names of a target's segments.
func findLastShipped(b *testing.B, target string) uint64 {
	b.Helper()
	names, err := filepath.Glob(target + "/encrypted/log/*/*/*-*-????????????????")
	var last uint64
	if len(names) > 0 {
		_, err = fmt.Sscanf(filepath.Base(names[len(names)-1]), "%d-", &last)
	}
	if err != nil {
		b.Error(err)
	}
	return last
}

func readProcessorTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkBackupCPU prints the processor time that continuous backup to a folder adds to a payment at full load, in
// percent. Two regions of one node take turns, and one of them has a target. Only the leader ships, so a region of
// three nodes pays a smaller share. The hourly snapshot is not part of it.
func BenchmarkBackupCPU(b *testing.B) {
	const turns, payments = 12, 4000
	regions := []*history{makeHistory(b, loadFamilies), makeHistory(b, loadFamilies)}
	regions[0].stop()
	startAll(b, regions[0].testNode)
	regions[1].restartWithBackup(b, b.TempDir(), time.Hour)
	var used [2]float64
	for turn := range 1 + turns {
		for i, h := range regions {
			before := readProcessorTime(b)
			h.makePayments(b, payments, loadFamilies)
			if i == 1 {
				awaitShipped(b, []*testNode{h.testNode})
			}
			if turn > 0 { // the first turn only fills the caches
				used[i] += (readProcessorTime(b) - before).Seconds()
			}
		}
	}
	b.ReportMetric(1e6*used[0]/(turns*payments), "µs/payment")
	b.ReportMetric(100*(used[1]/used[0]-1), "added-%")
}

// BenchmarkRestoreEncrypted prints the time of gateway restore from an encrypted folder, in percent of the time from a
// plaintext one. Both have the same snapshot and no log, whose replay would hide the difference.
func BenchmarkRestoreEncrypted(b *testing.B) {
	const turns = 8
	h := makeHistory(b, *backupGrantsFlag)
	targets := []string{h.shipOnce(b, ledger.FormatBills), h.shipOnce(b, ledger.FormatResults)}
	h.stop()
	d := &backupDrill{testNode: h.testNode, t: b}
	var used [2]float64
	for turn := range 1 + turns {
		for i, target := range targets {
			d.must(os.RemoveAll(h.cfg.DataDir))
			file, began := d.saveConfig(), time.Now()
			if d.run(nil, "restore", "--config", file, "--from", target); turn > 0 { // The first turn fills the caches.
				used[i] += time.Since(began).Seconds()
			}
		}
	}
	b.ReportMetric(used[0]/turns, "s/plaintext")
	b.ReportMetric(100*used[1]/used[0], "encrypted-%")
}

// shipOnce returns a new folder with a snapshot, as the leader uploads it at a format.
func (h *history) shipOnce(b *testing.B, format int) string {
	b.Helper()
	dir, inForce := b.TempDir(), h.node.Service().Ledger.InForce()
	inForce.Format = format
	target := must(backup.Open(dir, "", backup.Deps{Hash: emm.New().Sum, Now: time.Now}))
	target.UseKeys(backup.Keys{
		Region: h.cfg.Region, Suite: emm.New(), InForce: func() ledger.InForce { return inForce },
		WithRing: func(work func(crypto.KeyKeeper) error) error { return work(h.region.Ring) },
	})
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	s := &backup.Shipper{
		Target: target, Config: h.cfg, Log: h.node.Log(), Logger: h.deps.Logger, MayWrite: func() bool { return true },
		History: func() ledger.History { return inForce.History },
		Record:  func(*backup.Manifest) error { cancel(); return nil },
		Signer: &backup.Signer{
			Region: h.cfg.Region, Sign: h.region.Sealer.Sign, Logger: h.deps.Logger,
			Directory: func() *federation.Directory { return inForce.Directory },
		},
	}
	h.f.require(s.RegisterMetrics(prometheus.NewRegistry()), s.Run(ctx))
	return dir
}

func measureFolder(b *testing.B, dir string) map[string]int64 {
	b.Helper()
	sizes := map[string]int64{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			sizes[name] = info.Size()
		}
		return err
	})
	if err != nil {
		b.Fatal(err)
	}
	return sizes
}

// BenchmarkBackupSize prints what a target grows by, log included, when a region has made 1% more payments and ships
// its next snapshot, in percent of the state. It takes many rounds, because merges of tables come only now and then.
func BenchmarkBackupSize(b *testing.B) {
	const rounds = 20
	h, dir := makeHistory(b, *backupGrantsFlag), b.TempDir()
	h.cfg.Backup.KeepAll = true
	target := h.openTarget(dir)
	shipSnapshot := func() (int64, int64) {
		applied := h.node.Log().Status().AppliedIndex
		h.restartWithBackup(b, dir, time.Second)
		var state, all int64
		until(b, "a snapshot is shipped", func() bool {
			m, failed := target.Find(b.Context(), "")
			if failed != nil || m.Index < applied {
				return false
			}
			for _, f := range m.State {
				state += f.Size
			}
			return true
		})
		h.restartWithBackup(b, dir, time.Hour)
		for _, size := range measureFolder(b, dir) {
			all += size
		}
		return state, all
	}
	state, before := shipSnapshot()
	var (
		worst, sum float64
		each       []string
	)
	for range rounds {
		h.makePayments(b, len(h.grants)*paymentsOfGrant/100, len(h.grants))
		_, after := shipSnapshot()
		percent := 100 * float64(after-before) / float64(state)
		worst, sum, before = max(worst, percent), sum+percent, after
		each = append(each, fmt.Sprintf("%.1f", percent))
	}
	b.Log("percent in each round: ", strings.Join(each, " "))
	b.ReportMetric(float64(state>>20), "state-MiB")
	b.ReportMetric(sum/rounds, "mean-%")
	b.ReportMetric(worst, "worst-%")
}
