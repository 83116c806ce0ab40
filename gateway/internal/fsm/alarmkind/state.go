package alarmkind

// This file has the alarms about the state of a link, a member or the index of persons.
// Read the package comment before you add one.

var stateKinds = []Kind{
	{
		Name: "receipt_forked", Money: false,
		Label: say("receipt forked", "回执内容不一致"),
		ID:    say("peer", "对端"),
		Cause: say(
			"A peer signed a receipt for content that differs from what was sent, so the link has stopped.",
			"对端签署的回执所对应的内容与本区发出的不同，链路因此停止。"),
		Action: say(
			"Contact the peer region, and keep the [evidence](evidence.md).",
			"联系对端统筹区，并保留[证据](evidence.zh-CN.md)。"),
	},
	{
		Name: "history_lost", Money: false,
		Label: say("history lost", "历史记录丢失"),
		ID:    say("peer", "对端"),
		Cause: say(
			"A peer acknowledged messages that this region has no record of sending, so this region was restored "+
				"without knowing it.",
			"对端确认了本区没有发送记录的报文，说明本统筹区曾被还原而自己并不知道。"),
		Action: say(
			"[Restart the link](recovery.md#restart-a-single-link).",
			"[重启链路](recovery.zh-CN.md#重启单条链路)。"),
	},
	{
		Name: "link_anew", Money: false,
		Label: say("link restarted", "链路已重启"),
		ID:    say("peer", "对端"),
		Cause: say(
			"A link was restarted, and new holds are blocked until both regions have compared their records.",
			"链路已重启，双方比对完记录之前不能办理新的冻结。"),
		Action: say(
			"Complete the [link restart](recovery.md#restart-a-single-link).",
			"完成[链路重启](recovery.zh-CN.md#重启单条链路)。"),
	},
	{
		Name: "differences", Money: false,
		Label: say("differences", "链路记录不一致"),
		ID:    say("peer", "对端"),
		Cause: say("The two regions' records of the link differ.", "两个统筹区对该链路的记录不一致。"),
		Action: say(
			"Run `gateway links differences PEER`, then complete the [link "+
				"restart](recovery.md#restart-a-single-link).",
			"执行 `gateway links differences PEER`，然后完成[链路重启](recovery.zh-CN.md#重启单条链路)。"),
	},
	{
		Name: "member_revoked", Money: false,
		Label: say("member revoked", "成员密钥已吊销"),
		ID:    say("member", "成员"),
		Cause: say(
			"All signing keys of a member are revoked, so it cannot decide its payments and its placed holds are in "+
				"doubt.",
			"某个成员的签名密钥已全部吊销，它无法再对自己的支付作出决定，其已生效的冻结因此存疑。"),
		Action: say(
			"Resolve the [holds in doubt](payments.md#holds-in-doubt).",
			"处理[存疑冻结](payments.zh-CN.md#存疑冻结)。"),
	},
	{
		Name: "person_duplicate", Money: true,
		Label: say("duplicate person", "人员重复"),
		ID:    say("internal numbers of both people", "两条人员记录的内部编号"),
		Cause: say(
			"One travel permit is stored as two people with different renewal digits. Each has its own grants and quota.",
			"同一本通行证因换证次数不同而被保存为两个人，各有自己的授权和额度。"),
		Action: say(
			"Decide which record stays. Close the other one's embedded account, or merge them with a new_number event.",
			"请确定保留哪条记录，然后注销另一条记录的内置账户，或登记 new_number 变动将两者合并。"),
	},
	{
		Name: "person_twice", Money: false,
		Label:  say("person indexed twice", "人员索引重复"),
		ID:     say("internal number of the person", "人员的内部编号"),
		Cause:  say("A key rotation found a person twice in the index.", "密钥轮换时发现同一人员在索引中出现两次。"),
		Action: say("Keep the logs, and report it to the developers.", "请保留运行日志，并报告给开发人员。"),
	},
}
