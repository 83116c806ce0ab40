package command

// This file has the command that measures the gateway against a release, with many peers, or with many grants.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/bench"
	"gongji/testnet/internal/large"
	"gongji/testnet/load"
	"gongji/testnet/scale"
	"gongji/testnet/topology"
)

// These repeat the defaults of the flags.
const defaultAgainst, defaultRuns, defaultAccounts = "0.6.0", 3, 3000

// defaultRevision is that of defaultAgainst.
const defaultRevision = "342a1137"

// benchCommand is the command that starts both sides itself and compares them.
type benchCommand struct {
	Against string `help:"Git revision or folder to compare with. Empty: none." default:"0.6.0" placeholder:"REV|DIR"`

	Runs         int           `help:"Number of runs of each side, alternating. 0: no comparison of costs." default:"3"`
	Window       time.Duration `help:"Duration of each load." default:"8s"`
	Long         time.Duration `help:"Duration of a last full load. With --grants: maximum wait for wallets." default:"0"`
	BasePort     int           `help:"First port." default:"19000"`
	LoadAccounts int           `help:"Number of payer accounts." default:"3000"`
	Report       string        `help:"Write the JSON to this file instead of printing it." type:"path" placeholder:"FILE"`

	Overload bool          `help:"Offer each side two and five times its capacity."`
	Season   bool          `help:"Run a premium season with a slow core system on each side."`
	Delay    time.Duration `help:"Count the round trips to Kafka, by adding this time to each. 0: none." default:"0"`
	Kafka    string        `help:"With --delay: use the unused Kafka broker at this loopback address." placeholder:"ADDR"`

	SDF string `help:"Compare the device of this GM/T 0018 library with key files." type:"path" placeholder:"LIBRARY"`

	Device deviceFlags `embed:""`

	Profiles string `help:"Save CPU profiles here. With --peers: those of the idle leader." type:"path" placeholder:"DIR"`

	ClientsMax int `hidden:"" help:"Limit the clients of each load, for tests on a busy machine." default:"512"`

	Silence time.Duration `hidden:"" help:"Duration of the silence with --delay, for tests." default:"35s"`

	Peers int           `help:"Measure one region with N light peers, instead of comparing." placeholder:"N"`
	Phase time.Duration `help:"With --peers or --grants: duration of each load or watched job." default:"20s"`

	Grants int    `help:"Measure a region with N grants (a multiple of 1000). Needs PostgreSQL." placeholder:"N"`
	Data   string `help:"With --grants: keep the built state here, and reuse it." type:"path" placeholder:"DIR"`
}

// Run prints the table and its JSON, also what there is of them after a failure.
func (b *benchCommand) Run(ctx context.Context, s outputStreams) error {
	if err := cmp.Or(b.checkLargeFlags(), b.checkFlags()); err != nil {
		return err
	}
	sdf, err := b.Device.options(b.SDF)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err = b.prepareOutput(); err != nil {
		return err
	}
	if b.Grants != 0 {
		return b.runLarge(ctx, s)
	}
	if b.Peers != 0 {
		return b.runWithPeers(ctx, s, self)
	}
	if b.Against == defaultAgainst {
		b.Against = defaultRevision
	}
	report, err := bench.Run(ctx, bench.Options{
		Against: b.Against, BasePort: b.BasePort, Accounts: b.LoadAccounts, Runs: b.Runs, Window: b.Window,
		Long: b.Long, ClientsMax: max(b.ClientsMax, 1), Progress: s.err, Overload: b.Overload, Season: b.Season,
		Delay: b.Delay, Silence: b.Silence, Kafka: b.Kafka, Profiles: b.Profiles, Device: sdf,
		Connect: func(dir string) (load.Options, func(), error) { return loadOptions(dir, s) },
	})
	if len(report.Deployments)+len(report.Rows)+len(report.Sides) == 0 {
		return err
	}
	return errors.Join(err, report.Print(s.out), b.writeJSON(s.out, report))
}

// prepareOutput finds a wrong path before a run, which can take hours.
func (b *benchCommand) prepareOutput() error {
	if _, err := os.Stat(topology.Layout{Dir: b.Data}.State()); b.Data != "" && err == nil {
		return usage.Errorf("%w: --data names the folder of a testnet: choose a new folder", ErrUsage)
	}
	if info, err := os.Stat(b.Report); err == nil && !info.Mode().IsRegular() {
		return usage.Errorf("%w: --report needs the name of a regular file", ErrUsage)
	}
	reports, _ := filepath.Split(b.Report) // The flag's type has made the path absolute.
	for _, dir := range []string{reports, b.Data, b.Profiles} {
		if dir == "" {
			continue
		}
		failed := os.MkdirAll(dir, 0o700)
		probe, err := os.MkdirTemp(dir, "")
		if err = cmp.Or(failed, err, os.Remove(probe)); err != nil {
			return usage.Errorf("%w: --report, --data and --profiles need a folder that can be written: %w", ErrUsage, err)
		}
	}
	return nil
}

func (b *benchCommand) hasOtherSide() bool { return b.Against != defaultAgainst }

func (b *benchCommand) hasScenario() bool {
	return b.Long != 0 || b.Overload || b.Season || b.Delay != 0
}

func (b *benchCommand) checkFlags() error {
	scenario := b.hasScenario()
	for _, flag := range []struct {
		wrong  bool
		bounds string
	}{
		{b.Runs < 0 || b.Runs > 99, "--runs 0..99"},
		{b.Window < time.Second || b.Window > time.Minute, "--window 1s..1m"},
		{b.Long != 0 && (b.Long < 2*time.Minute || b.Long > time.Hour), "--long 0, 2m..1h"},
		{b.Delay != 0 && (b.Delay < time.Millisecond || b.Delay > 200*time.Millisecond), "--delay 0, 1ms..200ms"},
	} {
		if flag.wrong {
			return usage.Errorf("%w: out of range (超出范围): %s", ErrUsage, flag.bounds)
		}
	}
	switch {
	case b.SDF != "" && (scenario || b.Peers != 0 || b.hasOtherSide()):
		return usage.Errorf("%w: --sdf cannot be combined with --against, --peers, --long or a scenario", ErrUsage)
	case b.Runs == 0 && !scenario:
		return usage.Errorf("%w: --runs 0 needs --long, --overload, --season or --delay", ErrUsage)
	case b.Peers != 0 && (b.Overload || b.Season || b.Delay != 0):
		return usage.Errorf("%w: --peers cannot be combined with --overload, --season or --delay", ErrUsage)
	}
	if broker, _ := netip.ParseAddrPort(b.Kafka); b.Kafka != "" && (b.Delay == 0 || !broker.Addr().IsLoopback()) {
		return usage.Errorf("%w: --kafka needs --delay, and a loopback address such as 127.0.0.1:9092", ErrUsage)
	}
	if err := (topology.Plan{BasePort: b.BasePort, LoadAccounts: b.LoadAccounts}).Validate(); err != nil {
		return usage.Errorf("%w: %w", ErrUsage, err)
	}
	return nil
}

func (b *benchCommand) runWithPeers(ctx context.Context, s outputStreams, self string) error {
	if b.Peers < 1 || b.Peers > topology.WidePeersMax || b.Phase < time.Second || b.Phase > 5*time.Minute {
		return usage.Errorf("%w: out of range (超出范围): --peers 1 to %d, --phase 1s to 5m", ErrUsage, topology.WidePeersMax)
	}
	report, err := scale.Run(ctx, scale.Options{
		Self: self, BasePort: b.BasePort, Peers: b.Peers, Phase: b.Phase, Profiles: b.Profiles,
		Progress: s.err,
	})
	if err != nil {
		return err
	}
	return errors.Join(report.Print(s.out), b.writeJSON(s.out, report))
}

func (b *benchCommand) checkLargeFlags() error {
	switch {
	case b.Grants == 0 && b.Data != "":
		return usage.Errorf("%w: --data needs --grants", ErrUsage)
	case b.Grants == 0:
	case b.Grants < 0 || b.Grants > large.GrantsMax || b.Grants%large.GrantsStep != 0:
		return usage.Errorf("%w: --grants must be a multiple of %d, up to %d", ErrUsage, large.GrantsStep, large.GrantsMax)
	case b.Phase < time.Second || b.Phase > 3*time.Minute: // Later, the leader would close the day before the benchmark.
		return usage.Errorf("%w: out of range (超出范围): %s", ErrUsage, "--phase 1s..3m")
	case b.Peers != 0 || b.SDF != "" || b.Overload || b.Season || b.Delay != 0:
		return usage.Errorf("%w: --grants cannot be combined with --peers, --sdf or another scenario", ErrUsage)
	case b.Runs != 1 && b.Runs != defaultRuns || b.LoadAccounts != defaultAccounts:
		return usage.Errorf("%w: --grants runs once with its own accounts: omit --runs and --load-accounts", ErrUsage)
	case runtime.GOOS != "linux":
		return usage.Errorf("%w: --grants needs Linux", ErrUsage)
	}
	return nil
}

func (b *benchCommand) runLarge(ctx context.Context, s outputStreams) error {
	if !b.hasOtherSide() { // A second side doubles a run of hours, so the user must ask for it.
		b.Against = ""
	}
	report, err := large.Run(ctx, large.Options{
		Grants: b.Grants, Against: b.Against, Data: b.Data, Profiles: b.Profiles, BasePort: b.BasePort,
		ClientsMax: max(b.ClientsMax, 1), Window: b.Window, Phase: b.Phase, Long: b.Long, Progress: s.err,
	})
	if len(report.Rows) == 0 {
		return err
	}
	return errors.Join(err, report.Print(s.out), b.writeJSON(s.out, report))
}

func (b *benchCommand) writeJSON(w io.Writer, report any) error {
	if b.Report != "" {
		return writeReport(b.Report, report)
	}
	return json.NewEncoder(w).Encode(report)
}
