package vault

// This file encrypts the secrets that peers hand over for their inboxes.

import (
	"fmt"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// secretContext and the peer's code are authenticated with a secret.
const secretContext = "gongji-peer-secret-v1"

// SealSecret encrypts a peer's secret under the data key in force.
func (v *Vault) SealSecret(peer federation.Region, secret []byte) (ledger.PeerSecret, error) {
	s := ledger.PeerSecret{Peer: peer}
	var err error
	if s.Secret.Key, err = v.KeyInForce(crypto.UseData); err == nil {
		s.Secret.Sealed, err = v.ring.Seal(s.Secret.Key, secret, []byte(secretContext+peer))
	}
	if err != nil {
		return s, fmt.Errorf("vault: encrypt the secret of %s: %w", peer, err)
	}
	return s, nil
}

// OpenSecret reverses SealSecret. It returns nil if there is no secret or it cannot be decrypted, because the peer
// hands it over again.
func (v *Vault) OpenSecret(s *ledger.PeerSecret) []byte {
	if s.Secret.Key == "" {
		return nil
	}
	secret, err := v.ring.Open(s.Secret.Key, s.Secret.Sealed, []byte(secretContext+s.Peer))
	if err != nil {
		return nil
	}
	return secret
}
