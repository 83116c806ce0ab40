package ledger

// This file says what a settlement's signatures cover and which transfers it needs, and reads a member's settlements.

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeySettlement.
const (
	PartMembership  = "k" // → Membership
	PartCertificate = "c" // → the newest Certificate
	PartHead        = "h" // number → SignedHead
	PartSettlement  = "s" // number → Settlement
	PartDeposit     = "d" // peer, day, c for a correction → OwnDeposit
	PartWaitingDays = "w" // peer, month → WaitingDays
	PartInherited   = "i" // the key that the center has for it → Deposit
	PartDispute     = "p" // ID → Dispute
)

// The faults that a member can find in a settlement. The words are part of the operators' API.
const (
	FaultLines     = "lines"     // this region cannot find lines that have the digest of its position
	FaultDays      = "days"      // a line is not the sum of days that both regions have signed
	FaultRepeated  = "repeated"  // a day is already in a settlement or a round
	FaultOmitted   = "omitted"   // a day is missing although the center has signed a receipt for it
	FaultRoute     = "route"     // the transfer does not go where the directory says
	FaultSuccessor = "successor" // the extract of a region whose position this region takes over is wrong
	// FaultTakenOver stops only the transfer of a region that has left, whose extract this region cannot verify.
	FaultTakenOver = "taken_over"
	FaultForked    = "forked" // the center has signed two histories
)

// Center returns the clearing center and its epoch. The epoch is 0 if this region cannot use one.
func (f InForce) Center() (federation.Region, int) {
	if f.ReplaysBefore(FormatCenter) || f.Directory == nil || !f.Directory.HasInbox(f.Self) {
		return "", 0
	}
	return f.Directory.Center()
}

// agentAlias, followed by the two digits of a province, is the directory's alias for the member through which that
// province's transfers go. The root keys sign the directory, so all parties know that the federation has chosen it.
const agentAlias = "clearing:"

// Agent returns the agent of a region's province, or nothing. An agent must be in that province and have an inbox.
func (f InForce) Agent(region federation.Region) federation.Region {
	code := province.Of(string(region))
	agent, _ := f.Directory.Resolve(agentAlias + code)
	if province.Of(string(agent)) != code || !f.Directory.HasInbox(agent) || f.Successor(agent) != agent {
		return ""
	}
	return agent
}

// NumberKey is a settlement's number in a key.
func NumberKey(number int) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(number))) //nolint:gosec // one settlement a month
}

// Membership reads how far this region has followed the center.
func (v View) Membership() (Membership, error) {
	return state.Value[Membership](v.State, state.KeySettlement, PartMembership)
}

// IsReady reports whether this region offers the center as the route of its days with a peer.
func (m *Membership) IsReady(f InForce, peer federation.Region) bool {
	_, epoch := f.Center()
	return epoch != 0 && m.Ready && f.ByInbox(peer) && m.Agent == f.Agent(f.Self)
}

// Certificate reads the newest certificate.
func (v View) Certificate() (Certificate, error) {
	return state.Value[Certificate](v.State, state.KeySettlement, PartCertificate)
}

// SignedHead reads the center's signature of a settlement. It is empty if there is no such settlement.
func (v View) SignedHead(number int) (SignedHead, error) {
	return state.Value[SignedHead](v.State, state.KeySettlement, PartHead+NumberKey(number))
}

// ListSignedHeads lists the signatures of all stored settlements in their order.
func (v View) ListSignedHeads() ([]SignedHead, error) {
	var all []SignedHead
	err := state.Each(v.State, state.Key(state.KeySettlement, PartHead), func(h *SignedHead) bool {
		all = append(all, *h)
		return true
	})
	return all, err
}

// Settlement reads a settlement, or returns nil.
func (v View) Settlement(number int) (*Settlement, error) {
	return state.Read[Settlement](v.State, state.KeySettlement, PartSettlement+NumberKey(number))
}

// ListSettlements lists the settlements of the months from first on, in their order.
func (v View) ListSettlements(first date.Date) ([]*Settlement, error) {
	heads, err := v.ListSignedHeads()
	var all []*Settlement
	for _, h := range heads {
		if h.Month >= first {
			s, unread := v.Settlement(h.Number)
			if err = cmp.Or(err, unread); s != nil {
				all = append(all, s)
			}
		}
	}
	return all, err
}

// ListDisputes lists what this region holds against centers.
func (v View) ListDisputes() ([]Dispute, error) {
	var all []Dispute
	err := state.Each(v.State, state.Key(state.KeySettlement, PartDispute), func(d *Dispute) bool {
		all = append(all, *d)
		return true
	})
	return all, err
}

// ID names a settlement where the ID of a round is expected. It begins with the month, as that does.
func (h *SignedHead) ID() string {
	return fmt.Sprintf("%s-s%d-%x", FormatMonth(h.Month), h.Number, h.Digest[:4])
}

// ID names the settlement.
func (s *Settlement) ID() string {
	return (&SignedHead{Number: s.Head.Number, Month: s.Head.Month, Digest: s.Digest}).ID()
}

// IsSettlementID reports whether an ID names a settlement and not a round.
func IsSettlementID(id string) bool { return strings.Contains(id, "-s") }

// Text is what the center signs.
func (h *SignedHead) Text() string {
	return fmt.Sprintf("gongji settlement head 1\ncenter %s epoch %d\nnumber %d month %s digest %x\n", h.Center, h.Epoch,
		h.Number, FormatMonth(h.Month), h.Digest[:])
}

// Text is what each vote signs.
func (c *Certificate) Text() string {
	return fmt.Sprintf("gongji settlement stored 1\nepoch %d\nnumber %d digest %x\n", c.Epoch, c.Number, c.Digest[:])
}

// AppendPosition appends the text of a position. Amounts are in fen.
func AppendPosition(text []byte, p *ClearingPosition) []byte {
	return fmt.Appendf(text, "%s owes %d is owed %d in its province %d and %d agent %t lines %x\n", p.Region,
		p.Payable.Fen(), p.Receivable.Fen(), p.LocalPayable.Fen(), p.LocalReceivable.Fen(), p.Agent, p.Digest[:])
}

// Text is what the digest of a settlement covers.
func (h *SettlementHead) Text() string {
	text := fmt.Appendf(nil, "gongji settlement 1\nnumber %d month %s cut-off %s\ncenter %s epoch %d\nprevious %x\n",
		h.Number, FormatMonth(h.Month), h.CutOff.UTC().Format(time.RFC3339Nano), h.Center, h.Epoch, h.Previous[:])
	for i := range h.Positions {
		text = AppendPosition(text, &h.Positions[i])
	}
	for _, r := range h.Routes {
		text = fmt.Appendf(text, "%s through %s left %t\n", r.Region, r.Via, r.Left)
	}
	for _, t := range h.ListTransfers() {
		text = fmt.Appendf(text, "%s pays %s %d reference %s\n", t.From, t.To, t.Amount.Fen(), h.NameTransfer(t))
	}
	return string(fmt.Appendf(text, "pair by pair %d transfers of %d\n", h.PairTransfers, h.PairAmount.Fen()))
}

// FindPosition returns a party's position, or nil.
func (h *SettlementHead) FindPosition(party federation.Region) *ClearingPosition {
	at, found := slices.BinarySearchFunc(h.Positions, party, func(p ClearingPosition, r federation.Region) int {
		return cmp.Compare(p.Region, r)
	})
	if !found {
		return nil
	}
	return &h.Positions[at]
}

// FindRoute returns the region through which a party pays or collects. For the center, that is the center itself.
func (h *SettlementHead) FindRoute(party federation.Region) SettlementRoute {
	at, found := slices.BinarySearchFunc(h.Routes, party, func(r SettlementRoute, p federation.Region) int {
		return cmp.Compare(r.Region, p)
	})
	if !found {
		return SettlementRoute{Region: party, Via: h.Center}
	}
	return h.Routes[at]
}

// MatchesLines reports whether lines are exactly those behind a party's position. A region without one has no lines.
func (h *SettlementHead) MatchesLines(hash federation.Hash, party federation.Region, lines []ClearingLine) bool {
	listed, sum := h.FindPosition(party), SumPosition(party, lines)
	if listed == nil {
		return len(lines) == 0
	}
	sum.Digest, sum.Agent = hash(AppendLines(nil, lines)), listed.Agent
	return sum == *listed
}

// ListTransfers returns at most one transfer for each party but the center, in the order of the parties. A successor's
// transfer includes the positions that it takes over, and an agent's includes those of its province.
func (h *SettlementHead) ListTransfers() []Transfer {
	nets := map[federation.Region]money.Amount{}
	for _, p := range h.Positions {
		nets[p.Region] = p.Receivable - p.Payable
	}
	for _, left := range []bool{true, false} {
		for _, r := range h.Routes {
			if r.Left == left {
				nets[r.Via] += nets[r.Region]
			}
		}
	}
	var transfers []Transfer
	for _, p := range h.Positions {
		switch r, net := h.FindRoute(p.Region), nets[p.Region]; {
		case r.Left || r.Via == p.Region:
		case net > 0:
			transfers = append(transfers, Transfer{From: r.Via, To: p.Region, Amount: net})
		case net < 0:
			transfers = append(transfers, Transfer{From: p.Region, To: r.Via, Amount: -net})
		}
	}
	return transfers
}

// AsRound returns the settlement in the form of a net round without signatures, as the operators' API shows it.
func (s *Settlement) AsRound() *Round {
	h := &s.Head
	return &Round{
		ID: s.ID(), Month: h.Month, Organizer: h.Center, At: h.CutOff, Lines: s.Lines, Transfers: h.ListTransfers(),
		Net: &NetRound{Positions: h.Positions, PairTransfers: h.PairTransfers, PairAmount: h.PairAmount},
	}
}

// IsWrong reports whether the check has found a fault in what this region pays or collects for its own position.
func (s *Settlement) IsWrong() bool { return s.Fault != "" && s.Fault != FaultTakenOver }

// Verdict says in the words of a round whether this region may pay the settlement. certified is the last final number.
func (s *Settlement) Verdict(certified int) RoundVerdict {
	verdict := RoundVerdict{By: s.Head.Center}
	switch final := s.Head.Number <= certified; {
	case s.Accepted:
		verdict.Why = RoundAccepted
	case s.IsWrong() && final && s.Matched:
		verdict.Why = RoundDisputed
	case s.IsWrong():
		verdict.Why = RoundUnverified
	case !s.Checked || !final:
		verdict.Why = RoundPending
	default:
		return RoundVerdict{}
	}
	return verdict
}

// Clearing is a round, or a settlement in the form of one.
type Clearing struct {
	*Round

	Verdict    RoundVerdict
	Settlement *Settlement // nil for a round
}

// ListClearings lists the rounds and the settlements of the months from first on.
func (v View) ListClearings(first date.Date) ([]Clearing, error) {
	var all []Clearing
	err := v.JudgedRounds("", func(r *Round, verdict RoundVerdict) error {
		if r.Month >= first {
			all = append(all, Clearing{Round: r, Verdict: verdict})
		}
		return nil
	})
	m, unread := v.Membership()
	settlements, failed := v.ListSettlements(first)
	for _, s := range settlements {
		all = append(all, Clearing{s.AsRound(), s.Verdict(m.Certified), s})
	}
	return all, errors.Join(err, unread, failed)
}
