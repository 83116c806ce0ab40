package approval

// This file summarizes the steps of a recovery after a restore.

import (
	"errors"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

func describeLoss(h ledger.History) admin.Words {
	return say("Changes after %s (Beijing time) may be lost.", "%s（北京时间）之后的变更可能已丢失。",
		h.LostFrom.In(date.Beijing()).Format(time.DateTime))
}

func (r Reader) summarizeBeginning(c *ledger.BeginRecovery) *admin.ActSummary {
	h := r.InForce.History
	s := newSummary(say("begin the recovery of this region", "开始本统筹区的恢复处理"), say(
		"A new epoch begins with all peers, and old nodes that still run stop permanently. First make sure that the old "+
			"nodes are lost, and that the newest backup was restored.",
		"批准后与所有统筹区开始新的纪元，仍在运行的旧节点将永久停止。请先确认旧节点已无法使用，且所用备份是最新的。"),
		describeLoss(h), say("New generation: %d", "新的代次：%d", c.Generation))
	if h.Stage == ledger.StageComparing {
		addFact(s, "The recovery has already begun, so this changes nothing.", "恢复处理已经开始，此操作不再产生变化。")
	}
	return s
}

func (r Reader) summarizeFinish() (*admin.ActSummary, error) {
	h := r.InForce.History
	s := newSummary(say("finish the recovery and reopen this region", "结束恢复处理并恢复支付"), say(
		"Payments resume immediately, and this cannot be withdrawn. First make sure that these changes from the lost "+
			"interval were entered again: revocations of platform keys and operators, rule changes, pauses and account entries.",
		"批准后立即受理支付，且无法撤回。请先确认已重新执行丢失时段内对平台密钥和操作员的吊销，并已补录规则变更、暂停和账务登记。"),
		describeLoss(h), say("A local grant that was revoked in the lost interval pays again until its platform sends the "+
			"revocation again. Call the platforms first.",
			"丢失时段内撤销的本地授权将恢复支付，直至平台重新发送撤销请求。请先电话通知各平台。"))
	if r.InForce.CoreLoss.IsRecovering {
		s.Facts = append(s.Facts, say("The core system has lost data too. This region's accounts stay stopped until two "+
			"operators have run gateway core repair.", "核心系统也丢失了数据。在两名操作员执行 gateway core repair 之前，本统筹区的账户仍无法支付。"))
	}
	sources, err := r.View.Sources()
	var sum ledger.RebuildCounts
	var open []string
	for _, x := range sources {
		sum.Holds, sum.Legs = sum.Holds+x.Counts.Holds, sum.Legs+x.Counts.Legs
		sum.Refunds, sum.Grants = sum.Refunds+x.Counts.Refunds, sum.Grants+x.Counts.Grants
		if slices.Contains(h.Pending, x.Region) || slices.Contains(h.Unsettled, x.Region) {
			open = append(open, string(x.Region))
		}
	}
	addFact(s, "Rebuilt: holds %d, legs %d, refunds %d, grants %d",
		"已重建：冻结 %d 笔，分项 %d 笔，退费 %d 笔，授权 %d 个", sum.Holds, sum.Legs, sum.Refunds, sum.Grants)
	if len(open) > 0 {
		s.Facts = append(s.Facts, say(
			"Peers left to compare: %d, including %s. Requests that they might have paid are still rejected.",
			"尚有 %d 个统筹区未完成比对，其中有 %s。可能已由其支付的请求仍将被拒绝。",
			len(open), strings.Join(open[:min(len(open), itemsShown)], ", ")))
	}
	if len(h.Opaque) > 0 {
		addFact(s,
			"Peers that might have paid any request: %d. All requests for visits up to today are still rejected.",
			"有 %d 个统筹区可能已支付任何请求，就诊日期不晚于今日的请求全部仍将被拒绝。",
			len(h.Opaque))
	}
	return s, err
}

func summarizeIgnoring(c *ledger.IgnorePeer) *admin.ActSummary {
	return newSummary(say("stop blocking all requests because of region %s", "不再因统筹区 %s 暂缓全部请求", c.Peer), say(
		"This cannot be withdrawn. A request that this peer paid in the lost interval may be paid twice when it is "+
			"retried, if the grant that paid is no longer offered. Accounts in the embedded account store may be overdrawn.",
		"无法撤回。该统筹区在丢失时段已支付的请求，如其授权已不再可用，重试时可能被重复支付；内置账本的账户可能透支。"))
}

func warnOfAttribution() admin.Words {
	return say("The amount counts toward the payer's statement and quotas, and the payer's platform is notified. The "+
		"embedded account store also debits the payer, which cannot be undone. Check with the core system or the visit "+
		"region first.",
		"该款项将计入共济人的明细和额度，其平台将收到通知。使用内置账本时，还将从其账户扣除，且无法撤销。请先与核心系统或就医地核对。")
}

// describeParties names the payer and the beneficiary of a grant in masked form.
func (r Reader) describeParties(grantID string) (admin.Words, error) {
	g, err := r.View.Grant(grantID)
	if g == nil {
		return say("This region has no such grant.", "本统筹区没有该授权。"), err
	}
	name := func(no string) string {
		p, failed := r.View.Person(no)
		if err = errors.Join(err, failed); p == nil {
			return "?"
		}
		return p.MaskedName + " " + p.MaskedNumber
	}
	words := say("Payer %s, beneficiary %s", "共济人 %s，使用人 %s", name(string(g.Payer)), name(string(g.Beneficiary)))
	return words, err
}

func (r Reader) summarizeAttributions(c *ledger.AttributeHolds) (*admin.ActSummary, error) {
	s := newSummary(say("attribute %d holds to grants", "将 %d 笔冻结归入授权", len(c.List)), warnOfAttribution())
	var items []item
	for i := range c.List {
		one, err := r.summarizeAttribution(&c.List[i])
		if err != nil {
			return nil, err
		}
		words := one.Title
		for _, fact := range one.Facts {
			words = say("%s; %s", "%s；%s", words, fact)
		}
		amount, _ := money.Parse(one.Sum) // It is empty for an unknown hold.
		items = append(items, item{amount, words})
	}
	return addItems(s, items), nil
}

func (r Reader) summarizeAttribution(c *ledger.AttributeHold) (*admin.ActSummary, error) {
	parties, err := r.describeParties(c.GrantID)
	if err != nil {
		return nil, err
	}
	s := newSummary(say("attribute hold %s to grant %s", "将冻结 %s 归入授权 %s", c.HoldID, c.GrantID),
		warnOfAttribution(), parties)
	h, err := r.View.Hold(c.HoldID)
	if h == nil {
		addFact(s, "This region has no such hold.", "本统筹区没有该笔冻结。")
		claim, unread := r.View.Alarm(ledger.AlarmUnattributed, c.HoldID)
		if claim != nil {
			s.Count, s.Sum = 1, claim.Amount.String()
			addFact(s, "Region %s claims a capture of ¥%s, without proof.",
				"统筹区 %s 称已扣款 ¥%s，但没有证据。", claim.Peer, claim.Amount)
		}
		return s, errors.Join(err, unread)
	}
	s.Title, s.Count, s.Sum = say("%s (¥%s)", "%s（¥%s）", s.Title, h.Amount), 1, h.Amount.String()
	s.Facts = []admin.Words{
		parties,
		say("Payment %s in region %s", "支付 %s，就医地 %s", h.PaymentID, h.Origin),
		say("Current state of the hold: %s, captured ¥%s", "冻结当前状态：%s，已扣款 ¥%s", h.State, h.Captured),
	}
	if h.Account != "" && h.GrantID != c.GrantID {
		addFact(s, "This corrects the attribution to grant %s", "此操作更正原先归入的授权 %s", h.GrantID)
	}
	g, err := r.View.Grant(c.GrantID)
	if g != nil {
		addFact(s,
			"The grant is %s, and its beneficiary is insured in region %s", "授权当前状态：%s，使用人参保地 %s",
			g.Status, g.BeneficiaryRegion)
	}
	return s, err
}
