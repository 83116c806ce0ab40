package regiontest

// This file records the calls to a core system.

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"gongji/adapters"
)

// Recorder remembers the changing calls that reach a core, and lets a test answer in the core's place.
type Recorder struct {
	adapters.Core

	ForgetsRefusals atomic.Bool // removes RemembersRefusals from the capabilities

	mu     sync.Mutex
	calls  []string // kind, reference
	answer func(kind, ref string) error
}

func (r *Recorder) recordCall(kind, ref string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = append(r.calls, kind+" "+ref)
	if r.answer == nil {
		return nil
	}
	return r.answer(kind, ref)
}

// Capabilities returns those of the core, as far as the test has not removed any.
func (r *Recorder) Capabilities() adapters.Capabilities {
	c := r.Core.Capabilities()
	c.RemembersRefusals = c.RemembersRefusals && !r.ForgetsRefusals.Load()
	return c
}

// AnswerWith lets by see each later call first. If it returns an error, the call does not reach the core.
func (r *Recorder) AnswerWith(by func(kind, ref string) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answer = by
}

// Hold records the call, and passes it on.
func (r *Recorder) Hold(ctx context.Context, c adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	if err := r.recordCall("hold", c.Ref); err != nil {
		return 0, err
	}
	return r.Core.Hold(ctx, c, p, amount, floor)
}

// Capture records the call, and passes it on.
func (r *Recorder) Capture(ctx context.Context, c adapters.Call, hold string, amount int64) error {
	if err := r.recordCall("capture", c.Ref); err != nil {
		return err
	}
	return r.Core.Capture(ctx, c, hold, amount)
}

// Release records the call, and passes it on.
func (r *Recorder) Release(ctx context.Context, c adapters.Call, hold string) error {
	if err := r.recordCall("release", c.Ref); err != nil {
		return err
	}
	return r.Core.Release(ctx, c, hold)
}

// CallsOf is what was called, each kind with its reference, without the id of the hold.
func (r *Recorder) CallsOf(hold string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]string, 0, len(r.calls))
	for _, c := range r.calls {
		if kind, ref, _ := strings.Cut(c, " "); strings.HasPrefix(ref, hold) {
			out = append(out, kind+strings.TrimPrefix(ref, hold))
		}
	}
	return out
}

// Refund records the call, and passes it on.
func (r *Recorder) Refund(ctx context.Context, c adapters.Call, hold string, amount int64) error {
	if err := r.recordCall("refund", c.Ref); err != nil {
		return err
	}
	return r.Core.Refund(ctx, c, hold, amount)
}

// Void records the call, and passes it on.
func (r *Recorder) Void(ctx context.Context, c adapters.Call, ref string) error {
	if err := r.recordCall("void", c.Ref); err != nil {
		return err
	}
	return r.Core.Void(ctx, c, ref)
}
