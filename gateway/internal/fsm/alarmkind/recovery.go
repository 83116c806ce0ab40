package alarmkind

// This file has the alarms about recovery after a restore.
// Read the package comment before you add one.

var recoveryKinds = []Kind{
	{
		Name: "node_diverged", Money: true,
		Label: say("node diverged", "节点状态不一致"),
		ID:    say("node and interval", "节点和时段"),
		Cause: say(
			"A node's state differed from the majority's. The alarm's ID names the node and an interval (UTC). "+
				"Responses about payments, refunds and grants in that interval may be wrong.",
			"某节点的状态与多数节点不一致。告警编号给出该节点和一个时段（UTC），"+
				"该时段内对支付、退费和授权的响应可能有误。"),
		Action: say(
			"Ask the platforms to query their requests of that interval again, and to compare the results with the "+
				"responses that they received. Do not wipe any node. See docs/reference/alarms.md.",
			"请各平台重新查询该时段的请求，并与当时收到的响应核对。不要清空任何节点，见 docs/reference/alarms.zh-CN.md。"),
	},
	{
		Name: "hold_unattributed", Money: true, Command: showPayment,
		Label: say("hold unattributed", "共济人不明"),
		ID:    say("hold", "冻结"),
		Cause: say(
			"This hold was recovered, but its payer is unknown or has an insufficient balance. It is in no "+
				"statement, and wallet money that it may have spent is withheld.",
			"该笔冻结已重建，但共济人不明或其账户余额不足，因此未计入任何明细。它可能已用掉的钱包资金暂不可用。"),
		Action: say(
			"Ask the platforms to send the grants and payments of the lost interval again. If the alarm remains, ask "+
				"for the grant_id in the payment's original response, or for the grant that the payer has created in its "+
				"place. Then two operators run gateway recovery attribute.",
			"请平台重新发送丢失时段内的授权和支付请求。如告警仍在，请向平台索取原响应中的 "+
				"grant_id（或共济人为替代它而建立的授权编号），再由两名操作员执行 gateway recovery attribute。"),
	},
	{
		Name: "recovery_incomplete", Money: true, Command: showPayment,
		Label: say("recovery incomplete", "重建不完整"),
		ID:    say("hold or payment", "冻结或支付"),
		Cause: say(
			"This recovered payment or hold may differ from the response that the platform received.",
			"重建的支付或冻结可能与平台当时得到的结果不一致。"),
		Action: say(
			"Compare it with the hospital's record. Ask the platform to refund any excess, and agree with the other "+
				"region how to settle any missing amount. If the ID is a suspense item, return it again and do not pay it out.",
			"与医院的记录核对。多扣的款项由医院平台发起退费，不足部分与对方统筹区商定。如果该编号是挂账款项，请再次退回，不要清退。"),
	},
	{
		Name: "possible_duplicate", Money: true, Command: showPayment,
		Label: say("possible duplicate", "疑似重复"),
		ID:    say("payment or refund", "支付或退费"),
		Cause: say(
			"Requests are rejected because they resemble this recovered payment or refund.",
			"有请求与这笔重建的支付或退费相似，已被拒绝。"),
		Action: say(
			"Ask the hospital whether it is the same bill or refund. If so, it uses the recovered one, and for a refund "+
				"you resolve this alarm with the reason \"same\". If not, resolve it and ask for a new request ID.",
			"向医院核实是否为同一笔业务。"+
				"如是，请其采用重建的记录，退费还须以 same 为原因关闭告警；如否，请关闭告警，再由其使用新的请求号办理。"),
	},
	{
		Name: "payouts_unknown", Money: true, Command: "gateway recovery show",
		Label: say("payouts unknown", "另行付款不明"),
		ID:    say("generation", "代次"),
		Cause: say(
			"The restore may have lost that a debt was paid out. So that nobody gets that money twice, refunds and "+
				"reversals of older payments get possible_duplicate.",
			"还原可能丢失了欠款已另行支付的记录。为避免重复退款，此前支付的退费和冲正都会得到 possible_duplicate。"),
		Action: say(
			"Ask the finance office for its payouts since the backup. After the recovery, record each again with "+
				"gateway clearing settle. If its alarm is lost too, have the payout reclaimed instead. "+
				"Only then resolve this alarm.",
			"请向财务核实备份之后的另行付款，恢复结束后逐笔用 gateway clearing settle 重新登记；其告警也已丢失的，改为追回该笔付款。"+
				"之后才可关闭本告警。"),
	},
	{
		Name: "bills_unknown", Money: true, Command: "gateway recovery show",
		Label: say("bills unknown", "账单不明"),
		ID:    say("generation", "代次"),
		Cause: say(
			"Some recovered payments do not name their bills. So that no cashier collects such a bill again, "+
				"every bill that is not paid stays pending with possible_duplicate.",
			"部分重建的支付没有注明账单。为避免收费员重复收取这类账单，所有未支付的账单都以 possible_duplicate 保持待定。"),
		Action: say(
			"Have the hospitals match each payment of the lost intervals on their daily bills to a bill, and mark "+
				"those bills as paid. Only then resolve this alarm, because the pending bills are then paid in cash.",
			"请各医院把日对账单中各丢失时段内的每笔支付对应到账单，并将这些账单标记为已支付。完成之后才可关闭本告警，"+
				"因为待定的账单随后会改收现金。"),
	},
	{
		Name: "paid_twice", Money: true, Command: showPayment,
		Label: say("paid twice", "重复支付"),
		ID:    say("recovered payment", "找回的支付"),
		Cause: say(
			"This recovered payment has the same request as a later payment, or the two together exceed their bill.",
			"这笔重建的支付与之后的另一笔支付来自同一请求，或两笔合计超过了账单的个人负担金额。"),
		Action: say("Ask the hospital's platform to refund the excess of one of them.", "请医院平台对其中一笔退回多付的金额。"),
	},
	{
		Name: "evidence_rejected", Money: true, Command: "gateway recovery show",
		Label: say("evidence rejected", "证据无效"),
		ID:    say("peer and generation", "对端和代次"),
		Cause: say(
			"During the recovery, a peer returned invalid or incomplete messages. They were not used.",
			"恢复处理中，对方返回的消息无效或不完整，这些消息未被采用。"),
		Action: say(
			"Check that peer's differences against the hospitals' records before you accept them, and report the "+
				"problem to the federation authority.",
			"确认与对方的差异之前，请先与医院的记录核对，并报告联盟办公室。"),
	},
	{
		Name: "days_unchecked", Money: true, Command: "gateway reconcile show",
		Label: say("days unchecked", "业务日待核对"),
		ID:    say("first day, last day and generation", "首日、末日和代次"),
		Cause: say(
			"These business days ended after the backup. The restore may have lost one that was signed, and its "+
				"debtor could leave it out.",
			"这些业务日在备份之后才结束。还原可能丢失了其中已签名的业务日，而债务方可能不报告它。"),
		Action: say(
			"When the recovery has finished and the days are closed again, compare their amounts with the platforms' "+
				"bills or an earlier export. Report a missing amount to the federation authority. Then resolve this alarm.",
			"恢复处理结束且这些业务日重新关账后，请用平台的账单或先前导出的文件核对其金额。如有短少，请报告联盟办公室。"+
				"核对完毕后关闭本告警。"),
	},
}
