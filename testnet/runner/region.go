package runner

// This file runs a single region, for a benchmark that plays the other members itself.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"gongji/testnet/broker"
	"gongji/testnet/topology"
)

// RunRegion is like Run, but it uses a folder that is already made and starts only one region. Each node has its own
// process, and the embedded broker has the given topics. Ready is never closed. It calls started as soon as the broker
// listens.
func (f *Federation) RunRegion(ctx context.Context, code string, topics []string, started func()) error {
	f.plan = f.o.Plan
	if err := freePorts(ctx, f.plan); err != nil {
		return err
	}
	b := broker.New(broker.Config{Dir: topology.Layout{Dir: f.o.Dir}.Broker(), Addr: f.plan.Brokers()[0], Topics: topics})
	outer, stopBroker := context.WithCancel(context.WithoutCancel(ctx)) // the broker stops after the nodes
	defer stopBroker()
	ended := make(chan error, 1)
	go func() { ended <- b.Run(outer) }()
	select {
	case err := <-ended:
		return fmt.Errorf("runner: start the broker: %w", err)
	case <-b.Ready():
		started()
	}
	nodes, ctx := errgroup.WithContext(ctx)
	for _, n := range slices.DeleteFunc(f.plan.Nodes(), func(n topology.Node) bool { return n.Region != code }) {
		nodes.Go(func() error { return f.supervise(ctx, n) })
	}
	err := nodes.Wait()
	stopBroker()
	return errors.Join(err, <-ended)
}
