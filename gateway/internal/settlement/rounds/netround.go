package rounds

// This file defines net rounds: what their parties sign, how their transfers are found, and which ones are well formed.

import (
	"fmt"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/fsm/ledger"
)

// A net round without its signatures fits into one message (federation.BodyMax), and so does each page.
const (
	netPartiesMax = 512
	apartMax      = 256
	offerPages    = 4 // of linesMax lines each: all of one party's lines fit into one record
	signaturePage = 256
	marksPage     = 128
	positionMax   = 8 * money.Max // far from an overflow, even when all positions are summed
)

// isNetPeer reports whether the lines with a region are cleared in net rounds.
func (c *Clearer) isNetPeer(peer federation.Region) bool {
	dir := c.Ledger.InForce().Directory
	return dir != nil && dir.HasInbox(c.Self) && dir.HasInbox(peer)
}

// findAgent returns the agent of a region's province, or nothing. An agent must be in that province and have an inbox.
func (c *Clearer) findAgent(region federation.Region) federation.Region {
	if !c.isNetPeer(c.Self) {
		return ""
	}
	return c.Ledger.InForce().Agent(region)
}

func appendNet(text []byte, n *ledger.NetRound) []byte {
	for i := range n.Positions {
		text = ledger.AppendPosition(text, &n.Positions[i])
	}
	for _, l := range n.Apart {
		text = fmt.Appendf(text, "%s without %s and %s\n", ledger.FormatMonth(l.Month), l.A, l.B)
	}
	return fmt.Appendf(text, "pair by pair %d transfers of %d\n", n.PairTransfers, n.PairAmount.Fen())
}

// formatPledge is what a party signs first. A net round is never payable with these signatures.
func formatPledge(r *ledger.Round, party federation.Region) string {
	if r.Net == nil {
		return FormatRound(r)
	}
	return string(ledger.AppendPosition(fmt.Appendf(nil, "gongji position 1\nround %s\n", r.ID), r.FindPosition(party)))
}

// FormatConfirmation is what the signatures of a stored round cover. It is short for a net round, because each party
// verifies hundreds of signatures.
func (c *Clearer) FormatConfirmation(r *ledger.Round) string {
	if r.Net == nil {
		return FormatRound(r)
	}
	return fmt.Sprintf("gongji round confirmed 1\nround %s\ndigest %x\n", r.ID, c.Sealer.Hash([]byte(FormatRound(r))))
}

// makePosition needs the party's lines in the order of ledger.CompareLines.
func (c *Clearer) makePosition(party federation.Region, lines []ledger.ClearingLine) ledger.ClearingPosition {
	p := ledger.SumPosition(party, lines)
	p.Digest = c.Sealer.Hash(ledger.AppendLines(nil, lines))
	return p
}

// matchesPosition reports whether lines are exactly those behind this region's position in a net round.
func (c *Clearer) matchesPosition(r *ledger.Round, lines []ledger.ClearingLine) bool {
	listed, own := r.FindPosition(c.Self), c.makePosition(c.Self, lines)
	own.Agent = listed.Agent
	return own == *listed
}

// selectLines returns those of this region's due lines that belong in a net round.
func (c *Clearer) selectLines(r *ledger.Round, due []ledger.ClearingLine) []ledger.ClearingLine {
	parties := r.ListParties()
	return slices.DeleteFunc(due, func(l ledger.ClearingLine) bool {
		_, isParty := slices.BinarySearch(parties, l.FindPeer(c.Self))
		return !isParty || slices.Contains(r.Net.Apart, ledger.ClearingLine{A: l.A, B: l.B, Month: l.Month})
	})
}

// listLinesWith lists the lines between this region and a peer.
func (c *Clearer) listLinesWith(lines []ledger.ClearingLine, peer federation.Region) []ledger.ClearingLine {
	var shared []ledger.ClearingLine
	for _, l := range lines {
		if l.FindPeer(c.Self) == peer {
			shared = append(shared, l)
		}
	}
	return shared
}

// shareNetRound returns a net round as it travels, without this region's lines and without signatures.
func shareNetRound(r *ledger.Round) *ledger.Round {
	shared := *r
	shared.Lines, shared.Signatures = nil, nil
	return &shared
}

// routeByAgents returns the transfer between each region and the agent of its province, and the net positions that
// then remain: those of the agents, and those of the regions without one.
func routeByAgents(positions []ledger.ClearingPosition) ([]ledger.Transfer, map[federation.Region]money.Amount) {
	agents := map[string]federation.Region{}
	for _, p := range positions {
		if p.Agent {
			agents[province.Of(string(p.Region))] = p.Region
		}
	}
	var local []ledger.Transfer
	nets := map[federation.Region]money.Amount{}
	for _, p := range positions {
		agent, net := agents[province.Of(string(p.Region))], p.Receivable-p.Payable
		switch {
		case agent == "" || agent == p.Region:
			agent = p.Region
		case net > 0:
			local = append(local, ledger.Transfer{From: agent, To: p.Region, Amount: net})
		case net < 0:
			local = append(local, ledger.Transfer{From: p.Region, To: agent, Amount: -net})
		}
		nets[agent] += net
	}
	return local, nets
}

// arePositionsSound checks the order and the bounds, and that what is owed within each province is also expected there.
func arePositionsSound(positions []ledger.ClearingPosition) bool {
	local := map[string]money.Amount{}
	for i, p := range positions {
		if !p.Region.Valid() || i > 0 && positions[i-1].Region >= p.Region ||
			min(p.Payable, p.Receivable, p.LocalPayable, p.LocalReceivable) < -positionMax ||
			max(p.Payable, p.Receivable, p.LocalPayable, p.LocalReceivable) > positionMax {
			return false
		}
		local[province.Of(string(p.Region))] += p.LocalReceivable - p.LocalPayable
	}
	for _, net := range local {
		if net != 0 {
			return false
		}
	}
	return true
}

// isNetSound reports whether a net round from a party is well formed, has positions that sum to zero, and has transfers
// that settle exactly those positions.
func (c *Clearer) isNetSound(from federation.Region, r *ledger.Round) bool {
	if r == nil || r.Net == nil || !c.isNetPeer(from) || len(r.Lines) > 0 ||
		!ledger.IsMonthUpTo(r.Month, c.FindLastMonth()) ||
		len(r.Net.Positions) > netPartiesMax || len(r.Net.Apart) > apartMax || !arePositionsSound(r.Net.Positions) ||
		r.FindPosition(c.Self) == nil || r.FindPosition(from) == nil || r.FindPosition(r.Organizer) == nil ||
		slices.ContainsFunc(r.Net.Apart, func(l ledger.ClearingLine) bool {
			return !isLineUpTo(l, r.Month) || l != ledger.ClearingLine{A: l.A, B: l.B, Month: l.Month}
		}) {
		return false
	}
	local, nets := routeByAgents(r.Net.Positions)
	netted := len(r.Transfers) - len(local)
	return netted >= 0 && len(r.Transfers) < len(r.Net.Positions) && slices.Equal(r.Transfers[netted:], local) &&
		areSettled(nets, r.Transfers[:netted]) && r.ID == c.nameRound(r)
}

// followsDirectory reports whether all parties have an inbox, and all money goes through the agents that the
// federation has chosen.
func (c *Clearer) followsDirectory(r *ledger.Round) bool {
	return !slices.ContainsFunc(r.Net.Positions, func(p ledger.ClearingPosition) bool {
		agent := c.findAgent(p.Region)
		return !c.isNetPeer(p.Region) || p.Agent != (agent == p.Region) ||
			agent != "" && p.Payable != p.Receivable && r.FindPosition(agent) == nil
	})
}
