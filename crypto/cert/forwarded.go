package cert

import (
	"github.com/emmansun/gmsm/smx509"

	"gongji/crypto/sm"
)

// ReadForwarded returns the SubjectPublicKeyInfo and the subject (RFC 2253) of a client certificate that a trusted
// proxy has verified. It checks only the form, and accepts any algorithm and key usage. Errors: *RefusedError.
func ReadForwarded(der []byte) ([]byte, string, error) {
	err := checkDER(der, CertificateMax)
	if err != nil {
		return nil, "", err
	}
	var parsed *smx509.Certificate
	if !sm.Survives(func() bool { parsed, err = smx509.ParseCertificate(der); return err == nil }) {
		return nil, "", refuse(ReasonMalformed, "not a certificate: %v", err)
	}
	return parsed.RawSubjectPublicKeyInfo, parsed.Subject.String(), nil
}
