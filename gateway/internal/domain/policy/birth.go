package policy

// This file applies a region's id_type code for birth certificates.

import (
	"errors"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
)

// ErrBirthCertificate means that a region does not accept a birth certificate.
var ErrBirthCertificate = errors.New(
	"policy: a birth certificate requires the id_type that the region's rules name in birth_certificate_id_type")

// BirthCertificateType returns the region's code for birth certificates on a day. It is empty if the region has none.
func (b RuleBook) BirthCertificateType(day date.Date) string {
	rules, err := b.At(day)
	if err != nil {
		return ""
	}
	return rules.BirthCertificateType
}

// NameDocument gives a birth certificate the region's own code, and leaves other documents unchanged. If the region
// has no code, it returns the person unchanged with ErrBirthCertificate.
func (b RuleBook) NameDocument(who person.Person, day date.Date) (person.Person, error) {
	if !who.HasBirthCertificate() {
		return who, nil
	}
	own := b.BirthCertificateType(day)
	if own == "" {
		return who, ErrBirthCertificate
	}
	who.IDType = own
	return who, nil
}

// AdmitDocument is NameDocument for a person in one of the region's own files, which must not use another code.
func (b RuleBook) AdmitDocument(who person.Person, day date.Date) (person.Person, error) {
	named, err := b.NameDocument(who, day)
	if who.IDType != named.IDType && who.IDType != person.IDTypeBirth {
		return who, ErrBirthCertificate
	}
	return named, err
}
