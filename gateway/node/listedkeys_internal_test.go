package node

import (
	"context"
	"testing"

	"gongji/consensus"
	wire "gongji/gateway/client/admin"
)

// TestOnlyTheMemberItselfConfirmsKeys: an older release, a failed call and another node at the address confirm no key.
func TestOnlyTheMemberItselfConfirmsKeys(t *testing.T) {
	t.Parallel()
	const keys = `","state":"listed","keys":[{"id":"k","public":"AQ=="}]}`
	for name, c := range map[string]struct {
		answer string
		err    error
		want   string
	}{
		"this release":  {`{"node":"a` + keys, nil, wire.KeysListed},
		"another node":  {`{"node":"b` + keys, nil, wire.KeysUnavailable},
		"no response":   {"", context.DeadlineExceeded, wire.KeysUnavailable},
		"release 0.2.0": {`{"error":"members: unknown request"}`, nil, wire.KeysOlder},
		"release 0.1.0": {"", consensus.ErrOlderMember, wire.KeysOlder},
	} {
		got := readKeysAnswer("a", []byte(c.answer), c.err)
		if got.Node != "a" || got.State != c.want || got.Has("k", []byte{1}) != (c.want == wire.KeysListed) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
