package journal

// This file remembers the requests of platforms, so that a repeated request has no second effect.

import (
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// CheckRequest sorts a request: refused for its key or nonce, new, done before, or with an id that another request has
// used. Every command of a platform is checked here first; true means that the Outcome is its answer.
func (x *Tx) CheckRequest(r ledger.Request) (state.Outcome, bool) {
	if code := x.AdmitRequest(r.Auth); code != "" {
		return state.Refuse(code), true
	}
	rec := x.FindRequest(r)
	if rec == nil {
		return state.Outcome{}, false
	}
	if rejection := rec.CheckReuse(&r); rejection != "" {
		return state.Refuse(rejection), true
	}
	return state.Outcome{Replay: true, ID: rec.ID}, true
}

// FindRequest returns the record under a request's ID, whatever its content. It returns nil if the ID is unused.
func (x *Tx) FindRequest(r ledger.Request) *ledger.RequestRecord {
	return x.Requests.Get(state.JoinKey(r.Platform, r.ID))
}

// StoreClosing stores a final result under a request's ID. A payment that the ID has created stays in the record.
func (x *Tx) StoreClosing(now time.Time, r ledger.Request, closing ledger.Closing) {
	rec := x.FindRequest(r)
	if rec == nil {
		rec = &ledger.RequestRecord{Digest: r.Digest, Result: ledger.RequestResultClosed, At: now, Resolved: r.Resolved}
	}
	rec.Closing = &closing
	key := state.JoinKey(r.Platform, r.ID)
	x.Requests.Put(key, rec)
	if rec.Result == ledger.RequestResultClosed && !x.ReplaysBefore(ledger.FormatResults) {
		x.Set(state.ClosedByBillKey(closing.BillID, key), nil)
	}
	x.keepSignedRequest(now, &r, rec.Result, rec.ID)
}

// RememberRequest stores what a request made, under the request's id. Refused requests are not stored, so their ids can
// be used again.
func (x *Tx) RememberRequest(now time.Time, r ledger.Request, result, id string) {
	x.Requests.Put(state.JoinKey(r.Platform, r.ID), &ledger.RequestRecord{
		Digest: r.Digest, Result: result, ID: id, At: now, Resolved: r.Resolved,
	})
	x.keepSignedRequest(now, &r, result, id)
}

// requestPlace is the place of a kept request. It looks like that of a message from this region to itself in epoch 1,
// so that archives and the index treat both alike.
func (x *Tx) requestPlace(no uint64) ledger.MessagePlace {
	return ledger.MessagePlace{FromPlatform: true, Peer: x.Self, Epoch: 1, Number: no}
}

// keepSignedRequest stores the signed request of a command that was carried out.
func (x *Tx) keepSignedRequest(now time.Time, r *ledger.Request, result, id string) {
	s := r.Auth
	if s == nil || s.Request == nil || !s.Request.IsWithinBounds() {
		return
	}
	subject, key := ledger.RequestSubject(result, id), x.Office.Platforms[s.Key]
	if t := x.findTopUp(result, id); t != nil {
		subject = t.GrantID
	}
	if subject == "" || len(subject) > ledger.IDMax || key == nil {
		return
	}
	head := state.Load[ledger.RequestCounter](x.State, state.KeySignedRequest, ledger.RequestCounterKey)
	if x.Err != nil {
		return
	}
	if head == nil {
		head = new(ledger.RequestCounter)
	}
	head.Last++
	place := x.requestPlace(head.Last)
	x.Store(state.KeySignedRequest, ledger.RequestCounterKey, head)
	x.Store(state.KeySignedRequest, ledger.PeerKey(place.Peer, place.Epoch, place.Number), &ledger.SignedRequestRecord{
		At: now, Subject: subject, Platform: key.Platform, Key: key.ID, Public: key.Public, Registered: key.Registered,
		Request: *s.Request,
	})
	x.indexSubject(subject, place, place.Number)
}
