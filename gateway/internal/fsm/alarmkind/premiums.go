package alarmkind

// This file has the alarms about premiums.
// Read the package comment before you add one.

var premiumKinds = []Kind{
	{
		Name: "premium_undecided", Money: true, Command: showPayment,
		Label: say("premium undecided", "保费登记未确认"),
		ID:    say("payment", "支付"),
		Cause: say(
			"A premium was debited, but the core system has not confirmed its registration.",
			"保费已扣款，但核心系统尚未确认是否已登记。"),
		Action: say(
			"Restore the core system, then check that the premium was registered or refunded.",
			"恢复核心系统，再核实保费已登记或已退回。"),
		Notes: say(
			"The core system did not report the registration for 12 hours, so the gateway captured the money instead "+
				"of releasing it. The core system's response settles the case, with a refund if necessary.",
			"核心系统持续 12 小时没有响应登记结果，因此网关对这笔资金扣款，而没有解冻。"+
				"收到核心系统的响应后此事即可了结，必要时会退费。"),
	},
	{
		Name: "premium_twice", Money: true, Command: showPayment,
		Label:  say("premium paid twice", "保费重复扣缴"),
		ID:     say("payment", "支付"),
		Cause:  say("Two payments have paid the same premium.", "同一保费被扣缴两次。"),
		Action: say("Ask the tax office to refund one of them.", "请联系税务部门退回其中一笔。"),
		Notes: say(
			"The alarm names the second payment. After a [move](../rules.md#premiums-after-a-move), the alarm's "+
				"peer knows the other payment. If an [import](../takeover.md) has raised the alarm, the old system has "+
				"made the other payment.",
			"告警指明的是第二笔支付。如果发生在[转出](../rules.zh-CN.md#转出之后的保费)之后，"+
				"可向告警中的对端查询另一笔支付。如果告警由[导入](../takeover.zh-CN.md)产生，另一笔是原系统缴纳的。"),
	},
	{
		Name: "premium_partial", Money: true, Command: showPayment,
		Label: say("premium partial", "保费未缴足"),
		ID:    say("payment", "支付"),
		Cause: say(
			"This payment covered only part of a premium, so the person's mandate is waiting.",
			"该笔支付只缴纳了部分保费，代缴委托因此暂停。"),
		Action: say(
			"Ask the tax office whether the remainder is paid. If not, ask it to collect the remainder, or refund "+
				"the payment in full so that the mandate pays the premium. If it has a shortfall, have the platform "+
				"reverse it instead of refunding it.",
			"向税务部门核实余款是否已缴。如未缴，请其补收，或全额退回该笔支付以便代缴。如该笔支付有短款，请由平台冲正，而不是退费。"),
	},
	{
		Name: "premium_claimed", Money: true, Command: showPayment,
		Label: say("premium claimed", "保费据称已在原参保地缴纳"),
		ID:    say("payment", "支付"),
		Cause: say(
			"A region says that this year's premium was paid at the person's earlier home, so payers in other "+
				"regions are not charged.",
			"某统筹区称该年度保费已在使用人的原参保地缴纳，因此不再向其他统筹区的共济人扣款。"),
		Action: say(
			"Ask the earlier home. If the premium is unpaid or refunded, tell the person to pay the tax office "+
				"directly.",
			"向原参保地核实。如未缴纳或已退费，请通知参保人直接向税务部门缴纳。"),
		Notes: say(
			"Those payers are not charged even after you resolve the alarm. If the alarm's ID is a region's code, "+
				"that region has exceeded a [limit](../limits.md) for such reports, and premiums may be paid twice. Call "+
				"that region, or pause it.",
			"关闭告警后也不会向这些共济人扣款。如果告警的编号是某统筹区的代码，"+
				"说明该统筹区的此类报告超出了[上限](../limits.zh-CN.md)，保费可能重复缴纳。请联系该统筹区，或暂停与其业务。"),
	},
	{
		Name: "premium_lost", Money: true, Command: showPayment,
		Label: say("premium lost", "保费支付记录丢失"),
		ID:    say("payment", "支付"),
		Cause: say(
			"The other region lost this payment in a restore, and it still blocks the person's premium.",
			"对方统筹区从备份恢复后丢失了该笔保费支付，该保费仍被其占用。"),
		Action: say(
			"Ask the payer's region whether the account was debited. If not, tell the person to pay this year's "+
				"premium directly to the tax office.",
			"向共济人参保地核实是否已扣款。如未扣款，请通知参保人直接向税务部门缴纳本年度保费。"),
	},
	{
		Name: "premium_refunded", Money: true, Command: showPayment,
		Label: say("premium refunded", "已退保费仍有登记"),
		ID:    say("payment", "支付"),
		Cause: say(
			"A premium was refunded, but the core system still lists it as paid.",
			"保费已退回，但核心系统中仍登记为已缴。"),
		Action: say(
			"Withdraw the registration in the core system. After you resolve this alarm, the gateway relies on the "+
				"core system's records again.",
			"请在核心系统中撤销该登记。告警处理后，网关重新以核心系统为准。"),
		Notes: say(
			"One peer's reports open at most 100 alarms each of this kind, `premium_lost` and `premium_twice`. One "+
				"further alarm has the peer's code as its ID and stands for the rest. Call that region, and find the "+
				"payments in the node's log.",
			"同一对端的报告最多产生本类、`premium_lost` 和 `premium_twice` 告警各 100 条。其余的合并为一条告警，"+
				"其编号是对端的代码。请联系该统筹区，并在节点日志中查找这些支付。"),
	},
	{
		Name: "premium_owed", Money: true, Command: showPayment,
		Label: say("premium owed", "保费账款不符"),
		ID:    say("payment", "支付"),
		Cause: say(
			"A premium was registered but not debited, or it was rejected and its refund failed.",
			"保费已登记但未扣款，或登记被拒且退费失败。"),
		Action: say(
			"Check with the tax office and the payer's region, then collect or return the money.",
			"与税务部门及共济人参保地核对，补收或退回该款项。"),
		Notes: say(
			"After a restore, the alarm is also raised when the gateway is about to release a collected premium that "+
				"may already be registered.",
			"还原之后，如果网关即将解冻一笔已代收的保费，而它可能已经登记，也会产生该告警。"),
	},
}
