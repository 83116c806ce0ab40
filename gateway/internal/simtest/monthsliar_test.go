package simtest_test

// This file plays the dishonest member of the months drill. It uses only its own log, its key and ordinary queries.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/support/record"
)

// playLiar plays the dishonest member's part of a working day.
func (m *months) playLiar() {
	peer := pickOne(m.rng, slices.DeleteFunc(slices.Clone(m.codes), func(c federation.Region) bool { return c == m.liar }))
	if open := m.listOpenMovements(peer); len(open) > 0 {
		m.falsifyMovement(peer, pickOne(m.rng, open))
	}
	if len(m.hoarded) > 0 && m.rng.IntN(2) == 0 {
		r := pickOne(m.rng, m.hoarded)
		for _, party := range r.ListParties() {
			if m.rng.IntN(4) > 0 {
				m.note("replayed round", r.ID, "%s to %s: %q %q", r.ID, party,
					m.askAsLiar(party, &ledger.ClearingAsk{Sign: r}).Refusal, m.askAsLiar(party, &ledger.ClearingAsk{Keep: r}).Refusal)
			}
		}
	}
}

func (m *months) listOpenMovements(peer federation.Region) []ledger.PairMovement {
	var open []ledger.PairMovement
	m.must(m.Regions[m.liar].ReadState(func(v ledger.View) error {
		days, err := v.PairDays(peer, 1, date.Of(m.now()))
		for _, d := range days {
			if d.Closed == nil {
				err = errors.Join(err, v.PairMovements(peer, d.Day, "", func(moved ledger.PairMovement) bool {
					open = append(open, moved)
					return true
				}))
			}
		}
		return err
	}))
	return open
}

// postponeDebts moves one capture that the member owes each peer to today, before the peer can close its day.
func (m *months) postponeDebts() {
	for _, peer := range m.codes {
		open := m.listOpenMovements(peer)
		i := slices.IndexFunc(open, func(o ledger.PairMovement) bool {
			return o.ID == m.postponed[peer] || m.postponed[peer] == "" && o.Origin() == peer && !o.IsRefund()
		})
		if i >= 0 && peer != m.liar {
			forged := open[i]
			forged.Day, m.postponed[peer] = date.Of(m.now()), forged.ID
			m.forgeMovement("re-dated", peer, open[i], forged)
		}
	}
}

// falsifyMovement re-dates, deletes, changes or invents a movement.
func (m *months) falsifyMovement(peer federation.Region, old ledger.PairMovement) {
	forged, kind := old, "re-dated"
	switch m.rng.IntN(8) {
	case 0, 1:
		forged.Day -= 500
	case 2:
		forged.Day--
	case 3, 4:
		forged.Day = date.Of(m.now())
	case 5:
		forged.Amount, kind = 0, "lie"
	case 6:
		forged.Amount, kind = 1+2*forged.Amount, "lie"
	default:
		forged.ID, kind = fmt.Sprintf("h-%s-invented%d-1", m.liar, m.requests), "lie"
		old = ledger.PairMovement{ID: forged.ID}
	}
	m.forgeMovement(kind, peer, old, forged)
}

// forgeMovement changes a movement in the member's own log, and asks the peer to follow and to sign yesterday as empty.
func (m *months) forgeMovement(kind string, peer federation.Region, old, forged ledger.PairMovement) {
	forged.Of = forged.Day
	_, err := m.Regions[m.liar].Put(m.t.Context(),
		&ledger.AmendDays{Peer: peer, Amendments: []ledger.Amendment{{Old: old, New: forged}}})
	m.note(kind, old.HoldID(), "with %s, %+v becomes %+v: %v", peer, old, forged, err)
	yesterday := date.Of(m.now()) - 1
	for _, ask := range []*ledger.DayAsk{
		{Heal: true, Sides: []ledger.MovementSide{{Movement: forged, State: "captured", Fixed: m.rng.IntN(2) == 0}}},
		{Day: yesterday, Close: &ledger.ClosedDay{A: min(m.liar, peer), B: max(m.liar, peer), Day: yesterday}},
	} {
		// Only the peer's books matter, not what it responds.
		_, _, _ = m.Regions[m.liar].Exchange.Reconciler().Ask(m.t.Context(), peer, record.Encode(ask))
	}
}

// askAsLiar sends a query about clearing.
func (m *months) askAsLiar(to federation.Region, ask *ledger.ClearingAsk) *ledger.ClearingTell {
	var tell ledger.ClearingTell
	data, err := m.Regions[m.liar].Exchange.Clearer().Ask(m.t.Context(), to, record.Encode(ask))
	if err != nil || record.Decode(data, &tell) != nil {
		tell.Refusal = "no response"
	}
	return &tell
}

// hoardRounds collects all signatures for the same days up to three times, and tells the parties each time that the
// round is dropped. The last time, it may tell one party that the round is in force. A net round is then confirmed with
// that party alone, which has to finish it.
func (m *months) hoardRounds() {
	for left := m.rng.IntN(3); left >= 0; left-- {
		if m.hoardsLines {
			m.hoardLineRound()
		}
		c := m.Regions[m.liar].Exchange.Clearer()
		h := &hoarder{Sealer: c.Sealer, m: m, signatures: map[federation.Region]ledger.DaySignature{}}
		if left == 0 && m.rng.IntN(2) == 0 {
			h.deceived = pickOne(m.rng, m.codes)
		}
		c.Sealer, c.Ask = h, h.ask
		_, err := c.ClearNow(m.t.Context())
		if r := h.assembleRound(); r != nil {
			m.hoarded = append(m.hoarded, r)
			m.note("dropped round", r.ID, "%s of %v, in force at %q: %v", r.ID, r.ListParties(), h.deceived, err)
		}
		time.Sleep(time.Second)
	}
}

// hoardLineRound does the same with a line round, which the member organizes as an earlier release would.
func (m *months) hoardLineRound() {
	c := m.Regions[m.liar].Exchange.Clearer()
	others := slices.DeleteFunc(slices.Clone(m.codes), func(c federation.Region) bool { return c == m.liar })
	r := &ledger.Round{Month: c.FindLastMonth(), Organizer: m.liar, At: m.now().Truncate(time.Second)}
	for _, peer := range others {
		r.Lines = append(r.Lines, m.askAsLiar(peer, &ledger.ClearingAsk{Offer: r.Month, Page: 1}).Lines...)
	}
	slices.SortFunc(r.Lines, ledger.CompareLines)
	r.Lines = slices.Compact(r.Lines)
	r.Transfers, r.Fewest = rounds.PlanTransfers(r.Lines)
	text := []byte(rounds.FormatRound(r))
	sum := c.Sealer.Hash(text)
	r.ID = fmt.Sprintf("%s-%x", ledger.FormatMonth(r.Month), sum[:12])
	id, value, err := c.Sealer.Sign(text)
	m.must(err)
	var signatures []ledger.DaySignature
	for _, party := range r.ListParties() {
		if party == m.liar {
			signatures = append(signatures, ledger.DaySignature{KeyID: id, At: r.At, Value: value})
		} else if tell := m.askAsLiar(party, &ledger.ClearingAsk{Sign: r}); tell.Refusal == "" {
			signatures = append(signatures, tell.Signature)
		}
	}
	for _, peer := range others {
		m.askAsLiar(peer, &ledger.ClearingAsk{Drop: r.ID})
	}
	if r.Signatures = signatures; len(r.Lines) > 0 && len(signatures) == len(r.ListParties()) {
		m.hoarded = append(m.hoarded, r)
		m.note("dropped line round", r.ID, "%s of %v", r.ID, r.ListParties())
	}
	time.Sleep(time.Second)
}

// hoarder sits between the member's own clearer and its peers. It keeps their signatures and hides them from the
// clearer, which then drops the round.
type hoarder struct {
	federation.Sealer

	m        *months
	deceived federation.Region // gets the signed round in place of the drop

	mu         sync.Mutex
	round      *ledger.Round
	signatures map[federation.Region]ledger.DaySignature
}

// Sign keeps the member's own signature.
func (h *hoarder) Sign(text []byte) (string, []byte, error) {
	id, value, err := h.Sealer.Sign(text)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.round == nil {
		h.signatures[h.m.liar] = ledger.DaySignature{KeyID: id, At: h.m.now(), Value: value}
	}
	return id, value, err
}

func (h *hoarder) ask(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
	var ask ledger.ClearingAsk
	if err := record.Decode(query, &ask); err != nil {
		return nil, err
	}
	if ask.Confirmations != nil || ask.Confirm != nil && peer != h.deceived {
		return nil, errDown
	}
	if ask.Sign != nil && ask.Sign.Net != nil && h.deceived != "" {
		return h.m.Regions[h.m.liar].Exchange.Clearer().Ask(ctx, peer, query)
	}
	if r := h.assembleRound(); r != nil && ask.Drop == r.ID && peer == h.deceived {
		query = record.Encode(&ledger.ClearingAsk{Keep: r})
	}
	data, err := h.m.Regions[h.m.liar].Exchange.Clearer().Ask(ctx, peer, query)
	var tell ledger.ClearingTell
	if ask.Sign == nil || err != nil || record.Decode(data, &tell) != nil || tell.Refusal != "" {
		return data, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.round == nil || h.round.ID == ask.Sign.ID {
		h.round, h.signatures[peer] = ask.Sign, tell.Signature
	}
	return nil, errDown
}

// assembleRound returns the round with all its signatures, or nil if one is missing.
func (h *hoarder) assembleRound() *ledger.Round {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.round == nil || len(h.signatures) != len(h.round.ListParties()) {
		return nil
	}
	r := *h.round
	r.Signatures = nil
	for _, party := range r.ListParties() {
		r.Signatures = append(r.Signatures, h.signatures[party])
	}
	return &r
}
