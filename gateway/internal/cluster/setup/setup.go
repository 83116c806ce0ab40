// Package setup brings the nodes of a new or restored region together, so that no person copies a private key.
//
// The first node, the founder, holds a Draft of the region and serves it on its admin port (founder.go). Every other
// node generates its own keys, and claims its place with a Token that works once (token.go, client.go). Two officers
// approve the Plan, which names every node's keys (plan.go). Only then does each node get a Release, which is encrypted
// to its own key. It writes the release into its folder (folder.go), and starts. A running region admits a further node
// with the same calls, which package admin serves.
//
// No node gets its release until all reach each other (addresses.go).
// Every step stores its result before it is acknowledged, and can be repeated.
package setup

import (
	"encoding/json"
	"net"
	"strconv"
	"time"

	"gongji/crypto"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/formats/papers"
	"gongji/internal/bilingual"
)

// The calls, on the admin port.
const (
	JoinPath = "/admin/v1/members/join"
	PlanPath = "/admin/v1/setup/plan"
)

// CallMax limits the body of a call, in bytes.
const CallMax = 16 << 10

const releasePurpose = "gongji node release v1"

// Reasons for a rejection in the audit log, besides those of a token in package access.
const (
	WrongFingerprint  = "wrong_fingerprint"
	ForeignInvitation = "foreign_invitation"
	notAnApprover     = "not_an_approver"
	planChanged       = "plan_changed"
)

// RefusalError is a rejection that a retry does not change.
type RefusalError struct {
	Reason string
	Text   bilingual.Text
}

// Error has both languages.
func (e *RefusalError) Error() string { return e.Text.Join() }

// Describe returns the error in each language.
func (e *RefusalError) Describe() bilingual.Text { return e.Text }

func refuse(reason, en, zh string, args ...any) error {
	return &RefusalError{Reason: reason, Text: bilingual.Format(en, zh, args...)}
}

// Event is a step or a rejection for the audit log.
type Event struct {
	At      time.Time `json:"at"`
	What    string    `json:"what"` // the step, or the reason for a rejection
	Object  string    `json:"object"`
	Refused bool      `json:"refused,omitempty"`
}

// NodeKeys are the public keys that a node has generated for itself.
type NodeKeys struct {
	ID   string `json:"id"`
	TLS  []byte `json:"tls"`  // SubjectPublicKeyInfo, DER
	Seal []byte `json:"seal"` // SM2; it decrypts the node's release
}

// Encode returns the keys as they are stored.
func (k NodeKeys) Encode() []byte {
	text, _ := json.Marshal(k) //nolint:errchkjson // these types cannot fail
	return text
}

// Fingerprint is what the node prints, and what the officers type.
func (k NodeKeys) Fingerprint(d crypto.Digester) string { return papers.Fingerprint(d, k.Encode()) }

// Node says where a node runs. Its platform API is on Port, and the next two ports are for operators and peers.
type Node struct {
	ID   string `json:"id"`
	Host string `json:"host"`
	Port int    `json:"port"`
	Site string `json:"site,omitempty"`
}

// NodeAt returns the node with a peer address.
func NodeAt(id, peer string) Node {
	host, port, _ := net.SplitHostPort(peer)
	number, _ := strconv.Atoi(port)
	return Node{ID: id, Host: host, Port: number - 2}
}

func (n Node) listenersAt(host string) config.Listen {
	at := func(offset int) string { return net.JoinHostPort(host, strconv.Itoa(n.Port+offset)) }
	return config.Listen{API: at(0), Admin: at(1), Peer: at(2)}
}

// Reach returns the addresses at which others reach the node.
func (n Node) Reach() config.Listen { return n.listenersAt(n.Host) }

// Listen returns the node's own addresses. Many systems resolve their own name to loopback, so a node with a host name
// listens on all addresses.
func (n Node) Listen() config.Listen {
	if net.ParseIP(n.Host) == nil && n.Host != "localhost" {
		return n.listenersAt("")
	}
	return n.Reach()
}

// Peer returns the node's entry in a configuration.
func (n Node) Peer() config.Peer {
	return config.Peer{ID: n.ID, Addr: n.Reach().Peer, API: "https://" + n.Reach().API, Site: n.Site}
}

// JoinCall claims a node's place, and asks for its release.
type JoinCall struct {
	Secret string   `json:"secret"` // of the token
	Keys   NodeKeys `json:"keys"`
	Done   bool     `json:"done,omitempty"` // the node has stored its release
}

// JoinAnswer has the release, or says what it waits for.
type JoinAnswer struct {
	Waiting bilingual.Text  `json:"waiting,omitzero"`
	Release papers.Envelope `json:"release,omitzero"`
}

// founderCall has a report only after a founder has sent the addresses.
type founderCall struct {
	JoinCall

	Report addressReport `json:"report,omitzero"`
}

type founderAnswer struct {
	JoinAnswer

	Addresses addressList `json:"addresses,omitzero"`
}

// Release is everything that an approved node needs.
type Release struct {
	Kit         kit.Kit       `json:"kit"`
	Node        Node          `json:"node"`
	Peers       []config.Peer `json:"peers"`
	Certificate []byte        `json:"certificate"`
	Restore     *Restore      `json:"restore,omitempty"`
	Restored    *Restored     `json:"restored,omitempty"`
}

// Answer encrypts a release for one node.
func (r *Release) Answer(suite crypto.Suite, keys NodeKeys) (JoinAnswer, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return JoinAnswer{}, err
	}
	defer clear(text)
	e, err := papers.Enclose(suite, keys.Seal, releasePurpose, text)
	return JoinAnswer{Release: e}, err
}
