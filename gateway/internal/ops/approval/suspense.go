package approval

// This file summarizes the act that records the payout of a suspense item, or returns it.

import (
	"errors"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

func (r Reader) summarizePayout(c *ledger.SettleIrregular) (*admin.ActSummary, error) {
	s := newSummary(say("record the payout of suspense item %s", "登记挂账款项 %s 的清退", c.Item.ID), say(
		"A payout is recorded only once and cannot be corrected. The gateway moves no money, so compare it with the record "+
			"of the payout first.", "清退只能登记一次，且无法更正。网关不会划转资金，请先与付款凭证核对。"))
	line := say("¥%s of %s, payout reference %q", "¥%s，日期 %s，付款凭证号 %q", c.Item.Amount, c.Item.Day, c.Reference)
	if c.End == ledger.EndReturned {
		s = newSummary(say("return suspense item %s to its account", "将挂账款项 %s 退回账户", c.Item.ID), say(
			"The gateway credits the payer's account, which cannot be undone. First confirm that the finance office has not "+
				"paid the item out.", "网关将把该款项记入共济人的账户，且无法撤回。请先向财务部门确认该款项尚未清退。"))
		line = say("¥%s of %s, decision %q", "¥%s，日期 %s，决定文号 %q", c.Item.Amount, c.Item.Day, c.Reference)
	}
	no, _, err := r.View.SuspenseOwner(&c.Item)
	p, failed := r.View.Person(no)
	if p != nil && r.WithPersons {
		addFact(s, "Payer: %s %s", "共济人：%s %s", p.MaskedName, p.MaskedNumber)
	}
	doubtful, unread := r.View.MayBePaidOut(&c.Item)
	if doubtful {
		addFact(s, "WARNING: this region was restored from a backup, and the item may have been paid "+
			"out before. Check that it is not paid twice.",
			"注意：本统筹区曾从备份恢复，该款项可能已清退过。请确认没有重复付款。")
	}
	inherited, unknown := r.View.FindInherited(&c.Item)
	if inherited != nil {
		addFact(s,
			"The item belongs to a payer of region %s, which has left. Check the recipient in that region's records.",
			"该款项属于已退出的统筹区 %s 的共济人，请在其记录中核实收款人。",
			inherited.Home)
	}
	if inherited != nil && inherited.InDoubt {
		addFact(s,
			"WARNING: that region may already have executed this refund. Check that it is not paid twice.",
			"注意：该统筹区可能已经执行过这笔退费。请确认没有重复付款。")
	}
	return addItems(s, []item{{c.Item.Amount, line}}), errors.Join(err, failed, unread, unknown)
}
