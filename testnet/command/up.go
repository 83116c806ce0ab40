package command

// This file has the command that starts the testnet, plays the story and checks the books.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/check"
	"gongji/testnet/device"
	"gongji/testnet/narrate"
	"gongji/testnet/runner"
	"gongji/testnet/sandbox"
	"gongji/testnet/story"
	"gongji/testnet/topology"
)

// upCommand is the command that starts a federation.
type upCommand struct {
	Once         bool   `help:"Exit after the demo scenario and the balance check."`
	Quiet        bool   `help:"Skip the demo scenario."`
	Sandbox      bool   `help:"Offer test bills for each outcome (docs/sandbox.md). No demo. Resets --data."`
	BasePort     int    `help:"First port. Default: 18000." placeholder:"N"`
	Data         string `help:"Data folder to keep between runs. Default: a new .testnet." type:"path" placeholder:"DIR"`
	Kafka        string `help:"Use the Kafka broker at this address instead of the embedded one." placeholder:"ADDR"`
	Processes    bool   `help:"Run each node in its own process."`
	Cores        bool   `help:"Use separate core systems: a database, a Java server and imported accounts."`
	Database     string `help:"Database for --cores: postgres (default), mysql or mariadb." placeholder:"NAME"`
	Report       string `help:"Write a report (JSON) to this file." type:"path" placeholder:"FILE"`
	LoadAccounts int    `help:"Number of payer accounts for testnet load." default:"3000" placeholder:"N"`

	SDF string `help:"Keep the regions' keys in the device of this GM/T 0018 library." type:"path" placeholder:"LIBRARY"`

	Device deviceFlags `embed:""`
}

// deviceFlags are shared by the commands that have --sdf.
type deviceFlags struct {
	SDFConfig string `help:"With --sdf: pin_file and other settings of sdf.yaml." type:"path" placeholder:"FILE"`
}

func (d deviceFlags) options(library string) (device.Options, error) {
	if library == "" && d.SDFConfig != "" {
		return device.Options{}, usage.Errorf("%w: --sdf-config needs --sdf", ErrUsage)
	}
	return device.Options{Library: library, Config: d.SDFConfig}, nil
}

// upReport is the report for --report.
type upReport struct {
	OK           bool                 `json:"ok"`
	ReadySeconds float64              `json:"ready_seconds"`
	Story        *story.Outcome       `json:"story,omitempty"`
	Wallet       *story.WalletOutcome `json:"wallet,omitempty"`
	Invariants   map[string]string    `json:"invariants"`
	Error        string               `json:"error,omitempty"`
}

// Run starts the federation, plays the story, checks the books, and keeps the federation until ctx ends.
func (u *upCommand) Run(ctx context.Context, s outputStreams) error {
	sdf, err := u.Device.options(u.SDF)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	dir := u.Data
	if dir == "" {
		dir = dataStandard
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	federation := runner.New(runner.Options{
		Dir: dir, Continue: u.Data != "", Processes: u.Processes, Progress: s.err, Self: self,
		Plan: topology.Plan{
			BasePort: u.BasePort, Kafka: u.Kafka, LoadAccounts: u.LoadAccounts, Cores: u.Cores, Sandbox: u.Sandbox,
			Platform: !u.Sandbox, Database: u.Database,
		},
		Gateway: newGatewayRunner(dir), Device: sdf,
	})
	running, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	began := time.Now()
	go func() { ended <- federation.Run(running) }() // every way out below waits for its end
	select {
	case end := <-ended:
		return end
	case <-federation.Ready():
	}
	// The story is cut off when the federation ends, since nobody would answer any more.
	playing, cut := context.WithCancelCause(running)
	defer cut(nil)
	report := upReport{ReadySeconds: time.Since(began).Seconds()}
	told := make(chan error, 1)
	go func() { told <- u.playAndServe(playing, s, federation, dir, &report) }()
	select {
	case err = <-told:
	case end := <-ended:
		cut(end)
		return errors.Join(end, dropErrorAfterInterrupt(ctx, <-told))
	}
	stop()
	return errors.Join(dropErrorAfterInterrupt(ctx, err), <-ended)
}

// playAndServe plays the demo scenario. Without --once, it then serves the demo page until ctx ends.
func (u *upCommand) playAndServe(
	ctx context.Context, s outputStreams, federation *runner.Federation, dir string, report *upReport,
) error {
	// A restored region takes no payments, and its records differ until its operators have recovered them.
	recovering := federation.StartedInRecovery() && !u.Once
	if !recovering {
		if err := u.playAndReport(ctx, s, dir, report); err != nil {
			return err
		}
	}
	announce := func() error {
		session, err := topology.ReadSession(dir)
		if err == nil {
			_, err = fmt.Fprintf(s.out, "\nsession: %s\n", topology.Layout{Dir: dir}.Session())
		}
		if err != nil || u.Once || u.Quiet || recovering {
			return err
		}
		return u.printClosingBlock(s.out, session, report.Story)
	}
	if u.Once {
		return announce()
	}
	return serveDemo(ctx, federation, dir, announce)
}

// dropErrorAfterInterrupt drops the error if the user has interrupted the program.
func dropErrorAfterInterrupt(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return err
	}
	return nil
}

// playAndReport plays the story, checks the books, and writes the report.
func (u *upCommand) playAndReport(ctx context.Context, s outputStreams, dir string, report *upReport) error {
	session, err := topology.ReadSession(dir)
	if err != nil {
		return err
	}
	failed := u.playAndCheck(ctx, s, session, dir, report)
	if failed != nil {
		report.Error = failed.Error()
	}
	report.OK = failed == nil
	if u.Report != "" && ctx.Err() == nil {
		failed = errors.Join(failed, writeReport(u.Report, report))
	}
	return failed
}

// playAndCheck plays the story, shows its evidence, and checks the books. A sandbox prints its bills instead.
func (u *upCommand) playAndCheck(
	ctx context.Context, s outputStreams, session topology.Session, dir string, report *upReport,
) error {
	if u.Sandbox {
		return sandbox.Print(s.out, session)
	}
	if !u.Quiet {
		if err := playStory(ctx, s, session, dir, report); err != nil {
			return err
		}
	}
	checked, err := checkSession(ctx, dir, session)
	if err != nil {
		return err
	}
	report.Invariants = checked.Texts()
	if !u.Quiet || !checked.OK() {
		if err := checked.Print(s.out); err != nil {
			return err
		}
	}
	if !checked.OK() {
		return ErrBooks
	}
	return nil
}

// playStory plays the story, shows its evidence, and introduces the invariants.
func playStory(ctx context.Context, s outputStreams, session topology.Session, dir string, report *upReport) error {
	now := clockOf(dir)
	journal, err := check.OpenJournalWithClock(topology.Layout{Dir: dir}.Journal(), now)
	if err != nil {
		return err
	}
	defer journal.Close()
	regions, apps := story.Regions{}, map[string]story.WalletAPI{}
	for code, c := range regionClients(session) {
		apps[code] = journal.Record(code, c)
		regions[code] = apps[code]
	}
	if report.Wallet, err = story.PlayWallet(ctx, apps, s.out, now()); err != nil {
		return err
	}
	told, err := story.Play(ctx, regions, s.out, now())
	report.Story = &told
	if err != nil {
		return err
	}
	if err = showEvidence(ctx, s.out, session, dir, &told); err != nil {
		return err
	}
	if err = narrate.Line(s.out, "\n── Checking the records of all three regions 对账"); err != nil {
		return err
	}
	return check.PrintMeanings(s.out)
}

// checkSession checks a running federation.
func checkSession(ctx context.Context, dir string, session topology.Session) (*check.Report, error) {
	source := auditSource(session)
	defer source.Close()
	return check.UntilQuiet(ctx, checkFederation(dir, session, source))
}

func writeReport(path string, v any) error {
	raw, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return topology.WriteFile(path, append(raw, '\n'))
}
