package federation

// This file derives a region's peers and topics from the directory.

import "slices"

// HasInbox reports whether r is a member that reads an inbox.
func (d *Directory) HasInbox(r Region) bool {
	m, ok := d.Member(r)
	return ok && m.Protocol >= ProtocolInbox
}

// ByInbox reports whether two different members write to each other's inboxes. They need no pair entry.
func (d *Directory) ByInbox(a, b Region) bool { return a != b && d.HasInbox(a) && d.HasInbox(b) }

// HasPair reports whether the directory has an entry for the pair, regardless of its dates.
func (d *Directory) HasPair(a, b Region) bool {
	_, ok := d.pairs[Lane{From: min(a, b), To: max(a, b)}]
	return ok
}

// Peers returns the regions that self exchanges messages with, sorted by code. It ignores the members' states and the
// pairs' dates, because payments in progress must be able to finish.
func (d *Directory) Peers(self Region) []Region {
	var peers []Region
	for _, member := range d.data.Members {
		if code := member.Code; d.ByInbox(self, code) || d.HasPair(self, code) {
			peers = append(peers, code)
		}
	}
	return peers
}

// Routes returns the topics that self needs: its own inbox, the inboxes of its peers, and both lanes with every peer
// that it does not reach through an inbox.
func (d *Directory) Routes(self Region) []Lane {
	var routes []Lane
	if d.HasInbox(self) {
		routes = append(routes, Inbox(self))
	}
	for _, peer := range d.Peers(self) {
		if d.ByInbox(self, peer) {
			routes = append(routes, Inbox(peer))
		} else {
			routes = append(routes, Lane{From: self, To: peer}, Lane{From: peer, To: self})
		}
	}
	return slices.Clip(routes)
}

// isOpenWithoutEntry reports whether a pair that has no entry is open.
func (d *Directory) isOpenWithoutEntry(a, b Region) bool {
	return d.ByInbox(a, b) && d.members[a].member.State == MemberOpen && d.members[b].member.State == MemberOpen
}
