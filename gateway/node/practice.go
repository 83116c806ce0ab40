package node

// This file isolates a practice restore. Its node has the real configuration and keys, so it gets a bus and a core
// system that lead nowhere.

import (
	"context"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/leader"
	"gongji/internal/bilingual"
)

func (n *Node) isolate() {
	n.deps.Bus = offlineBus{}
	if n.deps.Core != nil || n.cfg.Adapter.Kind != config.AdapterEmbedded {
		n.deps.Core = offlineCore{}
	}
}

// offlineBus discards what is published, and has nothing to fetch.
type offlineBus struct{}

func (offlineBus) Publish(context.Context, federation.Lane, []byte) error { return nil }

func (offlineBus) Fetch(ctx context.Context, _ federation.Lane, offset int64) ([]federation.Record, int64, error) {
	leader.Pause(ctx, time.Second)
	return nil, offset, ctx.Err()
}

func (offlineBus) Ready(context.Context, []federation.Lane) error { return nil }

func (offlineBus) Close() error { return nil }

var errOffline = bilingual.Errorf("%w: a practice restore does not contact the core system", "恢复演练不连接核心系统",
	adapters.ErrUnavailable)

// offlineCore is always unavailable.
type offlineCore struct{}

func (offlineCore) Capabilities() adapters.Capabilities {
	return adapters.Capabilities{RemembersRefusals: true, ReleaseIsFinal: true}
}

func (offlineCore) Person(context.Context, adapters.Person) (adapters.Account, error) {
	return adapters.Account{}, errOffline
}

func (offlineCore) Hold(context.Context, adapters.Call, adapters.Person, int64, int64) (int64, error) {
	return 0, errOffline
}

func (offlineCore) Capture(context.Context, adapters.Call, string, int64) error { return errOffline }

func (offlineCore) Release(context.Context, adapters.Call, string) error { return errOffline }

func (offlineCore) Refund(context.Context, adapters.Call, string, int64) error { return errOffline }

func (offlineCore) Void(context.Context, adapters.Call, string) error { return errOffline }

func (offlineCore) Status(context.Context, string) (adapters.Hold, error) {
	return adapters.Hold{}, errOffline
}

func (offlineCore) Entries(context.Context, time.Time, string) ([]adapters.Movement, string, error) {
	return nil, "", errOffline
}
