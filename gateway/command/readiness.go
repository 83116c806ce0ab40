package command

// This file translates the reasons of /readyz, which a node reports in English only.

import "strings"

// readinessReasons has the beginning of each reason with its translation from docs/operations/health.zh-CN.md.
var readinessReasons = map[string]string{
	"no leader":                             "没有主节点",
	"the node cannot read the latest state": "节点读不到最新状态",
	"the node is stopping":                  "节点正在停止",
	"the node is drained":                   "节点已排空",
	"no directory":                          "没有成员目录",
	"no rules in force":                     "没有生效的规则",
	"this node's files are corrupted":       "本节点的文件已损坏",
	"the disk is full":                      "磁盘已满",
	"the disk is not responding":            "磁盘没有响应",
	"cannot confirm that the platform keys have been imported": "无法确认平台密钥已导入",
	"cannot confirm that the accounts have been imported":      "无法确认账户已导入",
	"the node is checking the region's history":                "节点正在核对统筹区的历史",
	"the new region is checking whether its peers know an earlier history": "" +
		"新统筹区正在核对对端是否知道更早的历史",
	"the nodes started with empty folders": "节点以空目录启动",
	"this node is superseded":              "本节点已被取代",
	"this node is missing active keys":     "本节点缺少在用的密钥",
	"the region's keys are unavailable":    "统筹区的密钥不可用",
}

// sayReadiness joins the reasons. What follows a known beginning, such as a cause, stays as it is.
func (v voice) sayReadiness(reasons []string) string {
	texts := make([]string, len(reasons))
	for i, reason := range reasons {
		texts[i] = reason
		for english, chinese := range readinessReasons {
			if rest, ok := strings.CutPrefix(reason, english); ok {
				texts[i] = v.Choose(reason, chinese+rest, reason)
			}
		}
	}
	return strings.Join(texts, "; ")
}
