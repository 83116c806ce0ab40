package vault

import (
	"fmt"

	"gongji/crypto"
)

// Fingerprint keys the digest of data that contains identities, so that nobody can test guesses against it. The result
// changes when the token key is rotated.
func (v *Vault) Fingerprint(digest []byte) ([32]byte, error) {
	id, err := v.KeyInForce(crypto.UseToken)
	if err != nil {
		return [32]byte{}, fmt.Errorf("vault: compute a fingerprint: %w", err)
	}
	mac, err := v.ring.MAC(id, []byte("fp\x00"), digest)
	if err != nil {
		return [32]byte{}, fmt.Errorf("vault: compute a fingerprint: %w", err)
	}
	return mac, nil
}
