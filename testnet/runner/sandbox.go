package runner

// This file has what a testnet with --sandbox does beside the ordinary start.

import (
	"context"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/gateway/node"
	"gongji/testnet/sandbox"
	"gongji/testnet/topology"
)

// morePeople are those whom the plan has beside the ordinary ones.
func (f *Federation) morePeople() []topology.Person {
	if !f.plan.Sandbox {
		return nil
	}
	return append(sandbox.People(), sandbox.WalletPeople()...)
}

func (f *Federation) openSandbox() error {
	if !f.plan.Sandbox {
		return nil
	}
	f.network = sandbox.NewNetwork()
	people, err := topology.Layout{Dir: f.o.Dir}.CorePeople(sandbox.CoreRegion)
	if err == nil {
		f.sandbox, err = sandbox.NewWithClock(people, f.Now)
	}
	return err
}

// coreOf is the core system that replaces the one in a node's configuration, or nil.
func (f *Federation) coreOf(n topology.Node) adapters.Core {
	if f.sandbox == nil || n.Region != sandbox.CoreRegion {
		return nil
	}
	return f.sandbox
}

func (f *Federation) prepareSandbox(ctx context.Context) error {
	if f.sandbox == nil {
		return nil
	}
	return f.sandbox.Prepare(ctx, f.plan.Nodes())
}

// SandboxNetwork returns the network of a sandbox, or nil. The federation must be ready.
func (f *Federation) SandboxNetwork() *sandbox.Network { return f.network }

// hasProxy reports whether the sandbox's proxy takes the node's API address.
func (f *Federation) hasProxy(n topology.Node) bool {
	return f.network != nil && n.Region == sandbox.VisitRegion
}

// runBehindProxy returns a function that runs a node and its proxy. They stop together, so that the address of a
// stopped node refuses connections.
//
// It is not a method, because every importer would then compile the generic types of node.Node again.
func runBehindProxy(network *sandbox.Network, n topology.Node) func(*node.Node, context.Context) error {
	return func(inner *node.Node, ctx context.Context) error {
		group, ctx := errgroup.WithContext(ctx)
		group.Go(func() error { return network.RunProxy(ctx, n) })
		group.Go(func() error { return inner.Run(ctx) })
		return group.Wait()
	}
}
