package leader

// This file brings records back from payment archives.

import (
	"context"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

// Recall makes sure that the state has the record with a key, and reports whether that record exists. Its error has the
// code archive_unavailable or payment_deleted if an archive may have the record and cannot be read.
func Recall(ctx context.Context, log consensus.Log, l *ledger.Ledger, key []byte) (bool, error) {
	c, present := &ledger.Recall{Key: key}, false
	err := Read(ctx, log, func(r consensus.Reader) error {
		var err error
		if _, present = r.Get(key); !present {
			c.Proof, err = l.FindArchivedBundle(r, key)
		}
		return err
	})
	if err != nil || c.Proof == nil {
		return present, err
	}
	switch out, err := Propose(ctx, log, c); {
	case err != nil:
		return false, err
	case out.Code == code.RegionRecovering:
		return false, code.Refuse(out.Code, "")
	case out.Code != "":
		return false, code.RefuseWith(code.ArchiveUnavailable, "",
			"The archived record is not the newest version that the region knows. Try again. If this continues, the "+
				"operators must check the payment archives.",
			"归档记录不是本统筹区已知的最新版本，请重试；如持续出现，请运维人员检查支付归档。")
	}
	return true, nil
}
