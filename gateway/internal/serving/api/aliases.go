package api

// This file lets a request be retried with an alias of a region in place of its code, or the other way around.

import (
	"strings"

	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// resolvedDigest returns the digest that a request would have with the members' own codes, or nil if it contains no
// alias. It replaces the aliases in the body.
//
// The request's own digest is always that of the body as it was sent. So an identical retry is recognized however the
// directory has changed since.
func (c *call) resolvedDigest(body *node) *ledger.ResolvedDigest {
	if !c.replaceAliases(body) {
		return nil
	}
	return &ledger.ResolvedDigest{Digest: requestDigest(c.Hasher, c.r.Method, c.r.URL.Path, body)}
}

// replaceAliases reports whether it has replaced the value of any field named region.
func (s *Server) replaceAliases(n *node) bool {
	replaced := false
	for i := range n.items {
		item := &n.items[i]
		if n.kind != kindObject || n.keys[i] != "region" || item.kind != kindString {
			replaced = s.replaceAliases(item) || replaced
			continue
		}
		sent := strings.TrimSpace(item.text)
		if member, err := s.Service.ResolveRegion(sent, ""); err == nil && member != sent && person.ValidRegion(sent) {
			item.text, replaced = member, true
		}
	}
	return replaced
}
