// Package bench compares the gateway's performance with a baseline program, the skeleton. The skeleton has the same
// data path (Raft, Kafka, SM2 and SM4) but no rules, evidence or audit log. The two programs run alternately, each
// alone and from an empty directory, so that their ratio is meaningful on a machine whose speed varies.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"gongji/testnet/load"
)

// Options says what is measured.
type Options struct {
	Self     string // this program, which runs the federation
	Skeleton string // folder of the skeleton's source
	BasePort int
	Accounts int           // of payers
	Runs     int           // of each side; the table has their medians
	Window   time.Duration // of one load
	Long     time.Duration // of a full load on the gateway at the end; 0: none
	// Connect gives the options of a load on the federation in a folder, and what closes its connections.
	Connect  func(dir string) (load.Options, func(), error)
	Progress io.Writer
}

// The loads of one run, in their order.
const (
	loadAlone = iota
	loadPaced
	loadFew
	loadFull
	loadHot // the skeleton has no accounts
)

const warmUp = 2 * time.Second

func listLoads(window time.Duration) []load.Load {
	loads := []load.Load{
		loadAlone: {Name: "alone", Clients: 1},
		loadPaced: {Name: "paced", Clients: 100, Rate: 100},
		loadFew:   {Name: "few", Clients: 16},
		loadFull:  {Name: "full", Clients: 1024},
		loadHot:   {Name: "hot account", Clients: 1024, Hot: true},
	}
	for i := range loads {
		loads[i].WarmUp, loads[i].Window = min(warmUp, window), window
	}
	return loads
}

// Run builds the skeleton and measures both sides. A goal that is missed is no error; books that do not agree are.
func Run(ctx context.Context, o Options) (Report, error) {
	dir, err := os.MkdirTemp("", "gongji-bench-")
	if err != nil {
		return Report{}, fmt.Errorf("bench: %w", err)
	}
	b := benchmark{o, dir}
	report, err := b.measureAll(ctx)
	return report, errors.Join(err, os.RemoveAll(dir))
}

// benchmark is one that is under way, with the folder of its programs and data.
type benchmark struct {
	Options

	dir string
}

func (b *benchmark) dataDir() string { return filepath.Join(b.dir, "data") }

func (b *benchmark) measureAll(ctx context.Context) (Report, error) {
	if err := b.buildSkeleton(ctx); err != nil {
		return Report{}, err
	}
	loads := listLoads(b.Window)
	skeleton, gateway := make([][]load.Report, b.Runs), make([][]load.Report, b.Runs)
	for i := range b.Runs {
		_, err := fmt.Fprintf(b.Progress, "Run %d of %d.\n", i+1, b.Runs)
		if err == nil {
			skeleton[i], err = b.retrySkeleton(ctx, loads[:loadHot])
		}
		if err == nil {
			gateway[i], err = b.measureRun(ctx, loads)
		}
		if err != nil {
			return Report{}, err
		}
	}
	report := Compare(skeleton, gateway)
	if b.Long == 0 {
		return report, nil
	}
	err := b.measureWear(ctx, &report)
	return report, err
}

// measureRun measures the loads in their order. The hot account gets a federation of its own, which 16 clients have
// used before: behind the full load it would pay for the archives and merges that this has left.
func (b *benchmark) measureRun(ctx context.Context, loads []load.Load) ([]load.Report, error) {
	first, err := b.measureGateway(ctx, loads[:loadHot])
	if err != nil {
		return nil, err
	}
	second, err := b.measureGateway(ctx, []load.Load{loads[loadFew], loads[loadHot]})
	slices.Reverse(second) // the payments before it are counted too
	return append(first, second...), err
}

// measureGateway measures loads on a new federation.
func (b *benchmark) measureGateway(ctx context.Context, loads []load.Load) ([]load.Report, error) {
	if err := os.RemoveAll(b.dataDir()); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	federation, err := b.startFederation(ctx, "session:")
	if err != nil {
		return nil, err
	}
	defer federation.stop()
	o, done, err := b.Connect(b.dataDir())
	if err != nil {
		return nil, err
	}
	defer done()
	o.Tolerant = true // an overloaded region declines; the table says how often
	return load.RunSeries(ctx, o, loads)
}

func (b *benchmark) startFederation(ctx context.Context, ready string) (*server, error) {
	return startServer(ctx, ready, b.Self, "--quiet", "--data", b.dataDir(), "--base-port", strconv.Itoa(b.BasePort),
		"--load-accounts", strconv.Itoa(b.Accounts))
}

// measureWear drives a long full load, and then starts the federation again on what that has left.
func (b *benchmark) measureWear(ctx context.Context, report *Report) error {
	long, err := b.measureGateway(ctx, listLoads(b.Long)[loadFull:loadHot])
	if len(long) == 0 {
		return err
	}
	if report.AddWear(&long[0]); err != nil {
		return err
	}
	began := time.Now()
	federation, err := b.startFederation(ctx, "All regions are connected to each other")
	if err != nil {
		return err
	}
	defer federation.stop()
	report.addStart(time.Since(began), long[0].Payments)
	return nil
}
