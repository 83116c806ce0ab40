package bench

// This file measures what payments cost after their response: archiving, deletion, and the disk space that remains.
// It advances the federation's clock, so that archives are closed and evidence expires.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gongji/gateway/client/admin"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

const (
	day = 24 * time.Hour
	// After evidenceStep, every version deletes archived evidence with its default settings. After paymentStep, which
	// follows it, payments are old enough for a payment archive.
	evidenceStep = 91 * day
	paymentStep  = 330 * day
	dropStep     = 2 * time.Hour // Archived payments leave the state an hour after the cut.

	cutWait = 10 * time.Second // A leader that has not closed an archive by then has no evidence for one.

	// A federation is quiet if its nodes together apply at most quietEntries in quietFor.
	quietFor     = 2 * time.Second
	quietEntries = 18
)

// Upkeep is the cost of the work after a step of the clock, and the disk space that is used afterward. CPU time is that
// of all nodes and the broker. Bytes are those of one node of each region together.
type Upkeep struct {
	CPU             float64 `json:"cpu_ms"`
	State           float64 `json:"state_bytes"`
	Evidence        float64 `json:"evidence_and_audit_archive_bytes"`
	PaymentArchives float64 `json:"payment_archive_bytes"`
}

func (u Upkeep) disk() float64 { return u.State + u.Evidence + u.PaymentArchives }

// perPayment subtracts the result of a run without payments, and divides the rest.
func (u Upkeep) perPayment(control Upkeep, payments int) Upkeep {
	each := func(total, fixed float64) float64 { return max(total-fixed, 0) / float64(max(payments, 1)) }
	return Upkeep{
		CPU: each(u.CPU, control.CPU), State: each(u.State, control.State), Evidence: each(u.Evidence, control.Evidence),
		PaymentArchives: each(u.PaymentArchives, control.PaymentArchives),
	}
}

// measureCPU returns the federation's CPU milliseconds from the beginning of work until it is quiet again.
func (f *federation) measureCPU(ctx context.Context, work func(context.Context) error) (float64, error) {
	before, err := f.load.Probe.Read(ctx)
	if err == nil {
		err = work(ctx)
	}
	if err == nil {
		err = f.awaitQuiet(ctx)
	}
	if err != nil {
		return 0, err
	}
	after, err := f.load.Probe.Read(ctx)
	return (after.CPU - before.CPU) * 1000, err
}

func (f *federation) awaitQuiet(ctx context.Context) error {
	last, since := 0, time.Now()
	return await(ctx, "the federation to become idle", func() (bool, error) {
		applied, err := f.advance(0)
		if applied-last > quietEntries {
			last, since = applied, time.Now()
		}
		return time.Since(since) >= quietFor, err
	})
}

// expireEvidence ends the day, which closes the last archive, and then lets all archived evidence expire.
func (f *federation) expireEvidence(ctx context.Context) error {
	began := time.Now()
	err := f.stepUntil(ctx, day, "the last evidence archive", func(list admin.Archives, step time.Time) bool {
		return isArchived(list, step, time.Since(began))
	})
	if err != nil {
		return err
	}
	return f.stepUntil(ctx, evidenceStep, "the deletion of evidence", func(list admin.Archives, step time.Time) bool {
		return !slices.ContainsFunc(list.Archives, func(a admin.Archive) bool { return a.InState && a.Cut.Before(step) })
	})
}

// isArchived reports whether all nodes of a region have the archive that a step of the clock has closed. If the
// previous archive already had all evidence, the region closes none.
func isArchived(list admin.Archives, step time.Time, waited time.Duration) bool {
	if len(list.Archives) == 0 {
		return false
	}
	last := slices.MaxFunc(list.Archives, func(a, b admin.Archive) int { return cmp.Compare(a.No, b.No) })
	confirmed := 0
	for _, newest := range list.Nodes {
		if newest >= last.No {
			confirmed++
		}
	}
	return confirmed == topology.NodesPerRegion && (last.Cut.After(step) || waited > cutWait)
}

// stepUntil advances the clock, and waits until done accepts the evidence archives of every region. done also gets a
// time in the middle of the step.
func (f *federation) stepUntil(
	ctx context.Context, step time.Duration, what string, done func(admin.Archives, time.Time) bool,
) error {
	middle := time.Now().Add(f.ahead + step/2)
	_, err := f.advance(step)
	for i := 0; err == nil && i < len(f.nodes); i += topology.NodesPerRegion {
		err = await(ctx, what, func() (bool, error) {
			list, unavailable := readArchives(ctx, f.nodes[i])
			_, failed := f.advance(0) // A node may have noticed the jump only after it was acknowledged.
			return unavailable == nil && done(list, middle), failed
		})
	}
	return err
}

func readArchives(ctx context.Context, n topology.Node) (admin.Archives, error) {
	var list admin.Archives
	body, err := poll.Get(ctx, http.DefaultClient, n.AdminURL()+"/admin/v1/archives")
	if err != nil {
		return list, err
	}
	return list, errors.Join(json.NewDecoder(body).Decode(&list), body.Close())
}

// movePayments restarts the federation after expireEvidence, clears its payments, and lets them move to archives.
func (b *benchmark) movePayments(ctx context.Context, s side) (Upkeep, error) {
	var u Upkeep
	err := b.use(ctx, s, day+evidenceStep, func(f *federation) error {
		err := f.awaitQuiet(ctx)
		if err == nil {
			u.CPU, err = f.measureCPU(ctx, func(ctx context.Context) error {
				if failed := f.clearPayments(ctx); failed != nil {
					return failed
				}
				return b.awaitPaymentArchives(ctx, f)
			})
		}
		return err
	})
	if err != nil {
		return u, err
	}
	return u, b.measureDisk(ctx, &u)
}

// awaitPaymentArchives waits until the nodes' logs are quiet and their payment archives have stopped growing. Writing a
// file adds no log entries. A federation without payments writes no file. It then lets the archived payments
// leave the state.
func (b *benchmark) awaitPaymentArchives(ctx context.Context, f *federation) error {
	if _, err := f.advance(paymentStep); err != nil {
		return err
	}
	last := -1.0
	err := await(ctx, "the payment archives", func() (bool, error) {
		err := f.awaitQuiet(ctx)
		size := 0.0
		for _, n := range f.nodes {
			size += folderSize(filepath.Join(b.nodeData(n), "payments"))
		}
		unchanged := size == last
		last = size
		return unchanged, err
	})
	if err == nil {
		_, err = f.advance(dropStep)
	}
	return err
}

func (b *benchmark) nodeData(n topology.Node) string {
	return filepath.Join(topology.Layout{Dir: b.dataDir()}.Node(n.ID), "data")
}

// measureDisk adds the sizes of the first node of each region. The federation must be stopped.
func (b *benchmark) measureDisk(ctx context.Context, u *Upkeep) error {
	for region := range slices.Chunk(b.plan().Nodes(), topology.NodesPerRegion) {
		data := b.nodeData(region[0])
		state, err := runner.CompactedSize(ctx, data, b.dir)
		if err != nil {
			return err
		}
		u.State += float64(state)
		u.Evidence += folderSize(filepath.Join(data, "evidence")) + folderSize(filepath.Join(data, "audit"))
		u.PaymentArchives += folderSize(filepath.Join(data, "payments"))
	}
	return nil
}

// folderSize returns the bytes of the files below a folder. A missing folder or a file that vanishes counts as empty.
func folderSize(dir string) float64 {
	size := 0.0
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			size += float64(info.Size())
		}
		return nil
	})
	return size
}
