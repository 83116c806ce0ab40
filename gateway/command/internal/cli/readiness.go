package cli

// This file translates the reasons of /readyz, which a node reports in English only.

import (
	"slices"
	"strings"

	"gongji/gateway/client/admin"
)

// readinessFixes has the fixes that readinessReasons names.
var readinessFixes = map[string]admin.Words{
	"quorum":    {EN: "Start a majority of the nodes, and check their network.", ZH: "请启动过半数节点，并检查节点间网络。"},
	"start":     {EN: "Start the node again after it has stopped.", ZH: "请在节点停止后再启动它。"},
	"drain":     {EN: "After the maintenance, run gateway drain --undo.", ZH: "维护结束后，请执行 gateway drain --undo。"},
	"directory": {EN: "Run gateway check to test directory.file.", ZH: "请用 gateway check 检查 directory.file。"},
	"rules": {
		EN: "Set rules_file, or run gateway rules apply.",
		ZH: "请设置 rules_file，或执行 gateway rules apply。",
	},
	"storage": {EN: "Check the disk of data_dir and the kernel's log.", ZH: "请检查 data_dir 所在磁盘和内核日志。"},
	"space":   {EN: "Free disk space or enlarge the disk of data_dir.", ZH: "请为 data_dir 所在磁盘腾出空间或扩容。"},
	"wait":    {EN: "Wait a minute. The leader's log explains a failure.", ZH: "请等待一分钟。失败原因见主节点的日志。"},
	"history": {
		EN: "Check that data_dir is the region's current folder, and delete nothing. See docs/operations/recovery.md.",
		ZH: "请核对 data_dir 是否为本统筹区现用的目录，不要删除数据。见 docs/operations/recovery.md。",
	},
	"clock": {
		EN: "Correct or confirm the clock. See docs/operations/nodes.md.",
		ZH: "请校正或确认时钟，见 docs/operations/nodes.md。",
	},
	"keys": {
		EN: "Copy the keys with gateway keys backup and restore.",
		ZH: "请用 gateway keys backup 和 restore 复制密钥。",
	},
	"module": {EN: "Start the key module, and check its device.", ZH: "请启动密钥模块，并检查其设备。"},
	"other":  {EN: "Run gateway check on that node, and read its log.", ZH: "请在该节点上执行 gateway check，并查看其日志。"},
}

// readinessReasons has the beginning of each reason with its translation from docs/operations/README.zh-CN.md.
var readinessReasons = []struct{ EN, ZH, fix string }{
	{EN: "no leader", ZH: "没有主节点", fix: "quorum"},
	{EN: "the node cannot read the latest state", ZH: "节点读不到最新状态", fix: "quorum"},
	{EN: "the node is stopping", ZH: "节点正在停止", fix: "start"},
	{EN: "the node is drained", ZH: "节点已排空", fix: "drain"},
	{EN: "no directory", ZH: "没有成员目录", fix: "directory"},
	{EN: "no rules in force", ZH: "没有生效的规则", fix: "rules"},
	{EN: "this node's files are corrupted", ZH: "本节点的文件已损坏", fix: "storage"},
	{EN: "the disk is full", ZH: "磁盘已满", fix: "space"},
	{EN: "the disk is not responding", ZH: "磁盘没有响应", fix: "storage"},
	{EN: "cannot confirm that the platform keys have been imported", ZH: "无法确认平台密钥已导入", fix: "wait"},
	{EN: "cannot confirm that the setup's plan has been imported", ZH: "无法确认开通方案已导入", fix: "wait"},
	{EN: "cannot confirm that the accounts have been imported", ZH: "无法确认账户已导入", fix: "wait"},
	{EN: "the node is checking the region's history", ZH: "节点正在核对统筹区的历史", fix: "wait"},
	{
		EN: "the new region is checking whether its peers know an earlier history",
		ZH: "新统筹区正在核对对端是否知道更早的历史", fix: "wait",
	},
	{EN: "the nodes started with empty folders", ZH: "节点以空目录启动", fix: "history"},
	{EN: "this node's data folder belongs to another history", ZH: "本节点的数据目录属于另一段历史", fix: "history"},
	{EN: "the clock is not confirmed", ZH: "时钟尚未确认", fix: "clock"},
	{EN: "this node is superseded", ZH: "本节点已被取代", fix: "history"},
	{EN: "this node is missing active keys", ZH: "本节点缺少在用的密钥", fix: "keys"},
	{EN: "the region's keys are unavailable", ZH: "统筹区的密钥不可用", fix: "module"},
}

// SayReadiness joins the reasons. What follows a known beginning, such as a cause, stays as it is.
func (v Voice) SayReadiness(reasons []string) string {
	texts := make([]string, len(reasons))
	for i, reason := range reasons {
		reason = v.SayJoined(reason)
		texts[i] = reason
		for _, known := range readinessReasons {
			if rest, ok := strings.CutPrefix(reason, known.EN); ok {
				texts[i] = v.Choose(reason, known.ZH+rest, reason)
			}
		}
	}
	return strings.Join(texts, "; ")
}

// AdviseReadiness returns the fixes of the reasons in English and in Chinese, each only once.
func AdviseReadiness(reasons []string) (string, string) {
	var en, zh []string
	for _, known := range readinessReasons {
		applies := slices.ContainsFunc(reasons, func(reason string) bool { return strings.HasPrefix(reason, known.EN) })
		if fix := readinessFixes[known.fix]; applies && !slices.Contains(en, fix.EN) {
			en, zh = append(en, fix.EN), append(zh, fix.ZH)
		}
	}
	if len(en) == 0 {
		return readinessFixes["other"].EN, readinessFixes["other"].ZH
	}
	return strings.Join(en, " "), strings.Join(zh, "")
}
