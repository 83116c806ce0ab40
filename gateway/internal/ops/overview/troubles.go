package overview

// This file has the words for all that can be wrong.

import (
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
)

// report adds a trouble, once, and returns it as a judgement. subject takes the place of {} in its words.
func (j *judge) report(code, subject, seen string, since time.Time) admin.Judgement {
	t := troubles[rankTrouble(code)]
	t.Seen, t.Since = seen, since
	for _, w := range []*admin.Words{&t.Title, &t.Means, &t.Who} {
		*w = fillIn(*w, subject)
	}
	if !slices.ContainsFunc(j.out.Troubles, func(o admin.Trouble) bool { return o.Title == t.Title }) {
		j.out.Troubles = append(j.out.Troubles, t)
	}
	return admin.Judgement{Level: t.Level, Why: t.Title, Since: since}
}

func fillIn(w admin.Words, subject string) admin.Words {
	return say(strings.ReplaceAll(w.EN, "{}", subject), strings.ReplaceAll(w.ZH, "{}", subject))
}

func rankTrouble(code string) int {
	return slices.IndexFunc(troubles, func(t admin.Trouble) bool { return t.Code == code })
}

var owners = map[string]admin.Words{
	"us":       say("This region's on-call operator", "本区值班人员"),
	"two":      say("Two operators of this region", "本区两名操作员"),
	"second":   say("Another operator with the same role", "同一角色的另一人"),
	"security": say("Security officers", "安全管理员"),
	"them":     say("The operators of {}", "{}的值班人员"),
	"core":     say("The core system's administrators", "核心系统运维方"),
	"kafka":    say("The Kafka administrators", "Kafka 运维方"),
	"office":   say("The federation authority", "联盟办公室"),
}

// troubles stand in the order in which they are to be dealt with: causes before their effects.
var troubles = []admin.Trouble{
	{
		Code: "no_leader", Level: admin.LevelDown, Who: owners["us"], Page: "cluster",
		Manual: "alerts/no-leader.md",
		Title:  say("The region has no leader", "本统筹区没有主节点"),
		Means: say("Node {} sees no leader, so no payment is possible. No recorded data is lost.",
			"从 {} 看，无法办理任何支付。已记录的数据不会丢失。"),
		Do: say("Start a majority of the nodes. If the other nodes are running, open their consoles and check the network "+
			"between the nodes.", "启动过半数节点。如其他节点仍在运行，请打开其控制台，并检查节点间网络。"),
		Command: "systemctl status gongji-gateway",
	},
	{
		Code: "log_ahead", Level: admin.LevelDown, Who: owners["us"], Page: "cluster",
		Manual: "nodes.md#repair-a-log-time-in-the-future",
		Title:  say("The log's time is in the future", "日志时间在未来"),
		Means: say("Payments with other regions fail, holds do not expire, and new payments may get a wrong date.",
			"跨区支付失败，冻结不会过期，新支付的日期可能有误。"),
		Do: say("If the clocks are behind, correct them. Otherwise, pause payments and repair the log.",
			"如时钟偏慢，请校正；否则暂停支付并修复日志。"),
		Command: "gateway status --admin URL",
	},
	{
		Code: "clock_unconfirmed", Level: admin.LevelDown, Who: owners["us"], Page: "cluster",
		Manual:  "nodes.md#after-a-start",
		Title:   say("The clock of the leader {} is not confirmed", "主节点 {} 的时钟尚未确认"),
		Means:   say("No payment is possible. No data has changed.", "无法办理任何支付。数据未受影响。"),
		Do:      say("Correct the nodes' clocks, or confirm them if they are right.", "校正各节点的时钟；如时钟无误，请予以确认。"),
		Command: "gateway status --admin URL",
	},
	{
		Code: "recovery_practice", Level: admin.LevelDown, Who: owners["us"], Page: "recovery",
		Manual: "backup.md#practice-a-restore",
		Title:  say("This is a practice restore", "这是恢复演练"),
		Means:  say("The region serves read requests only and contacts no other system.", "仅提供查询，不连接其他系统。"),
		Do:     say("Check the data, then stop the nodes and delete their data folders.", "核对数据后，停止节点并删除其数据目录。"),
	},
	{
		Code: "recovery_restored", Level: admin.LevelDown, Who: owners["two"], Page: "recovery",
		Manual: "recovery.md#recover-a-region",
		Title:  say("The region was restored, but its recovery has not started", "已从备份恢复，恢复处理尚未开始"),
		Means: say(
			"The region accepts no payments, refunds or grant changes. Changes made after the backup are still missing.",
			"不受理支付、退费和授权变更。备份之后的变更尚未找回。"),
		Do:      say("Make sure that the old nodes are stopped, then begin the recovery.", "确认旧节点均已停止，再开始恢复处理。"),
		Command: "gateway recovery begin --admin URL",
	},
	{
		Code: "recovery_comparing", Level: admin.LevelDown, Who: owners["two"], Page: "recovery",
		Manual: "recovery.md#recover-a-region",
		Title:  say("The recovery is not finished", "恢复处理尚未结束"),
		Means: say("The region accepts no payments, refunds or grant changes until the recovery is finished.",
			"结束之前不受理支付、退费和授权变更。"),
		Do: say("Check the progress, complete the tasks, and then finish the recovery.",
			"查看进度，处理待办事项，再结束恢复处理。"),
		Command: "gateway recovery show --admin URL",
	},
	{
		Code: "directory_expired", Level: admin.LevelDown, Who: owners["office"], Page: "ends",
		Manual: "directory.md#age-and-expiry",
		Title:  say("The directory has expired", "成员目录已过期"),
		Means:  say("New payments are rejected. Payments in progress are completed.", "不再办理新支付；已开始的照常完成。"),
		Do:     say("Request the next version of the directory from the federation authority.", "请联盟办公室签发下一版目录。"),
	},
	{
		Code: "directory_grace", Level: admin.LevelDown, Who: owners["office"], Page: "ends",
		Manual: "directory.md#age-and-expiry",
		Title:  say("The directory has expired, and local payments stop on {}", "成员目录已过期，区内支付将于 {} 停止"),
		Means: say("New payments with other regions are rejected. Payments in progress are completed.",
			"不再办理新的跨区支付；已开始的照常完成。"),
		Do: say("Request the next version of the directory from the federation authority.", "请联盟办公室签发下一版目录。"),
	},
	{
		Code: "no_room", Level: admin.LevelDown, Who: owners["us"], Page: "cluster", Manual: "nodes.md#full-or-stalled-disks",
		Title: say("The disks of all nodes are full", "所有节点磁盘已满"),
		Means: say("New payments are rejected. Payments in progress are completed.", "不再办理新支付；已开始的照常完成。"),
		Do:    say("Free disk space or enlarge the disks. The nodes then resume automatically.", "腾出空间或扩容，节点会自行恢复。"),
	},
	{
		Code: "leader_not_ready", Level: admin.LevelDown, Who: owners["us"], Page: "cluster",
		Manual: "README.md#why-a-node-is-not-ready",
		Title:  say("The leader {} is not ready", "主节点 {} 未就绪"),
		Means:  say("Payments may be rejected.", "支付可能被拒绝。"),
		Do: say("Fix the cause shown, or hand over leadership to a healthy node.",
			"排除所示原因；如其他节点正常，可移交主节点。"),
		Command: "gateway status --admin URL",
	},
	{
		Code: "core", Level: admin.LevelDown, Who: owners["core"], Page: "work",
		Manual: "alerts/core-away.md",
		Title:  say("The core system cannot debit accounts", "核心系统无法扣款"),
		Means:  say("This region's accounts cannot be used. Captures and refunds are delayed.", "本区参保人的账户无法使用；扣款和退费等待中。"),
		Do: say("Fix the cause shown, or wait for a running repair. Delayed work then continues automatically.",
			"排除所示原因，或等待正在进行的修复结束；等待中的业务随后会自动继续。"),
		Command: "gateway check --config FILE",
	},
	{
		Code: "paused", Level: admin.LevelDown, Who: owners["two"], Page: "neighbours",
		Manual: "payments.md#retry-release-or-pause",
		Title:  say("The region is paused", "本统筹区已暂停"),
		Means:  say("New payments are rejected. Refunds and payments in progress are completed.", "不再办理新支付；已开始的和退费照常完成。"),
		Do:     say("Reopen it when the reason for the pause no longer applies.", "原因消除后恢复。"),
	},
	{
		Code: "key_missing_at_leader", Level: admin.LevelDown, Who: owners["security"], Page: "cluster",
		Manual: "alerts/keys-trouble.md",
		Title:  say("The leader {} lacks a current key", "主节点 {} 缺少现行密钥"),
		Means: say("Payments with other regions may fail. No node that has the key can take over.",
			"跨区支付可能失败。没有持有该密钥的节点可以接替。"),
		Do: say("Restore the key on all nodes. If the key is lost, ask the federation authority to revoke it.",
			"将密钥恢复到所有节点。如密钥已丢失，请联盟办公室将其吊销。"),
		Command: "gateway keys cluster nodes --admin URL",
	},
	{
		Code: "kafka_at_leader", Level: admin.LevelDown, Who: owners["us"], Page: "cluster",
		Manual: "alerts/kafka-trouble.md",
		Title:  say("The leader {} cannot use Kafka properly", "主节点 {} 无法正常使用 Kafka"),
		Means:  say("Payments with other regions may fail. Another node has a working connection.", "跨区支付可能失败；另有节点连接正常。"),
		Do: say("Hand over leadership, then check that machine's network and Kafka login.",
			"移交主节点，再检查该机器的网络和 Kafka 账号。"),
		Command: "gateway kafka check --config FILE",
	},
	{
		Code: "kafka", Level: admin.LevelDown, Who: owners["kafka"], Page: "neighbours",
		Manual: "alerts/kafka-trouble.md",
		Title:  say("Kafka is failing", "Kafka 故障"),
		Means: say("Payments with other regions may fail or be delayed. Payments inside the region are not affected.",
			"跨区支付可能失败或等待；区内支付不受其影响。"),
		Do: say("Run this command on a node and send its output to the Kafka administrators.",
			"在节点上执行以下命令，将结果告知 Kafka 运维方。"),
		Command: "gateway kafka check --config FILE",
	},
	{
		Code: "link_stopped", Level: admin.LevelDown, Who: owners["two"], Page: "neighbours",
		Manual: "alerts/link-stopped.md",
		Title:  say("The link with {} has stopped", "与{}的链路已停止"),
		Means: say("The two regions have different message histories, usually because one was restored from a backup. New "+
			"payments between them are rejected.", "双方记录不一致，通常因一方从备份恢复。不办理新支付。"),
		Do:      say("Ask that region's operators what happened before you reset the link.", "先向对方了解原因，再重建链路。"),
		Command: "gateway links list --admin URL",
	},
	{
		Code: "recovery_peers", Level: admin.LevelDown, Who: owners["two"], Page: "recovery",
		Manual: "alerts/recovery.md",
		Title:  say("Peers left to compare after the restore: {}", "恢复后尚有 {} 个统筹区未完成比对"),
		Means: say("New payments with these peers are rejected, and so are requests that they may already have paid.",
			"无法与其办理新支付，可能已由其支付的请求将被拒绝。"),
		Do:      say("Follow the report's next step for each peer.", "按报告中各统筹区的下一步处理。"),
		Command: "gateway recovery show --admin URL",
	},
	{
		Code: "all_away", Level: admin.LevelDown, Who: owners["us"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md",
		Title:  say("No peer region is responding", "所有对端统筹区均无响应"),
		Means: say(
			"Payments with other regions are rejected. Kafka is reachable, so the fault may be in this region or in the peers.",
			"跨区支付被拒绝。Kafka 可连通，尚不能判断是哪一方的问题。"),
		Do: say("Contact the operators of one peer, and compare Kafka settings, directory versions and clocks.",
			"致电任一统筹区，核对双方的 Kafka、目录版本和时钟。"),
		Command: "gateway kafka check --config FILE",
	},
	{
		Code: "peer_away", Level: admin.LevelDown, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md",
		Title:  say("{} is not responding", "{}无响应"),
		Means: say(
			"New payments that involve that region are rejected, and payments in progress are delayed. Kafka is working.",
			"涉及该统筹区的新支付会被拒绝，进行中的支付会延迟。Kafka 正常。"),
		Do: say("Contact that region's operators. Payments continue automatically when the region recovers.",
			"致电对方值班人员。对方恢复后自动继续。"),
	},
	{
		Code: "peer_paused", Level: admin.LevelDown, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
		Title:  say("{} has paused payments with this region", "{}已暂停与本区的互通"),
		Means:  say("That region declines this region's new payments.", "对方拒绝本区的新支付。"),
		Do:     say("Contact that region's operators.", "致电对方值班人员。"),
	},
	{
		Code: "peer_recovering", Level: admin.LevelDown, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
		Title:  say("{} is recovering after a restore", "{}正在进行灾后恢复"),
		Means:  say("That region declines this region's new payments.", "对方拒绝本区的新支付。"),
		Do:     say("Contact that region's operators.", "致电对方值班人员。"),
	},
	{
		Code: "peer_closed", Level: admin.LevelDown, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
		Title:  say("{} has paused or closed payments with this region", "{}已暂停或关闭与本区的互通"),
		Means:  say("That region declines this region's new payments.", "对方拒绝本区的新支付。"),
		Do:     say("Contact that region's operators.", "致电对方值班人员。"),
	},
	{
		Code: "peer_stopped", Level: admin.LevelDown, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
		Title:  say("{} has stopped its link with this region", "{}已停止与本区的链路"),
		Means:  say("That region declines this region's new payments.", "对方拒绝本区的新支付。"),
		Do:     say("Contact that region's operators.", "致电对方值班人员。"),
	},
	{
		Code: "peer_disk", Level: admin.LevelDown, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
		Title:  say("The disks of {} are full", "{}的网关磁盘已满"),
		Means:  say("That region declines this region's new payments.", "对方拒绝本区的新支付。"),
		Do:     say("Contact that region's operators.", "致电对方值班人员。"),
	},
	{
		Code: "node_away", Level: admin.LevelDown, Who: owners["us"], Page: "cluster",
		Manual: "alerts/node-down.md",
		Title:  say("Node {} is not responding", "节点 {} 无响应"),
		Means:  say("Payments continue as long as a majority of the nodes is running.", "只要过半数节点运行，支付照常。"),
		Do: say("Check its process, its log and the network. Do not restart any other node in the meantime.",
			"检查其进程、日志和网络。此时不要重启其他节点。"),
		Command: "systemctl status gongji-gateway",
	},
	{
		Code: "pair_paused", Level: admin.LevelDown, Who: owners["two"], Page: "neighbours",
		Manual: "payments.md#retry-release-or-pause",
		Title:  say("Payments with {} are paused", "与{}的互通已暂停"),
		Means:  say("New payments are rejected. Refunds and payments in progress are completed.", "不再办理新支付；已开始的和退费照常完成。"),
		Do:     say("Reopen it when the reason for the pause no longer applies.", "原因消除后恢复。"),
	},
	{
		Code: "ended", Level: admin.LevelDown, Who: owners["security"], Page: "ends",
		Manual: "alerts/ends-soon.md",
		Title:  say("Expired keys or certificates: {}", "{} 项密钥或证书已过期"),
		Means:  say("Messages and connections that depend on them are rejected.", "依赖它们的消息和连接会被拒绝。"),
		Do:     say("Replace them now.", "立即更换。"),
	},
	{
		Code: CodeFailedCheck, Level: admin.LevelDown, Who: owners["us"], Page: "cluster", Manual: "health.md",
		Means: say("gateway status fails until this is fixed.", "处理之前，gateway status 不会通过。"),
	},
	{
		Code: "leader_silent", Level: admin.LevelUnknown, Who: owners["us"], Page: "cluster",
		Manual:  "alerts/node-down.md",
		Title:   say("The leader {} is not reporting its status", "主节点 {} 未报告状态"),
		Means:   say("This node cannot reach the leader. Payments may still be working.", "本节点连不上主节点。支付可能正常。"),
		Do:      say("Run this command against the leader.", "对主节点执行以下命令。"),
		Command: "gateway status --admin URL",
	},
	{
		Code: "alarms", Level: admin.LevelWarn, Who: owners["us"], Page: "work",
		Manual: "alerts/money-differs.md",
		Title:  say("Open money alarms: {}", "{} 项资金告警未处理"),
		Means: say("Money may be missing, wrongly taken or unsettled. Correct nothing by hand unless an alarm says so.",
			"有款项可能短缺、多扣或未结清。除非告警要求，不要手工调账。"),
		Do: say("Follow the next step of each alarm, then resolve it with a reason.",
			"按每项告警的说明处理，再填写理由将其关闭。"),
		Command: "gateway alarms list --admin URL",
	},
	{
		Code: "state_unread", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "../reference/console.md#nodes",
		Title:  say("Node {} cannot read its state", "节点 {} 无法读取数据"),
		Means:  say("The pauses, open work and amounts shown here are incomplete.", "此处的暂停状态、未结事项和金额不完整。"),
		Do:     say("Use the console of another node.", "请改用其他节点的控制台。"),
	},
	{
		Code: "key_missing", Level: admin.LevelWarn, Who: owners["security"], Page: "cluster",
		Manual: "alerts/keys-trouble.md",
		Title:  say("Node {} lacks a current key", "节点 {} 缺少现行密钥"),
		Means:  say("If this node becomes the leader, payments with other regions may fail.", "如果它成为主节点，跨区支付可能失败。"),
		Do: say("Copy the key to it with gateway keys backup and restore. No restart is needed.",
			"用 gateway keys backup 和 restore 将密钥复制到该节点，无需重启。"),
		Command: "gateway keys cluster nodes --admin URL",
	},
	{
		Code: "key_upcoming", Level: admin.LevelWarn, Who: owners["security"], Page: "cluster",
		Manual: "alerts/keys-trouble.md",
		Title:  say("Node {} lacks an upcoming key", "节点 {} 缺少即将生效的密钥"),
		Means:  say("When the key becomes valid, this node can no longer take over.", "密钥生效后，它将无法接替主节点。"),
		Do: say("Copy the key to it with gateway keys backup and restore. No restart is needed.",
			"用 gateway keys backup 和 restore 将密钥复制到该节点，无需重启。"),
		Command: "gateway keys cluster nodes --admin URL",
	},
	{
		Code: "node_not_ready", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "README.md#why-a-node-is-not-ready",
		Title:  say("Node {} is not ready", "节点 {} 未就绪"),
		Means:  say("It cannot take over from the leader.", "它无法接替主节点。"),
		Do:     say("Fix the cause shown. A restart rarely helps.", "排除所示原因；重启通常无济于事。"),
	},
	{
		Code: "node_behind", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "../reference/console.md#nodes",
		Title:  say("Node {} is catching up", "节点 {} 正在追赶"),
		Means:  say("It cannot take over from the leader yet.", "它暂时无法接替主节点。"),
		Do: say("Wait for it to catch up. If its lag does not decrease, check its disk and network.",
			"请等待；如滞后不减少，检查其磁盘和网络。"),
	},
	{
		Code: "peer_late", Level: admin.LevelWarn, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
		Title:  say("{} did not place the last hold in time", "{}未及时响应最近的冻结请求"),
		Means:  say("That region is reachable, but its payer's money could not be used.", "对方可以连通，但未能使用其共济人的资金。"),
		Do:     say("Contact that region's operators.", "致电对方值班人员。"),
	},
	{
		Code: "peer_core", Level: admin.LevelWarn, Who: owners["them"], Page: "neighbours",
		Manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
		Title:  say("The core system of {} has failed", "{}的核心系统出现故障"),
		Means:  say("The accounts of that region may not pay.", "对方参保人的账户可能无法支付。"),
		Do:     say("Contact that region's operators.", "致电对方值班人员。"),
	},
	{
		Code: "overdue", Level: admin.LevelWarn, Who: owners["us"], Page: "work",
		Manual:  "alerts/money-waits.md",
		Title:   say("Overdue work items: {}", "{} 项业务已逾期"),
		Means:   say("A citizen's money may still be held, or may not have been refunded yet.", "参保人的资金可能仍被冻结，或尚未退回。"),
		Do:      say("Start with the oldest item. Each item shows who is responsible.", "从最早的一项开始，每项都注明了责任方。"),
		Command: "gateway payment stuck --admin URL",
	},
	{
		Code: "acts", Level: admin.LevelWarn, Who: owners["second"], Page: "work",
		Manual:  "operators.md#dual-control",
		Title:   say("Approval requests waiting for a second operator: {}", "{} 项操作等待复核"),
		Means:   say("They have no effect until they are approved, and they expire after one day.", "复核前不生效，一天后作废。"),
		Do:      say("Review each request, and then approve or reject it.", "阅读后批准或驳回。"),
		Command: "gateway acts list --admin URL",
	},
	{
		Code: "peer_slow", Level: admin.LevelWarn, Who: owners["us"], Page: "neighbours",
		Manual: "alerts/payments-slow.md",
		Title:  say("{} is responding slowly", "{}响应缓慢"),
		Means:  say("Citizens wait longer at the counter.", "参保人在窗口等待更久。"),
		Do: say("If only this peer is slow, contact its operators. Otherwise, check Kafka and this region's disks.",
			"如仅此一地缓慢，致电对方；否则检查 Kafka 和本区磁盘。"),
	},
	{
		Code: "disk", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster", Manual: "nodes.md#full-or-stalled-disks",
		Title: say("The disk of node {} is almost full", "节点 {} 的磁盘将满"),
		Means: say("New payments are rejected when the disks of all nodes are full.", "所有节点都满时不再办理新支付。"),
		Do:    say("Free disk space or enlarge the disk.", "腾出空间或扩容。"),
	},
	{
		Code: "clock", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual:  "alerts/node-unfit.md",
		Title:   say("The clock of node {} is drifting", "节点 {} 的时钟有偏差"),
		Means:   say("A node with a clock offset of 500 ms or more cannot be the leader.", "偏差达 500 毫秒时不能担任主节点。"),
		Do:      say("Fix its time synchronization service.", "修复其时间同步服务。"),
		Command: "timedatectl",
	},
	{
		Code: "draining", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "nodes.md#hand-over-and-drain",
		Title:  say("Node {} is drained", "节点 {} 已排空"),
		Means:  say("Load balancers do not send requests to it.", "负载均衡不再向它分发请求。"),
		Do:     say("Return it to service when maintenance is finished.", "维护结束后恢复服务。"),
	},
	{
		Code: "site_critical", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "../capacity.md#survive-the-loss-of-a-site",
		Title:  say("Losing site {} would stop the region", "机房 {} 故障将使本统筹区停止服务"),
		Means:  say("The nodes in the other sites are not a majority.", "其余机房的节点未过半数。"),
		Do: say("Spread the nodes over three sites, so that each site has fewer than half of them.",
			"将节点分布到三个机房，使每个机房的节点都少于半数。"),
		Command: "gateway status --admin URL",
	},
	{
		Code: "site_unknown", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "../capacity.md#survive-the-loss-of-a-site",
		Title:  say("No site is set for {}", "节点 {} 未设置机房"),
		Means:  say("It is not known whether the region survives the loss of a site.", "无法判断本统筹区能否承受单个机房故障。"),
		Do:     say("Set site for every entry of peers in the configuration.", "在配置的 peers 中为每个节点设置 site。"),
	},
	{
		Code: "archive_unavailable", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "evidence.md#repair-a-missing-or-corrupted-file",
		Title:  say("Node {} has a missing or corrupted archive", "节点 {} 的归档缺失或已损坏"),
		Means: say("This node cannot show, prove or refund the payments in that file. New payments continue.",
			"该节点无法查询、证明或退还其中的支付，新的支付不受影响。"),
		Do: say("The node copies the file from the other nodes. If no node has it, copy it from a backup.",
			"节点会自动从其他节点复制。如果所有节点都没有，请从备份复制该文件。"),
		Command: "gateway evidence verify-archive --help",
	},
	{
		Code: "ends", Level: admin.LevelWarn, Who: owners["security"], Page: "ends",
		Manual: "alerts/ends-soon.md",
		Title:  say("Items that expire soon: {}", "{} 项即将到期"),
		Means:  say("Payments may stop when these items expire.", "到期后支付可能中断。"),
		Do:     say("Schedule their renewal during business hours.", "在工作时间安排更换。"),
	},
	{
		Code: "premium_other_year", Level: admin.LevelWarn, Who: owners["two"], Page: "ends",
		Manual:  "payments.md#the-amount-of-a-premium",
		Title:   say("{}: the rules state the premium for another year", "{}：规则中的保费属于其他年度"),
		Means:   say("Mandates wait, unless the core system states what a person owes.", "除非核心系统返回应缴金额，否则代缴委托将等待。"),
		Do:      say("Update amount and insured_year in the rules.", "请在规则中更新 amount 和 insured_year。"),
		Command: "gateway rules apply --help",
	},
	{
		Code: "backup", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "alerts/backup-old.md",
		Title:  say("There is no recent backup", "没有近期的备份"),
		Means: say("If all nodes were lost, all changes since the last backup would be lost too.",
			"若所有节点同时损毁，上次备份之后的数据将丢失。"),
		Do:      say("Create a backup now, and check the backup schedule.", "立即备份，并检查定时任务。"),
		Command: "gateway backup --help",
	},
	{
		Code: "backup_lags", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster", Manual: "alerts/backup-lags.md",
		Title: say("Continuous backup is behind or failing", "持续备份滞后或失败"),
		Means: say("If all nodes were lost, more than the last few seconds of data would be lost too.",
			"若所有节点同时损毁，丢失的将不只是最后几秒的数据。"),
		Do: say("Fix the cause shown. The leader retries automatically.", "排除所示原因，主节点会自动重试。"),
	},
	{
		Code: CodeCheckWarning, Level: admin.LevelWarn, Who: owners["us"], Page: "cluster", Manual: "health.md",
		Means: say("Payments continue.", "支付照常进行。"),
	},
	{
		Code: "node_warning", Level: admin.LevelWarn, Who: owners["us"], Page: "cluster",
		Manual: "README.md#health-endpoints",
		Title:  say("Node {} reports a warning", "节点 {} 有提示"),
		Means:  say("The node is still ready.", "该节点仍然就绪。"),
		Do:     say("Follow the advice in the warning.", "按提示处理。"),
	},
}
