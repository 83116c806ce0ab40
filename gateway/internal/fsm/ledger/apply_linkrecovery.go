package ledger

// This file restarts the link to a peer after one of the two regions was restored from a backup. Both compare what they
// know of holds, payments and refunds before new holds are allowed.

import (
	"errors"
	"math"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// beginEpoch begins a new epoch of the link to a peer, on this region's side.
func (x *tx) beginEpoch(now time.Time, c *BeginEpoch) state.Outcome {
	link := x.peerLink(c.Peer)
	if c.Peer == x.Self || c.Epoch <= link.Out.Epoch {
		return state.Refuse(code.WrongState)
	}
	x.restartLink(now, c.Peer, link, c.Epoch)
	link.Recovery.Restored = true
	if link.NewEpoch > link.In.Epoch { // the peer has begun a new epoch too
		link.In, link.NewEpoch = federation.In{Epoch: link.NewEpoch}, 0
	}
	x.links.Put(string(c.Peer), link)
	return state.Outcome{ID: string(c.Peer)}
}

// restartLink restarts the numbers of sent messages. Messages that wait for the peer get new numbers, so that none is
// lost. One that the peer applied in the old epoch arrives once more; every act has an id, so that it changes nothing.
func (x *tx) restartLink(now time.Time, peer federation.Region, link *LinkRecord, epoch uint64) {
	old, before := link.Out, link.Recovery
	link.Recovery = &LinkRecovery{
		Since: now, OldOutLast: old.Last, OldOutAcked: old.Acked, OldInApplied: link.In.Applied,
	}
	x.carryOver(peer, before, link.Recovery)
	link.Out = federation.Out{Epoch: epoch}
	for n := old.Acked + 1; n <= old.Last; n++ {
		m, err := state.Read[OutMessage](x.Txn, state.KeyOut, peerKey(peer, old.Epoch, n))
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
		link.Out = link.Out.Next(x.cfg.Hash, federation.ContentDigest(x.cfg.Hash, m.Body, digest))
		m.Chain = link.Out.Chain
		x.Store(state.KeyOut, peerKey(peer, epoch, link.Out.Last), m)
	}
	x.queuePremiumPasses(peer)
	x.raiseAlarm(AlarmLinkAnew, string(peer))
	x.effects.Peers = appendOnce(x.effects.Peers, peer)
}

// carryOver keeps what a new epoch must not clear: differences that nobody has accepted, and an unfinished recovery.
func (x *tx) carryOver(peer federation.Region, before, next *LinkRecovery) {
	if before != nil && before.Auto != nil {
		if next.Auto = before.Auto; before.Ended.IsZero() {
			next.Restored = before.Restored
		} else {
			next.Auto.LostFrom = time.Time{}
		}
	}
	if x.Format >= FormatRecovery && before != nil && before.hasOpenDifferences() {
		next.DifferenceCount = before.DifferenceCount
		return
	}
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyDifference, state.JoinKey(string(peer))), "", math.MaxInt) {
		x.Delete(state.Key(state.KeyDifference, key))
	}
}

// recordNewEpoch records that a peer has begun a new epoch. A region that was restored itself accepts it at once, since
// it has asked for it.
func (x *tx) recordNewEpoch(link *LinkRecord, epoch uint64) {
	if epoch <= link.In.Epoch {
		return
	}
	if link.IsRecovering() && link.Recovery.Restored {
		link.In, link.NewEpoch = federation.In{Epoch: epoch}, 0
		return
	}
	link.NewEpoch = max(link.NewEpoch, epoch)
}

// keepDifferences stores the differences that one page of the comparison has found.
func (x *tx) keepDifferences(now time.Time, c *ReportDifferences) state.Outcome {
	link := x.peerLink(c.Peer)
	r := link.Recovery
	if !link.IsRecovering() || c.Epoch != link.Out.Epoch || r.Compared && (len(c.Differences) > 0 || !c.Compared) {
		return state.Refuse(code.WrongState) // of an earlier comparison
	}
	r.Listed, r.After = r.Listed || c.Listed, c.After
	for i := range c.Differences {
		x.keepDifference(c.Peer, r, &c.Differences[i])
	}
	if c.Compared && !r.Compared {
		r.Compared = true
		if r.DifferenceCount > 0 {
			x.raiseAlarm(AlarmDifferences, string(c.Peer))
		}
	}
	r.PeerCompared = r.PeerCompared || c.PeerCompared
	x.endLinkRecovery(now, c.Peer, r)
	x.links.Put(string(c.Peer), link)
	return state.Outcome{}
}

func (x *tx) keepDifference(peer federation.Region, r *LinkRecovery, d *Difference) {
	key := state.Key(state.KeyDifference, state.JoinKey(string(peer), d.Kind, d.ID))
	_, twice := x.Get(key)
	if !twice {
		r.DifferenceCount++
	}
	if twice && x.Format >= FormatRecovery || !twice && r.DifferenceCount <= DifferencesMax {
		x.Set(key, record.Encode(d))
		x.suspectClaimedLeg(peer, d)
	}
}

// endLinkRecovery allows new holds again when both sides have compared and operators have accepted the differences.
func (x *tx) endLinkRecovery(now time.Time, peer federation.Region, r *LinkRecovery) {
	if !r.Compared || !r.PeerCompared || r.hasOpenDifferences() || !r.Ended.IsZero() {
		return
	}
	if !slices.Contains(x.History.Unsettled, peer) {
		r.Ended = now
		return
	}
	x.acceptClaims(peer)
	if r.DifferenceCount > DifferencesMax { // compare again: the stored ones are not counted twice, so the rest appear
		r.Listed, r.After, r.Compared, r.DifferenceCount, r.Accepted = false, "", false, 0, false
		return
	}
	r.Ended = now
	x.settlePeer(peer)
}

func (x *tx) acceptDifferences(now time.Time, c *AcceptDifferences) state.Outcome {
	link := x.peerLink(c.Peer)
	if r := link.Recovery; r != nil && r.Auto != nil && !link.IsRecovering() && c.Epoch == link.Out.Epoch {
		return state.Outcome{ID: string(c.Peer), Replay: true}
	}
	if !link.IsRecovering() || !link.Recovery.Compared || c.Epoch != link.Out.Epoch {
		return state.Refuse(code.WrongState)
	}
	link.Recovery.Accepted = true
	x.endLinkRecovery(now, c.Peer, link.Recovery)
	x.links.Put(string(c.Peer), link)
	return state.Outcome{ID: string(c.Peer)}
}

// Bounds of one page of the comparison.
const (
	obligationsPage    = 100  // items in one answer
	obligationsScanMax = 4096 // records looked at for one
)

// compareWindow is how long ago an item may have ended to be compared still. After the restore of an older backup the
// comparison reaches back to a day before it.
const compareWindow = 30 * 24 * time.Hour

// Obligations is a page, from behind a cursor, of the holds, legs and refunds that this region shares with a peer:
// those that are open, and those that ended lately. An empty cursor is the end.
func (v View) Obligations(peer federation.Region, after string, now time.Time) ([]Obligation, string, error) {
	link, err := v.Link(peer)
	if err != nil {
		return nil, "", err
	}
	s := &obligationScan{v: v, peer: string(peer), since: link.Recovery.comparedSince(now)}
	format, err := v.Format()
	if err != nil {
		return nil, "", err
	}
	if format >= FormatInbox && link.Recovery != nil && link.Recovery.Auto != nil && isCursorByPeer(after) {
		after, err = s.listByPeer(after)
		return s.out, after, err
	}
	return s.listAll(after)
}

// listAll reads the payments and refunds of all peers, and so also finds those that ended without moving money.
func (s *obligationScan) listAll(after string) ([]Obligation, string, error) {
	prefixes := []struct {
		lo   []byte
		take func(value []byte) error
	}{
		{state.Key(state.KeyHold, "h-"+s.peer+"-"), decodeThen(s.addHold)},
		{[]byte{state.KeyPayment}, decodeThen(s.addPayment)},
		{s.waitingPrefix(), decodeThen(func(w *waitingRecord) { s.out = append(s.out, w.listRefunds()...) })},
		{[]byte{state.KeyReturn}, decodeThen(s.addReturn)},
		{[]byte{state.KeyRefund}, decodeThen(s.addRefund)},
	}
	for _, p := range prefixes {
		lo := p.lo
		if after != "" {
			if after >= string(state.PrefixEnd(p.lo)) || after < string(p.lo) {
				continue
			}
			lo = append([]byte(after), 0)
		}
		after = ""
		if err := s.scanRange(lo, state.PrefixEnd(p.lo), p.take); err != nil {
			return nil, "", err
		}
		if s.isFull() {
			return s.out, s.last, nil
		}
		s.last = string(p.lo)
	}
	return s.out, "", nil
}

func (r *LinkRecovery) comparedSince(now time.Time) time.Time {
	since := now.Add(-compareWindow)
	if r == nil || r.Auto == nil || r.Auto.LostFrom.IsZero() || r.Auto.LostFrom.AddDate(0, 0, -1).After(since) {
		return since
	}
	return r.Auto.LostFrom.AddDate(0, 0, -1)
}

type obligationScan struct {
	v     View
	peer  string
	since time.Time
	out   []Obligation
	seen  int
	last  string
}

func (s *obligationScan) isFull() bool {
	return len(s.out) >= obligationsPage || s.seen >= obligationsScanMax
}

func (s *obligationScan) scanRange(lo, hi []byte, take func(value []byte) error) error {
	var failed error
	s.v.State.Scan(lo, hi, func(key, value []byte) bool {
		s.seen++
		s.last = string(key)
		failed = take(value)
		return failed == nil && !s.isFull()
	})
	return failed
}

// decodeThen hands the decoded records to add.
func decodeThen[T any, P state.Pointer[T]](add func(v *T)) func(value []byte) error {
	return func(value []byte) error {
		v := new(T)
		err := record.Decode(value, P(v))
		if err == nil {
			add(v)
		}
		return err
	}
}

func (s *obligationScan) addHold(h *HoldRecord) {
	if h.Origin == s.peer && (!h.State.Final() || h.Ended.After(s.since)) {
		s.out = append(s.out, holdObligation(h))
	}
}

func (s *obligationScan) addPayment(p *PaymentRecord) {
	for i := range p.Legs {
		l := &p.Legs[i]
		if l.Region == s.peer && (!l.State.Final() || p.Created.After(s.since)) {
			s.out = append(s.out, legObligation(l))
		}
	}
}

func (s *obligationScan) addReturn(r *ReturnRecord) {
	if r.Origin == s.peer && r.Asked.After(s.since) {
		s.out = append(s.out, returnObligation(r))
	}
}

func (s *obligationScan) addRefund(r *RefundRecord) {
	for i := range r.Legs {
		if r.Legs[i].Region == s.peer && r.Created.After(s.since) {
			s.out = append(s.out, refundObligation(r, &r.Legs[i]))
		}
	}
}

// Obligation finds one hold, leg or refund that this region shares with a peer; nil if it has none, or if it is not the
// peer's.
func (v View) Obligation(peer federation.Region, kind, id string) (*Obligation, error) {
	var found Obligation
	var owner string // the other region
	refundID, holdID := splitRefundLegID(id)
	switch kind {
	case ObligationHold:
		h, err := v.Hold(id)
		if err != nil || h == nil {
			return nil, err
		}
		found, owner = holdObligation(h), h.Origin
	case ObligationLeg:
		paymentID, _ := payment.OfHold(id)
		p, err := v.Payment(paymentID)
		if err != nil || p == nil {
			return nil, err
		}
		if l := p.Leg(id); l != nil {
			found, owner = legObligation(l), l.Region
		}
	case ObligationReturn:
		r, err := state.Read[ReturnRecord](v.State, state.KeyReturn, returnKey(holdID, refundID))
		if err != nil || r == nil {
			return nil, err
		}
		found, owner = returnObligation(r), r.Origin
	case ObligationRefundLeg:
		r, err := v.Refund(refundID)
		if err != nil || r == nil {
			return nil, err
		}
		if l := r.Leg(holdID); l != nil {
			found, owner = refundObligation(r, l), l.Region
		}
	}
	if owner != string(peer) {
		return nil, nil //nolint:nilnil // see View
	}
	return &found, nil
}

// Counterpart is what this region has for an item that a peer has listed.
func (v View) Counterpart(peer federation.Region, there Obligation) (*Obligation, error) {
	return v.Obligation(peer, counterpartKind(there.Kind), there.ID)
}

// Differences visits the differences that were found with a peer.
func (v View) Differences(peer federation.Region, visit func(*Difference) bool) error {
	return state.Each(v.State, state.Key(state.KeyDifference, state.JoinKey(string(peer))), visit)
}

// Obligation is a hold or refund between two regions as one side knows it: its state, in words that both sides use, and
// the amount that is held, or was captured or refunded.
type Obligation struct {
	Kind   string
	ID     string
	State  string
	Amount money.Amount
}
