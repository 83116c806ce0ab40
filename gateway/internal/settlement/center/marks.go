package center

// This file tells the other side of each transfer whether this region has paid or received it. Only the two regions of
// a transfer exchange its marks, and each returns those that the other has lost.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	marksPage  = 128 // in one message
	marksPages = 64  // with one peer
)

func (m *Member) listTransfers(v ledger.View) (map[federation.Region][]*ledger.OwnTransfer, error) {
	clearings, err := v.ListClearings(0)
	all, unread := v.ListOwnTransfers(m.Ledger.InForce(), clearings)
	byPeer := map[federation.Region][]*ledger.OwnTransfer{}
	for _, t := range all {
		byPeer[t.Peer] = append(byPeer[t.Peer], t)
	}
	return byPeer, cmp.Or(err, unread)
}

// listMarks leaves out the marks that only a round has, because rounds pass those on themselves.
func listMarks(transfers []*ledger.OwnTransfer) []ledger.BankMark {
	var marks []ledger.BankMark
	for _, t := range transfers {
		for _, mark := range []*ledger.BankMark{t.Paid, t.Received} {
			if mark != nil && mark.Revision > 0 {
				marks = append(marks, *mark)
			}
		}
	}
	slices.SortStableFunc(marks, func(a, b ledger.BankMark) int { return cmp.Compare(b.Revision, a.Revision) })
	return marks
}

// describeMarks changes whenever a transfer or a mark is added.
func describeMarks(transfers []*ledger.OwnTransfer) string {
	var text []byte
	for _, t := range transfers {
		none := new(ledger.BankMark)
		text = fmt.Append(text, t.Reference, cmp.Or(t.Paid, none).Revision, cmp.Or(t.Received, none).Revision)
	}
	return string(text)
}

// ExchangeMarks exchanges marks with each peer that may lack one, or may have one that this region lacks. A peer that
// does not respond is asked again in the next run, and is no error.
func (m *Member) ExchangeMarks(ctx context.Context) error {
	in := m.Ledger.InForce()
	byPeer, err := read(ctx, m, m.listTransfers)
	maps.DeleteFunc(byPeer, func(peer federation.Region, transfers []*ledger.OwnTransfer) bool {
		onlyRounds := !slices.ContainsFunc(transfers, func(t *ledger.OwnTransfer) bool { return t.Of.Settlement != nil })
		return peer == m.Self || !in.IsPeer(peer) || m.Memory.isDone(string(peer), describeMarks(transfers)) ||
			onlyRounds && len(listMarks(transfers)) == 0 && in.History.Began.IsZero()
	})
	visitRegions(ctx, lists.Keys(byPeer), func(ctx context.Context, peer federation.Region) error {
		complete, failed := m.exchangePages(ctx, peer, byPeer[peer])
		if complete || errors.Is(failed, ErrVersion) {
			m.Memory.setDone(string(peer), describeMarks(byPeer[peer]))
		}
		return failed
	})
	return err
}

// exchangePages reports whether the peer has all of this region's marks. The peer's pages shift while it stores new
// marks, but then it lacks one of them in the result, or this region's own marks change, and the next run repeats this.
func (m *Member) exchangePages(
	ctx context.Context, peer federation.Region, transfers []*ledger.OwnTransfer,
) (bool, error) {
	ours := listMarks(transfers)
	var theirs []ledger.BankMark
	for page := 0; page < marksPages && (page == 0 || max(len(ours), len(theirs)) >= page*marksPage); page++ {
		tell, err := m.ask(ctx, peer, &ledger.CenterAsk{Kind: askMarks, Page: page, Marks: cutPage(ours, page, marksPage)})
		if err == nil {
			err = m.keepMarks(ctx, peer, transfers, tell.Marks)
		}
		if err != nil {
			return false, err
		}
		theirs = append(theirs, cutPage(tell.Marks, 0, marksPage)...)
	}
	return !slices.ContainsFunc(ours, func(own ledger.BankMark) bool {
		return !slices.ContainsFunc(theirs, func(their ledger.BankMark) bool {
			return their.Transfer == own.Transfer && their.Received == own.Received && their.Revision >= own.Revision
		})
	}), nil
}

func (m *Member) answerMarks(
	ctx context.Context, from federation.Region, ask *ledger.CenterAsk,
) ([]ledger.BankMark, error) {
	byPeer, err := read(ctx, m, m.listTransfers)
	if err == nil {
		err = m.keepMarks(ctx, from, byPeer[from], ask.Marks)
	}
	if err == nil {
		byPeer, err = read(ctx, m, m.listTransfers)
	}
	return cutPage(listMarks(byPeer[from]), ask.Page, marksPage), err
}

// keepMarks stores the marks that are newer and genuine. One with a revoked key counts only if its signer hands it in,
// or has left.
func (m *Member) keepMarks(
	ctx context.Context, from federation.Region, transfers []*ledger.OwnTransfer, marks []ledger.BankMark,
) error {
	keep, err := read(ctx, m, func(v ledger.View) ([]ledger.BankMark, error) {
		return slices.DeleteFunc(cutPage(marks, 0, marksPage), func(mark ledger.BankMark) bool {
			at := slices.IndexFunc(transfers, func(t *ledger.OwnTransfer) bool { return t.Reference == mark.Transfer })
			if at < 0 || !ledger.IsSerial(mark.Serial) {
				return true
			}
			t, side := transfers[at], transfers[at].From
			if mark.Received {
				side = t.To
			}
			signed := ledger.SignedText{Text: mark.Text(t.Transfer), Region: mark.Signer, By: mark.By}
			return mark.Revision <= cmp.Or(t.Mark(mark.Received), new(ledger.BankMark)).Revision ||
				m.Ledger.InForce().Successor(mark.Signer) != m.Ledger.InForce().Successor(side) ||
				!m.isSigned(v, signed, trust(mark.Signer == from || m.Ledger.InForce().HasLeft(mark.Signer)))
		}), nil
	})
	if err != nil || len(keep) == 0 {
		return err
	}
	return m.propose(ctx, &ledger.KeepBankMarks{Marks: keep})
}
