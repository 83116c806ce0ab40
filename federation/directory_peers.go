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

// Routes returns the inboxes that self uses, beginning with its own. It returns none if self has no inbox.
func (d *Directory) Routes(self Region) []Lane {
	if !d.HasInbox(self) {
		return nil
	}
	routes := []Lane{Inbox(self)}
	for _, member := range d.data.Members {
		if d.ByInbox(self, member.Code) {
			routes = append(routes, Inbox(member.Code))
		}
	}
	return slices.Clip(routes)
}

// ListWithoutInbox returns those among self and its peers that have no inbox, which a directory of release 0.6.0 or
// earlier allows. No message reaches or leaves such a region. A region that has left is nobody's peer.
func (d *Directory) ListWithoutInbox(self Region) []Region {
	var lacking []Region
	for _, m := range d.data.Members {
		if !m.HasInbox() && (m.Code == self || d.HasPair(self, m.Code)) && d.Successor(m.Code) == m.Code {
			lacking = append(lacking, m.Code)
		}
	}
	return lacking
}

// isOpenWithoutEntry reports whether a pair that has no entry is open.
func (d *Directory) isOpenWithoutEntry(a, b Region) bool {
	return d.ByInbox(a, b) && d.members[a].member.State == MemberOpen && d.members[b].member.State == MemberOpen
}
