package keyfile

import "gongji/crypto"

// DeliveryRing is a ring whose signing keys also decrypt, because a CA encrypts a delivered key to the signing key of
// the request (GM/T 0092). It is only for an offline import. Never give it to a node or a key module.
type DeliveryRing struct{ *Ring }

// Unwrap decrypts a wrapped secret with a key of UseSign or UseDecrypt.
func (r DeliveryRing) Unwrap(id string, wrapped []byte) ([]byte, error) {
	k, err := r.acquireKey(id, crypto.UseSign, crypto.UseDecrypt)
	if err != nil {
		return nil, err
	}
	defer k.endUse()
	if k.inside != nil { // A device never decrypts with a signing key.
		return nil, crypto.ErrNoKey
	}
	return k.private.Unwrap(wrapped)
}
