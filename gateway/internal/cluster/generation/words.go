package generation

// This file has the messages. Platforms can read /readyz, so none names an address.

import "errors"

// ErrSuperseded means that the region was restored on other nodes.
var ErrSuperseded = errors.New("this node is superseded: the region was restored on other nodes. Do not start it " +
	"again, and keep its data_dir for the investigation. See docs/operations/generations.md " +
	"/ 本节点已被取代：本统筹区已在其他节点上恢复。请勿再启动本节点，并保留其 data_dir 以备核查")

var (
	errOtherCore      = errors.New("the core system lacks this region's earlier holds")
	errJoinedPractice = errors.New("this node has joined a practice restore: start it again, and it will run without " +
		"Kafka and the core system / 本节点加入了恢复演练：请重新启动，此后不再连接 Kafka 和核心系统")
	errNoPractice = errors.New("data_dir contains a file named practice, but its state is not a practice restore: " +
		"delete that file / data_dir 中有 practice 文件，但其状态并非恢复演练：请删除该文件")
)

// PracticeNotice is what a node of a practice restore says about itself.
const PracticeNotice = "this is a practice restore: it serves reads only, and does not contact peers, the core " +
	"system, platforms or the backup target / 这是恢复演练：仅提供查询，不连接其他统筹区、核心系统、平台和备份目标"

const (
	starting       = "the node is checking the region's history / 节点正在核对本统筹区的历史"
	listening      = "the new region is checking whether its peers know an earlier history / 新统筹区正在向其他统筹区确认是否已有历史"
	earlierHistory = "the nodes started with empty folders, but %s shows an earlier history of this region: stop them " +
		"and run gateway restore on each (see docs/operations/generations.md) " +
		"/ 节点以空目录启动，但%s表明本统筹区已有历史：请停止各节点，并在每个节点上执行 gateway restore"
	unchecked = "the nodes started with empty folders, and %s cannot be checked for an earlier history: make it " +
		"available (the node's log gives the cause) / 节点以空目录启动，且无法通过%s核对是否已有历史：请恢复其连接，原因见节点日志"
	otherHistory = "%s belongs to another history of this region: check the configuration (see " +
		"docs/operations/generations.md) / %s属于本统筹区的另一段历史：请检查配置"
	unfinishedInCore = "%w, and unfinished holds, refunds, wallets or premiums (%d) need them: point adapter at the " +
		"earlier core system, or restore its tables (see docs/operations/generations.md) / " +
		"核心系统缺少本统筹区以前的冻结记录，而未办结的冻结、退款、钱包或保费（%[2]d 项）需要这些记录：请将 adapter 指回原核心系统，或还原其数据表"
	outdatedCore = "%w or their newest changes (%s), so it may be an outdated copy: point adapter at the current " +
		"system or, if that data is lost, set new_core to today's date in Beijing (see docs/operations/generations.md) " +
		"/ 核心系统缺少最新的记录（%[2]s），可能是过期的副本：请将 adapter 指向当前系统；如数据确已丢失，请将 new_core 设为北京时间的当天日期"
	historyGone = "%w and its history: point adapter at the earlier core system or, if the change is intended, set " +
		"new_core to today's date in Beijing (see docs/operations/generations.md) / 核心系统中没有本统筹区的历史：请将 " +
		"adapter 指回原核心系统；如确需更换，请将 new_core 设为北京时间的当天日期"
	undeclaredCore = "%w: point adapter at the earlier core system or, if the change is intended, set new_core to " +
		"today's date in Beijing (see docs/operations/generations.md) / 核心系统缺少本统筹区以前的冻结记录：请将 adapter " +
		"指回原核心系统；如确需更换，请将 new_core 设为北京时间的当天日期"
)

func (p Place) name() string {
	if p.IsTarget {
		return "the backup target"
	}
	return "the core system"
}

func (p Place) nameZH() string {
	if p.IsTarget {
		return "备份目标"
	}
	return "核心系统"
}
