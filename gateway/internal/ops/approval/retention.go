package approval

// This file summarizes the order that deletes expired archives and identities.

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

func summarizeDeletion(c *ledger.OrderDeletion) *admin.ActSummary {
	n := c.Expected
	s := newSummary(say("permanently delete the expired data from before %s", "永久删除 %s 之前的过期数据", date.Of(c.Before)),
		say("All nodes and backup stores delete this data, and a restore does not bring it back. A deleted payment can no "+
			"longer be found, proven or refunded. First make sure that no audit, dispute or lawsuit needs the data.",
			"所有节点和备份位置都将删除这些数据，从备份恢复也无法找回。被删除的支付无法再查询、举证或退费。请先确认没有审计、争议或诉讼需要这些数据。"),
		describeRange(say("Payment archives", "支付归档"), c.From.Payments, c.Through.Payments),
		describeRange(say("Evidence archives", "证据归档"), c.From.Evidence, c.Through.Evidence),
		describeRange(say("Audit log lines", "审计日志记录"), c.From.Audit, c.Through.Audit),
		say("Identities, with their ended grants: at most %d of the %d that were checked",
			"身份信息（连同已结束的授权）：已检查 %[2]d 人，最多删除 %[1]d 人", n.Expired, n.Checked))
	if n.Partial {
		addFact(s,
			"This is only a random sample. The other identities are checked and deleted by the same conditions.",
			"这只是随机样本。其余人员将按同样的条件检查和删除。")
	}
	return s
}

func describeRange(series admin.Words, from, through uint64) admin.Words {
	if through <= from {
		return say("%s: none", "%s：无", series)
	}
	return say("%s: %d to %d", "%s：第 %d 至 %d 号", series, from+1, through)
}
