package operator

// This file has a security officer's recovery key. Two recovery keys open the region's keys in its backup.

import "gongji/crypto"

const recoveryTag = "gongji recovery key 1\n"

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
