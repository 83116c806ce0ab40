package cert_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
)

// newResponse returns a response of GM/T 0092 from the library's encoder.
func (f *federation) newResponse(t testing.TB) []byte {
	t.Helper()
	path := func(der []byte) []*smx509.Certificate {
		all := make([]*smx509.Certificate, 3)
		for i, one := range [][]byte{der, f.middleDER, f.rootDER} {
			all[i] = must[*smx509.Certificate](t)(smx509.ParseCertificate(one))
		}
		return all
	}
	pair := must[crypto.Private](t)(f.suite.Generate())
	seal := must[[]byte](t)(f.middle.Seal(f.request, pair.Public(), yearTerms(0, 2)))
	key := must[*sm2.PrivateKey](t)(sm2.NewPrivateKey(pair.Bytes()))
	return must[[]byte](t)(smx509.MarshalCSRResponse(path(f.sign), key, path(seal)))
}

// TestDelivery: only a DeliveryRing decrypts with a signing key, and a corrupted response imports no other key.
func TestDelivery(t *testing.T) {
	t.Parallel()
	f := newFederation(t)
	der, offline := f.newResponse(t), keyfile.DeliveryRing{Ring: f.ring}
	d := must[*cert.Delivery](t)(cert.ParseDelivery(der))
	if !bytes.Equal(d.Sign.Raw, f.sign) || len(d.Authorities) != 2 {
		t.Errorf("%+v", d)
	}
	_, err := d.Key.Import(f.suite, f.ring, f.signID)
	expectRefusal(t, err, cert.ReasonEnvelope)
	id := must[string](t)(d.Key.Import(f.suite, offline, f.signID))
	for i := range der {
		changed := bytes.Clone(der)
		changed[i] ^= 1
		again := id
		if d, err = cert.ParseDelivery(changed); err == nil {
			again, err = d.Key.Import(f.suite, offline, f.signID)
		}
		if _, refused := errors.AsType[*cert.RefusedError](err); !refused && again != id {
			t.Fatalf("byte %d: key %q: %v", i, again, err)
		}
	}
}

// FuzzDelivery: as FuzzCertificate, for a CA's responses and for forwarded certificates.
func FuzzDelivery(f *testing.F) {
	p := newFederation(f)
	f.Add(p.newResponse(f))
	f.Add(p.sign)
	f.Fuzz(func(t *testing.T, der []byte) {
		if d, err := cert.ParseDelivery(der); err == nil && d.Seal != nil && !bytes.Equal(d.Seal.Public, d.Key.Public) {
			t.Errorf("%+v", d)
		}
		info, subject, _ := cert.ReadForwarded(der)
		if c, err := cert.Parse(der); err == nil && (subject != c.Subject || !bytes.HasSuffix(info, c.Public)) {
			t.Errorf("%q, %x", subject, info)
		}
	})
}

func TestRevokedOnPath(t *testing.T) {
	t.Parallel()
	f := newFederation(t)
	for serial, want := range map[string]bool{parseCertificate(t, f.middleDER).Serial: true, "01": false} {
		if f.newTrust(t, newList(t, f.root, 1, serial)).RevokedOnPath(parseCertificate(t, f.sign)) != want {
			t.Errorf("a list with %s: want %t", serial, want)
		}
	}
}
