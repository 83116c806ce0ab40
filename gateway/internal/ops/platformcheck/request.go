package platformcheck

// This file reads a request that a platform's program has signed, and checks it as a gateway would, but for its age.

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"time"

	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

var (
	validNonce = regexp.MustCompile(`^[\w-]{16,64}$`)
	hexText    = regexp.MustCompile(`^[[:xdigit:]]{128,}$`)
	headEnd    = regexp.MustCompile(`\r?\n\r?\n`)
	// firstLine finds a request line as logs have it too, without a version or with HTTP/2.
	firstLine = regexp.MustCompile(`^\x{feff}?\s*([A-Z]+ \S+)[^\r\n]*`)
)

// The errors of net/http are not passed on: they quote the file, which may be a key.
var (
	errNoRequest = bilingual.ChineseFirst.Errorf("bad request line or header", "请求行或请求头有误")
	errLength    = bilingual.ChineseFirst.Errorf("Content-Length is not the number of the body's bytes",
		"请求体字节数与 Content-Length 不符")
)

// readRequest returns a request and what its body may be: without a length, the last line's end may be an editor's.
func readRequest(path string) (*http.Request, [][]byte, error) {
	data, err := textfile.Read(path, fileMax)
	if err == nil && bytes.IndexByte(data, 0) >= 0 { // UTF-16; any other body stays the bytes that it is
		data, err = textfile.DecodeText(data)
	}
	if err != nil {
		return nil, nil, err
	}
	if data = firstLine.ReplaceAll(data, []byte("$1 HTTP/1.1")); !headEnd.Match(data) {
		data = append(bytes.TrimSpace(data), "\n\n"...)
	}
	in := bufio.NewReader(bytes.NewReader(data))
	r, err := http.ReadRequest(in)
	if err != nil {
		return nil, nil, errNoRequest
	}
	body, cut := io.ReadAll(r.Body)
	rest, err := io.ReadAll(in)
	switch {
	case r.ContentLength == 0 && r.Header.Get("Content-Length") == "":
		return r, [][]byte{bytes.TrimRight(rest, "\r\n"), rest}, err
	case cut != nil || len(bytes.TrimSpace(rest)) > 0:
		return nil, nil, errLength
	}
	return r, [][]byte{body}, err
}

func (c *checker) checkRequest() []Finding {
	r, bodies, err := readRequest(c.RequestFile)
	if err != nil {
		return []Finding{finding.Fail("the request cannot be parsed", "无法读取请求").Show(err).
			Fix("Save the request exactly as it is sent: the request line, the headers, an empty line and the body.",
				"请按发送时的原样保存：请求行、请求头、空行、请求体。")}
	}
	var all []Finding
	header := func(name string, good bool, en, zh string) {
		if !good {
			all = append(all, finding.Fail("a header is missing or malformed", "请求头缺失或格式有误").Show(name).Fix(en, zh))
		}
	}
	const example = "2026-11-20T10:00:00.000+08:00"
	_, err = time.Parse(time.RFC3339, r.Header.Get("Gongji-Time"))
	header("Gongji-Key", r.Header.Get("Gongji-Key") != "", "Send the registered key ID.", "请填写登记的密钥编号。")
	header("Gongji-Time", err == nil, "Include the time zone, for example "+example, "须带时区，写作 "+example)
	header("Gongji-Nonce", validNonce.MatchString(r.Header.Get("Gongji-Nonce")),
		"Use 16 to 64 characters from A-Z a-z 0-9 _ -.", "应为 16 至 64 个 A-Z a-z 0-9 _ - 字符。")
	return append(all, c.checkSigned(r, bodies)...)
}

func (c *checker) checkSigned(r *http.Request, bodies [][]byte) []Finding {
	refuse := func(en, zh string) []Finding {
		return []Finding{finding.Fail("Gongji-Signature "+en, "Gongji-Signature "+zh).Fix(
			"Send the DER signature in standard Base64. Prefix R or S with 00 if, and only if, its first byte is 80 to FF.",
			"请发送 DER 的标准 Base64；R、S 当且仅当首字节为 80 至 FF 时在前面补 00。")}
	}
	const rawSize = 64
	var pair signature
	text := r.Header.Get("Gongji-Signature")
	der, err := base64.StdEncoding.Strict().DecodeString(text)
	switch {
	case hexText.MatchString(text), hexText.Match(der):
		return refuse("is hex-encoded", "为十六进制")
	case err != nil || text == "":
		return refuse("is missing or is not standard Base64", "缺失或不是标准 Base64")
	case len(der) == rawSize:
		return refuse("is raw R‖S", "为裸 R‖S")
	case !isDER(der, &pair) || pair.R.Sign() <= 0 || pair.S.Sign() <= 0:
		return refuse("is not strict DER", "不是严格的 DER")
	}
	verifier, err := c.Suite.Verifier(c.public)
	for _, body := range bodies {
		if err == nil && verifier.Verify(c.signingOf(r, body).text(), der) == nil {
			return []Finding{finding.Pass("the signature is valid", "签名正确")}
		}
	}
	fits := c.fitOf(pair.R, pair.S)
	for _, body := range bodies {
		if made := findMistakes(c.signingOf(r, body), mistakes, mistakesMax, fits); made != nil {
			return made
		}
	}
	return []Finding{finding.Fail("the request was signed with a different key, or the signed text differs from",
		"签名所用密钥或原文不符，原文应为").
		Show(fmt.Sprintf("%q", c.signingOf(r, bodies[0]).text())).Fix(
		"Compare this text byte by byte with the text that your program signs, and check that the key is the same.",
		"请与程序的待签原文逐字节比对，并确认密钥相同。")}
}
