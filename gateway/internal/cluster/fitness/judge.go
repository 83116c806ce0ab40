package fitness

// This file describes the results of the checks, in the same words for a command and for a running node.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/threshold"
)

// JudgeEnd judges something that expires. en and zh say how it is renewed.
func JudgeEnd(now time.Time, what string, end time.Time, en, zh string) finding.Finding {
	seen := date.Of(end).String() + ", " + what
	switch left := end.Sub(now); {
	case left <= 0:
		return finding.Fail("expired", "已到期").Show(seen).Fix(en, zh)
	case left < threshold.Expiry:
		return finding.Warn("expires soon", "即将到期").Show(seen).Fix(en, zh)
	}
	return finding.Pass("valid until", "有效期至").Show(seen)
}

// JudgeCore judges the result of a probe of the core system.
func JudgeCore(c admin.Core) finding.Finding {
	if c.State == admin.CoreAnswers {
		return finding.Pass("responding", "响应正常").Show(c.Kind)
	}
	return finding.Fail("the core system is unavailable", "核心系统不可用").Show(c.Cause).Fix(
		"Follow the advice in this message. If there is none, check the adapter section, and that the system is running.",
		"请按本消息中的提示处理。如果没有提示，请核对 adapter 配置，以及该系统是否运行。")
}

// KafkaTrouble is a problem of the bus.
type KafkaTrouble interface {
	Describe() (en, zh string)
	Unwrap() error
}

// JudgeInboxes describes the regions for whose inboxes this region's messages wait.
func JudgeInboxes(lacking []federation.Region) finding.Finding {
	return finding.Fail("payments between regions need inboxes, and the directory gives these regions none",
		"统筹区之间的支付需要收件箱，而目录中以下统筹区没有收件箱").Show(fmt.Sprint(lacking)).
		Fix("Change over to inboxes with the federation authority. See docs/operations/upgrade.md#change-over-to-inboxes.",
			"请与联盟办公室一起切换到收件箱，见 docs/operations/upgrade.zh-CN.md#切换到收件箱。")
}

// JudgeKafka describes a problem of the bus. A mild one is only a warning.
func JudgeKafka(kind string, t KafkaTrouble, mild bool) finding.Finding {
	en, zh := t.Describe()
	f := finding.Fail("Kafka has a problem", "Kafka 异常").Show(kind).Fix(en, zh)
	if cause := t.Unwrap(); cause != nil {
		f.Seen += ": " + cause.Error()
	}
	if mild {
		f.Verdict = finding.Warning
	}
	return f
}

// JudgeBackup judges the result of a test of a backup target.
func JudgeBackup(c config.Config, address string, err error) finding.Finding {
	switch {
	case !strings.Contains(address, "://") && backup.IsInside(address, c.DataDir):
		return finding.Fail("the backup folder is inside data_dir, and would be lost with it",
			"备份目录位于 data_dir 内，会随之一同丢失").Show(address).
			Fix("Set backup.target to a folder on other storage.", "请把 backup.target 设为其他存储上的目录。")
	case errors.Is(err, backup.ErrVanished):
		return finding.Fail("the backup target is empty, although the region has a backup", "本统筹区已有备份，但该备份位置是空的").
			Show(address).Fix(
			"Mount the same storage and set the same target on all nodes. A changed target begins after the last restart. "+
				"Only if the backup is permanently lost, begin again with gateway backup --now --begin --out TARGET.",
			"请在所有节点上挂载同一共享存储，并设置相同的备份位置。更换位置时，最后一个节点重启后即开始备份。仅当备份已永久丢失时，才用 gateway backup --now --begin --out TARGET 重新开始。")
	case errors.Is(err, backup.ErrOtherHistory):
		return finding.Fail("the backup target belongs to another region or history", "备份位置属于其他统筹区或另一段历史").
			Show(address).Fix("Check that node's mount and its backup section. Do not empty the target.",
			"请核对该节点的挂载和 backup 配置。不要清空该位置。")
	case errors.Is(err, backup.ErrStale):
		return finding.Fail("the backup target lacks the recent log", "备份位置缺少最近的日志").Show(address).Fix(
			"Check that this node and the leader mount the same storage. If it was rolled back, run gateway backup --now "+
				"--begin --out TARGET on the leader.",
			"请核对该节点与主节点挂载的是同一共享存储。如果存储已回滚，请在主节点上执行 gateway backup --now --begin --out 备份位置。")
	case err != nil:
		return finding.Fail("the backup target cannot be used", "备份位置不可用").Show(err).Fix(
			"Check the backup section. A shared folder needs the same user ID on all nodes. See docs/operations/backup.md.",
			"请按 docs/operations/backup.md 核对 backup 配置。共享目录要求节点的用户在各机器上有相同的 ID。")
	}
	return finding.Pass("can be written and read", "可以写入和读取").Show(address)
}

// Export returns a node's finding as the admin API has it.
func Export(node, step string, f finding.Finding) admin.Finding {
	return admin.Finding{
		Node: node, Step: step, Failed: f.Verdict == finding.Failed, Seen: f.Seen,
		What: admin.Words{ZH: f.ZH, EN: f.EN}, Fix: admin.Words{ZH: f.FixZH, EN: f.FixEN},
	}
}

// ListOwn returns a node's findings with its name, except those about the whole region that the leader has too.
func ListOwn(node string, findings, leaders []admin.Finding) []admin.Finding {
	var own []admin.Finding
	for _, f := range findings {
		if f.Node != "" || !slices.ContainsFunc(leaders, func(o admin.Finding) bool { return o.What == f.What }) {
			f.Node = node
			own = append(own, f)
		}
	}
	return own
}

// Merge makes one finding of those that differ only in their nodes and details. It moves the nodes into the details.
func Merge(all []admin.Finding) []admin.Finding {
	var out []admin.Finding
	details, nodes := map[admin.Finding][]string{}, map[admin.Finding][]string{}
	for _, f := range all {
		node := f.Node
		f.Node = ""
		group := f
		if group.Seen = ""; details[group] == nil {
			out = append(out, group)
		}
		if nodes[f] == nil {
			details[group] = append(details[group], f.Seen)
		}
		nodes[f] = append(nodes[f], node)
	}
	for i, group := range out {
		var parts []string
		for _, seen := range details[group] {
			group.Seen = seen
			names := strings.Join(lists.Distinct(nodes[group]), ", ")
			parts = append(parts, strings.Trim(names+": "+seen, ":, "))
		}
		out[i].Seen = strings.Join(parts, "; ")
	}
	return out
}

// JudgeThreshold judges how many root keys a node requires under a directory.
func JudgeThreshold(required int) finding.Finding {
	if required > 1 {
		return finding.Pass("root signatures required for a directory", "目录所需的根签名数")
	}
	return finding.Warn("a single root key can sign a directory that this node accepts", "单个根密钥即可签发本节点接受的目录").
		Fix("Copy directory.threshold (at least 2) and directory.roots from the federation authority's "+
			"roots.yaml, and restart the node.",
			"请按联盟办公室的 roots.yaml 设置 directory.threshold（至少为 2）和 directory.roots，然后重启节点。")
}
