package service

// This file resolves the region codes that platforms send.

import "gongji/gateway/internal/domain/code"

// ResolveRegion returns the code of the member that a code or an alias refers to. An error names field.
func (s *Service) ResolveRegion(region, field string) (string, error) {
	member := s.Ledger.InForce().ResolveRegion(region)
	if !s.Member(member) {
		return "", code.Refuse(code.InvalidRegion, field)
	}
	return member, nil
}
