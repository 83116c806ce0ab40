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
		{say("Refunds to repeat, counted by payment", "待重做的退费（按支付计数）"), c.Refunds},
		{say("Open holds to repeat", "待重做的未结冻结"), c.Holds},
		{say("Releases to repeat", "待重做的解冻"), c.Releases},
		{say("Premiums to register again", "待重新登记的保费"), c.Premiums},
		{say("Wallets whose backing holds differ", "额度冻结不符的钱包"), c.Wallets},
		{say("Differences that only get an alarm", "只告警、不重做的差异"), c.Unrepeatable},
	} {
		addFact(s, "%s: count %d, sum ¥%s", "%s：%d 笔，合计 ¥%s", kind.name, kind.sum.Count, kind.sum.Amount)
		all.Count += kind.sum.Count
		all.Amount += kind.sum.Amount
	}
	addFact(s, "Net debit of the accounts: ¥%s. The repair also repeats what is lost after this comparison.",
		"账户净扣款：¥%s。本次比对之后丢失的资金变动，修复时也会重做。", c.Captures.Amount-c.Refunds.Amount)
	s.Count, s.Sum = all.Count, all.Amount.String()
	s.Title = say("%s (count %d, sum ¥%s)", "%s（%d 笔，合计 ¥%s）", s.Title, s.Count, s.Sum)
	for _, m := range c.Examples {
		addFact(s, "Example for the database's administrator: %s, ¥%s, at %s",
			"供数据库管理员核对的示例：%s，¥%s，时间 %s", m.Ref, m.Amount, formatMoment(m.At))
	}
	return s
}

func (r Reader) warnOfRepair(c *ledger.RepairCore) []admin.Words {
	var warnings []admin.Words
	if !c.Older.IsZero() {
		warnings = append(warnings, say("WARNING: the time is too late. Earlier movements are missing too, and are not "+
			"repeated. Unless they were corrected by hand, reject this request, and give a time before %s.",
			"注意：所填时间太晚。更早的资金变动也有缺失，且不会被重做。除非它们已经手工更正过，否则请驳回本申请，并改用早于 %s 的时间。",
			formatMoment(c.Older)))
	}
	excused := r.InForce.CoreLoss.LastExcuse()
	if excused.Before(c.Since) && c.Since.Sub(excused) < time.Second {
		warnings = append(warnings, say("WARNING: the period begins when new_core was used or the gateway was upgraded. "+
			"If the database's backup is older, reject this request, and give its time with --since.",
			"注意：该时段始于使用 new_core 或升级网关之时。如果数据库的备份更早，请驳回本申请，并用 --since 指定备份的时间。"))
	}
	if !excused.Before(c.Since) {
		warnings = append(warnings, say("WARNING: the period begins before %s, when new_core was used or the gateway was "+
			"upgraded. If the system was changed or accounts were corrected by hand in the period, that money would move twice.",
			"注意：该时段始于 %s 之前，当时使用过 new_core 或升级了网关。如果该时段内更换过核心系统或手工更正过账户，这些资金会重复变动。",
			formatMoment(excused)))
	}
	if c.IsAcrossYears {
		warnings = append(warnings, say("WARNING: the period includes the start of a benefit year. Have the agency "+
			"check the opening balances afterward.", "注意：该时段跨越了年度起始日，请经办机构事后核对年初余额。"))
	}
	return warnings
}
