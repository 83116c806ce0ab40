package service

import "gongji/gateway/internal/domain/date"

// BirthCertificateType returns the id_type code that the rules in force name for birth certificates, or "".
func (s *Service) BirthCertificateType() string {
	return s.Ledger.InForce().Rules.BirthCertificateType(date.Of(s.Now()))
}
