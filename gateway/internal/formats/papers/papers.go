// Package papers defines the signed documents that regions, platforms and the federation authority exchange outside of
// payments. A paper is a JSON file with a kind, a body and one SM2 signature. It contains no secret, except inside an
// Envelope. Readers ignore unknown fields of a body, so a later release may add some.
package papers

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"gongji/crypto"
	"gongji/federation"
	"gongji/internal/bilingual"
)

// SizeMax limits a paper, in bytes. The largest one contains a directory.
const SizeMax = 2 * federation.DirectoryMax

const paperContext = "gongji-paper-v1\x00"

// Errors of papers.
var (
	ErrForm = bilingual.Errorf("the file is incomplete or of another kind", "文件不完整或类型不符")

	ErrSignature = bilingual.Errorf("the signature is invalid", "签名无效")
)

// Body is the content of one kind of paper.
type Body interface{ Kind() string }

type paperFile struct {
	Kind      string          `json:"kind"`
	Body      json.RawMessage `json:"body"`
	KeyID     string          `json:"key_id"`
	Signature []byte          `json:"signature"`
}

// Paper is a paper that was read. Nothing in it is verified until Verify has succeeded.
type Paper[T Body] struct {
	Body  T
	KeyID string // of the signer's key; it is not signed

	message, signature []byte
}

func messageOf(kind string, body []byte) []byte {
	return append([]byte(paperContext+kind+"\x00"), body...)
}

// Sign returns the file of a paper.
func Sign(body Body, sign federation.SignFunc) ([]byte, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	file := paperFile{Kind: body.Kind(), Body: text}
	if file.KeyID, file.Signature, err = sign(messageOf(file.Kind, text)); err != nil {
		return nil, err
	}
	return json.MarshalIndent(file, "", "  ")
}

// KindOf returns the kind of a paper, or "" for any other file.
func KindOf(text []byte) string {
	var file paperFile
	if json.Unmarshal(text, &file) != nil {
		return ""
	}
	return file.Kind
}

// Read parses a paper. White space does not matter, because mail changes line ends. Error: ErrForm.
func Read[T Body](text []byte) (Paper[T], error) {
	var p Paper[T]
	var file paperFile
	var body bytes.Buffer
	if len(text) > SizeMax || json.Unmarshal(text, &file) != nil || file.Kind != p.Body.Kind() ||
		json.Compact(&body, file.Body) != nil || json.Unmarshal(file.Body, &p.Body) != nil {
		return p, fmt.Errorf("%s: %w", p.Body.Kind(), ErrForm)
	}
	p.KeyID, p.message, p.signature = file.KeyID, messageOf(file.Kind, body.Bytes()), file.Signature
	return p, nil
}

// Verify returns ErrSignature unless the key has signed the paper.
func (p Paper[T]) Verify(suite crypto.Suite, public []byte) error {
	if v, err := suite.Verifier(public); err != nil || v.Verify(p.message, p.signature) != nil {
		return ErrSignature
	}
	return nil
}

// Fingerprint identifies the paper's kind and body.
func (p Paper[T]) Fingerprint(d crypto.Digester) string { return Fingerprint(d, p.message) }

// Fingerprint returns 128 bits of a digest, for two people to compare by telephone.
func Fingerprint(d crypto.Digester, content []byte) string { return FormatFingerprint(d.Sum(content)) }

// FormatFingerprint is Fingerprint for a caller that has the SM3 digest.
func FormatFingerprint(sum [crypto.HashSize]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x", sum[:4], sum[4:8], sum[8:12], sum[12:16])
}

// TidyPasted undoes what mail, chat programs and Chinese input methods do to one word. It removes white space,
// invisible characters, quotation marks and a final period, and converts full-width characters and dashes to ASCII.
func TidyPasted(text string) string {
	return strings.TrimRight(strings.Map(func(r rune) rune {
		switch {
		case r == '`' || unicode.In(r, unicode.White_Space, unicode.Cf, unicode.Quotation_Mark):
			return -1
		case unicode.Is(unicode.Dash, r):
			return '-'
		case r >= '！' && r <= '～':
			return r - '！' + '!'
		}
		return r
	}, text), ".。")
}

// TidyFingerprint returns a typed fingerprint in the printed form. Case, spaces and hyphens do not matter.
func TidyFingerprint(typed string) string {
	s := strings.ToLower(strings.ReplaceAll(TidyPasted(typed), "-", ""))
	const digits = 32
	if len(s) != digits {
		return s
	}
	return s[:8] + "-" + s[8:16] + "-" + s[16:24] + "-" + s[24:]
}
