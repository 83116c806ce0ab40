package rebuild

// This file lets two regions that are restored together agree on their epochs.
//
// Until a region's old nodes learn that they are replaced, they follow the peer's recovery with a new epoch. If that
// is higher than the epoch of the restored nodes, the peer stops the link or rejects the restored nodes permanently.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
)

// overtakeEvery limits how often a peer can make this region restart their link. It also gives old nodes time to stop.
const overtakeEvery = 10 * time.Second

// chooseFollowingEpoch returns this side's epoch when it follows a peer's recovery. These nodes may have been replaced
// without knowing it. Their successors began with the time as their epoch, so the next number stays below that.
func chooseFollowingEpoch(x *journal.Tx, link *ledger.LinkRecord, c *ledger.FollowRecovery) uint64 {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return max(c.OwnEpoch, link.Out.Epoch+1)
	}
	return link.Out.Epoch + 1
}

// OvertakeOldNodes restarts a link of this region's own recovery if a parcel shows that old nodes have used it. It
// reports whether the parcel must be skipped.
func OvertakeOldNodes(
	x *journal.Tx, now time.Time, peer federation.Region, link *ledger.LinkRecord, p *ledger.Parcel,
) bool {
	if x.ReplaysBefore(ledger.FormatRoutine) || !link.IsRecovering() || !slices.Contains(x.History.Unsettled, peer) {
		return false
	}
	epoch := func(at time.Time) uint64 { return uint64(max(at.UnixMicro(), 0)) } //nolint:gosec // not negative
	// The peer has an epoch of this region's old nodes. An honest epoch is never far ahead of the time.
	byOwn := p.AckEpoch > link.Out.Epoch && p.AckEpoch < epoch(now.Add(federation.ClockSkewMax))
	// The peer's restored nodes lack messages that its old nodes have acknowledged.
	byPeers := p.Epoch > link.In.Epoch && link.Out.Acked > 0 &&
		(p.AckEpoch < link.Out.Epoch || p.AckEpoch == link.Out.Epoch && p.AckNumber < link.Out.Acked)
	if !byOwn && !byPeers {
		return false
	}
	if now.Sub(link.Recovery.Since) >= overtakeEvery {
		RestartLink(x, now, peer, link, max(epoch(now), p.AckEpoch+1, link.Out.Epoch+1))
		RecordNewEpoch(link, p.Epoch)
		if link.Recovery.OldOutAcked > 0 && !x.History.IsPending(peer) { // old nodes may have taken the request with them
			x.Links.Put(string(peer), link)
			payer.RequestIndexPage(x, &ledger.RebuildRecord{Peer: peer, Began: now})
		}
	}
	return true
}
