package ledger

// This file begins and finishes a region's recovery after a restore, and follows the recovery of a peer. ADR 23
// has the reasons.

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeyRecovery.
const (
	partSource  = "s" // region → Source
	partParked  = "z" // kind, time and id of a deadline → nothing
	partPeriod  = "i" // time when a recovery began → LostInterval
	partSuspect = "u" // request part of a tag or an account, peer → nothing
	partRefused = "r" // platform, request id → nothing: it was refused as a possible duplicate
	partPremium = "p" // grant id, payment id → nothing: a recovered premium whose beneficiary is not known
	partTag     = "t" // request part of a tag → payment id
	partLost    = "v" // visit id, payment id → nothing

	partLostBill   = "b" // tag of a bill, payment id → nothing
	partRefundTag  = "f" // id of a recovered refund → tag of its request
	partRemade     = "g" // tag of a grant that was made while peers were unsettled → its id
	partDoubt      = "h" // hold id → holdDoubt
	partClue       = "c" // clue, its value, hold id → nothing
	partDoubtTotal = "d" // doubtTotal
	partWallet     = "w" // tag of a grant → walletDoubt
	partUnproven   = "n" // id of a hold whose grant was inferred or named by operators → nothing
	partDelayedEnd = "e" // person number → nothing: the end of a grant waits for lost life events

	partRefusedAmount = "a" // id of a recovered payment, amount of a possible duplicate → nothing
	partGrantByTag    = "m" // region and tag of a grant that was made after a recovery → its id
	partSharedLoss    = "l" // timeRecord: earlier payments may have legs that a peer has lost too
	partRequesting    = "q" // payment id → nothing: checkRequestedLegs waits for a peer
)

// followEvery is how often a peer's recovery is followed without operators.
const followEvery = 24 * time.Hour

// noticesPerMilli makes the first notice number after a recovery from its time. No platform gets that many notices, so
// the number is above all that the lost log has used.
const noticesPerMilli = 100

// IsPending reports whether a source still has to be read. The region's own code stands for its core system.
func (h History) IsPending(source federation.Region) bool {
	return h.Stage == StageRestored || slices.Contains(h.Pending, source)
}

// IsUnsettled reports whether a peer may know of payments that this region has lost.
func (h History) IsUnsettled(peer federation.Region) bool {
	return h.Stage == StageRestored || slices.Contains(h.Unsettled, peer)
}

func without(list []federation.Region, r federation.Region) []federation.Region {
	return slices.DeleteFunc(slices.Clone(list), func(other federation.Region) bool { return other == r })
}

func refuseState(detail, detailZH string) state.Outcome {
	return state.Outcome{Code: code.WrongState, Detail: detail, DetailZH: detailZH}
}

// Sources lists the peers and the core system of the last recovery, in the order of their codes.
func (v View) Sources() ([]Source, error) {
	var list []Source
	err := state.Each(v.State, state.Key(state.KeyRecovery, partSource), func(s *Source) bool {
		list = append(list, *s)
		return true
	})
	return list, err
}

// LostIntervals visits the lost interval of every recovery, oldest first, until visit returns false.
func (v View) LostIntervals(visit func(*LostInterval) bool) error {
	return state.Each(v.State, state.Key(state.KeyRecovery, partPeriod), visit)
}

// Source reads one source of the last recovery.
func (v View) Source(region federation.Region) (Source, error) {
	return state.Value[Source](v.State, state.KeyRecovery, partSource+string(region))
}

func (x *tx) storeSource(s *Source) { x.Store(state.KeyRecovery, partSource+string(s.Region), s) }

// findPendingSource returns nil if a command belongs to another recovery, or if its source has been read.
func (x *tx) findPendingSource(generation uint64, region federation.Region) *Source {
	if h := &x.History; h.Stage == StageRestored || h.Generation != generation || !h.IsPending(region) {
		return nil
	}
	return state.Load[Source](x.Tx, state.KeyRecovery, partSource+string(region))
}

func (x *tx) beginRecovery(now time.Time, c *BeginRecovery) state.Outcome {
	h := &x.History
	switch {
	case h.Practice:
		return refuseState("This is a practice restore, which contacts nobody. Restore without --practice to recover.",
			"这是演练恢复，不与任何外部系统通信。如需正式恢复，请不带 --practice 重新还原。")
	case h.Stage == StageComparing:
		return state.Outcome{Replay: true}
	case h.Stage == StageOpen || c.Generation <= h.Generation:
		return refuseState("The region is not waiting for a recovery. See gateway recovery show.",
			"本统筹区当前无需开始恢复，请查看 gateway recovery show。")
	}
	peers, epoch := x.Peers(), c.Epoch
	for _, peer := range peers {
		epoch = max(epoch, x.peerLink(peer).Out.Epoch+1)
	}
	x.resetSources(peers)
	for _, peer := range peers {
		x.beginLink(now, peer, epoch)
	}
	h.Stage, h.Generation, h.Epoch, h.Began, h.Finished = StageComparing, c.Generation, epoch, now, time.Time{}
	h.Pending, h.Unsettled, h.Opaque = append([]federation.Region{x.Self}, peers...), peers, peers
	x.storeHistory()
	x.Store(state.KeyRecovery, partPeriod+idWithTime(now, ""), &LostInterval{h.LostFrom, now})
	for _, platform := range x.listPlatforms() {
		x.notifyPlatform(platform, PlatformNotice{
			Kind: NoticeRecovery, ID: strconv.FormatUint(h.Generation, 10), Status: "restored",
			Lost: &LostInterval{h.EarliestLoss(x.Format), now},
		})
	}
	return state.Outcome{}
}

// listPlatforms lists the platforms that have a key or have had a notice.
func (x *tx) listPlatforms() []string {
	names := map[string]bool{}
	for _, key := range x.Office.Platforms {
		names[key.Platform] = true
	}
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyNotice, feedKey("")), "", math.MaxInt) {
		names[key[len(feedKey("")):]] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// resetSources notes where each link stood. A source that an earlier recovery has not finished keeps its older place.
func (x *tx) resetSources(peers []federation.Region) {
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, partSource), "", math.MaxInt) {
		if r := federation.Region(key[len(partSource):]); !slices.Contains(x.History.Unsettled, r) ||
			!slices.Contains(peers, r) {
			x.Delete(state.Key(state.KeyRecovery, key))
		}
	}
	x.storeSource(&Source{Region: x.Self})
	for _, peer := range peers {
		link := x.peerLink(peer)
		s := &Source{Region: peer, Out: link.Out, In: link.In, Offset: link.NextOffset, InboxOffset: x.inboxOffset()}
		if old := state.Load[Source](x.Tx, state.KeyRecovery, partSource+string(peer)); old != nil {
			if s.Offset, s.InboxOffset = old.Offset, old.InboxOffset; old.Rebuilt.IsZero() {
				s.Out, s.In = old.Out, old.In
			}
		}
		x.storeSource(s)
	}
}

// beginLink restarts a link for a recovery. If the link had forked, operators still have to accept that.
func (x *tx) beginLink(now time.Time, peer federation.Region, epoch uint64) {
	forked := x.peerLink(peer).In.Forked || x.peerLink(peer).Differs()
	x.beginEpoch(now, &BeginEpoch{Peer: peer, Epoch: epoch})
	link := x.peerLink(peer)
	link.Recovery.reachBack(x.History.LostFrom)
	if forked {
		x.keepDifference(peer, link.Recovery, &Difference{Kind: "link", ID: string(peer), Here: "forked"})
	}
	x.links.Put(string(peer), link)
}

// reachBack makes the comparison automatic, and has it cover everything since a time.
func (r *LinkRecovery) reachBack(from time.Time) {
	if r.Auto == nil {
		r.Auto = new(AutoRecovery)
	}
	if r.Auto.LostFrom.IsZero() || from.Before(r.Auto.LostFrom) {
		r.Auto.LostFrom = from
	}
}

func (x *tx) reportSource(now time.Time, c *ReportSource) state.Outcome {
	s := x.findPendingSource(c.Generation, c.Source)
	if s == nil && c.Removed && slices.Contains(x.History.Unsettled, c.Source) && c.Generation == x.History.Generation {
		s = state.Load[Source](x.Tx, state.KeyRecovery, partSource+string(c.Source))
	}
	if s == nil {
		return state.Outcome{Replay: true}
	}
	if c.Scanned && !s.Scanned {
		s.Scanned = true
		x.keepSuspects(c)
	}
	if s.Waits = c.Waits; s.Waits != "" {
		x.storeSource(s)
		return state.Outcome{}
	}
	s.Rebuilt, s.Unproven, s.Rejected = now, c.Unproven || c.Removed, c.Rejected
	x.storeSource(s)
	x.History.Pending = without(x.History.Pending, c.Source)
	if c.Restarted { // What that recovery had noted is lost.
		x.noteSharedLoss(c.Source)
	}
	if c.Rejected > 0 || c.Removed {
		x.raiseMoneyAlarm(AlarmEvidenceRejected, string(c.Source)+"/"+strconv.FormatUint(c.Generation, 10), c.Source, 0)
	}
	switch {
	case c.Removed:
		x.settlePeer(c.Source)
	case c.Source != x.Self:
		x.doubtRemadeWallets()
		x.requestIndexPage(&RebuildRecord{Peer: c.Source, Began: now})
	default:
		x.measureGaps()
	}
	x.thaw()
	x.endDelayedGrants(now)
	return state.Outcome{}
}

func (x *tx) finishRecovery(now time.Time, c *FinishRecovery) state.Outcome {
	h := &x.History
	switch {
	case h.Stage == StageOpen && !h.Finished.IsZero() && c.Generation == h.Generation:
		return state.Outcome{Replay: true}
	case h.Stage != StageComparing || c.Generation != h.Generation:
		return refuseState("No such recovery has begun. See gateway recovery show.",
			"该次恢复尚未开始，请查看 gateway recovery show。")
	case h.IsPending(x.Self):
		return refuseState("The core system has not been compared yet. Wait, and see gateway recovery show.",
			"尚未与核心系统核对完毕，请稍候并查看 gateway recovery show。")
	}
	h.Stage, h.Finished = StageOpen, now
	x.thaw()
	x.endDelayedGrants(now)
	return state.Outcome{}
}

// HasFollowed reports whether this side has resumed the link for the peer's recovery that began with an epoch.
func (l *LinkRecord) HasFollowed(began uint64) bool {
	return l.Recovery != nil && l.Recovery.Auto != nil && l.Recovery.Auto.Followed == began && began != 0
}

// CheckFollow returns why a peer's recovery cannot be followed now, as one of the Waits constants, or "".
func (l *LinkRecord) CheckFollow(now time.Time, began uint64) string {
	r := l.Recovery
	switch {
	case began == 0 || began > max(l.NewEpoch, l.In.Epoch):
		return WaitsUnreachable // its new epoch is not in the log yet
	case r != nil && r.Auto != nil && began <= r.Auto.Followed, l.NewEpoch == 0 && !l.IsRecovering():
		return WaitsOperators
	case l.NewEpoch == 0: // operators have resumed the link, or this region has restarted it itself
		return ""
	case l.In.Forked || l.Differs() || r != nil && r.hasOpenDifferences(),
		r != nil && r.Auto != nil && now.Sub(r.Auto.Resumed) < followEvery:
		return WaitsOperators
	}
	return ""
}

// followRecovery accepts the new epoch of a restored peer. This side's numbers restart too, because the peer has lost
// what it had acknowledged.
func (x *tx) followRecovery(now time.Time, c *FollowRecovery) state.Outcome {
	link := x.peerLink(c.Peer)
	if link.HasFollowed(c.Began) {
		return state.Outcome{Replay: true}
	}
	if link.CheckFollow(now, c.Began) != "" {
		return state.Refuse(code.WrongState)
	}
	x.noteSharedLoss(c.Peer)
	automatic := link.NewEpoch != 0
	if r := link.Recovery; automatic || r.Restored && (link.Out.Acked > 0 || r.Listed || r.After != "") {
		x.restartLink(now, c.Peer, link, x.chooseFollowingEpoch(link, c))
	}
	link.Recovery.reachBack(c.LostFrom)
	link.Recovery.Auto.Followed = c.Began
	if automatic {
		link.In, link.NewEpoch, link.Recovery.Auto.Resumed = federation.In{Epoch: link.NewEpoch}, 0, now
		x.WriteAudit(now, auditlog.Line{Event: "link_followed", Object: string(c.Peer), Attrs: []auditlog.Attr{
			{Name: "lost_from", Value: c.LostFrom.UTC().Format(time.RFC3339)},
		}})
	}
	x.links.Put(string(c.Peer), link)
	return state.Outcome{}
}
