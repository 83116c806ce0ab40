package service

// This file explains to the patient why a payment was declined. The reason is derived from the stored declines,
// so payments of every data format have one.

import (
	"cmp"
	"slices"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// explanation is a message in English and in Chinese.
type explanation struct{ text, textZH string }

// These messages take the place of a code's own message.
//
//nolint:gochecknoglobals // texts that nothing changes
var (
	noActiveGrant = explanation{
		"The patient has no grant that can be used now. Ask a relative to create or resume one.",
		"使用人当前没有可用的共济授权，请近亲属办理或恢复授权。",
	}
	walletEmpty = explanation{
		"The shared amount is used up. Ask the payer to top up the wallet.",
		"共济额度已用完，请共济人为钱包追加额度。",
	}
	walletTooLow = explanation{
		"The shared amount that is left does not cover the payment. Ask the payer to top up the wallet.",
		"剩余共济额度不足以支付本笔费用，请共济人为钱包追加额度。",
	}
	payerNotFound = explanation{
		"The payer's region cannot find the payer under the registered name and identity number. " +
			"If either has changed, ask the payer to call the hotline.",
		"共济人参保地按登记的姓名和证件号码查无此人。如姓名或号码已变更，请共济人拨打服务热线。",
	}
	// No decline advises another request, because other payers or cash pay the bill instead.
	payerSilent = explanation{
		// The log does not show on which side a request was delayed. This region's own device may have failed.
		"This region or the payer's region did not respond.",
		"本统筹区或共济人参保地暂无响应。",
	}
	payerIsClosed = explanation{
		"Payments with the payer's region are paused or not enabled.",
		"与共济人参保地之间的共济支付已暂停或尚未开通。",
	}
	payerCoreDown = explanation{
		"The core system of the payer's region is unavailable.",
		"共济人参保地的核心业务系统暂不可用。",
	}
)

// These messages name the cause of a region_unreachable, in a decline and in the error of a look-up.
var (
	payerCauses = map[code.Cause]explanation{
		code.CauseRecovery: {
			"Payments from the payer's region are paused during a recovery after a restore.",
			"正在进行灾后恢复，暂不能从共济人参保地扣款。",
		},
		code.CauseCore: {
			"The payer's region received the request, but no response arrived in time. The cause is a delay in " +
				"its core system, or an interruption of the gateway in either region.",
			"共济人参保地已收到请求，但响应未及时到达，原因是其核心业务系统缓慢或任一方的网关中断。",
		},
		code.CauseDisk: {
			"The disks of the gateway in the payer's region are full.",
			"共济人参保地的网关磁盘已满。",
		},
		code.CauseDirectory: {
			"The federation's directory has expired.",
			"成员目录已过期。",
		},
		code.CauseKey: {
			"The key of the region of the visit has expired or was revoked.",
			"就医地统筹区的密钥已过期或被吊销。",
		},
	}
	homeCauses = map[code.Cause]explanation{ //nolint:exhaustive // the others do not stop a look-up
		code.CauseRecovery: {
			"The patient's region is recovering after a restore. Retry the same request later.",
			"使用人参保地正在进行灾后恢复，请稍后用同一请求重试。",
		},
		code.CauseCore: {
			"The core system of the patient's region is unavailable. Retry the same request later.",
			"使用人参保地的核心业务系统暂不可用，请稍后用同一请求重试。",
		},
	}
)

func explainCode(c code.Code) explanation { return explanation{c.Message(), c.MessageZH()} }

func (e explanation) reason(c code.Code, hotline string) *client.DeclineReason {
	return &client.DeclineReason{Code: string(c), Message: e.text, MessageZH: e.textZH, Hotline: hotline}
}

// offeredWallets returns the IDs of the wallets that a ticket offers.
func offeredWallets(ticket *wirepb.Ticket) []string {
	var ids []string
	for _, o := range ticket.GetOffers() {
		if o.GetWallet() && len(ids) < payment.CandidateMax {
			ids = append(ids, o.GetGrantId())
		}
	}
	return ids
}

// explainDecline returns the message of a decline. For a wallet, balance_insufficient says nothing about the payer's
// account.
func explainDecline(p *ledger.PaymentRecord, d payment.Decline) explanation {
	if e, known := payerCauses[p.CauseOf(d)]; known {
		return e
	}
	switch d.Code { //nolint:exhaustive // the others have their own message
	case code.IdentityMismatch:
		return payerNotFound
	case code.RegionUnreachable:
		return payerSilent
	case code.RegionPairClosed:
		return payerIsClosed
	case code.CoreUnavailable:
		return payerCoreDown
	}
	if d.Code != code.BalanceInsufficient || p.Listing == nil || !slices.Contains(p.Listing.Wallets, d.GrantID) {
		return explainCode(d.Code)
	}
	gavePart := func(l payment.Leg) bool { return l.GrantID == d.GrantID && !l.Earlier && l.Amount > 0 }
	if slices.ContainsFunc(p.Legs, gavePart) {
		return walletTooLow
	}
	return walletEmpty
}

// isUnusable reports whether a decline only says that a grant does not count, which is no reason for the patient.
func isUnusable(c code.Code) bool { return c == code.GrantNotActive || c == code.NotFound }

// declineReason returns the main reason why a payment was declined, or nil if it was not. This is the first decline
// of a grant that was usable. Its hotline is that of this region, where the patient is.
func (s *Service) declineReason(p *payment.Payment, declines []client.Decline) *client.DeclineReason {
	if p.Status() != payment.Declined {
		return nil
	}
	usable := slices.DeleteFunc(slices.Clone(declines), func(d client.Decline) bool {
		return isUnusable(code.Code(d.Code))
	})
	switch {
	case len(usable) > 0:
		// With wallet_first, the reason is why the wallets did not pay.
		first := slices.IndexFunc(usable, func(d client.Decline) bool { return d.Code != string(code.OwnAccountFirst) })
		d := usable[max(first, 0)]
		return explanation{d.Message, d.MessageZH}.reason(code.Code(d.Code), s.hotline())
	case len(declines) == 0 && slices.ContainsFunc(p.Legs, func(l payment.Leg) bool { return !l.Earlier }):
		// A payer was asked, and the response was lost in a restore.
		return payerSilent.reason(code.RegionUnreachable, s.hotline())
	}
	return noActiveGrant.reason(client.ReasonNoActiveGrant, s.hotline())
}

// clientDeclines shows the grants that gave nothing, in the order of use.
func clientDeclines(p *ledger.PaymentRecord, order []string) []client.Decline {
	out := []client.Decline{}
	for _, x := range p.Declines {
		e := explainDecline(p, x)
		out = append(out, client.Decline{
			GrantID: x.GrantID, Region: cmp.Or(x.Region, homeOf(x.GrantID)), Code: string(x.Code),
			Message: e.text, MessageZH: e.textZH,
		})
	}
	slices.SortStableFunc(out, func(a, b client.Decline) int {
		return slices.Index(order, a.GrantID) - slices.Index(order, b.GrantID)
	})
	return out
}
