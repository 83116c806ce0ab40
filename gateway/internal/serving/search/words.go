package search

// This file has the sentences about money, notices and missing regions.

import (
	"cmp"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/internal/bilingual"
)

// say fills in both languages.
func say(en, zh string, texts ...string) admin.Words {
	args := make([]any, len(texts))
	for i, t := range texts {
		args[i] = t
	}
	return toWords(bilingual.Format(en, zh, args...))
}

func toWords(t bilingual.Text) admin.Words { return admin.Words(t) }

func joinWords(a, b admin.Words) admin.Words {
	return admin.Words{ZH: a.ZH + b.ZH, EN: strings.TrimSpace(a.EN + " " + b.EN)}
}

// Why a region's part is missing.
const (
	GapNoAnswer     = "no_answer"
	GapNotAsked     = "not_asked"
	GapIncomplete   = "incomplete"
	GapNotRelayed   = "not_relayed"
	GapTimeline     = "timeline"
	GapMaskOnly     = "mask_only"
	GapRegionNeeded = "region_needed"
)

var gapWords = map[string][2]string{
	GapNoAnswer: {"统筹区 %s 未响应，缺少该地的记录。", "Region %s did not respond, so its records are missing."},
	GapNotAsked: {
		"未能询问统筹区 %s：本地没有可响应的主节点，请执行 gateway status。",
		"Region %s was not queried because this region has no responding leader. Run gateway status.",
	},
	GapIncomplete: {
		"统筹区 %s 记录过多，只查了较新的部分，请指定日期或单据号。",
		"Region %s searched only its most recent records. Specify a date or a bill.",
	},
	GapNotRelayed: {"统筹区 %s 未响应就医地的询问。", "Region %s did not respond to the visit region."},
	GapTimeline:   {"时间线缺少统筹区 %s 的部分记录。", "The timeline is missing events from region %s."},
	GapMaskOnly: {
		"统筹区 %s 仅凭脱敏号码匹配，未经参保地确认，请核对姓名。",
		"Region %s matched only the masked identity number, and the person's home region has not confirmed the match. " +
			"Check the name.",
	},
}

// NewGap says in words why a region's part is missing.
func NewGap(region, code string) admin.Gap {
	return admin.Gap{Region: region, Code: code, Why: say(gapWords[code][1], gapWords[code][0], region)}
}

// NewRegionGap says that not all peers were queried, and how to complete the search.
func NewRegionGap() admin.Gap {
	return admin.Gap{Code: GapRegionNeeded, Why: say(
		"There are too many peers to query them all, so payments may be missing. Specify the visit region or its province "+
			"(--region), or search by payment ID.",
		"对端统筹区过多，未逐一询问，可能还有其他支付。请指定就医地或其所在省份（--region），或按支付号查询。")}
}

// ExplainCode returns the message of a code, or nil for no code. A code of a newer version is shown as it is.
func ExplainCode(text string) *admin.Words {
	if text == "" {
		return nil
	}
	if text == string(code.BalanceInsufficient) { // a wallet has this code too, whatever the account's balance is
		return new(say("The wallet or the personal account has too little available.", "医保钱包或个人账户的可用余额不足。"))
	}
	return &admin.Words{ZH: cmp.Or(code.Code(text).MessageZH(), text), EN: cmp.Or(code.Code(text).Message(), text)}
}

func nameMasked(name, number string) string { return cmp.Or(strings.TrimSpace(name+" "+number), "***") }

func describePayer(p *admin.Payer, where string) admin.Words {
	who := nameMasked(p.Person.Name, p.Person.IDNumber) + " (" + p.Person.Region + ")"
	switch where {
	case admin.MoneyTaken:
		return say("%s yuan were debited from %s.", "已从 %[2]s 扣款 %[1]s 元。", p.Taken, who)
	case admin.MoneyHeld:
		return say("%s yuan of %s are held but not debited yet.", "已冻结 %[2]s 的 %[1]s 元，尚未扣款。", p.Amount, who)
	case admin.MoneyUnknown:
		return say("%s yuan of %s were held and the capture was decided. It is not known whether the capture is complete.",
			"已冻结 %[2]s 的 %[1]s 元并决定扣款，是否已扣尚不明确。",
			p.Amount, who)
	}
	return say("Nothing was debited from %s.", "未从 %s 扣款。", who)
}

var statusesZH = map[string]string{
	client.PaymentRequested: "已受理", client.PaymentHeld: "已冻结", client.PaymentDeclined: "未受理",
	client.PaymentCapturing: "扣款中", client.PaymentCaptured: "已扣款", client.PaymentReleasing: "解冻中",
	client.PaymentReleased: "已解冻", client.PaymentExpired: "已过期",
}

var noticeWords = map[string]admin.Words{
	noticeTaken:   {ZH: "医院已签收该通知。", EN: "The hospital has acknowledged the notice."},
	noticeWaiting: {ZH: "通知正在发送。", EN: "The notice is being sent."},
	noticeFailing: {ZH: "通知未送达：医院的通知地址调用失败。", EN: "The notice was not delivered because the hospital's webhook address " +
		"is failing."},
	noticeNoAddress: {
		ZH: "医院当时未登记通知地址；如未收到响应，须自行查询。",
		EN: "The hospital had no webhook address. If it missed the response, it must query the payment.",
	},
	unknown: {ZH: "通知记录已不在保存期内。", EN: "The record of the notice is no longer retained."},
}

func describeTold(p *wirepb.PaymentFacts) admin.Told {
	if p == nil {
		return admin.Told{Notice: unknown, Words: say(
			"The payment's status is not known because the visit region's records are missing.",
			"支付的状态不明：缺少就医地的记录。")}
	}
	status := say("The payment has the status %[1]q.", "支付的状态为“%[2]s”。", p.GetStatus(), statusesZH[p.GetStatus()])
	if p.GetStatus() == client.PaymentCaptured { // That word would contradict a shortfall or a reversal.
		status = say("The payment was confirmed.", "该支付曾获确认。")
	}
	return admin.Told{
		Platform: p.GetPlatform(), Notice: p.GetNotice(), Words: joinWords(status, noticeWords[p.GetNotice()]),
	}
}
