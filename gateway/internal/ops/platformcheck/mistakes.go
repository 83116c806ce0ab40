package platformcheck

// This file finds out what was signed instead of the right text, by trying the usual mistakes.

import (
	"bytes"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"math/big"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/text/encoding/simplifiedchinese"

	"gongji/crypto"
	"gongji/gateway/internal/support/finding"
)

// signing is one way to sign a request.
type signing struct {
	method, host, target, time, nonce string
	body                              []byte
	sum                               func(parts ...[]byte) [crypto.HashSize]byte
	encode                            func(sum []byte) string
	lineEnd                           string
	userID                            string
	noLastEnd, noZ, hashedFirst       bool
}

// signingOf is the right way.
func (c *checker) signingOf(r *http.Request, body []byte) signing {
	target := r.RequestURI
	if !strings.HasPrefix(target, "/") {
		target = r.URL.RequestURI()
	}
	return signing{
		method: r.Method, host: r.Host, target: target, time: r.Header.Get("Gongji-Time"),
		nonce: r.Header.Get("Gongji-Nonce"), body: body, sum: c.Suite.Sum, encode: hex.EncodeToString, lineEnd: "\n",
		userID: crypto.UserID,
	}
}

func (s signing) text() []byte {
	sum := s.sum(s.body)
	text := strings.Join([]string{s.method, s.target, s.time, s.nonce, s.encode(sum[:])}, s.lineEnd)
	if !s.noLastEnd {
		text += s.lineEnd
	}
	return []byte(text)
}

// rule is the cure of some mistakes, in Chinese and English.
type rule = [2]string

var (
	ruleLines  = [2]string{`五行各以一个 \n 结尾，最后一行也是。`, "End each of the five lines with one \\n, including the last line."}
	ruleTarget = [2]string{
		"方法、路径和查询串须与请求行完全一致。",
		"Sign the method, path and query exactly as they appear in the request line.",
	}
	ruleDigest = [2]string{
		"第五行是请求体（空的也算）SM3 的小写十六进制。",
		"The fifth line is the SM3 digest of the body in lower-case hex, even if the body is empty.",
	}
	ruleBody = [2]string{
		"只序列化一次（UTF-8），对同一份字节求摘要并发送。",
		"Serialize the body once, in UTF-8. Hash and send the same bytes.",
	}
	ruleSM2 = [2]string{
		"请用 SM3withSM2 对原文签名，用户标识为 " + crypto.UserID + "（OpenSSL：-sigopt distid:…）。",
		"Sign the text itself with SM3withSM2 and the user ID " + crypto.UserID + " (OpenSSL: -sigopt distid:…).",
	}
)

type mistake struct {
	zh, en string
	rule   rule
	apply  func(s *signing)
}

// mistakesMax are found in one signature: about a thousand texts are tried.
const mistakesMax = 3

var mistakes = []mistake{
	{"缺少末尾的换行", "the last line feed is missing", ruleLines, func(s *signing) { s.noLastEnd = true }},
	{"使用了 CRLF", "lines end with CRLF", ruleLines, func(s *signing) { s.lineEnd = "\r\n" }},
	{"换行写成了反斜杠和 n", "lines end with a backslash and an n", ruleLines, func(s *signing) { s.lineEnd = `\n` }},
	{"各行之间没有换行", "there are no line feeds", ruleLines, func(s *signing) { s.lineEnd = "" }},
	{"方法为小写", "the method is in lower case", ruleTarget, func(s *signing) { s.method = strings.ToLower(s.method) }},
	{
		"遗漏了查询串", "the query string is missing",
		ruleTarget, func(s *signing) { s.target, _, _ = strings.Cut(s.target, "?") },
	},
	{"签的是编码前的查询串", "the query string was signed before URL encoding", ruleTarget, func(s *signing) {
		if plain, err := url.QueryUnescape(s.target); err == nil {
			s.target = plain
		}
	}},
	{"签了完整的 URL", "the full URL was signed", ruleTarget, func(s *signing) { s.target = "http://" + s.host + s.target }},
	{"签了完整的 URL", "the full URL was signed", ruleTarget, func(s *signing) { s.target = "https://" + s.host + s.target }},
	{"摘要为大写十六进制", "the digest is in upper-case hex", ruleDigest, func(s *signing) {
		s.encode = func(sum []byte) string { return strings.ToUpper(hex.EncodeToString(sum)) }
	}},
	{"摘要为 Base64", "the digest is Base64", ruleDigest, func(s *signing) { s.encode = base64.StdEncoding.EncodeToString }},
	{"遗漏了摘要", "the digest is missing", ruleDigest, func(s *signing) { s.encode = func([]byte) string { return "" } }},
	{"摘要为 SHA-256", "the digest is SHA-256", ruleDigest, func(s *signing) {
		s.sum = func(parts ...[]byte) [crypto.HashSize]byte { return sha256.Sum256(parts[0]) }
	}},
	{"摘要按空请求体计算", "the digest was computed over an empty body", ruleBody, func(s *signing) { s.body = nil }},
	{"摘要按不含空白的 JSON 计算", "the digest was computed over the body without its white space", ruleBody, func(s *signing) {
		if compact := new(bytes.Buffer); json.Compact(compact, s.body) == nil {
			s.body = compact.Bytes()
		}
	}},
	{"摘要按 GBK 计算", "the digest was computed over the body in GBK encoding", ruleBody, func(s *signing) {
		if gbk, err := simplifiedchinese.GBK.NewEncoder().Bytes(s.body); err == nil {
			s.body = gbk
		}
	}},
	{"SM2 用户标识为空", "the SM2 user ID is empty", ruleSM2, func(s *signing) { s.userID = "" }},
	{"未计入 Z 值", "the SM2 Z value was omitted", ruleSM2, func(s *signing) { s.noZ = true }},
	{"签的是原文的摘要", "the text was hashed before it was signed", ruleSM2, func(s *signing) { s.hashedFirst = true }},
}

// findMistakes returns the fewest of some mistakes with which a signature fits, or nil.
func findMistakes(s signing, among []mistake, most int, fits func(signing) bool) []Finding {
	var fewest []Finding
	for i := 0; i < len(among) && most > 0; i++ {
		m, wrong := among[i], s
		m.apply(&wrong)
		f := finding.Fail(m.en, m.zh).Fix(m.rule[1], m.rule[0])
		if fits(wrong) {
			return []Finding{f}
		}
		if others := findMistakes(wrong, among[i+1:], most-1, fits); others != nil {
			fewest, most = append([]Finding{f}, others...), len(others)
		}
	}
	return fewest
}

// signature is an SM2 signature as DER has it.
type signature struct{ R, S *big.Int }

// fitOf returns a test of whether a signature was made in a certain way (GB/T 32918.2). A Suite verifies with one user
// id only, and a wrong id is OpenSSL's default. This uses public values, and only explains what a Suite has refused.
func (c *checker) fitOf(r, s *big.Int) func(signing) bool {
	const size = crypto.PrivateSize
	sm2, point := curve(), c.public[1:]
	x, y := new(big.Int).SetBytes(point[:size]), new(big.Int).SetBytes(point[size:])
	x, y = sm2.ScalarMult(x, y, new(big.Int).Add(r, s).Bytes()) //nolint:staticcheck // no secret, and no verdict
	gx, gy := sm2.ScalarBaseMult(s.Bytes())                     //nolint:staticcheck // the same
	x, _ = sm2.Add(x, y, gx, gy)                                //nolint:staticcheck // the same
	signed := [size]byte(x.Mod(x.Sub(r, x), sm2.N).FillBytes(make([]byte, size)))
	a := new(big.Int).Sub(sm2.P, big.NewInt(3))
	return func(way signing) bool {
		text := way.text()
		if way.hashedFirst {
			sum := c.Suite.Sum(text)
			text = sum[:]
		}
		if way.noZ {
			return c.Suite.Sum(text) == signed
		}
		bits := binary.BigEndian.AppendUint16(nil, uint16(8*len(way.userID)))
		z := c.Suite.Sum(bits, []byte(way.userID), a.Bytes(), sm2.B.Bytes(), sm2.Gx.Bytes(), sm2.Gy.Bytes(), point)
		return c.Suite.Sum(z[:], text) == signed
	}
}

// curve is SM2's (GB/T 32918.5).
func curve() *elliptic.CurveParams {
	number := func(digits string) *big.Int {
		n, _ := new(big.Int).SetString(digits, 16)
		return n
	}
	return &elliptic.CurveParams{
		P:       number("fffffffeffffffffffffffffffffffffffffffff00000000ffffffffffffffff"),
		N:       number("fffffffeffffffffffffffffffffffff7203df6b21c6052b53bbf40939d54123"),
		B:       number("28e9fa9e9d9f5e344d5a9e4bcf6509a7f39789f515ab8f92ddbcbd414d940e93"),
		Gx:      number("32c4ae2c1f1981195f9904466a39c9948fe30bbff2660be1715a4589334c74c7"),
		Gy:      number("bc3736a2f4f6779c59bdcee36b692153d0a9877cc62a474002df32e52139f0a0"),
		BitSize: 8 * crypto.PrivateSize,
	}
}
