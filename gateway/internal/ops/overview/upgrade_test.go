package overview_test

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/overview"
)

// TestUpgradeListsWhatIsDue: keys count whether they are stored or only configured, and the state has priority.
func TestUpgradeListsWhatIsDue(t *testing.T) {
	t.Parallel()
	const region = "110000"
	key := func(id, platform string, roles ...string) config.Platform {
		return config.Platform{
			KeyID: id, Platform: platform, Public: base64.StdEncoding.EncodeToString([]byte(id)), Roles: roles,
			Institutions: []string{access.AllInstitutions},
		}
	}
	revoked, unlimited := key("new", "app", "all"), key("new", "shop", "payments")
	revoked.Revoked, unlimited.Institutions = true, nil
	for name, c := range map[string]struct {
		keys  []config.Platform
		isOld bool
		want  string
	}{
		"both roles":          {keys: []config.Platform{key("new", "app", "payments", "grants")}, want: "platforms new"},
		"no institutions":     {keys: []config.Platform{unlimited}, want: "platforms new"},
		"beside a stored key": {keys: []config.Platform{key("new", "hospital", "grants")}, want: "platforms new"},
		"two new keys": {
			keys: []config.Platform{key("first", "app", "payments"), key("second", "app", "grants")},
			want: "platforms second",
		},
		"narrow":             {keys: []config.Platform{key("new", "app", "grants")}},
		"revoked":            {keys: []config.Platform{revoked}},
		"narrowed since":     {keys: []config.Platform{key("stored", "hospital", "all")}},
		"unfinished upgrade": {isOld: true, want: "upgrade "},
	} {
		in := ledger.InForce{Self: region, Format: ledger.FormatServed, Platforms: map[string]*access.PlatformKey{
			"stored": {
				ID: "stored", Platform: "hospital", Region: region, Public: []byte("stored"), Roles: []string{"payments"},
				Institutions: []string{"H11000000001"},
			},
		}}
		if c.isOld {
			in.Format--
		}
		var got []string
		for _, f := range overview.JudgeUpgrade(in, config.Config{Region: region, Platforms: c.keys}, time.Now()) {
			if f.Failed {
				got = append(got, f.Step+" "+f.Seen)
			}
		}
		if strings.Join(got, ", ") != c.want || len(in.Platforms) != 1 {
			t.Errorf("%s: got %q and %d stored keys, want %q", name, got, len(in.Platforms), c.want)
		}
	}
}
