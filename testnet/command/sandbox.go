package command

// This file rejects flags and commands that cannot be combined with a sandbox, and prints its report.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"gongji/gateway/usage"
	"gongji/testnet/poll"
	"gongji/testnet/sandbox"
	"gongji/testnet/topology"
)

var (
	errSandbox = usage.Errorf("a sandbox keeps Fuzhou's accounts in the memory of a single process")
	errBills   = usage.Errorf("the sandbox has found bills that a program did not end correctly")
)

// Validate is called by kong before Run.
func (u *upCommand) Validate() error {
	if u.Sandbox && (u.Processes || u.Cores) {
		return usage.Errorf("--sandbox cannot be combined with --processes or --cores: %w", errSandbox)
	}
	if u.Database != "" && !u.Cores {
		return usage.Errorf("--database has no effect without --cores; add --cores")
	}
	return nil
}

// Validate is called by kong before the Run of each command that reads the books of a running federation.
func (d *dataFolder) Validate() error {
	if isSandbox(d.Data) {
		return usage.Errorf("this command reads all account balances, so it needs a testnet without --sandbox: %w",
			errSandbox)
	}
	return nil
}

func isSandbox(dir string) bool {
	plan, _, err := topology.ReadPlan(dir)
	return err == nil && plan.Sandbox
}

// checkSandbox prints the report of a running sandbox. It returns errBills if the report has a problem.
func checkSandbox(ctx context.Context, s outputStreams, session topology.Session) error {
	var report sandbox.Report
	body, err := poll.Get(ctx, http.DefaultClient, session.Demo+"/sandbox/report")
	if err == nil {
		err = errors.Join(json.NewDecoder(body).Decode(&report), body.Close())
	}
	if err != nil {
		return usage.Errorf("read the sandbox's report: %w", err)
	}
	if err = report.Print(s.out); err != nil || len(report.Problems) == 0 {
		return err
	}
	return errBills
}
