package admin

// This file has the operators' calls about the links with other regions. A region that was restored from a backup
// begins a new epoch with each peer, the peers resume the link, and both sides compare what they know of common holds
// and refunds.

import (
	"context"
	"net/http"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// differencesMax bounds one answer; its field found has the number of all differences.
const differencesMax = 5000

// listLinks returns the state of every link.
func (s *Server) listLinks(_ http.ResponseWriter, q *http.Request) (any, error) {
	if links, ok := askLeader[admin.Links](q.Context(), s, relayCall{}); ok {
		return links, nil
	}
	return s.describeLinks()
}

// addReachability marks the links of a node that does not lead, because only the leader hears the peers. On request, it
// briefly waits for what the leader knows instead.
func (s *Server) addReachability(q *http.Request, out *admin.Status) {
	if out.Leader == s.Config.NodeID {
		return
	}
	var known admin.Links
	if q.URL.Query().Get("links") == "leader" {
		ctx, cancel := context.WithTimeout(q.Context(), viewerWithin)
		defer cancel()
		known, _ = askLeader[admin.Links](ctx, s, relayCall{})
	}
	for i := range out.Peers {
		own := &out.Peers[i]
		at := slices.IndexFunc(known.Links, func(l admin.Link) bool { return l.Region == own.Region })
		own.ReachabilityUnknown = at < 0 || !known.FromLeader
		if !own.ReachabilityUnknown {
			own.Reachable, own.Heard, own.Obstacle = known.Links[at].Reachable, known.Links[at].Heard, known.Links[at].Obstacle
		}
	}
}

// describeLinks returns them as this node knows them.
func (s *Server) describeLinks() (admin.Links, error) {
	peers, err := s.Exchange.Peers()
	in := s.Ledger.InForce()
	for i := range peers {
		peer := federation.Region(peers[i].Region)
		peers[i].Paused, peers[i].Closed = in.IsPaused(peer), !in.PairOpen(s.Now(), peer)
		if in.Directory != nil {
			member, _ := in.Directory.Member(peer)
			peers[i].Name = member.Name
		}
	}
	return admin.Links{Links: peers, FromLeader: leader.Leads(s.Log)}, err
}

// listDifferences lists the differences with a peer. It contains no identities.
func (s *Server) listDifferences(_ http.ResponseWriter, q *http.Request) (any, error) {
	peer := federation.Region(q.PathValue("peer"))
	out := admin.Differences{Peer: string(peer), Differences: []admin.Difference{}}
	err := s.readState(q.Context(), func(v ledger.View) error {
		link, err := v.Link(peer)
		if err != nil || link.Recovery == nil {
			return err
		}
		out.Found, out.Compared = link.Recovery.DifferenceCount, link.Recovery.Compared
		return v.Differences(peer, func(d *ledger.Difference) bool {
			out.Differences = append(out.Differences, admin.Difference{
				Kind: d.Kind, ID: d.ID, Here: d.Here, There: d.There, AmountHere: d.AmountHere.String(),
				AmountThere: d.AmountThere.String(),
			})
			return len(out.Differences) < differencesMax
		})
	})
	return out, err
}

// linkChange is a call that changes the link with the peer that its path names.
func (s *Server) linkChange(event string, command func(federation.Region, *ledger.LinkRecord) state.Command) changer {
	return func(_ http.ResponseWriter, q *http.Request) (*change, error) {
		peer := federation.Region(q.PathValue("peer"))
		known := false
		if dir := s.Ledger.InForce().Directory; dir != nil {
			_, known = dir.Member(peer)
		}
		if !known || peer == federation.Region(s.Config.Region) {
			return nil, refuseWith(code.NotFound, "The directory lists no peer region with that code.", "目录中没有该统筹区。")
		}
		link, err := readView(q.Context(), s, func(v ledger.View) (ledger.LinkRecord, error) {
			return v.Link(peer)
		})
		if err != nil {
			return nil, err
		}
		return &change{event: event, object: string(peer), command: command(peer, &link)}, nil
	}
}

// beginEpoch begins the link to a peer anew, after this region was restored from a backup.
func (s *Server) beginEpoch(peer federation.Region, _ *ledger.LinkRecord) state.Command {
	return &ledger.BeginEpoch{Peer: peer, Epoch: s.Exchange.NewEpoch()}
}

// resumeLink accepts the new epoch of a peer; the numbers of this region's own messages restart too.
func (s *Server) resumeLink(peer federation.Region, link *ledger.LinkRecord) state.Command {
	return &ledger.ResumeLink{Peer: peer, Epoch: link.NewEpoch, OwnEpoch: s.Exchange.NewEpoch()}
}

// acceptDifferences confirms that operators have dealt with the differences: new holds with the peer are possible
// again.
func acceptDifferences(peer federation.Region, link *ledger.LinkRecord) state.Command {
	return &ledger.AcceptDifferences{Peer: peer, Epoch: link.Out.Epoch}
}
