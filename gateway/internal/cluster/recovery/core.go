package recovery

// This file reads what the core system has done since the backup. Its entries and its list of open holds say which
// references to look at, and the status of each says what became of it.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"
	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/record"
)

// coreClockSlack is how far the core system's clock may differ from the log's.
const coreClockSlack = time.Hour

// Retries of one call before the whole reading starts again.
const (
	coreRetries    = 8
	coreRetryFirst = 50 * time.Millisecond
)

const pagesMax = 1 << 20 // of one list

var errCursor = errors.New("recovery: the core system returned the same cursor twice, or a list without an end")

// coreReading is one reading of the core system.
type coreReading struct {
	*Rebuilder

	job      *leader.Job
	found    *facts
	refs     map[string]*holdClues // the references to look at
	entries  []adapters.Movement
	returns  []*ledger.SuspenseResult
	placed   map[string][]ledger.CoverHold // the backing holds of the lost interval, by grant
	orphans  []string                      // the references of the backing holds of lost wallets
	released []string                      // those of them that this reading has released
	// unreleased has the open backing holds of lost wallets, by grant.
	unreleased map[string][]ledger.CoverHold
	outdated   map[string]bool // the wallets of which the core system lacks a backing hold that the backup has
}

// holdClues is what the entries, the list of open holds and the backup say about a reference.
type holdClues struct {
	placed, ended  time.Time
	listed, stored money.Amount // of a backing hold, in the list and in the backup
}

func (r *Rebuilder) readCore(ctx context.Context, history *ledger.History, found *facts) error {
	if r.Core == nil {
		return nil
	}
	loss, err := r.admitCore(ctx)
	if err != nil {
		return err
	}
	wait, err := r.fenceCore(ctx, history)
	if err != nil {
		return err
	}
	leader.Pause(ctx, wait)
	c := &coreReading{
		Rebuilder: r, found: found, refs: map[string]*holdClues{}, placed: map[string][]ledger.CoverHold{},
		unreleased: map[string][]ledger.CoverHold{}, outdated: map[string]bool{},
		job: leader.BeginJob(r.Log, "recovery from the core system", "从核心系统恢复"),
	}
	defer c.job.End()
	since := history.LostFrom.Add(-coreClockSlack)
	for day := date.Of(since); day <= date.Of(r.Now().Add(coreClockSlack)); day++ {
		err = c.readEntries(ctx, day, since)
		if err != nil && day <= date.Of(r.Now()) { // a core system may refuse a day that has not begun there
			return err
		}
	}
	if err = c.readOpenHolds(ctx); err != nil && !errors.Is(err, adapters.ErrUnsupported) {
		return err
	}
	if err = r.Log.ReadStale(func(s consensus.Reader) error { return c.selectRefs(r.Ledger.View(s)) }); err != nil {
		return err
	}
	for refs := range slices.Chunk(lists.Keys(c.refs), pageMax) {
		if err = c.readStatuses(ctx, refs); err != nil {
			return err
		}
	}
	if err = cmp.Or(c.readShortfalls(ctx), c.reportLostAcceptances(ctx)); err != nil {
		return err
	}
	if err = c.releaseOrphans(ctx); err != nil {
		return err
	}
	if err = c.readSuspenseReturns(ctx); err != nil {
		return err
	}
	if loss.IsRecovering {
		c.dropOutdatedWallets()
	}
	if err = cmp.Or(c.readNotes(ctx), c.markNewest(ctx)); err != nil {
		return err
	}
	if r.Ledger.InForce().CoreLoss.Revision != loss.Revision {
		return errCoreChanged
	}
	return nil
}

// fenceCore records the generation at the core system. It returns how long old nodes may still move money after that.
// What they move after the reading would be missing, and its retry would pay again.
func (r *Rebuilder) fenceCore(ctx context.Context, history *ledger.History) (time.Duration, error) {
	fence, ok := r.Core.(adapters.Fence)
	if !ok {
		return lastCallsWait, nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.CoreCall)
	defer cancel()
	known, err := fence.Generation(ctx)
	switch {
	case errors.Is(err, adapters.ErrUnsupported), err == nil && known.History == "" && history.ID == "":
		return lastCallsWait, nil
	case err != nil:
		return 0, err
	}
	// This fails while a backup of an earlier release has not taken over the core system's id of the history.
	err = fence.RaiseGeneration(ctx, adapters.Generation{History: history.ID, Number: history.Generation})
	if _, enforces := r.Core.(adapters.Fenced); enforces {
		return lastCallsWait, err
	}
	return oldNodesWait, err
}

// callCore retries a call, so that a reading of many holds also ends when some calls fail.
func (c *coreReading) callCore(ctx context.Context, call func(ctx context.Context) error) error {
	wait := backoff.NewExponentialBackOff(backoff.WithInitialInterval(coreRetryFirst))
	return backoff.Retry(func() error {
		within, cancel := context.WithTimeout(ctx, c.CoreCall)
		defer cancel()
		return call(within)
	}, backoff.WithContext(backoff.WithMaxRetries(wait, coreRetries), ctx))
}

func (c *coreReading) note(ref string) *holdClues {
	if c.refs[ref] == nil {
		c.refs[ref] = new(holdClues)
	}
	return c.refs[ref]
}

// readPages visits a list of the core system. It retries a page that fails, so that a long list does not begin again.
func readPages[T any](
	ctx context.Context, c *coreReading, fetch func(context.Context, string) ([]T, string, error), visit func([]T) error,
) error {
	for cursor, next, seen := "", "", map[string]bool{}; !seen[cursor] && len(seen) < pagesMax; cursor = next {
		var page []T
		seen[cursor] = true
		if err := c.callCore(ctx, func(ctx context.Context) error {
			var failed error
			if page, next, failed = fetch(ctx, cursor); errors.Is(failed, adapters.ErrUnsupported) {
				return backoff.Permanent(failed)
			}
			return failed
		}); err != nil {
			return err
		}
		if err := cmp.Or(visit(page), c.job.Yield(ctx, len(page))); err != nil || next == "" {
			return err
		}
	}
	return errCursor
}

func (c *coreReading) readEntries(ctx context.Context, day date.Date, since time.Time) error {
	return readPages(ctx, c, func(ctx context.Context, cursor string) ([]adapters.Movement, string, error) {
		return c.Core.Entries(ctx, day.Start(), cursor)
	}, func(page []adapters.Movement) error {
		for i := range page {
			if !page[i].At.Before(since) {
				c.readEntry(&page[i])
			}
		}
		return nil
	})
}

func (c *coreReading) readEntry(e *adapters.Movement) {
	c.entries = append(c.entries, *e)
	ref, attempt := ledger.ParseReturnRef(e.Ref)
	holdID, number, _ := strings.Cut(ref, "/")
	n, err := strconv.Atoi(number)
	paymentID, isHold := payment.OfHold(holdID)
	switch {
	case e.Kind == adapters.KindHold:
		c.note(e.Ref).placed = e.At
	case e.Kind == adapters.KindCapture || e.Kind == adapters.KindRelease:
		c.note(e.Ref).ended = e.At
	case e.Kind == adapters.KindRefund && isHold && err == nil:
		c.note(holdID)
		if attempt > 0 {
			c.noteSuspenseReturn(e, refund.ID(paymentID, n), holdID)
			return
		}
		f := c.found.refund(refund.ID(paymentID, n), holdID)
		f.Amount, f.State, f.At = money.Amount(e.Amount), refund.Done.String(), e.At
	}
}

// readOpenHolds reads the list that has every wallet of the region. It replaces the status of a backing hold
// only if the backup has the same amount and no entry has ended the hold, so it may lag behind the entries or be
// unordered. A SQL core system waits for its synchronous standbys once for each page.
func (c *coreReading) readOpenHolds(ctx context.Context) error {
	lister, ok := c.Core.(adapters.HoldLister)
	if !ok {
		return nil
	}
	fetch := func(_ context.Context, cursor string) ([]adapters.OpenHold, string, error) {
		within, cancel := context.WithTimeout(ctx, readMax) // Without its index, a page takes longer than other calls.
		defer cancel()
		return lister.OpenHolds(within, cursor)
	}
	return readPages(ctx, c, fetch, func(page []adapters.OpenHold) error {
		return c.Log.ReadStale(func(s consensus.Reader) error { return c.addOpenHolds(c.Ledger.View(s), page) })
	})
}

// addOpenHolds sets the wallets aside that a page shows as they are in the backup, and notes all other references.
func (c *coreReading) addOpenHolds(v ledger.View, page []adapters.OpenHold) error {
	wallets := map[string][]ledger.CoverHold{}
	for _, h := range page {
		if id, number, isCover := ledger.ParseReserveRef(h.Ref); isCover {
			wallets[id] = append(wallets[id], ledger.CoverHold{Number: number, Amount: money.Amount(h.Held)})
		} else {
			c.note(h.Ref).placed = h.At
		}
	}
	var same ledger.Rebuild
	for _, id := range lists.Keys(wallets) {
		cover, err := v.Cover(id)
		if err != nil {
			return err
		}
		open := wallets[id]
		slices.SortFunc(open, func(a, b ledger.CoverHold) int { return a.Number - b.Number })
		if cover != nil && cover.Call == 0 && slices.Equal(cover.Holds, open) && // A lost grant's cover always has a call.
			!slices.ContainsFunc(cover.ListRefs(), func(ref string) bool { return c.refs[ref] != nil }) {
			same.Covers = append(same.Covers, ledger.CoverFacts{GrantID: id, Number: open[len(open)-1].Number, Open: open})
			continue
		}
		for _, h := range open {
			c.note(ledger.FormatReserveRef(id, h.Number)).listed = h.Amount
		}
	}
	if len(same.Covers) > 0 {
		c.found.sameCovers = append(c.found.sameCovers, record.Encode(&same))
	}
	return nil
}

// selectRefs adds the holds that are open in the backup, and the backing holds of wallets with a pending call. It drops
// what is not the gateway's or has ended in the backup.
func (c *coreReading) selectRefs(v ledger.View) error {
	lostFrom := c.Ledger.InForce().History.LostFrom
	failed := v.VisitOpen(ledger.OpenVisitors{Holds: func(h *ledger.HoldRecord) bool {
		c.note(h.ID)
		return true
	}, Covers: func(cover *ledger.Cover) bool {
		if cover.Call != 0 { // The call may have been executed before the first entry that was read.
			_, ref := cover.FindCalledHold()
			c.note(ref)
		}
		return true
	}})
	for _, ref := range slices.Collect(maps.Keys(c.refs)) {
		grantID, _, isCover := ledger.ParseReserveRef(ref)
		if isCover && ledger.RegionOfID(grantID) == c.Self {
			cover, err := v.Cover(grantID)
			for i := 0; cover != nil && i < len(cover.Holds); i++ {
				c.note(ledger.FormatReserveRef(grantID, cover.Holds[i].Number)).stored = cover.Holds[i].Amount
			}
			failed = errors.Join(failed, err)
			continue
		}
		h, err := v.Hold(ref)
		// An interrupted attempt may have rebuilt a hold without its note.
		hasEnded := h != nil && h.State.Final() && (h.WasCheckedHere() || h.Ended.Before(lostFrom))
		if _, isHold := payment.OfHold(ref); !isHold || !ledger.RegionOfID(ref).Valid() || hasEnded {
			delete(c.refs, ref)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// keepUnreturned makes a call, and opens a suspense item for what a closed account has not taken back from the hold.
func (c *coreReading) keepUnreturned(ctx context.Context, ref string, call func(context.Context) error) error {
	asking, unreturned := adapters.WithUnreturned(ctx)
	if err := call(asking); err != nil || unreturned.Load() == 0 {
		return err
	}
	return c.propose(ctx, &ledger.KeepUnreturned{Ref: ref, Amount: money.Amount(unreturned.Load())})
}

// readStatuses queries a page of references concurrently, and adds the results in order.
func (c *coreReading) readStatuses(ctx context.Context, refs []string) error {
	statuses := make([]adapters.Hold, len(refs))
	calls, calling := errgroup.WithContext(ctx)
	calls.SetLimit(max(c.CoreCalls, 1))
	for i, ref := range refs {
		if h := c.refs[ref]; h.listed > 0 && h.listed == h.stored && h.ended.IsZero() {
			statuses[i] = adapters.Hold{State: adapters.HoldOpen, Held: h.listed.Fen()}
			continue
		}
		query := func(ctx context.Context) error {
			var err error
			if statuses[i], err = c.Core.Status(ctx, ref); err != nil {
				return fmt.Errorf("recovery: %s: %w", ref, err)
			}
			return nil
		}
		calls.Go(func() error {
			return c.callCore(calling, func(ctx context.Context) error { return c.keepUnreturned(ctx, ref, query) })
		})
	}
	err := calls.Wait()
	for i := 0; i < len(refs) && err == nil; i++ {
		err = c.addStatus(refs[i], statuses[i])
	}
	return cmp.Or(err, c.job.Yield(ctx, len(refs)))
}

func (c *coreReading) addStatus(ref string, status adapters.Hold) error {
	if grantID, number, isCover := ledger.ParseReserveRef(ref); isCover {
		return c.addCoverHold(grantID, number, status)
	}
	if status.State == adapters.HoldNone || status.State == adapters.HoldRefused {
		return nil // a call that was under way is repeated
	}
	f, times := c.found.hold(ref), c.refs[ref]
	f.Placed, f.PlacedAt = money.Amount(status.Held), cmp.Or(times.placed, times.ended)
	f.Captured, f.EndedAt = money.Amount(status.Captured), times.ended
	switch status.State {
	case adapters.HoldCaptured:
		f.End = hold.Captured.String()
	case adapters.HoldReleased:
		f.End = hold.Released.String()
	case adapters.HoldNone, adapters.HoldOpen, adapters.HoldRefused:
	}
	if ledger.RegionOfID(ref) == c.Self {
		*c.found.leg(ref) = ledger.LegFacts{
			ID: ref, Visit: ledger.Visit{Asked: f.Placed}, Placed: f.Placed, Share: f.Captured, End: f.End,
			Release: status.State == adapters.HoldReleased, Captured: f.Captured, At: cmp.Or(f.EndedAt, f.PlacedAt),
		}
	}
	return nil
}

// addCoverHold notes a hold of a virtual limit. If its grant is lost, the hold is an orphan.
func (c *coreReading) addCoverHold(grantID string, number int, status adapters.Hold) error {
	cover, err := leader.ReadOwnState(c.Log, c.Ledger, func(v ledger.View) (*ledger.Cover, error) {
		if g, failed := v.Grant(grantID); g == nil { // an earlier recovery may have left a cover without a grant
			return nil, failed
		}
		return v.Cover(grantID)
	})
	if err != nil {
		return err
	}
	if status.State == adapters.HoldNone && isConfirmed(cover, number) {
		c.outdated[grantID] = true
	}
	h := ledger.CoverHold{Number: number, Amount: money.Amount(status.Held)}
	if cover == nil {
		c.orphans = append(c.orphans, ledger.FormatReserveRef(grantID, number))
	}
	isOpen := status.State == adapters.HoldOpen && !c.isAccepted(cover, grantID, number)
	if cover == nil && isOpen {
		c.unreleased[grantID] = append(c.unreleased[grantID], h)
	}
	if status.Held > 0 && (cover == nil || number > cover.Number) && len(c.placed[grantID]) < ledger.TopUpsMax {
		c.placed[grantID] = append(c.placed[grantID], h)
	}
	f := c.found.covers.find(grantID, ledger.CoverFacts{GrantID: grantID})
	if f.Number = max(f.Number, number); isOpen {
		f.Open = append(f.Open, h)
		slices.SortFunc(f.Open, func(a, b ledger.CoverHold) int { return a.Number - b.Number })
	}
	return nil
}

// releaseOrphans releases the backing holds of lost wallets, because no payment can draw from them. The ledger repeats
// the releases that fail, so that one failing account does not keep the whole region in recovery.
func (c *coreReading) releaseOrphans(ctx context.Context) error {
	for _, grantID := range lists.Keys(c.unreleased) {
		var left []ledger.CoverHold
		for _, h := range c.unreleased[grantID] {
			ref := ledger.FormatReserveRef(grantID, h.Number)
			release := func(ctx context.Context) error { return c.Core.Release(ctx, adapters.Call{Ref: ref + "/r"}, ref) }
			err := c.callCore(ctx, func(ctx context.Context) error { return c.keepUnreturned(ctx, ref, release) })
			if err == nil {
				c.released = append(c.released, ref)
				continue
			}
			if ctx.Err() != nil {
				return fmt.Errorf("recovery: %s: %w", ref, err)
			}
			left = append(left, h)
		}
		c.unreleased[grantID] = left
	}
	return nil
}
