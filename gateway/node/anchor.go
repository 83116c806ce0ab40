package node

// This file lets the nodes compare what they see in the backup targets.

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"

	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
)

// The questions whether a node expects the region's backup in backup.target, and in backup.second_target.
const (
	askFirstTarget  = "expects backup"
	askSecondTarget = "expects second backup"
)

// anchorTargets keeps the node from beginning a backup in an empty mount point.
func (n *Node) anchorTargets() error {
	for i, question := range []string{askFirstTarget, askSecondTarget} {
		a := &n.anchors[i]
		a.DataDir, a.Second = n.cfg.DataDir, i > 0
		a.AskOthers = func(ctx context.Context) error { return judgeExpectations(n.askVoters(ctx, question)) }
		a.OthersHave = n.othersHaveEntry
		if i < len(n.retention.Stores) && n.deps.FS == nil { // A simulation writes no notes to the real disk.
			a.Target = n.retention.Stores[i]
			a.Target.Anchor = a
		}
	}
	return nil
}

// askEntry asks whether a node sees an entry in backup.target.
const askEntry = "backup has generation %d entry %d?"

func (n *Node) othersHaveEntry(ctx context.Context, generation, index uint64) (bool, bool) {
	votes := map[string]int{"false": 1}
	for _, answer := range n.askVoters(ctx, fmt.Sprintf(askEntry, generation, index)) {
		votes[string(answer)]++
	}
	return votes["true"] >= votes["false"], votes["true"]+votes["false"] > 1
}

// answerEntry returns false for other questions, and if the node cannot read its target.
func (n *Node) answerEntry(ctx context.Context, question []byte) ([]byte, bool) {
	var generation, index uint64
	_, err := fmt.Fscanf(bytes.NewReader(question), askEntry, &generation, &index)
	if err != nil || n.backupTarget == nil {
		return nil, false
	}
	has, err := n.backupTarget.HasEntry(ctx, generation, index)
	return strconv.AppendBool(slices.Clone(question), has), err == nil
}

func judgeExpectations(answers [][]byte) error {
	var objection error
	for _, answer := range answers {
		if expects, err := strconv.ParseBool(string(answer)); expects {
			return backup.ErrVanished
		} else if err != nil {
			objection = backup.ErrUndecided
		}
	}
	return objection
}

func (n *Node) probeBackup(ctx context.Context, report fitness.Report) {
	if err := n.shipper.CheckFormer(); err != nil {
		report(stepBackup, finding.Warn("the former backup target is not fenced, so it would not stop old nodes that return",
			"原备份位置尚未隔离，不能阻止旧节点重新运行").Show(err).Fix(
			"Let this node write to it. If it or the old nodes are permanently lost, delete "+backup.FormerNote+" in data_dir.",
			"请让该节点能写入该位置。如果该位置或旧节点已永久丢失，请删除 data_dir 中的 "+backup.FormerNote+"。"))
	}
	c := n.cfg.Backup
	for i, address := range []string{c.Target, c.SecondTarget} {
		a := &n.anchors[i]
		if a.Target == nil {
			continue
		}
		var err error
		if n.generations.MayWrite() {
			err = a.Check(ctx, n.ledger.InForce().History, n.log.Status().AppliedIndex, c.KeepAll)
		} else {
			err = a.CheckNoted(ctx)
		}
		report(stepBackup, fitness.JudgeBackup(n.cfg, address, err))
	}
}
