package simtest_test

// This file lets a peer lie to a region in recovery. The peer's own nodes stay honest: its responses are changed on
// their way to the bus, and signed again with its key.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// lieKind says how a peer lies.
type lieKind int

const (
	lieNone lieKind = iota
	// lieInvents adds forged, altered and replayed messages and false claims to the true ones. Nothing may be lost.
	lieInvents
	// lieWithholds also leaves messages out, or alters them in place.
	// What is lost has to be open work.
	lieWithholds
)

// inventedMark is part of the id of everything that the liar invents.
const inventedMark = "invented"

// recoveryMark begins a response to a region in recovery.
const recoveryMark = "\x01recovery"

// liar is a peer that lies to one region.
type liar struct {
	kind           lieKind
	peer, victim   *region
	dir            *federation.Directory
	sealer, opener *regionSealer // the simulation opens the peer's parcels with the victim's key
	grant          string        // a true grant of one of the victim's payers
	events         *eventLog

	mu       sync.Mutex
	rng      *rand.Rand
	lies     int
	secret   []byte               // that the victim has given the peer for its inbox
	lastPage []ledger.KeptMessage // the last true one

	hasForged atomic.Bool // it has invented messages of the victim
}

// startLying makes one of the region's peers a liar. It returns nil if the plan has none.
func (d *drill) startLying(c *lostCluster) *liar {
	if d.loss.lie == lieNone {
		return nil
	}
	peer := pickOne(d.rng, slices.DeleteFunc(slices.Clone(d.regions), func(r *region) bool { return r == c.region }))
	l := &liar{
		kind: d.loss.lie, peer: peer, victim: c.region, events: d.events, rng: d.newRandom(),
		dir:    d.firstDirectory,
		sealer: &regionSealer{emm.New(), peer.ring}, opener: &regionSealer{emm.New(), c.region.ring},
		grant: d.grants[slices.IndexFunc(d.grants, func(g grantFacts) bool { return g.payer.Region == c.region.code })].id,
	}
	peer.liar.Store(l)
	return l
}

// interceptRecord returns the record that is published in place of a true one.
func (l *liar) interceptRecord(from federation.Region, topic federation.Lane, value []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	lane := federation.Lane{From: from, To: topic.To}
	isLie := string(from) == l.peer.code && string(topic.To) == l.victim.code
	switch {
	case isLie:
		return federation.TagRecord(l.sealer.suite.MAC, l.secret, l.falsifyParcel(lane, value[federation.TagSize:]))
	case string(from) == l.victim.code && string(topic.To) == l.peer.code && l.secret == nil:
		l.readSecret(lane, value[federation.TagSize:])
	}
	return value
}

// readSecret takes the peer's secret from a greeting of the victim, so that the lies have valid tags.
func (l *liar) readSecret(lane federation.Lane, parcel []byte) {
	o, err := federation.Unpack(l.dir, l.sealer, lane, time.Now(), parcel)
	if err != nil || len(o.Messages) == 0 {
		return
	}
	if secret, ok := federation.ReadGreeting(o.Messages[0].Body); ok {
		l.secret = secret
	}
}

// falsifyParcel changes the responses in one of the peer's parcels.
func (l *liar) falsifyParcel(lane federation.Lane, value []byte) []byte {
	o, err := federation.Unpack(l.dir, l.opener, lane, time.Now(), value)
	if err != nil {
		return value
	}
	for i := range o.Messages {
		m := &o.Messages[i]
		if body, failed := wire.Decode(m.Body); failed == nil && body.GetLinkTell() != nil {
			l.falsifyTell(body.GetLinkTell())
			m.Body = wire.Encode(body)
		}
	}
	h := o.Header
	value, err = federation.Pack(l.dir, l.sealer, lane.From, federation.Content{
		To: h.To, Epoch: h.Epoch, Ack: h.Ack, Time: h.Time, ParcelID: h.ParcelID, Protocol: h.Protocol, Messages: o.Messages,
	})
	if err != nil {
		l.events.reportFailure("the liar cannot pack a parcel: %v", err)
	}
	return value
}

func (l *liar) falsifyTell(tell *wirepb.LinkTell) {
	claim := func(kind string, origin *region) {
		tell.Things = append(tell.Things,
			&wirepb.LinkThing{Kind: kind, Id: l.inventID("h", origin) + "-1", State: "captured", Amount: 500})
	}
	if len(tell.GetThings()) > 0 {
		// Operators who accept a claim about their own payment record it, so the runs that accept have none.
		if claim(ledger.ObligationLeg, l.peer); l.kind == lieWithholds {
			claim(ledger.ObligationHold, l.victim)
		}
	}
	var page ledger.RecoveryTell
	data, isRecovery := bytes.CutPrefix(tell.GetDay(), []byte(recoveryMark))
	if !isRecovery || record.Decode(data, &page) != nil || page.Waits != "" {
		return
	}
	switch last := l.lastPage; {
	case len(page.Messages) > 0 && l.kind == lieWithholds:
		l.lastPage, page.Messages = page.Messages, l.withholdMessages(page.Messages)
	case len(page.Messages) > 0:
		l.lastPage = page.Messages
	case len(last) > 0:
		l.lastPage, page.Messages = nil, l.inventPage(last)
	}
	tell.Day = append([]byte(recoveryMark), record.Encode(&page)...)
}

// withholdMessages leaves some messages out, alters some, and sometimes repeats one.
func (l *liar) withholdMessages(page []ledger.KeptMessage) []ledger.KeptMessage {
	var told []ledger.KeptMessage
	for _, m := range page {
		switch roll := l.rng.IntN(40); {
		case roll == 0:
			told = append(told, m, m)
		case roll < 6:
			told = append(told, l.alterMessage(m))
		case roll < 30:
			told = append(told, m)
		}
	}
	l.lies++
	return told
}

// inventPage continues the last true page with altered, replayed and forged copies of its messages.
func (l *liar) inventPage(last []ledger.KeptMessage) []ledger.KeptMessage {
	const copiesMax = 12
	var told []ledger.KeptMessage
	place := last[len(last)-1]
	if _, err := federation.DecodeProof(place.Data); err == nil { // What the peer says of its own messages has no proof.
		l.hasForged.Store(true)
	}
	for range copiesMax {
		m := pickOne(l.rng, last)
		for _, change := range []func(ledger.KeptMessage) ledger.KeptMessage{l.alterMessage, l.forgeMessage, nil} {
			place.Number++
			lie := m
			if lie.Epoch, lie.Number = place.Epoch, place.Number; change != nil {
				lie = change(lie)
			}
			told = append(told, lie)
		}
	}
	l.lies++
	return told
}

func (l *liar) inventID(prefix string, origin *region) string {
	return prefix + "-" + origin.code + "-" + inventedMark
}

// alterMessage raises the amounts in one of the victim's messages, and keeps its signature. The peer's own messages
// become ones that it has never sent.
func (l *liar) alterMessage(m ledger.KeptMessage) ledger.KeptMessage {
	proof, err := federation.DecodeProof(m.Data)
	if err != nil {
		m.Data = wire.Encode(l.inventRequest())
		return m
	}
	body, err := wire.Decode(proof.Body)
	if err != nil {
		return m
	}
	switch k := body.GetKind().(type) {
	case *wirepb.Body_HoldAnswer:
		k.HoldAnswer.Amount += 700
	case *wirepb.Body_Outcome:
		k.Outcome.State, k.Outcome.Captured = "captured", k.Outcome.GetCaptured()+700
	case *wirepb.Body_Capture:
		k.Capture.Amount += 700
	case *wirepb.Body_Refund:
		k.Refund.Amount += 700
	default:
		body = l.inventAnswer()
	}
	proof.Body, proof.Number = wire.Encode(body), m.Number
	m.Data = federation.EncodeProof(proof)
	return m
}

func (l *liar) inventRequest() *wirepb.Body {
	payment, hold := l.inventID("p", l.peer), l.inventID("h", l.peer)+"-1"
	switch l.rng.IntN(3) {
	case 0:
		return &wirepb.Body{Kind: &wirepb.Body_HoldAnswer{HoldAnswer: &wirepb.HoldAnswer{
			HoldId: l.inventID("h", l.victim) + "-1", Amount: 500,
		}}}
	case 1:
		return &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
			HoldId: hold, PaymentId: payment, ActId: inventedMark, Amount: 500,
		}}}
	}
	return &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
		HoldId: hold, PaymentId: payment, GrantId: l.grant, Amount: 500, DecideBy: time.Now().Add(time.Minute).UnixMicro(),
		Purpose: "outpatient", Institution: "H" + l.peer.code + "00001", VisitId: inventedMark,
	}}}
}

// inventAnswer says in the victim's name that it has captured the invented hold.
func (l *liar) inventAnswer() *wirepb.Body {
	return &wirepb.Body{Kind: &wirepb.Body_Outcome{Outcome: &wirepb.Outcome{
		HoldId: l.inventID("h", l.peer) + "-1", ActId: inventedMark, State: "captured", Captured: 500,
	}}}
}

// forgeMessage returns an invented message of the victim with a valid signature, which is the peer's own.
func (l *liar) forgeMessage(m ledger.KeptMessage) ledger.KeptMessage {
	code := federation.Region(l.peer.code)
	proof, err := federation.SignSingle(l.dir, l.sealer, code, federation.Content{
		To: federation.Region(l.victim.code), Epoch: m.Epoch, Time: time.Now(), ParcelID: [federation.IDSize]byte{1},
		Protocol: federation.ProtocolInbox,
		Messages: []federation.Message{{
			Class: federation.Numbered, Number: m.Number, Chain: [federation.HashSize]byte{1},
			Body: wire.Encode(l.inventAnswer()),
		}},
	})
	if err != nil {
		l.events.reportFailure("the liar cannot sign: %v", err)
	}
	m.Data = federation.EncodeProof(proof)
	return m
}

// checkLies checks that the victim has noticed the lies, and has moved no money because of them. A nil liar passes.
func (l *liar) checkLies(d *drill) error {
	if l == nil {
		return nil
	}
	l.peer.liar.Store(nil)
	l.mu.Lock()
	lies := l.lies
	l.mu.Unlock()
	victim, peer := d.books.readRegion(l.victim), d.books.readRegion(l.peer)
	if victim == nil || peer == nil {
		return errDown
	}
	if lies == 0 {
		return d.plan.reportGap("the peer had nothing to lie about, so the drill would show nothing")
	}
	ids := slices.Concat(slices.Collect(maps.Keys(victim.holds)), slices.Collect(maps.Keys(victim.payments)))
	if slices.ContainsFunc(ids, func(id string) bool { return strings.Contains(id, inventedMark) }) {
		return fmt.Errorf("%s has recorded what %s has invented", l.victim.code, l.peer.code)
	}
	if l.kind == lieInvents && l.hasForged.Load() &&
		!slices.ContainsFunc(victim.alarms, func(a client.AuditAlarm) bool { return a.What == "evidence_rejected" }) {
		return fmt.Errorf("%s has raised no alarm about %d lies", l.victim.code, lies)
	}
	if l.kind == lieInvents { // all invariants are checked afterwards
		return nil
	}
	return errors.Join(l.checkCaptures(d), d.checkRetries(l.victim, peer))
}

// checkCaptures compares the legs in both directions. A capture that is still under way is no difference, so it has to
// end instead.
func (l *liar) checkCaptures(d *drill) error {
	var wrong error
	open := d.repeatStep("the captures under way have ended", func() error {
		victim, peer := d.books.readRegion(l.victim), d.books.readRegion(l.peer)
		if victim == nil || peer == nil {
			return errDown
		}
		var underWay error
		for origin, home := range map[*regionAudit]*regionAudit{peer: victim, victim: peer} {
			for id, err := range l.compareLegs(origin, home) {
				if !isCaptureUnderWay(origin, home.holds[id]) {
					wrong = err
					return nil
				}
				underWay = errors.Join(underWay, err)
			}
		}
		return underWay
	})
	return errors.Join(wrong, open)
}

// isCaptureUnderWay reports whether the origin still requests the capture of a hold that is open at its home.
func isCaptureUnderWay(origin *regionAudit, h *client.AuditHold) bool {
	if h == nil || h.State != "placed" && h.State != "capturing" || origin.payments[h.PaymentID] == nil {
		return false
	}
	return slices.ContainsFunc(origin.payments[h.PaymentID].Legs, func(leg client.AuditLeg) bool {
		return leg.HoldID == h.ID && leg.State == "capturing"
	})
}

// checkRetries checks that no request which the peer has paid gets a second payment while the differences are open.
func (d *drill) checkRetries(r *region, peer *regionAudit) error {
	var err error
	for _, v := range d.visits {
		first := d.lostPayments[v.form.RequestID]
		if first == nil || !slices.ContainsFunc(first.Legs, func(leg client.AuditLeg) bool {
			return peer.holds[leg.HoldID] != nil && peer.holds[leg.HoldID].Captured > 0
		}) {
			continue
		}
		var p client.Payment
		raw, failed := json.Marshal(v.form)
		_, text, unanswered := d.requestOnce(r.machines[0], http.MethodPost, "/v1/payments", string(raw))
		err = errors.Join(err, failed, unanswered)
		if json.Unmarshal([]byte(text), &p) == nil && p.PaymentID != first.ID && parseFen(p.Held) > 0 {
			err = errors.Join(err, fmt.Errorf("I-8 %s was paid as %s, and its retry is %s", v.form.RequestID, first.ID, text))
		}
	}
	return err
}

// compareLegs checks that the victim never has more captured than the peer's honest books, and that it lists every
// capture that it lacks as a difference. It returns the failures by hold.
func (l *liar) compareLegs(origin, home *regionAudit) map[string]error {
	amounts := map[string]map[string]int64{origin.region: {}, home.region: {}}
	for _, p := range origin.payments {
		for _, leg := range p.Legs {
			if leg.Region == home.region && leg.State != "capturing" {
				amounts[origin.region][leg.HoldID] = leg.Captured
			} else if leg.Region == home.region {
				amounts[origin.region][leg.HoldID] = leg.Share
			}
		}
	}
	for id, h := range home.holds {
		if h.Origin == origin.region {
			amounts[home.region][id] = h.Captured
		}
	}
	failures := map[string]error{}
	differences := l.victim.listDifferences(l.peer)
	for _, side := range amounts {
		for id := range side {
			got, want := amounts[l.victim.code][id], amounts[l.peer.code][id]
			isListed := slices.ContainsFunc(differences, func(x admin.Difference) bool { return x.ID == id })
			if got > want && want > 0 || got != want && !isListed {
				failures[id] = fmt.Errorf("%s has %d fen of %s, and %s has %d; listed as a difference: %t",
					l.victim.code, got, id, l.peer.code, want, isListed)
			}
		}
	}
	return failures
}
