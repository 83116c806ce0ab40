package command

// This file makes what the commands need from session.json: clients, and the source of the books.

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/check"
	"gongji/testnet/cores"
	"gongji/testnet/internal/programs"
	"gongji/testnet/topology"
)

// regionClients makes an unsigned client for each region.
func regionClients(session topology.Session) map[string]*client.Client {
	return regionClientsWith(session, client.Options{})
}

// regionClientsWith ignores the errors of its clients, because the addresses of a session are always valid.
func regionClientsWith(session topology.Session, o client.Options) map[string]*client.Client {
	out := map[string]*client.Client{}
	for _, r := range session.Regions {
		o.Nodes = nil
		for _, n := range r.Nodes {
			o.Nodes = append(o.Nodes, n.API)
		}
		c, err := client.New(o)
		if err == nil {
			out[r.Code] = c
		}
	}
	return out
}

func checkRegions(session topology.Session) []check.Region {
	var out []check.Region
	for _, r := range session.Regions {
		region := check.Region{Code: r.Code}
		for _, n := range r.Nodes {
			region.Nodes = append(region.Nodes, n.ID)
		}
		out = append(out, region)
	}
	return out
}

// newGatewayRunner returns a function that runs the gateway's own command line, as an operator would. If the program
// has to be built, that happens at the first call, into the data folder dir.
func newGatewayRunner(dir string) func(ctx context.Context, args ...string) error {
	program := ""
	return func(ctx context.Context, args ...string) error {
		var err error
		if program == "" {
			if program, err = programs.Find(ctx, "gongji/gateway", dir); err != nil {
				return err
			}
		}
		command := exec.CommandContext(ctx, program, args...) //nolint:gosec // The testnet chooses the arguments.
		command.Env = []string{}                              // The user's profiles must not apply.
		if said, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("testnet: gateway %s: %w: %s", strings.Join(args[:2], " "), err, said)
		}
		return nil
	}
}

func auditSource(session topology.Session) *check.HTTP {
	admin := map[string]string{}
	for _, r := range session.Regions {
		for _, n := range r.Nodes {
			admin[n.ID] = n.Admin
		}
	}
	return check.NewHTTP(checkRegions(session), admin)
}

// clockOf returns the clock of the running testnet in dir. It follows an advance.
func clockOf(dir string) func() time.Time {
	return func() time.Time {
		clock, _ := topology.ReadClock(dir) // the testnet does not start with a corrupted file
		return clock.Now()
	}
}

// checkFederation describes the federation in dir for the check.
func checkFederation(dir string, session topology.Session, s check.Source) check.Federation {
	layout := topology.Layout{Dir: dir}
	f := check.Federation{
		Regions: checkRegions(session), Source: s, Now: clockOf(dir), Started: session.Started, Journal: layout.Journal(),
		Cores: map[string]func(context.Context) (*check.CoreBook, error){},
	}
	if written, err := os.Stat(layout.Session()); err == nil && f.Started.IsZero() { // No testnet has started the nodes.
		f.Started = written.ModTime()
	}
	for _, c := range session.Cores {
		f.Cores[c.Region] = func(ctx context.Context) (*check.CoreBook, error) { return cores.ReadBook(ctx, c) }
	}
	return f
}
