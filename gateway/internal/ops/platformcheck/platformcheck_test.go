//go:build integration

package platformcheck_test

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/ops/platformcheck"
	"gongji/gateway/internal/support/finding"
	"gongji/internal/freeport"
)

// shell runs commands in the test's folder: keys and signatures are OpenSSL's, as integrators' are.
func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "bash", "-ec", script).Output()
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	return string(out)
}

// newKey goes to a new folder with key.pem, public.pem and a certificate for TLS, and returns the bare private key.
func newKey(t *testing.T) []byte {
	t.Helper()
	t.Chdir(t.TempDir())
	return []byte(shell(t, `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:SM2 -out key.pem
		openssl pkey -in key.pem -pubout -out public.pem
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout tls.key -out tls.crt -subj /CN=test \
			-addext subjectAltName=IP:127.0.0.1
		openssl ec -in key.pem -outform DER`))[7:39]
}

func save(t *testing.T, text string) string {
	t.Helper()
	if err := os.WriteFile("file", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "file"
}

// expect runs the check, which must fail so often and say all of want.
func expect(t *testing.T, o platformcheck.Options, failures int, want ...string) string {
	t.Helper()
	out := ""
	o.Suite, o.Clock, o.Report = emm.New(), time.Now, func(f platformcheck.Finding) {
		out += f.String() + "\n"
		if f.Verdict != finding.Good && (f.FixZH == "" || f.FixEN == "") {
			t.Errorf("no cure: %s", f)
		}
	}
	right := platformcheck.Run(t.Context(), o) == (failures == 0) && strings.Count(out, "FAIL ") == failures
	for _, w := range want {
		right = right && strings.Contains(out, w)
	}
	if !right {
		t.Errorf("want %d failures and %q, got\n%s", failures, want, out)
	}
	return out
}

// TestKeyForms: the check reads every form, but passes only those that the clients load.
func TestKeyForms(t *testing.T) {
	d := newKey(t)
	public := shell(t, "openssl pkey -in key.pem -pubout -outform DER | tail -c 65 | openssl base64 -A")
	pem, digits, b64 := shell(t, "cat key.pem"), hex.EncodeToString(d), base64.StdEncoding.EncodeToString(d)
	for name, text := range map[string]string{
		"PKCS8": pem, "bare": string(d), "hex": digits + "\n", "Base64": b64, "BigInteger": "0x00" + strings.ToUpper(digits),
		"SEC1":        shell(t, "openssl ecparam -name SM2; openssl ec -in key.pem"),
		"SEC1 DER":    shell(t, "openssl ec -in key.pem -outform DER -no_public"),
		"PKCS8 DER":   shell(t, "openssl pkcs8 -topk8 -nocrypt -in key.pem -outform DER"),
		"explicit":    shell(t, "openssl ec -in key.pem -param_enc explicit"),
		"no armour":   shell(t, "grep -v KEY- key.pem"),
		"with others": shell(t, "cat tls.crt key.pem public.pem"),
		"Notepad":     "\ufeff" + strings.ReplaceAll(pem, "\n", "\r\n"),
		"UTF-16":      "\xff\xfe" + strings.Join(strings.Split(pem, ""), "\x00") + "\x00",
		"JSON":        fmt.Sprintf("%q", pem),
		"CRLF":        strings.ReplaceAll(pem, "\n", "\r\n"),
		"parameters":  shell(t, "openssl ecparam -name SM2; cat key.pem"),
		"compressed":  shell(t, "openssl ec -in key.pem -conv_form compressed | openssl pkcs8 -topk8 -nocrypt"),
		"no point":    shell(t, "openssl ec -in key.pem -no_public | openssl pkcs8 -topk8 -nocrypt"),
	} {
		t.Run(name, func(t *testing.T) {
			failures, form := 1, "--convert"
			if name == "PKCS8" || name == "CRLF" {
				failures, form = 0, "the clients can load"
			}
			expect(t, platformcheck.Options{KeyFile: save(t, text)}, failures, form,
				"private key, and the public key to register is: "+public+"\n")
		})
	}
	for _, file := range []string{"public.pem", save(t, public)} {
		expect(t, platformcheck.Options{KeyFile: file}, 0, "only an SM2 public key", public)
		expect(t, platformcheck.Options{KeyFile: file, URL: "none"}, 2, "cannot sign")
	}
	for _, o := range []platformcheck.Options{{KeyFile: digits}, {KeyFile: "key.pem", RequestFile: save(t, digits)}} {
		want := "cannot be read"
		if o.RequestFile != "" {
			want = "cannot be parsed"
		}
		if out := expect(t, o, 1, want); strings.Contains(out, digits) {
			t.Error("the private key is printed")
		}
	}
}

func TestWrongKeys(t *testing.T) {
	d := newKey(t)
	for _, c := range [][2]string{
		{"cat tls.key", "P-256"},
		{"openssl ec -in tls.key -no_public", "P-256"},
		{"openssl ec -in tls.key -no_public -param_enc explicit", "not an SM2 key"},
		{"openssl pkey -in tls.key -pubout", "P-256"},
		{"openssl genrsa 1024", "RSA"},
		{"openssl genrsa -traditional 1024", "RSA"},
		{"openssl pkey -in key.pem -aes128 -passout pass:test", "encrypted"},
		{"openssl ec -in key.pem -aes128 -passout pass:test", "encrypted"},
		{"openssl pkcs12 -export -nocerts -inkey key.pem -passout pass:test", "PKCS#12"},
		{"cat tls.crt", "certificate"},
		{"openssl x509 -in tls.crt -outform DER", "certificate"},
		{"cat key.pem tls.key", "more than one"},
		{"openssl ec -in key.pem -outform DER | head -c 113; printf 12345678", "does not match"},
		{"sed 3d key.pem", "a complete SM2 key"},
		{"printf %064d 0", "a complete SM2 key"},
		{"printf " + hex.EncodeToString(d[:16]), "a complete SM2 key"},
		{"true", "is empty"},
	} {
		expect(t, platformcheck.Options{KeyFile: save(t, shell(t, c[0]))}, 1, c[1])
	}
}

func TestRequests(t *testing.T) {
	newKey(t)
	const body, at, nonce = `{"name": "张"}`, "2026-11-20T10:00:00+08:00", "0123456789abcdef"
	const id = "-sigopt distid:" + crypto.UserID
	sum := func(text string) string { return fmt.Sprintf("%x", emm.New().Sum([]byte(text))) }
	digest := sum(body)
	right := "POST\n/v1/x?a=%2B\n" + at + "\n" + nonce + "\n" + digest + "\n"
	sign := func(flags string, changes ...string) string {
		save(t, strings.NewReplacer(changes...).Replace(right))
		return shell(t, "openssl dgst -sm3 -sign key.pem "+flags+" file | openssl base64 -A")
	}
	good := sign(id)
	request := "POST /v1/x?a=%2B HTTP/1.1\r\nHost: node\r\nGongji-Key: k\r\nGongji-Time: " + at + "\r\nGongji-Nonce: " +
		nonce + "\r\nGongji-Signature: " + good + "\r\n\r\n" + body + "\n"
	for _, c := range [][]string{ // what is replaced in the request, by what, and the failures
		{"\r\n", "\n"},
		{"POST /v1/x?a=%2B HTTP/1.1", "\ufeffPOST http://node/v1/x?a=%2B"},
		{"Host: node", "Content-Length: 15"},
		{"Host: node", "Content-Length: 13", "Content-Length is not"},
		{"Gongji-Key", "Key", "Gongji-Key"},
		{"+08:00", "", "Gongji-Time", "signed text differs"},
		{nonce, "1", "Gongji-Nonce", digest},
		{good, strings.Repeat("ab", 70), "hex-encoded"},
		{good, strings.Repeat("A", 86) + "==", "raw"},
		{good, "a_b-", "not standard Base64"},
		{good, "MAYCAYACAQE=", "not strict DER"},
		{good, sign(id, digest+"\n", digest), "last line feed"},
		{good, sign(id, "\n", "\r\n"), "CRLF"},
		{good, sign(id, "\n", ""), "no line feeds"},
		{good, sign(id, "%2B", "+"), "before URL encoding"},
		{good, sign(id, "/v1", "https://node/v1"), "full URL"},
		{good, sign(id, digest, sum("")), "empty body"},
		{good, sign(id, digest, sum("{\"name\":\"\xd5\xc5\"}")), "white space", "GBK"},
		{good, sign(id, right, shell(t, "openssl dgst -sm3 -binary "+save(t, right))), "hashed before"},
		{good, sign("-sigopt distid:", "?a=%2B", "", digest, strings.ToUpper(digest)), "ID is empty", "query", "upper-case"},
	} {
		file := save(t, strings.ReplaceAll(request, c[0], c[1]))
		expect(t, platformcheck.Options{KeyFile: "public.pem", RequestFile: file}, len(c[2:]), c[2:]...)
	}
}

func serve(t *testing.T, secured *tls.Config, h http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewUnstartedServer(h)
	s.TLS, s.Config.ErrorLog = secured, slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	if t.Cleanup(s.Close); secured != nil {
		s.StartTLS()
	} else {
		s.Start()
	}
	return s.Listener.Addr().String()
}

// ailing answers as a gateway that is not ready and cannot deliver. The testnet's tests check a real one.
func ailing(w http.ResponseWriter, r *http.Request) {
	text, ok := map[string]string{
		"/v1/rules":             `{"annual_share":"0.60"}`,
		"/readyz":               `{"ready":false,"reasons":["no\u001bdirectory"]}`,
		"/v1/notices/addresses": `{"addresses":[{"url":"a","failure":"HTTP 500"},{"url":"b","missed":2},{"url":"c"}]}`,
	}[r.URL.Path]
	if !ok {
		w.WriteHeader(http.StatusBadRequest)
		text = `{"type":"urn:gongji:problem:invalid_request","code":"invalid_request"}`
	}
	_, _ = io.WriteString(w, text)
}

func TestAddresses(t *testing.T) {
	newKey(t)
	pair, err := tls.LoadX509KeyPair("tls.crt", "tls.key")
	if err != nil {
		t.Fatal(err)
	}
	own := []tls.Certificate{pair}
	plain := serve(t, nil, http.NotFound)
	secured := serve(t, &tls.Config{Certificates: own, ClientAuth: tls.RequireAnyClientCert}, ailing)
	strict := serve(t, &tls.Config{Certificates: own, ClientAuth: tls.RequireAndVerifyClientCert}, ailing)
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		switch addr {
		case "unknown.test:443":
			return nil, &net.DNSError{IsNotFound: true}
		case "silent.test:443":
			return nil, context.DeadlineExceeded
		case "alias.test:443":
			addr = secured
		}
		return (&net.Dialer{}).DialContext(ctx, network, addr)
	}
	for want, o := range map[string]platformcheck.Options{
		"not a valid node address": {URL: plain},
		"without a path":           {URL: "http://" + plain + "/v1"},
		"cannot be resolved":       {URL: "https://unknown.test"},
		"request timed out":        {URL: "https://silent.test"},
		"connection was refused":   {URL: "http://" + freeport.Addr(t)},
		"not a gateway":            {URL: "http://" + plain},
		"redirected":               {URL: "http://" + serve(t, nil, http.RedirectHandler("/in", http.StatusFound).ServeHTTP)},
		"plain HTTP":               {URL: "https://" + plain},
		"https:// instead":         {URL: "http://" + secured},
		"not trusted":              {URL: "https://" + secured},
		"TLS files":                {URL: "https://" + secured, CAFile: "key.pem"},
		"different host name":      {URL: "https://alias.test", CAFile: "tls.crt"},
		"requires a client":        {URL: "https://" + secured, CAFile: "tls.crt"},
		"certificate was rejected": {URL: "https://" + strict, CAFile: "tls.crt", TLSCertFile: "tls.crt"},
	} {
		o.KeyFile, o.TLSKeyFile, o.Dial = "key.pem", "tls.key", dial
		expect(t, o, 1, want)
	}
	expect(t, platformcheck.Options{
		KeyFile: "key.pem", URL: "https://" + secured, CAFile: "tls.crt", TLSCertFile: "tls.crt", TLSKeyFile: "tls.key",
	}, 2, "not ready: no directory", "delivery is failing: a", "HTTP 500",
		"were delivered: b", "no deliveries are failing: c")
}
