package journal

// This file stores receipts for sent messages: a header that the receiver signed, with an ack whose chain covers the
// message. Message and receipt together prove what was sent and that the receiver's log has it.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// ApplyAck applies the ack of a parcel: the messages need not be sent again, and the receipt for them is returned. If
// the ack is for other content than was sent, the two regions have different histories: no ack of this epoch is
// accepted any more, and operators get an alarm.
func (x *Tx) ApplyAck(
	now time.Time, peer federation.Region, link *ledger.LinkRecord, p *ledger.Parcel,
) *ledger.Receipt {
	a := p.Ack()
	if x.detectLostHistory(peer, link, a) {
		return nil
	}
	next, ok := link.Out.Ack(a)
	if !ok || link.Differs() {
		return nil
	}
	receipt := &ledger.Receipt{At: now, From: link.Out.Acked + 1}
	m, err := state.Read[ledger.OutMessage](x.Txn, state.KeyOut, ledger.PeerKey(peer, a.Epoch, a.Number))
	if err != nil {
		x.Fail(err)
		return nil
	}
	if m == nil || m.Chain != a.Chain {
		link.AckForked = link.Out.Epoch
		receipt.Forked = true
		x.RaiseAlarm(ledger.AlarmReceiptForked, string(peer))
		return receipt
	}
	link.Out = next
	x.Effects.Acked = ledger.AppendOnce(x.Effects.Acked, peer)
	return receipt
}

// ReceiptEntry is a receipt with its place in the state: the epoch and number that it acks.
type ReceiptEntry struct {
	ledger.Receipt

	epoch, number uint64
}

// NewReceipt completes a receipt with what the peer signed. If the parcel is stored as evidence, under its first
// number, the receipt only names it, so that nothing is stored twice.
func NewReceipt(r *ledger.Receipt, p *ledger.Parcel, first uint64) *ReceiptEntry {
	if r == nil {
		return nil
	}
	if first == 0 {
		r.Header, r.Signature = p.Header, p.Signature
	} else {
		r.Epoch, r.First = p.Epoch, first
	}
	return &ReceiptEntry{*r, p.AckEpoch, p.AckNumber}
}

// NewerReceipt returns which of two receipts of one command is to be stored: the newer one covers what the older one
// did. If the newer one proves a difference, the older one is stored too.
func (x *Tx) NewerReceipt(peer federation.Region, before, r *ReceiptEntry) *ReceiptEntry {
	switch {
	case r == nil:
		return before
	case r.Forked:
		x.KeepReceipt(peer, before)
	case before != nil && !before.Forked:
		r.From = before.From
	}
	return r
}

// KeepReceipt stores a peer's receipt. It does nothing if r is nil.
func (x *Tx) KeepReceipt(peer federation.Region, r *ReceiptEntry) {
	if r != nil {
		x.Store(state.KeyReceipt, ledger.PeerKey(peer, r.epoch, r.number), &r.Receipt)
	}
}

// detectLostHistory detects that a peer acks messages which this region does not know, in this epoch or a later one:
// this region was restored from an older backup. The peer would take its new messages for repeats, so the link stops
// until operators begin a new epoch.
func (x *Tx) detectLostHistory(peer federation.Region, link *ledger.LinkRecord, a federation.Ack) bool {
	if a.Epoch < link.Out.Epoch || (a.Epoch == link.Out.Epoch && a.Number <= link.Out.Last) {
		return false
	}
	if !link.Differs() {
		link.AckForked = link.Out.Epoch
		x.RaiseAlarm(ledger.AlarmHistoryLost, string(peer))
	}
	return true
}
