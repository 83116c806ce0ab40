package command

// This file has the command that measures the gateway against its skeleton.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"gongji/testnet/bench"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

// benchCommand is the command that starts both sides itself and compares them.
type benchCommand struct {
	Against string `help:"Source folder of the skeleton." default:"testnet/bench/testdata/skeleton" placeholder:"DIR"`

	Runs         int           `help:"Number of runs of each side, alternating." default:"3"`
	Window       time.Duration `help:"Duration of each load." default:"8s"`
	Long         time.Duration `help:"Duration of the last full load (1 GB of disk per minute). 0: skip it." default:"10m"`
	BasePort     int           `help:"First port." default:"19000"`
	LoadAccounts int           `help:"Number of payer accounts." default:"3000"`
	Report       string        `help:"Write the JSON to this file instead of printing it." type:"path" placeholder:"FILE"`
}

// Run prints the table and its JSON, also what there is of them after a failure.
func (b *benchCommand) Run(ctx context.Context, s outputStreams) error {
	if b.Runs < 1 || b.Runs > 99 || b.Window < time.Second || b.Window > time.Minute ||
		b.Long != 0 && (b.Long < 2*time.Minute || b.Long > time.Hour) {
		return fmt.Errorf("%w: out of range (超出范围): --runs 1 to 99, --window 1s to 1m, --long 0 or 2m to 1h", ErrUsage)
	}
	if err := (topology.Plan{BasePort: b.BasePort, LoadAccounts: b.LoadAccounts}).Validate(); err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	report, err := bench.Run(ctx, bench.Options{
		Self: self, Skeleton: b.Against, BasePort: b.BasePort, Accounts: b.LoadAccounts, Runs: b.Runs, Window: b.Window,
		Long: b.Long, Progress: s.err,
		Connect: func(dir string) (load.Options, func(), error) { return loadOptions(dir, s) },
	})
	if len(report.Rows) == 0 {
		return err
	}
	if err = errors.Join(err, report.Print(s.out)); b.Report != "" {
		return errors.Join(err, writeReport(b.Report, report))
	}
	return errors.Join(err, json.NewEncoder(s.out).Encode(report))
}
