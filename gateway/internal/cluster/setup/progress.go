package setup

// This file keeps what the founder has received: the nodes' keys and the approvals.

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/internal/bilingual"
)

// received is the file progressFile.
type received struct {
	Claims    []access.NodeInvitation `json:"claims"`
	Approvals []Approval              `json:"approvals"`
	Done      []string                `json:"done"`     // fingerprints of the nodes that have stored their release
	Sent      []string                `json:"sent"`     // the audited releases, each by its node and its plan
	Released  bool                    `json:"released"` // a node may have a release, so the region cannot change any more
	Restored  *Restore                `json:"restored"` // exactly what the founder has restored

	Rejected bilingual.Text `json:"rejected,omitzero"` // why the approvals were voided

	Reports map[string]addressReport `json:"reports,omitempty"` // of the nodes that test addresses, by ID
}

// Founding is the founder's state together with what it has received.
type Founding struct {
	State

	suite crypto.Suite
	got   received
}

// ReadFounding reads both files. Draft is nil unless the folder is that of a founder.
func (f Folder) ReadFounding(suite crypto.Suite) (*Founding, error) {
	s, err := f.ReadState()
	if err != nil {
		return nil, err
	}
	g := &Founding{State: s, suite: suite, got: received{Reports: map[string]addressReport{}}}
	return g, f.readJSON(progressFile, &g.got)
}

// IsReleased reports whether another node may already have the region's files.
func (g *Founding) IsReleased() bool { return g.got.Released }

// Plan returns the plan with the keys of the nodes that have joined.
func (g *Founding) Plan() Plan {
	p := g.Draft.Plan
	p.Keys = []NodeKeys{g.Keys}
	for _, n := range p.Nodes[1:] {
		keys := NodeKeys{ID: n.ID}
		if at := slices.IndexFunc(g.got.Claims, func(c access.NodeInvitation) bool { return c.ID == n.ID }); at >= 0 {
			_ = json.Unmarshal(g.got.Claims[at].Keys, &keys) // claim has encoded them
		}
		p.Keys = append(p.Keys, keys)
	}
	return p
}

// CarryOver returns the nodes that have joined, and whose tokens still reach the founder of the next draft. It notes
// the other tokens in that draft. Each draft of a restore has a new CA.
func (g *Founding) CarryOver(next *Draft) []string {
	old := g.Draft
	isSame := old != nil && next.Locked == nil && bytes.Equal(old.Plan.CA, next.Plan.CA) &&
		old.Plan.Nodes[0].Reach().Admin == next.Plan.Nodes[0].Reach().Admin
	var joined []string
	for _, c := range g.got.Claims {
		if digest := hex.EncodeToString(c.Token[:]); !isSame || slices.Contains(old.Outdated, digest) {
			next.Outdated = append(next.Outdated, digest)
		} else {
			joined = append(joined, c.ID)
		}
	}
	return joined
}

// Approvals returns the approvals of the plan as it is now.
func (g *Founding) Approvals() []Approval {
	digest := new(g.Plan()).Digest(g.suite)
	return slices.DeleteFunc(slices.Clone(g.got.Approvals), func(a Approval) bool { return !bytes.Equal(a.Plan, digest) })
}

// Waiting says what is wrong or missing. It is empty when the nodes can get their releases.
func (g *Founding) Waiting() bilingual.Text {
	step, addresses := g.NextStep(), g.judgeAddresses()
	switch {
	case addresses.Fault.EN != "" && step.EN != "":
		return bilingual.Concat(addresses.Fault, tell(" ", ""), step)
	case addresses.Fault.EN != "":
		return addresses.Fault
	case step.EN == "" && len(addresses.Untested) > 0:
		return bilingual.Format("These nodes have not tested the addresses yet, so start the gateway there: %s.",
			"以下节点尚未测试地址，请在这些节点上启动网关：%s。", strings.Join(addresses.Untested, ", "))
	}
	return step
}

func (g *Founding) progress() Progress {
	return Progress{Plan: g.Plan(), Waiting: g.Waiting(), Addresses: g.judgeAddresses(), Request: g.Draft.Request}
}

// NextStep says which command is missing. It is empty if none is.
func (g *Founding) NextStep() bilingual.Text {
	missing, approvals := new(g.Plan()).Missing(), len(g.Approvals())
	switch {
	case len(missing) > 0:
		return bilingual.Format("These nodes must run gateway region join: %s.", "以下节点须执行 gateway region join：%s。",
			strings.Join(missing, ", "))
	case approvals == 0 && g.got.Rejected.EN != "":
		return bilingual.Format("The last attempt was rejected, so the plan has 0 of %d approvals. %s",
			"上次尝试被拒绝，方案须由 %d 人重新批准。%s", Approvers, g.got.Rejected)
	case approvals < Approvers:
		return bilingual.Format("The plan has %d of %d approvals. The officers must run gateway region approve.",
			"方案已有 %d 人批准，共需 %d 人。请安全管理员执行 gateway region approve。", approvals, Approvers)
	case g.Draft.Locked == nil && g.Draft.Reply == nil:
		return tell("The federation authority's reply is missing. Run gateway region install on the first node.",
			"尚缺联盟办公室的答复。请在第一个节点上执行 gateway region install。")
	}
	return bilingual.Text{}
}

// claim binds a token to a node's keys, and reports whether that is new. A node keeps its place when the tokens are
// renewed, until another node uses the newer token.
func (g *Founding) claim(now time.Time, c *JoinCall) (bool, error) {
	digest, fingerprint := DigestOf(g.suite, c.Keys.ID, c.Secret), c.Keys.Fingerprint(g.suite)
	all := slices.Concat(g.got.Claims, g.Draft.Tokens)
	at := slices.IndexFunc(all, func(n access.NodeInvitation) bool { return n.Token == digest })
	if at < 0 || !slices.ContainsFunc(g.Draft.Plan.Nodes[1:], func(n Node) bool { return n.ID == c.Keys.ID }) {
		return false, RefuseToken(access.TokenUnknown)
	}
	if why := all[at].Claim(now, c.Keys.Encode(), fingerprint); why != "" {
		return false, RefuseToken(why)
	}
	if at < len(g.got.Claims) {
		return false, nil
	}
	others := slices.DeleteFunc(g.got.Claims, func(n access.NodeInvitation) bool { return n.ID == c.Keys.ID })
	g.got.Claims = append(others, all[at])
	delete(g.got.Reports, c.Keys.ID)
	return true, nil
}

// approve records an approval, which replaces that person's earlier one.
func (g *Founding) approve(a *Approval) error {
	p := g.Plan()
	if len(p.Missing()) > 0 || !bytes.Equal(a.Plan, p.Digest(g.suite)) {
		return refuse(planChanged, "The plan is incomplete or has changed. Run gateway region approve again.",
			"方案尚不完整或已变更。请重新执行 gateway region approve。")
	}
	if err := p.Compare(g.suite, a.Typed); err != nil {
		return err
	}
	if _, share := g.openShare(a); share == nil && !slices.ContainsFunc(p.People, func(who Person) bool {
		return who.Name == a.Name && who.Role == operator.RoleSecurity && p.isSignedBy(g.suite, a, who.Public)
	}) {
		return refuse(notAnApprover, "This key may not approve the plan. Use the key of one of its security officers.",
			"该密钥无权批准此方案。请使用方案中安全管理员的密钥。")
	}
	g.got.Rejected = bilingual.Text{}
	g.got.Approvals = append(slices.DeleteFunc(g.Approvals(), func(o Approval) bool { return o.Name == a.Name }), *a)
	return nil
}

// openShare returns the index of a holder and the share in the approval, or nil if it has no genuine one.
func (g *Founding) openShare(a *Approval) (int, []byte) {
	holders := g.Draft.Plan.Holders
	at := slices.IndexFunc(holders, func(h kit.Holder) bool { return h.Name == a.Name })
	key, err := g.suite.Private(g.SealKey)
	if at < 0 || err != nil {
		return 0, nil
	}
	share, err := a.Share.Open(g.suite, key.Unwrap, SharePurpose)
	if err != nil || !holders[at].IsShare(g.suite, share) {
		return 0, nil
	}
	return at, share
}

// Unlock opens the kit of a restore with the approvers' shares.
func (g *Founding) Unlock() (*kit.Kit, error) {
	shares := map[int][]byte{}
	for _, a := range g.Approvals() {
		if at, share := g.openShare(&a); share != nil {
			shares[at] = share
		}
	}
	return g.Draft.Locked.Unlock(g.suite, shares)
}

// Restore says what to restore. After a release, that is exactly what the other nodes have restored.
func (g *Founding) Restore() Restore {
	if g.got.Released && g.got.Restored != nil {
		return *g.got.Restored
	}
	return *g.Draft.Plan.Restore
}

// ListUninstalled returns the other nodes that have not stored their releases.
func (g *Founding) ListUninstalled() []string {
	var ids []string
	for _, k := range g.Plan().Keys[1:] {
		if !slices.Contains(g.got.Done, k.Fingerprint(g.suite)) {
			ids = append(ids, k.ID)
		}
	}
	return ids
}
