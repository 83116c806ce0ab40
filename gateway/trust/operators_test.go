package trust_test

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
)

// tokenCA is a root, an intermediate CA, one operator's token, and a node that trusts them.
type tokenCA struct {
	t         *testing.T
	now       time.Time
	root, sub *cert.Issuer
	request   *cert.Request
	holder    operator.Registration
	config    config.Operators
	watch     *textfile.Watch
	node      *trust.Operators
}

func newTokenCA(t *testing.T) *tokenCA {
	t.Helper()
	c, der, dir := &tokenCA{t: t, now: validYears(0, 1).NotBefore}, must[[]byte](t), t.TempDir()
	newKey := func(name string) crypto.Private {
		key := must[crypto.Private](t)(emm.New().Generate())
		request := der(cert.NewRequest(key, cert.Name{Country: "CN", Common: name}, nil))
		c.request = must[*cert.Request](t)(cert.ParseRequest(emm.New(), request))
		return key
	}
	key := newKey("root")
	root := der(cert.NewRoot(key, cert.Name{Country: "CN", Common: "root"}, validYears(0, 9), 1))
	c.root = must[*cert.Issuer](t)(cert.NewIssuer(root, key))
	key = newKey("sub")
	c.sub = must[*cert.Issuer](t)(cert.NewIssuer(der(c.root.Authority(c.request, validYears(0, 5), 0)), key))
	key = newKey("测试员")
	c.holder = must[operator.Registration](t)(operator.EnrollToken(emm.New(), "wu", key.Public(),
		[]byte("a long passphrase"), make([]byte, operator.SaltSize), key.Sign))
	c.config = config.Operators{CAFile: filepath.Join(dir, "ca"), CRLFile: filepath.Join(dir, "crl")}
	c.write(c.config.CAFile, asPEM(root)+asPEM(c.sub.Certificate().Raw)+asPEM(root))
	c.start()
	return c
}

func asPEM(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func (c *tokenCA) start() {
	c.watch = &textfile.Watch{Clock: func() time.Time { return c.now }, Logger: slog.New(slog.DiscardHandler)}
	c.node = must[*trust.Operators](c.t)(trust.OpenOperators(c.config, emm.New(), c.watch))
}

func (c *tokenCA) write(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c *tokenCA) issue(years int) []byte {
	return must[[]byte](c.t)(c.sub.Sign(c.request, validYears(0, years)))
}

func (c *tokenCA) list(by *cert.Issuer, number int64, revoked ...[]byte) string {
	entries := make([]cert.Entry, len(revoked))
	for i, der := range revoked {
		entries[i] = cert.Entry{Serial: certificateSerial(c.t, der), Since: c.now}
	}
	der := must[[]byte](c.t)(by.List(entries, big.NewInt(number), c.now, c.now.AddDate(0, 0, 7)))
	return string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}))
}

// want checks the reason for rejecting a certificate, and what the status says. Either is empty if there is none.
func (c *tokenCA) want(der []byte, reason, status string) {
	c.t.Helper()
	got := ""
	if why := c.node.Check(&c.holder, der, c.now); why != nil {
		got = strings.TrimPrefix(why.Reason, "certificate_")
	}
	said := fmt.Sprint(c.node.Findings(c.now), c.watch.ListWarnings())
	if got != reason || !strings.Contains(said, status) || status == "" && said != "[] []" {
		c.t.Errorf("got %q and %s, want %q and %q", got, said, reason, status)
	}
}

// TestOperatorCertificates: a token needs a valid certificate for its own key, even while key folders
// still work.
func TestOperatorCertificates(t *testing.T) {
	t.Parallel()
	c, other := newTokenCA(t), newTokenCA(t)
	c.config.CRLFile = ""
	c.start()
	c.want(c.issue(1), "", "")
	c.want(nil, "missing", "")
	c.want([]byte("text"), "key", "")
	c.want(must[[]byte](t)(c.sub.Sign(other.request, validYears(0, 1))), "key", "")
	c.want(must[[]byte](t)(c.sub.Seal(other.request, c.holder.Public, validYears(0, 1))), "key", "")
	c.want(must[[]byte](t)(other.sub.Sign(c.request, validYears(0, 1))), "issuer_unknown", "")
	c.now = c.now.AddDate(4, 11, 0)
	c.want(c.issue(1), "validity", "expires soon")
	c.want(c.issue(5), "", "expires soon")
	c.holder.Iterations = operator.Iterations
	c.want(nil, "", "expires soon")
	c.config.RequireCertificates = true
	c.start()
	c.want(nil, "missing", "expires soon")
	for _, text := range []string{"", asPEM(c.sub.Certificate().Raw), asPEM(c.issue(1))} {
		c.write(c.config.CAFile, text)
		if _, err := trust.OpenOperators(c.config, emm.New(), nil); err == nil {
			t.Errorf("accepted as the CAs: %q", text)
		}
	}
}

// TestOperatorRevocationLists: a bad or outdated list neither undoes a revocation nor locks others out.
func TestOperatorRevocationLists(t *testing.T) {
	t.Parallel()
	c := newTokenCA(t)
	lost, kept, file := c.issue(1), c.issue(1), c.config.CRLFile
	c.want(kept, "revocation_list", "cannot log in")
	c.write(file, c.list(c.root, 1))
	c.want(kept, "", "has no revocation list")
	large := strings.Repeat("\n", textfile.SmallMax) + c.list(c.root, 1)
	c.write(file, large+c.list(c.sub, 1))
	c.want(lost, "", "")
	c.write(file, large+c.list(c.sub, 2, lost))
	c.want(lost, "revoked", "")
	next := c.list(c.sub, 3)
	for _, bad := range []string{"", c.list(c.sub, 1), next[:99], next + c.list(c.sub, 4), c.list(newTokenCA(t).sub, 3)} {
		c.write(file, c.list(c.root, 1)+bad)
		c.want(lost, "revoked", "previous contents")
		c.want(kept, "", "previous contents")
	}
	c.now = c.now.AddDate(0, 1, 0)
	c.want(lost, "revoked", "outdated")
	c.want(kept, "", "outdated")
	c.write(file, c.list(c.root, 2, c.sub.Certificate().Raw)+c.list(c.sub, 3))
	c.want(kept, "revoked", "")
}

func TestReadOperatorCertificate(t *testing.T) {
	t.Parallel()
	c := newTokenCA(t)
	der := c.issue(1)
	seal := asPEM(must[[]byte](t)(c.sub.Seal(c.request, c.root.Certificate().Public, validYears(0, 1))))
	for text, good := range map[string]bool{
		string(der): true, base64.StdEncoding.EncodeToString(der): true, seal + asPEM(der): true,
		"\ufeff" + strings.ReplaceAll(asPEM(der), "\n", "\r\n"): true,
		"": false, seal: false, asPEM(der) + asPEM(c.issue(2)): false, string(der[:99]): false,
	} {
		c.write(c.config.CAFile, text)
		if _, err := trust.ReadOperatorCertificate(c.config.CAFile); good != (err == nil) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
