// Package national encodes and decodes messages of the national mobile-payment convention. A message is a JSON
// envelope that is signed with SM2, and its data is encrypted with SM4. The package does no I/O. The caller provides
// the keys, times and cryptographic engines.
//
// A sender puts the plaintext data into the envelope and signs it. It then encrypts the data into encData and removes
// the plaintext. A receiver decrypts the data, puts it back into the envelope and verifies the signature. The data
// must not be used before it is verified.
//
// The convention's encryption is weak. SM4-ECB reveals equal blocks and is not authenticated. The key has at most 64
// bits of entropy, because it consists of 16 hexadecimal characters. This encryption is implemented only because the
// convention requires it. Messages must be sent over TLS or TLCP, and the encryption is never used for stored data.
package national

import (
	"bytes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The only encType and signType that are taken.
const (
	EncTypeSM4  = "SM4"
	SignTypeSM2 = "SM2"
)

// AppIDMin is how short an appId can be, in bytes: its first sixteen are a key.
const AppIDMin = 16

// Bounds.
const (
	blockSize = 16
	rawSize   = 64 // of a signature: R ‖ S
)

// Errors. ErrEnvelope says what is wrong with the form; ErrData never says why.
var (
	ErrEnvelope = errors.New("national: invalid envelope")
	ErrData     = errors.New("national: the data was rejected")
)

// Block makes an SM4 of a key of 16 bytes.
type Block func(key []byte) (cipher.Block, error)

// Scalars is how a peer writes numbers and booleans into the sign string.
type Scalars string

// The ways that were seen.
const (
	ScalarsKept       Scalars = "keep"        // as in JSON
	ScalarsStrings    Scalars = "strings"     // inside data each becomes a string; top-level keys sort without case
	ScalarsFirstLevel Scalars = "first_level" // those directly inside data become strings
)

// Timestamp is how a peer writes the time.
type Timestamp string

// The ways that were seen.
const (
	TimestampLocal   Timestamp = "yyyyMMddHHmmss" // Beijing time
	TimestampSeconds Timestamp = "unix"
	TimestampMillis  Timestamp = "unix_ms"
	// TimestampDateTime is in Beijing time. It is also the form of times in data under the switch LocalTimes.
	TimestampDateTime Timestamp = "yyyy-MM-dd HH:mm:ss"
)

// Dialect is how one peer writes the convention. Only the agreed one is tried, never another.
type Dialect struct {
	Scalars   Scalars
	Timestamp Timestamp
	Switches  Switches
}

// Valid reports whether Scalars and Timestamp are known.
func (d Dialect) Valid() bool {
	s := d.Scalars == ScalarsKept || d.Scalars == ScalarsStrings || d.Scalars == ScalarsFirstLevel
	return s && (d.Timestamp.layout() != "" || d.Timestamp == TimestampSeconds || d.Timestamp == TimestampMillis)
}

// layout returns the layout for package time, or "" if the time is written as a number.
func (t Timestamp) layout() string {
	switch t {
	case TimestampLocal:
		return "20060102150405"
	case TimestampDateTime:
		return time.DateTime
	case TimestampSeconds, TimestampMillis:
	}
	return ""
}

func beijingZone() *time.Location { return time.FixedZone("", 8*60*60) }

// Format writes a time.
func (t Timestamp) Format(at time.Time) string {
	switch t {
	case TimestampSeconds:
		return strconv.FormatInt(at.Unix(), 10)
	case TimestampMillis:
		return strconv.FormatInt(at.UnixMilli(), 10)
	case TimestampLocal, TimestampDateTime:
	}
	return at.In(beijingZone()).Format(t.layout())
}

// Parse reads a time, or returns ErrEnvelope.
func (t Timestamp) Parse(s string) (time.Time, error) {
	if layout := t.layout(); layout != "" {
		at, err := time.ParseInLocation(layout, s, beijingZone())
		if err != nil || len(s) != len(layout) {
			return time.Time{}, fmt.Errorf("%w: invalid timestamp", ErrEnvelope)
		}
		return at, nil
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < 0 || strconv.FormatInt(n, 10) != s {
		return time.Time{}, fmt.Errorf("%w: invalid timestamp", ErrEnvelope)
	}
	if t == TimestampSeconds {
		return time.Unix(n, 0), nil
	}
	return time.UnixMilli(n), nil
}

// DataKey derives the key that data travels under from an app's id and secret.
func DataKey(sm4 Block, appID, secret string) ([]byte, error) {
	if len(appID) < AppIDMin || secret == "" {
		return nil, fmt.Errorf("%w: an appId of at least %d bytes and a secret are required", ErrEnvelope, AppIDMin)
	}
	b, err := sm4([]byte(appID[:AppIDMin]))
	if err != nil {
		return nil, err
	}
	return []byte(encryptBlocks(b, []byte(secret))[:blockSize]), nil
}

// Encrypt makes encData: the upper-case hex of SM4-ECB with PKCS#7 padding.
func Encrypt(sm4 Block, key, plain []byte) (string, error) {
	b, err := sm4(key)
	if err != nil {
		return "", err
	}
	return encryptBlocks(b, plain), nil
}

func encryptBlocks(b cipher.Block, plain []byte) string {
	pad := blockSize - len(plain)%blockSize
	out := append(bytes.Clone(plain), bytes.Repeat([]byte{byte(pad)}, pad)...)
	for i := 0; i < len(out); i += blockSize {
		b.Encrypt(out[i:], out[i:])
	}
	return strings.ToUpper(hex.EncodeToString(out))
}

// Decrypt opens encData, or returns ErrData. What it returns is not authentic before the envelope was verified.
func Decrypt(sm4 Block, key []byte, encData string) ([]byte, error) {
	out, err := hex.DecodeString(encData)
	if err != nil || len(out) == 0 || len(out)%blockSize != 0 {
		return nil, ErrData
	}
	b, err := sm4(key)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(out); i += blockSize {
		b.Decrypt(out[i:], out[i:])
	}
	pad := int(out[len(out)-1])
	if pad == 0 || pad > blockSize || !bytes.HasSuffix(out, bytes.Repeat([]byte{byte(pad)}, pad)) {
		return nil, ErrData
	}
	return out[:len(out)-pad], nil
}

// RawSignature reads signData, the Base64 of R ‖ S, and returns its 64 bytes and the DER that engines take.
func RawSignature(signData string) ([]byte, []byte, error) {
	raw, err := base64.StdEncoding.Strict().DecodeString(signData)
	if err != nil || len(raw) != rawSize {
		return nil, nil, ErrData
	}
	body := append(derInteger(raw[:rawSize/2]), derInteger(raw[rawSize/2:])...)
	return raw, append([]byte{0x30, byte(len(body))}, body...), nil
}

// derInteger writes a positive integer of at most 32 bytes in its shortest form.
func derInteger(b []byte) []byte {
	b = bytes.TrimLeft(b, "\x00")
	if len(b) == 0 || b[0]&0x80 != 0 {
		b = append([]byte{0}, b...)
	}
	return append([]byte{0x02, byte(len(b))}, b...)
}

// SignData writes what an engine signed (strict DER) as signData.
func SignData(der []byte) (string, error) {
	raw := make([]byte, 0, rawSize)
	if len(der) < 2 || der[0] != 0x30 || int(der[1]) != len(der)-2 {
		return "", ErrData
	}
	rest := der[2:]
	for range 2 {
		if len(rest) < 2 || rest[0] != 0x02 || int(rest[1]) > len(rest)-2 {
			return "", ErrData
		}
		number := bytes.TrimLeft(rest[2:2+int(rest[1])], "\x00")
		rest = rest[2+int(rest[1]):]
		if len(number) > rawSize/2 {
			return "", ErrData
		}
		raw = append(raw, make([]byte, rawSize/2-len(number))...)
		raw = append(raw, number...)
	}
	if len(rest) != 0 {
		return "", ErrData
	}
	return base64.StdEncoding.EncodeToString(raw), nil
}
