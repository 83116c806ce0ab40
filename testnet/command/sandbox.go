package command

// This file refuses what a sandbox cannot be combined with.

import (
	"errors"
	"fmt"

	"gongji/testnet/topology"
)

var errSandbox = errors.New("a sandbox keeps Fuzhou's accounts in the memory of a single process")

// Validate is called by kong before Run.
func (u *upCommand) Validate() error {
	if u.Sandbox && (u.Processes || u.Cores) {
		return fmt.Errorf("--sandbox cannot be combined with --processes or --cores: %w", errSandbox)
	}
	return nil
}

// Validate is called by kong before the Run of each command that reads the books of a running federation.
func (d *dataFolder) Validate() error {
	if plan, _, err := topology.ReadPlan(d.Data); err == nil && plan.Sandbox {
		return fmt.Errorf("this command reads all account balances, so it needs a testnet without --sandbox: %w",
			errSandbox)
	}
	return nil
}
