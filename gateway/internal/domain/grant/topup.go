package grant

// This file decides whether a grant can be topped up.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// CheckTopUp checks the part of a top-up that depends only on the grant. The error is wrong_state if the grant has no
// wallet or is over, and invalid_amount if the amount or the new sum is out of range.
func (g Grant) CheckTopUp(amount money.Amount, at time.Time) error {
	switch status := g.EffectiveStatus(date.Of(at)); {
	case g.Terms.Funding != FundingVirtualLimit:
		return code.RefuseWith(code.WrongState, "",
			"This grant pays directly from the account and has no wallet. Only a grant with the funding virtual_limit can "+
				"be topped up.",
			"该共济关系直接从个人账户扣款，没有钱包。只有 funding 为 virtual_limit 的共济关系可以追加额度。")
	case status.Final():
		return code.RefuseWith(code.WrongState, "",
			"The grant is "+string(status)+", so its wallet is closed. Create a new grant, and top that one up.",
			"共济关系已撤销或已终止，钱包已关闭。请重新绑定后再追加额度。")
	case amount <= 0 || amount > money.Max-g.Terms.Limit:
		return code.Refuse(code.InvalidAmount, "/amount")
	}
	return nil
}

// NextVersion returns the grant as a new version, for a change that its keeper has made.
func (g Grant) NextVersion(at time.Time) Grant { return g.nextVersion(at) }

// IsEmptyWallet reports whether the terms ask for a wallet without a first amount.
func (t Terms) IsEmptyWallet() bool { return t.Funding == FundingVirtualLimit && t.Limit == 0 }
