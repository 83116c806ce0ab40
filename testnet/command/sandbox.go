package command

// This file rejects flags and commands that cannot be combined.

import (
	"gongji/gateway/usage"
	"gongji/testnet/topology"
)

var errSandbox = usage.Errorf("a sandbox keeps Fuzhou's accounts in the memory of a single process")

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
	if plan, _, err := topology.ReadPlan(d.Data); err == nil && plan.Sandbox {
		return usage.Errorf("this command reads all account balances, so it needs a testnet without --sandbox: %w",
			errSandbox)
	}
	return nil
}
