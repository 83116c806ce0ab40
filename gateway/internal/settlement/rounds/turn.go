package rounds

// This file is the periodic work on rounds: it chooses the peers to compare with, and organizes in this region's turn.

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	workEvery  = 10 * time.Minute
	firstTurn  = 36 * time.Hour // into the month: a day after the last one's last day is overdue
	lastTurn   = 48 * time.Hour // before the month's deadline
	turnLength = 2 * workEvery
	// The turns after the first longTurns are short, so that each of 512 regions has its turn before the deadline.
	longTurns = 32
	shortTurn = 3 * time.Minute
	// sampleSize is how many peers with an inbox are compared in each run without a reason. News reaches hundreds of
	// regions that way within an hour.
	sampleSize = 3
	// retryAfter is the pause before a peer that was left out of a net round is the reason for another one.
	retryAfter = 3 * time.Hour
	// postponeMax is how many runs wait for regions that are pledged to another net round. That outlasts netPledgeMax,
	// so that an organizer that fails does not split the month into several rounds.
	postponeMax = 4
)

// TurnMemory is what a leader remembers between its runs. A new leader only repeats some queries.
type TurnMemory struct {
	compared  map[federation.Region]string    // the rounds for which a peer was last compared
	leftOut   map[federation.Region]time.Time // when a peer with due lines was last left out
	postponed int                             // runs in a row that have waited for pledged regions
}

// NewTurnMemory returns the memory of a new leader.
func NewTurnMemory() *TurnMemory {
	return &TurnMemory{compared: map[federation.Region]string{}, leftOut: map[federation.Region]time.Time{}}
}

// ClearIfDue takes one turn if a month or a round is unfinished. It returns an error if a month that this region should
// clear remains.
func (c *Clearer) ClearIfDue(ctx context.Context) error {
	isWaiting := func() (bool, error) {
		month := c.FindLastMonth()
		begun, urgent := findPhase(month, c.Now().Add(-findTurn(c.findRank())))
		waiting, err := c.listWaiting(ctx, month, urgent)
		return begun && len(waiting) > 0, err
	}
	concerned, err := ReadState(ctx, c, func(v ledger.View) (int, error) {
		n := 0
		failed := c.visitRounds(v, func(r *storedRound) { n += len(c.listConcerned(r)) })
		return n, failed
	})
	waiting, unread := isWaiting()
	if err == nil && (waiting || concerned > 0) {
		err = c.TakeTurn(ctx, NewTurnMemory())
		if waiting, unread = isWaiting(); waiting && err == nil {
			err = errors.New("last month is not cleared")
		}
	}
	return errors.Join(err, unread)
}

// findPhase reports whether the clearing of a month has begun, and whether its deadline is near.
func findPhase(month date.Date, now time.Time) (bool, bool) {
	return !now.Before((ledger.FindMonthEnd(month) + 1).Start().Add(firstTurn)),
		!now.Before(FindDeadline(month).Add(-lastTurn))
}

// FindPause returns the time between two runs. It differs by region, so that regions that got in each other's way do
// not come again at the same moment.
func (c *Clearer) FindPause() time.Duration {
	return workEvery + time.Duration(c.findRank())*time.Second
}

// findRank counts the peers whose turn comes earlier, which are those with lower codes.
func (c *Clearer) findRank() int {
	return len(slices.DeleteFunc(c.listPeers(), func(p federation.Region) bool { return p > c.Self }))
}

// findTurn returns how long a region of a rank lets the others go first.
func findTurn(rank int) time.Duration {
	return time.Duration(min(rank, longTurns))*turnLength + time.Duration(max(rank-longTurns, 0))*shortTurn
}

// TakeTurn organizes for a pair that the month's rounds have not had. Days that closed late wait until shortly before
// the month's deadline, so that they make few rounds.
func (c *Clearer) TakeTurn(ctx context.Context, memory *TurnMemory) error {
	month, now := c.FindLastMonth(), c.Now().Add(-findTurn(c.findRank()))
	begun, urgent := findPhase(month, now)
	var waiting []ledger.ClearingLine
	var err error
	if begun {
		if waiting, err = c.listWaiting(ctx, month, urgent); err != nil {
			return err
		}
	}
	absent, err := c.compareActive(ctx, memory, waiting)
	if err != nil || !begun {
		return err
	}
	if waiting, err = c.listWaiting(ctx, month, urgent); err != nil { // the comparison may have brought rounds
		return err
	}
	waiting = slices.DeleteFunc(waiting, func(l ledger.ClearingLine) bool { return absent[l.FindPeer(c.Self)] != nil })
	return c.takeNetTurn(ctx, month, memory, waiting)
}

// listWaiting lists the due lines with present peers for which this region should organize.
func (c *Clearer) listWaiting(ctx context.Context, month date.Date, urgent bool) ([]ledger.ClearingLine, error) {
	due, err := c.listDue(ctx, month)
	had, unread := ReadState(ctx, c, func(v ledger.View) (map[federation.Region]bool, error) {
		peers := map[federation.Region]bool{}
		return peers, v.JudgedRounds(ledger.FormatMonth(month), func(r *ledger.Round, verdict ledger.RoundVerdict) error {
			for _, l := range r.Lines {
				peers[l.FindPeer(c.Self)] = peers[l.FindPeer(c.Self)] || verdict.Clears()
			}
			return nil
		})
	})
	peers := c.listPeers()
	return slices.DeleteFunc(due, func(l ledger.ClearingLine) bool {
		return had[l.FindPeer(c.Self)] && !urgent || !slices.Contains(peers, l.FindPeer(c.Self))
	}), errors.Join(err, unread)
}

// takeNetTurn organizes a net round if a peer agrees on a waiting line. It asks that peer first, so that one region
// that is silent or disagrees does not make all its peers query the whole federation.
func (c *Clearer) takeNetTurn(
	ctx context.Context, month date.Date, memory *TurnMemory, waiting []ledger.ClearingLine,
) error {
	asked := map[federation.Region]bool{}
	agreed := slices.ContainsFunc(waiting, func(l ledger.ClearingLine) bool {
		peer := l.FindPeer(c.Self)
		if asked[peer] || !c.isNetPeer(peer) || c.Now().Sub(memory.leftOut[peer]) < retryAfter {
			return false
		}
		asked[peer] = true
		offer, err := c.fetchOffer(ctx, peer, month)
		return err == nil && slices.ContainsFunc(offer,
			func(o ledger.ClearingLine) bool { return slices.Contains(waiting, o) })
	})
	if !agreed {
		return nil
	}
	absent, err := c.CatchUp(ctx)
	if err == nil {
		err = c.organizeNetRound(ctx, month, absent, memory.postponed < postponeMax)
	}
	if memory.postponed++; errors.Is(err, ErrBusy) && memory.postponed <= postponeMax {
		return err
	}
	memory.postponed = 0
	for peer := range asked {
		if why := cmp.Or(absent[peer], absent[c.Self]); why != nil && !errors.Is(why, ErrStalled) {
			memory.leftOut[peer] = c.Now()
		}
	}
	return err
}

// compareActive compares with a sample of the peers, and with those for which there is a reason. A new leader
// also compares once with each past peer, in case this region was restored.
func (c *Clearer) compareActive(
	ctx context.Context, memory *TurnMemory, waiting []ledger.ClearingLine,
) (Absent, error) {
	active, shared := map[federation.Region]bool{}, map[federation.Region]string{}
	_, err := ReadState(ctx, c, func(v ledger.View) (bool, error) {
		for _, peer := range v.ListPastPeers(c.Self) {
			shared[peer] = "-"
		}
		return true, c.visitRounds(v, func(r *storedRound) {
			for _, peer := range c.listConcerned(r) {
				active[peer] = true
			}
			for _, peer := range c.listWitnesses(r) {
				shared[peer] += r.ID
			}
		})
	})
	if err != nil {
		return nil, err
	}
	for _, l := range waiting {
		active[l.FindPeer(c.Self)] = true
	}
	for _, peer := range c.drawSample() {
		active[peer] = true
	}
	absent, err := c.catchUp(ctx, false, func(peer federation.Region) bool {
		return active[peer] || shared[peer] != memory.compared[peer]
	})
	if err == nil {
		maps.DeleteFunc(shared, func(peer federation.Region, _ string) bool { return absent[peer] != nil })
		maps.Copy(memory.compared, shared)
	}
	return absent, err
}

// listWitnesses lists the parties with which this region compares once after a round has become payable. In a net
// round, they must have cleared the same lines with this region. In a line round, none of them may have dropped it.
// All parties are also told once that a stalled round was rejected, because its lines can now enter another round.
func (c *Clearer) listWitnesses(r *storedRound) []federation.Region {
	if r.verdict.Why == ledger.RoundRejected && r.Net != nil && len(r.ListMissing()) > 0 {
		return r.ListParties()
	}
	if !r.isShared() {
		return nil
	}
	if r.Net == nil {
		return r.ListParties()
	}
	peers := make([]federation.Region, len(r.Lines))
	for i := range r.Lines {
		peers[i] = r.Lines[i].FindPeer(c.Self)
	}
	return peers
}

// listConcerned lists the parties with which this region has unfinished business about a round.
func (c *Clearer) listConcerned(r *storedRound) []federation.Region {
	switch why := r.verdict.Why; {
	case why == ledger.RoundUnconfirmed || why == ledger.RoundUnverified:
		return []federation.Region{r.Organizer}
	case why == ledger.RoundDropped || why == ledger.RoundOverlaps,
		why == ledger.RoundDisputed && (r.verdict.By == c.Self || r.Organizer == c.Self):
		return r.ListParties() // all must be warned
	case c.Now().Sub(r.At) > 2*payWithin:
		return nil
	}
	var peers []federation.Region
	for i, t := range r.Transfers {
		peer := (&ledger.ClearingLine{A: t.From, B: t.To}).FindPeer(c.Self)
		if peer != "" && (ledger.FindMark(r.marks, i, true) == nil) != (ledger.FindMark(r.marks, i, false) == nil) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// drawSample returns some peers with an inbox, which differ between regions and between runs.
func (c *Clearer) drawSample() []federation.Region {
	peers := slices.DeleteFunc(c.listPeers(), func(p federation.Region) bool { return !c.isNetPeer(p) })
	if len(peers) <= sampleSize {
		return peers
	}
	seed := c.Sealer.Hash([]byte(c.Self), []byte(c.Now().String()))
	first := int(binary.BigEndian.Uint16(seed[:])) % len(peers)
	return slices.Concat(peers[first:], peers[:first])[:sampleSize]
}
