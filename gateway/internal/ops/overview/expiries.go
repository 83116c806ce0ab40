package overview

// This file finds what expires in a region's state, besides the keys and certificates that package trust lists.

import (
	"cmp"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/trust"
)

// stateExpiriesMax limits ListExpiries, because each item is a series of the metrics.
const stateExpiriesMax = 64

// ListExpiries returns the first of the pairs and platform keys that will end, and the start of a gap between the
// region's own keys. What has ended on its planned day is not a fault, and is omitted.
func ListExpiries(in ledger.InForce, now time.Time) []trust.Expiry {
	all := slices.Concat(listPairEnds(in, now), listPlatformEnds(in), listKeyGaps(in, now))
	all = slices.DeleteFunc(all, func(e trust.Expiry) bool { return !e.At.After(now) })
	slices.SortFunc(all, func(a, b trust.Expiry) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Name, b.Name)) })
	return all[:min(len(all), stateExpiriesMax)]
}

func listPairEnds(in ledger.InForce, now time.Time) []trust.Expiry {
	var out []trust.Expiry
	if rules, err := in.Rules.At(date.Of(now)); err == nil {
		for _, p := range rules.Pairs {
			if p.Until != 0 {
				out = append(out, trust.Expiry{Kind: trust.KindRulesPair, Name: p.Region, At: p.Until.Start().Add(day)})
			}
		}
	}
	if in.Directory == nil {
		return out
	}
	for _, p := range in.Directory.Data().Pairs {
		if p.Until == "" || p.A != in.Self && p.B != in.Self {
			continue
		}
		if last, err := date.Parse(p.Until); err == nil {
			out = append(out, trust.Expiry{Kind: trust.KindPair, Name: string(p.A + " – " + p.B), At: last.Start().Add(day)})
		}
	}
	return out
}

// listPlatformEnds omits a key that another key of the platform replaces in time, with all its roles.
func listPlatformEnds(in ledger.InForce) []trust.Expiry {
	var out []trust.Expiry
	for _, k := range in.Platforms {
		if k.Until.IsZero() || !k.Revoked.IsZero() || isReplaced(k, in.Platforms) {
			continue
		}
		out = append(out, trust.Expiry{Kind: trust.KindPlatformKey, Name: k.ID, At: k.Until})
	}
	return out
}

func isReplaced(k *access.PlatformKey, all map[string]*access.PlatformKey) bool {
	for _, next := range all {
		if next.Platform == k.Platform && next.IsUsable(k.Until) &&
			!slices.ContainsFunc(k.Roles, func(role string) bool { return !slices.Contains(next.Roles, role) }) {
			return true
		}
	}
	return false
}

// listKeyGaps returns the keys that expire before their successor is valid. Package trust lists only the successor.
func listKeyGaps(in ledger.InForce, now time.Time) []trust.Expiry {
	if in.Directory == nil {
		return nil
	}
	var out []trust.Expiry
	self, _ := in.Directory.Member(in.Self)
	for _, k := range self.Keys {
		isLater := func(o federation.Key) bool { return o.Use == k.Use && !o.Revoked && o.NotAfter.After(k.NotAfter) }
		if !k.Revoked && k.NotAfter.After(now) && slices.ContainsFunc(self.Keys, isLater) &&
			in.FindEndedKey(k.NotAfter, k.Use) != "" {
			out = append(out, trust.Expiry{Kind: trust.KindKey, Region: in.Self, Name: k.ID, Use: k.Use, At: k.NotAfter})
		}
	}
	return out
}
