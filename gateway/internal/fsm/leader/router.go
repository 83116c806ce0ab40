package leader

// This file routes the calls that other nodes of the region forward to the leader.

import (
	"bytes"
	"context"

	"gongji/consensus"
)

// Route is the prefix that identifies a kind of forwarded call. The response begins with the same prefix. Nodes of
// different releases exchange these bytes, so they never change.
type Route string

// The routes. Platform API frames have no prefix: they begin with their version byte, 1 or 2, so no route may begin
// with those bytes. An older leader that does not know a route treats the call as an invalid API frame and rejects it.
const (
	RouteDay   Route = "\x00gongji day\x00" // A query to a peer region about a business day.
	RouteAdmin Route = "operators:"         // An operator's search for payments, or a query for the status of the links.
)

// Router passes each forwarded call to the handler of its route.
type Router struct {
	Routes   map[Route]consensus.Handler // These handlers see requests and return responses without the prefix.
	Platform consensus.Handler           // This handler receives every other call.
}

// Handle is the consensus.Handler of a node.
func (r Router) Handle(ctx context.Context, request []byte) []byte {
	for route, handle := range r.Routes {
		if body, ok := bytes.CutPrefix(request, []byte(route)); ok {
			return append([]byte(route), handle(ctx, body)...)
		}
	}
	return r.Platform(ctx, request)
}

// Call sends a request to the leader and returns its response without the prefix. The response is empty if the leader
// does not know the route.
func (r Route) Call(ctx context.Context, log consensus.Log, request []byte) ([]byte, error) {
	response, err := log.Ask(ctx, append([]byte(r), request...))
	body, known := bytes.CutPrefix(response, []byte(r))
	if err != nil || !known {
		return nil, err
	}
	return body, nil
}
