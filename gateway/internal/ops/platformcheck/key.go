package platformcheck

// This file reads a key in the forms that OpenSSL, Java's libraries and editors leave behind.

import (
	"bytes"
	"encoding/asn1"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"gongji/crypto"
	"gongji/gateway/client"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
)

// fileMax is above a key with its certificates, and above the largest request that a gateway takes.
const fileMax = 256 << 10

const (
	oidSM2  = "1.2.156.10197.1.301"
	oidEC   = "1.2.840.10045.2.1"
	makeKey = "openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:SM2 -out new.pem"
)

var algorithmNames = map[string]string{
	"1.2.840.10045.3.1.7": "P-256", "1.3.132.0.34": "P-384", "1.3.132.0.35": "P-521", "1.3.132.0.10": "secp256k1",
	"1.2.840.113549.1.1.1": "RSA", "1.3.101.112": "Ed25519",
}

// pemBlock also finds what encoding/pem does not: a block that is indented, or joined into one line.
var pemBlock = regexp.MustCompile(`(?s)-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END`)

// ReadKey reads a platform's key in any form that Run takes. The private half is nil if the file has a public key. The
// error says cause and cure.
func ReadKey(suite crypto.Suite, file string) (crypto.Public, crypto.Private, error) {
	c := checker{Options: Options{KeyFile: file, Suite: suite}}
	if f := c.checkKey(); f.Verdict == finding.Failed {
		f.Step = "key"
		return nil, nil, errors.New(f.String())
	}
	return c.public, c.private, nil
}

func (c *checker) checkKey() Finding {
	data, err := textfile.Read(c.KeyFile, fileMax)
	if err != nil {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			err = failed.Err // the path may be the key itself, pasted by mistake
		}
		return finding.Fail("the key file cannot be read", "无法读取密钥文件").Show(err).
			Fix("--key takes a file name. Check the file's path and permissions.", "--key 后应为文件名，请核对路径和权限。")
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return finding.Fail("the key file is empty", "密钥文件为空").Fix("Generate a key: "+makeKey, "请生成："+makeKey)
	}
	if decoded, failed := textfile.DecodeText(data); failed == nil {
		text := strings.NewReplacer(`\r`, " ", `\n`, " ").Replace(string(decoded)) // copied from JSON or a program
		text = strings.Join(strings.Fields(text), " ")
		if blocks := pemBlock.FindAllStringSubmatch(text, -1); blocks != nil {
			return c.readPEM(blocks)
		}
		if raw := decodeKeyText(text); raw != nil || utf8.Valid(data) {
			data = raw
		}
	}
	return c.readBytes(data)
}

// checkForm accepts only a private key that all three clients load. They read the same form, and the one for Python
// also needs the public key in it.
func (c *checker) checkForm() Finding {
	if _, err := client.LoadKey(c.KeyID, c.KeyFile); err != nil || !c.hasPoint {
		return finding.Fail("the clients need a PEM file with only this key, as PKCS#8 with its public key",
			"客户端要求 PEM 文件中只有这把密钥，格式为含公钥的 PKCS#8").
			Fix("Add --convert new.pem, and use that file.", "请加 --convert new.pem，并改用该文件。")
	}
	return finding.Pass("the clients can load this file", "客户端可以加载该文件")
}

// decodeKeyText reads hex or Base64; nil if it is neither.
func decodeKeyText(text string) []byte {
	text = strings.Trim(strings.ReplaceAll(text, " ", ""), "\"'\x1a")
	digits := strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(text, ":", "")), "0x")
	raw, err := hex.DecodeString(digits)
	if strings.Trim(digits, "0123456789abcdef") != "" {
		raw, err = base64.RawStdEncoding.DecodeString(strings.NewReplacer("-", "+", "_", "/", "=", "").Replace(text))
	}
	if err != nil {
		return nil
	}
	return raw
}

func (c *checker) readPEM(blocks [][]string) Finding {
	private := slices.DeleteFunc(slices.Clone(blocks), func(b []string) bool { return !strings.Contains(b[1], "PRIVATE") })
	if len(private) > 0 {
		blocks = private // parameters and certificates may stand beside the key
	}
	switch label, body := blocks[0][1], blocks[0][2]; {
	case len(private) > 1:
		return finding.Fail("the file contains more than one private key", "文件中有多个私钥").
			Fix("Keep only the signing key.", "请只保留签名私钥。")
	case strings.Contains(body, "4,ENCRYPTED"):
		return refuseEncrypted()
	case strings.Contains(label, "CERTIFICATE"):
		return notPrivate("this is a certificate or a certificate request", "这是证书或证书请求")
	case strings.HasPrefix(label, "RSA"), strings.HasPrefix(label, "DSA"), strings.HasPrefix(label, "OPENSSH"):
		return notSM2(strings.Fields(label)[0])
	default:
		return c.readBytes(decodeKeyText(body))
	}
}

func (c *checker) readBytes(raw []byte) Finding {
	switch n := len(raw); {
	case n == crypto.PrivateSize, n == crypto.PrivateSize+1 && raw[0] == 0:
		return c.takePrivate(raw, nil)
	case n == crypto.PrivateSize+1 && (raw[0] == 2 || raw[0] == 3):
		return notPrivate("this is a compressed public key", "这是压缩形式的公钥")
	case n == crypto.PublicSize && raw[0] == 4:
		return c.takePublic(raw)
	case n == crypto.PublicSize-1:
		return c.takePublic(append([]byte{4}, raw...))
	}
	return c.readDER(raw)
}

// algorithm is an AlgorithmIdentifier.
type algorithm struct {
	ID         asn1.ObjectIdentifier
	Parameters asn1.RawValue `asn1:"optional"`
}

// foreignName is empty for SM2.
func (a algorithm) foreignName() string {
	if a.ID.String() == oidEC {
		return foreignCurve(a.Parameters.FullBytes)
	}
	if a.ID.String() == oidSM2 {
		return ""
	}
	return strings.TrimSpace(algorithmNames[a.ID.String()] + " " + a.ID.String())
}

// foreignCurve is empty for SM2's curve, by name or written out as BouncyCastle does, and where none is given.
func foreignCurve(parameters []byte) string {
	var id asn1.ObjectIdentifier
	switch {
	case isDER(parameters, &id):
		return algorithm{ID: id}.foreignName()
	case len(parameters) == 0, bytes.Contains(parameters, curve().N.Bytes()):
		return ""
	}
	return "EC"
}

func isDER(der []byte, into any) bool {
	rest, err := asn1.Unmarshal(der, into)
	return err == nil && len(rest) == 0
}

func (c *checker) readDER(der []byte) Finding {
	var (
		pkcs8 struct {
			Version   int
			Algorithm algorithm
			Key       []byte
		}
		public struct {
			Algorithm algorithm
			Point     asn1.BitString
		}
		locked struct {
			Algorithm algorithm
			Key       []byte
		}
		certificate struct {
			Signed    asn1.RawValue
			Algorithm algorithm
			Signature asn1.BitString
		}
		pkcs12 struct {
			Version int
			Content algorithm
		}
	)
	switch {
	case isDER(der, &pkcs8):
		if name := pkcs8.Algorithm.foreignName(); name != "" {
			return notSM2(name)
		}
		return c.readSEC1(pkcs8.Key)
	case isDER(der, &public):
		if name := public.Algorithm.foreignName(); name != "" {
			return notSM2(name)
		}
		return c.takePublic(public.Point.Bytes)
	case isDER(der, &locked):
		return refuseEncrypted()
	case isDER(der, &certificate):
		return notPrivate("this is a certificate or a certificate request", "这是证书或证书请求")
	case isDER(der, &pkcs12):
		const command = "openssl pkcs12 -in FILE -nocerts -noenc -out plain.pem"
		return finding.Fail("this is a PKCS#12 key store", "这是 PKCS#12 密钥库").
			Fix("Export the key, and delete the copy after use: "+command, "请导出私钥，用后删除："+command)
	}
	return c.readSEC1(der)
}

func (c *checker) readSEC1(der []byte) Finding {
	var key struct {
		Version int
		D       []byte
		Curve   asn1.RawValue  `asn1:"optional,explicit,tag:0"`
		Point   asn1.BitString `asn1:"optional,explicit,tag:1"`
	}
	if !isDER(der, &key) {
		return noKey()
	}
	if name := foreignCurve(key.Curve.Bytes); name != "" {
		return notSM2(name)
	}
	return c.takePrivate(key.D, key.Point.Bytes)
}

// takePrivate takes d with a zero byte more or less, as Java's BigInteger writes it, and the point beside it if any.
func (c *checker) takePrivate(d, point []byte) Finding {
	d = bytes.TrimLeft(d, "\x00")
	key, err := c.Suite.Private(slices.Concat(make([]byte, max(0, crypto.PrivateSize-len(d))), d))
	if err != nil {
		return noKey()
	}
	if len(point) == crypto.PublicSize && !bytes.Equal(point[1:], key.Public()[1:]) {
		return finding.Fail("the public key in the file does not match the private key", "文件中的公钥与私钥不匹配").
			Fix("The file is corrupted or is not an SM2 key. Export the key again.", "文件已损坏或不是 SM2 密钥，请重新导出。")
	}
	c.private, c.public, c.hasPoint = key, key.Public(), len(point) == crypto.PublicSize
	return finding.Pass("found an SM2 private key, and the public key to register is", "SM2 私钥，应登记的公钥").
		Show(c.publicText())
}

func (c *checker) takePublic(point []byte) Finding {
	if _, err := c.Suite.Verifier(point); err != nil {
		return noKey()
	}
	c.public = point
	if c.URL != "" {
		return notPrivate("this is a public key, which cannot sign", "这是公钥，无法签名").Show(c.publicText())
	}
	return finding.Pass("found only an SM2 public key, which is registered as", "仅有 SM2 公钥，应登记为").Show(c.publicText())
}

func noKey() Finding {
	return finding.Fail("the file does not contain a complete SM2 key", "文件中没有完整的 SM2 密钥").Fix(
		"Provide PKCS#8 or SEC1 (PEM, DER or Base64), or 64 hex digits including leading zeros. Check that the key was not "+
			"truncated when it was copied.",
		"请提供 PKCS#8 或 SEC1（PEM、DER、Base64），或 64 位十六进制（含前导零）；检查复制时是否被截断。")
}

func notSM2(name string) Finding {
	return finding.Fail("the key is not an SM2 key", "不是 SM2 密钥").Show(name).Fix("Generate an SM2 key: "+makeKey,
		"请生成："+makeKey)
}

func notPrivate(en, zh string) Finding {
	return finding.Fail(en, zh).Fix("Use --key to specify the file that contains the private signing key.",
		"请用 --key 指定签名私钥的文件。")
}

func refuseEncrypted() Finding {
	const command = "openssl pkey -in FILE -out plain.pem"
	return finding.Fail("the key is encrypted", "私钥已用口令加密").
		Fix("Decrypt a copy, and delete it after use: "+command, "请解密出副本，用后删除："+command)
}
