package command

// This file has gateway status for a region that is still being set up.

import "context"

// reportSetup reports how far the setup in a folder is. The error is ErrRefused until the node can run.
func (p *Program) reportSetup(_ context.Context, folder string) error {
	return refuseWith("the region in %s is still being set up", "%s 中的统筹区尚未完成开通", folder)
}
