package admin

// This file sets what a platform's key may do, and for which platforms besides its own.

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/lists"
)

// Bounds of the platforms that a key works for.
const (
	worksForMax = 64
	nameMax     = 64 // bytes of a platform's name
)

// setRights sets the roles of a key and the platforms that it works for. If worksFor is empty, it works for its own
// platform alone.
func (s *Server) setRights(k *access.PlatformKey, roles, worksFor []string) error {
	if k.Roles = roles; len(k.OwnRoles()) != len(roles) {
		return fmt.Errorf("roles: %q contains an unknown role", roles)
	}
	made, err := s.Platform(k)
	if err != nil {
		return err
	}
	if s.Ledger.InForce().Platforms[k.ID] == nil && (k.Platform == client.ForAll || k.Platform == client.ForOwn) {
		return fmt.Errorf("platform: %q is a reserved word in \"for\": choose another name", k.Platform)
	}
	names, err := parseWorksFor(worksFor)
	if err != nil {
		return err
	}
	if len(names) > 0 || made.ReachesAll() {
		k.SetWorksFor(names)
	}
	return nil
}

// parseWorksFor reads the platforms that a key is to work for: "all", "own", or names.
func parseWorksFor(words []string) ([]string, error) {
	if len(words) > worksForMax {
		return nil, fmt.Errorf("for: must list at most %d platforms (use \"all\" for every platform)", worksForMax)
	}
	for _, w := range words {
		if (w == client.ForAll || w == client.ForOwn) && len(words) > 1 {
			return nil, fmt.Errorf("for: %q cannot be combined with other values", w)
		}
		if w == "" || len(w) > nameMax || !utf8.ValidString(w) {
			return nil, fmt.Errorf("for: %q is not a valid platform name", w)
		}
	}
	switch {
	case slices.Equal(words, []string{client.ForOwn}):
		return nil, nil
	case slices.Equal(words, []string{client.ForAll}):
		return []string{access.WorksForAll}, nil
	}
	return lists.Distinct(words), nil
}

// worksFor returns the platforms that a key works for. The flag is set for keys that were registered before this could
// be chosen: there the roles decide.
func (s *Server) worksFor(k *access.PlatformKey) ([]string, bool) {
	if names, said := k.WorksFor(); said && len(names) > 0 {
		return names, false
	} else if said {
		return []string{client.ForOwn}, false
	}
	p := api.Platform{Platform: k.Platform}
	for _, r := range k.Roles {
		p.Roles = append(p.Roles, api.Role(r))
	}
	if p.ReachesAll() {
		return []string{client.ForAll}, true
	}
	return []string{client.ForOwn}, false
}
