package ledger

// This file stores receipts for sent messages: a header that the receiver signed, with an ack whose chain covers the
// message. Message and receipt together prove what was sent and that the receiver's log has it.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// applyAck applies the ack of a parcel: the messages need not be sent again, and the receipt for them is returned. If
// the ack is for other content than was sent, the two regions have different histories: no ack of this epoch is
// accepted any more, and operators get an alarm.
func (x *tx) applyAck(now time.Time, peer federation.Region, link *LinkRecord, p *Parcel) *Receipt {
	a := p.ack()
	if x.detectLostHistory(peer, link, a) {
		return nil
	}
	next, ok := link.Out.Ack(a)
	if !ok || link.Differs() {
		return nil
	}
	receipt := &Receipt{At: now, From: link.Out.Acked + 1}
	m, err := state.Read[OutMessage](x.Txn, state.KeyOut, peerKey(peer, a.Epoch, a.Number))
	if err != nil {
		x.Fail(err)
		return nil
	}
	if m == nil || m.Chain != a.Chain {
		link.AckForked = link.Out.Epoch
		receipt.Forked = true
		x.raiseAlarm(AlarmReceiptForked, string(peer))
		return receipt
	}
	link.Out = next
	x.effects.Acked = appendOnce(x.effects.Acked, peer)
	return receipt
}

// receiptEntry is a receipt with its place in the state: the epoch and number that it acks.
type receiptEntry struct {
	Receipt

	epoch, number uint64
}

// newReceipt completes a receipt with what the peer signed. If the parcel is stored as evidence, under its first
// number, the receipt only names it, so that nothing is stored twice.
func newReceipt(r *Receipt, p *Parcel, first uint64) *receiptEntry {
	if r == nil {
		return nil
	}
	if first == 0 {
		r.Header, r.Signature = p.Header, p.Signature
	} else {
		r.Epoch, r.First = p.Epoch, first
	}
	return &receiptEntry{*r, p.AckEpoch, p.AckNumber}
}

// newerReceipt returns which of two receipts of one command is to be stored: the newer one covers what the older one
// did. If the newer one proves a difference, the older one is stored too.
func (x *tx) newerReceipt(peer federation.Region, before, r *receiptEntry) *receiptEntry {
	switch {
	case r == nil:
		return before
	case r.Forked:
		x.keepReceipt(peer, before)
	case before != nil && !before.Forked:
		r.From = before.From
	}
	return r
}

func (x *tx) keepReceipt(peer federation.Region, r *receiptEntry) {
	if r != nil {
		x.Store(state.KeyReceipt, peerKey(peer, r.epoch, r.number), &r.Receipt)
	}
}

// detectLostHistory detects that a peer acks messages which this region does not know, in this epoch or a later one:
// this region was restored from an older backup. The peer would take its new messages for repeats, so the link stops
// until operators begin a new epoch.
func (x *tx) detectLostHistory(peer federation.Region, link *LinkRecord, a federation.Ack) bool {
	if a.Epoch < link.Out.Epoch || (a.Epoch == link.Out.Epoch && a.Number <= link.Out.Last) {
		return false
	}
	if !link.Differs() {
		link.AckForked = link.Out.Epoch
		x.raiseAlarm(AlarmHistoryLost, string(peer))
	}
	return true
}
