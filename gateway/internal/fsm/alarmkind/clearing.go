package alarmkind

// This file has the alarms about reconciliation and clearing.
// Read the package comment before you add one.

var clearingKinds = []Kind{
	{
		Name: "day_disputed", Money: true, Command: "gateway reconcile show --day {period}",
		Label: say("day disputed", "对账差异"),
		ID:    say("peer and day", "对端和业务日"),
		Cause: say("This business day has a difference that operators must resolve.", "该业务日与对方存在差异，需要人工处理。"),
		Action: say(
			"Review the difference, and agree with the other region which record is correct.",
			"查看差异，与对方商定以哪一方的记录为准。"),
	},
	{
		Name: "clearing_late", Money: true, Command: showClearing + " --month {period}",
		Label: say("clearing late", "清算逾期"),
		ID:    say("peer and month", "对端和月份"),
		Cause: say("This month was not cleared with the other region on time.", "与对方的该月清算未按时完成。"),
		Action: say(
			"Find the days that are not cleared, close them, and then run gateway clearing run.",
			"查看未清算的业务日，将其关账后执行 gateway clearing run。"),
	},
	{
		Name: "transfer_late", Money: true, Command: showClearing,
		Label: say("transfer late", "清算转账逾期"),
		ID:    say("round and peer", "清算批次和对端"),
		Cause: say("This region or the payee has not confirmed a transfer in time.", "本统筹区或收款方未按时确认某笔划款。"),
		Action: say(
			"Ask the finance office and the other region whether it was paid or returned, then match a bank statement.",
			"向财务部门及对方核实是否已付款或被退回，再匹配银行对账单。"),
	},
	{
		Name: "settlement_differs", Money: true, Command: showClearing,
		Label: say("settlement differs", "了结结果不一致"),
		ID:    say("hold", "冻结"),
		Cause: say("The two regions have settled this irregular item differently.", "双方对该异常项的了结方式不一致。"),
		Action: say(
			"Check with the other region whether it was paid. The region with the wrong record then runs gateway "+
				"clearing settle again.",
			"与对方核实款项是否已付，由有误一方再次执行 gateway clearing settle。"),
	},
	{
		Name: "day_differs", Money: true, Command: showClearing,
		Label: say("day signed twice", "业务日有两个版本"),
		ID:    say("peer and day", "对端和业务日"),
		Cause: say(
			"The center settles another signed version of this day than the one that this region has closed.",
			"清算中心结算的该业务日版本，与本统筹区关账的版本不同。"),
		Action: say(
			"Find out which version is right. If it is the newer one, the region that owes the difference runs "+
				"gateway clearing accept with the other region's code and the day, as in 310000/2026-11-30.",
			"核实哪个版本正确。如新版本正确，由应付差额的一方以对方代码和业务日（如 310000/2026-11-30）执行 gateway clearing accept。"),
	},
	{
		Name: "extract_wrong", Money: true, Command: showClearing,
		Label: say("extract wrong", "结算明细有误"),
		ID:    say("settlement", "结算单"),
		Cause: say(
			"This region's extract of the settlement does not agree with its signed days.",
			"该结算单中本统筹区的明细与已签署的业务日不符。"),
		Action: say(
			"Do not pay this region's transfer. Export the clearing report, which has the signed proof, and send it "+
				"to the federation authority. When the difference is resolved, run gateway clearing accept.",
			"请勿支付本统筹区的划款。导出清算单（含签名证据）并报告联盟办公室。差异处理完毕后执行 gateway clearing accept。"),
	},
	{
		Name: "center_forked", Money: true, Command: showClearing,
		Label: say("two histories", "清算中心有两套记录"),
		ID:    say("settlement", "结算单"),
		Cause: say("The center has signed two different chains of settlements.", "清算中心签署了两条不同的结算链。"),
		Action: say(
			"Export the clearing report, which has the signed proof, and send it to the federation authority before "+
				"you pay.",
			"付款前请导出清算单（含签名证据）并报告联盟办公室。"),
	},
	{
		Name: "center_halted", Money: true, Command: showClearing,
		Label: say("center needs a new epoch", "清算中心需要新纪元"),
		ID:    say("epoch", "纪元"),
		Cause: say(
			"This region is the clearing center and was restored, so it accepts no deposits and closes no settlement.",
			"本统筹区是清算中心且做过还原，因此不再接收业务日，也不再出具结算单。"),
		Action: say(
			"Ask the federation authority to name the center again with gateway directory alias --center.",
			"请联盟办公室用 gateway directory alias --center 重新指定清算中心。"),
	},
	{
		Name: "bank_differs", Money: true, Command: showClearing,
		Label: say("bank entry differs", "银行流水不符"),
		ID:    say("reference or bank entry, and what is wrong", "划款参考码或银行流水，以及问题类型"),
		Cause: say(
			"A bank entry needs a decision, or a transfer is underpaid, overpaid, ordered twice or possibly returned.",
			"某笔银行流水待处理，或者某笔划款未付足、多付、指令超额或可能被退回。"),
		Action: say(
			"Ask the bank what each open entry is, and record that on the Money page or with gateway clearing assign. "+
				"Have any rest paid or excess returned, and match the next bank statement.",
			"请向银行核实每笔待处理流水，并在“资金”页面或用 gateway clearing assign 登记。如有差额，请补足或退回，再匹配下一份对账单。"),
	},
	{
		Name: "receipt_unpaid", Money: true, Command: showClearing,
		Label: say("receipt without payment", "有收款无付款"),
		ID:    say("round and peer", "清算批次和对端"),
		Cause: say(
			"The payee has confirmed this transfer, but the payer has no record of paying it.",
			"收款方已确认该划款到账，但付款方没有付款记录。"),
		Action: say(
			"Match a current bank statement. If the money has not moved, the payee runs gateway clearing reverse.",
			"请匹配最新的银行对账单。如款项并未划转，由收款方执行 gateway clearing reverse。"),
	},
	{
		Name: "round_dropped", Money: true, Command: showClearing,
		Label: say("round dropped", "清算批次已放弃"),
		ID:    say("round", "清算批次"),
		Cause: say("This clearing round was dropped and later submitted anyway.", "该清算批次已被放弃，之后又被提交。"),
		Action: say(
			"Do not pay. Ask the organizing region for the reason, and report it to the federation authority.",
			"请勿付款。向发起方核实原因，并报告联盟办公室。"),
	},
	{
		Name: "round_overlaps", Money: true, Command: showClearing,
		Label: say("round overlaps", "清算批次重复"),
		ID:    say("round", "清算批次"),
		Cause: say("This clearing round covers days that are already cleared.", "该清算批次包含已清算的业务日。"),
		Action: say(
			"Do not pay. Compare it with the earlier round, and contact the organizing region.",
			"请勿付款。与先前的批次核对，并联系发起方。"),
	},
	{
		Name: "round_disputed", Money: true, Command: showClearing,
		Label: say("round disputed", "清算批次有争议"),
		ID:    say("round", "清算批次"),
		Cause: say("Not all parties of this clearing round accept it.", "该清算批次未得到全部参与方的认可。"),
		Action: say(
			"Do not pay. Agree with the other parties, then run gateway clearing accept or gateway clearing reject.",
			"请勿付款。与其他参与方商定后，执行 gateway clearing accept 或 gateway clearing reject。"),
	},
	{
		Name: "round_unverified", Money: true, Command: showClearing,
		Label: say("round unverified", "清算签名无法验证"),
		ID:    say("round", "清算批次"),
		Cause: say("The signatures of this clearing round cannot be verified.", "该清算批次的签名无法验证。"),
		Action: say(
			"Do not pay. Check the directory for missing or revoked keys, and contact the organizing region.",
			"请勿付款。核对目录版本及密钥是否已吊销，并联系发起方。"),
	},
	{
		Name: "round_stalled", Money: true, Command: showClearing,
		Label: say("round stalled", "清算批次确认停滞"),
		ID:    say("round, or round and organizer", "清算批次，或批次和发起方"),
		Cause: say(
			"Not all parties have confirmed this clearing round within two hours.",
			"该清算批次两小时后仍未获得全部参与方的确认。"),
		Action: say(
			"Do not pay. Contact the regions that have not confirmed it. If they cannot return, agree with the other "+
				"parties and run gateway clearing reject.",
			"请勿付款。联系未确认的统筹区。如其无法恢复，与其他各方商定后执行 gateway clearing reject。"),
	},
}
