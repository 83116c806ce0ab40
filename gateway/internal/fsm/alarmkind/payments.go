package alarmkind

// This file has the alarms about payments, holds and refunds.
// Read the package comment before you add one.

var paymentKinds = []Kind{
	{
		Name: "shortfall", Money: true, Command: showPayment,
		Label: say("shortfall", "短款"),
		ID:    say("payment", "支付"),
		Cause: say(
			"The captured amount is less than the amount that the hospital confirmed.",
			"短款：实际扣款少于医院确认的金额。"),
		Action: say(
			"Agree with the payer's region who bears the difference, then record that with gateway clearing settle.",
			"与共济人参保地商定差额由谁承担，再用 gateway clearing settle 登记。"),
	},
	{
		Name: "shortfall_reversed", Money: true, Command: showPayment,
		Label: say("reversed shortfall", "短款已冲正"),
		ID:    say("payment", "支付"),
		Cause: say(
			"A payment with a shortfall was reversed, so nobody owes that amount any more.",
			"一笔有短款的支付已被冲正，该金额已无需支付。"),
		Action: say(
			"Have both regions write the shortfall off with gateway clearing settle. If it was already paid, return "+
				"that money. Then resolve this alarm.",
			"由双方统筹区用 gateway clearing settle 核销该短款；如已补付，请退回该款项。然后处理本告警。"),
	},
	{
		Name: "capture_failed", Money: true, Command: showPayment,
		Label: say("capture failed", "扣款失败"),
		ID:    say("hold", "冻结"),
		Cause: say(
			"Money that was promised to the visit region could not be debited from the payer's account.",
			"已向就医地承诺的款项未能从共济人账户扣除。"),
		Action: say(
			"Find out why the core system rejected the capture. Agree with the visit region who bears the "+
				"difference, then record that with gateway clearing settle.",
			"查明核心系统拒绝扣款的原因，与就医地商定差额由谁承担，再用 gateway clearing settle 登记。"),
	},
	{
		Name: "claim", Money: true, Command: showPayment,
		Label: say("claim", "应收款待结清"),
		ID:    say("hold or payment", "冻结或支付"),
		Cause: say(
			"One region has a claim against another after a shortfall or a forced release.",
			"因短款或强制解冻，一方统筹区对另一方有应收款。"),
		Action: say(
			"Agree with the other region whether the claim is paid or waived, then record that with gateway clearing "+
				"settle.",
			"与对方商定支付或放弃该款项，再用 gateway clearing settle 登记。"),
	},
	{
		Name: "core_won", Money: true, Command: showPayment,
		Label: say("captured after cancellation", "取消后仍被扣款"),
		ID:    say("hold, or payment in the visit region", "冻结；在就医地则为支付"),
		Cause: say(
			"The core system debited the account although the payment was canceled or had expired.",
			"支付已取消或已过期，但核心系统已扣款。"),
		Action: say(
			"Ask the hospital's platform in the visit region to refund the payment. If the money is settled in "+
				"another way, record that with gateway clearing settle.",
			"由就医地的医院平台对该笔支付发起退费；如以其他方式结清，请用 gateway clearing settle 登记。"),
	},
	{
		Name: "hold_forgotten", Money: true,
		Label: say("hold forgotten", "核心系统遗留冻结"),
		ID:    say("hold", "冻结"),
		Cause: say(
			"This hold is still open in the core system, but the gateway has no record of it or has already closed "+
				"it.",
			"核心系统中该笔冻结仍未了结，但网关没有其记录或已将其结束。"),
		Action: say(
			"If the core system has lost data, run gateway core repair. Otherwise, have its administrator "+
				"find out who placed the hold.",
			"如果核心系统丢失了数据，请执行 gateway core repair。否则，请其管理员查明该冻结的来源。"),
	},
	{
		Name: "core_lacks", Money: true, Command: "gateway core repair --reason TEXT",
		Label: say("lost by the core system", "核心系统缺失"),
		ID:    say("hold, or the payment of a premium", "冻结，或保费的支付"),
		Cause: say(
			"The core system lacks a movement that it has confirmed, or contradicts the gateway's log. The payer's "+
				"account is wrong by this amount.",
			"核心系统缺少其已确认的资金变动，或与网关的日志相矛盾。共济人账户因此相差该金额。"),
		Action: say(
			"Run gateway core repair. If the account lacks the money, run it again after the next credit. Only if that "+
				"cannot correct it, record with gateway clearing settle that the agency collects or writes off the money.",
			"执行 gateway core repair。账户余额不足的，待下次划入后再执行。"+
				"只有仍无法更正时，才用 gateway clearing settle 登记由经办机构另行收回或核销。"),
	},
	{
		Name: "limit_uncovered", Money: true,
		Label: say("limit uncovered", "虚拟额度冻结不足"),
		ID:    say("grant", "授权"),
		Cause: say(
			"The core system holds less than the remaining virtual limit of this grant.",
			"核心系统冻结的金额少于该授权剩余的虚拟额度。"),
		Action: say(
			"Notify the payer that this grant may not cover payments in full. The gateway retries the hold at least "+
				"hourly.",
			"告知共济人该授权下的支付可能不足额。网关至少每小时重试冻结一次。"),
	},
	{
		Name: "correction_pending", Money: true,
		Label: say("correction pending", "绑定更正尚未执行完"),
		ID:    say("import", "导入编号"),
		Cause: say(
			"A correction of bindings is approved, but not all its changes are applied. Those grants continue to pay with "+
				"their old values.",
			"绑定更正已获批准，但还有变更没有执行。这些授权仍按原数据支付。"),
		Action: say(
			"Run the same gateway grants import again. The alarm closes when all approved changes are applied.",
			"请再次执行同一条 gateway grants import 命令。已批准的变更全部生效后，告警自动关闭。"),
	},
	{
		Name: "correction_incomplete", Money: true,
		Label: say("correction incomplete", "绑定更正不完整"),
		ID:    say("import", "导入编号"),
		Cause: say(
			"A corrected file of bindings lacks imported grants that are still in force, or has rejected rows. These "+
				"grants continue to pay with their old values.",
			"更正文件缺少仍然有效的已导入授权，或有被拒绝的行。这些授权仍按原数据支付。"),
		Action: say(
			"Run the same gateway grants import with --dry-run, and read its result file. For a binding that has "+
				"ended, add its row with the status ended. Correct the rejected rows, and send the file again.",
			"请加 --dry-run 执行同一条 gateway grants import 命令，并查看结果文件。已解除的绑定，请补上该行并把状态填为已终止；"+
				"被拒绝的行，请改正后重新提交文件。"),
	},
	{
		Name: "correction_excess", Money: true,
		Label: say("paid beyond a corrected grant", "更正后发现超额支付"),
		ID:    say("grant", "授权"),
		Cause: say(
			"The old system's data shows that the gateway has paid beyond this grant's limits, its wallet or its payer's "+
				"quota, or under a binding that has ended.",
			"按原系统的数据，网关在该授权下的支付超出了限额、钱包余额或共济人的年度额度，或其绑定已经解除。"),
		Action: say(
			"The grant's line in the import's result file has its consent reference. Find the payer by it, and their "+
				"payments on the console's page Citizen. If the payer does not accept them, have the institutions refund them.",
			"请在导入的结果文件中按授权编号查到承诺书编号，据此找到共济人，再到控制台“参保人”页面查看其支付。共济人不认可的，请定点机构办理退费。"),
	},
	{
		Name: "grants_ending", Money: true,
		Label: say("grants ending", "待终止的共济关系异常多"),
		ID:    say("day and number of grants", "日期和授权数量"),
		Cause: say(
			"The daily check would end unusually many grants, so it has stopped ending them. The alarm's ID shows "+
				"the day and their number.",
			"每日核查将终止的共济关系异常多，已停止终止。告警编号为日期和数量。"),
		Action: say(
			"First verify the insurance statuses in the core system, and correct them. When you resolve this alarm, "+
				"the check runs again and permanently ends the grants of those who have been uninsured long enough.",
			"请先核实并更正核心系统中的参保状态。处理本告警后网关将重新核查，并永久终止未参保已达规定时长人员的共济关系。"),
	},
	{
		Name: "quota_exceeded", Money: true,
		Label: say("quota exceeded", "超出年度共济额度"),
		ID:    say("grant", "授权"),
		Cause: say(
			"Before a new identity number was entered, this grant's payer used more than the annual quota under both "+
				"numbers.",
			"登记证件号码变更之前，该共济人在新旧两个号码下合计使用的金额超出了年度额度。"),
		Action: say(
			"Ask the payer to revoke an unspent wallet, have a payment refunded, or accept the excess.",
			"请共济人撤销尚有余额的医保钱包，或办理退费，或认可超出的金额。"),
	},
}

var refundKinds = []Kind{
	{
		Name: "refund_waits", Money: true, Command: showPayment,
		Label: say("refund delayed", "退费等待过久"),
		ID:    say("refund", "退费"),
		Cause: say("A refund was delayed by more than 15 minutes.", "一笔退费曾等待超过 15 分钟。"),
		Action: say(
			"Restore the gateway or core system of the payer's region, then check that the refund is complete. The "+
				"gateway retries it automatically.",
			"恢复共济人参保地的网关或核心系统，再核实退费已完成。网关会自动重试。"),
	},
	{
		Name: "refund_in_doubt", Money: true, Command: showClearing,
		Label: say("refund in doubt", "退费存疑"),
		ID:    say("suspense item", "挂账款项"),
		Cause: say(
			"This region has taken a refund as the successor of a region that has left. That region may already "+
				"have returned the money to the payer.",
			"本统筹区作为已退出统筹区的承继方接收了一笔退费。该统筹区可能已经把这笔钱退给了共济人。"),
		Action: say(
			"Before you pay out the suspense item, look for its ID in the records of the region that has left. If "+
				"the payer has the money, do not pay again, and settle the item with the original reference.",
			"清退该挂账款项之前，请先在已退出统筹区的记录中查找其编号。如果共济人已收到这笔钱，不要再次付款，"+
				"只需用原先的凭证号了结该款项。"),
	},
	{
		Name: "archive_needed", Money: true, Command: showPayment,
		Label: say("archive needed", "等待支付归档"),
		ID:    say("hold or payment", "冻结或支付"),
		Cause: say(
			"A refund or another message waits for a payment archive that cannot be read.",
			"一笔退费或其他消息正在等待无法读取的支付归档。"),
		Action: say(
			"Restore the payment archive from another node or a backup. The gateway then continues and resolves this "+
				"alarm.",
			"请从其他节点或备份恢复该支付归档。网关会自动继续处理并解除本告警。"),
	},
	{
		Name: "refund_failed", Money: true, Command: showPayment,
		Label: say("refund failed", "退费失败"),
		ID:    say("refund", "退费"),
		Cause: say(
			"A refund failed, so the money was not returned to the payer's account.",
			"退费失败，款项未退回共济人账户。"),
		Action: say(
			"Have the payer's region fix the cause, and the platform refund again. Write off the alarms of repeated "+
				"attempts with gateway clearing settle. From the second day after the failure, you can pay in another "+
				"way. First record that with --as paid, which blocks refunds.",
			"请共济人参保地排除原因，再由平台重新退费。重复尝试产生的告警用 gateway clearing settle 核销。"+
				"自失败后的第二日起（当日不计）可以其他方式付款，但须先以 --as paid 登记，此后不再受理退费。"),
	},
}
