package command

// This file has `chaos --faults`, which starts a federation of its own.

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/chaos"
	"gongji/testnet/check"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// drillFlags are the flags of chaos for a federation of its own.
type drillFlags struct {
	Faults []string `help:"Faults on a new federation: all (default if none runs), or ${faults}." placeholder:"NAME"`

	Lasting  time.Duration `help:"Minimum duration of each fault." default:"8s"`
	Page     string        `help:"Also write the report of --faults to this Markdown file." placeholder:"FILE"`
	BasePort int           `help:"First port, with --faults." default:"18000" placeholder:"N"`
	Outside  string        `hidden:"" help:"Internal: marks the process in new namespaces, whose folder is --data."`
}

// lastingMax leaves the load's payments time to end after a fault.
const lastingMax = 30 * time.Second

// wantsDrill reports whether faults are chosen, or no federation is named and none runs in the standard folder.
func (c *chaosCommand) wantsDrill(ctx context.Context) bool {
	if len(c.Faults) > 0 || c.Page != "" {
		return true
	}
	standard, err := filepath.Abs(dataStandard)
	return err == nil && c.Data == standard && !c.Hostile && runner.CheckNotRunning(ctx, c.Data) == nil
}

// runDrill runs the drill in a temporary folder, which stays after a failure.
func (c *chaosCommand) runDrill(ctx context.Context, s outputStreams) error {
	if c.Hostile || c.Lasting < time.Second || c.Lasting > lastingMax {
		return usage.Errorf("%w: --faults 不与 --hostile 同用，--lasting 为 1s 至 %[2]s / --faults cannot be combined with "+
			"--hostile, and --lasting must be 1s to %[2]s", ErrUsage, lastingMax)
	}
	if len(c.Faults) == 0 {
		c.Faults = []string{chaos.AllFaults}
	}
	steps, err := chaos.PlanDrill(c.Seed, c.Faults)
	if err != nil {
		return usage.Errorf("%w: %w", ErrUsage, err)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if c.Outside != "" {
		attached, stop := attachToInput(ctx)
		defer stop()
		return c.reportDrill(attached, s, self, steps)
	}
	if err = chaos.CheckMachine(ctx, steps); err != nil {
		return err
	}
	if c.Data, err = os.MkdirTemp("", "gongji-chaos-"); err != nil {
		return err
	}
	if chaos.NeedsNamespaces(steps) {
		args := append(c.spellCommand(self), "--data", c.Data)
		if c.Report != "" {
			args = append(args, "--report", c.Report)
		}
		err = chaos.RunIsolated(ctx, args, s.out, s.err)
	} else {
		err = c.reportDrill(ctx, s, self, steps)
	}
	if err != nil {
		return usage.Errorf("%w\n节点日志见 / the nodes' logs are in %s", err, c.Data)
	}
	return os.RemoveAll(c.Data)
}

// spellCommand returns the command line that repeats the drill.
func (c *chaosCommand) spellCommand(program string) []string {
	args := []string{
		program, "chaos", "--seed", strconv.FormatUint(c.Seed, 10), "--faults", strings.Join(c.Faults, ","),
		"--lasting", c.Lasting.String(),
	}
	if c.Page != "" {
		args = append(args, "--page", c.Page)
	}
	return args
}

// reportDrill runs the drill in this process. It writes the reports also if a promise was broken.
func (c *chaosCommand) reportDrill(ctx context.Context, s outputStreams, self string, steps []chaos.Step) error {
	report, err := chaos.RunDrill(ctx, chaos.DrillOptions{
		Steps: steps, Lasting: c.Lasting, Outside: c.Outside,
		Runner: runner.Options{
			Dir: c.Data, Plan: topology.Plan{BasePort: c.BasePort}, Progress: s.err, Self: self,
			Gateway: newGatewayRunner(c.Data),
		},
		Books: func(session topology.Session) check.Federation {
			return checkFederation(c.Data, session, auditSource(session))
		},
	})
	if report.Invariants == nil {
		return err
	}
	report.Command = strings.Join(c.spellCommand("go run ./testnet"), " ")
	var page bytes.Buffer
	err = errors.Join(err, report.WritePage(io.MultiWriter(&page, s.out)))
	if c.Page != "" {
		err = errors.Join(err, topology.WriteFile(c.Page, page.Bytes()))
	}
	if c.Report != "" {
		err = errors.Join(err, writeReport(c.Report, report))
	}
	return errors.Join(err, report.Judge())
}

// attachToInput returns a context that ends with standard input, and so with the parent, however that ends.
func attachToInput(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithCancel(ctx)
	go func() { // ends with the process, since a read of standard input cannot be cancelled
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	return ctx, stop
}
