package client

// This file signs and verifies with the built-in SM2 and SM3, for a platform whose key is in a file.

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"os"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/internal/bilingual"
)

const sm2Curve = "1.2.156.10197.1.301"

// LoadKey returns the value of Options.Sign for a key file that "openssl genpkey" or "gateway platforms request" has
// created. keyID is the name under which the region has registered the key.
func LoadKey(keyID, file string) (Signer, error) {
	text, err := os.ReadFile(file) //nolint:gosec // the caller names its own key
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	key, err := parseKey(text)
	if err != nil {
		return nil, bilingual.Parenthesized.Errorf(
			"%w: %s is not an unencrypted SM2 private key in PKCS#8 PEM; check it with gateway platforms check --key",
			"该文件不是未加密的 PKCS#8 PEM 格式 SM2 私钥，请用 gateway platforms check --key 检查", ErrOptions, file)
	}
	return func(message []byte) (string, []byte, error) {
		signature, failed := key.Sign(message)
		return keyID, signature, failed
	}, nil
}

// parseKey reads the structures of RFC 5208 and RFC 5915, because crypto/x509 does not know the SM2 curve.
func parseKey(text []byte) (crypto.Private, error) {
	var info struct {
		Version   int
		Algorithm pkix.AlgorithmIdentifier
		Key       []byte
	}
	var key struct {
		Version int
		D       []byte
	}
	var curve asn1.ObjectIdentifier
	parses := func(der []byte, into any) bool {
		_, err := asn1.Unmarshal(der, into)
		return err == nil
	}
	block, _ := pem.Decode(text)
	if block == nil || !parses(block.Bytes, &info) || !parses(info.Key, &key) {
		return nil, crypto.ErrKey
	}
	if !parses(info.Algorithm.Parameters.FullBytes, &curve) || curve.String() != sm2Curve {
		return nil, crypto.ErrKey
	}
	return emm.New().Private(key.D)
}

func sumSM3(data []byte) [32]byte { return emm.New().Sum(data) }

func verifySM2(public, message, signature []byte) error {
	verifier, err := emm.New().Verifier(public)
	if err != nil {
		return err
	}
	return verifier.Verify(message, signature)
}
