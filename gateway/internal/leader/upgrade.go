package leader

import (
	"context"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/ledger"
)

// upgradePause lies between two pages of an upgrade, so that payments keep most of the log.
const upgradePause = 20 * time.Millisecond

// RunUpgrade brings the state to the newest data format whenever this node leads, until ctx ends.
func RunUpgrade(ctx context.Context, log consensus.Log, l *ledger.Ledger) error {
	return Run(ctx, log, func(ctx context.Context) error {
		for ctx.Err() == nil {
			if done, err := ReadOwnState(log, l, ledger.View.IsUpgraded); done && err == nil {
				break
			}
			_, _ = Propose(ctx, log, &ledger.Upgrade{Format: ledger.FormatNewest}) // the state says whether it has worked
			Pause(ctx, upgradePause)
		}
		return nil
	})
}
