// Package bench compares the working tree with a release, and computes the capacity that a region needs.
//
// The two sides run in turns, each alone and from the same starting point, so that their ratio is meaningful on a
// machine whose speed varies. Both get signed requests over mutual TLS from the same load generator.
// testnet/DESIGN.md describes the method.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/config"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

// Release is the git revision of release 0.2.0, for which the targets are defined.
const Release = "a184ac6"

// Options says what is measured.
type Options struct {
	Against  string // a git revision, or a folder with the gateway's source
	BasePort int
	Accounts int           // of payers
	Runs     int           // of each side; the table has their medians; 0: no comparison
	Window   time.Duration // of one load
	Long     time.Duration // of a full load with production's memory sizes at the end; 0: none
	// ClientsMax limits the clients of each load, for tests on a busy machine. The rows keep their names.
	ClientsMax int
	// Connect gives the options of a load on the federation in a folder, and what closes its connections.
	Connect  func(dir string) (load.Options, func(), error)
	Progress io.Writer
}

const (
	warmUp      = 2 * time.Second
	clientsSome = 64
	clientsFull = 512
	// The messages in an evidence archive. With production's 50,000, a short load would end before the first archive.
	archiveMessages     = 2500
	archiveMessagesLong = 10_000
)

// Run builds and measures both sides. It must run inside the repository. A missed target is not an error, but a
// payment that is declined or lost is. After an error, the report has what was measured before it.
func Run(ctx context.Context, o Options) (Report, error) {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "gongji").Output()
	if err != nil {
		return Report{}, fmt.Errorf("bench: run this command inside the repository, with Go installed "+
			"(请在源码仓库中运行，并安装 Go): %w", err)
	}
	dir, err := os.MkdirTemp("", "gongji-bench-")
	if err != nil {
		return Report{}, fmt.Errorf("bench: %w", err)
	}
	b := benchmark{Options: o, root: strings.TrimSpace(string(root)), dir: dir}
	report, err := b.measureAll(ctx)
	return report, errors.Join(err, os.RemoveAll(dir))
}

// benchmark is one that is in progress.
type benchmark struct {
	Options

	root string // of the repository
	dir  string // has the programs and their data
}

func (b *benchmark) dataDir() string { return filepath.Join(b.dir, "data") }

func (b *benchmark) plan() topology.Plan {
	return topology.Plan{BasePort: b.BasePort, LoadAccounts: b.Accounts}
}

func (b *benchmark) say(format string, args ...any) {
	_, _ = fmt.Fprintf(b.Progress, format+"\n", args...) // The results do not depend on the progress messages.
}

func (b *benchmark) measureAll(ctx context.Context) (Report, error) {
	var base side
	var err error
	if b.Runs > 0 {
		b.say("Building %s.", b.Against)
		if base, err = b.build(ctx, "base", b.Against); err != nil {
			return Report{}, err
		}
	}
	b.say("Building the working tree.")
	tree, err := b.build(ctx, "tree", b.root)
	if err != nil {
		return Report{}, err
	}
	report := Report{Machine: describeMachine()}
	if b.Runs > 0 {
		report, err = b.compare(ctx, base, tree)
	}
	if err == nil && b.Long > 0 {
		err = b.measureLong(ctx, tree, &report)
	}
	return report, err
}

// compare measures both sides in turns. The order changes in each round, and the working tree runs last, so that its
// last folder remains for the payment archives.
func (b *benchmark) compare(ctx context.Context, base, tree side) (Report, error) {
	sides := [2]side{base, tree}
	var controls [2]Sample
	var samples [2][]Sample
	for i := range sides {
		b.say("Preparing %s: grants, and a run without payments.", sides[i].name)
		err := b.prepare(ctx, &sides[i])
		if err == nil {
			controls[i], err = b.measureRun(ctx, sides[i], false)
		}
		if err != nil {
			return Report{}, err
		}
	}
	fixed, err := b.movePayments(ctx, sides[1])
	if err != nil {
		return Report{}, err
	}
	for turn := range 2 * b.Runs {
		i := (turn + b.Runs - 1 - turn/2) % 2
		b.say("Run %d of %d: %s.", turn/2+1, b.Runs, sides[i].name)
		s, failed := b.measureRun(ctx, sides[i], true)
		if failed != nil {
			return Report{}, failed
		}
		s.Upkeep = s.Upkeep.perPayment(controls[i].Upkeep, s.Payments)
		b.say("  For each of %d payments: %.2f CPU-ms afterward, %.0f bytes of state, %.0f bytes of archives.",
			s.Payments, s.Upkeep.CPU, s.Upkeep.State, s.Upkeep.Evidence)
		samples[i] = append(samples[i], s)
	}
	report := CompareSamples(b.Against, samples[0], samples[1])
	b.say("Moving the last run's payments to payment archives.")
	moved, err := b.movePayments(ctx, sides[1])
	if err == nil {
		report.Units.Moved = moved.perPayment(fixed, samples[1][b.Runs-1].Payments)
	}
	return report, err
}

// makeFolder lets a side create its data folder, and adds the platform and the benchmark's settings.
func (b *benchmark) makeFolder(ctx context.Context, s side) error {
	err := errors.Join(os.RemoveAll(b.dataDir()),
		runCommand(ctx, s.program, "make", b.dataDir(), strconv.Itoa(b.BasePort), strconv.Itoa(b.Accounts)))
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	settings := topology.Settings{"evidence": topology.Settings{"archive_messages": archiveMessages}}
	if s.production {
		settings = topology.Settings{
			"evidence": topology.Settings{"archive_messages": archiveMessagesLong}, "tuning": config.Default().Tuning,
		}
	}
	layout := topology.Layout{Dir: b.dataDir()}
	return errors.Join(
		topology.AddPlatform(layout, b.plan(), time.Now()),
		topology.EditConfigs(layout, b.plan(), func(topology.Node) topology.Settings { return settings }),
		topology.NewSession(b.plan(), func(string) int { return 0 }).Write(layout.Session()),
	)
}

// prepare makes a side's seed folder.
func (b *benchmark) prepare(ctx context.Context, s *side) error {
	if err := b.makeFolder(ctx, *s); err != nil {
		return err
	}
	s.seed = s.program + "-seed"
	err := b.use(ctx, *s, 0, func(f *federation) error {
		_, err := load.RunSeries(ctx, f.load, nil)
		return err
	})
	return errors.Join(err, os.Rename(b.dataDir(), s.seed))
}

// measureRun runs a side on a copy of its seed. The sample's Upkeep has totals.
func (b *benchmark) measureRun(ctx context.Context, s side, pay bool) (Sample, error) {
	var sample Sample
	if err := errors.Join(os.RemoveAll(b.dataDir()), runCommand(ctx, "cp", "-Rp", s.seed, b.dataDir())); err != nil {
		return sample, fmt.Errorf("bench: %w", err)
	}
	err := b.use(ctx, s, 0, func(f *federation) error {
		var err error
		if pay {
			sample, err = b.drive(ctx, f)
		}
		if err == nil {
			sample.Upkeep.CPU, err = f.measureCPU(ctx, f.expireEvidence)
		}
		return err
	})
	if err != nil {
		return sample, err
	}
	return sample, b.measureDisk(ctx, &sample.Upkeep)
}

// drive measures the three loads, and checks that the regions have recorded every payment.
func (b *benchmark) drive(ctx context.Context, f *federation) (Sample, error) {
	f.load.GrantsExist = true
	warm := min(warmUp, b.Window)
	reports, err := load.RunSeries(ctx, f.load, []load.Load{
		{Name: "alone", Clients: 1, WarmUp: warm / 2, Window: b.Window / 2},
		{Name: "usual", Clients: min(clientsSome, b.ClientsMax), WarmUp: warm, Window: b.Window},
		{Name: "full", Clients: min(clientsFull, b.ClientsMax), WarmUp: warm, Window: b.Window},
	})
	if err != nil {
		return Sample{}, err
	}
	return Sample{Alone: reports[0], Some: reports[1], Full: reports[2], Payments: int(reports[2].CountedByClients)}, nil
}

// measureLong drives a long full load with production's memory sizes, and then restarts the federation.
func (b *benchmark) measureLong(ctx context.Context, s side, report *Report) error {
	s.production = true
	if err := b.makeFolder(ctx, s); err != nil {
		return err
	}
	var long []load.Report
	err := b.use(ctx, s, 0, func(f *federation) error {
		var err error
		long, err = load.RunSeries(ctx, f.load, []load.Load{
			{Name: "long", Clients: min(clientsFull, b.ClientsMax), WarmUp: warmUp, Window: b.Long},
		})
		return err
	})
	if len(long) == 0 {
		return err
	}
	if report.AddWear(&long[0]); err != nil {
		return err
	}
	began := time.Now()
	return b.use(ctx, s, 0, func(*federation) error {
		report.addLimit(fmt.Sprintf("start of nine nodes after %d payments, s", long[0].CountedByClients),
			time.Since(began).Seconds(), startMax.Seconds())
		return nil
	})
}
