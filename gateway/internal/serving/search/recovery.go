package search

// This file reports on the recovery after a restore: how far each source is, and what needs a person.

import (
	"cmp"
	"slices"
	"strconv"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// recoveryAlarmsMax limits the alarms in the report. The list of alarms has the others.
const recoveryAlarmsMax = 50

var recoveryAlarms = []string{
	ledger.AlarmUnattributed, ledger.AlarmRecoveryIncomplete, ledger.AlarmPossibleDuplicate, ledger.AlarmPaidTwice,
	ledger.AlarmEvidenceRejected, ledger.AlarmHoldForgotten, ledger.AlarmDaysUnchecked, ledger.AlarmBillsUnknown,
	ledger.AlarmPayoutsUnknown,
}

type sourceText struct {
	state  string
	level  admin.Level
	zh, en string
}

// sourceTexts are in the order in which peers are listed.
var sourceTexts = []sourceText{
	{admin.SourceDifferences, admin.LevelDown, "存在差异，待确认", "Differences must be accepted"},
	{admin.SourceOperators, admin.LevelWarn, "等待对方操作员", "Waiting for its operators"},
	{admin.SourceUnreachable, admin.LevelWarn, "无响应，正在重试", "No response, retrying"},
	{admin.SourceReading, admin.LevelUnknown, "正在读取", "Reading"},
	{admin.SourceComparing, admin.LevelUnknown, "正在比对", "Comparing"},
	{admin.SourceDone, admin.LevelGood, "已完成", "Done"},
}

func rankSource(state string) int {
	return slices.IndexFunc(sourceTexts, func(t sourceText) bool { return t.state == state })
}

// DescribeHistory returns how far the last recovery has come, or nil if the region has never been restored.
func DescribeHistory(h ledger.History, self federation.Region) *admin.RecoveryState {
	out := &admin.RecoveryState{Practice: h.Practice, Generation: h.Generation, LostFrom: h.LostFrom}
	switch {
	case h.Stage == ledger.StageRestored:
		out.Stage = admin.RecoveryRestored
		return out
	case h.Stage == ledger.StageComparing:
		out.Stage, out.MayFinish = admin.RecoveryComparing, !h.Practice && !slices.Contains(h.Pending, self)
	case h.Finished.IsZero():
		return nil
	default:
		out.Stage, out.Finished = admin.RecoveryFinished, h.Finished
	}
	out.LostUntil, out.Uncompared = h.Began, len(ListUncompared(h, self))
	return out
}

// ListUncompared returns the peers that the last recovery has not read and compared yet, in the order of their codes.
func ListUncompared(h ledger.History, self federation.Region) []federation.Region {
	peers := slices.Concat(h.Pending, h.Unsettled)
	slices.Sort(peers)
	return slices.DeleteFunc(slices.Compact(peers), func(r federation.Region) bool { return r == self })
}

// DescribeRecovery reports on the last recovery. The directory supplies the peers' names, and may be nil.
func (j Judge) DescribeRecovery(v ledger.View, directory *federation.Directory) (admin.Recovery, error) {
	out := admin.Recovery{
		Region: j.Self, State: admin.RecoveryState{Stage: admin.RecoveryNone}, Peers: []admin.RecoverySource{},
		Tasks: []admin.RecoveryTask{}, Alarms: []admin.WorkItem{},
	}
	h, err := v.History()
	if err != nil {
		return out, err
	}
	out.State = *cmp.Or(DescribeHistory(h, federation.Region(j.Self)), &out.State)
	if out.Summary = sumUpRecovery(out.State); out.State.Stage == admin.RecoveryNone {
		return out, nil
	}
	if h.Stage != ledger.StageRestored { // until then, the sources are those of an earlier recovery
		if err = j.addSources(v, h, directory, &out); err != nil {
			return out, err
		}
	}
	loss, err := state.Value[ledger.CoreLoss](v.State, state.KeyMeta, ledger.MetaCoreLoss)
	if err != nil {
		return out, err
	}
	out.Tasks = listRecoveryTasks(&out, loss.IsRecovering)
	return out, j.addRecoveryAlarms(v, &out)
}

func sumUpRecovery(s admin.RecoveryState) admin.Words {
	switch {
	case s.Stage == admin.RecoveryNone:
		return say("This region has not been restored, so there is nothing to recover.", "本统筹区未从备份恢复过，无需恢复处理。")
	case s.Practice:
		return say("This is a practice restore. The region serves read requests only and cannot be reopened.",
			"这是恢复演练：仅提供查询，无法恢复支付。")
	case s.Stage == admin.RecoveryRestored:
		return say("The region was restored, but its recovery has not started. It accepts no payments.",
			"已从备份恢复，恢复处理尚未开始。目前不受理支付。")
	case s.MayFinish && s.Uncompared == 0:
		return say("The comparison is complete. The region accepts payments again when you finish the recovery.",
			"比对已全部完成。结束恢复处理后即可受理支付。")
	case s.Stage == admin.RecoveryComparing:
		return say("The recovery has started, and the region accepts no payments. Peers left to compare: %s.",
			"恢复处理已开始，尚有 %s 个统筹区未完成比对。目前不受理支付。",
			strconv.Itoa(s.Uncompared))
	case s.Uncompared > 0:
		return say("The region accepts payments again. Peers left to compare: %s.", "已恢复支付，尚有 %s 个统筹区未完成比对。",
			strconv.Itoa(s.Uncompared))
	}
	return say("The recovery is finished, and the region accepts payments.", "恢复处理已完成，支付已恢复。")
}

func (j Judge) addSources(v ledger.View, h ledger.History, directory *federation.Directory, out *admin.Recovery) error {
	sources, err := v.Sources()
	if err != nil {
		return err
	}
	for i := range sources {
		s, failed := describeSource(v, h, &sources[i])
		if failed != nil {
			return failed
		}
		sum := &out.Rebuilt
		sum.Holds, sum.Legs = sum.Holds+s.Rebuilt.Holds, sum.Legs+s.Rebuilt.Legs
		sum.Refunds, sum.Grants = sum.Refunds+s.Rebuilt.Refunds, sum.Grants+s.Rebuilt.Grants
		if s.Region == j.Self {
			out.Core = &s
			continue
		}
		if directory != nil {
			if m, ok := directory.Member(sources[i].Region); ok {
				s.Name = m.Name
			}
		}
		out.Peers = append(out.Peers, s)
	}
	slices.SortStableFunc(out.Peers, func(a, b admin.RecoverySource) int {
		return cmp.Or(rankSource(a.State)-rankSource(b.State), b.Rejected-a.Rejected, b.Differences-a.Differences)
	})
	return nil
}

func describeSource(v ledger.View, h ledger.History, s *ledger.Source) (admin.RecoverySource, error) {
	out := admin.RecoverySource{
		Region: string(s.Region), Unproven: s.Unproven, Rejected: s.Rejected, Rebuilt: admin.RebuiltCounts{
			Holds: s.Counts.Holds, Legs: s.Counts.Legs, Refunds: s.Counts.Refunds, Grants: s.Counts.Grants,
		},
	}
	link, err := v.Link(s.Region)
	r := cmp.Or(link.Recovery, new(ledger.LinkRecovery))
	out.Differences, out.BlocksAll = r.DifferenceCount, slices.Contains(h.Opaque, s.Region)
	switch pending := slices.Contains(h.Pending, s.Region); {
	case pending && s.Waits == ledger.WaitsOperators:
		out.State = admin.SourceOperators
	case pending && s.Waits != "":
		out.State = admin.SourceUnreachable
	case pending:
		out.State = admin.SourceReading
	case !slices.Contains(h.Unsettled, s.Region):
		out.State = admin.SourceDone
	case r.Compared && r.DifferenceCount > 0 && !r.Accepted:
		out.State = admin.SourceDifferences
	default:
		out.State = admin.SourceComparing
	}
	text := sourceTexts[rankSource(out.State)]
	out.Status = admin.Judgement{Level: text.level, Why: admin.Words{ZH: text.zh, EN: text.en}}
	return out, err
}

func listRecoveryTasks(r *admin.Recovery, needsRepair bool) []admin.RecoveryTask {
	tasks := []admin.RecoveryTask{}
	add := func(code string, what admin.Words, commands ...string) {
		tasks = append(tasks, admin.RecoveryTask{Code: code, What: what, Commands: commands})
	}
	switch {
	case r.State.Practice:
		return tasks
	case r.State.Stage == admin.RecoveryRestored:
		add("begin", say("Make sure that the old nodes are stopped. Then two operators begin the recovery.",
			"确认旧节点均已停止，再由两名操作员开始恢复处理。"), "gateway recovery begin")
	case r.Core != nil && r.Core.State == admin.SourceUnreachable:
		add("core", say("The core system is not responding. Restore the connection to it. The recovery cannot be finished "+
			"until the core system has been read.", "核心系统无响应，请恢复其连接。读取核心系统之前无法结束恢复处理。"),
			"gateway status")
	}
	tasks = append(tasks, listPeerTasks(r)...)
	add("revocations", say("Security officers must repeat every revocation of a platform key or an operator from the "+
		"lost interval, and every change of a key's roles or institutions. The gateway cannot rebuild or check these "+
		"changes.",
		"请安全管理员重新执行丢失时段内对平台密钥的吊销、对其角色或机构的限制，以及对操作员的锁定和移除。网关无法重建或核实这些操作。"),
		"gateway platforms list", "gateway operators list")
	add("changes", say("Operators must enter the rule changes, pauses, account entries, life events and institutions of "+
		"the lost interval again.", "请操作员重新录入丢失时段内的规则变更、暂停、账务登记、参保人员变动和定点机构。"),
		"gateway rules list", "gateway pause list")
	add("platforms", say("Call the platforms. As soon as the recovery is finished, they must send the grant changes and "+
		"top-ups of the lost interval again, and retry the requests without a result, in their original order. Without a "+
		"SQL core system, or with an older backup, ask for all payments too. A revocation must wait until the payments "+
		"that preceded it have a result. Until it is sent, a revoked local grant can pay.",
		"请电话通知各平台：恢复处理结束后，立即按原来的顺序重新发送丢失时段内的授权变更和追加额度，并重试没有结果的请求。核心系统不是 SQL 数据库或备份较旧时，还须重新发送所有支付。撤销请求须在先于它的支付有了结果之后发送。在此之前，"+
			"已撤销的本地授权仍可支付。"),
		"gateway platforms list")
	if r.State.MayFinish {
		add("finish", say(
			"Two operators finish the recovery, which reopens the region. Peers that are not compared yet do not block it.",
			"由两名操作员结束恢复处理，恢复支付。未完成比对的统筹区不影响此步骤。"),
			"gateway recovery finish")
	}
	if needsRepair {
		add("repair", say("The core system has lost data too. Two operators repair it as soon as the recovery is finished. "+
			"Until then, this region's accounts pay nothing. Afterward, have the platforms retry all payments and refunds.",
			"核心系统也丢失了数据。恢复处理结束后，请两名操作员立即修复。在此之前，本统筹区的账户无法支付。修复之后，请各平台重试所有支付和退费。"),
			"gateway core repair --reason TEXT")
	}
	return tasks
}

const taskBlocksAll = "blocks_all"

// listPeerTasks has one task for each peer with differences, and one for all peers that wait for the same reason.
func listPeerTasks(r *admin.Recovery) []admin.RecoveryTask {
	var tasks []admin.RecoveryTask
	byState := map[string][]string{}
	for _, p := range r.Peers {
		if p.BlocksAll && p.State != admin.SourceReading {
			byState[taskBlocksAll] = append(byState[taskBlocksAll], p.Region)
		}
		if byState[p.State] = append(byState[p.State], p.Region); p.State != admin.SourceDifferences {
			continue
		}
		tasks = append(tasks, admin.RecoveryTask{
			Code: p.State, Regions: []string{p.Region}, What: say(
				"Check the differences (%s) with this peer. Then two operators accept them.",
				"与对方核对 %s 项差异，再由两名操作员确认。", strconv.Itoa(p.Differences)),
			Commands: []string{"gateway links differences " + p.Region, "gateway links accept " + p.Region},
		})
	}
	if peers := byState[taskBlocksAll]; len(peers) > 0 {
		tasks = append(tasks, admin.RecoveryTask{
			Code: taskBlocksAll, Regions: peers, Commands: []string{"gateway recovery ignore " + peers[0]}, What: say(
				"It is not known which requests these peers have paid, so all requests for visits up to the day of the recovery "+
					"are blocked. Complete the comparison with these peers. If you cannot wait, two operators can accept the risk "+
					"of paying twice.",
				"无法判断这些统筹区已支付哪些请求，因此就诊日期不晚于恢复当日的请求全部暂缓办理。请先完成比对；如无法等待，可由两名操作员承担重复支付的风险并解除暂缓。"),
		})
	}
	if peers := byState[admin.SourceOperators]; len(peers) > 0 {
		tasks = append(tasks, admin.RecoveryTask{
			Code: admin.SourceOperators, Regions: peers, What: say(
				"Ask two operators of each of these peers to run gateway links resume %s.",
				"请这些统筹区的两名操作员执行 gateway links resume %s。", r.Region),
		})
	}
	if peers := byState[admin.SourceComparing]; len(peers) > 0 {
		tasks = append(tasks, admin.RecoveryTask{
			Code: admin.SourceComparing, Regions: peers, What: say(
				"If the comparison does not end, call these peers. If their link shows new_epoch, two of their operators run "+
					"gateway links resume %s.",
				"如果比对迟迟不结束，请联系这些统筹区。其链路如显示 new_epoch，请对方两名操作员执行 gateway links resume %s。", r.Region),
		})
	}
	if peers := byState[admin.SourceUnreachable]; len(peers) > 0 {
		tasks = append(tasks, admin.RecoveryTask{
			Code: admin.SourceUnreachable, Regions: peers, Commands: []string{"gateway links list"}, What: say(
				"These peers are not responding. Check Kafka and contact their operators. Each peer is compared automatically "+
					"when it responds again.", "这些统筹区无响应。请检查 Kafka 并联系对方。对方恢复后自动比对。"),
		})
	}
	return tasks
}

func (j Judge) addRecoveryAlarms(v ledger.View, out *admin.Recovery) error {
	w := &workList{Judge: j, view: v, out: admin.Work{Items: out.Alarms}}
	var err error
	seen := 0
	v.VisitOpenAlarms(func(name ledger.Alarm) bool {
		if slices.Contains(recoveryAlarms, name.What) {
			if out.AlarmCount++; out.AlarmCount <= recoveryAlarmsMax {
				_, err = w.addAlarmItem(name)
			}
		}
		seen++
		return err == nil && seen < openMax
	})
	out.Alarms = w.out.Items
	return err
}
