package search

// This file tells a payment in business steps. Their order follows from the protocol and not from clocks: request,
// holds, decision, captures and releases, refunds.

import (
	"cmp"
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

type story struct {
	own    *Records
	facts  *wirepb.PaymentFacts // nil if the visit region has not responded
	origin string
	out    []admin.Milestone
}

// ListMilestones returns the business steps of a payment. declined is the main reason if it was declined.
func (f *File) ListMilestones(own *Records, declined *admin.Words) []admin.Milestone {
	s := &story{own: own, facts: f.Payment, origin: OriginOf(f.ID)}
	parts := f.listParts()
	// An emergency payment that was declined can be completed later, which starts another attempt.
	changes, again := f.Payment.GetChanges(), time.Time{}
	for i, c := range slices.Backward(changes) {
		if c.GetFromState() != "" && !isForward(c.GetFromState()) && isForward(c.GetToState()) {
			changes, again = changes[i:], timeOf(c.GetTime())
			break
		}
	}
	if f.Payment != nil {
		s.add("requested", timeOf(f.Payment.GetCreated()), s.origin, f.Payment.GetAmount(),
			sayBy(namePlatform(f.Payment.GetPlatform()), "requested the payment.", "申请支付。"))
	}
	earlier := 0
	for ; !again.IsZero() && earlier < len(parts) && s.isEarlier(parts[earlier], again); earlier++ {
		s.addHold(parts[earlier])
	}
	if !again.IsZero() {
		s.add("requested", again, s.origin, f.Payment.GetAmount(),
			sayBy(s.findRequester(again), "requested the declined payment again.", "再次申请了此前未受理的支付。"))
	}
	for _, p := range parts[earlier:] {
		s.addHold(p)
	}
	s.addDecision(changes, declined)
	for _, p := range parts {
		s.addEnding(p)
	}
	if short := f.Payment.GetShortfall(); short > 0 {
		s.add("shortfall", timeOf(f.Payment.GetChanged()), s.origin, short,
			say("Shortfall: less was debited than the hospital confirmed.", "短款：实际扣款少于医院确认的金额。"))
	}
	s.addRefunds(parts)
	return s.out
}

// isForward reports whether a payment in this state is on its way to a capture.
func isForward(state string) bool {
	return slices.Contains([]string{
		client.PaymentRequested, client.PaymentHeld, client.PaymentCapturing, client.PaymentCaptured,
	}, state)
}

// add appends a milestone. The result is valid until the next call.
func (s *story) add(kind string, at time.Time, region string, fen int64, what admin.Words) *admin.Milestone {
	m := admin.Milestone{Kind: kind, At: at, Region: region, What: what}
	if fen > 0 {
		m.Amount = formatFen(fen)
	}
	s.out = append(s.out, m)
	return &s.out[len(s.out)-1]
}

func sayBy(who admin.Words, en, zh string) admin.Words {
	return joinWords(who, admin.Words{ZH: zh, EN: en})
}

func namePlatform(name string) admin.Words {
	switch name {
	case "":
		return say("The platform", "平台")
	case "unsigned": // api.UnsignedPlatform, which only a testnet allows
		return say("An unauthenticated platform", "平台（请求未签名）")
	case ledger.PremiumPlatform:
		return say("The premium collection", "保费代缴任务")
	}
	return say("Platform %s", "平台 %s ", name)
}

func nameOperators(names ...string) admin.Words {
	switch names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == "" }); len(names) {
	case 0:
		return say("An operator", "操作员")
	case 1:
		return say("Operator %s", "操作员 %s ", names[0])
	}
	return admin.Words{ZH: "操作员 " + strings.Join(names, " 和 ") + " ", EN: "Operators " + strings.Join(names, " and ")}
}

func quoteReason(reason string) *admin.Words {
	if reason == "" {
		return nil
	}
	return new(say("Reason: %s", "理由：%s", MaskReason(reason)))
}

// findRequester names the platform whose signed request took effect at a time. One platform may act for another, so
// without that evidence it names none.
func (s *story) findRequester(at time.Time) admin.Words {
	for _, r := range slices.Backward(s.own.Requests) {
		if r.At.UnixMicro() == at.UnixMicro() {
			return namePlatform(r.Platform)
		}
	}
	return namePlatform("")
}

// findLeg returns the visit region's own record of a leg, or an empty one.
func (s *story) findLeg(p part) *payment.Leg {
	if s.own.Payment == nil {
		return &payment.Leg{}
	}
	return cmp.Or(s.own.Payment.Leg(p.leg.GetId()), &payment.Leg{})
}

func (s *story) isEarlier(p part, again time.Time) bool {
	if s.own.Payment != nil {
		return s.findLeg(p).Earlier
	}
	return p.hold != nil && timeOf(p.hold.GetCreated()).Before(again)
}

func (p part) namePayer() string {
	who := cmp.Or(p.hold.GetPayer(), p.leg.GetPayer())
	return nameMasked(who.GetName(), who.GetNumber())
}

// reached returns when the hold first had a state, or the zero time.
func (p part) reached(state hold.State) time.Time {
	for _, c := range p.hold.GetChanges() {
		if c.GetToState() == state.String() {
			return timeOf(c.GetTime())
		}
	}
	return time.Time{}
}

func (p part) is(state hold.State) bool {
	return p.hold.GetState() == state.String() || p.leg.GetState() == state.String()
}

// held is the amount that was really held. A hold has an amount before its core system has confirmed it.
func (p part) held() int64 {
	if p.reached(hold.Placed).IsZero() && p.hold.GetCaptured() == 0 {
		return p.leg.GetAmount()
	}
	return p.hold.GetAmount()
}

func (s *story) addHold(p part) {
	h, leg := cmp.Or(p.hold, p.leg), s.findLeg(p)
	why := ExplainCode(cmp.Or(p.hold.GetCode(), p.leg.GetCode()))
	for _, d := range s.own.Declines {
		if d.GrantID == leg.GrantID && !leg.Earlier {
			why = &admin.Words{ZH: d.MessageZH, EN: d.Message}
		}
	}
	switch held := p.held(); {
	case !leg.GivenUp && p.is(hold.Declined):
		s.add("hold_declined", p.reached(hold.Declined), h.GetRegion(), 0,
			say("The payer's region declined the hold.", "共济人参保地拒绝冻结。")).Why = why
	case !leg.GivenUp && held > 0:
		m := s.add("held", p.reached(hold.Placed), h.GetRegion(), held,
			say("Money of the payer %s was held.", "冻结了共济人 %s 的资金。", p.namePayer()))
		if why != nil && held < max(p.hold.GetAsked(), leg.Asked.Fen()) {
			m.Why = new(joinWords(say("This is less than was requested.", "少于申请金额："), *why))
		}
	case !leg.GivenUp && p.is(hold.Requested):
		s.add("waiting", time.Time{}, h.GetRegion(), 0,
			say("The payer's region has not placed the hold yet.", "正在等待共济人参保地冻结。"))
	default:
		s.add("hold_declined", time.Time{}, h.GetRegion(), 0,
			say("The visit region or the payer's region did not respond in time, so the payer's money was not used.",
				"就医地或共济人参保地未及时响应，未使用该共济人的资金。"))
	}
}

// addDecision adds how the visit region ended the last attempt, whose state changes are given.
func (s *story) addDecision(changes []*wirepb.TraceEvent, declined *admin.Words) {
	i := slices.IndexFunc(changes, func(c *wirepb.TraceEvent) bool {
		return c.GetToState() != client.PaymentRequested && c.GetToState() != client.PaymentHeld
	})
	if i < 0 {
		return
	}
	at, status := timeOf(changes[i].GetTime()), s.facts.GetStatus()
	switch {
	case status == client.PaymentDeclined:
		s.add("declined", at, s.origin, 0, say("The payment was declined.", "支付未受理。")).Why = declined
	case isForward(status):
		s.addConfirmation(at, changes[i].GetFromState() == client.PaymentRequested)
	case status == client.PaymentExpired,
		status == client.PaymentReleasing && !at.Before(timeOf(s.facts.GetDecideBy())):
		s.add("expired", at, s.origin, 0, say("The payment expired.", "支付已过期。")).Why = new(say(
			"The platform neither confirmed nor cancelled it before the deadline.", "平台未在决定时限内确认或取消。"))
	default:
		s.add("cancelled", at, s.origin, 0, sayBy(s.findRequester(at), "cancelled the payment.", "取消了支付。"))
	}
}

// addConfirmation has an amount only in the visit region, because no other region receives the confirmed total.
// A payment that was never held for the platform was confirmed automatically. A reversal clears its AutoConfirm.
func (s *story) addConfirmation(at time.Time, wasNeverHeld bool) {
	m := s.add("confirmed", at, s.origin, 0, sayBy(s.findRequester(at), "confirmed the payment.", "确认了支付。"))
	p := s.own.Payment
	if wasNeverHeld || p != nil && p.AutoConfirm {
		m.What = say("The payment was confirmed automatically, as the platform had requested.", "按平台的要求自动确认了支付。")
	}
	if p == nil || p.Confirmed == 0 {
		return
	}
	m.Amount = p.Confirmed.String()
	if rest := p.Amount - p.Confirmed; rest > 0 {
		m.Why = new(say("The other %s yuan of the request are not covered.", "申请金额中其余的 %s 元不由共济支付。", rest.String()))
	}
}

func (s *story) addEnding(p part) {
	h, held := cmp.Or(p.hold, p.leg), p.held()
	if at := p.reached(hold.InDoubt); !at.IsZero() {
		s.add("in_doubt", at, h.GetRegion(), 0,
			say("The hold became in doubt because the visit region's decision had not arrived.", "冻结存疑：未收到就医地的决定。"))
	}
	s.addActs(h.GetId(), h.GetRegion())
	switch captured := max(p.hold.GetCaptured(), p.leg.GetCaptured()); {
	case captured > 0:
		m := s.add("captured", p.reached(hold.Captured), h.GetRegion(), captured,
			say("The payer %s was debited.", "已从共济人 %s 扣款。", p.namePayer()))
		if captured < held {
			m.Why = new(say("The other %s yuan were not debited and are no longer held.", "其余 %s 元未扣款，也不再冻结。",
				formatFen(held-captured)))
		}
	case p.is(hold.CaptureFailed) && !p.is(hold.Released):
		m := s.add("capture_failed", p.reached(hold.CaptureFailed), h.GetRegion(), 0,
			say("The payer %s could not be debited.", "未能从共济人 %s 扣款。", p.namePayer()))
		m.Why = s.explainClaim(p)
	case p.is(hold.Released) && held > 0 && !s.findLeg(p).GivenUp && judgeMoney(p.hold) == admin.MoneyNone:
		s.add("released", p.reached(hold.Released), h.GetRegion(), held,
			say("The hold of the payer %s was released.", "已为共济人 %s 解冻。", p.namePayer())).Why = s.explainClaim(p)
	}
}

func (s *story) explainClaim(p part) *admin.Words {
	if !s.findLeg(p).Claim {
		return nil
	}
	return new(say("The operators of the payer's region had forced a release.", "共济人参保地的操作员已强制解冻。"))
}

// addActs adds what this region's operators did to a hold or a refund.
func (s *story) addActs(id, region string) {
	var forced *admin.Words
	for i := range s.own.acts[id] {
		l := &s.own.acts[id][i]
		who, why := nameOperators(l.Operator), quoteReason(JoinReason(l.Attrs))
		switch l.Event {
		case EventAskedAgain:
			s.add("asked_again", l.At, region, 0, sayBy(who, "queried the visit region again.", "再次询问了就医地。")).Why = why
		case EventRefundRetried:
			s.add("refund_retried", l.At, region, 0, sayBy(who, "retried the refund.", "重试了退费。")).Why = why
		default:
			forced = why
		}
	}
	if h := s.own.holds[id]; h != nil && h.ByForce { // the hold keeps the names longer than the state keeps audit lines
		at := h.Ended
		for _, c := range h.StateChanges {
			if hold.State(c.State) == hold.Releasing {
				at = c.At
			}
		}
		s.add("force_released", at, region, 0, sayBy(nameOperators(h.Forced...), "forced a release.", "强制解冻。")).Why = forced
	}
}

// addRefunds adds each refund in the visit region. Other regions know the refunds to their own payers, and the sums of
// the others.
func (s *story) addRefunds(parts []part) {
	for _, r := range s.own.refunds {
		s.add("refund_requested", r.Created, s.origin, r.Amount.Fen(),
			sayBy(namePlatform(r.Request.Platform), "requested a refund.", "申请退费。")).Why = quoteReason(r.Reason)
		s.addActs(r.ID, s.origin)
		_, changed := spanOf(r.StateChanges)
		if !r.State().Final() {
			changed = time.Time{}
		}
		for _, l := range r.Legs {
			if i := slices.IndexFunc(parts, func(p part) bool { return p.leg.GetId() == l.HoldID }); i >= 0 {
				s.addReturn(parts[i], changed, l.Amount.Fen(), l.State.String(), cmp.Or(l.Code, s.findReturnCode(l.HoldID, r.ID)))
			}
		}
	}
	if s.own.Payment != nil {
		return
	}
	for _, p := range parts {
		h := cmp.Or(p.hold, p.leg)
		for _, r := range s.own.returns[h.GetId()] {
			s.addActs(r.RefundID, h.GetRegion())
			s.addReturn(p, r.Ended, r.Amount.Fen(), r.State.String(), r.Code)
		}
		if len(s.own.returns[h.GetId()]) == 0 && h.GetRefunded() > 0 {
			s.addReturn(p, time.Time{}, h.GetRefunded(), refund.Done.String(), "")
		}
	}
}

// findReturnCode returns the code of a refund to one of this region's own payers.
func (s *story) findReturnCode(holdID, refundID string) code.Code {
	for _, r := range s.own.returns[holdID] {
		if r.RefundID == refundID {
			return r.Code
		}
	}
	return ""
}

func (s *story) addReturn(p part, at time.Time, fen int64, state string, why code.Code) {
	kind, what := "waiting", say("The refund to the payer %s is not complete.", "向共济人 %s 的退费尚未完成。", p.namePayer())
	switch {
	case state == refund.Failed.String():
		kind, what = "refund_failed", say("The refund to the payer %s failed.", "向共济人 %s 退费失败。", p.namePayer())
	case state == refund.Done.String() && why == code.AccountClosed:
		kind, what = "refunded", say("The refund to the payer %s is a suspense item.", "退给共济人 %s 的款项已挂账。", p.namePayer())
	case state == refund.Done.String() && s.own.holds[cmp.Or(p.hold, p.leg).GetId()] == nil:
		// Only the payer's region knows whether the money has reached the account, or is a suspense item.
		kind, what, why = "refunded", say("The payer's region accepted the refund for the payer %s.",
			"共济人参保地已受理对共济人 %s 的退费。", p.namePayer()), ""
	case state == refund.Done.String():
		kind, what, why = "refunded", say("The payer %s was refunded.", "已退回共济人 %s。", p.namePayer()), ""
	}
	s.add(kind, at, cmp.Or(p.hold, p.leg).GetRegion(), fen, what).Why = ExplainCode(string(why))
}
