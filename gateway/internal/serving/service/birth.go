package service

// BirthCertificateType returns the id_type code that the rules in force name for birth certificates, or "".
func (s *Service) BirthCertificateType() string {
	return s.Ledger.InForce().Rules.BirthCertificateType(s.today())
}
