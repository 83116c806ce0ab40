package rebuild

// This file restarts the link to a peer after one of the two regions was restored from a backup. Both compare what they
// know of holds, payments and refunds before new holds are allowed.

import (
	"errors"
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// BeginEpoch begins a new epoch of the link to a peer, on this region's side.
func BeginEpoch(x *journal.Tx, now time.Time, c *ledger.BeginEpoch) state.Outcome {
	link := x.PeerLink(c.Peer)
	if c.Peer == x.Self || c.Epoch <= link.Out.Epoch {
		return state.Refuse(code.WrongState)
	}
	RestartLink(x, now, c.Peer, link, c.Epoch)
	link.Recovery.Restored = true
	if link.NewEpoch > link.In.Epoch { // the peer has begun a new epoch too
		link.In, link.NewEpoch = federation.In{Epoch: link.NewEpoch}, 0
	}
	x.Links.Put(string(c.Peer), link)
	return state.Outcome{ID: string(c.Peer)}
}

// RestartLink restarts the numbers of sent messages. Messages that wait for the peer get new numbers, so that none is
// lost. One that the peer applied in the old epoch arrives once more; every act has an id, so that it changes nothing.
func RestartLink(x *journal.Tx, now time.Time, peer federation.Region, link *ledger.LinkRecord, epoch uint64) {
	old, before := link.Out, link.Recovery
	link.Recovery = &ledger.LinkRecovery{
		Since: now, OldOutLast: old.Last, OldOutAcked: old.Acked, OldInApplied: link.In.Applied,
	}
	carryOver(x, peer, before, link.Recovery)
	link.Out = federation.Out{Epoch: epoch}
	for n := old.Acked + 1; n <= old.Last; n++ {
		m, err := state.Read[ledger.OutMessage](x.Txn, state.KeyOut, ledger.PeerKey(peer, old.Epoch, n))
		if err == nil && m == nil {
			err = errors.New("ledger: a pending message is missing from the outbox")
		}
		if err != nil {
			x.Fail(err)
			return
		}
		var digest [federation.HashSize]byte
		if m.Persons != nil {
			digest = m.Persons.Digest
		}
		link.Out = link.Out.Next(x.Config.Hash, federation.ContentDigest(x.Config.Hash, m.Body, digest))
		m.Chain = link.Out.Chain
		x.Store(state.KeyOut, ledger.PeerKey(peer, epoch, link.Out.Last), m)
	}
	visit.QueuePremiumPasses(x, peer)
	x.RaiseAlarm(ledger.AlarmLinkAnew, string(peer))
	x.Effects.Peers = ledger.AppendOnce(x.Effects.Peers, peer)
}

// carryOver keeps what a new epoch must not clear: differences that nobody has accepted, and an unfinished recovery.
func carryOver(x *journal.Tx, peer federation.Region, before, next *ledger.LinkRecovery) {
	if before != nil && before.Auto != nil {
		next.Auto = before.Auto
		if before.Ended.IsZero() {
			next.Restored = before.Restored
		} else {
			next.Auto.LostFrom = time.Time{}
		}
	}
	if !x.ReplaysBefore(ledger.FormatRecovery) && before != nil && before.HasOpenDifferences() {
		next.DifferenceCount = before.DifferenceCount
		return
	}
	for _, key := range x.ListKeys(state.KeyOf(state.KeyDifference, string(peer)), math.MaxInt) {
		x.Remove(state.KeyDifference, key)
	}
}

// RecordNewEpoch records that a peer has begun a new epoch. A region that was restored itself accepts it at once, since
// it has asked for it.
func RecordNewEpoch(link *ledger.LinkRecord, epoch uint64) {
	if epoch <= link.In.Epoch {
		return
	}
	if link.IsRecovering() && link.Recovery.Restored {
		link.In, link.NewEpoch = federation.In{Epoch: epoch}, 0
		return
	}
	link.NewEpoch = max(link.NewEpoch, epoch)
}

// KeepDifferences stores the differences that one page of the comparison has found.
func KeepDifferences(x *journal.Tx, now time.Time, c *ledger.ReportDifferences) state.Outcome {
	link := x.PeerLink(c.Peer)
	r := link.Recovery
	if !link.IsRecovering() || c.Epoch != link.Out.Epoch || r.Compared && (len(c.Differences) > 0 || !c.Compared) {
		return state.Refuse(code.WrongState) // of an earlier comparison
	}
	r.Listed, r.After = r.Listed || c.Listed, c.After
	for i := range c.Differences {
		keepDifference(x, c.Peer, r, &c.Differences[i])
	}
	if c.Compared && !r.Compared {
		r.Compared = true
		if r.DifferenceCount > 0 {
			x.RaiseAlarm(ledger.AlarmDifferences, string(c.Peer))
		}
	}
	r.PeerCompared = r.PeerCompared || c.PeerCompared
	endLinkRecovery(x, now, c.Peer, r)
	x.Links.Put(string(c.Peer), link)
	return state.Outcome{}
}

func keepDifference(x *journal.Tx, peer federation.Region, r *ledger.LinkRecovery, d *ledger.Difference) {
	key := state.KeyOf(state.KeyDifference, string(peer), d.Kind, d.ID)
	_, twice := x.Get(key)
	if !twice {
		r.DifferenceCount++
	}
	if twice && !x.ReplaysBefore(ledger.FormatRecovery) || !twice && r.DifferenceCount <= ledger.DifferencesMax {
		x.Set(key, record.Encode(d))
		suspectClaimedLeg(x, peer, d)
	}
}

// endLinkRecovery allows new holds again when both sides have compared and operators have accepted the differences.
func endLinkRecovery(x *journal.Tx, now time.Time, peer federation.Region, r *ledger.LinkRecovery) {
	if !r.Compared || !r.PeerCompared || r.HasOpenDifferences() || !r.Ended.IsZero() {
		return
	}
	if !slices.Contains(x.History.Unsettled, peer) {
		r.Ended = now
		return
	}
	acceptClaims(x, peer)
	// compare again: the stored ones are not counted twice, so the rest appear
	if r.DifferenceCount > ledger.DifferencesMax {
		r.Listed, r.After, r.Compared, r.DifferenceCount, r.Accepted = false, "", false, 0, false
		return
	}
	r.Ended = now
	visit.SettlePeer(x, peer)
}

// AcceptDifferences ends the recovery of a link although the records of its two sides differ.
func AcceptDifferences(x *journal.Tx, now time.Time, c *ledger.AcceptDifferences) state.Outcome {
	link := x.PeerLink(c.Peer)
	if r := link.Recovery; r != nil && r.Auto != nil && !link.IsRecovering() && c.Epoch == link.Out.Epoch {
		return state.Outcome{ID: string(c.Peer), Replay: true}
	}
	if !link.IsRecovering() || !link.Recovery.Compared || c.Epoch != link.Out.Epoch {
		return state.Refuse(code.WrongState)
	}
	link.Recovery.Accepted = true
	endLinkRecovery(x, now, c.Peer, link.Recovery)
	x.Links.Put(string(c.Peer), link)
	return state.Outcome{ID: string(c.Peer)}
}

// inboxOffset is 0 before FormatInbox.
func inboxOffset(x *journal.Tx) int64 {
	if r := state.Load[ledger.InboxRecord](x.State, state.KeyMeta, ledger.MetaInbox); r != nil {
		return r.NextOffset
	}
	return 0
}
