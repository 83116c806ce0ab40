package grant

// This file takes over a binding from a region's old system.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
)

// ImportedConsent is the consent version of an imported grant. The payer has signed the old system's text.
const ImportedConsent = "imported"

// TakeOver is New for a binding that already exists. The people and the rules are checked in the same way. The consent
// and the status are those of the old system, which also keeps the evidence of a counter.
func TakeOver(t Terms, status Status, f Facts) (Grant, error) {
	checked := t
	checked.Channel = policy.ChannelPortal
	checked.Consent = Consent{Version: f.Rules.Commitment.Version, Digest: f.CommitmentDigest}
	g, err := New(checked, f)
	if err != nil {
		return Grant{}, err
	}
	g.Terms, g.Status = t, status
	return g, nil
}

// IgnoreSuspension returns the standing by which an existing binding is checked. A suspension only declines payments.
func IgnoreSuspension(s policy.Standing) policy.Standing {
	if s.Status == policy.StatusSuspended {
		s.Status = policy.StatusNormal
	}
	return s
}

// RefuseUnproven rejects the correction of a column whose imported value is not known.
func RefuseUnproven(column string) error {
	return code.RefuseWith(code.Conflict, "",
		"An earlier release has imported this row, and its value of "+column+" cannot be established. Omit that column, "+
			"or end the grant with the status ended.",
		"本行由较早的版本导入，无法确定当时 "+column+" 的值。请去掉该列，或把状态改为已终止以终止授权。")
}

// RankMax is the last position in the order of use that an imported grant can have.
const RankMax = 9999

// RankTime is the creation time by which the beneficiary's home sorts an imported grant with a position. It is that
// many seconds after 1970, so every release uses such grants in the imported order and before all others.
func RankTime(rank int) time.Time { return time.Unix(int64(rank), 0).UTC() }

// Rank reverses RankTime. It returns 0 for a grant that is sorted by its real creation time.
func (e Entry) Rank() int {
	if seconds := e.CreatedAt.Unix(); seconds > 0 && seconds <= RankMax {
		return int(seconds)
	}
	return 0
}
