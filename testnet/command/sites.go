package command

// This file has the command that measures what the distance between sites costs.

import (
	"context"
	"os"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/chaos"
	"gongji/testnet/load"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// sitesCommand is the command that starts a federation with sites, and measures it with several delays.
type sitesCommand struct {
	Rounds       int           `help:"Number of rounds. Each round measures every delay once." default:"3"`
	Window       time.Duration `help:"Duration of each load." default:"5s"`
	BasePort     int           `help:"First port." default:"19000"`
	LoadAccounts int           `help:"Number of payer accounts." default:"600"`
}

// Run prints the table. It works in a temporary folder, which stays after a failure.
func (c *sitesCommand) Run(ctx context.Context, s outputStreams) error {
	if c.Rounds < 1 || c.Rounds > 9 || c.Window < time.Second || c.Window > time.Minute {
		return usage.Errorf("%w: out of range (超出范围): --rounds 1 to 9, --window 1s to 1m", ErrUsage)
	}
	plan := topology.Plan{BasePort: c.BasePort, LoadAccounts: c.LoadAccounts}
	if err := plan.Validate(); err != nil {
		return usage.Errorf("%w: %w", ErrUsage, err)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "gongji-sites-")
	if err != nil {
		return err
	}
	err = chaos.MeasureSites(ctx, chaos.SiteOptions{
		Runner: runner.Options{Dir: dir, Plan: plan, Progress: s.err, Self: self, Gateway: newGatewayRunner(dir)},
		Rounds: c.Rounds, Window: c.Window,
		Connect: func() (load.Options, func(), error) { return loadOptions(dir, s) },
	}, s.out)
	if err != nil {
		return usage.Errorf("%w\n节点日志见 / the nodes' logs are in %s", err, dir)
	}
	return os.RemoveAll(dir)
}
