// Package bench compares the working tree with a release, and computes the capacity that a region needs. It measures
// the two recommended deployments first, and then the embedded account store.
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
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/config"
	"gongji/internal/bilingual"
	"gongji/testnet/device"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

// Options says what is measured.
type Options struct {
	Against  string // a git revision, or a folder with the gateway's source; "": only the working tree runs
	BasePort int
	Accounts int           // of payers
	Runs     int           // of each side; the table has their medians; 0: no comparison
	Window   time.Duration // of one load
	Long     time.Duration // of a full load with production's memory sizes at the end; 0: none
	Overload bool          // floods each side
	Season   bool          // runs a premium season with a slow core system
	Delay    time.Duration // of a round trip to Kafka, for counting a payment's round trips; 0: they are not counted
	Silence  time.Duration // before the last payment with Delay
	Kafka    string        // the IP address and port of a real broker for Delay; "": the embedded one
	Profiles string        // the folder for CPU profiles; "": none are taken
	// Device is compared with key files if it names a library. Against, Long and the scenarios then do not apply.
	Device device.Options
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

// Run builds and measures both sides. It must run inside the repository. A lost payment or a broken invariant is
// an error, and so is a decline in the comparison. After an error, the report has what was measured before it.
func Run(ctx context.Context, o Options) (Report, error) {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "gongji").Output()
	if err != nil {
		problem := bilingual.Parenthesized.Errorf("bench: run this command inside the repository, with Go installed",
			"请在源码仓库中运行，并安装 Go")
		return Report{}, fmt.Errorf("%w: %w", problem, err)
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
	if b.Device.Library != "" {
		return b.compareDevice(ctx)
	}
	sides, err := b.buildSides(ctx)
	if err != nil {
		return Report{}, err
	}
	report := Report{Machine: describeMachine()}
	if b.Runs > 0 {
		err = b.measureDeployments(ctx, sides, &report)
	}
	if err == nil && b.Runs > 0 {
		err = b.compare(ctx, sides, &report)
	}
	for _, s := range sides {
		if err == nil && b.hasScenarios() {
			report.Sides = append(report.Sides, Side{Name: s.title})
			err = b.runScenarios(ctx, s, &report.Sides[len(report.Sides)-1])
		}
	}
	if err == nil && b.Long > 0 {
		err = b.measureLong(ctx, sides[len(sides)-1], &report)
	}
	return report, err
}

// buildSides builds the sides that are needed, and their seed folders. The working tree is the last.
func (b *benchmark) buildSides(ctx context.Context) ([]side, error) {
	sides := []side{{name: "tree", title: "working tree", source: b.root}}
	if b.Against != "" && (b.Runs > 0 || b.hasScenarios()) {
		sides = []side{{name: "base", title: b.Against, source: b.Against}, sides[0]}
	}
	for i := range sides {
		b.say("Building %s (%s).", sides[i].name, sides[i].title)
		err := b.build(ctx, &sides[i])
		if err == nil && (b.Runs > 0 || b.Overload) {
			err = b.prepare(ctx, &sides[i])
		}
		if err != nil {
			return nil, err
		}
	}
	return sides, nil
}

// compare measures the sides in turns. The order changes in each round, and the working tree runs last, so that its
// last folder remains for the payment archives.
func (b *benchmark) compare(ctx context.Context, sides []side, report *Report) error {
	count, tree := len(sides), len(sides)-1
	controls, samples := make([]Sample, count), make([][]Sample, count)
	for i := range sides {
		b.say("Running %s without payments.", sides[i].name)
		var err error
		if controls[i], err = b.measureRun(ctx, sides[i], false); err != nil {
			return err
		}
	}
	fixed, err := b.movePayments(ctx, sides[tree])
	if err != nil {
		return err
	}
	for turn := range count * b.Runs {
		i := (turn + b.Runs - 1 - turn/count) % count
		b.say("Run %d of %d: %s.", turn/count+1, b.Runs, sides[i].name)
		s, failed := b.measureRun(ctx, sides[i], true)
		if failed != nil {
			return failed
		}
		s.Upkeep = s.Upkeep.perPayment(controls[i].Upkeep, s.Payments)
		b.say("  For each of %d payments: %.2f CPU-ms afterward, %.0f bytes of state, %.0f bytes of archives.",
			s.Payments, s.Upkeep.CPU, s.Upkeep.State, s.Upkeep.Evidence)
		samples[i] = append(samples[i], s)
	}
	report.addSamples(b.Against, samples[0], samples[tree])
	b.say("Moving the last run's payments to payment archives.")
	moved, err := b.movePayments(ctx, sides[tree])
	if err == nil {
		report.Units.Moved = moved.perPayment(fixed, samples[tree][b.Runs-1].Payments)
	}
	return err
}

// makeFolder lets a side create its data folder, and configures it.
func (b *benchmark) makeFolder(ctx context.Context, s side, more topology.Settings) error {
	err := errors.Join(os.RemoveAll(b.dataDir()),
		runCommand(ctx, s.program, "make", b.dataDir(), strconv.Itoa(b.BasePort), strconv.Itoa(b.Accounts)))
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return b.configureFolder(s, more)
}

// configureFolder adds the platforms, the benchmark's settings and more.
func (b *benchmark) configureFolder(s side, more topology.Settings) error {
	settings := topology.Settings{"evidence": topology.Settings{"archive_messages": archiveMessages}}
	if s.production {
		settings = topology.Settings{
			"evidence": topology.Settings{"archive_messages": archiveMessagesLong}, "tuning": config.Default().Tuning,
		}
	}
	maps.Copy(settings, more)
	layout := topology.Layout{Dir: b.dataDir()}
	return errors.Join(
		topology.AddTwoPlatforms(layout, b.plan(), time.Now()),
		topology.EditConfigs(layout, b.plan(), func(topology.Node) topology.Settings { return settings }),
		topology.NewSession(b.plan(), func(string) int { return 0 }).Write(layout.Session()),
	)
}

// prepare makes a side's seed folder.
func (b *benchmark) prepare(ctx context.Context, s *side) error {
	b.say("Creating the grants of %s.", s.name)
	if err := b.makeFolder(ctx, *s, nil); err != nil {
		return err
	}
	s.seed = s.program + "-seed"
	err := b.use(ctx, *s, 0, func(f *federation) error {
		_, err := load.RunSeries(ctx, f.load, nil)
		return err
	})
	return errors.Join(err, os.Rename(b.dataDir(), s.seed))
}

// useSeed is use on a fresh copy of a side's seed folder.
func (b *benchmark) useSeed(ctx context.Context, s side, work func(*federation) error) error {
	if err := errors.Join(os.RemoveAll(b.dataDir()), runCommand(ctx, "cp", "-Rp", s.seed, b.dataDir())); err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return b.use(ctx, s, 0, work)
}

// profileFile returns the file for the CPU profile of a load, or "" if no profiles are saved.
func (b *benchmark) profileFile(s side, name string) string {
	if b.Profiles == "" {
		return ""
	}
	return filepath.Join(b.Profiles, s.name+"-"+name+".pprof")
}

// busyLoad is a load of clients that each make one payment after another.
func (b *benchmark) busyLoad(name string, clients int) load.Load {
	return load.Load{Name: name, Clients: min(clients, b.ClientsMax), WarmUp: min(warmUp, b.Window), Window: b.Window}
}

// loneLoad measures the latency of one client.
func (b *benchmark) loneLoad() load.Load {
	return load.Load{Name: "alone", Clients: 1, WarmUp: min(warmUp, b.Window) / 2, Window: b.Window / 2}
}

// measureRun runs a side on a copy of its seed. The sample's Upkeep has totals.
func (b *benchmark) measureRun(ctx context.Context, s side, pay bool) (Sample, error) {
	var sample Sample
	err := b.useSeed(ctx, s, func(f *federation) error {
		var err error
		if pay {
			sample, err = b.drive(ctx, s, f)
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
func (b *benchmark) drive(ctx context.Context, s side, f *federation) (Sample, error) {
	f.load.GrantsExist, f.load.Settle = true, true
	some, full := b.busyLoad("usual", clientsSome), b.busyLoad("full", clientsFull)
	some.Profile, full.Profile = b.profileFile(s, "64-clients"), b.profileFile(s, "512-clients")
	reports, err := load.RunSeries(ctx, f.load, []load.Load{b.loneLoad(), some, full})
	if err != nil {
		return Sample{}, err
	}
	return Sample{Alone: reports[0], Some: reports[1], Full: reports[2], Payments: int(reports[2].CountedByClients)}, nil
}

// measureLong drives a long full load with production's memory sizes, and then restarts the federation.
func (b *benchmark) measureLong(ctx context.Context, s side, report *Report) error {
	s.production = true
	if err := b.makeFolder(ctx, s, nil); err != nil {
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
		report.addCost(Row{
			Name:    fmt.Sprintf("start of nine nodes after %d payments, s", long[0].CountedByClients),
			Gateway: time.Since(began).Seconds(),
		})
		return nil
	})
}
