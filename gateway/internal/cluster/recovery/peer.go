package recovery

// This file fetches the lost messages from a peer and verifies them.
//
// This region's own messages come with its signature. Every header that it signed also acknowledges the hash chain of
// the peer's messages, which proves which of those it had applied.

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/semaphore"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// Limits of what is fetched from one peer in each direction. The comparison lists the rest as differences.
const (
	messagesMax = 1 << 20
	bytesMax    = 512 << 20
)

// An attempt ends if progressBytes take longer than readMax, so that a slow peer cannot keep the others waiting.
const readMax, progressBytes = 20 * time.Minute, 8 << 20

// askAttempts is how often a page is requested before the whole attempt is given up.
const askAttempts = 3

var errWaits = errors.New("recovery: the peer has not seen the new epoch yet")

// peerReading is one reading of a peer.
type peerReading struct {
	*Rebuilder

	source   *ledger.Source
	found    *facts
	ask      ledger.RecoveryAsk
	roots    *federation.RootCache
	keys     map[string]*federation.Directory // that trusted each of this region's keys
	acks     map[federation.Ack]bool          // that this region has signed
	rejected int
	slot     *largeSlot
	stalled  *time.Timer // ends the attempt
}

// largeSlot is one attempt's claim on the slots for large readings.
type largeSlot struct {
	slots *semaphore.Weighted
	read  int // bytes
	held  bool
}

// add counts the bytes of a page, and waits for a slot when the reading becomes large.
func (s *largeSlot) add(ctx context.Context, bytes int) error {
	if s.read += bytes; s.held || s.read <= largeBytes {
		return nil
	}
	err := s.slots.Acquire(ctx, 1)
	s.held = err == nil
	return err
}

func (s *largeSlot) release() {
	if s.held {
		s.slots.Release(1)
	}
}

// readPeer returns how many messages it has rejected or missed.
func (r *Rebuilder) readPeer(
	ctx context.Context, history *ledger.History, source *ledger.Source, found *facts, slot *largeSlot,
) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keyID, signature, err := r.Sealer.Sign(r.announcementText(history.Epoch))
	if err != nil {
		return 0, err
	}
	p := &peerReading{
		Rebuilder: r, source: source, found: found, slot: slot, roots: federation.NewRootCache(r.Sealer, 1),
		keys: map[string]*federation.Directory{}, acks: map[federation.Ack]bool{},
		stalled: time.AfterFunc(readMax, cancel),
		ask: ledger.RecoveryAsk{
			Announcement: ledger.Announcement{Epoch: history.Epoch, KeyID: keyID, Signature: signature},
			LostFrom:     history.LostFrom,
		},
	}
	defer p.stalled.Stop()
	if err = p.readOwnMessages(ctx); err == nil {
		err = p.readPeerMessages(ctx)
	}
	return p.rejected, err
}

// fetch visits the messages of one direction after a place. next is true for one that directly follows the last.
func (p *peerReading) fetch(
	ctx context.Context, own bool, epoch, number uint64, visit func(m *ledger.KeptMessage, next bool),
) error {
	p.ask.Own, p.ask.Epoch, p.ask.Number = own, epoch, number
	for count, size := 0, 0; ; {
		page, err := p.fetchPage(ctx)
		if err != nil || len(page) == 0 {
			return err
		}
		for i := range page {
			m, last := &page[i], &p.ask
			if count, size = count+1, size+len(m.Data); count > messagesMax || size > bytesMax ||
				m.Epoch < last.Epoch || m.Epoch == last.Epoch && m.Number <= last.Number {
				p.rejected++
				return nil
			}
			visit(m, m.Epoch == last.Epoch && m.Number == last.Number+1 || m.Epoch > last.Epoch && m.Number == 1)
			last.Epoch, last.Number = m.Epoch, m.Number
		}
	}
}

func (p *peerReading) fetchPage(ctx context.Context) ([]ledger.KeptMessage, error) {
	var data []byte
	var err error
	for range askAttempts {
		data, err = p.Ask(ctx, p.source.Region, record.Encode(&p.ask))
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			break
		}
	}
	tell := new(ledger.RecoveryTell)
	switch {
	case err != nil:
		return nil, err
	case record.Decode(data, tell) != nil:
		return nil, errForm
	case tell.Waits == ledger.WaitsOperators:
		return nil, errNotResumed
	case tell.Waits != "":
		return nil, errWaits
	}
	if p.slot.read%progressBytes+len(data) >= progressBytes {
		p.stalled.Reset(readMax)
	}
	return tell.Messages, p.slot.add(ctx, len(data))
}

func (p *peerReading) readOwnMessages(ctx context.Context) error {
	return p.fetch(ctx, true, p.source.Out.Epoch, p.source.Out.Acked, func(m *ledger.KeptMessage, next bool) {
		body, header := p.verifyOwn(m)
		if body == nil || !next {
			p.rejected++
		}
		if body != nil {
			p.acks[header.Ack] = true
			p.found.addOwnMessage(body, header.Time)
			p.found.restarted = p.found.restarted || m.Epoch > p.source.Out.Epoch+1 // Following a peer adds only one.
		}
	})
}

// verifyOwn returns a nil body unless this region has signed the message, for this peer and at this place.
func (p *peerReading) verifyOwn(m *ledger.KeptMessage) (*wirepb.Body, federation.Header) {
	proof, err := federation.DecodeProof(m.Data)
	header, malformed := federation.DecodeHeader(proof.Header)
	if err != nil || malformed != nil || header.From != p.Self || header.To != p.source.Region ||
		header.Epoch != m.Epoch || m.Epoch >= p.ask.Announcement.Epoch ||
		proof.Class != federation.Numbered || proof.Number != m.Number {
		return nil, header
	}
	dir := p.findDirectory(header.SignKey)
	if dir == nil {
		return nil, header
	}
	if _, err = p.roots.VerifyProof(dir, proof); err != nil {
		return nil, header
	}
	body, _ := wire.Decode(proof.Body) // nil if a newer release has written it
	return body, header
}

// findDirectory returns nil for a key that is unknown or revoked. Whoever stole a key can date a message back.
func (p *peerReading) findDirectory(keyID string) *federation.Directory {
	if p.keys[keyID] == nil {
		key, err := leader.ReadOwnState(p.Log, p.Ledger, func(v ledger.View) (ledger.KnownKey, error) {
			return p.Ledger.FindKey(v, p.Self, keyID)
		})
		if err != nil || key.Directory == nil || !key.Revoked.IsZero() {
			return nil
		}
		p.keys[keyID] = key.Directory
	}
	return p.keys[keyID]
}

func (p *peerReading) readPeerMessages(ctx context.Context) error {
	var unproven []peerRequest
	chain, hash := p.source.In.Chain, p.Sealer.Hash
	return p.fetch(ctx, false, p.source.In.Epoch, p.source.In.Applied, func(m *ledger.KeptMessage, next bool) {
		if m.Number == 1 {
			chain = [federation.HashSize]byte{}
		}
		if m.Number == 1 || !next { // no acknowledgement covers what came before
			unproven = nil
		}
		chain = federation.Chain(hash, chain, m.Number, federation.ContentDigest(hash, m.Data, m.PersonsDigest))
		if body, err := wire.Decode(m.Data); err == nil && ledger.IsWellFormed(body) {
			p.found.addResponse(body, m.At)
			p.noteGrantEnd(body)
			unproven = append(unproven, newPeerRequest(body))
		}
		if p.acks[federation.Ack{Epoch: m.Epoch, Number: m.Number, Chain: chain}] {
			for _, proven := range unproven {
				p.found.addProvenRequest(proven)
			}
			unproven = nil
		}
	})
}

// eventMax limits the name of a life event, so that a page of notes fits into a command.
const eventMax = 64

func (p *peerReading) noteGrantEnd(body *wirepb.Body) {
	ended, renounced := body.GetInsuranceEnded(), body.GetGrantRenounced()
	if id := cmp.Or(ended.GetGrantId(), renounced.GetGrantId()); id != "" && len(ended.GetEvent()) <= eventMax {
		p.found.endNotes = append(p.found.endNotes,
			ledger.GrantEndNote{Peer: p.source.Region, GrantID: id, Renounced: renounced != nil, Event: ended.GetEvent()})
	}
}
