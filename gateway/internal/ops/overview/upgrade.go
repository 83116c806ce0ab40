package overview

// This file judges the state of a region whose nodes still run the previous release.

import (
	"cmp"
	"encoding/base64"
	"maps"
	"slices"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// TooFewOperators is the text by which gateway check recognizes that finding, also from a node of the previous release.
const TooFewOperators = "fewer than two operators are active"

// JudgeUpgrade returns the failures that a node of this release would report with this state and configuration.
func JudgeUpgrade(in ledger.InForce, c config.Config, now time.Time) []admin.Finding {
	out := JudgePremiumYears(in.Rules, now)
	if in.Format < ledger.FormatServed {
		out = append(out, admin.Finding{
			Step: "upgrade", Failed: true,
			What: say("the effects version is below 16, so an upgraded node would serve nothing",
				"效果版本低于 16，升级后的节点将无法提供服务"),
			Fix: say("Finish the upgrade to 0.6.0 on every node first, and remove upgrade.hold.",
				"请先在所有节点上完成到 0.6.0 的升级，并删除 upgrade.hold。"),
		})
	}
	if c.Operators.None {
		return out
	}
	return slices.Concat(out, JudgeWideKeys(in, now), judgeConfiguredKeys(in, c, now))
}

// judgeConfiguredKeys tries the keys that the state lacks in the order in which a node imports them.
func judgeConfiguredKeys(in ledger.InForce, c config.Config, now time.Time) []admin.Finding {
	known := map[string]*access.PlatformKey{}
	maps.Copy(known, in.Platforms)
	in.Platforms = known
	var out []admin.Finding
	for _, p := range c.Platforms {
		if p.Revoked || known[p.KeyID] != nil {
			continue
		}
		public, _ := base64.StdEncoding.DecodeString(p.Public) // The configuration is valid.
		k := access.PlatformKey{
			ID: p.KeyID, Platform: p.Platform, Region: in.ResolveRegion(cmp.Or(p.Region, c.Region)), Public: public,
			Roles: p.Granted(), Institutions: p.Institutions,
		}
		err := CheckRegistration(in, &access.RegisterPlatform{Platform: k}, now)
		if err == nil {
			known[k.ID] = &k
			continue
		}
		why := bilingual.Describe(err)
		out = append(out, admin.Finding{
			Step: "platforms", Failed: true, Seen: k.ID, Fix: say(why.EN, why.ZH),
			What: say("a key in the configuration is too wide, so it will not be imported", "配置中的密钥权限过宽，不会被导入"),
		})
	}
	return out
}
