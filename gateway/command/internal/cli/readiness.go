package cli

// This file translates the reasons of /readyz, which a node reports in English only.

import (
	"strings"

	"gongji/gateway/client/admin"
)

// readinessReasons has the beginning of each reason with its translation from docs/operations/README.zh-CN.md.
var readinessReasons = []admin.Words{
	{EN: "no leader", ZH: "没有主节点"},
	{EN: "the node cannot read the latest state", ZH: "节点读不到最新状态"},
	{EN: "the node is stopping", ZH: "节点正在停止"},
	{EN: "the node is drained", ZH: "节点已排空"},
	{EN: "no directory", ZH: "没有成员目录"},
	{EN: "no rules in force", ZH: "没有生效的规则"},
	{EN: "this node's files are corrupted", ZH: "本节点的文件已损坏"},
	{EN: "the disk is full", ZH: "磁盘已满"},
	{EN: "the disk is not responding", ZH: "磁盘没有响应"},
	{EN: "cannot confirm that the platform keys have been imported", ZH: "无法确认平台密钥已导入"},
	{EN: "cannot confirm that the setup's plan has been imported", ZH: "无法确认开通方案已导入"},
	{EN: "cannot confirm that the accounts have been imported", ZH: "无法确认账户已导入"},
	{EN: "the node is checking the region's history", ZH: "节点正在核对统筹区的历史"},
	{
		EN: "the new region is checking whether its peers know an earlier history",
		ZH: "新统筹区正在核对对端是否知道更早的历史",
	},
	{EN: "the nodes started with empty folders", ZH: "节点以空目录启动"},
	{EN: "this node's data folder belongs to another history", ZH: "本节点的数据目录属于另一段历史"},
	{EN: "the clock is not confirmed", ZH: "时钟尚未确认"},
	{EN: "this node is superseded", ZH: "本节点已被取代"},
	{EN: "this node is missing active keys", ZH: "本节点缺少在用的密钥"},
	{EN: "the region's keys are unavailable", ZH: "统筹区的密钥不可用"},
}

// SayReadiness joins the reasons. What follows a known beginning, such as a cause, stays as it is.
func (v Voice) SayReadiness(reasons []string) string {
	texts := make([]string, len(reasons))
	for i, reason := range reasons {
		texts[i] = reason
		for _, known := range readinessReasons {
			if rest, ok := strings.CutPrefix(reason, known.EN); ok {
				texts[i] = v.Choose(reason, known.ZH+rest, reason)
			}
		}
	}
	return strings.Join(texts, "; ")
}
