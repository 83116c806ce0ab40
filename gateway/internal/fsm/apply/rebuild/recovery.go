package rebuild

// This file begins and finishes a region's recovery after a restore, and follows the recovery of a peer. ADR 23
// has the reasons.

import (
	"math"
	"slices"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func storeSource(x *journal.Tx, s *ledger.Source) {
	x.Store(state.KeyRecovery, ledger.PartSource+string(s.Region), s)
}

// findPendingSource returns nil if a command belongs to another recovery, or if its source has been read.
func findPendingSource(x *journal.Tx, generation uint64, region federation.Region) *ledger.Source {
	if h := &x.History; h.Stage == ledger.StageRestored || h.Generation != generation || !h.IsPending(region) {
		return nil
	}
	return state.Load[ledger.Source](x.State, state.KeyRecovery, ledger.PartSource+string(region))
}

// BeginRecovery begins a new generation of a restored region, and lists the sources that must be read.
func BeginRecovery(x *journal.Tx, now time.Time, c *ledger.BeginRecovery) state.Outcome {
	h := &x.History
	switch {
	case h.Practice:
		return journal.RefuseState(
			"This is a practice restore, which contacts nobody. Restore without --practice to recover.",
			"这是演练恢复，不与任何外部系统通信。如需正式恢复，请不带 --practice 重新还原。")
	case h.Stage == ledger.StageComparing:
		return state.Outcome{Replay: true}
	case h.Stage == ledger.StageOpen || c.Generation <= h.Generation:
		return journal.RefuseState("The region is not waiting for a recovery. See gateway recovery show.",
			"本统筹区当前无需开始恢复，请查看 gateway recovery show。")
	}
	peers, epoch := x.Peers(), c.Epoch
	for _, peer := range peers {
		epoch = max(epoch, x.PeerLink(peer).Out.Epoch+1)
	}
	resetSources(x, peers)
	payer.OpenKeptItems(x)
	for _, peer := range peers {
		beginLink(x, now, peer, epoch)
	}
	h.Stage, h.Generation, h.Epoch, h.Began, h.Finished = ledger.StageComparing, c.Generation, epoch, now, time.Time{}
	h.Pending, h.Unsettled, h.Opaque = append([]federation.Region{x.Self}, peers...), peers, peers
	visit.StoreHistory(x)
	x.Store(state.KeyRecovery, ledger.PartPeriod+ledger.IDWithTime(now, ""),
		&ledger.LostInterval{From: h.LostFrom, Until: now})
	if len(peers) > 0 {
		reportLostDays(x, now)
	}
	if !x.ReplaysBefore(ledger.FormatResults) { // Otherwise the upgrade does this.
		payer.ReportLostPayouts(x)
	}
	for _, platform := range x.ListPlatforms() {
		x.NotifyPlatform(platform, ledger.PlatformNotice{
			Kind: ledger.NoticeRecovery, ID: strconv.FormatUint(h.Generation, 10), Status: "restored",
			Lost: &ledger.LostInterval{From: h.EarliestLoss(x.Format), Until: now},
		})
	}
	return state.Outcome{}
}

// reportLostDays raises an alarm if a business day has ended in the lost interval. Such a day may have been
// signed, and all its movements may be lost, so that only its debtor knows of it. The backup has the movements of
// earlier days, and they keep those days open. A center changes nothing here, because the backup cannot show whether a
// lost day was deposited.
func reportLostDays(x *journal.Tx, now time.Time) {
	first, last := date.Of(x.History.LostFrom), date.Of(now)-1
	if !x.ReplaysBefore(ledger.FormatCenter) && first <= last {
		x.RaiseAlarm(ledger.AlarmDaysUnchecked,
			first.String()+"/"+last.String()+"/"+strconv.FormatUint(x.History.Generation, 10))
	}
}

// resetSources notes where each link stood. A source that an earlier recovery has not finished keeps its older place.
func resetSources(x *journal.Tx, peers []federation.Region) {
	for _, key := range x.ListKeys(state.Key(state.KeyRecovery, ledger.PartSource), math.MaxInt) {
		if r := federation.Region(key[len(ledger.PartSource):]); !slices.Contains(x.History.Unsettled, r) ||
			!slices.Contains(peers, r) {
			x.Remove(state.KeyRecovery, key)
		}
	}
	storeSource(x, &ledger.Source{Region: x.Self})
	for _, peer := range peers {
		link := x.PeerLink(peer)
		s := &ledger.Source{Region: peer, Out: link.Out, In: link.In, Offset: link.NextOffset, InboxOffset: inboxOffset(x)}
		if old := state.Load[ledger.Source](x.State, state.KeyRecovery, ledger.PartSource+string(peer)); old != nil {
			s.Offset, s.InboxOffset = old.Offset, old.InboxOffset
			if old.Rebuilt.IsZero() {
				s.Out, s.In = old.Out, old.In
			}
		}
		storeSource(x, s)
	}
}

// beginLink restarts a link for a recovery. If the link had forked, operators still have to accept that.
func beginLink(x *journal.Tx, now time.Time, peer federation.Region, epoch uint64) {
	forked := x.PeerLink(peer).In.Forked || x.PeerLink(peer).Differs()
	BeginEpoch(x, now, &ledger.BeginEpoch{Peer: peer, Epoch: epoch})
	link := x.PeerLink(peer)
	link.Recovery.ReachBack(x.History.LostFrom)
	if forked {
		keepDifference(x, peer, link.Recovery, &ledger.Difference{Kind: "link", ID: string(peer), Here: "forked"})
	}
	x.Links.Put(string(peer), link)
}

// ReportSource records the result of reading one source.
func ReportSource(x *journal.Tx, now time.Time, c *ledger.ReportSource) state.Outcome {
	s := findPendingSource(x, c.Generation, c.Source)
	if s == nil && c.Removed && slices.Contains(x.History.Unsettled, c.Source) && c.Generation == x.History.Generation {
		s = state.Load[ledger.Source](x.State, state.KeyRecovery, ledger.PartSource+string(c.Source))
	}
	if s == nil {
		return state.Outcome{Replay: true}
	}
	if c.Scanned && !s.Scanned {
		s.Scanned = true
		visit.KeepSuspects(x, c)
	}
	s.Waits = c.Waits
	if s.Waits != "" {
		storeSource(x, s)
		return state.Outcome{}
	}
	s.Rebuilt, s.Unproven, s.Rejected = now, c.Unproven || c.Removed, c.Rejected
	storeSource(x, s)
	x.History.Pending = visit.Without(x.History.Pending, c.Source)
	if c.Restarted { // What that recovery had noted is lost.
		noteSharedLoss(x, c.Source)
	}
	if c.Rejected > 0 || c.Removed {
		x.RaiseMoneyAlarm(ledger.AlarmEvidenceRejected, string(c.Source)+"/"+strconv.FormatUint(c.Generation, 10), c.Source,
			0)
	}
	switch {
	case c.Removed:
		visit.SettlePeer(x, c.Source)
	case c.Source != x.Self:
		doubtRemadeWallets(x)
		payer.RequestIndexPage(x, &ledger.RebuildRecord{Peer: c.Source, Began: now})
	default:
		measureGaps(x)
	}
	visit.Thaw(x)
	payer.BookPostponedHolds(x)
	endDelayedGrants(x, now)
	return state.Outcome{}
}

// FinishRecovery opens a recovered region for new business.
func FinishRecovery(x *journal.Tx, now time.Time, c *ledger.FinishRecovery) state.Outcome {
	h := &x.History
	switch {
	case h.Stage == ledger.StageOpen && !h.Finished.IsZero() && c.Generation == h.Generation:
		return state.Outcome{Replay: true}
	case h.Stage != ledger.StageComparing || c.Generation != h.Generation:
		return journal.RefuseState("No such recovery has begun. See gateway recovery show.",
			"该次恢复尚未开始，请查看 gateway recovery show。")
	case h.IsPending(x.Self):
		return journal.RefuseState("The core system has not been compared yet. Wait, and see gateway recovery show.",
			"尚未与核心系统核对完毕，请稍候并查看 gateway recovery show。")
	}
	h.Stage, h.Finished = ledger.StageOpen, now
	visit.Thaw(x)
	payer.BookPostponedHolds(x)
	endDelayedGrants(x, now)
	return state.Outcome{}
}

// FollowRecovery accepts the new epoch of a restored peer. This side's numbers restart too, because the peer has lost
// what it had acknowledged.
func FollowRecovery(x *journal.Tx, now time.Time, c *ledger.FollowRecovery) state.Outcome {
	link := x.PeerLink(c.Peer)
	if link.HasFollowed(c.Began) {
		return state.Outcome{Replay: true}
	}
	if link.CheckFollow(now, c.Began) != "" {
		return state.Refuse(code.WrongState)
	}
	noteSharedLoss(x, c.Peer)
	automatic := link.NewEpoch != 0
	if r := link.Recovery; automatic || r.Restored && (link.Out.Acked > 0 || r.Listed || r.After != "") {
		RestartLink(x, now, c.Peer, link, chooseFollowingEpoch(x, link, c))
	}
	link.Recovery.ReachBack(c.LostFrom)
	link.Recovery.Auto.Followed = c.Began
	if automatic {
		link.In, link.NewEpoch, link.Recovery.Auto.Resumed = federation.In{Epoch: link.NewEpoch}, 0, now
		x.WriteAudit(now, auditlog.Line{Event: "link_followed", Object: string(c.Peer), Attrs: []auditlog.Attr{
			{Name: "lost_from", Value: c.LostFrom.UTC().Format(time.RFC3339)},
		}})
	}
	x.Links.Put(string(c.Peer), link)
	return state.Outcome{}
}

// endDelayedGrants ends the grants of the people who are still marked when no more lost events are expected.
func endDelayedGrants(x *journal.Tx, now time.Time) {
	if x.ReplaysBefore(ledger.FormatRoutine) || payer.AwaitsLostEvents(x) {
		return
	}
	for _, key := range x.ListKeys(state.Key(state.KeyRecovery, ledger.PartDelayedEnd), math.MaxInt) {
		x.Remove(state.KeyRecovery, key)
		if no := key[len(ledger.PartDelayedEnd):]; payer.DepartureEvent(x, no) != "" {
			payer.EndGrantsOfDeparted(x, now, no)
			x.DeliverLocal(now) // the queue stays short
		}
	}
}

// noteSharedLoss records that a peer may have been restored before this region's recovery could compare their records.
func noteSharedLoss(x *journal.Tx, peer federation.Region) {
	if !x.ReplaysBefore(ledger.FormatRoutine) && x.History.IsUnsettled(peer) {
		x.Store(state.KeyRecovery, ledger.PartSharedLoss, &ledger.TimeRecord{At: x.Now})
	}
}
