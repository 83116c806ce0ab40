package root

// This file takes back keys that are not valid yet.

import (
	"slices"

	"gongji/federation"
)

// WithdrawKey takes back a key of a member. It revokes a published key, and removes any other from the draft. older has
// the member's keys from before that key was listed. Those that it was to replace get their validity back.
func WithdrawKey(m *federation.Member, key federation.Key, published bool, older []federation.Key) {
	m.Keys = slices.DeleteFunc(slices.Clone(m.Keys), func(k federation.Key) bool { return k.ID == key.ID })
	if published {
		key.Revoked, key.Certificate = true, []byte{}
		m.Keys = append(m.Keys, key)
		sortKeys(m)
	}
	for i, k := range m.Keys {
		at := slices.IndexFunc(older, func(o federation.Key) bool { return o.ID == k.ID })
		isReplaced := slices.ContainsFunc(m.Keys, func(o federation.Key) bool {
			return o.Use == k.Use && !o.Revoked && o.NotBefore.After(k.NotBefore) && !hasKey(older, o.ID)
		})
		if at >= 0 && k.Use == key.Use && !k.Revoked && !isReplaced && older[at].NotAfter.After(k.NotAfter) {
			m.Keys[i].NotAfter = older[at].NotAfter
		}
	}
}
