package api_test

import (
	"encoding/base64"
	"encoding/hex"
	"strings"
	"testing"

	"gongji/gateway/internal/domain/payment"
)

// TestAdviceOnHeaders: each mistake of form is named, and alike for a key that exists and one that does not.
func TestAdviceOnHeaders(t *testing.T) {
	t.Parallel()
	a := newAuthEnv(t)
	low, high := strings.Repeat("\x11", 32), strings.Repeat("\x99", 32)
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	for _, c := range [][3]string{
		{"Gongji-Time", "2026-11-20T12:00:00.123", "no time zone"},
		{"Gongji-Time", "2026-11-20 12:00:00", "no time zone"},
		{"Gongji-Time", "1795147200", "RFC 3339"},
		{"Gongji-Time", "2026-11-20T12:00:00Z", "28800 s ahead"},
		{"Gongji-Time", "2026-11-20T11:50:00+08:00", "600 s behind"},
		{"Gongji-Nonce", "12345678", "has 8 characters"},
		{"Gongji-Nonce", "", "Gongji-Nonce is missing"},
		{"Gongji-Signature", encode(low + high), "raw R‖S"},
		{"Gongji-Signature", hex.EncodeToString([]byte(low + high)), "hex"},
		{"Gongji-Signature", encode(hex.EncodeToString([]byte(low + high))), "hex"},
		{"Gongji-Signature", encode("\x30\x44\x02\x20" + low + "\x02\x20" + high), "lacks a leading zero"},
		{"Gongji-Signature", encode("\x30\x45\x02\x21\x00" + low + "\x02\x20" + low), "an extra zero byte"},
		{"Gongji-Signature", "ab-_", "standard Base64"},
		{"Gongji-Signature", encode("\x30\x44\x02\x20" + low + "\x02\x20" + low), "was rejected"},
	} {
		answers := map[string]bool{}
		for _, k := range []key{a.writer, a.stranger, a.revoked} {
			headers := append(a.freshHeaders(t, k, "GET /v1/rules", ""), c[0], c[1])
			r := a.sendRequest(t, a.follower, "GET", "/v1/rules", "", headers...)
			if answers[string(r.body)] = true; r.status != 401 || !strings.Contains(r.problem.Detail, c[2]) {
				t.Errorf("%q: %s", c, r.body)
			}
		}
		if len(answers) != 1 {
			t.Errorf("%q tells keys apart: %v", c, answers)
		}
	}
}

func TestAdviceOnBodies(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	for _, c := range [][3]string{
		{paymentBody().set("/amount", 20).String(), "/amount", `"20.00"`},
		{paymentBody().set("/visit_date", "20261120").String(), "/visit_date", "YYYY-MM-DD"},
		{paymentBody().set("/purpose", "门诊").String(), "/purpose", "outpatient"},
		{paymentBody().set("/allowPartial", true).String(), "/allowPartial", "allow_partial"},
		{paymentBody().set("/allow_partial", "true").String(), "/allow_partial", "true or false"},
		{"\x1f\x8b\x08\x00", "/", "gzip"},
		{"{\"name\":\"\xd5\xc5\xc8\xfd\"}", "/", "GBK"},
		{"\xff\xfe{\x00\"\x00", "/", "UTF-16"},
		{"amount=1", "/", "byte 1"},
	} {
		r := e.sendRequest(t, e.leader, "POST", "/v1/payments", c[0])
		if r.status != 400 || r.problem.Field != c[1] || !strings.Contains(r.problem.Detail, c[2]) {
			t.Errorf("%q: %s", c[1:], r.body)
		}
	}
	padded := paymentBody().set("/institution/code", " H1\u3000").set("/beneficiary/region", "350100  ")
	r := e.sendRequest(t, e.leader, "POST", "/v1/payments", "\ufeff"+padded.String())
	if o, _ := e.service.last.(payment.Order); r.status != 201 || o.Institution != "H1" {
		t.Errorf("a byte-order mark and blanks: %s", r.body)
	}
}

// TestEveryBadRequestHasAdvice: no 400 is without its field, or says only what its title says.
func TestEveryBadRequestHasAdvice(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	for line, cases := range map[string][]refusalCase{
		"POST /v1/grants": grantCases(), "POST /v1/payments": paymentCases(), "PATCH /v1/grants/g1": patchCases(),
		"PUT /v1/beneficiaries/order": orderCases(),
	} {
		method, target, _ := strings.Cut(line, " ")
		for _, c := range cases {
			p := e.sendRequest(t, e.leader, method, target, c.body).problem
			if p.Status == 400 && (p.Field == "" || p.Detail == p.Title || p.DetailZH == p.TitleZH) {
				t.Errorf("%s %s: %+v", line, c.name, p)
			}
		}
	}
}
