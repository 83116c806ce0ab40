package rest

// This file asks the core system what it can do, and compares the answer with the configuration, which the gateway
// relies on.

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"gongji/adapters"
	"gongji/internal/bilingual"
)

// contractVersion is that of openapi.yaml; a change that old core systems cannot follow makes it 2.
const contractVersion = 1

// Capabilities asks the core system what it can do. Errors are those of adapters.Core.
func (c *Client) Capabilities(ctx context.Context) (adapters.Capabilities, error) {
	var can adapters.Capabilities
	var a capabilitiesBody
	err := c.callContract(ctx, "capabilities", question{}, &a, func() error {
		if a.Contract != contractVersion {
			return contractError("contract must be %d", contractVersion)
		}
		if a.NativeHolds == nil || a.RemembersRefusals == nil || a.ReleaseIsFinal == nil {
			return contractError("native_holds, remembers_refusals and release_is_final are required")
		}
		can = adapters.Capabilities{
			NativeHolds: *a.NativeHolds, RemembersRefusals: *a.RemembersRefusals, ReleaseIsFinal: *a.ReleaseIsFinal,
			Premiums: a.Premiums,
		}
		return nil
	})
	return can, err
}

// promises are what a gateway was told that its core system can do. The core system has to say so too.
type promises struct {
	wanted    adapters.Capabilities
	confirmed atomic.Bool
}

// confirmOnce asks the core system until it has confirmed once. Its errors are ErrUnavailable, since the call that
// waits for it has not left.
func (p *promises) confirmOnce(ctx context.Context, c *Client) error {
	if p.confirmed.Load() {
		return nil
	}
	actual, err := c.Capabilities(ctx)
	if err != nil {
		//nolint:errorlint // ErrUnknown is not true of the caller's call
		return fmt.Errorf("%w: %v", adapters.ErrUnavailable, err)
	}
	var missing []string
	for _, promise := range []struct {
		name   string
		broken bool
	}{
		{"native_holds", p.wanted.NativeHolds != actual.NativeHolds},
		{"remembers_refusals", p.wanted.RemembersRefusals && !actual.RemembersRefusals},
		{"release_is_final", p.wanted.ReleaseIsFinal && !actual.ReleaseIsFinal},
		{"premiums", p.wanted.Premiums && !actual.Premiums},
	} {
		if promise.broken {
			missing = append(missing, promise.name)
		}
	}
	if len(missing) > 0 {
		return bilingual.Errorf("%w: the core system does not declare the capabilities that are set in adapter.rest: "+
			"correct %s in the configuration", "核心系统的能力声明与 adapter.rest 配置不符，请更正上述各项",
			adapters.ErrUnavailable, strings.Join(missing, ", "))
	}
	p.confirmed.Store(true)
	return nil
}
