package admin

// This file sets scheme and insured status of one person by hand.

import (
	"cmp"
	"context"
	"net/http"
	"strconv"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
)

// standingMax bounds the body of one change, in bytes.
const standingMax = 4096

// setStanding sets scheme and insured status of one person of the region's Book. Every change and every
// refusal is audited, without the identity.
func (s *Server) setStanding(w http.ResponseWriter, r *http.Request) (any, error) {
	var change admin.Standing
	if err := readBody(w, r, standingMax, &change); err != nil {
		return nil, err
	}
	c, err := s.newSetStanding(r.Context(), change)
	if err != nil {
		return nil, err
	}
	o, err := s.proposeAudited(r.Context(), "standing_set", c.Person.MaskedNumber, c,
		auditlog.Attr{Name: "scheme", Value: change.Scheme}, auditlog.Attr{Name: "status", Value: change.Status},
		auditlog.Attr{Name: "said_by", Value: change.Operator})
	return noContent, checkOutcome(o, err)
}

func (s *Server) newSetStanding(ctx context.Context, change admin.Standing) (*ledger.SetStanding, error) {
	who, err := person.Parse(cmp.Or(change.IDType, person.IDTypeResident), change.IDNumber, change.Name, s.Config.Region)
	if err != nil || change.Operator == "" {
		return nil, refuse(code.InvalidRequest)
	}
	scheme, err := strconv.Atoi(change.Scheme)
	if err != nil || scheme != int(policy.SchemeEmployee) && scheme != int(policy.SchemeResident) {
		return nil, refuse(code.InvalidRequest)
	}
	status, err := strconv.Atoi(change.Status)
	if err != nil || status != int(policy.StatusNormal) && status != int(policy.StatusSuspended) &&
		status != int(policy.StatusTerminated) {
		return nil, refuse(code.InvalidRequest)
	}
	c := &ledger.SetStanding{Scheme: policy.Scheme(scheme), Status: policy.InsuredStatus(status)}
	known, err := s.Exchange.FindInsured(ctx, who)
	if err != nil {
		return nil, err
	}
	c.Person, err = s.Vault.Person(known.Who, s.Vault.NewPersonNumber())
	return c, err
}
