package admin

// This file carries to the leader what only it can answer, since it alone hears the other regions. The node that was
// called has checked the operator, and audits the call.

import (
	"context"
	"encoding/json"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/ops/grantimport"
)

const relayTimeout = 20 * time.Second // four rounds of queries, and the search itself

// relayCall asks for payments, for a citizen, for an import, or else for the links.
type relayCall struct {
	Search  *admin.Search        `json:"search"`
	Citizen *admin.CitizenSearch `json:"citizen,omitempty"`
	Grants  *grantimport.Order   `json:"grants,omitempty"`
}

// askLeader returns the leader's answer, and whether there is one. On the leader itself there is none.
func askLeader[T any](ctx context.Context, s *Server, call relayCall) (T, bool) {
	var out T
	request, err := json.Marshal(call)
	if lead, _ := s.Log.Leadership(); err != nil || lead.Leader || lead.LeaderID == "" {
		return out, false
	}
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	answer, err := leader.RouteAdmin.Call(ctx, s.Log, request)
	ok := err == nil && json.Unmarshal(answer, &out) == nil
	return out, ok
}

// AnswerRelay handles leader.RouteAdmin, which another node's askLeader calls.
func (s *Server) AnswerRelay(ctx context.Context, request []byte) []byte {
	var call relayCall
	var answer any
	err := json.Unmarshal(request, &call)
	switch {
	case err != nil:
	case call.Search != nil:
		answer, err = s.findPayments(ctx, *call.Search)
	case call.Citizen != nil:
		answer, err = s.findCitizen(ctx, *call.Citizen)
	case call.Grants != nil:
		answer, err = grantimport.Import(ctx, s.Service, call.Grants)
	default:
		answer, err = s.describeLinks()
	}
	data, failed := json.Marshal(answer)
	if err != nil || failed != nil {
		return nil // the other node answers from its own state
	}
	return data
}
