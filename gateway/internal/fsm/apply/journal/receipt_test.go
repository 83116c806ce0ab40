package journal_test

import (
	"bytes"
	"testing"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestReceipts: an acked message stays, beside the header that its receiver signed.
func TestReceipts(t *testing.T) {
	t.Parallel()
	f, p := ledgertest.Outbox(t)
	f.Acks(1, p.Messages[0].Chain)
	f.Acks(3, p.Messages[2].Chain)
	for number, by := range map[uint64]uint64{1: 1, 2: 3, 3: 3} {
		at, r, err := f.View(shanghai).Receipt(beijing, 1, number)
		if err != nil || r == nil || at != by || !bytes.Equal(r.Header, []byte{byte(by)}) || len(r.Signature) == 0 {
			t.Errorf("receipt of %d: at %d %+v, %v", number, at, r, err)
		}
		m, err := f.View(shanghai).SentMessage(beijing, 1, number)
		sent := p.Messages[number-1]
		if err != nil || m == nil || m.Chain != sent.Chain || !bytes.Equal(m.Body, sent.Body) {
			t.Errorf("message %d is not kept: %+v, %v", number, m, err)
		}
	}
	if _, r, err := f.View(shanghai).Receipt(beijing, 1, 4); r != nil || err != nil {
		t.Errorf("a receipt for what was not sent: %+v, %v", r, err)
	}
}

// TestReceiptInEvidence: a parcel that brings messages and an ack is kept once, and the receipt names it. Of the acks
// of one command the newest is kept.
func TestReceiptInEvidence(t *testing.T) {
	t.Parallel()
	f, p := ledgertest.Outbox(t)
	f.Deliver(p)
	back := f.Parcel(beijing, shanghai)
	if back.AckNumber != 3 || len(back.Messages) == 0 {
		t.Fatalf("%+v", back)
	}
	first := ledger.Parcel{AckEpoch: 1, AckNumber: 2, AckChain: p.Messages[1].Chain[:], Header: []byte("2")}
	f.Must(shanghai, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{first, back}})
	at, r, err := f.View(shanghai).Receipt(beijing, 1, 1)
	if err != nil || at != 3 || r.From != 1 || len(r.Header) > 0 || r.Epoch != 1 || r.First != back.Messages[0].Number {
		t.Errorf("at %d %+v, %v", at, r, err)
	}
}

// TestReceiptForked: an ack of another content than was sent forgets nothing, stops the link's acks and new holds, and
// is kept as proof.
func TestReceiptForked(t *testing.T) {
	t.Parallel()
	f, p := ledgertest.Outbox(t)
	wrong := p.Messages[1].Chain
	wrong[31] ^= 1
	link := f.Acks(2, wrong)
	if link.Out.Acked != 0 || !link.Differs() {
		t.Fatalf("%+v", link)
	}
	alarms := f.Regions[shanghai].Last.Alarms
	if len(alarms) != 1 || alarms[0] != (ledger.Alarm{What: ledger.AlarmReceiptForked, ID: string(beijing)}) {
		t.Errorf("%+v", alarms)
	}
	if link = f.Acks(3, p.Messages[2].Chain); link.Out.Acked != 0 {
		t.Error("a peer with another history is believed again")
	}
	if _, r, err := f.View(shanghai).Receipt(beijing, 1, 1); r != nil || err != nil {
		t.Errorf("proof of a difference as a receipt: %+v, %v", r, err)
	}
	if len(f.Queue(shanghai, beijing)) != 3 {
		t.Error("messages were forgotten")
	}
	q := f.Payment(f.Must(shanghai, f.Bill(shanghai, f.Mother, "5.00")).ID)
	for _, l := range q.Legs {
		if l.Region == string(beijing) {
			t.Errorf("a new hold is asked: %+v", l)
		}
	}
}
