package node

// This file has the table of the calls that other nodes of the region forward to the leader.

import (
	"context"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
)

// handleForwarded builds the router for each call, because the log is created before the parts that handle the calls.
func (n *Node) handleForwarded(ctx context.Context, request []byte) []byte {
	router := leader.Router{
		Routes: map[leader.Route]consensus.Handler{
			leader.RouteDay:   n.exchange.RelayDay,
			leader.RouteAdmin: n.admin.AnswerRelay,
		},
		Platform: n.api.LogHandler(),
	}
	return router.Handle(ctx, request)
}
