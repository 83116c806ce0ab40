package grant

// This file takes over a binding from a region's old system.

import (
	"time"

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
