package node

// This file names the region's history for the log, and reports nodes whose state is not the region's.

import (
	"context"
	"strconv"
	"strings"
	"time"

	"gongji/consensus/raftlog"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/finding"
)

// nameHistory includes the epoch, because a fresh start and every restore of a backup keep the history's ID. A restored
// log gets its epoch when the recovery begins.
func (n *Node) nameHistory() string {
	h := n.ledger.InForce().History
	if h.ID == "" || h.Stage == ledger.StageRestored {
		return ""
	}
	return h.ID + "/" + strconv.FormatUint(h.Epoch, 10)
}

// raiseDivergence stores an alarm in the state of the other nodes.
func (n *Node) raiseDivergence(ctx context.Context, from, until time.Time) error {
	const layout = "20060102T150405Z"
	since := "unknown"
	if !from.IsZero() {
		since = from.UTC().Format(layout)
	}
	_, err := leader.Propose(ctx, n.log, &ledger.RaiseAlarm{
		What: ledger.AlarmNodeDiverged, ID: n.cfg.NodeID + "/" + since + "/" + until.UTC().Format(layout),
	})
	return err
}

func (n *Node) listLineageReasons() []string {
	if n.log.Status().Refused != raftlog.RefusedHistory {
		return nil
	}
	return []string{"this node's data folder belongs to another history"}
}

func (n *Node) listForeignMembers() []admin.Finding {
	ids := n.log.ForeignMembers()
	if len(ids) == 0 {
		return nil
	}
	if len(n.listLineageReasons()) > 0 {
		ids = []string{n.cfg.NodeID}
	}
	return []admin.Finding{fitness.Export("", "node",
		finding.Fail("the data folder belongs to another history", "数据目录属于另一段历史").
			Show(strings.Join(ids, ", ")).
			Fix("Stop that node. See docs/operations/recovery.md.",
				"请停止该节点，见 docs/operations/recovery.zh-CN.md。"))}
}
