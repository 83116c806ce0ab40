package admin

// This file resolves the aliases of regions in the operators' requests.

import (
	"net/http"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
)

// resolveRegion returns the member's code for an alias, and any other text unchanged. The code of a former peer stays
// as it is even if it has become an alias, because operators still have to settle the business with that peer.
func (s *Server) resolveRegion(codeOrAlias string) string {
	member := s.Ledger.InForce().ResolveRegion(codeOrAlias)
	if member == codeOrAlias {
		return member
	}
	peers, err := s.Exchange.Reconciler().ListAllPeers()
	if err != nil || slices.Contains(peers, federation.Region(codeOrAlias)) {
		return codeOrAlias
	}
	return member
}

// resolvePath replaces an alias in the path values that name a region.
func (s *Server) resolvePath(q *http.Request) {
	for _, name := range []string{"peer", "region"} {
		if sent := q.PathValue(name); sent != "" {
			q.SetPathValue(name, s.resolveRegion(sent))
		}
	}
}

// resolveRules replaces the aliases in a rules document, so that the stored version names members.
func (s *Server) resolveRules(sent *policy.Rules) (policy.Rules, error) {
	rules := sent.Normalize() // a copy
	rules.Region = s.resolveRegion(rules.Region)
	for i := range rules.Pairs {
		rules.Pairs[i].Region = s.resolveRegion(rules.Pairs[i].Region)
	}
	if rules = rules.Normalize(); rules.Validate() != nil {
		return rules, refuseFields(admin.FieldProblem{
			Field:    "pairs",
			Reason:   "an alias refers to a region that is already listed or is in this province: list each member once",
			ReasonZH: "别名所指的统筹区已列出或位于本省：每个成员只列一次",
		})
	}
	return rules, nil
}
