package search

// This file has the sentences about money, notices and missing regions.

import (
	"cmp"
	"fmt"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/wire/wirepb"
)

// say fills in both languages.
func say(zh, en string, texts ...string) admin.Words {
	args := make([]any, len(texts))
	for i, t := range texts {
		args[i] = t
	}
	return admin.Words{ZH: fmt.Sprintf(zh, args...), EN: fmt.Sprintf(en, args...)}
}

func joinWords(a, b admin.Words) admin.Words {
	return admin.Words{ZH: a.ZH + b.ZH, EN: strings.TrimSpace(a.EN + " " + b.EN)}
}

// Why a region's part is missing.
const (
	GapNoAnswer   = "no_answer"
	GapOlder      = "older_version"
	GapNotAsked   = "not_asked"
	GapIncomplete = "incomplete"
	GapNotRelayed = "not_relayed"
	GapTimeline   = "timeline"
	GapMaskOnly   = "mask_only"
)

var gapWords = map[string][2]string{
	GapNoAnswer: {"统筹区 %s 未应答，缺少该地的记录。", "Region %s did not answer: its part is missing."},
	GapOlder: {
		"统筹区 %s 的网关版本较旧，不支持查询，请联系对方。",
		"Region %s runs an older version, which cannot be searched: call its operators.",
	},
	GapNotAsked: {
		"未能询问统筹区 %s：本地没有可代为查询的主节点，请执行 gateway status。",
		"Region %s was not asked: no leader of this version answers here. See gateway status.",
	},
	GapIncomplete: {
		"统筹区 %s 记录过多，只查了较新的部分，请指定日期或单据号。",
		"Region %s looked through its newer records only: name a day, or the bill.",
	},
	GapNotRelayed: {
		"统筹区 %s 未应答就医地的询问，或版本较旧。", "Region %s did not answer the visit region, or runs an older version.",
	},
	GapTimeline: {"时间线缺少统筹区 %s 的部分记录。", "The time line lacks events of region %s."},
	GapMaskOnly: {
		"统筹区 %s 仅凭脱敏号码匹配，未经参保地确认，请核对姓名。",
		"Region %s matched the masked number, and no home has confirmed it: check the name.",
	},
}

// NewGap says in words why a region's part is missing.
func NewGap(region, code string) admin.Gap {
	return admin.Gap{Region: region, Code: code, Why: say(gapWords[code][0], gapWords[code][1], region)}
}

func describePayer(p *admin.Payer, where string) admin.Words {
	who := cmp.Or(strings.TrimSpace(p.Person.Name+" "+p.Person.IDNumber), "***") + " (" + p.Person.Region + ")"
	switch where {
	case admin.MoneyTaken:
		return say("已从 %[2]s 扣款 %[1]s 元。", "%s yuan were taken from %s.", p.Taken, who)
	case admin.MoneyHeld:
		return say("已冻结 %[2]s 的 %[1]s 元，尚未扣款。", "%s yuan of %s are held, not taken.", p.Amount, who)
	case admin.MoneyUnknown:
		return say("已冻结 %[2]s 的 %[1]s 元并决定扣款，是否已扣尚不明确。",
			"%s yuan of %s were held and the capture is decided; whether it is done is not known.", p.Amount, who)
	}
	return say("未从 %s 扣款。", "Nothing was taken from %s.", who)
}

var statusesZH = map[string]string{
	client.PaymentRequested: "已受理", client.PaymentHeld: "已冻结", client.PaymentDeclined: "已拒绝",
	client.PaymentCapturing: "扣款中", client.PaymentCaptured: "已扣款", client.PaymentReleasing: "释放中",
	client.PaymentReleased: "已释放", client.PaymentExpired: "已过期",
}

var noticeWords = map[string]admin.Words{
	noticeTaken:   {ZH: "医院已签收该通知。", EN: "It has taken the notice of that."},
	noticeWaiting: {ZH: "通知正在发送。", EN: "The notice is on its way."},
	noticeFailing: {ZH: "通知未送达：医院的通知地址调用失败。", EN: "It was not told by notice: its address fails."},
	noticeNoAddress: {
		ZH: "医院当时未登记通知地址；如未收到应答，须自行查询。",
		EN: "It had no address for notices: if it missed the answer, it has to ask.",
	},
	unknown: {ZH: "通知记录已不在保存期内。", EN: "No record of a notice is kept any more."},
}

func describeTold(p *wirepb.PaymentFacts) admin.Told {
	if p == nil {
		return admin.Told{Notice: unknown, Words: say("医院得到的答复不明：缺少就医地的记录。",
			"What the hospital was told is not known: the visit region's part is missing.")}
	}
	status := say("对医院的答复为“%[2]s”。", "The answer to the hospital is %[1]q.", p.GetStatus(), statusesZH[p.GetStatus()])
	return admin.Told{
		Platform: p.GetPlatform(), Notice: p.GetNotice(), Words: joinWords(status, noticeWords[p.GetNotice()]),
	}
}
