package countrytest

// This file carries the queries between regions, and lets a test interfere with them.

import (
	"context"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/record"
)

// ErrLost is the error of a query that was dropped, and of a signature that does not verify.
var ErrLost = errors.New("lost")

// Delivery is one query about clearing. A test can change it, drop it, or change its response.
type Delivery struct {
	*ledger.ClearingAsk

	From, To federation.Region
	Lost     bool
	Edit     func(*ledger.ClearingTell)
}

// SetTamper shows each later query to tamper before it is delivered. With nil, queries pass unchanged.
func (w *Country) SetTamper(tamper func(*Delivery)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tamper = tamper
}

func (w *Country) deliver(ctx context.Context, from, to federation.Region, query []byte) ([]byte, error) {
	w.Queries.Add(1)
	d, tell := &Delivery{ClearingAsk: new(ledger.ClearingAsk), From: from, To: to}, new(ledger.ClearingTell)
	w.mu.Lock()
	if w.tamper != nil && record.Decode(query, d.ClearingAsk) == nil {
		w.tamper(d)
		query = record.Encode(d.ClearingAsk)
	}
	w.mu.Unlock()
	if d.Lost {
		return nil, ErrLost
	}
	answer, err := w.Regions[to].Answer(ctx, from, query)
	if size := max(len(query), len(answer)); size > federation.BodyMax-64 {
		w.T.Errorf("a message has %d bytes", size)
	}
	if d.Edit != nil && record.Decode(answer, tell) == nil {
		d.Edit(tell)
		answer = record.Encode(tell)
	}
	return answer, err
}

// Isolate drops all queries from and to some regions.
func (w *Country) Isolate(codes ...federation.Region) {
	w.Lose(func(d *Delivery) bool { return slices.Contains(codes, d.To) || slices.Contains(codes, d.From) })
}

// Lose drops the queries that match.
func (w *Country) Lose(matches func(*Delivery) bool) {
	w.SetTamper(func(d *Delivery) { d.Lost = matches(d) })
}
