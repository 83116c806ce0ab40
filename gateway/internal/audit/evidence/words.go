package evidence

// This file says in Chinese and English what a message states, for the reports of Verifier.

import (
	"fmt"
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

// proofLine is the line of a message whose signature is good.
func proofLine(at time.Time, from, to string, body *wirepb.Body) Line {
	s := describeMessage(body)
	return Line{
		Time: at, Region: from,
		ZH: fmt.Sprintf("%s 告知 %s：%s（%s 签名）", from, to, s.ZH, from),
		EN: fmt.Sprintf("message from %s to %s: %s (signed by %s)", from, to, s.EN, from),
	}
}

// receiptLine is the line of a message that its receiver has signed for.
func receiptLine(at time.Time, from, to string, body *wirepb.Body) Line {
	s := describeMessage(body)
	return Line{
		Time: at, Region: to,
		ZH: fmt.Sprintf("%s 确认收到 %s 的报文：%s（%s 签名的回执）", to, from, s.ZH, to),
		EN: fmt.Sprintf("%s acknowledged the message from %s: %s (receipt signed by %s)", to, from, s.EN, to),
	}
}

// revokedKeyLine is the line of a signature whose key was revoked afterwards.
func revokedKeyLine(r federation.Region, key string, signed time.Time, version uint64, at time.Time) Line {
	return Line{
		Time: signed, Region: string(r),
		ZH: fmt.Sprintf("%s 的密钥 %s 在目录第 %d 版（%s）中被吊销，晚于该签名所称时间。签名本身有效，但持有该密钥的人可以倒签时间："+
			"须另有在吊销之前存在的佐证（对方回执、已封存的档案）方可采信。", r, key, version, at.Format(time.RFC3339)),
		EN: fmt.Sprintf("key %s of %s was revoked by version %d of the directory (%s), after the time that the signature "+
			"claims. The signature is valid, but anyone who has the key could have backdated it. Rely on it only if "+
			"other evidence shows that it existed before the revocation, such as the other region's receipt or a signed "+
			"archive.",
			key, r, version, at.Format(time.RFC3339)),
	}
}

// missingArchivesLine is the line of a bundle that was made without some archives.
func missingArchivesLine(b *Bundle) Line {
	names := strings.Join(b.Missing, ", ")
	return Line{
		Time: b.Prepared, Region: b.Region,
		ZH: fmt.Sprintf("%s 制作本证据包时缺少档案 %s：所列内容成立，但可能不全", b.Region, names),
		EN: fmt.Sprintf("%s created this bundle without the archives %s: its contents are valid, but may be incomplete",
			b.Region, names),
	}
}

// requestLine is the line of a platform's request.
func requestLine(region string, r *Request, pinned, shown bool) Line {
	path, _, _ := strings.Cut(r.Target, "?")
	act := bilingual.Text{ZH: r.Method + " " + path, EN: r.Method + " " + path}
	for suffix, s := range map[string]bilingual.Text{
		"/v1/payments": {ZH: "发起支付", EN: "to start this payment"}, "/confirm": {ZH: "确认扣款", EN: "to confirm it"},
		"/cancel": {ZH: "取消支付", EN: "to cancel it"}, "/complete": {ZH: "补办支付", EN: "to complete it"},
		"/refunds": {ZH: "退费", EN: "to refund"}, "/v1/grants": {ZH: "建立共济关系", EN: "to create this grant"},
		"/settle": {ZH: "结算账单", EN: "to settle the bill"}, "/reverse": {ZH: "冲正", EN: "to reverse the request"},
		"/accept": {ZH: "同意共济关系", EN: "to accept it"}, "/mandates": {ZH: "变更代缴委托", EN: "about a premium mandate"},
	} {
		if strings.HasSuffix(path, suffix) {
			act = bilingual.Text{ZH: s.ZH + "（" + act.ZH + "）", EN: s.EN + " (" + act.EN + ")"}
		}
	}
	key := bilingual.Text{
		ZH: fmt.Sprintf("密钥 %s 由 %s 于 %s 登记", r.KeyID, region, r.Registered.Format(time.RFC3339)),
		EN: fmt.Sprintf("key %s, which %s registered on %s", r.KeyID, region, r.Registered.Format(time.RFC3339)),
	}
	if pinned {
		key = bilingual.Text{
			ZH: "密钥 " + r.KeyID + " 与另行给出者一致", EN: "key " + r.KeyID + ", which matches the key specified for the platform",
		}
	}
	body := bilingual.Text{ZH: "请求体摘要 " + r.Body, EN: "body digest " + r.Body}
	if shown {
		body = bilingual.Text{ZH: "请求体即所出示者", EN: "with the body that was provided"}
	}
	return Line{
		Time: r.At, Region: region,
		ZH: fmt.Sprintf("平台 %s 于 %s 请求 %s：%s，%s（平台签名，%s）", r.Platform, r.Time, region, act.ZH, body.ZH, key.ZH),
		EN: fmt.Sprintf("platform %s asked %s at %s %s, %s (signed by the platform, %s)", r.Platform, region, r.Time, act.EN,
			body.EN, key.EN),
	}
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
		return bilingual.Text{
			ZH: fmt.Sprintf("请求为共济支付 %s 冻结 %s 元（冻结号 %s，共济关系 %s，用途 %s，机构 %s，%s 前决定）", m.GetPaymentId(),
				yuan(m.GetAmount()), m.GetHoldId(), m.GetGrantId(), m.GetPurpose(), m.GetInstitution(), timeText(m.GetDecideBy())),
			EN: fmt.Sprintf("requests a hold of %s for payment %s (hold %s, grant %s, purpose %s, institution %s, to be "+
				"decided by %s)",
				yuan(m.GetAmount()), m.GetPaymentId(), m.GetHoldId(), m.GetGrantId(), m.GetPurpose(), m.GetInstitution(),
				timeText(m.GetDecideBy())),
		}
	case *wirepb.Body_HoldAnswer:
		return describeHoldAnswer(k.HoldAnswer)
	case *wirepb.Body_Capture:
		m := k.Capture
		return bilingual.Text{
			ZH: fmt.Sprintf("决定从冻结 %s 扣款 %s 元（指令 %s）", m.GetHoldId(), yuan(m.GetAmount()), m.GetActId()),
			EN: fmt.Sprintf("decides to capture %s of hold %s (operation %s)",
				yuan(m.GetAmount()), m.GetHoldId(), m.GetActId()),
		}
	case *wirepb.Body_Release:
		m := k.Release
		return bilingual.Text{
			ZH: fmt.Sprintf("决定解冻 %s（指令 %s）", m.GetHoldId(), m.GetActId()),
			EN: fmt.Sprintf("decides to release hold %s (operation %s)", m.GetHoldId(), m.GetActId()),
		}
	case *wirepb.Body_Outcome:
		m := k.Outcome
		return bilingual.Text{
			ZH: fmt.Sprintf("冻结 %s 的结果为 %s，实扣 %s 元", m.GetHoldId(), m.GetState(), yuan(m.GetCaptured())),
			EN: fmt.Sprintf("hold %s ended as %s, with %s captured", m.GetHoldId(), m.GetState(), yuan(m.GetCaptured())),
		}
	case *wirepb.Body_Enquiry:
		return bilingual.Text{
			ZH: "询问冻结 " + k.Enquiry.GetHoldId() + " 的决定", EN: "requests the decision on hold " + k.Enquiry.GetHoldId(),
		}
	case *wirepb.Body_EnquiryAnswer:
		m := k.EnquiryAnswer
		if m.GetMoved() != nil {
			return bilingual.Text{ZH: "告知有已缴保费的人员转出", EN: "announces the move of a person with a paid premium"}
		}
		if m.GetUnknown() {
			return bilingual.Text{ZH: "不知道冻结 " + m.GetHoldId(), EN: "has no record of hold " + m.GetHoldId()}
		}
		return bilingual.Text{ZH: "冻结 " + m.GetHoldId() + " 尚未决定", EN: "has not decided on hold " + m.GetHoldId() + " yet"}
	case *wirepb.Body_Ticket:
		return describeTicket(k.Ticket)
	}
	return describeOther(body)
}

func describeHoldAnswer(m *wirepb.HoldAnswer) bilingual.Text {
	if m.GetCode() != "" {
		return bilingual.Text{
			ZH: fmt.Sprintf("拒绝冻结 %s，原因 %s", m.GetHoldId(), m.GetCode()),
			EN: fmt.Sprintf("declines hold %s: %s", m.GetHoldId(), m.GetCode()),
		}
	}
	s := bilingual.Text{
		ZH: fmt.Sprintf("已为 %s 冻结 %s 元（共济人 %s）", m.GetHoldId(), yuan(m.GetAmount()), m.GetPayer()),
		EN: fmt.Sprintf("holds %s under %s (payer %s)", yuan(m.GetAmount()), m.GetHoldId(), m.GetPayer()),
	}
	if m.GetLimitedBy() != "" {
		s.ZH += "，受限于 " + m.GetLimitedBy()
		s.EN += ", limited by " + m.GetLimitedBy()
	}
	return s
}

func describeTicket(m *wirepb.Ticket) bilingual.Text {
	zh := fmt.Sprintf("参保地核验了使用人身份与凭证，许可 %s 就共济支付 %s 最多申请 %s 元，%s 前有效，可用共济关系：",
		m.GetVisitRegion(), m.GetPaymentId(), yuan(m.GetAmount()), timeText(m.GetExpires()))
	en := fmt.Sprintf("the beneficiary's home region has verified the person and credential, and allows %s to request "+
		"up to %s for payment %s until %s, under the grants",
		m.GetVisitRegion(), yuan(m.GetAmount()), m.GetPaymentId(), timeText(m.GetExpires()))
	var offers strings.Builder
	for _, o := range m.GetOffers() {
		offers.WriteString(" " + o.GetGrantId() + "@" + o.GetRegion())
	}
	return bilingual.Text{ZH: zh + offers.String(), EN: en + offers.String()}
}

func describeOther(body *wirepb.Body) bilingual.Text {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_Refund:
		m := k.Refund
		return bilingual.Text{
			ZH: fmt.Sprintf("请求将冻结 %s 已扣款中的 %s 元退回（退费 %s）", m.GetHoldId(), yuan(m.GetAmount()), m.GetRefundId()),
			EN: fmt.Sprintf("requests a refund of %s from the amount captured for hold %s (refund %s)",
				yuan(m.GetAmount()), m.GetHoldId(),
				m.GetRefundId()),
		}
	case *wirepb.Body_RefundAnswer:
		m := k.RefundAnswer
		s := bilingual.Text{
			ZH: fmt.Sprintf("退费 %s（冻结 %s）的状态为 %s", m.GetRefundId(), m.GetHoldId(), m.GetState()),
			EN: fmt.Sprintf("refund %s of hold %s is %s", m.GetRefundId(), m.GetHoldId(), m.GetState()),
		}
		if m.GetCode() != "" {
			s.ZH += "，原因 " + m.GetCode()
			s.EN += ": " + m.GetCode()
		}
		return s
	case *wirepb.Body_GrantNotice:
		m := k.GrantNotice
		return bilingual.Text{
			ZH: fmt.Sprintf("共济关系 %s（%s，经 %s 渠道）现为 %s", m.GetGrantId(), m.GetRelation(), m.GetChannel(), m.GetStatus()),
			EN: fmt.Sprintf("grant %s (%s, created through %s) is %s", m.GetGrantId(), m.GetRelation(), m.GetChannel(),
				m.GetStatus()),
		}
	case *wirepb.Body_MandateResult:
		m := k.MandateResult
		return bilingual.Text{
			ZH: fmt.Sprintf("代缴委托 %s 的 %d 年度结果为 %s，%s 元", m.GetMandateId(), m.GetYear(), m.GetStatus(), yuan(m.GetAmount())),
			EN: fmt.Sprintf("the premium for %d under mandate %s is %s, %s", m.GetYear(), m.GetMandateId(), m.GetStatus(),
				yuan(m.GetAmount())),
		}
	}
	return bilingual.Text{ZH: MessageKind(body) + " " + Subject(body), EN: MessageKind(body) + " about " + Subject(body)}
}
