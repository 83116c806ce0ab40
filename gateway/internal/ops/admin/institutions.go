package admin

// This file has the operators' calls that read the table of designated institutions.

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/institutionfile"
	"gongji/gateway/internal/fsm/ledger"
)

const institutionsPageMax = 5000

// rulesToday returns empty rules if none are in force.
func (s *Server) rulesToday() *policy.Rules {
	rules, err := s.Ledger.InForce().Rules.At(date.Of(s.Now()))
	if err != nil {
		return &policy.Rules{}
	}
	return rules
}

func (s *Server) listInstitutions(_ http.ResponseWriter, q *http.Request) (any, error) {
	query := q.URL.Query()
	limit, err := strconv.Atoi(cmp.Or(query.Get("limit"), "100"))
	if err != nil || limit < 1 || limit > institutionsPageMax {
		return nil, refuseInvalid("limit must be a number from 1 to 5000.", "limit 须为 1 至 5000 的整数。")
	}
	text := query.Get("contains")
	out := admin.Institutions{Institutions: []admin.Institution{}, InRules: len(s.rulesToday().Institutions)}
	err = s.readState(q.Context(), func(v ledger.View) error {
		var failed error
		if out.Total, failed = v.InstitutionCount(); failed != nil {
			return failed
		}
		return v.Institutions(query.Get("after"), func(d *policy.Designation) bool {
			switch {
			case !strings.Contains(d.Name, text) && !strings.Contains(d.Code, text):
			case len(out.Institutions) == limit:
				out.Next = out.Institutions[limit-1].Code
			default:
				out.Institutions = append(out.Institutions, institutionfile.Document(d))
			}
			return out.Next == ""
		})
	})
	return out, err
}

func (s *Server) showInstitution(_ http.ResponseWriter, q *http.Request) (any, error) {
	out, id := admin.InstitutionEntry{Source: "table"}, q.PathValue("code")
	var found *policy.Designation
	err := s.readState(q.Context(), func(v ledger.View) error {
		var failed error
		if found, failed = v.Institution(nil, id); found == nil && failed == nil {
			out.Source = "rules"
			found, failed = v.Institution(s.rulesToday(), id)
		}
		return failed
	})
	if err != nil || found == nil {
		return nil, cmp.Or(err, refuseWith(code.NotFound,
			"Neither the table nor the rules in force list this code. Search with gateway institutions list --contains TEXT.",
			"定点机构表和现行规则中都没有该代码，请用 gateway institutions list --contains 查找。"))
	}
	out.Institution, out.ValidToday = institutionfile.Document(found), found.IsValidOn(date.Of(s.Now()))
	return out, nil
}
