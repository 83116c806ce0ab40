package regiontest

import (
	"context"
	"sync/atomic"
	"time"

	"gongji/adapters"
)

// SlowCore delays the calls that a payment makes to a core system.
type SlowCore struct {
	adapters.Core

	// Delay is the time of each call, in nanoseconds. It may be changed at any time.
	Delay atomic.Int64
}

func (c *SlowCore) wait(ctx context.Context) error {
	select {
	case <-time.After(time.Duration(c.Delay.Load())):
		return nil
	case <-ctx.Done():
		return adapters.ErrUnavailable
	}
}

// Person looks up a person after the delay.
func (c *SlowCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if err := c.wait(ctx); err != nil {
		return adapters.Account{}, err
	}
	return c.Core.Person(ctx, p)
}

// Hold places a hold after the delay.
func (c *SlowCore) Hold(ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	if err := c.wait(ctx); err != nil {
		return 0, err
	}
	return c.Core.Hold(ctx, call, p, amount, floor)
}

// Capture captures a hold after the delay.
func (c *SlowCore) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if err := c.wait(ctx); err != nil {
		return err
	}
	return c.Core.Capture(ctx, call, hold, amount)
}

// Capabilities are those of the core system, without the optional interfaces that this type hides.
func (c *SlowCore) Capabilities() adapters.Capabilities {
	return adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true}
}
