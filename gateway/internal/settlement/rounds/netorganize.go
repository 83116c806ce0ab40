package rounds

// This file organizes net rounds, up to the point at which the organizer confirms one.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	netAttemptsMax = 6 // each without those who did not sign the one before
	// stallMemory is how long a party whose missing confirmation led to a rejection is cleared after the others.
	stallMemory = 100 * 24 * time.Hour
)

// organizeNetRound clears the lines between the regions that have an inbox. If it is patient, it returns ErrBusy
// instead of leaving out a region that is pledged to another round when it is asked for its offer.
func (c *Clearer) organizeNetRound(ctx context.Context, month date.Date, absent Absent, patient bool) error {
	stallers, err := ReadState(ctx, c, c.listStallers)
	if err != nil {
		return err
	}
	offers := c.collectOffers(ctx, month, absent)
	if patient && slices.Contains(slices.Collect(maps.Values(absent)), error(ErrBusy)) {
		return ErrBusy
	}
	// All attempts have the same date, and the parties stay pledged between them. Otherwise, a member could pledge
	// another party before each attempt.
	at := c.Now().Truncate(time.Microsecond)
	var failed []*ledger.Round
	for range netAttemptsMax {
		lines, apart, unmatched := c.matchOffers(offers, absent)
		if absent[c.Self] != nil || len(lines) == 0 {
			maps.Copy(absent, unmatched)
			return cmp.Or(c.dropAttempts(ctx, failed), absent[c.Self])
		}
		r := c.planNetRound(month, at, c.leaveOutStallers(lines, stallers, absent), apart)
		if c.collectSignatures(ctx, r, absent) {
			err = c.decideNetRound(ctx, r, absent)
			c.releaseLeftOut(ctx, failed, r)
			maps.Copy(absent, unmatched)
			c.auditAbsent(r, absent)
			return err
		}
		failed = append(failed, r)
	}
	return cmp.Or(c.dropAttempts(ctx, failed), error(ErrBusy))
}

// dropAttempts gives up a run in which no attempt was signed by all its parties.
func (c *Clearer) dropAttempts(ctx context.Context, failed []*ledger.Round) error {
	if len(failed) == 0 {
		return nil
	}
	pledge, err := ReadState(ctx, c, ledger.View.Pledge)
	last := slices.IndexFunc(failed, func(r *ledger.Round) bool { return r.ID == pledge.ID })
	if err != nil || last < 0 {
		return err
	}
	err = c.dropRound(ctx, failed[last])
	c.releaseLeftOut(ctx, failed[:last], failed[last])
	return err
}

// releaseLeftOut releases the parties of failed attempts that are not in the last one. A party that is not reached
// asks later.
func (c *Clearer) releaseLeftOut(ctx context.Context, failed []*ledger.Round, last *ledger.Round) {
	for _, r := range slices.Backward(failed) {
		left := slices.DeleteFunc(r.ListParties(), func(p federation.Region) bool { return last.FindPosition(p) != nil })
		Absent{}.visitRegions(ctx, left, func(ctx context.Context, party federation.Region) error {
			_, err := c.Ask(ctx, party, &ledger.ClearingAsk{Drop: r.ID})
			return err
		})
		last = r
	}
}

func (c *Clearer) auditAbsent(r *ledger.Round, absent Absent) {
	for _, region := range lists.Keys(absent) {
		why, _ := errors.AsType[Error](absent[region])
		c.Audit("round_left_out", slog.String("peer", string(region)), slog.String("reason", string(cmp.Or(why, ErrSilent))),
			slog.String("round", r.ID))
	}
}

// listStallers lists the peers that did not confirm a recent round, which operators then had to reject. If the
// confirmation has arrived since then, only the round's alarm still names the peer.
func (c *Clearer) listStallers(v ledger.View) (map[federation.Region]bool, error) {
	stallers := map[federation.Region]bool{}
	var unread error
	err := c.visitRounds(v, func(r *storedRound) {
		if r.verdict.Why != ledger.RoundRejected || c.Now().Sub(r.At) >= stallMemory {
			return
		}
		missing := r.ListMissing()
		alarm, failed := v.Alarm(ledger.AlarmRoundStalled, r.ID)
		if unread = cmp.Or(unread, failed); len(missing) == 0 && alarm != nil && alarm.Peer != "" {
			missing = append(missing, alarm.Peer)
		}
		for _, party := range missing {
			stallers[party] = party != c.Self
		}
	})
	return stallers, cmp.Or(err, unread)
}

// leaveOutStallers returns the lines without those that need a staller, unless no other lines are due.
func (c *Clearer) leaveOutStallers(
	lines []ledger.ClearingLine, stallers map[federation.Region]bool, absent Absent,
) []ledger.ClearingLine {
	late := Absent{}
	for _, peer := range c.listPeers() {
		if agent := c.findAgent(peer); stallers[peer] && peer != c.findAgent(c.Self) ||
			stallers[agent] && agent != c.findAgent(c.Self) {
			late[peer] = ErrStalled
		}
	}
	others := slices.DeleteFunc(slices.Clone(lines), func(l ledger.ClearingLine) bool {
		return late[l.A] != nil || late[l.B] != nil
	})
	if len(others) == 0 {
		return lines
	}
	for _, l := range lines {
		for _, region := range []federation.Region{l.A, l.B} {
			if late[region] != nil {
				absent[region] = ErrStalled
			}
		}
	}
	return others
}

// fetchOffer returns the valid lines that a region offers for a net round.
func (c *Clearer) fetchOffer(
	ctx context.Context, region federation.Region, month date.Date,
) ([]ledger.ClearingLine, error) {
	var lines []ledger.ClearingLine
	for page := 1; page <= offerPages && len(lines) == (page-1)*linesMax; page++ {
		tell, err := c.Ask(ctx, region, &ledger.ClearingAsk{Offer: month, Page: page})
		if err != nil {
			return nil, err
		}
		lines = append(lines, tell.Lines...)
	}
	var gross money.Amount // a position beyond the limit would make all parties refuse the round
	if slices.ContainsFunc(lines, func(l ledger.ClearingLine) bool {
		gross += max(l.AToB, -l.AToB) + max(l.BToA, -l.BToA)
		return !isLineUpTo(l, month) || l.FindPeer(region) == "" || gross > positionMax
	}) {
		return nil, ErrForm
	}
	return lines, nil
}

func (c *Clearer) collectOffers(
	ctx context.Context, month date.Date, absent Absent,
) map[federation.Region][]ledger.ClearingLine {
	var mu sync.Mutex
	offers := map[federation.Region][]ledger.ClearingLine{}
	regions := slices.DeleteFunc(append(c.listPeers(), c.Self), func(p federation.Region) bool { return !c.isNetPeer(p) })
	absent.visitRegions(ctx, regions, func(ctx context.Context, region federation.Region) error {
		lines, err := c.fetchOffer(ctx, region, month)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			offers[region] = lines
		}
		return err
	})
	return offers
}

// claims has what the two regions of each pair and month offer. The key has no days and amounts.
type claims map[ledger.ClearingLine][2]ledger.ClearingLine

// matchOffers returns the lines that both their regions offer, the pairs and months in which they disagree, and the
// regions that are blamed for those. A region is made absent if its disagreements do not fit into the round, or if
// its province's agent is absent.
func (c *Clearer) matchOffers(
	offers map[federation.Region][]ledger.ClearingLine, absent Absent,
) ([]ledger.ClearingLine, []ledger.ClearingLine, Absent) {
	all := claims{}
	for region, lines := range offers {
		for _, l := range lines {
			if _, offered := offers[l.FindPeer(region)]; offered {
				key := ledger.ClearingLine{A: l.A, B: l.B, Month: l.Month}
				both := all[key]
				both[slices.Index([]federation.Region{l.A, l.B}, region)] = l
				all[key] = both
			}
		}
	}
	differing := maps.Clone(all)
	maps.DeleteFunc(differing, func(_ ledger.ClearingLine, both [2]ledger.ClearingLine) bool { return both[0] == both[1] })
	blamed := c.blameRegions(differing, absent)
	for region := range offers {
		if absent[region] == nil && absent[c.findAgent(region)] != nil {
			absent[region] = ErrAgent
		}
	}
	var agreed, apart []ledger.ClearingLine
	for key, both := range all {
		switch {
		case absent[key.A] != nil || absent[key.B] != nil:
		case both[0] == both[1]:
			agreed = append(agreed, both[0])
		default:
			apart = append(apart, key)
		}
	}
	slices.SortFunc(agreed, ledger.CompareLines)
	slices.SortFunc(apart, ledger.CompareLines)
	return agreed, apart, blamed
}

// blameRegions names few regions that account for all disagreements, and empties differing.
func (c *Clearer) blameRegions(differing claims, absent Absent) Absent {
	blamed := Absent{}
	for len(differing) > 0 {
		worst := differing.findWorst()
		if len(differing) > apartMax {
			absent[worst] = ErrDiffers
		}
		for key := range differing {
			if peer := key.FindPeer(worst); peer != "" {
				if delete(differing, key); worst != c.Self {
					peer = worst
				}
				blamed[peer] = ErrDiffers
			}
		}
	}
	return blamed
}

// findWorst returns the region that disagrees with the most peers, and among those the one that claims the most lines.
func (all claims) findWorst() federation.Region {
	peers, lines, seen := map[federation.Region]int{}, map[federation.Region]int{}, map[federation.Region]bool{}
	for key, both := range all {
		if !seen[key.A+key.B] {
			peers[key.A], peers[key.B], seen[key.A+key.B] = peers[key.A]+1, peers[key.B]+1, true
		}
		lines[both[0].A]++
		lines[both[1].B]++
	}
	return slices.MaxFunc(lists.Keys(peers), func(a, b federation.Region) int {
		return cmp.Or(peers[a]-peers[b], lines[a]-lines[b])
	})
}

// planNetRound makes the round of sorted lines. The agent of a line's province takes part even without lines.
func (c *Clearer) planNetRound(month date.Date, at time.Time, lines, apart []ledger.ClearingLine) *ledger.Round {
	byParty := map[federation.Region][]ledger.ClearingLine{c.Self: nil}
	for _, l := range lines {
		byParty[l.A], byParty[l.B] = append(byParty[l.A], l), append(byParty[l.B], l)
	}
	for _, party := range slices.Collect(maps.Keys(byParty)) {
		if agent := c.findAgent(party); agent != "" && byParty[party] != nil && byParty[agent] == nil {
			byParty[agent] = nil
		}
	}
	r := &ledger.Round{Month: month, Organizer: c.Self, At: at, Net: &ledger.NetRound{}}
	for _, party := range lists.Keys(byParty) {
		p := c.makePosition(party, byParty[party])
		p.Agent = c.findAgent(party) == party
		r.Net.Positions = append(r.Net.Positions, p)
	}
	r.Net.Apart = slices.DeleteFunc(apart, func(l ledger.ClearingLine) bool {
		return r.FindPosition(l.A) == nil || r.FindPosition(l.B) == nil
	})
	r.Net.PairTransfers, r.Net.PairAmount = SumPairs(lines)
	local, nets := routeByAgents(r.Net.Positions)
	netted, fewest := planNets(nets)
	r.Transfers, r.Fewest = append(netted, local...), fewest && len(local) == 0
	r.ID = c.nameRound(r)
	return r
}

// SumPairs returns the number and the total of the transfers if each pair settled its own net.
func SumPairs(lines []ledger.ClearingLine) (int, money.Amount) {
	pairs := map[[2]federation.Region]money.Amount{}
	for _, l := range lines {
		pairs[[2]federation.Region{l.A, l.B}] += l.AToB - l.BToA
	}
	var count int
	var total money.Amount
	for _, net := range pairs {
		if total += max(net, -net); net != 0 {
			count++
		}
	}
	return count, total
}

// decideNetRound confirms a round whose positions all parties have signed. It can no longer be dropped after that.
func (c *Clearer) decideNetRound(ctx context.Context, r *ledger.Round, absent Absent) error {
	pledge, err := ReadState(ctx, c, ledger.View.Pledge)
	if err != nil || pledge.ID != r.ID {
		return cmp.Or(err, error(ErrBusy))
	}
	// Parties that ask before they are asked need this confirmation. Without it, they would take the round as dropped.
	pledge.Signatures = make([]ledger.DaySignature, len(r.Net.Positions))
	if pledge.Signatures[slices.Index(r.ListParties(), c.Self)], err = c.signText(c.FormatConfirmation(r)); err != nil {
		return err
	}
	if err = c.Propose(ctx, &ledger.ConfirmRound{Round: pledge}); err != nil {
		return err
	}
	return c.finishRound(ctx, r.ID, absent)
}
