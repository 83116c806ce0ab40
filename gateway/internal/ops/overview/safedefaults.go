package overview

// This file names the stricter choices that a region has not made. Each is only a warning.

import (
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/lists"
)

const keysShown = 10

// AdviseSafeDefaults is silent in a testnet, which has no operators. Only the leader judges the keys.
func AdviseSafeDefaults(in ledger.InForce, c config.Operators, leads bool, now time.Time) []admin.Finding {
	if c.None || !leads {
		return nil
	}
	var out []admin.Finding
	warn := func(ids []string, what, fix admin.Words) {
		if len(ids) > keysShown {
			ids = append(ids[:keysShown], "…")
		}
		if len(ids) > 0 {
			out = append(out, admin.Finding{Step: "platforms", What: what, Seen: strings.Join(ids, ", "), Fix: fix})
		}
	}
	binding, unlimited := listWideKeys(in, now)
	warn(binding, say("a platform can both create grants and pay", "有平台既能创建授权又能支付"),
		say("Leave that platform's keys either payments or grants. See docs/operations/operators.md.",
			"请只为该平台的各密钥保留 payments 或 grants 之一，见 docs/operations/operators.md。"))
	warn(unlimited, say("a platform's key can pay in any institution's name", "有平台密钥可以任何机构的名义支付"),
		say("Register the key again with --institution. See docs/operations/operators.md.",
			"请加 --institution 重新登记该密钥，见 docs/operations/operators.md。"))
	return out
}

// listWideKeys returns the keys that can pay although their platform can also bind, and those that can pay but have no
// list of institutions.
func listWideKeys(in ledger.InForce, now time.Time) ([]string, []string) {
	binds := map[string]bool{} // by platform
	for _, k := range in.Platforms {
		binds[k.Platform] = binds[k.Platform] || isKeyInUse(in, k, now) && api.MayBind(k.Roles)
	}
	var binding, unlimited []string
	for _, id := range lists.Keys(in.Platforms) {
		k := in.Platforms[id]
		if !isKeyInUse(in, k, now) || !api.MayPay(k.Roles) {
			continue
		}
		if binds[k.Platform] {
			binding = append(binding, id)
		}
		if len(k.Institutions) == 0 {
			unlimited = append(unlimited, id)
		}
	}
	return binding, unlimited
}

// isKeyInUse reports whether this region accepts a key now or later.
func isKeyInUse(in ledger.InForce, k *access.PlatformKey, now time.Time) bool {
	return k.Region == string(in.Self) && k.Revoked.IsZero() && (k.Until.IsZero() || now.Before(k.Until))
}
