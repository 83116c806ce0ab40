package access

// This file keeps the invitations of new nodes. A token works once, for one node and for one hour. The node gets the
// region's keys only while the membership change that two officers have approved for its fingerprint is in progress.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
)

// TokenLife is how long a node's token can be used.
const TokenLife = time.Hour

// invitationsMax limits the stored invitations. A new one displaces the oldest.
const invitationsMax = 16

// Reasons for rejecting a token. They are the Field of the outcome, and the reason in the audit log.
const (
	TokenUnknown = "token_unknown"
	TokenExpired = "token_expired"
	TokenReused  = "token_reused"
)

// Claim binds the invitation to a node's keys, or returns the reason why not. The same node may repeat its claim.
func (n *NodeInvitation) Claim(now time.Time, keys []byte, fingerprint string) string {
	switch {
	case n.Fingerprint == fingerprint:
	case n.Fingerprint != "":
		return TokenReused
	case now.After(n.Expires):
		return TokenExpired
	}
	n.Keys, n.Fingerprint = keys, fingerprint
	return ""
}

// InviteNode stores an invitation.
func (x *Office) InviteNode(now time.Time, c *InviteNode) state.Outcome {
	return x.changeUpkeep(func(u *UpkeepRecord) state.Outcome {
		others := slices.DeleteFunc(slices.Clone(u.Invitations), func(n NodeInvitation) bool { return n.ID == c.ID })
		others = append(others, NodeInvitation{ID: c.ID, Peer: c.Peer, Token: c.Token, Expires: now.Add(TokenLife)})
		u.Invitations = others[max(len(others)-invitationsMax, 0):]
		return state.Outcome{}
	})
}

// ClaimInvitation uses a token. The outcome's ID is that of the node.
func (x *Office) ClaimInvitation(now time.Time, c *ClaimInvitation) state.Outcome {
	return x.changeUpkeep(func(u *UpkeepRecord) state.Outcome {
		at := slices.IndexFunc(u.Invitations, func(n NodeInvitation) bool { return n.Token == c.Token })
		if at < 0 {
			return state.Outcome{Code: code.Forbidden, Field: TokenUnknown}
		}
		u.Invitations = slices.Clone(u.Invitations)
		if why := u.Invitations[at].Claim(now, c.Keys, c.Fingerprint); why != "" {
			return state.Outcome{Code: code.Forbidden, Field: why}
		}
		return state.Outcome{ID: u.Invitations[at].ID}
	})
}

// FindInvitation returns the index of the claimed invitation that matches the command, or -1. The record may be nil.
func (u *UpkeepRecord) FindInvitation(c *AdmitNode) int {
	if u == nil || c.Fingerprint == "" {
		return -1
	}
	return slices.IndexFunc(u.Invitations, func(n NodeInvitation) bool {
		return n.ID == c.Order.ID && n.Peer == c.Order.Peer && n.Fingerprint == c.Fingerprint
	})
}

// Why AdmitNode is rejected.
const (
	WrongFingerprint = "No invited node has this ID, address and fingerprint. Compare them with the output of " +
		"gateway region join on that node."
	WrongFingerprintZH = "没有编号、地址和指纹均相符的受邀节点。请与该节点上 gateway region join 的输出核对。"
)

// AdmitNode begins the membership change for an invited node.
func (x *Office) AdmitNode(now time.Time, c *AdmitNode) state.Outcome {
	return x.changeUpkeep(func(u *UpkeepRecord) state.Outcome {
		at := u.FindInvitation(c)
		if at < 0 {
			return state.Outcome{Code: code.Forbidden, Detail: WrongFingerprint, DetailZH: WrongFingerprintZH}
		}
		if out := x.OrderMembers(now, &c.Order); out.Code != "" {
			return out
		}
		u.Invitations = slices.Clone(u.Invitations)
		if change := state.Load[MembersRecord](x.Tx, state.KeyMeta, metaMembers); change != nil {
			u.Invitations[at].Change = change.Number
		}
		return state.Outcome{}
	})
}
