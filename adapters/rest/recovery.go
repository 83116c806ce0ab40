package rest

// This file has the optional calls for recovery. A core system announces them in its capabilities.

import (
	"context"
	"time"

	"gongji/adapters"
)

var (
	_ adapters.HoldLister = (*Core)(nil)
	_ adapters.Fence      = (*Core)(nil)
)

// The paths of the optional calls.
const (
	callOpenHolds       = "holds/open"
	callFindGeneration  = "generation/find"
	callRaiseGeneration = "generation/raise"
)

// callOptional makes a call if the core system announces it. Until then it asks for the capabilities each time, so a
// core system can add a call while the gateway runs.
func (c *Core) callOptional(ctx context.Context, path string, q question, out any, check func() error) error {
	if !c.offers.Load().has(path) {
		var offers optionalCalls
		if err := c.client.callContract(ctx, "capabilities", question{}, &offers, func() error { return nil }); err != nil {
			return err
		}
		c.offers.Store(&offers)
		if !offers.has(path) {
			return adapters.ErrUnsupported
		}
	}
	return c.client.callContract(ctx, path, q, out, check)
}

// optionalCalls is the part of the capabilities that announces optional calls.
type optionalCalls struct {
	OpenHolds   bool `json:"open_holds"`
	Generations bool `json:"generations"`
}

func (o *optionalCalls) has(path string) bool {
	return o != nil && (path == callOpenHolds && o.OpenHolds || path != callOpenHolds && o.Generations)
}

// OpenHolds returns a page of the open holds.
func (c *Core) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	var page []adapters.OpenHold
	var a struct {
		Holds []struct {
			Ref  string    `json:"ref"`
			Held yuan      `json:"held"`
			Time time.Time `json:"time"`
		} `json:"holds"`
		Next *string `json:"next"`
	}
	err := c.callOptional(ctx, callOpenHolds, question{Cursor: cursor}, &a, func() error {
		if a.Holds == nil || len(a.Holds) > adapters.EntriesMax || a.Next == nil {
			return contractError("holds must be a list of at most %d items, and next is required", adapters.EntriesMax)
		}
		page = make([]adapters.OpenHold, len(a.Holds))
		for i, h := range a.Holds {
			if !adapters.ValidRef(h.Ref) || h.Held < 1 || h.Time.IsZero() {
				return contractError("hold %d lacks ref, held or time", i+1)
			}
			page[i] = adapters.OpenHold{Ref: h.Ref, Held: int64(h.Held), At: h.Time.UTC()}
		}
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	return page, *a.Next, nil
}

// Generation returns the highest generation that the core system has recorded.
func (c *Core) Generation(ctx context.Context) (adapters.Generation, error) {
	var g adapters.Generation
	var a struct {
		History *string `json:"history"`
		Number  *uint64 `json:"number"`
	}
	err := c.callOptional(ctx, callFindGeneration, question{}, &a, func() error {
		if a.History == nil || a.Number == nil {
			return contractError("history and number are required")
		}
		found := adapters.Generation{History: *a.History, Number: *a.Number}
		if !found.Valid() && found != (adapters.Generation{}) {
			return contractError("history and number must be returned as they were recorded")
		}
		g = found
		return nil
	})
	return g, err
}

// RaiseGeneration records a generation in the core system.
func (c *Core) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	if !g.Valid() {
		return invalidRefusal()
	}
	return c.callOptional(ctx, callRaiseGeneration, question{History: g.History, Number: &g.Number}, nil, nil)
}
