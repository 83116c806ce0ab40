package cli

// This file reads public keys that a person has typed, pasted or copied.

import (
	"bytes"
	"cmp"
	"encoding/base64"

	"go.yaml.in/yaml/v3"

	"gongji/federation"
	"gongji/gateway/config"
	"gongji/internal/yamltext"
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

// ParseRoots reads the authority's roots.yaml, which has threshold and roots as in a node's configuration.
func ParseRoots(text []byte) (federation.Roots, error) {
	var file struct {
		Threshold float64       `yaml:"threshold"` // the decoder would round a fraction down for an int
		Roots     []config.Root `yaml:"roots"`
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := cmp.Or(yamltext.Check(text), d.Decode(&file)); err != nil {
		return federation.Roots{}, err
	}
	if file.Threshold < 1 || float64(int(file.Threshold)) != file.Threshold {
		return federation.Roots{}, RefuseWith("threshold must be a whole number above 0: use the federation authority's file",
			"threshold 必须是正整数：请使用联盟办公室的文件")
	}
	for _, root := range file.Roots {
		if _, err := ParsePublicKey(root.ID, root.Public); err != nil {
			return federation.Roots{}, err
		}
	}
	return config.Directory{Threshold: int(file.Threshold), Roots: file.Roots}.TrustedRoots()
}
