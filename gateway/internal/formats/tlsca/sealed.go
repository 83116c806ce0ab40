package tlsca

// This file encrypts the online CAs for the replicated state.

import (
	"encoding/json"
	"fmt"

	"gongji/crypto"
)

const issuerPurpose = "gongji online CAs v1"

// Seal encrypts the CAs with a data key.
func (i Issuer) Seal(ring crypto.KeyRing, key string) ([]byte, error) {
	text, err := json.Marshal(i)
	if err != nil {
		return nil, err
	}
	defer clear(text)
	return ring.Seal(key, text, []byte(issuerPurpose))
}

// OpenIssuer decrypts the result of Seal.
func OpenIssuer(ring crypto.KeyRing, key string, sealed []byte) (Issuer, error) {
	var i Issuer
	text, err := ring.Open(key, sealed, []byte(issuerPurpose))
	if err != nil {
		return i, fmt.Errorf("open the online CAs with key %s: %w", key, err)
	}
	defer clear(text)
	return i, json.Unmarshal(text, &i)
}
