package evidence

// This file says in Chinese and English what a message states, for the reports of Verifier.

import (
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// Subject is the id of what a message is about.
func Subject(body *wirepb.Body) string { return ledger.MessageSubject(body) }

func yuan(fen int64) string { return money.Amount(fen).String() }

func timeText(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339) }

func newLine(at time.Time, region string, t bilingual.Text) Line {
	return Line{Time: at, Region: region, EN: t.EN, ZH: t.ZH}
}

// proofLine is the line of a message whose signature is good.
func proofLine(at time.Time, from, to string, body *wirepb.Body) Line {
	s := describeMessage(body)
	return newLine(at, from, bilingual.Format("message from %s to %s: %s (signed by %s)", "%s 告知 %s：%s（%s 签名）",
		from, to, s, from))
}

// receiptLine is the line of a message that its receiver has signed for.
func receiptLine(at time.Time, from, to string, body *wirepb.Body) Line {
	s := describeMessage(body)
	return newLine(at, to, bilingual.Format("%s acknowledged the message from %s: %s (receipt signed by %s)",
		"%s 确认收到 %s 的报文：%s（%s 签名的回执）", to, from, s, to))
}

// revokedKeyLine is the line of a signature whose key was revoked afterwards.
func revokedKeyLine(r federation.Region, key string, signed time.Time, version uint64, at time.Time) Line {
	return newLine(signed, string(r), bilingual.Format(
		"key %s of %s was revoked by version %d of the directory (%s), after the time that the signature "+
			"claims. The signature is valid, but anyone who has the key could have backdated it. Rely on it only if "+
			"other evidence shows that it existed before the revocation, such as the other region's receipt or a signed "+
			"archive.",
		"%[2]s 的密钥 %[1]s 在目录第 %[3]d 版（%[4]s）中被吊销，晚于该签名所称时间。签名本身有效，但持有该密钥的人可以倒签时间："+
			"须另有在吊销之前存在的佐证（对方回执、已封存的档案）方可采信。", key, r, version, at.Format(time.RFC3339)))
}

// missingArchivesLine is the line of a bundle that was made without some archives.
func missingArchivesLine(b *Bundle) Line {
	names := strings.Join(b.Missing, ", ")
	return newLine(b.Prepared, b.Region, bilingual.Format(
		"%s created this bundle without the archives %s: its contents are valid, but may be incomplete",
		"%s 制作本证据包时缺少档案 %s：所列内容成立，但可能不全", b.Region, names))
}

// requestLine is the line of a platform's request.
func requestLine(region string, r *Request, pinned, shown bool) Line {
	path, _, _ := strings.Cut(r.Target, "?")
	act := bilingual.Format("%s %s", "%s %s", r.Method, path)
	for suffix, s := range map[string]bilingual.Text{
		"/v1/payments": {ZH: "发起支付", EN: "to start this payment"}, "/confirm": {ZH: "确认扣款", EN: "to confirm it"},
		"/cancel": {ZH: "取消支付", EN: "to cancel it"}, "/complete": {ZH: "补办支付", EN: "to complete it"},
		"/refunds": {ZH: "退费", EN: "to refund"}, "/v1/grants": {ZH: "建立共济关系", EN: "to create this grant"},
		"/settle": {ZH: "结算账单", EN: "to settle the bill"}, "/reverse": {ZH: "冲正", EN: "to reverse the request"},
		"/accept": {ZH: "同意共济关系", EN: "to accept it"}, "/mandates": {ZH: "变更代缴委托", EN: "about a premium mandate"},
	} {
		if strings.HasSuffix(path, suffix) {
			act = bilingual.Format("%s (%s)", "%s（%s）", s, act)
		}
	}
	key := bilingual.Format("key %s, which %s registered on %s", "密钥 %s 由 %s 于 %s 登记",
		r.KeyID, region, r.Registered.Format(time.RFC3339))
	if pinned {
		key = bilingual.Format("key %s, which matches the key specified for the platform", "密钥 %s 与另行给出者一致", r.KeyID)
	}
	body := bilingual.Format("body digest %s", "请求体摘要 %s", r.Body)
	if shown {
		body = bilingual.Text{ZH: "请求体即所出示者", EN: "with the body that was provided"}
	}
	return newLine(r.At, region, bilingual.Format("platform %s asked %s at %s %s, %s (signed by the platform, %s)",
		"平台 %[1]s 于 %[3]s 请求 %[2]s：%[4]s，%[5]s（平台签名，%[6]s）", r.Platform, region, r.Time, act, body, key))
}

// MessageKind is the word for a message's kind in a trace.
func MessageKind(body *wirepb.Body) string {
	r := body.ProtoReflect()
	field := r.WhichOneof(r.Descriptor().Oneofs().Get(0))
	if field == nil {
		return ""
	}
	return string(field.Name())
}

func describeMessage(body *wirepb.Body) bilingual.Text {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_HoldRequest:
		m := k.HoldRequest
		return bilingual.Format("requests a hold of %s for payment %s (hold %s, grant %s, purpose %s, institution %s, to be "+
			"decided by %s)",
			"请求为共济支付 %[2]s 冻结 %[1]s 元（冻结号 %[3]s，共济关系 %[4]s，用途 %[5]s，机构 %[6]s，%[7]s 前决定）", yuan(m.GetAmount()), m.GetPaymentId(),
			m.GetHoldId(), m.GetGrantId(), m.GetPurpose(), m.GetInstitution(), timeText(m.GetDecideBy()))
	case *wirepb.Body_HoldAnswer:
		return describeHoldAnswer(k.HoldAnswer)
	case *wirepb.Body_Capture:
		m := k.Capture
		return bilingual.Format("decides to capture %s of hold %s (operation %s)", "决定从冻结 %[2]s 扣款 %[1]s 元（指令 %[3]s）",
			yuan(m.GetAmount()), m.GetHoldId(), m.GetActId())
	case *wirepb.Body_Release:
		m := k.Release
		return bilingual.Format("decides to release hold %s (operation %s)", "决定解冻 %s（指令 %s）", m.GetHoldId(), m.GetActId())
	case *wirepb.Body_Outcome:
		m := k.Outcome
		return bilingual.Format("hold %s ended as %s, with %s captured", "冻结 %s 的结果为 %s，实扣 %s 元",
			m.GetHoldId(), m.GetState(), yuan(m.GetCaptured()))
	case *wirepb.Body_Enquiry:
		return bilingual.Format("requests the decision on hold %s", "询问冻结 %s 的决定", k.Enquiry.GetHoldId())
	case *wirepb.Body_EnquiryAnswer:
		m := k.EnquiryAnswer
		if m.GetMoved() != nil {
			return bilingual.Text{ZH: "告知有已缴保费的人员转出", EN: "announces the move of a person with a paid premium"}
		}
		if m.GetUnknown() {
			return bilingual.Format("has no record of hold %s", "不知道冻结 %s", m.GetHoldId())
		}
		return bilingual.Format("has not decided on hold %s yet", "冻结 %s 尚未决定", m.GetHoldId())
	case *wirepb.Body_Ticket:
		return describeTicket(k.Ticket)
	}
	return describeOther(body)
}

func describeHoldAnswer(m *wirepb.HoldAnswer) bilingual.Text {
	if m.GetCode() != "" {
		return bilingual.Format("declines hold %s: %s", "拒绝冻结 %s，原因 %s", m.GetHoldId(), m.GetCode())
	}
	s := bilingual.Format("holds %s under %s (payer %s)", "已为 %[2]s 冻结 %[1]s 元（共济人 %[3]s）",
		yuan(m.GetAmount()), m.GetHoldId(), m.GetPayer())
	if m.GetLimitedBy() != "" {
		s.ZH += "，受限于 " + m.GetLimitedBy()
		s.EN += ", limited by " + m.GetLimitedBy()
	}
	return s
}

func describeTicket(m *wirepb.Ticket) bilingual.Text {
	var offers strings.Builder
	for _, o := range m.GetOffers() {
		offers.WriteString(" " + o.GetGrantId() + "@" + o.GetRegion())
	}
	return bilingual.Format("the beneficiary's home region has verified the person and credential, and allows %s to "+
		"request up to %s for payment %s until %s, under the grants%s",
		"参保地核验了使用人身份与凭证，许可 %[1]s 就共济支付 %[3]s 最多申请 %[2]s 元，%[4]s 前有效，可用共济关系：%[5]s",
		m.GetVisitRegion(), yuan(m.GetAmount()), m.GetPaymentId(), timeText(m.GetExpires()), offers.String())
}

func describeOther(body *wirepb.Body) bilingual.Text {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_Refund:
		m := k.Refund
		return bilingual.Format("requests a refund of %s from the amount captured for hold %s (refund %s)",
			"请求将冻结 %[2]s 已扣款中的 %[1]s 元退回（退费 %[3]s）", yuan(m.GetAmount()), m.GetHoldId(), m.GetRefundId())
	case *wirepb.Body_RefundAnswer:
		m := k.RefundAnswer
		s := bilingual.Format("refund %s of hold %s is %s", "退费 %s（冻结 %s）的状态为 %s",
			m.GetRefundId(), m.GetHoldId(), m.GetState())
		if m.GetCode() != "" {
			s.ZH += "，原因 " + m.GetCode()
			s.EN += ": " + m.GetCode()
		}
		return s
	case *wirepb.Body_GrantNotice:
		m := k.GrantNotice
		return bilingual.Format("grant %s (%s, created through %s) is %s", "共济关系 %s（%s，经 %s 渠道）现为 %s",
			m.GetGrantId(), m.GetRelation(), m.GetChannel(), m.GetStatus())
	case *wirepb.Body_MandateResult:
		m := k.MandateResult
		return bilingual.Format("the premium for %d under mandate %s is %s, %s", "代缴委托 %[2]s 的 %[1]d 年度结果为 %[3]s，%[4]s 元",
			m.GetYear(), m.GetMandateId(), m.GetStatus(), yuan(m.GetAmount()))
	}
	return bilingual.Format("%s about %s", "%s %s", MessageKind(body), Subject(body))
}
