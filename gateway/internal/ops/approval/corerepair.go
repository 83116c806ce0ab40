package approval

// This file summarizes the request to repair a core system.

import (
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

func formatMoment(t time.Time) string { return t.In(date.Beijing()).Format(time.DateTime) }

func (r Reader) summarizeRepair(c *ledger.RepairCore) *admin.ActSummary {
	s := newSummary(say("repair the core system from %s Beijing time", "修复核心系统，起始时间为北京时间 %s", formatMoment(c.Since)),
		say("The gateway debits and credits the accounts, which cannot be undone. Approve only if all of this is true. "+
			"(1) The former server is permanently stopped, and this one is not a test copy. (2) The accounts lack these "+
			"movements too: they were restored with the gateway's tables, and nobody has corrected them by hand. (3) The "+
			"agency has entered its own lost credits again.",
			"网关将对账户扣款和入账，且无法撤回。请确认以下各项后再批准：（1）原服务器已永久停用，当前服务器不是测试副本；"+
				"（2）账户同样缺少这些资金变动，即账户表与网关的表一同还原，且无人手工更正过；（3）经办机构已补录自己丢失的划入。"))
	s.Facts = r.warnOfRepair(c)
	var all ledger.LostSum
	for _, kind := range []struct {
		name admin.Words
		sum  ledger.LostSum
	}{
		{say("Captures to repeat", "待重做的扣款"), c.Captures},
		{say("Payments with refunds to repeat", "有待重做退费的支付"), c.Refunds},
		{say("Open holds to repeat", "待重做的未结冻结"), c.Holds},
		{say("Releases to repeat", "待重做的解冻"), c.Releases},
		{say("Premiums to register again", "待重新登记的保费"), c.Premiums},
		{say("Wallets whose backing holds differ", "额度冻结不符的钱包"), c.Wallets},
		{say("Differences that only get an alarm", "只告警、不重做的差异"), c.Unrepeatable},
	} {
		s.Facts = append(s.Facts, say("%s: count %d, sum ¥%s", "%s：%d 笔，合计 ¥%s", kind.name, kind.sum.Count, kind.sum.Amount))
		all.Count += kind.sum.Count
		all.Amount += kind.sum.Amount
	}
	s.Count, s.Sum = all.Count, all.Amount.String()
	for _, m := range c.Examples {
		s.Facts = append(s.Facts, say("Example for the database's administrator: %s, ¥%s, at %s",
			"供数据库管理员核对的示例：%s，¥%s，时间 %s", m.Ref, m.Amount, formatMoment(m.At)))
	}
	return s
}

func (r Reader) warnOfRepair(c *ledger.RepairCore) []admin.Words {
	var warnings []admin.Words
	if c.Older > 0 {
		warnings = append(warnings, say("WARNING: movements from before this time are missing too (at least %d), and "+
			"are not repeated. If the backup is older, reject this request and give an earlier time.",
			"注意：此时间之前的资金变动也有缺失（至少 %d 笔），它们不会被重做。如果备份更早，请驳回本申请并改用更早的时间。", c.Older))
	}
	if accepted := r.InForce.CoreLoss.Accepted; !accepted.Before(c.Since) {
		warnings = append(warnings, say("WARNING: operators used new_core at %s. If they changed the system or "+
			"corrected accounts by hand, this repair would move that money twice.",
			"注意：操作员曾于 %s 使用 new_core。如果当时更换了核心系统或手工更正了账户，本次修复会重复变动这些资金。", formatMoment(accepted)))
	}
	if c.IsAcrossYears {
		warnings = append(warnings, say("WARNING: the period includes the start of a benefit year. Have the agency "+
			"check the opening balances afterward.", "注意：该时段跨越了年度起始日，请经办机构事后核对年初余额。"))
	}
	return warnings
}
