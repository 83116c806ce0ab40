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
				"responses that they received. Do not wipe any node. See docs/operations/nodes.md.",
			"请各平台重新查询该时段的请求，并与当时收到的响应核对。不要清空任何节点，见 docs/operations/nodes.zh-CN.md。"),
		Notes: say(
			"The ID has the form `NODE/FROM/UNTIL`. See [disk corruption](nodes.md#disk-corruption).",
			"编号形如 `NODE/FROM/UNTIL`。参见[磁盘数据损坏](nodes.zh-CN.md#磁盘数据损坏)。"),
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
		Notes: say(
			"With an HTTP core system, until the hold is attributed:\n\n"+
				"- A wallet whose backing holds changed in the lost interval withholds what the hold may have "+
				"spent. Its top-ups can get `region_recovering`.\n"+
				"- The hold counts against the quota, and the annual and monthly grant limits, of each payer whose "+
				"balance fits the core system's entries. **If none or more than 16 fit, it counts against every "+
				"payer**, so act immediately. A top-up that is rejected for this reason must be sent again "+
				"afterward.\n\n"+
				"If you resolve `hold_unattributed` without an attribution, top-ups are accepted again, but the "+
				"money stays withheld. A later top-up can also be mistaken for a lost one of the same amount, and "+
				"be partly or wholly withheld.\n\n"+
				"With the embedded account store:\n\n"+
				"- **An attribution debits the payer immediately, and cannot be corrected.** The account needs the "+
				"whole captured amount, even if a part was refunded. Otherwise `hold_unattributed` stays open, so "+
				"attribute the hold after the next credit.\n"+
				"- A [lost grant's hold](recovery.md#holds-of-a-lost-grant) counts as held, prevents the account's "+
				"closure, and cannot be attributed to a payer with another masked number. If unreserved money does "+
				"not cover it, each of the payer's wallets can pay that much less. A wallet that was created "+
				"before the hold was found can spend the minimum balance.\n"+
				"- **Resolving `hold_unattributed` debits nobody**, so post a [`spend` "+
				"entry](../embedded-store.md). `recovery_incomplete` reminds you to correct it if the hold is "+
				"later refunded, released, partly captured or debited by an attribution.",
			"使用 HTTP 核心系统时，确定归属之前：\n\n"+
				"- 钱包在核心系统中的冻结如果在丢失时段内有过变动，该钱包会扣留这笔冻结可能已用掉的资金，"+
				"其追加额度可能收到 `region_recovering`。\n"+
				"- 凡是余额与核心系统流水相符的共济人，其年度额度以及各授权的年限额和月限额都会计入这笔冻结。**如果没有相符的，或相符的超过 16 个，"+
				"它会计入所有共济人**，因此请立即处理。因此被拒绝的追加额度须在事后重新发送。\n\n"+
				"如果不指定归属而直接关闭 `hold_unattributed`，追加额度会重新被受理，但资金仍被扣留。"+
				"之后的追加额度还可能被误认为丢失的同额追加额度，从而被部分或全部扣留。\n\n"+
				"使用内置账本时：\n\n"+
				"- **指定归属会立即从共济人账户扣款，且无法更正。** 即使已部分退费，账户仍须足以承担全部扣款金额。"+
				"否则 `hold_unattributed` 不会关闭，请在下次入账后再指定归属。\n"+
				"- [丢失授权的冻结](recovery.zh-CN.md#丢失授权的冻结)被视为已冻结，会阻止销户，也不能归入脱敏号码不同的共济人。"+
				"如果未预留的资金不足以覆盖它，共济人的每个钱包都可能少付所差的金额。发现该冻结之前建立的钱包可能动用最低留存。\n"+
				"- **关闭 `hold_unattributed` 不会向任何人扣款**，"+
				"因此请录入一笔 [`spend`](../embedded-store.zh-CN.md)。如果该冻结此后被退费、解冻、部分扣款，"+
				"或因确定归属而被扣划，`recovery_incomplete` 会提醒你更正这笔记录。"),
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
			"Ask the hospital whether it is the same bill or refund. If so, the hospital should use the recovered "+
				"one, and for a refund you resolve this alarm with the reason \"same\". If not, resolve this alarm and ask "+
				"the hospital to send the request with a new request ID.",
			"向医院核实是否为同一笔业务。如是，请其采用重建的记录，退费还须以 same 为原因关闭告警；如否，请关闭告警，"+
				"再由其使用新的请求号办理。"),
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
		Notes: say(
			"A payment that is still held is canceled instead of refunded. One that ended without a capture "+
				"needs neither.",
			"仍处于冻结状态的支付应取消，而不是退费。已结束且没有扣款的支付无须处理。"),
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
		Notes: say(
			"It is also raised if the peer was closed or removed before the comparison. You need not report a "+
				"peer that has only lost an [evidence archive](evidence.md#evidence-archives).",
			"对端在比对之前就已被关闭或移除时，也会产生该告警。对端只是丢失了[证据归档](evidence.zh-CN.md#证据归档)的，无须报告。"),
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
		Notes: say(
			"Report a missing amount to the peer too. A clearing center does not prevent this alarm, because a "+
				"lost day may not have been deposited.",
			"金额短少时，也请告知对端。设有清算中心时同样会产生该告警，因为丢失的业务日可能尚未交存。"),
	},
}
