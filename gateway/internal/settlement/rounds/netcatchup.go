package rounds

// This file compares a net round with another party, and takes back a round that this region has lost.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// linesUnknown replaces the digest in the head of a round whose lines this region may have wrong.
	linesUnknown = 1
	// restoresMax is how often one run tries to take back the same round, because each try may ask all its parties.
	restoresMax = 3
	// daySetsMax is how many sets of empty days one try tests as the days of a lost line.
	daySetsMax = 1024
)

// isOpposed reports whether this region or another party will not pay a round. Every party passes an objection on, also
// while the round lacks confirmations, because the party that returns with the last one may reach only some of them.
func (r *storedRound) isOpposed() bool { return r.isStopped() || r.verdict.Objector != "" }

// makeNetHead describes a net round to another party. A sum stands for each set of marks, which is too large for bits.
func (c *Clearer) makeNetHead(r *storedRound, peer federation.Region) ledger.RoundHead {
	head := ledger.RoundHead{ID: r.ID, Pair: linesUnknown, Missing: len(r.ListMissing())}
	if r.verdict.Why != ledger.RoundUnverified {
		digest := c.Sealer.Hash([]byte(r.ID), ledger.AppendLines(nil, c.listLinesWith(r.Lines, peer)))
		head.Pair = binary.BigEndian.Uint64(digest[:]) | 2 // neither zero nor linesUnknown
	}
	for _, m := range r.marks {
		n := uint64(m.Transfer+1) * 0x9e3779b97f4a7c15 //nolint:gosec // the mixing step of a hash
		if n *= n ^ n>>29; m.Received {
			head.Received += n
		} else {
			head.Paid += n
		}
	}
	return head
}

func (c *Clearer) exchangeNetRound(
	ctx context.Context, peer federation.Region, here, there roundSide, restores map[string]int,
) error {
	id := cmp.Or(here.head.ID, there.head.ID)
	var err error
	if there.stopped && here.waiting { // before the peer's confirmations can complete the round
		if err = c.disputeRound(ctx, peer, id); err != nil {
			return err
		}
	}
	switch lacks := here.head.ID == "" || here.head.Pair == linesUnknown; {
	case there.head.ID == "" && here.isPayable():
		return c.remindParty(ctx, peer, id)
	case there.head.ID == "" || there.head.Pair == linesUnknown || lacks && restores[id] == restoresMax:
		return nil
	case lacks:
		restores[id]++
		err = c.restoreRound(ctx, peer, id)
	case here.head.Missing > 0 && here.head.Missing != there.head.Missing:
		err = c.fetchConfirmations(ctx, peer, id)
	}
	if err != nil && (here.head.ID == "" || !errors.Is(err, ErrTransfer)) {
		return err
	}
	return c.compareNetRound(ctx, peer, there)
}

// compareNetRound compares a round that both regions have. If their lines with each other differ, the organizer has
// hidden a disagreement, and one of the two would never get its money.
func (c *Clearer) compareNetRound(ctx context.Context, peer federation.Region, there roundSide) error {
	r, err := c.readRound(ctx, peer, there.head.ID)
	if err != nil || r.Net == nil || r.verdict.Why == ledger.RoundUnverified {
		return err
	}
	head, stopped := c.makeNetHead(r, peer), r.isOpposed()
	switch {
	case head.Missing == 0 && head.Pair != there.head.Pair:
		if r.verdict.Why == "" {
			c.auditRefusal(peer, ErrDiffers, r.ID)
			err, stopped = c.disputeRound(ctx, c.Self, r.ID), true
		}
		err = cmp.Or(err, c.raiseDisagreement(ctx, peer, r))
	case there.stopped:
		err = c.disputeRound(ctx, peer, r.ID)
	}
	complete := head.Missing == 0
	if err == nil && complete && there.head.Missing > 0 {
		err = c.passConfirmations(ctx, peer, r)
	}
	if err == nil && stopped && !there.stopped {
		_, err = c.Ask(ctx, peer, &ledger.ClearingAsk{Stop: &ledger.RoundHead{ID: r.ID}})
	}
	if err == nil && complete && (head.Paid != there.head.Paid || head.Received != there.head.Received) {
		err = c.exchangeMarkPages(ctx, peer, r.ID)
	}
	return err
}

// raiseDisagreement names the peer whose lines differ. The alarm is separate from that of the round, because the
// organizer can dispute the round first, and operators would then accept it without knowing of the difference.
func (c *Clearer) raiseDisagreement(ctx context.Context, peer federation.Region, r *storedRound) error {
	if !r.verdict.Clears() {
		return nil
	}
	return c.Propose(ctx, &ledger.RaiseAlarm{
		What: ledger.AlarmRoundDisputed, ID: r.ID + "/" + string(peer), Peer: peer, Amount: r.SumTransfers(c.Self),
	})
}

// remindParty gives a payable round to a party that has lost it. If that party cannot take it yet, it must stay out of
// new rounds, because it would offer the same lines again.
func (c *Clearer) remindParty(ctx context.Context, peer federation.Region, id string) error {
	r, err := c.readRound(ctx, peer, id)
	if err != nil {
		return err
	}
	if _, err = c.askConfirmation(ctx, peer, r.Round); err == nil {
		return c.passConfirmations(ctx, peer, r)
	}
	if errors.Is(err, ErrSilent) {
		return err
	}
	return ErrBehind
}

// fetchSignatures fetches the pages of a round's confirmations.
func (c *Clearer) fetchSignatures(
	ctx context.Context, peer federation.Region, r *ledger.Round,
) ([]ledger.DaySignature, error) {
	var all []ledger.DaySignature
	for page := 1; len(all) < len(r.Net.Positions); page++ {
		tell, err := c.Ask(ctx, peer, &ledger.ClearingAsk{Fetch: r.ID, Page: page})
		if err != nil {
			return nil, err
		}
		if all = append(all, tell.Confirmations...); len(all) != min(page*signaturePage, len(r.Net.Positions)) {
			return nil, ErrForm
		}
	}
	return all, nil
}

func (c *Clearer) fetchConfirmations(ctx context.Context, peer federation.Region, id string) error {
	r, err := c.readRound(ctx, peer, id)
	if err != nil {
		return err
	}
	signatures, err := c.fetchSignatures(ctx, peer, r.Round)
	if err == nil {
		_, err = c.addConfirmations(ctx, peer, &ledger.AddConfirmations{ID: id, Signatures: signatures})
	}
	return err
}

// restoreRound fetches a round that this region has missed or lost.
func (c *Clearer) restoreRound(ctx context.Context, peer federation.Region, id string) error {
	tell, err := c.Ask(ctx, peer, &ledger.ClearingAsk{Fetch: id})
	if err != nil {
		return err
	}
	r := tell.Round
	if !c.isNetSound(peer, r) || r.ID != id {
		return ErrForm
	}
	if r.Signatures, err = c.fetchSignatures(ctx, peer, r); err != nil {
		return err
	}
	if len(r.ListMissing()) == 0 {
		return c.admitNetRound(ctx, peer, r)
	}
	page := &ledger.AddConfirmations{ID: id, Signatures: r.Signatures}
	r.Signatures = []ledger.DaySignature{r.Signatures[slices.Index(r.ListParties(), r.Organizer)]}
	if err = c.bindRound(ctx, peer, r); err == nil {
		_, err = c.addConfirmations(ctx, peer, page)
	}
	return err
}

// admitNetRound stores a round that all parties seem to have confirmed. It is payable only if its signatures are
// trusted and this region finds its own lines again.
func (c *Clearer) admitNetRound(ctx context.Context, from federation.Region, r *ledger.Round) error {
	signedHere := false
	trusted, err := ReadState(ctx, c, func(v ledger.View) (bool, error) {
		own, unread := c.Ledger.FindKey(v, c.Self, r.Signatures[slices.Index(r.ListParties(), c.Self)].KeyID)
		signedHere = own.Directory != nil
		verified, failed := c.verifyRound(v, r)
		return verified, cmp.Or(unread, failed)
	})
	if err == nil && signedHere {
		r.Lines, err = c.recoverLines(ctx, r)
	}
	switch {
	case err != nil:
		return err
	case trusted && c.matchesPosition(r, r.Lines):
		_, err = c.storeRound(ctx, &ledger.KeepRound{Round: *r})
		return err
	case trusted:
		from = c.Self
	case r.Month < c.FindLastMonth().AddDays(-31*monthsMax):
		return ErrSignature
	}
	return c.Propose(ctx, &ledger.JudgeRound{
		Round: *r, Verdict: ledger.RoundVerdict{Why: ledger.RoundUnverified, By: from},
	})
}

// recoverLines looks for the lines behind this region's position, in its own days and at the other parties. The digest
// that this region has signed decides. If nothing matches it, the result is the most likely set.
func (c *Clearer) recoverLines(ctx context.Context, r *ledger.Round) ([]ledger.ClearingLine, error) {
	due, err := c.listDue(ctx, r.Month)
	if due = c.selectLines(r, due); err != nil || c.matchesPosition(r, due) {
		return due, err
	}
	told := c.collectSharedLines(ctx, r)
	var theirs, ours []ledger.ClearingLine // each is complemented by the other source
	for _, party := range r.ListParties() {
		own := c.listLinesWith(due, party)
		shared, responded := told[party]
		if !responded {
			shared = own
		} else if len(own) == 0 {
			own = shared
		}
		theirs, ours = append(theirs, shared...), append(ours, own...)
	}
	if c.matchesPosition(r, ours) {
		return ours, nil
	}
	if c.correctOneLine(r, theirs); !c.matchesPosition(r, theirs) {
		var empty []ledger.ClearingLine
		empty, err = c.listEmptyDays(ctx, r, told)
		theirs = c.addEmptyDays(r, theirs, empty)
	}
	return theirs[:min(len(theirs), offerPages*linesMax)], err
}

// collectSharedLines asks each other party for its lines with this region.
func (c *Clearer) collectSharedLines(ctx context.Context, r *ledger.Round) map[federation.Region][]ledger.ClearingLine {
	var mu sync.Mutex
	told := map[federation.Region][]ledger.ClearingLine{}
	Absent{c.Self: ErrBusy}.visitRegions(ctx, r.ListParties(), func(ctx context.Context, party federation.Region) error {
		tell, err := c.Ask(ctx, party, &ledger.ClearingAsk{LinesOf: &ledger.RoundHead{ID: r.ID}})
		if err == nil && !slices.ContainsFunc(tell.Lines, func(l ledger.ClearingLine) bool {
			return !isLineUpTo(l, r.Month) || l.FindPeer(c.Self) != party
		}) {
			mu.Lock()
			defer mu.Unlock()
			told[party] = tell.Lines
		}
		return err
	})
	return told
}

// correctOneLine changes the amounts of one line if that makes the lines match this region's position. This finds a
// line that both its regions have lost, and whose days they have since closed with other totals.
func (c *Clearer) correctOneLine(r *ledger.Round, lines []ledger.ClearingLine) {
	payable, receivable := c.sumMissing(r, lines)
	for i := 0; i < min(len(lines), linesMax) && (payable != 0 || receivable != 0); i++ {
		old := lines[i]
		if c.addToLine(&lines[i], payable, receivable); c.matchesPosition(r, lines) {
			return
		}
		lines[i] = old
	}
}

// sumMissing returns the payable and the receivable amount by which lines fall short of this region's position.
func (c *Clearer) sumMissing(r *ledger.Round, lines []ledger.ClearingLine) (money.Amount, money.Amount) {
	listed, sum := r.FindPosition(c.Self), ledger.SumPosition(c.Self, lines)
	return listed.Payable - sum.Payable, listed.Receivable - sum.Receivable
}

func (c *Clearer) addToLine(l *ledger.ClearingLine, payable, receivable money.Amount) {
	if l.A != c.Self {
		payable, receivable = receivable, payable
	}
	l.AToB, l.BToA = l.AToB+payable, l.BToA+receivable
}

// listEmptyDays returns the days of a round's month that were closed without movements, as one line for each party
// that has not told its lines.
func (c *Clearer) listEmptyDays(
	ctx context.Context, r *ledger.Round, told map[federation.Region][]ledger.ClearingLine,
) ([]ledger.ClearingLine, error) {
	return ReadState(ctx, c, func(v ledger.View) ([]ledger.ClearingLine, error) {
		var lines []ledger.ClearingLine
		for _, party := range r.ListParties() {
			if _, responded := told[party]; responded || party == c.Self {
				continue
			}
			days, err := v.Live().PairDays(party, r.Month, ledger.FindMonthEnd(r.Month))
			if err != nil {
				return nil, err
			}
			l := ledger.ClearingLine{A: min(c.Self, party), B: max(c.Self, party), Month: r.Month}
			for i := range days {
				if d := days[i].Closed; d != nil && d.Sum.AToB.Count+d.Sum.BToA.Count == 0 {
					l.Days |= 1 << (d.Day - r.Month)
				}
			}
			if l.Days != 0 {
				lines = append(lines, l)
			}
		}
		return lines, nil
	})
}

// addEmptyDays adds empty days and the missing amounts to one line if that makes the lines match this region's
// position. This finds days of which both regions have lost every movement, and which are therefore in no due line.
// The round stays unverified if both regions have lost lines of more than one pair or month, or a whole day of a month
// before the round's. It can also stay so if they have lost several whole days, and have closed other days of that
// month without movements.
func (c *Clearer) addEmptyDays(r *ledger.Round, lines, empty []ledger.ClearingLine) []ledger.ClearingLine {
	payable, receivable := c.sumMissing(r, lines)
	for _, e := range empty {
		tried := slices.Clone(lines)
		at := slices.IndexFunc(tried, func(l ledger.ClearingLine) bool {
			return l.A == e.A && l.B == e.B && l.Month == e.Month
		})
		if at < 0 {
			at, _ = slices.BinarySearchFunc(tried, e, ledger.CompareLines)
			tried = slices.Insert(tried, at, ledger.ClearingLine{A: e.A, B: e.B, Month: e.Month})
		}
		c.addToLine(&tried[at], payable, receivable)
		known := tried[at].Days
		for _, set := range listDaySets(e.Days, daySetsMax/len(empty)) {
			if tried[at].Days = known | set; c.matchesPosition(r, tried) {
				return tried
			}
		}
	}
	return lines
}

// listDaySets returns at most limit subsets of some days: each day alone, and then the others from the largest down.
func listDaySets(days uint64, limit int) []uint64 {
	var sets []uint64
	for rest := days; rest != 0; rest &= rest - 1 {
		sets = append(sets, rest&-rest)
	}
	for set := days; set != 0 && len(sets) < limit; set = (set - 1) & days {
		if set&(set-1) != 0 {
			sets = append(sets, set)
		}
	}
	return sets[:min(len(sets), limit)]
}

func (c *Clearer) shareLines(ctx context.Context, party federation.Region, id string) ([]ledger.ClearingLine, error) {
	r, err := c.readRound(ctx, party, id)
	if err != nil || r.verdict.Why == ledger.RoundUnverified {
		return nil, cmp.Or(err, error(ErrTransfer))
	}
	return c.listLinesWith(r.Lines, party), nil
}

// listLostMonths returns, by party, the last month of a genuine round whose lines this region cannot find. Nothing up
// to that month is offered, because a peer that has lost the round too would agree to clear it again.
func (c *Clearer) listLostMonths(v ledger.View) (map[federation.Region]date.Date, error) {
	lost := map[federation.Region]date.Date{}
	return lost, v.VisitVerdict(ledger.RoundVerdict{Why: ledger.RoundUnverified, By: c.Self}, func(r *ledger.Round) {
		for _, party := range r.ListParties() {
			lost[party] = max(lost[party], r.Month)
		}
	})
}

// findMarkBit returns the byte and the bit of a mark in a set of marks.
func findMarkBit(m *ledger.TransferMark) (int, byte) {
	if m.Received {
		return m.Transfer / 4, 2 << (m.Transfer % 4 * 2)
	}
	return m.Transfer / 4, 1 << (m.Transfer % 4 * 2)
}

func encodeMarks(marks []ledger.TransferMark) []byte {
	set := make([]byte, netPartiesMax/4)
	for i := range marks {
		at, bit := findMarkBit(&marks[i])
		set[at] |= bit
	}
	return set
}

// listMarksBeyond returns a page of the marks that are not in a set.
func listMarksBeyond(marks []ledger.TransferMark, set []byte) []ledger.TransferMark {
	return cutPage(slices.DeleteFunc(slices.Clone(marks), func(m ledger.TransferMark) bool {
		at, bit := findMarkBit(&m)
		return at < len(set) && set[at]&bit != 0
	}), 1, marksPage)
}

// exchangeMarkPages exchanges the marks that either side lacks, until a step changes nothing.
func (c *Clearer) exchangeMarkPages(ctx context.Context, peer federation.Region, id string) error {
	var ourSet, theirSet []byte
	for range 2 + 2*netPartiesMax/marksPage {
		r, err := c.readRound(ctx, peer, id)
		if err != nil {
			return err
		}
		ask := &ledger.ClearingAsk{Marks: &ledger.MarkTransfers{ID: id}, Have: encodeMarks(r.marks)}
		if theirSet != nil {
			ask.Marks.Marks = listMarksBeyond(r.marks, theirSet)
		}
		tell, err := c.Ask(ctx, peer, ask)
		if err == nil && len(tell.Marks) > 0 {
			_, err = c.mergeMarks(ctx, peer, &ledger.MarkTransfers{ID: id, Marks: tell.Marks})
		}
		if err != nil || bytes.Equal(ask.Have, tell.Have) || bytes.Equal(ourSet, ask.Have) && bytes.Equal(theirSet,
			tell.Have) {
			return err
		}
		ourSet, theirSet = ask.Have, tell.Have
	}
	return nil
}

// answerMarks merges a peer's marks. For a net round it returns only a page of those that the peer lacks.
func (c *Clearer) answerMarks(
	ctx context.Context, from federation.Region, ask *ledger.ClearingAsk, tell *ledger.ClearingTell,
) error {
	r, err := c.mergeMarks(ctx, from, ask.Marks)
	if err != nil {
		return err
	}
	if tell.Marks = r.marks; r.Net != nil {
		tell.Marks, tell.Have = listMarksBeyond(r.marks, ask.Have), encodeMarks(r.marks)
	}
	return nil
}
