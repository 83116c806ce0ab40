package alarmkind

// This file has the alarms about reconciliation and clearing.
// Read the package comment before you add one.

var clearingKinds = []Kind{
	{
		Name: "day_disputed", Money: true, Command: "gateway reconcile show --day {period}",
		Label: text{EN: "day disputed", ZH: "对账差异"},
		ID:    text{EN: "peer and day", ZH: "对端和业务日"},
		Cause: text{EN: "This business day has a difference that operators must resolve.", ZH: "该业务日与对方存在差异，需要人工处理。"},
		Action: text{
			EN: "Review the difference, and agree with the other region which record is correct.",
			ZH: "查看差异，与对方商定以哪一方的记录为准。",
		},
	},
	{
		Name: "clearing_late", Money: true, Command: showClearing + " --month {period}",
		Label: text{EN: "clearing late", ZH: "清算逾期"},
		ID:    text{EN: "peer and month", ZH: "对端和月份"},
		Cause: text{EN: "This month was not cleared with the other region on time.", ZH: "与对方的该月清算未按时完成。"},
		Action: text{
			EN: "Find the days that are not cleared, close them, and then run gateway clearing run.",
			ZH: "查看未清算的业务日，将其关账后执行 gateway clearing run。",
		},
		Notes: text{
			EN: "`gongji_clearing_overdue` *(leader)* stays above 0 until the month is cleared. The gateway resolves the " +
				"alarm within about ten minutes after that, and opens it again if the month becomes late again.",
			ZH: "完成清算之前，`gongji_clearing_overdue`（主节点）一直大于 0。该月份完成清算后，" +
				"网关会在约十分钟内关闭告警；如果该月份再次逾期，告警会重新打开。",
		},
	},
	{
		Name: "transfer_late", Money: true, Command: showClearing,
		Label: text{EN: "transfer late", ZH: "清算转账逾期"},
		ID:    text{EN: "round and peer", ZH: "清算批次和对端"},
		Cause: text{EN: "A transfer of this clearing round was not confirmed in time.", ZH: "该清算批次的转账未按时确认。"},
		Action: text{
			EN: "Ask the finance office and the other region whether it was paid, then run gateway clearing confirm.",
			ZH: "向财务部门及对方核实是否已付款，再执行 gateway clearing confirm。",
		},
		Notes: text{EN: "The confirmation also resolves the alarm.", ZH: "确认后告警随之关闭。"},
	},
	{
		Name: "settlement_differs", Money: true, Command: showClearing,
		Label: text{EN: "settlement differs", ZH: "了结结果不一致"},
		ID:    text{EN: "hold", ZH: "冻结"},
		Cause: text{EN: "The two regions have settled this irregular item differently.", ZH: "双方对该异常项的了结方式不一致。"},
		Action: text{
			EN: "Check with the other region whether it was paid. The region with the wrong record then runs gateway " +
				"clearing settle again.",
			ZH: "与对方核实款项是否已付，由有误一方再次执行 gateway clearing settle。",
		},
		Notes: text{EN: "The item is a shortfall or a claim.", ZH: "该异常项是一笔短款或追索。"},
	},
	{
		Name: "round_dropped", Money: true, Command: showClearing,
		Label: text{EN: "round dropped", ZH: "清算批次已放弃"},
		ID:    text{EN: "round", ZH: "清算批次"},
		Cause: text{EN: "This clearing round was dropped and later submitted anyway.", ZH: "该清算批次已被放弃，之后又被提交。"},
		Action: text{
			EN: "Do not pay. Ask the organizing region for the reason, and report it to the federation authority.",
			ZH: "请勿付款。向发起方核实原因，并报告联盟办公室。",
		},
	},
	{
		Name: "round_overlaps", Money: true, Command: showClearing,
		Label: text{EN: "round overlaps", ZH: "清算批次重复"},
		ID:    text{EN: "round", ZH: "清算批次"},
		Cause: text{EN: "This clearing round covers days that are already cleared.", ZH: "该清算批次包含已清算的业务日。"},
		Action: text{
			EN: "Do not pay. Compare it with the earlier round, and contact the organizing region.",
			ZH: "请勿付款。与先前的批次核对，并联系发起方。",
		},
	},
	{
		Name: "round_disputed", Money: true, Command: showClearing,
		Label: text{EN: "round disputed", ZH: "清算批次有争议"},
		ID:    text{EN: "round", ZH: "清算批次"},
		Cause: text{EN: "Not all parties of this clearing round accept it.", ZH: "该清算批次未得到全部参与方的认可。"},
		Action: text{
			EN: "Do not pay. Agree with the other parties, then run gateway clearing accept or gateway clearing reject.",
			ZH: "请勿付款。与其他参与方商定后，执行 gateway clearing accept 或 gateway clearing reject。",
		},
		Notes: text{
			EN: "An ID of the form `ROUND/PEER` means that the [lines with that peer " +
				"differ](clearing.md#rounds-that-must-not-be-paid).",
			ZH: "编号形如 `ROUND/PEER` 时，表示[与该对端之间的明细行不一致](clearing.zh-CN.md#不得付款的批次)。",
		},
	},
	{
		Name: "round_unverified", Money: true, Command: showClearing,
		Label: text{EN: "round unverified", ZH: "清算签名无法验证"},
		ID:    text{EN: "round", ZH: "清算批次"},
		Cause: text{EN: "The signatures of this clearing round cannot be verified.", ZH: "该清算批次的签名无法验证。"},
		Action: text{
			EN: "Do not pay. Check the directory for missing or revoked keys, and contact the organizing region.",
			ZH: "请勿付款。核对目录版本及密钥是否已吊销，并联系发起方。",
		},
		Notes: text{
			EN: "The alarm is also raised if this region cannot find its lines of the round. After a restore, close the " +
				"lost days again.",
			ZH: "本统筹区找不到自己在该批次中的明细行时，也会产生该告警。如果刚做过还原，请对丢失的业务日重新关账。",
		},
	},
	{
		Name: "round_stalled", Money: true, Command: showClearing,
		Label: text{EN: "round stalled", ZH: "清算批次确认停滞"},
		ID:    text{EN: "round, or round and organizer", ZH: "清算批次，或批次和发起方"},
		Cause: text{
			EN: "Not all parties have confirmed this clearing round within two hours.",
			ZH: "该清算批次两小时后仍未获得全部参与方的确认。",
		},
		Action: text{
			EN: "Do not pay. Contact the regions that have not confirmed it. If they cannot return, agree with the other " +
				"parties and run gateway clearing reject.",
			ZH: "请勿付款。联系未确认的统筹区。如其无法恢复，与其他各方商定后执行 gateway clearing reject。",
		},
		Notes: text{
			EN: "See [stalled rounds](clearing.md#stalled-rounds).",
			ZH: "参见[停滞的批次](clearing.zh-CN.md#停滞的批次)。",
		},
	},
}
