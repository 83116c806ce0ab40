package access

import (
	"slices"
	"strings"
)

// This file says for which platforms a key may work besides its own. They are stored among the key's roles, as words
// that begin with worksForPrefix, so that the record has the same form as those that earlier releases stored.
const worksForPrefix = "for:"

// WorksForAll stands for every platform.
const WorksForAll = "all"

// OwnRoles are the key's roles without the words that say for whom it works.
func (k *PlatformKey) OwnRoles() []string {
	return slices.DeleteFunc(slices.Clone(k.Roles), func(r string) bool { return strings.HasPrefix(r, worksForPrefix) })
}

// WorksFor are the platforms that the key works for besides its own, or WorksForAll. It also reports whether this was
// ever set: for an older key it follows from its roles.
func (k *PlatformKey) WorksFor() ([]string, bool) {
	var platforms []string
	said := false
	for _, r := range k.Roles {
		name, is := strings.CutPrefix(r, worksForPrefix)
		if said = said || is; name != "" && is {
			platforms = append(platforms, name)
		}
	}
	return platforms, said
}

// SetWorksFor sets for whom the key works: without platforms only for its own.
func (k *PlatformKey) SetWorksFor(platforms []string) {
	k.Roles = k.OwnRoles()
	if len(platforms) == 0 {
		k.Roles = append(k.Roles, worksForPrefix)
	}
	for _, p := range platforms {
		k.Roles = append(k.Roles, worksForPrefix+p)
	}
}
