package command

// This file has the commands for the hostile member: `chaos --hostile`, and the member's own process.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/chaos"
	"gongji/testnet/hostile"
	"gongji/testnet/topology"
)

// floodMax bounds a flood, in records a second: with more the broker would be measured, and not the regions.
const floodMax = 10_000

// runHostile runs the attacks of the fourth member. It writes the report also after a failure.
func (c *chaosCommand) runHostile(ctx context.Context, s outputStreams) error {
	unknown := slices.ContainsFunc(c.Kinds, func(k string) bool { return !slices.Contains(hostile.FloodKinds(), k) })
	if c.Flood < 1 || c.Flood > floodMax || c.Clients < 1 || unknown {
		return usage.Errorf("%w: --flood must be 1 to %d, --clients must be 1 or more, and --kinds must be chosen from %s",
			ErrUsage, floodMax,
			strings.Join(hostile.FloodKinds(), ", "))
	}
	session, err := topology.ReadSession(c.Data)
	if err != nil {
		return err
	}
	if clock, _ := topology.ReadClock(c.Data); clock.Ahead > 0 { // loadOptions reports a corrupted file
		return usage.Errorf("--hostile needs a testnet whose clock was not advanced; start one with a new --data folder")
	}
	for _, r := range session.Regions {
		for _, n := range r.Nodes {
			if n.PID == 0 {
				return chaos.ErrProcesses
			}
		}
	}
	o, done, err := loadOptions(c.Data, s)
	if err != nil {
		return err
	}
	defer done()
	o.Clients = c.Clients
	report, failed := chaos.RunHostile(ctx, chaos.HostileOptions{
		Data: c.Data, Duration: c.Duration, Flood: c.Flood, Kinds: c.Kinds, Load: o, Session: session, Progress: s.err,
		Start: func() (hostile.Attacker, func() (time.Duration, error), error) { return c.startFourth(ctx, s) },
	})
	if len(report.Attacks) > 0 {
		failed = errors.Join(failed, report.Print(s.out))
	}
	if c.Report != "" && len(report.Attacks) > 0 {
		failed = errors.Join(failed, writeReport(c.Report, report))
	}
	return failed
}

// startFourth starts the fourth member in its own process.
func (c *chaosCommand) startFourth(ctx context.Context, s outputStreams) (hostile.Attacker,
	func() (time.Duration, error), error,
) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.CommandContext(ctx, self, "fourth", "--data", c.Data) //nolint:gosec // this program
	cmd.Stderr = s.err
	p, err := hostile.Start(cmd)
	if err != nil {
		return nil, nil, err
	}
	_, err = fmt.Fprintf(s.err, "The fourth member is process %d.\n", p.PID())
	return p, p.Close, err
}

// fourthCommand is the command of the fourth member's process.
type fourthCommand struct{ dataFolder }

// Run follows the orders on standard input until it ends.
func (f *fourthCommand) Run(ctx context.Context, s outputStreams) error {
	session, err := topology.ReadSession(f.Data)
	if err != nil {
		return err
	}
	return hostile.Serve(ctx, f.Data, session.Kafka, os.Stdin, s.out)
}
