package admin

// This file has the calls about the nodes of the region. Whoever names an address decides where all data goes, so a
// change takes two security officers.

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/members"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	memberBodyMax = 1 << 10

	eventMembersOrdered   = "members_ordered"
	eventMembersCancelled = "members_cancelled"
)

// listMembers omits the advice to edit peers if the upkeep does that. The status still reports a difference that lasts.
func (s *Server) listMembers(_ http.ResponseWriter, q *http.Request) (any, error) {
	all, err := s.Members.DescribeMembers(q.Context())
	self, _ := s.Config.Peer(s.Config.NodeID)
	stays := slices.ContainsFunc(all.Members, func(m admin.Member) bool { return m.ID == self.ID && m.Peer == self.Addr })
	if stays && all.Change != nil && s.Ledger.InForce().Upkeep != nil && s.Upkeep.ConfigFile != "" {
		all.Warnings = nil
	}
	return all, err
}

// sendRoster lets profiles follow the members. A node sends none if its list may be outdated, or is not the real
// region's.
func (s *Server) sendRoster(w http.ResponseWriter) {
	h := s.Ledger.InForce().History
	if !leader.IsKnown(s.Log) || h.Practice || h.Superseded != nil {
		return
	}
	roster := admin.Roster{Region: s.Config.Region, Generation: h.Generation}
	for _, m := range s.Members.ListMembers() {
		roster.Nodes = append(roster.Nodes, m.Admin)
	}
	if text, err := json.Marshal(roster); err == nil {
		w.Header().Set(admin.RosterHeader, string(text))
	}
}

// addMember adds a member, in the place of the one that the path names if it names one.
func (s *Server) addMember(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.NewMember
	if err := readBody(w, q, memberBodyMax, &in); err != nil {
		return nil, err
	}
	if in.Fingerprint != "" {
		return s.admitMember(q, in)
	}
	if err := checkPeer(in.ID, in.Peer); err != nil {
		return nil, err
	}
	return s.orderMembers(q, &access.OrderMembers{ID: in.ID, Peer: in.Peer, Leaves: q.PathValue("id")}, in)
}

func (s *Server) moveMember(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.MemberMove
	if err := readBody(w, q, memberBodyMax, &in); err != nil {
		return nil, err
	}
	if err := checkPeer(q.PathValue("id"), in.Peer); err != nil {
		return nil, err
	}
	o, err := s.Members.PlanMove(q.PathValue("id"), in.Peer)
	if err != nil {
		return nil, explainObstacle(err)
	}
	return s.orderMembers(q, o, in)
}

func (s *Server) removeMember(_ http.ResponseWriter, q *http.Request) (*change, error) {
	return s.orderMembers(q, &access.OrderMembers{Leaves: q.PathValue("id")}, nil)
}

func (s *Server) orderMembers(q *http.Request, o *access.OrderMembers, request any) (*change, error) {
	if err := s.Members.CheckOrder(q.Context(), o); err != nil {
		return nil, explainObstacle(err)
	}
	return &change{event: eventMembersOrdered, object: o.Describe(), command: o, request: request}, nil
}

// cancelMembers ends the change that is under way. One officer is enough: it gives nobody anything.
func (s *Server) cancelMembers(_ http.ResponseWriter, q *http.Request) (any, error) {
	r, err := readView(q.Context(), s, ledger.View.MembersChange)
	if err != nil {
		return nil, err
	}
	if !r.IsOpen() {
		return nil, refuseWith(code.WrongState, "No membership change is in progress.", "没有正在进行的成员变更。")
	}
	return s.applyChange(q.Context(), &change{
		event: eventMembersCancelled, object: r.Order.Describe(),
		command: &access.EndMembers{Number: r.Number, Result: access.MembersCancelled},
	})
}

func checkPeer(id, addr string) error {
	if (config.Peer{ID: id, Addr: addr}).IsDialable() {
		return nil
	}
	return refuseInvalid(
		"The ID must be 1 to 64 characters from A-Z a-z 0-9 . _ -, and peer must be the host:port that the other nodes "+
			"connect to.",
		"编号须为 1 至 64 个 A-Z a-z 0-9 . _ - 字符，peer 须为其他节点可连接的 主机:端口。")
}

func explainObstacle(err error) error {
	if o, ok := errors.AsType[*members.ObstacleError](err); ok {
		p := problemOf(code.WrongState, o.Text, o.TextZH)
		p.Title, p.TitleZH = "This membership change is not possible.", "无法这样变更成员。"
		return refusalError{p}
	}
	return err
}
