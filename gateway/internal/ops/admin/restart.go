package admin

// This file has the calls that take work off the node that is called. They touch neither money nor trust, so one
// operator is enough.

import (
	"context"
	"errors"
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
)

// Errors of a Relief.
var (
	ErrNotLeader = errors.New("admin: this node is not the leader")
	ErrNoHeir    = errors.New("admin: no other node can take over")
	ErrStopping  = errors.New("admin: this node is stopping")
)

// Relief takes work off this node.
type Relief interface {
	HandOver(ctx context.Context, to string) error
	SetDraining(ctx context.Context, on bool) error
	IsDraining() bool
}

func (s *Server) handOver(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.HandOver
	if q.ContentLength != 0 {
		if err := readBody(w, q, memberBodyMax, &in); err != nil {
			return nil, err
		}
	}
	return s.answerRelief(s.Relief.HandOver(q.Context(), in.To))
}

func (s *Server) showDrain(http.ResponseWriter, *http.Request) (any, error) {
	return s.answerRelief(nil)
}

func (s *Server) setDrain(_ http.ResponseWriter, q *http.Request) (any, error) {
	return s.answerRelief(s.Relief.SetDraining(q.Context(), q.Method == http.MethodPost))
}

func (s *Server) answerRelief(err error) (any, error) {
	lead, _ := s.Log.Leadership()
	p := problemOf(code.WrongState, "", "")
	p.Title, p.TitleZH = "This node cannot do that now.", "本节点当前无法执行此操作。"
	switch {
	case err == nil:
		return admin.NodeRole{Node: s.Config.NodeID, Leader: lead.LeaderID, Draining: s.Relief.IsDraining()}, nil
	case errors.Is(err, ErrNotLeader) && lead.LeaderID == "":
		return nil, refuse(code.NoLeader)
	case errors.Is(err, ErrNotLeader):
		p.Detail = "This node is not the leader. Send the request to the leader, " + lead.LeaderID + "."
		p.DetailZH = "本节点不是主节点，请在主节点 " + lead.LeaderID + " 上操作。"
	case errors.Is(err, ErrNoHeir):
		p.Detail = "No other node can take over, or the specified node cannot. The new leader must be reachable, be " +
			"caught up, have free disk space and not be drained. See gateway members list."
		p.DetailZH = "没有可接替的节点，或指定的节点无法接替：该节点须在线、已同步、磁盘有空间且未排空。请查看 gateway members list。"
	case errors.Is(err, ErrStopping):
		p.Detail, p.DetailZH = "This node is stopping. Start it again after it has stopped.", "本节点正在停止，请在停止后重新启动。"
	default:
		p.Detail = "No other node took over in time. Run gateway members list to find the leader, and try again."
		p.DetailZH = "其他节点未能及时接替。请用 gateway members list 查看主节点后重试。"
	}
	return nil, refusalError{p}
}
