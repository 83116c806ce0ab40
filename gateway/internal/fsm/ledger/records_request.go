package ledger

// This file keeps signed requests as evidence. A request that made or changed a payment, grant or mandate stays in the
// state as its platform signed it, until it is archived, so that no platform can deny it.

import (
	"slices"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
)

// Request identifies a platform's write by an id of the platform's own and the digest of its content. The same request
// again has no second effect; other content under the same id is a conflict.
type Request struct {
	Platform string
	ID       string
	Digest   [32]byte
	Auth     *access.RequestAuth // nil for an unsigned request, and for the region's own
	// Resolved is the digest of the content with every alias of a region replaced by the member's code. It is nil if
	// the request has no alias, and always before FormatWallet.
	Resolved *ResolvedDigest `record:"rare"`
}

// ResolvedDigest is the value of Request.Resolved.
type ResolvedDigest struct{ Digest [32]byte }

// WithoutAuth is the request as the state keeps it, without what was signed: that is checked once, when the command is
// applied.
func (r *Request) WithoutAuth() Request {
	return Request{Platform: r.Platform, ID: r.ID, Digest: r.Digest}
}

// SignedRequestRecord is a signed request that was carried out, with the platform's key as this region had registered
// it. Id, platform and public key of a registration never change, so the record is the same on every node.
type SignedRequestRecord struct {
	At         time.Time // stamp of the entry that did it
	Subject    string
	Platform   string
	Key        string
	Public     []byte
	Registered time.Time
	Request    access.SignedRequest
}

// RequestCounter counts the requests that were kept.
type RequestCounter struct{ Last uint64 }

// RequestCounterKey is the key of the RequestCounter.
const RequestCounterKey = "h"

// directionRequest marks a request in the index of subjects, as 'i' marks received and 'o' sent messages.
const directionRequest = 'r'

// RequestSubject is the payment, grant or mandate that a request made or changed; empty for an order of use.
func RequestSubject(result, id string) string {
	switch result {
	case RequestResultPayment, RequestResultGrant, RequestResultMandate, RequestResultMandates:
		return id
	case RequestResultRefund:
		return PaymentOfRefund(id)
	}
	return ""
}

// LastSignedRequest is the number of the newest request that was kept.
func LastSignedRequest(r consensus.Reader) (uint64, error) {
	head, err := state.Value[RequestCounter](r, state.KeySignedRequest, RequestCounterKey)
	return head.Last, err
}

// SignedRequests reads the requests about a payment, grant or mandate that stand in the state, oldest first.
func (v View) SignedRequests(subject string) ([]*SignedRequestRecord, error) {
	lo := append(state.KeyOf(state.KeySubject, subject), directionRequest)
	keys := state.Keys(v.State, lo, "", PlacesMax)
	for i := range keys {
		keys[i] = keys[i][len(lo)-1:]
	}
	err := v.findGrouped(subject, true, func(p MessagePlace, _ uint64) {
		if key := PeerKey(p.Peer, p.Epoch, p.Number); len(keys) < PlacesMax && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	})
	if err != nil {
		return nil, err
	}
	var out []*SignedRequestRecord
	for _, key := range keys {
		a, err := state.Read[SignedRequestRecord](v.State, state.KeySignedRequest, key)
		if err != nil {
			return nil, err
		}
		if a != nil {
			out = append(out, a)
		}
	}
	return out, nil
}

// SignedRequestSpan is the span of all kept requests, written like a link of the region to itself.
func SignedRequestSpan(self federation.Region, last uint64) Span {
	return Span{Peer: self, FromPlatform: true, ToEpoch: 1, ToLast: last}
}
