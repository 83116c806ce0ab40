package admin

// This file has the types of the calls about the nodes of a region.

import "time"

// Member is a node of the region, as its log has it. An address that is not known is left out.
type Member struct {
	ID    string `json:"id"`
	Peer  string `json:"peer,omitempty"`  // host:port for the other nodes
	Admin string `json:"admin,omitempty"` // URL of its operators' listener
	API   string `json:"api,omitempty"`   // URL for platforms
	Site  string `json:"site,omitempty"`  // the data centre in which it runs
	Voter bool   `json:"voter"`           // false while a new member catches up
}

// Members is the answer of GET /admin/v1/members.
type Members struct {
	Members []Member `json:"members"`
	// States has for each id: leads, follows, behind, away, or older (it runs a program that cannot tell).
	States   map[string]string `json:"states"`
	Change   *MemberChange     `json:"change,omitempty"`   // the newest
	Warnings []string          `json:"warnings,omitempty"` // where this node's configuration and the log disagree
}

// MemberChange is a change of the members.
type MemberChange struct {
	Number  uint64    `json:"number"`
	What    string    `json:"what"`
	Ordered time.Time `json:"ordered"`
	Result  string    `json:"result,omitempty"` // done, refused, cancelled; none while it is under way
	Why     string    `json:"why,omitempty"`    // what it waits for, or why it was refused
	WhyZH   string    `json:"why_zh,omitempty"`
}

// NewMember is the body of the calls that add and replace a member.
type NewMember struct {
	ID   string `json:"id"`
	Peer string `json:"peer"`
	// Fingerprint approves the keys of an invited node. Peer may then be empty.
	Fingerprint string `json:"fingerprint,omitempty"`
}

// NodeToken is the response to the invitation of a node.
type NodeToken struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// MemberMove is the body of the call that moves a member.
type MemberMove struct {
	Peer string `json:"peer"`
}

// Headers of the admin API's responses.
const (
	// RosterHeader has a Roster as JSON. Only an operator who is logged in receives it.
	RosterHeader = "Gongji-Roster"
	// UnappliedHeader is "true" if a call that failed with no_leader has certainly changed nothing.
	UnappliedHeader = "Gongji-Unapplied"
)

// Roster tells a client where the other nodes of a region are.
type Roster struct {
	Region     string   `json:"region"`
	Generation uint64   `json:"generation"` // rises with each recovery
	Nodes      []string `json:"nodes"`      // each member's admin URL, which is empty if it is unknown
}
