package generation

// This file has the messages. Platforms can read /readyz, so none names an address.

import (
	"errors"
	"fmt"
	"strings"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// ErrSuperseded means that the region was restored on other nodes.
// A node reads the fences at its start, and every second while it is the leader or has none. A superseded leader stops
// its followers too.
var ErrSuperseded error = &stopError{
	EN: "this node is superseded: the region was restored on other nodes. Do not start it again, and keep its " +
		"data_dir for the investigation. See docs/operations/recovery.md",
	ZH: "本节点已被取代：本统筹区已在其他节点上恢复。请勿再启动本节点，并保留其 data_dir 以备核查",
}

var (
	errOtherCore      = errors.New("the core system lacks this region's earlier holds")
	errJoinedPractice = &stopError{
		EN: "this node has joined a practice restore: start it again, and it will run without Kafka and the core system",
		ZH: "本节点加入了恢复演练：请重新启动，此后不再连接 Kafka 和核心系统",
	}
	errNoPractice = &stopError{
		EN: "data_dir contains a file named practice, but its state is not a practice restore: delete that file",
		ZH: "data_dir 中有 practice 文件，但其状态并非恢复演练：请删除该文件",
	}
)

// stopError says why the node stops.
type stopError bilingual.Text

func (e *stopError) Error() string { return e.Describe().Join() }

// Describe returns the error in each language.
func (e *stopError) Describe() bilingual.Text { return bilingual.Text(*e) }

// objectTo returns the verdict for an error. Details that were appended to a stopError follow its Chinese text. Other
// errors have no translation.
func objectTo(err error) verdict {
	reason := bilingual.Text{EN: err.Error()}
	if stop := (*stopError)(nil); errors.As(err, &stop) {
		reason = bilingual.Text{EN: stop.EN, ZH: stop.ZH + strings.TrimPrefix(err.Error(), stop.Error())}
	}
	return verdict{reason: reason, alarm: true}
}

// PracticeNotice is what a node of a practice restore says about itself.
const PracticeNotice = "this is a practice restore: it serves reads only, and does not contact peers, the core " +
	"system, platforms or the backup target / 这是恢复演练：仅提供查询，不连接其他统筹区、核心系统、平台和备份目标"

func starting() bilingual.Text {
	return bilingual.Format("the node is checking the region's history", "节点正在核对本统筹区的历史")
}

func listening() bilingual.Text {
	return bilingual.Format(
		"the new region is checking whether its peers know an earlier history", "新统筹区正在向其他统筹区确认是否已有历史")
}

func describeEarlierHistory(witness bilingual.Text) bilingual.Text {
	return bilingual.Format("the nodes started with empty folders, but %s shows an earlier history of this region: "+
		"stop them and run gateway restore on each (see docs/operations/recovery.md)",
		"节点以空目录启动，但%s表明本统筹区已有历史：请停止各节点，并在每个节点上执行 gateway restore", witness)
}

// describeDiscardable is for a witness that a fresh start overrides. The operator must choose, because a region that
// was once invited again can also lose its disks later.
func describeDiscardable(witness bilingual.Text) bilingual.Text {
	return bilingual.Format("the nodes started with empty folders, but %s shows an earlier history of this region: "+
		"stop them and run gateway restore on each, unless the region has just been set up again with --discard-history. "+
		"In that case, do not restore, but set fresh_start (see docs/operations/recovery.md#start-a-region-from-scratch)",
		"节点以空目录启动，但%s表明本统筹区已有历史：请停止各节点，并在每个节点上执行 gateway restore。"+
			"但如果本统筹区刚通过 --discard-history 重新设置，则不要还原，请按手册的“从零开始运行统筹区”设置 fresh_start", witness)
}

func (p Place) describeUnchecked() bilingual.Text {
	return bilingual.Format("the nodes started with empty folders, and %s cannot be checked for an earlier history: "+
		"make it available (the node's log gives the cause)",
		"节点以空目录启动，且无法通过%s核对是否已有历史：请恢复其连接，原因见节点日志", p.name())
}

func (p Place) describeOtherHistory() bilingual.Text {
	return bilingual.Format("%s belongs to another history of this region: check the configuration (see "+
		"docs/operations/recovery.md)", "%s属于本统筹区的另一段历史：请检查配置", p.name())
}

// The Chinese texts of these errors have their own words for errOtherCore.
var (
	errHistoryGone = bilingual.Errorf("%w and its history: point adapter at the earlier core system or, if the change "+
		"is intended, set new_core to today's date in Beijing (see docs/operations/recovery.md)",
		"%.0w核心系统中没有本统筹区的历史：请将 adapter 指回原核心系统；如确需更换，请将 new_core 设为北京时间的当天日期",
		errOtherCore)
	errUndeclaredCore = bilingual.Errorf("%w: point adapter at the earlier core system or, if the change is intended, "+
		"set new_core to today's date in Beijing (see docs/operations/recovery.md)",
		"%.0w核心系统缺少本统筹区以前的冻结记录：请将 adapter 指回原核心系统；如确需更换，请将 new_core 设为北京时间的当天日期",
		errOtherCore)
)

func unfinishedInCore(count int) error {
	return bilingual.Errorf("%w, and unfinished holds, refunds, wallets or premiums (%d) need them: point adapter at "+
		"the earlier core system, or restore its tables (see docs/operations/recovery.md)",
		"%.0w核心系统缺少本统筹区以前的冻结记录，而未办结的冻结、退费、钱包或保费（%d 项）需要这些记录：请将 adapter 指回原核心系统，或还原其数据表",
		errOtherCore, count)
}

var errRepairing = bilingual.Errorf("the core system is being repaired: payments continue when the repair has ended",
	"核心系统正在修复：修复结束后支付将自动恢复")

// ErrRepairable means that the core system is the region's own, and lacks movements that a repair can repeat.
var ErrRepairable = fmt.Errorf("%w", errOtherCore)

// describeOutdated advises new_core if no repair can follow. Before FormatResults, a recovery cannot end without it.
func (p Place) describeOutdated(missing string, in ledger.InForce) error {
	step := bilingual.Format("run gateway core repair", "执行 gateway core repair")
	if in.History.InRecovery() {
		step = bilingual.Format("finish the recovery and run gateway core repair", "先完成恢复处理，再执行 gateway core repair")
	}
	if p.HasHolds && (!in.History.InRecovery() || in.Format >= ledger.FormatResults) {
		return bilingual.Errorf("%w or their newest changes (%s), so it may be an outdated copy: point adapter at the "+
			"current system or, if that data is lost, %s (see docs/operations/recovery.md)",
			"%.0w核心系统缺少最新的记录（%s），可能是过期的副本：请将 adapter 指向当前系统；如数据确已丢失，请%s",
			ErrRepairable, missing, step)
	}
	return bilingual.Errorf("%w or their newest changes (%s), so it may be an outdated copy: point adapter at the "+
		"current system or, if that data is lost, set new_core to today's date in Beijing (see docs/operations/recovery.md)",
		"%.0w核心系统缺少最新的记录（%s），可能是过期的副本：请将 adapter 指向当前系统；如数据确已丢失，请将 new_core 设为北京时间的当天日期",
		errOtherCore, missing)
}

func (p Place) name() bilingual.Text {
	if p.IsTarget {
		return bilingual.Format("the backup target", "备份目标")
	}
	return bilingual.Format("the core system", "核心系统")
}
