//go:build integration

package command_test

import (
	"encoding/base64"
	"encoding/hex"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	gateway "gongji/gateway/command"
	"gongji/testnet/topology"
)

// checkPlatforms runs `gateway platforms check` against a real node. It shares the federation of TestSandbox.
func checkPlatforms(t *testing.T, node topology.Node) {
	for _, c := range []struct {
		id, register, flags string
		clock               time.Duration
		status              int
		want                string
	}{
		{id: "hospital", register: "--role payments", want: "may pay, refund, read payments; may not create grants"},
		{id: "app", register: "--role grants", want: "may create grants, read grants, read statements; may not pay"},
		{id: "reader", register: "--role read", want: "may not pay, refund, create grants\n"},
		{id: "counter", register: "--role statements", want: "not available for this key's roles"},
		{id: "slow", register: "--role all --rate 5", want: "this region: 310000"},
		{id: "drifting", register: "--role all", clock: 2 * time.Minute, want: "your clock is ahead"},
		{id: "zone", register: "--role all", clock: -8 * time.Hour, status: 1, want: "request was accepted"},
		{id: "foreign", register: "--role all --region 110000", status: 1, want: "is in region: 310000"},
		{id: "unknown", status: 1, want: "with the key ID: unknown"},
		{id: "other", flags: "--key-id hospital", status: 1, want: "with the key ID: hospital"},
		{id: "port", flags: "--url " + node.AdminURL(), status: 1, want: "port of the admin API"},
		{id: "half", flags: "--tls-cert own.crt", status: 2},
	} {
		key, err := emm.New().Generate()
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), c.id+".key")
		err = topology.WriteFile(file, hex.AppendEncode(nil, key.Bytes()))
		var out strings.Builder
		p := gateway.Program{Stdout: &out, Stderr: &out, Now: func() time.Time { return time.Now().Add(c.clock) }}
		if err == nil && c.register != "" {
			err = p.Run(t.Context(), strings.Fields("platforms register "+c.id+" --new --platform "+c.id+
				" --admin "+node.AdminURL()+" --public "+base64.StdEncoding.EncodeToString(key.Public())+" "+c.register))
		}
		if err != nil {
			t.Fatal(err, &out)
		}
		err = p.Run(t.Context(), append(strings.Fields("platforms check --url "+node.APIURL()+" "+c.flags),
			"--key", file, "--convert", file+".pem"))
		if gateway.Status(err) != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: %v, want status %d and %q in\n%s", c.id, err, c.status, c.want, &out)
		}
	}
}
