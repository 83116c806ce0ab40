package admin

// This file finds the names of institutions, for responses that would otherwise have only their codes.

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

func (s *Server) nameInstitutions(v ledger.View, cases []admin.Case) error {
	var err error
	for i := 0; i < len(cases) && err == nil; i++ {
		cases[i].InstitutionName, err = s.findInstitutionName(v, cases[i].Institution, cases[i].PaymentID)
	}
	return err
}

// findInstitutionName returns the name of the institution at which a payment was made, or "" if it is unknown. The name
// of a peer's institution is the one that the peer sent with its hold request. paymentID may be empty for an
// institution of this region.
func (s *Server) findInstitutionName(v ledger.View, code, paymentID string) (string, error) {
	holds, err := v.HoldsOf(paymentID)
	if err != nil {
		return "", err
	}
	for _, h := range holds {
		if h.Institution == code && h.InstitutionName != "" {
			return h.InstitutionName, nil
		}
	}
	d, err := v.Institution(s.rulesToday(), code)
	if d == nil {
		return "", err
	}
	return d.Name, nil
}
