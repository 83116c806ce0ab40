// Package scale measures what many peers cost one region, for `testnet bench --peers`. The region has three real
// nodes, each in its own process. The light peers, the broker and the clients share the calling process, so they are
// not part of the leader's figures. testnet/DESIGN.md describes the phases.
package scale

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/internal/bilingual"
	"gongji/testnet/load"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// The loads for which the targets are defined.
const (
	fewPeers    = 8 // of the region that the cost of a payment is compared with
	steadyRate  = 40
	restartRate = 10
	forgedRate  = 5000
)

const (
	idlePhases = 3
	warmUpPart = 10 // a warm-up is this fraction of a phase
	portShift  = 3  // a node uses three ports of ten, so the second federation fits between those of the first
)

// Options says what is measured.
type Options struct {
	Self     string // this program, which runs the nodes
	BasePort int
	Peers    int           // 1 to topology.WidePeersMax
	Phase    time.Duration // of each load
	Profiles string        // folder for profiles of the idle leader; empty: none are taken
	Progress io.Writer     // must be safe for concurrent use
}

func (o *Options) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(o.Progress, format+"\n", args...) // a lost progress message does not change the result
}

// Run measures a region with o.Peers peers. A missed target is not an error. After an error, the data folder is kept.
func Run(ctx context.Context, o Options) (Report, error) {
	dir, err := os.MkdirTemp("", "gongji-peers-")
	if err != nil {
		return Report{}, fmt.Errorf("scale: %w", err)
	}
	newTrial := func(name string, peers, port int) *trial {
		return &trial{
			o: &o, dir: filepath.Join(dir, name), plan: topology.Plan{BasePort: port, LoadAccounts: 3},
			wide: topology.Wide{Peers: peers, Families: max(o.Peers, fewPeers)},
		}
	}
	b := benchmark{
		o: &o, many: newTrial("many", o.Peers, o.BasePort), few: newTrial("few", fewPeers, o.BasePort+portShift),
		report: Report{Peers: o.Peers},
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	group, running := errgroup.WithContext(running)
	group.Go(func() error {
		var both errgroup.Group
		both.Go(func() error { return b.many.start(running, group) })
		both.Go(func() error { return b.few.start(running, group) })
		failed := both.Wait()
		if failed == nil {
			failed = b.measure(running)
		}
		if failed == nil {
			stop()
		}
		return failed
	})
	if err = group.Wait(); err != nil && ctx.Err() == nil {
		return Report{}, bilingual.Parenthesized.Errorf("%w; the nodes' logs are in %s", "节点日志见该目录", err, dir)
	}
	return b.report, errors.Join(err, os.RemoveAll(dir))
}

// benchmark is one run, with the measured federation and the small one that it is compared with.
type benchmark struct {
	o         *Options
	many, few *trial
	report    Report
}

func (b *benchmark) measure(ctx context.Context) error {
	for _, phase := range []func(context.Context) error{
		b.measureIdle, b.saveProfiles, b.compareCost, b.restartLeader, b.forgeRecords, b.countTopics,
	} {
		if err := phase(ctx); err != nil {
			return err
		}
	}
	b.report.Captured, b.report.Failed = b.many.captured+b.few.captured, b.many.failed+b.few.failed
	return errors.Join(b.many.checkCaptures(), b.few.checkCaptures())
}

func (b *benchmark) newLoad(name string, rate int) load.Load {
	return load.Load{Name: name, Rate: rate, WarmUp: b.o.Phase / warmUpPart, Window: b.o.Phase}
}

// measureIdle measures a new leader without payments. The first leader has just heard from every peer, so it would not
// probe any for ten minutes. A new leader spreads its greetings over ten minutes, which equals the long-term rate.
func (b *benchmark) measureIdle(ctx context.Context) error {
	t, length := b.many, idlePhases*b.o.Phase
	b.o.printf("Replacing the leader, and measuring the idle region for %s.", length)
	if err := t.killLeader(); err != nil {
		return err
	}
	poll.Pause(ctx, readyPause) // until the process has ended
	if err := t.awaitReady(ctx); err != nil {
		return err
	}
	poll.Pause(ctx, b.o.Phase/2)
	before, err := t.readMetrics(ctx)
	if err != nil {
		return err
	}
	began, records := time.Now(), t.crowd.records.Load()
	poll.Pause(ctx, length)
	seconds := time.Since(began).Seconds()
	b.report.IdleRecords = float64(t.crowd.records.Load()-records) / seconds
	after, err := t.readMetrics(ctx)
	if err != nil {
		return err
	}
	const cpu = "process_cpu_seconds_total"
	b.report.IdleCPU = 100 * (after[cpu] - before[cpu]) / seconds
	b.report.Idle, err = t.readFootprint(ctx)
	return err
}

// saveProfiles profiles the idle leader in a phase of its own, because profiling uses CPU time.
func (b *benchmark) saveProfiles(ctx context.Context) error {
	if b.o.Profiles == "" {
		return nil
	}
	for name, path := range map[string]string{
		"cpu": fmt.Sprint("profile?seconds=", int(b.o.Phase.Seconds())), "heap": "heap?gc=1", "goroutine": "goroutine",
	} {
		page, err := readPage(ctx, b.many.leader.AdminURL()+"/debug/pprof/"+path)
		if err == nil {
			err = topology.WriteFile(filepath.Join(b.o.Profiles, name+".pprof"), page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// compareCost alternates between the two regions, so that a change in the machine's speed affects both equally.
func (b *benchmark) compareCost(ctx context.Context) error {
	cost := map[*trial]float64{}
	for _, t := range []*trial{b.few, b.many, b.many, b.few} {
		r, err := t.pay(ctx, b.newLoad(fmt.Sprintf("with %d peers", t.wide.Peers), steadyRate), t.wide.Pairs(), true)
		if err == nil && t == b.many {
			b.report.Loaded, err = t.readFootprint(ctx)
		}
		if err != nil {
			return err
		}
		cost[t] += r.CPUPerPayment / 2
	}
	b.report.PaymentCPU, b.report.PaymentCPUFew = cost[b.many], cost[b.few]
	return nil
}

// restartLeader kills the leader while payments arrive.
func (b *benchmark) restartLeader(ctx context.Context) error {
	t, l := b.many, b.newLoad("with a restart of the leader", restartRate)
	var killer errgroup.Group
	killer.Go(func() error {
		poll.Pause(ctx, l.WarmUp+l.Window/warmUpPart)
		return t.killLeader()
	})
	r, err := t.pay(ctx, l, t.wide.Pairs(), false)
	b.report.Restart = Outcome{Captured: int(r.CountedByClients), Failed: r.Errors}
	if err = errors.Join(err, killer.Wait()); err != nil {
		return err
	}
	return t.awaitReady(ctx)
}

// forgeRecords pays through the peers in whose names records are forged.
func (b *benchmark) forgeRecords(ctx context.Context) error {
	t, named := b.many, min(fewPeers, b.o.Peers)
	before, err := t.readMetrics(ctx)
	if err != nil {
		return err
	}
	forging, stop := context.WithCancel(ctx)
	var forger errgroup.Group
	forger.Go(func() error { return t.crowd.forge(forging, named) })
	began := time.Now()
	r, err := t.pay(ctx, b.newLoad("with forged records", steadyRate), t.wide.Pairs()[:named], false)
	seconds := time.Since(began).Seconds()
	stop()
	if err = errors.Join(err, forger.Wait()); err != nil {
		return err
	}
	after, err := t.readMetrics(ctx)
	rejected := func(m metrics) float64 {
		const name = "gongji_inbox_records_total"
		return m.sum(name) - m[name+`{result="accepted"}`]
	}
	b.report.Forgery = Outcome{Captured: int(r.CountedByClients), Failed: r.Errors}
	b.report.ForgedRecords = (rejected(after) - rejected(before)) / seconds
	return err
}

// countTopics counts the broker's topics.
func (b *benchmark) countTopics(ctx context.Context) error {
	n, err := b.many.crowd.countTopics(ctx)
	b.report.Topics = n
	return err
}
