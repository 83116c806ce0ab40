// Command federation runs one side of testnet bench: nine nodes and the broker in one process, with a clock that the
// benchmark can advance. The benchmark compiles this file against each side's source, so it may use only the exported
// API of release 0.2.0.
//
//	federation make DIR PORT ACCOUNTS
//	federation run DIR CLOCK_AHEAD HEAP_LIMIT
//
// A running federation reads lines with a duration, and advances its clock by each. It responds with the number of log
// entries that its nodes have applied. At the end of the input it flushes the states to disk and exits.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/testnet/broker"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// archiveEvery replaces the ten seconds of production, so that archiving keeps pace with a short load.
const archiveEvery = 500 * time.Millisecond

func main() {
	if len(os.Args) != 5 {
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
	run(topology.Layout{Dir: dir}, ahead)
}

func run(layout topology.Layout, start time.Duration) {
	plan, _, err := topology.ReadPlan(layout.Dir)
	must(err)
	var ahead atomic.Int64
	ahead.Store(int64(start))
	clock := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	bus := broker.New(broker.Config{Dir: layout.Broker(), Addr: plan.Brokers()[0], Topics: topology.Topics()})
	stopBroker := background(bus.Run)
	defer stopBroker()
	<-bus.Ready()
	var nodes []*node.Node
	for _, n := range plan.Nodes() {
		c, err := config.Load(layout.Config(n.ID))
		must(err)
		log, err := os.Create(layout.Log(n.ID))
		must(err)
		logger := slog.New(slog.NewJSONHandler(log, nil))
		running, err := node.New(c, node.Deps{Clock: clock, ArchiveEvery: archiveEvery, Logger: logger})
		must(err)
		stop := background(running.Run)
		defer stop()
		nodes = append(nodes, running)
	}
	for _, n := range nodes {
		<-n.Ready()
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		step, err := time.ParseDuration(lines.Text())
		must(err)
		ahead.Add(int64(step))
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
