package center

// This file begins an epoch. A new or restored center first learns from a majority which settlements may be final, and
// then gets their lines from the members.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// openBook returns the center's book if this region is the center and its epoch has begun. It keeps the alarm of a
// center that needs a new epoch up to date.
func (m *Member) openBook(ctx context.Context) (*ledger.CenterBook, error) {
	center, epoch := m.Ledger.InForce().Center()
	if epoch == 0 || m.Ledger.InForce().History.InRecovery() {
		return nil, nil //nolint:nilnil // there is no center, or no work yet
	}
	var book *ledger.CenterBook
	var err error
	if center == m.Self {
		book, err = m.beginEpoch(ctx, epoch)
	}
	halted := errors.Is(err, ErrHalted)
	commands, unread := read(ctx, m, func(v ledger.View) ([]state.Command, error) {
		var all []state.Command
		id := strconv.Itoa(epoch)
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			if a.What == ledger.AlarmCenterHalted && (a.ID != id || book != nil) {
				all = append(all, ledger.NewResolveCleared(a.What, a.ID))
			}
			return true
		})
		stored, failed := v.Alarm(ledger.AlarmCenterHalted, id)
		if halted && (stored == nil || stored.WasCleared()) {
			all = append(all, &ledger.RaiseAlarm{What: ledger.AlarmCenterHalted, ID: id})
		}
		return all, failed
	})
	for _, c := range commands {
		unread = cmp.Or(unread, m.propose(ctx, c))
	}
	return book, errors.Join(err, unread)
}

func (m *Member) beginEpoch(ctx context.Context, epoch int) (*ledger.CenterBook, error) {
	book, err := read(ctx, m, ledger.View.CenterBook)
	if err == nil && book.Epoch < epoch {
		if err = m.propose(ctx, &ledger.StartCenter{Epoch: epoch}); err == nil || errors.Is(err, ErrChanged) {
			book, err = read(ctx, m, ledger.View.CenterBook)
		}
	}
	switch {
	case err != nil:
	case book.Epoch != epoch:
		err = ErrChanged
	case !book.IsCurrent(m.Ledger.InForce()):
		err = ErrHalted
	case !book.Began:
		err = m.adoptChain(ctx, &book)
	}
	if err != nil {
		return nil, err
	}
	return &book, nil
}

// reports has what the members have told a new center.
type reports struct {
	of     map[federation.Region]*ledger.CenterTell
	voters []federation.Region
}

// countBlocking returns how many members leave the others without a majority.
func (r *reports) countBlocking() int { return len(r.voters) - countMajority(r.voters) + 1 }

// count counts the reports that match, among those of members that cannot have forgotten a vote.
func (r *reports) count(matches func(*ledger.SignedHead) bool) int {
	n := 0
	for _, tell := range r.of {
		if !tell.Restored && matches(&tell.Signed) {
			n++
		}
	}
	return n
}

// areEnough reports whether every majority that has voted includes a member that has reported and remembers its vote.
// If too many members were restored, all must report.
func (r *reports) areEnough() bool {
	return len(r.of) == len(r.voters) || len(r.of) >= countMajority(r.voters) &&
		r.count(func(*ledger.SignedHead) bool { return true }) >= r.countBlocking()
}

// mayBeFinal reports whether a majority may have voted for a settlement.
func (r *reports) mayBeFinal(h *ledger.SignedHead) bool {
	return r.count(func(other *ledger.SignedHead) bool {
		return other.Number <= h.Number && other.Digest != h.Digest
	}) < r.countBlocking()
}

// countHolders counts the members that have reported a settlement as their last one.
func (r *reports) countHolders(h *ledger.SignedHead) int {
	n := 0
	for _, tell := range r.of {
		if tell.Signed.Digest == h.Digest {
			n++
		}
	}
	return n
}

// listNewestFirst orders the members by the epoch and then the number of their last settlement, as Raft orders logs.
func (r *reports) listNewestFirst() []federation.Region {
	return slices.SortedFunc(maps.Keys(r.of), func(a, b federation.Region) int {
		x, y := &r.of[a].Signed, &r.of[b].Signed
		return cmp.Or(y.Epoch-x.Epoch, y.Number-x.Number, cmp.Compare(a, b))
	})
}

func (m *Member) collectReports(ctx context.Context, book *ledger.CenterBook) (*reports, error) {
	var mu sync.Mutex
	r := &reports{of: map[federation.Region]*ledger.CenterTell{}, voters: m.listVoters()}
	failed := visitRegions(ctx, r.voters, func(ctx context.Context, member federation.Region) error {
		tell, err := m.ask(ctx, member, &ledger.CenterAsk{Kind: askReport, Token: book.Token})
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			r.of[member] = tell
		}
		return err
	})
	switch {
	case r.areEnough():
		return r, nil
	case slices.Contains(slices.Collect(maps.Values(failed)), error(ErrHalted)):
		return nil, ErrHalted // the backup is older than the start of this epoch
	}
	return nil, ErrMajority
}

// adoptChain takes over every settlement that is final or may be final, and opens the center.
func (m *Member) adoptChain(ctx context.Context, book *ledger.CenterBook) error {
	r, err := m.collectReports(ctx, book)
	if err != nil {
		return err
	}
	final, err := m.adoptFinal(ctx, r)
	if err != nil {
		return err
	}
	last, err := m.adoptPossible(ctx, r, final)
	if err != nil {
		return err
	}
	signed, err := read(ctx, m, func(v ledger.View) (ledger.SignedHead, error) { return m.signLast(v, last, book.Epoch) })
	if err == nil {
		err = m.propose(ctx, &ledger.BeginCenter{Epoch: book.Epoch, Last: signed})
	}
	if err == nil {
		m.Audit("center_began", slog.Int("epoch", book.Epoch))
	}
	return err
}

// adoptFinal copies the settlements for which a member has a certificate, and returns the last one's number.
func (m *Member) adoptFinal(ctx context.Context, r *reports) (int, error) {
	own, err := read(ctx, m, ledger.View.Membership)
	proven := own.Certified
	for _, member := range r.listNewestFirst() {
		tell := r.of[member]
		if err != nil || tell.Certificate.Number <= own.Certified ||
			m.verify(ctx, func(v ledger.View) bool { return m.isCertified(v, &tell.Certificate) }) != nil {
			continue
		}
		proven = max(proven, tell.Certificate.Number)
		if m.followChain(ctx, member, tell, true) == nil { // otherwise another member may deliver it
			own, err = read(ctx, m, ledger.View.Membership)
		}
	}
	if err == nil && own.Certified < proven {
		err = ErrMajority
	}
	return own.Certified, err
}

// adoptPossible copies the newest settlement after the final ones that may have a majority, and returns the last
// number.
func (m *Member) adoptPossible(ctx context.Context, r *reports, final int) (int, error) {
	var wanted *ledger.SignedHead
	for _, member := range r.listNewestFirst() {
		h := &r.of[member].Signed
		if h.Number <= final || wanted != nil && h.Digest != wanted.Digest || !r.mayBeFinal(h) {
			continue
		}
		var err error
		if r.countHolders(h) < r.countBlocking() { // otherwise one of them is honest
			err = m.verify(ctx, func(v ledger.View) bool { return m.isHeadSigned(v, h) })
		}
		if err == nil {
			err = m.followChain(ctx, member, &ledger.CenterTell{Signed: *h}, true)
		}
		if err == nil {
			return h.Number, nil
		}
		if !errors.Is(err, ErrForked) { // one that contradicts a final settlement cannot be final
			wanted = h
		}
	}
	if wanted != nil {
		return 0, ErrMajority
	}
	return final, nil
}

// restoreLines fetches the lines of the final settlements that this book has not closed itself, the newest first. The
// center needs them to reject a day that is already settled, and to serve the extracts of other regions.
func (m *Member) restoreLines(ctx context.Context, book *ledger.CenterBook) error {
	heads, err := read(ctx, m, ledger.View.ListSignedHeads)
	members := append(m.Ledger.InForce().Peers(), m.Self)
	for _, h := range slices.Backward(heads) {
		if err != nil {
			break
		}
		var s *ledger.Settlement
		var missing []federation.Region
		missing, err = read(ctx, m, func(v ledger.View) ([]federation.Region, error) {
			month, failed := v.CenterMonth(h.Month)
			if month == nil {
				return nil, failed
			}
			some := slices.DeleteFunc(slices.Clone(members), month.Knows)
			if len(some) > 0 {
				s, failed = v.Settlement(h.Number)
			}
			return some, failed
		})
		if s == nil {
			continue
		}
		silent := visitRegions(ctx, missing, func(ctx context.Context, member federation.Region) error {
			return m.restoreExtract(ctx, book, &s.Head, member)
		})
		members = slices.DeleteFunc(members, func(r federation.Region) bool {
			return silent[r] != nil && !errors.Is(silent[r], ErrExtract)
		})
	}
	return err
}

func (m *Member) restoreExtract(
	ctx context.Context, book *ledger.CenterBook, h *ledger.SettlementHead, member federation.Region,
) error {
	c := &ledger.RestoreLines{Epoch: book.Epoch, Settlement: h.Month, Party: member}
	if !m.isExtract(h, member, nil) {
		var err error
		if c.Lines, err = m.fetchLines(ctx, member, &ledger.CenterAsk{Kind: askOwnLines, Number: h.Number}); err != nil {
			return err
		}
		if !m.isExtract(h, member, c.Lines) {
			return ErrExtract
		}
	}
	return m.propose(ctx, c)
}
