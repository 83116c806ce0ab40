package service

// This file chooses the visit regions that a search queries when nothing in this region's state points to them.

import (
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/province"
)

// chooseVisitRegions returns the peers that the caller has named, or else all peers if they are few. Otherwise it notes
// that the result is incomplete, and returns only the peers in the province of the institution, if there is one.
func (q *inquiry) chooseVisitRegions() []string {
	peers := q.s.listPeers()
	if q.where != "" {
		return keepPrefix(peers, q.where)
	}
	if len(peers) <= admin.FewPeersMax {
		return peers
	}
	q.needsRegion = true
	// A national institution code is a letter, the six digits of a district and a serial number. It is only a hint,
	// because a region may also designate an institution in another province.
	if institution := q.ask.GetInstitution(); len(institution) == len("H11000000001") {
		if peers = keepPrefix(peers, province.Of(institution[1:])); len(peers) <= admin.FewPeersMax {
			return peers
		}
	}
	return nil
}

func keepPrefix(regions []string, prefix string) []string {
	return slices.DeleteFunc(regions, func(region string) bool { return !strings.HasPrefix(region, prefix) })
}
