package node

// This file connects what follows the members in the log, and changes the addresses of a stopped node.

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/raftlog"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/certkeeper"
	"gongji/gateway/internal/cluster/members"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

func (n *Node) openMembers() error {
	d := members.Deps{
		Config: n.cfg, Log: n.log, Group: n.log, Ledger: n.ledger, NotReady: n.checkFitness, Now: n.deps.Clock,
		Effects: n.upgrader.Announce, Logger: n.deps.Logger,
	}
	for _, a := range n.archives {
		d.Folders = append(d.Folders, a)
	}
	n.members = members.New(d)
	return nil
}

// checkFitness returns why this node should get no vote. It may have got its state since the last look at the keys.
func (n *Node) checkFitness(ctx context.Context) []string {
	n.checkListedKeys(ctx)
	reasons := n.notReady(ctx)
	if len(reasons) == 0 && len(n.rotator.TryKeys()) > 0 {
		return []string{"this node is missing active keys"}
	}
	return reasons
}

// answerGuest is for the log, which is made before n.members.
func (n *Node) answerGuest(ctx context.Context, request []byte) []byte {
	return n.members.AnswerGuest(ctx, request)
}

// answerNode is for the log, which is made before n.members.
func (n *Node) answerNode(ctx context.Context, request []byte) []byte {
	if answer, ok := n.answerHandOver(request); ok {
		return answer
	}
	if answer, ok := n.answerFitness(ctx, request); ok {
		return answer
	}
	if answer, ok := n.answerKeys(request); ok {
		return answer
	}
	if answer, ok := n.admin.AnswerNode(ctx, request); ok {
		return answer
	}
	if string(request) == certkeeper.Question {
		return n.certificates.Answer()
	}
	if answer, ok := n.upkeep.Answer(request); ok {
		return answer
	}
	if n.answerClock(request) {
		return nil
	}
	if string(request) == overview.Question {
		return n.overview.AnswerNode()
	}
	if string(request) == overview.RejectionsQuestion {
		return n.overview.AnswerRejections()
	}
	if n.deps.Host != nil && string(request) == askLeaders {
		return n.offerToLead(ctx)
	}
	return n.members.AnswerNode(ctx, request)
}

func (n *Node) listVoters() []string {
	var ids []string
	for _, m := range n.log.Members() {
		if m.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func listPeers(c config.Config) []raftlog.Peer {
	return lists.Map(c.Peers, func(p config.Peer) raftlog.Peer { return raftlog.Peer{ID: p.ID, Addr: p.Addr} })
}

// MoveOffline tells a stopped node that the members are now where its configuration says. Errors: raftlog.ErrInUse,
// raftlog.ErrNoState, the file system's.
func MoveOffline(c config.Config) error {
	err := raftlog.MoveOffline(vfs.Default, c.DataDir, listPeers(c))
	switch {
	case errors.Is(err, raftlog.ErrInUse):
		return bilingual.Errorf("%w\nStop the node, and run this command as the node's user",
			"目录被占用：请先停止节点，并以节点的用户执行", err)
	case errors.Is(err, raftlog.ErrNoState):
		return bilingual.Errorf("%w\nMove the node's data_dir to this machine first",
			"目录中没有日志：请先迁入该节点的 data_dir", err)
	}
	return err
}
