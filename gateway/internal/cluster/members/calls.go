package members

// This file has what the nodes of a region ask each other, over their own connections.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"

	"gongji/gateway/client/admin"
)

// What a node is asked for. The words are on the wire.
const (
	askCard  = "card"
	askReady = "ready" // what keeps it from working
	askList  = "list"  // a page of the names in a folder, behind Name
	askPart  = "part"  // of the file Name, from Offset on
	askFetch = "fetch" // it begins to copy the files that it lacks
)

var errRequest = errors.New("members: unknown request")

type request struct {
	Ask    string `json:"ask"`
	Folder int    `json:"folder,omitempty"`
	Name   string `json:"name,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

type answer struct {
	Error string   `json:"error,omitempty"`
	Card  card     `json:"card,omitzero"`
	Texts []string `json:"texts,omitempty"`
	Data  []byte   `json:"data,omitempty"`
}

// card is what a node says of itself.
type card struct {
	Region string `json:"region"`
	ID     string `json:"id"`
	API    string `json:"api"`
	Admin  string `json:"admin"`
	Site   string `json:"site,omitempty"`
	// Effects is the highest effects version that the node agrees to.
	Effects int `json:"effects"`

	Leads   bool                `json:"leads"`
	Members []admin.Member      `json:"members"`
	Change  *admin.MemberChange `json:"change"`
}

func (k *Keeper) makeCard() card {
	self, _ := k.Config.Peer(k.Config.NodeID)
	lead, _ := k.Log.Leadership()
	return card{
		Region: k.Config.Region, ID: self.ID, API: self.API, Admin: k.findAdminURL(self.Addr), Site: self.Site,
		Leads: lead.Leader, Change: k.describeChange(), Members: k.ListMembers(), Effects: k.Effects(),
	}
}

// isNewer says whether a node knows more of the changes than another. Among equals the leader does.
func (c *card) isNewer(than *card) bool {
	own, other := c.countEvents(), than.countEvents()
	return own > other || own == other && c.Leads
}

// countEvents returns how many beginnings and ends of changes the node has seen.
func (c *card) countEvents() uint64 {
	switch {
	case c.Change == nil:
		return 0
	case c.Change.Result == "":
		return 2*c.Change.Number - 1
	}
	return 2 * c.Change.Number
}

// findAdminURL returns where others reach this node's operators' listener. One on loopback has no such address unless
// the whole region is there: on another machine it would name that machine's node.
func (k *Keeper) findAdminURL(peer string) string {
	host, port, err := net.SplitHostPort(k.Config.Listen.Admin)
	peerHost, _, _ := net.SplitHostPort(peer)
	isLocal := func(h string) bool { return h == "localhost" || net.ParseIP(h).IsLoopback() }
	if err != nil || port == "0" || isLocal(host) && !isLocal(peerHost) {
		return ""
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = peerHost
	}
	if k.Config.AdminTLS.CertFile != "" {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}

func (k *Keeper) askCard(ctx context.Context, addr string) (card, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	a, err := k.askNode(ctx, addr, request{Ask: askCard})
	return a.Card, err
}

func (k *Keeper) askNode(ctx context.Context, addr string, q request) (answer, error) {
	var a answer
	data, err := json.Marshal(q)
	if err == nil {
		data, err = k.Group.AskNode(ctx, addr, data)
	}
	if err == nil {
		err = json.Unmarshal(data, &a)
	}
	if err == nil && a.Error != "" {
		err = fmt.Errorf("%s: %s", addr, a.Error)
	}
	return a, err
}

// AnswerGuest answers a node that is not a member. It gets the list of members and nothing else, so that a removed
// node can show that it was removed.
func (k *Keeper) AnswerGuest(ctx context.Context, data []byte) []byte {
	var q request
	if json.Unmarshal(data, &q) != nil || q.Ask != askCard {
		return nil // which the caller cannot read
	}
	return k.AnswerNode(ctx, data)
}

// AnswerNode answers another node of the region.
func (k *Keeper) AnswerNode(ctx context.Context, data []byte) []byte {
	var q request
	var a answer
	err := json.Unmarshal(data, &q)
	if err == nil {
		a, err = k.answerRequest(ctx, q)
	}
	if err != nil {
		a = answer{Error: err.Error()}
	}
	if data, err = json.Marshal(a); err != nil {
		return nil // which the caller cannot read
	}
	return data
}

func (k *Keeper) answerRequest(ctx context.Context, q request) (answer, error) {
	switch hasFolder := q.Folder >= 0 && q.Folder < len(k.Folders); {
	case q.Ask == askCard:
		return answer{Card: k.makeCard()}, nil
	case q.Ask == askReady:
		return answer{Texts: k.NotReady(ctx)}, nil
	case q.Ask == askFetch:
		return answer{Error: k.startFetch()}, nil
	case q.Ask == askList && hasFolder:
		names, err := listPage(k.Folders[q.Folder], q.Name)
		return answer{Texts: names}, err
	case q.Ask == askPart && hasFolder:
		data, err := k.Folders[q.Folder].ReadPart(q.Name, q.Offset, partBytes)
		return answer{Data: data}, err
	}
	return answer{}, errRequest
}
