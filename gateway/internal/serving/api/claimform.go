package api

// This file reads the signing headers, and says what is wrong with them as far as that is no secret.

import (
	"encoding/base64"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"

	"gongji/crypto"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/internal/bilingual"
)

// readClaim reads time, nonce and signature of a request. What it refuses follows from the headers and the clock alone.
func readClaim(h http.Header, now time.Time) (claim, *claimRefusal) {
	wrong := func(a bilingual.Text) (claim, *claimRefusal) {
		return claim{}, &claimRefusal{code.Unauthenticated, "form", "", a}
	}
	for _, name := range signingHeaders() {
		if h.Get(name) == "" {
			return wrong(adviseMissing(name))
		}
	}
	at, err := time.Parse(time.RFC3339, h.Get(headerTime))
	if err != nil {
		return wrong(adviseTime(h.Get(headerTime)))
	}
	nonce := h.Get(headerNonce)
	if !validNonce(nonce) {
		return wrong(advisef("Gongji-Nonce has %d characters. It must have 16 to 64 characters from A-Z a-z 0-9 _ -.",
			"Gongji-Nonce 现有 %d 个字符，应为 16 至 64 个，且仅含 A-Z a-z 0-9 _ -。", utf8.RuneCountInString(nonce)))
	}
	signature, mistake := readSignature(h.Get(headerSignature))
	if signature == nil {
		return wrong(mistake)
	}
	if now.Sub(at).Abs() > nonceWindow {
		return claim{}, &claimRefusal{code.StaleRequest, "time", "", adviseClock(at, now)}
	}
	return claim{at: at, nonce: []byte(nonce), sig: signature}, nil
}

func adviseMissing(header string) bilingual.Text {
	return advisef("%s is missing. A signed request needs the headers Gongji-Key, Gongji-Time, Gongji-Nonce and "+
		"Gongji-Signature.",
		"缺少 %s。签名请求须带 Gongji-Key、Gongji-Time、Gongji-Nonce 和 Gongji-Signature。", header)
}

func adviseTime(text string) bilingual.Text {
	const example = "2026-11-20T10:00:00.000+08:00"
	if _, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1)+"Z"); err == nil {
		return advisef("Gongji-Time has no time zone. Use the format %s.", "Gongji-Time 缺少时区，应写作 %s。", example)
	}
	return advisef("Gongji-Time is not an RFC 3339 time. Use the format %s.", "Gongji-Time 不符合 RFC 3339，应写作 %s。", example)
}

func adviseClock(at, now time.Time) bilingual.Text {
	en, zh := "behind", "慢"
	if at.After(now) {
		en, zh = "ahead of", "快"
	}
	return advisef("The request's time is %d s "+en+" the region's time, %s. At most 300 s are allowed. Check your "+
		"clock and time zone.",
		"请求时间比统筹区"+zh+" %d 秒（现为 %s），允许偏差 300 秒。请校对时钟和时区。",
		int64(now.Sub(at).Abs().Round(time.Second)/time.Second), client.FormatTime(now))
}

// rawSignatureSize is that of R ‖ S.
const rawSignatureSize = 64

// readSignature returns the DER of a signature, or nil and what the text is instead.
func readSignature(text string) ([]byte, bilingual.Text) {
	const fix, fixZH = " Send the DER encoding of the signature in Base64.", "请发送 DER 编码的 Base64。"
	der, err := base64.StdEncoding.Strict().DecodeString(text)
	r, s := splitSignature(der)
	switch {
	case isHexSignature(text), isHexSignature(string(der)):
		return nil, bilingual.Text{EN: "Gongji-Signature is encoded in hex." + fix, ZH: "Gongji-Signature 为十六进制，" + fixZH}
	case err != nil:
		return nil, bilingual.Format(
			"Gongji-Signature is not standard Base64. Use + and /, pad with =, and do not insert line breaks.",
			"Gongji-Signature 不是标准 Base64：应使用 + 和 /，以 = 补齐，且不换行。")
	case r == nil && len(der) == rawSignatureSize:
		return nil, bilingual.Text{
			EN: "Gongji-Signature is raw R‖S of 64 bytes." + fix, ZH: "Gongji-Signature 为 64 字节的裸 R‖S，" + fixZH,
		}
	case r == nil:
		return nil, bilingual.Text{
			EN: "Gongji-Signature is not an SM2 signature." + fix, ZH: "Gongji-Signature 不是 SM2 签名，" + fixZH,
		}
	case r[0] >= 0x80 || s[0] >= 0x80:
		return nil, bilingual.Format(
			"The DER encoding of Gongji-Signature lacks a leading zero byte. Put 00 before an R or S that begins with "+
				"80 to FF.",
			"Gongji-Signature 的 DER 缺少前导零字节：R 或 S 的首字节为 80 至 FF 时，须在其前补 00。")
	case hasNeedlessZero(r) || hasNeedlessZero(s):
		return nil, bilingual.Format(
			"The DER encoding of Gongji-Signature has an extra zero byte. R and S may begin with 00 only before 80 to "+
				"FF.",
			"Gongji-Signature 的 DER 多了前导零字节：仅当 R 或 S 的首字节为 80 至 FF 时才补 00。")
	}
	return der, bilingual.Text{}
}

func isHexSignature(text string) bool {
	return len(text) >= 2*rawSignatureSize && strings.Trim(text, "0123456789abcdefABCDEF") == ""
}

func hasNeedlessZero(n []byte) bool { return len(n) > 1 && n[0] == 0 && n[1] < 0x80 }

// splitSignature returns the bytes of the two integers in a sequence as they are written, or nil.
func splitSignature(der cryptobyte.String) ([]byte, []byte) {
	var pair, r, s cryptobyte.String
	if len(der) <= crypto.SigMax && der.ReadASN1(&pair, asn1.SEQUENCE) && pair.ReadASN1(&r, asn1.INTEGER) &&
		pair.ReadASN1(&s, asn1.INTEGER) && der.Empty() && pair.Empty() && !r.Empty() && !s.Empty() {
		return r, s
	}
	return nil, nil
}

// adviseClaim explains a reason that only the owner of a key can come to. All others get one answer.
func adviseClaim(reason string, op Operation) bilingual.Text {
	switch reason {
	case "replay":
		return bilingual.Format(
			"The nonce was already used. Sign every attempt with a new nonce.",
			"该随机数已用过，每次发送都须换用新的并重新签名。")
	case "before_term":
		return bilingual.Format(
			"The request's time is before the election of the region's leader. Sign the request again. If the error "+
				"persists, your clock is behind.",
			"请求时间早于本届主节点上任时间，请重新签名；如持续出现，说明本机时钟偏慢。")
	case "role":
		roles := slices.DeleteFunc(Roles(), func(r Role) bool { return !r.May(op) })
		return advisef("This call requires a key with one of these roles: %s. Ask the region's security officers.",
			"此接口要求密钥具有以下角色之一：%s。请联系统筹区安全管理员。", strings.Join(wordsOf(roles), ", "))
	case "region", "rate", "nonces":
		return bilingual.Text{} // the code says it
	}
	return bilingual.Format(
		"The key, signature or client certificate was rejected. Test them with gateway platforms check.",
		"密钥、签名或客户端证书未通过验证，请用 gateway platforms check 排查。")
}
