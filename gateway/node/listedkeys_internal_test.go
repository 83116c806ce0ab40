package node

import (
	"context"
	"testing"

	wire "gongji/gateway/client/admin"
)

// TestOnlyTheMemberItselfConfirmsKeys: an error, a failed call and another node at the address confirm no key.
func TestOnlyTheMemberItselfConfirmsKeys(t *testing.T) {
	t.Parallel()
	const keys = `","state":"listed","keys":[{"id":"k","public":"AQ=="}]}`
	for name, c := range map[string]struct {
		answer string
		err    error
		want   string
	}{
		"this release": {`{"node":"a` + keys, nil, wire.KeysListed},
		"another node": {`{"node":"b` + keys, nil, wire.KeysUnavailable},
		"no response":  {"", context.DeadlineExceeded, wire.KeysUnavailable},
		"an error":     {`{"error":"members: unknown request"}`, nil, wire.KeysUnavailable},
	} {
		got := readKeysAnswer("a", []byte(c.answer), c.err)
		if got.Node != "a" || got.State != c.want || got.Has("k", []byte{1}) != (c.want == wire.KeysListed) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
