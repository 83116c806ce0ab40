package runner

// This file has what a testnet with --sandbox does beside the ordinary start.

import (
	"context"

	"gongji/adapters"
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
