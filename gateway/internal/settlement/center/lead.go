package center

// This file is the center's periodic work: it closes each month, signs its head, and collects the members' votes.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	collectPages = 256 // of one member before a cut-off: more than a month of days with all peers
	spareVotes   = 16  // beyond a majority, so that a few changes of members leave a certificate valid
	// Each member fetches the head before it votes. From pacedFrom members on, the center asks askMax members in each
	// votePause, so that its payments keep half of its quota at the broker.
	pacedFrom = 100
	votePause = time.Second
)

// Lead does the center's work, if the directory names this region. It closes every month whose cut-off has passed.
func (m *Member) Lead(ctx context.Context) error {
	book, err := m.openBook(ctx)
	if book == nil {
		return err
	}
	for closed := true; closed && err == nil; {
		if err = m.publish(ctx); err == nil {
			err = m.collectVotes(ctx, book)
		}
		if err == nil {
			err = m.restoreLines(ctx, book)
		}
		if err == nil {
			closed, err = m.cutOff(ctx)
		}
	}
	return err
}

func (m *Member) answerStatus(ctx context.Context, book *ledger.CenterBook, final int, tell *ledger.CenterTell) error {
	tell.Token = book.Token
	_, err := read(ctx, m, func(v ledger.View) (bool, error) {
		membership, err := v.Membership()
		if err == nil && membership.Certified > final {
			tell.Certificate, err = v.Certificate()
		}
		if err == nil {
			tell.Signed, err = m.signLast(v, membership.Last, book.Epoch)
		}
		return true, err
	})
	return err
}

// signLast signs a stored settlement as the last one of an epoch, with today's key.
func (m *Member) signLast(v ledger.View, number, epoch int) (ledger.SignedHead, error) {
	h, err := v.SignedHead(number)
	if err == nil && h.Number > 0 {
		h.Center, h.Epoch = m.Self, epoch
		h.By, err = m.sign(h.Text())
	}
	return h, err
}

// cutOff closes the next month if its time has come, and reports whether it has. It first asks the members for the days
// that they have not deposited yet, because the center itself may have been unavailable.
func (m *Member) cutOff(ctx context.Context) (bool, error) {
	var month date.Date
	book, err := read(ctx, m, func(v ledger.View) (ledger.CenterBook, error) {
		book, err := v.CenterBook()
		month = v.FindNextSettlement(book.Closed)
		own, unread := listUnsent(v, book.Epoch, ledger.FindMonth(date.Of(m.Now()))-1)
		for _, w := range own { // the center's own days may be the only ones
			if first := ledger.FindMonth(w.id.Day); first > book.Closed && (month == 0 || first < month) {
				month = first
			}
		}
		return book, cmp.Or(err, unread)
	})
	if err != nil || month == 0 || m.Now().Before(ledger.FindCutOff(month)) {
		return false, err
	}
	voters := m.listVoters()
	silent := visitRegions(ctx, voters, func(ctx context.Context, member federation.Region) error {
		return m.collectDeposits(ctx, member, &book)
	})
	if len(voters)-len(silent) < countMajority(voters) {
		return false, ErrMajority
	}
	err = m.propose(ctx, &ledger.CutOff{Epoch: book.Epoch})
	return err == nil, err
}

func (m *Member) collectDeposits(ctx context.Context, member federation.Region, book *ledger.CenterBook) error {
	for page := range collectPages {
		tell, err := m.ask(ctx, member, &ledger.CenterAsk{Kind: askCollect, Page: page})
		if err == nil {
			_, err = m.addDeposits(ctx, member, book, tell.Deposits)
		}
		if err != nil || len(tell.Deposits) < depositPage {
			return err
		}
	}
	return nil
}

// publish signs and stores the head of the month that was closed last, if that has none yet.
func (m *Member) publish(ctx context.Context) error {
	c, err := read(ctx, m, func(v ledger.View) (*ledger.KeepHead, error) {
		book, err := v.CenterBook()
		membership, unread := v.Membership()
		last, failed := v.SignedHead(membership.Last)
		if err = errors.Join(err, unread, failed); err != nil || last.Month >= book.Closed {
			return nil, err
		}
		closed, err := v.CenterMonth(book.Closed)
		if closed == nil {
			return nil, cmp.Or(err, error(ErrChanged))
		}
		h := ledger.SettlementHead{
			Number: last.Number + 1, Month: closed.Month, Previous: last.Digest, Center: m.Self, Epoch: closed.Epoch,
			CutOff: closed.CutOff,
		}
		return &ledger.KeepHead{Head: h, Epoch: h.Epoch, Last: true}, nil
	})
	if c == nil || err != nil {
		return err
	}
	h, findAgent := &c.Head, m.chooseAgents(ctx)
	if _, err = read(ctx, m, func(v ledger.View) (bool, error) {
		return true, m.addPositions(v, h, findAgent)
	}); err != nil {
		return err
	}
	c.Signed = ledger.SignedHead{Number: h.Number, Month: h.Month, Digest: m.digestHead(h), Center: m.Self, Epoch: h.Epoch}
	if c.Signed.By, err = m.sign(c.Signed.Text()); err == nil {
		err = m.propose(ctx, c)
	}
	if err == nil {
		m.Audit("settlement_closed", slog.String("round", c.Signed.ID()))
	}
	return err
}

// chooseAgents returns a function that finds a region's agent. It leaves out agents whose release knows no settlements.
func (m *Member) chooseAgents(ctx context.Context) func(federation.Region) federation.Region {
	in := m.Ledger.InForce()
	agents := slices.DeleteFunc(in.Peers(), func(peer federation.Region) bool { return in.Agent(peer) != peer })
	failed := visitRegions(ctx, agents, func(ctx context.Context, agent federation.Region) error {
		_, err := m.ask(ctx, agent, &ledger.CenterAsk{Kind: askAgent})
		return err
	})
	return func(region federation.Region) federation.Region {
		if agent := in.Agent(region); !errors.Is(failed[agent], ErrVersion) {
			return agent
		}
		return ""
	}
}

// addPositions reads each party's lines once. The center, agents and successors have a position even without lines.
func (m *Member) addPositions(
	v ledger.View, h *ledger.SettlementHead, findAgent func(federation.Region) federation.Region,
) error {
	h.Positions, h.Routes, h.PairTransfers, h.PairAmount = nil, nil, 0, 0
	in, routes := m.Ledger.InForce(), map[federation.Region]ledger.SettlementRoute{}
	for queue := append(v.ListCenterParties(h.Month), m.Self); len(queue) > 0; queue = queue[1:] {
		r := ledger.SettlementRoute{Region: queue[0], Via: in.Successor(queue[0])}
		if r.Left = r.Via != r.Region; !r.Left {
			r.Via = findAgent(r.Region)
		}
		if r.Region == m.Self || r.Via == r.Region || r.Via == m.Self && !r.Left {
			r.Via = ""
		}
		if _, seen := routes[r.Region]; !seen && r.Via != "" {
			queue = append(queue, r.Via)
		}
		routes[r.Region] = r
	}
	for _, party := range lists.Keys(routes) {
		lines, err := v.CenterLines(h.Month, party)
		if err != nil {
			return err
		}
		p := ledger.SumPosition(party, lines)
		p.Digest, p.Agent = m.Sealer.Hash(ledger.AppendLines(nil, lines)), findAgent(party) == party
		if h.Positions = append(h.Positions, p); routes[party].Via != "" {
			h.Routes = append(h.Routes, routes[party])
		}
		addPairs(h, party, lines)
	}
	return nil
}

// addPairs counts what the pairs in which a party has the lower code would transfer without netting.
func addPairs(h *ledger.SettlementHead, party federation.Region, lines []ledger.ClearingLine) {
	nets := map[federation.Region]money.Amount{}
	for _, l := range lines {
		if l.A == party {
			nets[l.B] += l.AToB - l.BToA
		}
	}
	for _, net := range nets {
		if h.PairAmount += max(net, -net); net != 0 {
			h.PairTransfers++
		}
	}
}

// collectVotes makes the last settlement final. It also replaces a certificate that today's members no longer accept.
func (m *Member) collectVotes(ctx context.Context, book *ledger.CenterBook) error {
	last, err := read(ctx, m, func(v ledger.View) (ledger.SignedHead, error) {
		membership, err := v.Membership()
		old, unread := v.Certificate()
		final := membership.Certified == membership.Last
		old.Votes = slices.DeleteFunc(old.Votes, func(vote ledger.Vote) bool { // a new member knows no earlier keys
			_, listed := m.Ledger.InForce().Directory.Key(vote.Region, vote.By.KeyID)
			return !listed
		})
		if err = cmp.Or(err, unread); err != nil || membership.Last == 0 || final && m.isCertified(v, &old) {
			return ledger.SignedHead{}, err
		}
		return m.signLast(v, membership.Last, book.Epoch)
	})
	if err != nil || last.Number == 0 {
		return err
	}
	var mu sync.Mutex
	c, voters := ledger.Certificate{Number: last.Number, Digest: last.Digest, Epoch: book.Epoch}, m.listVoters()
	text := c.Text()
	visitRegions(ctx, voters, func(ctx context.Context, member federation.Region) error {
		tell, failed := m.ask(ctx, member, &ledger.CenterAsk{Kind: askVote, Token: book.Token, Signed: last})
		if failed == nil {
			vote := ledger.SignedText{Text: text, Region: member, By: tell.Vote}
			failed = m.verify(ctx, func(v ledger.View) bool { return m.isSigned(v, vote, current) })
		}
		if len(voters) >= pacedFrom {
			defer leader.Pause(ctx, votePause)
		}
		mu.Lock()
		defer mu.Unlock()
		if failed == nil && len(c.Votes) < countMajority(voters)+spareVotes {
			c.Votes = append(c.Votes, ledger.Vote{Region: member, By: tell.Vote})
		}
		return failed
	})
	if len(c.Votes) < countMajority(voters) {
		return ErrMajority
	}
	slices.SortFunc(c.Votes, func(a, b ledger.Vote) int { return cmp.Compare(a.Region, b.Region) })
	return m.propose(ctx, &ledger.Certify{Certificate: c})
}
