package cli

// This file reads a public key that a person has typed or pasted.

import (
	"encoding/base64"

	"gongji/federation"
	"gongji/gateway/config"
)

// ParsePublicKey decodes an SM2 public key. The error names its source, and never quotes the text, which may be a
// secret by mistake.
func ParsePublicKey(source, text string) ([]byte, error) {
	const size, uncompressed = 65, 4
	public, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(public) != size || public[0] != uncompressed {
		return nil, Errorf("%s: the public key must be base64 of 04, x and y (65 bytes), not hex, PEM or X.509", source)
	}
	return public, nil
}

// TrustRoots checks the keys of a roots file, and returns them as directories are checked with them.
func TrustRoots(threshold int, roots []config.Root) (federation.Roots, error) {
	for _, root := range roots {
		if _, err := ParsePublicKey(root.ID, root.Public); err != nil {
			return federation.Roots{}, err
		}
	}
	return config.Directory{Threshold: threshold, Roots: roots}.TrustedRoots()
}
