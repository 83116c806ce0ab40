package search

// This file says who owns the next step of a payment, and by when.

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// How long a step may take where the protocol sets no deadline.
const (
	machineWithin = payment.ResendFirst // by then a message or call has been repeated
	personWithin  = 24 * time.Hour
)

// causeReleaseUnconfirmed has no deadline, because a peer's outage must not make a finished payment overdue.
const causeReleaseUnconfirmed = "release_unconfirmed"

const causeStillOwed = "still_owed"

// Judge sees open things from one region at one time.
type Judge struct {
	Self string
	Now  time.Time
}

// cause is why something is not finished, and what its owner does about it.
type cause struct{ owner, whyZH, whyEN, whatZH, whatEN string }

var causes = map[string]cause{
	"under_way": {admin.OwnerGateway, "正在处理。", "This is in progress.", "无需操作。", "No action is needed."},
	"undecided": {
		admin.OwnerPlatform, "资金已冻结，等待医院的决定。", "The money is held until the hospital confirms or cancels the payment.",
		"确认或取消；逾期由就医地解冻。", "Confirm or cancel the payment. After the deadline, the visit region releases the hold.",
	},
	"core_silent": {
		admin.OwnerCore, "核心系统尚未响应。", "The core system has not responded.",
		"用 gateway status 检查核心系统，并确认该账户仍然存在；网关会自动重试。",
		"Check the core system with gateway status, and that it still has the account. The gateway retries automatically.",
	},
	"home_silent": {
		admin.OwnerOperators, "就医地尚未收到共济人参保地的响应。", "The visit region has not received a response from the payer's region.",
		"检查该地网关、核心系统及 Kafka；恢复后自动完成。",
		"Check that region's gateway, its core system and Kafka. The work completes automatically when they recover.",
	},
	"origin_silent": {
		admin.OwnerOperators, "就医地未响应。", "The visit region is not responding.",
		"检查该地网关及 Kafka；恢复后自动继续。",
		"Check that region's gateway and Kafka. The work continues automatically when they recover.",
	},
	causeReleaseUnconfirmed: {
		admin.OwnerGateway, "支付已结束。一个未出资的统筹区尚未确认解冻。",
		"The payment is finished. A region that paid nothing has not yet confirmed the release of its hold.",
		"无需操作；该地恢复后自动完成。", "No action is needed. The release completes when that region responds.",
	},
	"in_doubt": {
		admin.OwnerOperators, "冻结存疑：未收到就医地的决定。",
		"The hold is in doubt because the visit region's decision has not arrived.",
		"恢复该地网关或链路；仅凭其书面确认方可强制解冻。",
		"Restore that region's gateway or the link to it. Force a release only with that region's written confirmation.",
	},
	"shortfall": {
		admin.OwnerOperators, "实际扣款少于医院确认的金额。", "The captured amount is less than the amount that the hospital confirmed.",
		"如尚未清算，与共济人参保地清算差额。", "Settle the difference with the payer's region, if that has not been done yet.",
	},
	"refund_failed": {
		admin.OwnerPlatform, "退费失败。", "A refund has failed.",
		"待参保地排除原因后重新发起退费。", "Request the refund again after the payer's region has fixed the cause.",
	},
	causeStillOwed: {
		admin.OwnerOperators, "该账单已冲正，但仍有款项未退还。", "The bill was reversed, but some money has not been returned.",
		"请按就医地的告警处理。", "Follow the alarm in the visit region.",
	},
	"notice_failing": {
		admin.OwnerPlatform, "平台的通知地址调用失败。", "Notices cannot be delivered to the platform's webhook address.",
		"修复该地址（gateway notices list）后重发。",
		"Fix the webhook address (see gateway notices list), and then retry the notices.",
	},
	"premium_amount": {
		admin.OwnerOperators, "规则中的保费属于其他年度或未注明年度，或核心系统返回的金额无效或超过上限。",
		"The rules state no premium for this year, or the core system's amount is invalid or above the ceiling.",
		"请更正规则中的 insured_year 和金额，或核心系统中的应缴金额。",
		"Correct insured_year and the amounts in the rules, or the amount in the core system.",
	},
	"premium_waits": {
		admin.OwnerGateway, "保费尚未代缴成功。", "The premium has not been paid yet.",
		"缴费期内每日自动重试。", "The gateway retries on each day of the premium season.",
	},
	causeUnknownPerson: {
		admin.OwnerOperators, "核心系统中查无该共济关系的一方，支付将被拒绝。",
		"The core system does not know a person of this grant, so payments are declined.",
		"请在核心系统中恢复该人员，或用 gateway people event 登记其转出、死亡或新证件号码。",
		"Restore the person in the core system, or enter the move, death or new number with gateway people event.",
	},
	causeOtherName: {
		admin.OwnerOperators, "该共济关系一方的姓名与核心系统不符。", "The core system has another name for a person of this grant.",
		"请用 gateway people event new_name 登记新姓名。", "Enter the new name with gateway people event new_name.",
	},
	causeNumberChanged: {
		admin.OwnerOperators, "共济人的账户还登记在另一个证件号码下，该共济关系的支付和追加额度将被拒绝。",
		"The payer's account is also known under another identity number, so this grant's payments and top-ups are declined.",
		"请确认核心系统中只保留现号码，再用 gateway people event new_number 登记变更。",
		"Make sure that the core system knows only the present number, and enter it with gateway people event new_number.",
	},
	causeLookupFails: {
		admin.OwnerOperators, "核心系统查询该共济关系的一方时持续出错，支付将被拒绝。",
		"The core system keeps failing for a person of this grant, so payments are declined.",
		"请核心系统运维方修复该人员的记录。", "Ask the core system's administrators to repair the person's record.",
	},
	causeSuspense: {
		admin.OwnerOperators, "共济人账户已注销，应退回的款项已挂账。",
		"The payer's account is closed, so the money that was to return to it is kept as a suspense item.",
		"向共济人或其继承人清退该款项，再登记付款凭证号。如账户已恢复，可改用 --as returned 退回账户。",
		"Pay the money to the payer or the heirs, then record the payout reference. If the account is open again, " +
			"you can use --as returned instead.",
	},
	causeSuspenseRestored: {
		admin.OwnerOperators, "该挂账款项可能已清退，清退记录可能在恢复时丢失。",
		"This suspense item may already be paid out, because a restore can lose the record of a payout.",
		"付款前请先在付款记录中查找该冻结号。如已清退，只需登记原付款凭证号。",
		"Before you pay, search the payout records for the hold. If the refund was paid out, only record the reference " +
			"of that payout.",
	},
	admin.KindAlarm: {
		admin.OwnerOperators, "", "",
		"如之后告警仍未关闭，请填写理由将其关闭。", "If the alarm is still open afterwards, resolve it with a reason.",
	},
	admin.KindIrregular: {admin.OwnerOperators, "该异常项尚未了结。", "This irregular item has not been settled.", "", ""},
	"second_person":     {admin.OwnerSecond, "", "", "批准或驳回；逾期作废。", "Approve or reject it before it expires."},
}

var ownerWords = map[string][2]string{
	admin.OwnerPlatform:  {"%s 的医院平台", "the hospital's platform in %s"},
	admin.OwnerGateway:   {"%s 的网关", "the gateway of %s"},
	admin.OwnerCore:      {"%s 的核心系统", "the core system of %s"},
	admin.OwnerOperators: {"%s 的操作员", "the operators of %s"},
	admin.OwnerSecond:    {"%s 的另一名操作员", "a second operator of %s"},
}

func (j Judge) newStep(code, region string, by time.Time) *admin.Step {
	c := causes[code]
	return &admin.Step{
		Owner: c.owner, Region: region, Who: say(ownerWords[c.owner][1], ownerWords[c.owner][0], region), Code: code,
		Cause: admin.Words{ZH: c.whyZH, EN: c.whyEN}, What: admin.Words{ZH: c.whatZH, EN: c.whatEN},
		By: by, Overdue: !by.IsZero() && j.Now.After(by),
	}
}

func addCode(s *admin.Step, code code.Code) *admin.Step {
	if code != "" {
		s.Cause = joinWords(s.Cause, admin.Words{ZH: code.MessageZH(), EN: code.Message()})
	}
	return s
}

// findStep names what the others wait for: a core system before the region that waits for it, money before notices.
func (j Judge) findStep(f *File, gaps map[string]string) *admin.Step {
	var atHome, returning *admin.Step
	for _, p := range f.listParts() {
		s := j.judgeHold(p.hold)
		if s != nil && s.Owner == admin.OwnerCore {
			return s
		}
		if atHome == nil || s != nil && len(s.Offers) > 0 {
			atHome = s
		}
		returning = cmp.Or(returning, j.judgeRefund(p.hold.GetRefund()))
	}
	origin := OriginOf(f.ID)
	if f.Payment != nil {
		s := cmp.Or(j.judgePayment(f.Payment, gaps), j.judgeKeptMoney(f), returning, j.judgeAftermath(f.Payment),
			j.judgeRelease(f.Payment))
		if s != nil && atHome != nil && len(atHome.Offers) > 0 {
			s.Offers = append(s.Offers, atHome.Offers[0]) // no release by force while the origin knows the payment
		}
		return cmp.Or(s, atHome)
	}
	if gaps[origin] == GapNoAnswer && atHome != nil && atHome.Owner != admin.OwnerOperators {
		return j.newStep("origin_silent", origin, atHome.By)
	}
	return cmp.Or(atHome, returning) // holds that have ended need nothing from the visit region
}

// judgeHold returns nil for a hold that has ended, or none.
func (j Judge) judgeHold(h *wirepb.HoldFacts) *admin.Step {
	origin := OriginOf(h.GetPaymentId())
	switch h.GetState() {
	case "", hold.Declined.String(), hold.Released.String(), hold.Captured.String(), hold.CaptureFailed.String():
		return nil
	case hold.Placed.String():
		return j.newStep("undecided", origin, timeOf(h.GetDecideBy()))
	case hold.InDoubt.String():
		s := j.newStep("in_doubt", origin, timeOf(min(h.GetDecideBy(), h.GetChanged())))
		if h.GetRegion() == j.Self {
			s.Offers = []admin.Offer{
				newOffer("ask_again", "holds", h.GetId(), "ask-again", say("Query the visit region again", "再次询问就医地")),
				newOffer("force_release", "holds", h.GetId(), "force-release", say("Force a release", "强制解冻")),
			}
			s.Offers[1].Two = true
		}
		return s
	}
	return j.newStep("core_silent", h.GetRegion(), timeOf(h.GetChanged()).Add(machineWithin))
}

// judgePayment returns nil for a finished payment, unless its own region's core system still has work to do.
func (j Judge) judgePayment(p *wirepb.PaymentFacts, gaps map[string]string) *admin.Step {
	origin, by := OriginOf(p.GetId()), timeOf(p.GetChanged()).Add(machineWithin)
	switch {
	case p.GetStatus() == client.PaymentRequested:
		return j.newStep("under_way", origin, by)
	case p.GetStatus() == client.PaymentHeld && p.GetPlatform() == ledger.PremiumPlatform:
		return j.newStep("core_silent", origin, timeOf(p.GetDecideBy()))
	case p.GetStatus() == client.PaymentHeld:
		return j.newStep("undecided", origin, timeOf(p.GetDecideBy()))
	}
	for _, l := range p.GetLegs() {
		switch {
		case l.GetState() != payment.LegCapturing.String() && l.GetState() != payment.LegReleasing.String():
		case l.GetRegion() == origin:
			return j.newStep("core_silent", origin, by)
		case isFinished(p):
		case j.Now.After(by) || gaps[l.GetRegion()] == GapNoAnswer:
			return j.newStep("home_silent", l.GetRegion(), by)
		default:
			return j.newStep("under_way", l.GetRegion(), by)
		}
	}
	return nil
}

func isFinished(p *wirepb.PaymentFacts) bool {
	return slices.ContainsFunc(payment.States(), func(s payment.State) bool {
		return s.Final() && s.String() == p.GetStatus()
	})
}

// judgeKeptMoney finds a late release of money that the payer's region itself reports as held or taken.
func (j Judge) judgeKeptMoney(f *File) *admin.Step {
	by := timeOf(f.Payment.GetChanged()).Add(machineWithin)
	for _, p := range f.listParts() {
		if j.Now.After(by) && p.leg.GetState() == payment.LegReleasing.String() && judgeMoney(p.hold) != admin.MoneyNone {
			return j.newStep("home_silent", p.leg.GetRegion(), by)
		}
	}
	return nil
}

// judgeRelease finds a peer that has not confirmed a release, if judgePayment has found nothing.
func (j Judge) judgeRelease(p *wirepb.PaymentFacts) *admin.Step {
	for _, l := range p.GetLegs() {
		if l.GetState() == payment.LegReleasing.String() {
			return j.newStep(causeReleaseUnconfirmed, l.GetRegion(), time.Time{})
		}
	}
	return nil
}

// judgeAftermath finds what is left to do for a payment that has ended.
func (j Judge) judgeAftermath(p *wirepb.PaymentFacts) *admin.Step {
	origin, changed := OriginOf(p.GetId()), timeOf(p.GetChanged())
	switch {
	case p.GetRefund() != nil && (!p.GetRefund().GetFailed() || p.GetRepaid() == 0): // No refund can follow a payout.
		return j.judgeRefund(p.GetRefund())
	case p.GetIsOwed():
		return j.newStep(causeStillOwed, origin, changed.Add(personWithin))
	case p.GetShortfall() > 0:
		return j.newStep("shortfall", origin, changed.Add(personWithin))
	case p.GetNotice() == noticeFailing:
		return j.judgeAddress(origin, p.GetPlatform(), changed)
	case p.GetNotice() == noticeWaiting:
		return j.newStep("under_way", origin, changed.Add(machineWithin))
	}
	return nil
}

func (j Judge) judgeRefund(r *wirepb.RefundFacts) *admin.Step {
	if r == nil {
		return nil
	}
	origin, created, errCode := OriginOf(PaymentOf(r.GetId())), timeOf(r.GetCreated()), code.Code(r.GetCode())
	why := "home_silent"
	switch {
	case r.GetFailed():
		return addCode(j.newStep("refund_failed", origin, created.Add(personWithin)), errCode)
	case errCode == "":
		why = "under_way"
	case errCode == code.CoreUnavailable:
		why = "core_silent"
	}
	s := j.newStep(why, r.GetRegion(), created.Add(refund.AlarmAfter))
	s.Cause = joinWords(say("A refund is not complete.", "退费未完成。"), s.Cause)
	if origin == j.Self || r.GetRegion() == j.Self && why == "core_silent" {
		s.Offers = []admin.Offer{newOffer("retry_refund", "refunds", r.GetId(), "retry", say("Retry the refund", "重试退费"))}
	}
	return s
}

func (j Judge) judgeAddress(region, platform string, since time.Time) *admin.Step {
	s := j.newStep("notice_failing", region, since.Add(machineWithin))
	if body, err := json.Marshal(admin.NoticeRetry{Platform: platform}); err == nil && region == j.Self {
		o := newOffer("retry_notice", "notices", platform, "retry", say("Retry the notice", "重发通知"))
		o.Path, o.Body = "/admin/v1/notices/retry", string(body)
		s.Offers = []admin.Offer{o}
	}
	return s
}

// quoteWord quotes an id for a shell: other regions make up ids, and operators paste commands.
func quoteWord(id string) string {
	if plain := strings.ReplaceAll(id, "/", ""); url.QueryEscape(plain) == plain {
		return id
	}
	return "'" + strings.ReplaceAll(id, "'", `'\''`) + "'"
}

func newOffer(act, things, id, verb string, label admin.Words) admin.Offer {
	return admin.Offer{
		Act: act, Label: label, Path: "/admin/v1/" + things + "/" + url.PathEscape(id) + "/" + verb,
		Command: "gateway " + things + " " + verb + " " + quoteWord(id),
	}
}
