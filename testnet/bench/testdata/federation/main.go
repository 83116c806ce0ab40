// Command federation runs one side of testnet bench: nine nodes and the broker in one process, with a clock that the
// benchmark can advance. The benchmark compiles this file against each side's source, so it may use only the exported
// API of the newest release.
//
//	federation make DIR PORT ACCOUNTS
//	federation migrate CONNECTION
//	federation run DIR CLOCK_AHEAD HEAP_LIMIT [-core REGION] [-kafka ADDR]
//
// With -core, a region's accounts are in a core system in memory. With -kafka, a real broker replaces the embedded one.
//
// A running federation reads lines with a duration, and advances its clock by each. After "core ", the duration is
// instead the time that each call to the core system takes. The response to a line is the number of log entries that
// the nodes have applied. At the end of the input the program flushes the states to disk and exits.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/postgres"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/testnet/broker"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// archiveEvery replaces the ten seconds of production, so that archiving keeps pace with a short load.
const archiveEvery = 500 * time.Millisecond

func main() {
	if len(os.Args) == 3 && os.Args[1] == "migrate" {
		_, _, err := postgres.Migrate(context.Background(), postgres.Migration{Connection: os.Args[2], Schema: "gongji"})
		must(err)
		return
	}
	if len(os.Args) < 5 {
		must(errors.New("this program is run by testnet bench"))
	}
	dir := os.Args[2]
	if os.Args[1] == "make" {
		must(topology.Make(dir, topology.Plan{BasePort: number(os.Args[3]), LoadAccounts: number(os.Args[4])}, time.Now()))
		return
	}
	ahead, err := time.ParseDuration(os.Args[3])
	must(err)
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(int64(number(os.Args[4])))
	runtime.GOMAXPROCS(runner.CountThreads())
	coreRegion, kafka := flag.String("core", "", ""), flag.String("kafka", "", "")
	must(flag.CommandLine.Parse(os.Args[5:]))
	run(topology.Layout{Dir: dir}, ahead, *coreRegion, *kafka)
}

func run(layout topology.Layout, start time.Duration, coreRegion, kafka string) {
	plan, _, err := topology.ReadPlan(layout.Dir)
	must(err)
	var ahead atomic.Int64
	ahead.Store(int64(start))
	clock := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	core := &slowCore{}
	if coreRegion != "" {
		core.SimCore = openCore(layout, coreRegion, clock)
	}
	if kafka != "" {
		must(broker.CreateTopics(context.Background(), kafka, topology.Topics()))
	} else {
		bus := broker.New(broker.Config{Dir: layout.Broker(), Addr: plan.Brokers()[0], Topics: topology.Topics()})
		stopBroker := background(bus.Run)
		defer stopBroker()
		<-bus.Ready()
	}
	var nodes []*node.Node
	for _, n := range plan.Nodes() {
		c, err := config.Load(layout.Config(n.ID))
		must(err)
		log, err := os.Create(layout.Log(n.ID))
		must(err)
		logger := slog.New(slog.NewJSONHandler(log, nil))
		deps := node.Deps{Clock: clock, ArchiveEvery: archiveEvery, Logger: logger}
		if n.Region == coreRegion {
			deps.Core = core
		}
		running, err := node.New(c, deps)
		must(err)
		stop := background(running.Run)
		defer stop()
		nodes = append(nodes, running)
	}
	for _, n := range nodes {
		<-n.Ready()
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		text, forCore := strings.CutPrefix(lines.Text(), "core ")
		step, err := time.ParseDuration(text)
		must(err)
		if forCore {
			core.delay.Store(int64(step))
		} else {
			ahead.Add(int64(step))
		}
		var applied uint64
		for _, n := range nodes {
			n.Log().AcknowledgeClock() // A node refuses to lead after a jump of its clock.
		}
		for _, n := range nodes {
			applied += n.Log().Status().AppliedIndex
		}
		fmt.Println(applied)
	}
	for _, n := range nodes {
		must(n.Log().Snapshot())
	}
}

// openCore opens the accounts of a region's people in a core system.
func openCore(layout topology.Layout, region string, clock func() time.Time) *adaptertest.SimCore {
	people, err := layout.CorePeople(region)
	must(err)
	core := adaptertest.NewCore(0, clock, adaptertest.Faults{})
	fen := func(yuan string) int64 { return int64(number(strings.Replace(yuan, ".", "", 1))) }
	for _, p := range people {
		core.AddPerson(adapters.Person{IDType: "01", Number: p.IDNumber, Name: p.Name}, adapters.Account{
			Scheme: number(p.Scheme), Status: number(p.Status), Balance: fen(p.Balance),
			Year: adapters.BusinessYear(clock()), Opening: fen(p.YearOpening),
		})
	}
	return core
}

// slowCore delays the calls of a payment. It serves any number of them at the same time.
type slowCore struct {
	*adaptertest.SimCore

	delay atomic.Int64
}

func (s *slowCore) wait() { time.Sleep(time.Duration(s.delay.Load())) }

func (s *slowCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	s.wait()
	return s.SimCore.Person(ctx, p)
}

func (s *slowCore) Hold(ctx context.Context, c adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	s.wait()
	return s.SimCore.Hold(ctx, c, p, amount, floor)
}

func (s *slowCore) Capture(ctx context.Context, c adapters.Call, hold string, amount int64) error {
	s.wait()
	return s.SimCore.Capture(ctx, c, hold, amount)
}

func (s *slowCore) Release(ctx context.Context, c adapters.Call, hold string) error {
	s.wait()
	return s.SimCore.Release(ctx, c, hold)
}

func (s *slowCore) Void(ctx context.Context, c adapters.Call, ref string) error {
	s.wait()
	return s.SimCore.Void(ctx, c, ref)
}

func (s *slowCore) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	s.wait()
	return s.SimCore.Status(ctx, hold)
}

// background runs a component, and returns the function that stops it and waits for it.
func background(run func(context.Context) error) func() {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		must(run(ctx))
		close(done)
	}()
	return func() {
		cancel()
		<-done
	}
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	must(err)
	return n
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "federation:", err)
		os.Exit(1)
	}
}
