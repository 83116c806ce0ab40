package center

// This file is a member's periodic work: it follows the center's chain, deposits its days, and gets lost days back.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// Follow brings this region up to date with the center.
func (m *Member) Follow(ctx context.Context) error {
	in := m.Ledger.InForce()
	center, epoch := in.Center()
	if epoch == 0 || in.Directory.HasLeft(m.Self) {
		return nil
	}
	before, err := read(ctx, m, ledger.View.Membership)
	if err != nil {
		return err
	}
	status, err := m.ask(ctx, center, &ledger.CenterAsk{Kind: askStatus, Number: before.Certified})
	if err != nil {
		return err
	}
	join := &ledger.JoinEpoch{Epoch: epoch, Token: status.Token}
	if before.Epoch != epoch || before.Token != status.Token {
		if err = m.join(ctx, join); err != nil {
			return err
		}
	}
	if status.Signed.Number < before.Certified {
		return m.reportLoss(ctx, center, before.Certified, &status.Signed)
	}
	if status.Signed.Number > 0 && status.Signed.Epoch != epoch {
		return ErrForm
	}
	if err = m.followChain(ctx, center, status, false); err != nil {
		return err
	}
	unchecked := m.checkSettlements(ctx)
	if err = m.fetchOpenDays(ctx, center, status.Signed.Month); err == nil {
		err = m.becomeReady(ctx, &before, join)
	}
	return errors.Join(unchecked, err, m.sendDeposits(ctx, center, epoch))
}

// join returns ErrHalted if this region has followed another start of the same epoch.
func (m *Member) join(ctx context.Context, c *ledger.JoinEpoch) error {
	err := m.propose(ctx, c)
	if _, epoch := m.Ledger.InForce().Center(); errors.Is(err, ErrChanged) && epoch == c.Epoch {
		return ErrHalted
	}
	return err
}

// becomeReady lets new days go to the center, unless this region's agent runs a release that cannot pay settlements.
func (m *Member) becomeReady(ctx context.Context, before *ledger.Membership, c *ledger.JoinEpoch) error {
	in := m.Ledger.InForce()
	c.Synced, c.Ready, c.Agent = true, true, in.Agent(m.Self)
	var silent error
	if c.Agent != "" && (!before.Ready || before.Agent != c.Agent) {
		_, silent = m.ask(ctx, c.Agent, &ledger.CenterAsk{Kind: askAgent})
		if c.Ready = silent == nil; errors.Is(silent, ErrVersion) {
			silent = nil // the days stay with the rounds
		}
	}
	if before.Ready == c.Ready && before.Agent == c.Agent && before.Recovery.Equal(in.History.Began) {
		return silent
	}
	return errors.Join(silent, m.join(ctx, c))
}

// fetchOpenDays gets the days that the center has for the open settlements and that this region lacks. A restored
// creditor therefore does not depend on its debtor. It runs once for each node, epoch and restore.
func (m *Member) fetchOpenDays(ctx context.Context, center federation.Region, closed date.Date) error {
	in, now := m.Ledger.InForce(), ledger.FindMonth(date.Of(m.Now()))
	_, epoch := in.Center()
	predecessors := m.listPredecessors()
	version := fmt.Sprint(epoch, in.History.Began)
	if len(predecessors) > 0 { // another region may have left since
		version += fmt.Sprint(" ", in.Directory.Version())
	}
	if m.Memory.isDone(askLines, version) {
		return nil
	}
	first := max(closed+1, now.AddDays(-depositDays))
	if closed == 0 { // an older day comes back with its settlement, which the center closes at once
		first = now.AddDays(-firstDays)
	}
	err := m.depositInherited(ctx, center)
	for month := now; month >= first && err == nil; month = ledger.FindMonth(month - 1) {
		err = m.fetchOpenMonth(ctx, center, month)
		for _, left := range predecessors {
			err = cmp.Or(err, m.inheritDays(ctx, center, left, month))
		}
	}
	if err == nil {
		m.Memory.setDone(askLines, version)
	}
	return err
}

func (m *Member) fetchOpenMonth(ctx context.Context, center federation.Region, month date.Date) error {
	lines, err := m.fetchLines(ctx, center, &ledger.CenterAsk{Kind: askLines, Month: month, Party: m.Self})
	if err == nil && !areLinesOf(m.Self, month, lines) {
		err = ErrForm
	}
	for i := 0; i < len(lines) && err == nil; i++ {
		_, err = m.completeLine(ctx, lines[i], center)
	}
	return err
}

// firstDays is how far back a region looks for open settlements while there is no closed one.
const firstDays = 62

// waitingDeposit names one of this region's deposits.
type waitingDeposit struct {
	peer federation.Region
	id   ledger.DepositID
}

// listUnsent lists the waiting deposits up to a month for which this region has no receipt of an epoch.
func listUnsent(v ledger.View, epoch int, last date.Date) ([]waitingDeposit, error) {
	all, err := v.ListWaitingDays("")
	var unsent []waitingDeposit
	for _, w := range all {
		if w.Epoch == epoch {
			w.Days &^= w.Receipts
		}
		for _, id := range ledger.ListDepositIDs(w.Month, w.Days) {
			if w.Month <= last {
				unsent = append(unsent, waitingDeposit{w.Peer, id})
			}
		}
	}
	return unsent, err
}

func (m *Member) readBatch(v ledger.View, batch []waitingDeposit) ([]ledger.Deposit, error) {
	var deposits []ledger.Deposit
	for _, w := range batch {
		own, err := v.OwnDeposit(w.peer, w.id)
		if own == nil {
			return nil, cmp.Or(err, error(ErrChanged))
		}
		if err = m.renewSignatures(&own.Deposit); err != nil {
			return nil, err
		}
		if _, epoch := m.Ledger.InForce().Center(); own.Receipt.Epoch != 0 && own.Receipt.Epoch < epoch {
			own.Deposit.Earlier = &own.Receipt
		}
		deposits = append(deposits, own.Deposit)
	}
	return deposits, nil
}

// answerCollect returns a page of the deposits of past months that the center may lack.
func (m *Member) answerCollect(ctx context.Context, ask *ledger.CenterAsk) ([]ledger.Deposit, error) {
	return read(ctx, m, func(v ledger.View) ([]ledger.Deposit, error) {
		unsent, err := listUnsent(v, ask.Epoch, ledger.FindMonth(date.Of(m.Now()))-1)
		if err != nil {
			return nil, err
		}
		page, err := m.readBatch(v, cutPage(unsent, ask.Page, depositPage))
		if err != nil || len(page) == depositPage || ask.Page >= collectPages {
			return page, err
		}
		inherited, err := m.listInherited(v) // they follow the region's own
		inherited = inherited[min(max(ask.Page*depositPage-len(unsent), 0), len(inherited)):]
		return append(page, cutPage(inherited, 0, depositPage-len(page))...), err
	})
}

// sendDeposits deposits the days without a receipt. A day that the center rejects holds up no other.
func (m *Member) sendDeposits(ctx context.Context, center federation.Region, epoch int) error {
	unsent, err := read(ctx, m, func(v ledger.View) ([]waitingDeposit, error) {
		return listUnsent(v, epoch, date.Of(m.Now()))
	})
	if err != nil {
		return err
	}
	var rejected error
	for batch := range slices.Chunk(unsent, depositPage) {
		sent, failed := read(ctx, m, func(v ledger.View) ([]ledger.Deposit, error) { return m.readBatch(v, batch) })
		if failed != nil {
			return failed
		}
		tell, failed := m.ask(ctx, center, &ledger.CenterAsk{Kind: askDeposit, Deposits: sent})
		if failed != nil || len(tell.Results) != len(sent) {
			return cmp.Or(failed, error(ErrForm))
		}
		rejected = cmp.Or(rejected, m.keepReceipts(ctx, sent, tell.Results))
	}
	return rejected
}

func (m *Member) keepReceipts(ctx context.Context, sent []ledger.Deposit, results []ledger.DepositResult) error {
	var keep ledger.KeepDeposits
	var rejected error
	for i, r := range results {
		own := ledger.OwnDeposit{Deposit: *cmp.Or(r.First, &sent[i]), Receipt: r.Receipt}
		var err error
		switch {
		case r.Refusal == string(ErrSignature):
			own.Receipt, rejected = ledger.DepositReceipt{}, ErrSignature
			err = m.fetchPeerSignatures(ctx, &sent[i])
			own.Deposit = sent[i]
		case r.Refusal != "":
			err = readRefusal(r.Refusal)
		case len(r.Receipt.By.Value) == 0: // the day comes with the extract of its settlement
			continue
		default:
			err = m.verify(ctx, func(v ledger.View) bool { return m.isReceiptFor(v, &sent[i], &own) })
		}
		if rejected = cmp.Or(rejected, err); err == nil {
			own.Deposit = trimDeposit(own.Deposit)
			keep.Deposits = append(keep.Deposits, own)
		}
	}
	if len(keep.Deposits) == 0 {
		return rejected
	}
	return errors.Join(rejected, m.propose(ctx, &keep))
}

// isReceiptFor checks a receipt, and the other version of the day if the center has one. A day that has arrived before
// its cut-off must not be put off to a later settlement.
func (m *Member) isReceiptFor(v ledger.View, sent *ledger.Deposit, own *ledger.OwnDeposit) bool {
	center, epoch := m.Ledger.InForce().Center()
	r, d, month, now := &own.Receipt, &own.Deposit, ledger.FindMonth(sent.Day.Day), m.Now().Add(federation.ClockSkewMax)
	last := ledger.FindMonth(date.Of(now))
	if now.Before(ledger.FindCutOff(month)) {
		last = month
	}
	return r.Center == center && r.Epoch == epoch && r.Settlement >= month && ledger.IsMonthUpTo(r.Settlement, last) &&
		d.Day.A == sent.Day.A && d.Day.B == sent.Day.B && d.ID() == sent.ID() &&
		(d.Text() == sent.Text() || m.isGenuine(v, d, vouched)) &&
		m.isSigned(v, ledger.SignedText{Text: r.Text(d), Region: center, By: r.By}, current)
}

// fetchPeerSignatures replaces the signatures of a deposit that the center no longer trusts, because the peer's key has
// been revoked since. The peer signs its copy again.
func (m *Member) fetchPeerSignatures(ctx context.Context, d *ledger.Deposit) error {
	peer := d.FindPeer(m.Self)
	tell, err := m.ask(ctx, peer, &ledger.CenterAsk{Kind: askDays, Line: d.Line()})
	if err != nil || len(tell.Deposits) != 1 || tell.Deposits[0].Text() != d.Text() {
		return cmp.Or(err, error(ErrSignature))
	}
	theirs := &tell.Deposits[0]
	if *d.Day.SignatureOf(peer) = *theirs.Day.SignatureOf(peer); d.Correction != nil && d.Correction.Approver == peer {
		d.Correction.By = theirs.Correction.By
	}
	return m.verify(ctx, func(v ledger.View) bool { return m.isGenuine(v, d, current) })
}

// CheckDone returns an error while a settlement whose cut-off has passed is not final and checked here.
func (m *Member) CheckDone(ctx context.Context) error {
	_, err := read(ctx, m, func(v ledger.View) (bool, error) {
		membership, err := v.Membership()
		waiting, unread := ListWaiting(v, "")
		if membership.Certified < membership.Last || slices.ContainsFunc(waiting, func(w Waiting) bool {
			return !m.Now().Before(ledger.FindCutOff(w.Settlement))
		}) {
			err = errors.Join(err, errors.New("a settlement of the clearing center is not final"))
		}
		return true, errors.Join(err, unread)
	})
	return err
}

// Waiting is a deposit that is in no final settlement.
type Waiting struct {
	Line       ledger.ClearingLine
	Settlement date.Date // the month that its receipt names, or else its own
}

// ListWaiting lists this region's waiting deposits with one peer, or with all if that is empty.
func ListWaiting(v ledger.View, peer federation.Region) ([]Waiting, error) {
	rows, err := readWaiting(v, peer)
	all := make([]Waiting, len(rows))
	for i := range rows {
		line := rows[i].Deposit.Line()
		all[i] = Waiting{line, max(line.Month, rows[i].Receipt.Settlement)}
	}
	return all, err
}

// readWaiting reads the waiting deposits, ordered by peer and month.
func readWaiting(v ledger.View, peer federation.Region) ([]ledger.OwnDeposit, error) {
	months, err := v.ListWaitingDays(peer)
	var all []ledger.OwnDeposit
	for _, w := range months {
		some, unread := v.ReadOwnDeposits(w.Peer, w.Month, w.Days)
		all, err = append(all, some...), cmp.Or(err, unread)
	}
	return all, err
}
