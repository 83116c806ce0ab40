package cert

// This file reads what a CA with a key management center returns for a request (GM/T 0092).

import (
	"bytes"
	"slices"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// deliveryMax limits a response to two certificate paths and an envelope, in bytes.
const deliveryMax = 2*PathMax*CertificateMax + envelopedMax

// Delivery is an enveloped encryption key with the certificates that came with it. Their signatures were not verified.
type Delivery struct {
	Key         *Enveloped
	Sign, Seal  *Certificate // both are nil if the envelope came alone
	Authorities []*Certificate
}

// ParseDelivery reads a response of GM/T 0092 or an SM2EnvelopedKey, in DER. Errors: *RefusedError.
func ParseDelivery(der []byte) (*Delivery, error) {
	err := checkDER(der, deliveryMax)
	if err != nil {
		return nil, err
	}
	var outer, sign, key, seal cryptobyte.String
	d, input := &Delivery{}, cryptobyte.String(der)
	if !input.ReadASN1(&outer, asn1.SEQUENCE) || !outer.PeekASN1Tag(asn1.SET) {
		if d.Key, err = ParseEnveloped(der); err != nil {
			return nil, err
		}
		return d, nil
	}
	if !outer.ReadASN1(&sign, asn1.SET) || !outer.ReadASN1(&key, asn1.Tag(0).ContextSpecific().Constructed()) ||
		!outer.ReadASN1(&seal, asn1.Tag(1).ContextSpecific().Constructed()) || !outer.Empty() {
		return nil, refuse(ReasonMalformed, "not a response of GM/T 0092 with an encryption key and its certificate")
	}
	var envelope cryptobyte.Builder
	envelope.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) { b.AddBytes(contentOf(key, asn1.SEQUENCE)) })
	if der, err = envelope.Bytes(); err != nil {
		return nil, refuse(ReasonMalformed, "%v", err)
	}
	if d.Key, err = ParseEnveloped(der); err != nil {
		return nil, err
	}
	if d.Sign, err = d.readPath(sign, UseSign); err != nil {
		return nil, err
	}
	if d.Seal, err = d.readPath(contentOf(seal, asn1.SET), UseSeal); err != nil {
		return nil, err
	}
	if !bytes.Equal(d.Seal.Public, d.Key.Public) {
		return nil, refuse(ReasonKey, "the encryption certificate is not for the key in the envelope")
	}
	return d, nil
}

// contentOf returns the content of a tagged field, whether its tag is explicit or implicit.
func contentOf(field cryptobyte.String, tag asn1.Tag) cryptobyte.String {
	var content cryptobyte.String
	if rest := field; rest.ReadASN1(&content, tag) && rest.Empty() {
		return content
	}
	return field
}

// readPath returns the one certificate of a set that is not a CA's. DER sorts a set, so it can be at any position.
func (d *Delivery) readPath(set cryptobyte.String, use Use) (*Certificate, error) {
	var own []*Certificate
	for count := 1; !set.Empty(); count++ {
		var der cryptobyte.String
		if count > PathMax || !set.ReadASN1Element(&der, asn1.SEQUENCE) {
			return nil, refuse(ReasonMalformed, "not a set of at most %d certificates", PathMax)
		}
		switch c, err := Parse(der); {
		case err != nil:
			return nil, err
		case c.Use != UseAuthority:
			own = append(own, c)
		case !slices.ContainsFunc(d.Authorities, func(a *Certificate) bool { return bytes.Equal(a.Raw, der) }):
			d.Authorities = append(d.Authorities, c)
		}
	}
	if len(own) != 1 || own[0].Use != use {
		return nil, refuse(ReasonUsage, "the response must have exactly one certificate for %s", use)
	}
	return own[0], nil
}
