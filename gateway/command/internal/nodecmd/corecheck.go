package nodecmd

// This file has the command gateway core check, which checks a live core system against the contract and writes a
// report.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/corecheck"
)

type coreCheck struct {
	coreFlags

	People string `default:"core-people.yaml" placeholder:"FILE" help:"File of test persons. --example prints one."`

	Out     string        `default:"core-check" placeholder:"NAME" help:"Write the report to NAME.html and NAME.json."`
	Delay   time.Duration `default:"30s" help:"Longest possible delay of a call. One check waits this long."`
	Example bool          `help:"Print a template for --people, and exit."`
}

// Unanswered calls are repeated for long enough that a core system can be restarted, or a circuit breaker can close.
const (
	checkAttempts = 40
	checkPause    = 500 * time.Millisecond
)

// Run checks the core system and writes the report. The error is ErrRefused if the core system cannot be connected.
func (k *coreCheck) Run(ctx context.Context, p *cli.Program) error {
	if k.Example {
		return p.Print("%s", corecheck.PeopleExample)
	}
	c, err := config.LoadAdapter(k.Config)
	if err != nil {
		return err
	}
	people, err := corecheck.ReadPeople(k.People)
	if errors.Is(err, os.ErrNotExist) {
		return cli.Errorf("%w\n  Create a template with gateway core check --example > %s / 生成测试人员文件的样例", err, k.People)
	}
	if err != nil {
		return err
	}
	system, closer, err := core.Open(ctx, c, core.Deps{
		Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry(), // the report says what went wrong
	})
	if err != nil {
		return err
	}
	for _, need := range people.Needs() { // what the core system must have, before the first call
		p.Warn("- %s\n", strings.Join(p.Err.SayLines(need.EN, need.ZH), "\n  "))
	}
	p.Warn("其中一项需等待 %s / one check waits for %s\n", k.Delay, k.Delay)
	report, err := corecheck.Run(ctx, system, corecheck.Options{
		People: people, Core: c.Adapter.Kind, Clock: p.Now, Delay: k.Delay, Attempts: checkAttempts, Pause: checkPause,
		Progress: func(number, of int, promise corecheck.Text, v corecheck.Verdict) {
			if v != "" {
				p.Warn("%2d/%d %-12s %s\n", number, of, v, p.Err.SayBoth(admin.Words(promise)))
			}
		},
	})
	if err = errors.Join(err, closer.Close()); err != nil {
		return err
	}
	return k.writeReport(p, report)
}

func (k *coreCheck) writeReport(p *cli.Program, report corecheck.Report) error {
	for name, write := range map[string]func(io.Writer) error{
		k.Out + ".html": report.HTML, k.Out + ".json": report.JSON,
	} {
		f, err := os.Create(name)
		if err != nil {
			return err
		}
		if err = errors.Join(write(f), f.Close()); err != nil {
			return err
		}
	}
	for _, broken := range report.Of(corecheck.Broken) {
		said := fmt.Sprintf("✗ %s: %s\n", broken.ID, p.Out.SayBoth(admin.Words(broken.Text)))
		if broken.Seen != nil {
			seen := admin.Words{ZH: p.Out.SayJoined(broken.Seen.ZH), EN: p.Out.SayJoined(broken.Seen.EN)}
			said += fmt.Sprintf("  %s\n", p.Out.SayBoth(seen))
		}
		if err := p.Print("%s", said); err != nil {
			return err
		}
	}
	outcome := report.Outcome()
	lines := strings.Join(p.Out.SayLines(outcome.EN, outcome.ZH), "\n")
	if err := p.Print("%s\n%s.html, %s.json\n", lines, k.Out, k.Out); err != nil {
		return err
	}
	if report.Result == corecheck.Fails || report.Result == corecheck.NotAdmissible {
		return cli.RefuseWith("the core system did not pass the check: see the report", "核心系统未通过检查：请查看报告")
	}
	for _, record := range report.Records {
		if err := p.Print("%s\n", strings.Join(p.Out.SayLines(record.EN, record.ZH), "\n")); err != nil {
			return err
		}
	}
	return nil
}
