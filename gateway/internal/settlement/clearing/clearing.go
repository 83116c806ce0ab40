// Package clearing nets the closed days of past months across all pairs of regions, and tracks the resulting
// transfers. It runs package center, and package rounds for the pairs that do not use the center. It carries the
// queries of both, makes the monthly statement with package bank, and raises alarms about money that is late.
package clearing

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/center"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/support/record"
)

// Clearer works for one node. Safe for concurrent use.
type Clearer struct {
	Self   federation.Region
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	// Ask brings a query to the peer's Answer.
	Ask    func(ctx context.Context, peer federation.Region, ask []byte) ([]byte, error)
	Now    func() time.Time
	Audit  func(event string, attrs ...slog.Attr)
	Logger *slog.Logger
	// Overdue counts by peer the months that are not cleared in time. It may be nil.
	Overdue *prometheus.GaugeVec
	Memory  *center.Memory // shared by all Clearers of a node; it may be nil
}

// FindLastMonth returns the last month that is over.
func (c *Clearer) FindLastMonth() date.Date { return c.rounds().FindLastMonth() }

func readState[T any](ctx context.Context, c *Clearer, read func(ledger.View) (T, error)) (T, error) {
	return rounds.ReadState(ctx, c.rounds(), read)
}

func (c *Clearer) propose(ctx context.Context, command state.Command) error {
	return c.rounds().Propose(ctx, command)
}

// askRegion asks a peer, or this region itself.
func (c *Clearer) askRegion(
	ctx context.Context, to federation.Region, ask *ledger.ClearingAsk,
) (*ledger.ClearingTell, error) {
	if to == c.Self {
		return c.answerQuery(ctx, to, ask)
	}
	query := record.Encode(ask)
	data, err := c.Ask(ctx, to, query)
	c.rounds().Pace(ctx, to, query)
	tell := new(ledger.ClearingTell)
	switch {
	case err != nil:
		return nil, errors.Join(ErrSilent, err)
	case len(data) == 0, record.Decode(data, tell) != nil:
	case tell.Refusal == "":
		return tell, nil
	case Error(tell.Refusal).IsKnown():
		return nil, Error(tell.Refusal)
	}
	return nil, ErrForm
}

// Answer answers a peer's query.
func (c *Clearer) Answer(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
	ask := new(ledger.ClearingAsk)
	var tell *ledger.ClearingTell
	var err error = ErrForm
	if record.Decode(query, ask) == nil {
		tell, err = c.answerQuery(ctx, peer, ask)
	}
	if refusal, ok := errors.AsType[Error](err); ok {
		tell = &ledger.ClearingTell{Refusal: string(refusal)}
	} else if err != nil {
		return nil, err
	}
	return record.Encode(tell), nil
}

func (c *Clearer) answerQuery(
	ctx context.Context, from federation.Region, ask *ledger.ClearingAsk,
) (*ledger.ClearingTell, error) {
	if ask.Center != nil {
		tell, err := c.Center().Answer(ctx, from, ask.Center)
		return &ledger.ClearingTell{Center: tell}, err
	}
	return c.rounds().Answer(ctx, from, ask)
}
