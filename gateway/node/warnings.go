package node

// This file has the warnings of /readyz, what it says of the disk, and the node's findings for the status.

import (
	"fmt"
	"log/slog"
	"slices"

	"gongji/consensus/raftlog"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
)

// listWarnings returns what operators should know though this node may be ready.
func (n *Node) listWarnings() []string {
	return slices.Concat(n.listClockWarnings(), n.listRecoveryWarnings(),
		n.linkWarnings(), n.busWatch.lastWarnings(), n.listDiskWarnings(), n.listCertificateWarnings(),
		n.listKeyWarnings(), n.listSilentMembers(), n.listOtherWarnings())
}

// listOtherWarnings returns the warnings for which the console has no problem of its own.
func (n *Node) listOtherWarnings() []string {
	return slices.Concat(n.listMemberWarnings(), n.upgrader.ListWarnings(), n.generations.ListWarnings(),
		n.listConfigWarnings(), n.files.ListWarnings(), n.listCoreWarnings(),
		n.api.ListWarnings())
}

// listFindings returns the problems that gateway status cannot derive from the other fields of the status. The
// console shows them too, and calls this every second.
func (n *Node) listFindings() []admin.Finding {
	return slices.Concat(
		n.listPaymentBlocks(),
		n.busWatch.lastBlocks(),
		n.listForeignMembers(),
		n.certificates.ListFindings(),
		n.upkeep.ListFindings(),
		n.clockGuard.ListFindings(),
		n.fitness.ListFindings(),
		n.listSampleRules(),
		n.listCoreRisks(),
		n.listOpenings(),
	)
}

// listPaymentBlocks returns why a ready node rejects new payments.
func (n *Node) listPaymentBlocks() []admin.Finding {
	var out []admin.Finding
	if n.log.GroupLacksRoom() {
		out = append(out, fitness.Export("", "payments",
			finding.Fail("the disks of all nodes are full", "所有节点磁盘已满").
				Fix("Free disk space or enlarge the disks.", "请腾出空间或扩容。")))
	}
	d := n.ledger.InForce().Directory
	if d == nil {
		return out
	}
	if m, ok := d.Member(n.self); !ok || m.State == federation.MemberPaused || m.State == federation.MemberClosed {
		out = append(out, fitness.Export("", "payments",
			finding.Fail("the directory has paused or closed this region",
				"成员目录已暂停或关闭本统筹区").
				Fix("Contact the federation authority.", "请联系联盟办公室。")))
	}
	if lacking := d.ListWithoutInbox(n.self); len(lacking) > 0 {
		out = append(out, fitness.Export("", "payments", fitness.JudgeInboxes(lacking)))
	}
	return out
}

// listDiskWarnings tells of a disk that fills up. The node stays ready, since captures and releases have to reach it.
func (n *Node) listDiskWarnings() []string {
	room := n.log.Room()
	if !room.Low {
		return nil
	}
	warnings := []string{fmt.Sprintf("the disk of data_dir is %.0[1]f%% full, with %[2]d MiB free: free up disk space "+
		"/ 数据盘已用 %.0[1]f%%，剩余 %[2]d MiB：请腾出空间", 100*room.Used, room.Free>>20)}
	if n.log.GroupLacksRoom() {
		warnings = append(warnings,
			"all nodes are out of disk space: the region accepts no new holds until space is freed / 所有节点磁盘已满：腾出空间前不办理新的资金冻结")
	}
	return warnings
}

// listDiskFaults returns how the disk keeps this node from working.
func (n *Node) listDiskFaults() []string {
	if n.log.Room().Exhausted {
		return []string{"the disk is full: free up disk space, and the node resumes automatically / 磁盘已无空间：腾出空间后节点自行恢复"}
	}
	switch why := n.log.Status().Refused; why {
	case raftlog.RefusedLog, raftlog.RefusedState:
		return []string{"this node's files are corrupted and are being repaired from the other nodes: " + why}
	case raftlog.RefusedDiskSlow:
		return []string{"the disk is not responding: check the storage, and the node resumes automatically when the disk " +
			"recovers / 磁盘无响应：请检查存储，恢复后节点自行继续"}
	}
	return nil
}

// listMemberWarnings names no address, since platforms can read /readyz too.
func (n *Node) listMemberWarnings() []string {
	if len(n.members.ListDisagreements()) == 0 {
		return nil
	}
	return []string{"peers: the configuration and the Raft log list different members or addresses: see this node's " +
		"log output or gateway members list for the fix / 配置与日志中的成员或其地址不一致：处理办法见本节点日志或 gateway members list"}
}

// rejectMisleading keeps a node from starting with a misleading configuration. A restored node only warns, because its
// configuration may come from the backup.
func (n *Node) rejectMisleading() error {
	err := n.cfg.RejectMisleading()
	if err == nil || !markersOf(n.deps.FS, n.cfg.DataDir).IsRestored() {
		return err
	}
	n.deps.Logger.Warn("the configuration has misleading values; they keep their previous meaning",
		slog.Any("values", n.listConfigWarnings()))
	return nil
}

// endExemption makes a restored node like any other, at its first start with settings that need no excuse.
func (n *Node) endExemption() error {
	database, ok := n.deps.Core.(interface{ AwaitsConnection() bool })
	if ok && database.AwaitsConnection() || len(n.cfg.ListMisleading()) > 0 {
		return nil
	}
	if err := markersOf(n.deps.FS, n.cfg.DataDir).ForgetRestore(); err != nil { // A restored node always starts.
		n.deps.Logger.Warn("failed to remove a marker file; retrying at the next start", slog.String("error", err.Error()))
	}
	return nil
}

func (n *Node) listConfigWarnings() []string {
	var warnings []string
	for _, m := range n.cfg.ListMisleading() {
		warnings = append(warnings, "configuration: "+m.String())
	}
	return warnings
}
