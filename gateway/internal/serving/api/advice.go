package api

// This file tells a caller what a refused field has to look like. It never repeats what was sent.

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

func advisef(en, zh string, args ...any) bilingual.Text {
	return bilingual.Format(en, zh, args...)
}

func adviseWords(words ...string) bilingual.Text {
	return advisef("Use one of these values: %s.", "取值须为以下之一：%s。", strings.Join(words, ", "))
}

func wordsOf[T any](values []T) []string {
	return lists.Map(values, func(v T) string { return fmt.Sprint(v) })
}

// wholeRequest is the field of a 400 that is about no single one.
const wholeRequest = "/"

// explainField completes a 400: it always has a field, and says what that takes unless it has a sentence of its own.
func explainField(p *client.Problem) {
	p.Field = cmp.Or(p.Field, wholeRequest)
	if p.Detail != "" {
		return
	}
	name := path.Base(strings.TrimRight(p.Field, "0123456789")) // of a list for its item
	a := fieldAdvice[name]
	switch errCode := code.Code(p.Code); {
	case errCode == code.InvalidAmount:
		a = bilingual.Text{
			EN: "Give the amount in yuan as a string with two decimal places, for example \"20.00\". Payment amounts and " +
				"limits must be greater than \"0.00\".",
			ZH: `金额须为带两位小数的字符串（单位元），如 "20.00"；支付金额和限额须大于 "0.00"。`,
		}
	case errCode == code.InvalidIDNumber:
		a = bilingual.Format(
			"Check that the number matches id_type. A resident identity card number has 18 characters, with a valid "+
				"date of birth and check digit.",
			"请核对号码与证件类型：居民身份证为 18 位，出生日期和校验位须正确。")
	case name == "relation":
		a = adviseWords(wordsOf(policy.Relations())...)
	case errCode == code.InvalidRelation:
		a = bilingual.Format("The payer and the beneficiary must be different people.", "共济人与使用人不能是同一人。")
	}
	p.Detail, p.DetailZH = a.EN, a.ZH
}

// fieldAdvice says what fields take, by their names.
var fieldAdvice = map[string]bilingual.Text{
	"addresses": {EN: "List at most 4 addresses, without duplicates.", ZH: "最多 4 个地址，且不得重复。"},
	"channel":   adviseWords("national_app", "portal", "wechat", "alipay", "counter"),
	"clerk_id": {
		EN: "clerk_id is required if the channel is counter, and is not allowed otherwise.",
		ZH: "仅窗口渠道（counter）须填写经办人编号。",
	},
	"cursor": {
		EN: "Send the next_cursor value from the previous page, with the same search criteria.",
		ZH: "请原样传入上一页的 next_cursor，查询条件不变。",
	},
	"digest":  {EN: "The digest must have 64 hexadecimal digits.", ZH: "摘要须为 64 位十六进制数。"},
	"funding": adviseWords(client.FundingBalance, client.FundingVirtualLimit),
	"grants":  {EN: "List at most 256 grants, without duplicates.", ZH: "最多 256 个共济关系，且不得重复。"},
	"id_type": adviseWords(person.IDTypes()...),
	"kind":    {EN: "Describe the kind of document in a few words.", ZH: "请简要填写证明材料的种类。"},
	"limit": {
		EN: "limit is allowed only if funding is virtual_limit. Omit it to create an empty wallet.",
		ZH: "仅 funding 为 virtual_limit 时可填写 limit；不填则建立空钱包。",
	},
	"name":   {EN: "Give the name as it appears on the document, with at most 50 characters.", ZH: "请按证件填写姓名，最多 50 个字符。"},
	"proofs": {EN: "List at most 16 proofs.", ZH: "证明材料最多 16 份。"},
	"region": {EN: "Use the six-digit code of a member region, for example 110000.", ZH: "请填写联盟成员统筹区的六位代码，如 110000。"},
	"scan_digest": {
		EN: "scan_digest must have 64 hexadecimal digits if the channel is counter, and is not allowed otherwise.",
		ZH: "仅窗口渠道须填写，为 64 位十六进制数。",
	},
	"signature": {EN: "The payer's signature must be Base64-encoded.", ZH: "共济人的签名须为 Base64。"},
	"status":    adviseWords(client.GrantActive, client.GrantSuspended),
	"valid_from": {
		EN: "Use a date in the format YYYY-MM-DD that is not after valid_until.",
		ZH: "日期格式为 YYYY-MM-DD，且不得晚于 valid_until。",
	},
	"valid_until": {
		EN: "Use a date in the format YYYY-MM-DD that is not before valid_from or today.",
		ZH: "日期格式为 YYYY-MM-DD，不得早于 valid_from 和今日。",
	},
	"version": {EN: "Use the version that GET /v1/commitment returns.", ZH: "请填写 GET /v1/commitment 返回的版本。"},
}

// recoveryAdvice keeps a clerk from collecting money that was already paid before a restore.
var recoveryAdvice = map[code.Code]bilingual.Text{ //nolint:exhaustive // other codes need none
	code.RegionRecovering: {
		EN: "The region is recovering after a restore. If you have sent this request before, it may have been carried out: " +
			"do not treat it as failed. Retry it later with the same request id.",
		ZH: "统筹区正在进行灾后恢复。如此前发送过该请求，可能已经办理，请勿按失败处理。请稍后用同一请求号重试。",
	},
	code.PossibleDuplicate: {
		EN: "A similar payment or refund was made before the region was restored. Do not settle this one in another way " +
			"until the region's operators have checked it.",
		ZH: "统筹区恢复之前已办理过相似的支付或退费。请联系统筹区操作员核实，核实之前请勿以其他方式结算。",
	},
}

// refuseEncoding says what a body is that is not UTF-8.
func refuseEncoding(body []byte) error {
	if bytes.HasPrefix(body, []byte{0x1f, 0x8b}) {
		return invalidRequest("", "The body is compressed with gzip. Send it uncompressed.", "请求体经 gzip 压缩，请不要压缩。")
	}
	a := bilingual.Format("The body is not valid UTF-8. Encode it as UTF-8.", "请求体不是有效的 UTF-8，请改用 UTF-8 编码。")
	const en, zh = "The body appears to be encoded in %s. Encode it as UTF-8.", "请求体疑似 %s 编码，请改用 UTF-8。"
	if bytes.Contains(body, []byte("\"\x00")) {
		a = advisef(en, zh, "UTF-16")
	} else if _, err := textfile.DecodeText(body); err == nil {
		a = advisef(en, zh, "GBK")
	}
	return invalidRequest("", a.EN, a.ZH)
}
