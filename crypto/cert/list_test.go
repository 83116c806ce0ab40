package cert_test

import (
	"crypto/rand"
	"crypto/x509/pkix"
	"math/big"
	"testing"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
)

func TestLargeList(t *testing.T) {
	t.Parallel()
	suite := emm.New()
	key := must[crypto.Private](t)(suite.Generate())
	root := must[[]byte](t)(cert.NewRoot(key, cert.Name{Common: "Public CA"}, yearTerms(-1, 20), 0))
	list := func(entries int64, extensions ...pkix.Extension) []byte {
		l := &smx509.RevocationList{
			Number: big.NewInt(1), ThisUpdate: now, NextUpdate: now.AddDate(0, 1, 0), ExtraExtensions: extensions,
		}
		for i := range entries {
			l.RevokedCertificateEntries = append(l.RevokedCertificateEntries,
				smx509.RevocationListEntry{SerialNumber: big.NewInt(i + 1), RevocationTime: now})
		}
		return must[[]byte](t)(smx509.CreateRevocationList(rand.Reader, l,
			must[*smx509.Certificate](t)(smx509.ParseCertificate(root)),
			must[*sm2.PrivateKey](t)(sm2.NewPrivateKey(key.Bytes()))))
	}
	empty := []byte{0x30, 0}
	der := list(0x4000, pkix.Extension{Id: []int{2, 5, 29, 18}, Value: empty})
	_, err := cert.ParseList(der)
	expectRefusal(t, err, cert.ReasonMalformed)
	l := must[*cert.List](t)(cert.ParseLargeList(der))
	if err = l.Verify(suite, parseCertificate(t, root)); err != nil || !l.Names("4000") || l.Names("4001") {
		t.Errorf("%d entries: %v", len(l.Entries), err)
	}
	for _, e := range []pkix.Extension{
		{Id: []int{2, 5, 29, 27}, Value: empty},
		{Id: []int{2, 5, 29, 28}, Value: empty},
		{Id: []int{2, 5, 29, 18}, Value: empty, Critical: true},
	} {
		_, err = cert.ParseLargeList(list(1, e))
		expectRefusal(t, err, cert.ReasonExtension)
	}
	_, err = cert.ParseLargeList(make([]byte, cert.LargeListMax+1))
	expectRefusal(t, err, cert.ReasonMalformed)
}
