package operator

// This file has an operator's card, and a security officer's recovery key. Two recovery keys open the region's keys in
// its backup.

import (
	"bytes"
	"slices"

	"gongji/crypto"
)

const (
	recoveryTag = "gongji recovery key 1\n"
	cardTag     = "gongji operator card 1\n"
)

// SaltMark begins the salt of a card whose fingerprint covers the whole card. The owner of a card without it has noted
// the fingerprint of the key alone. Unlike a new field, the salt is signed and stored by every release.
const SaltMark = "card"

// RecoveryKey is a public encryption key, signed with the login key of its holder.
type RecoveryKey struct {
	Public    []byte `json:"public"`
	Signature []byte `json:"signature"`
}

// Card is the file that gateway operators enroll writes. Only a security officer's card has a recovery key.
type Card struct {
	Registration

	Recovery    *RecoveryKey `json:"recovery,omitempty"`
	Certificate []byte       `json:"certificate,omitempty"` // of a token, in DER
}

// Digest covers the registration and the recovery key. It omits a token's certificate, which its CA has signed for the
// same key, and which the region does not keep. It is empty for a card without SaltMark.
func (c *Card) Digest(sum func(...[]byte) [crypto.HashSize]byte) []byte {
	if !bytes.HasPrefix(c.Salt, []byte(SaltMark)) {
		return nil
	}
	var recovery []byte
	if c.Recovery != nil {
		recovery = c.Recovery.Public
	}
	digest := sum(joinParts([]byte(cardTag), c.Message(), recovery))
	return digest[:]
}

// Identity returns the content of the card's fingerprint, which is the key followed by the Digest.
func (c *Card) Identity(sum func(...[]byte) [crypto.HashSize]byte) []byte {
	return slices.Concat(c.Public, c.Digest(sum))
}

// RecoveryMessage is what an officer's login key signs for a recovery key.
func RecoveryMessage(name string, public []byte) []byte {
	return joinParts([]byte(recoveryTag), []byte(name), public)
}

// Check returns ErrRegistration unless the key is valid, and the holder of the registration has signed it.
func (k *RecoveryKey) Check(suite crypto.Suite, holder *Registration) error {
	_, unusable := suite.Wrapper(k.Public)
	v, err := suite.Verifier(holder.Public)
	if unusable != nil || err != nil || v.Verify(RecoveryMessage(holder.Name, k.Public), k.Signature) != nil {
		return ErrRegistration
	}
	return nil
}
