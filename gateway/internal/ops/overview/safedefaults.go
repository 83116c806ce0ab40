package overview

// This file finds the platforms' keys that are too wide. A testnet has no operators, and may have such keys.

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/lists"
)

const keysShown = 10

// CheckRegistration rejects a registration that would leave a key too wide. The other keys of its owner count only if
// the key gains a right, so that officers can narrow wide keys one by one.
func CheckRegistration(in ledger.InForce, c *access.RegisterPlatform, now time.Time) error {
	old := in.Platforms[c.Platform.ID]
	k := c.Inherit(old)
	gains := old == nil || !isKeyInUse(in, old, now) ||
		api.MayPay(k.Roles) && !api.MayPay(old.Roles) || api.MayBind(k.Roles) && !api.MayBind(old.Roles)
	var others []string
	for _, other := range in.Platforms {
		if gains && other != old && isKeyInUse(in, other, now) && haveOneOwner(&k, other) {
			others = append(others, other.Roles...)
		}
	}
	return api.CheckKeyReach(k.Roles, others, k.Institutions)
}

// JudgeWideKeys fails for the stored keys that could not be registered today. They continue to work.
func JudgeWideKeys(in ledger.InForce, now time.Time) []admin.Finding {
	var out []admin.Finding
	fail := func(ids []string, what, fix admin.Words) {
		if len(ids) > keysShown {
			ids = append(ids[:keysShown], "…")
		}
		if len(ids) > 0 {
			out = append(out,
				admin.Finding{Step: "platforms", Failed: true, What: what, Seen: strings.Join(ids, ", "), Fix: fix})
		}
	}
	binding, unlimited := listWideKeys(in, now)
	fail(binding, say("a platform can both create grants and pay", "有平台既能创建授权又能支付"),
		say("Leave that platform's keys either payments or grants. See docs/operations/operators.md.",
			"请只为该平台的各密钥保留 payments 或 grants 之一，见 docs/operations/operators.md。"))
	fail(unlimited, say("a platform's key can pay in any institution's name", "有平台密钥可以任何机构的名义支付"),
		say("Register the key again with --institution. See docs/operations/operators.md.",
			"请加 --institution 重新登记该密钥，见 docs/operations/operators.md。"))
	return out
}

// listWideKeys returns the keys that can pay although their owner can also bind, and those that can pay but have no
// list of institutions.
func listWideKeys(in ledger.InForce, now time.Time) ([]string, []string) {
	var binders []*access.PlatformKey
	for _, k := range in.Platforms {
		if isKeyInUse(in, k, now) && api.MayBind(k.Roles) {
			binders = append(binders, k)
		}
	}
	var binding, unlimited []string
	for _, id := range lists.Keys(in.Platforms) {
		k := in.Platforms[id]
		if !isKeyInUse(in, k, now) || !api.MayPay(k.Roles) {
			continue
		}
		if slices.ContainsFunc(binders, func(b *access.PlatformKey) bool { return haveOneOwner(k, b) }) {
			binding = append(binding, id)
		}
		if len(k.Institutions) == 0 {
			unlimited = append(unlimited, id)
		}
	}
	return binding, unlimited
}

// haveOneOwner also recognizes one key that is registered under two platforms' names.
func haveOneOwner(a, b *access.PlatformKey) bool {
	return a.Platform == b.Platform || bytes.Equal(a.Public, b.Public)
}

// isKeyInUse reports whether this region accepts a key now or later.
func isKeyInUse(in ledger.InForce, k *access.PlatformKey, now time.Time) bool {
	return k.Region == string(in.Self) && k.Revoked.IsZero() && (k.Until.IsZero() || now.Before(k.Until))
}
