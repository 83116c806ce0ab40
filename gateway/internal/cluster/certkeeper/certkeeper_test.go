package certkeeper_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/gateway/internal/cluster/certkeeper"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/trust"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// clearRing does not encrypt.
type clearRing struct{ crypto.KeyRing }

func (clearRing) Seal(_ string, text, _ []byte) ([]byte, error) { return bytes.Clone(text), nil }
func (clearRing) Open(_ string, text, _ []byte) ([]byte, error) { return bytes.Clone(text), nil }

// bed is a node with the log that its Keeper sees.
type bed struct {
	*certkeeper.Keeper

	t        *testing.T
	dir      string
	now      time.Time
	root     tlsca.CA // of the nodes
	issuer   tlsca.Issuer
	status   consensus.Status
	leader   string
	inForce  ledger.InForce
	other    *certkeeper.Keeper
	audited  []string
	registry *prometheus.Registry
}

func (b *bed) Status() consensus.Status  { return b.status }
func (*bed) Members() []consensus.Member { return []consensus.Member{{ID: "other"}} }

func (b *bed) Leadership() (consensus.Leadership, <-chan struct{}) {
	return consensus.Leadership{LeaderID: b.leader}, nil
}

func (b *bed) AskNode(context.Context, string, []byte) ([]byte, error) {
	if b.other == nil {
		return []byte("not a list"), nil
	}
	return b.other.Answer(), nil
}

func newBed(t *testing.T) *bed {
	t.Helper()
	b := &bed{t: t, dir: t.TempDir(), leader: "other", now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	b.status = consensus.Status{ID: "bj1", Peers: []string{"bj1"}}
	b.inForce.Platforms = map[string]*access.PlatformKey{"h-1": {ID: "h-1", Platform: "hospital"}}
	b.root = must(tlsca.NewRoot("nodes", b.now))
	b.issuer.Platforms = must(tlsca.NewLoneRoot("platforms", b.now)) // as in a region of release 0.3.0
	b.replaceCA()
	b.writeNodeFile(b.issuer.Nodes, b.now)
	b.restart()
	return b
}

func (b *bed) replaceCA() {
	b.status.AppliedIndex++
	b.issuer.Nodes = must(b.root.Online(b.now))
	b.inForce.Upkeep = &access.UpkeepRecord{Issuer: access.SealedSecret{Sealed: must(b.issuer.Seal(clearRing{}, ""))}}
}

func (b *bed) file() string { return filepath.Join(b.dir, "node.pem") }

// writeNodeFile stores the key in the file of the certificate.
func (b *bed) writeNodeFile(ca tlsca.CA, at time.Time) {
	key, public, _ := tlsca.NewKey()
	text := must(ca.Issue(tlsca.Leaf{Name: "bj1", Hosts: []string{"127.0.0.1"}, Public: public}, at))
	must(0, os.WriteFile(b.file(), append(text, key...), 0o600))
}

func (b *bed) restart() {
	b.registry = prometheus.NewRegistry()
	b.Keeper = must(certkeeper.New(certkeeper.Deps{
		Log: b, InForce: func() ledger.InForce { return b.inForce }, Ring: clearRing{}, PeerFile: b.file(), DataDir: b.dir,
		ChecksPlatforms: true, DoubtsClock: func() bool { return false }, Now: func() time.Time { return b.now },
		Logger: slog.New(slog.DiscardHandler), Registerer: b.registry,
		Audit: func(event string, attrs ...slog.Attr) { b.audited = append(b.audited, fmt.Sprint(event, attrs)) },
	}))
}

func (b *bed) pass(days int) { b.now = b.now.AddDate(0, 0, days) }

func (b *bed) certify(ca tlsca.CA, name string) []*x509.Certificate {
	_, public, _ := tlsca.NewKey()
	return must(tlsca.ParseChain(must(ca.Issue(tlsca.Leaf{Name: name, Public: public}, b.now))))
}

func TestNodeRenewsOnlyWhenDue(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		days            int
		prepare         func(b *bed)
		reason, finding string
	}{
		"young":      {days: 364},
		"half spent": {days: 366, reason: "half_spent"},
		"expired":    {days: 3000, reason: "expired"},
		"new CA":     {days: 9, prepare: (*bed).replaceCA, reason: "new_ca"},
		"replay":     {days: 9, prepare: func(b *bed) { b.writeNodeFile(must(b.root.Online(b.now)), b.now) }},
		"future": {
			prepare: func(b *bed) { b.writeNodeFile(b.issuer.Nodes, b.now.AddDate(1, 0, 0)) }, reason: "not_yet_valid",
		},
		"removed":      {days: 400, prepare: func(b *bed) { b.status.Peers = []string{"bj2"} }},
		"clock jumped": {days: 400, prepare: func(b *bed) { b.status.Refused = "clock_jump" }},
		"clock is off": {days: 400, prepare: func(b *bed) { b.status.ClockOffset = time.Hour }},
		"outside CA":   {days: 400, prepare: func(b *bed) { b.inForce.Upkeep = &access.UpkeepRecord{} }},
		"no opt-in":    {days: 400, prepare: func(b *bed) { b.inForce.Upkeep = nil }},
		"CA expired":   {days: 4000, finding: "cannot renew"},
		"other root": {
			prepare: func(b *bed) { b.writeNodeFile(must(tlsca.NewRoot("nodes", b.now)), b.now) }, finding: "not from",
		},
		"no room for a temporary file": {days: 400, finding: "cannot renew", prepare: func(b *bed) {
			long := filepath.Join(b.dir, strings.Repeat("n", 255)) // Permissions would not stop root.
			must(0, os.Rename(b.file(), long))
			must(0, os.Symlink(long, b.file()))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBed(t)
			if b.pass(c.days); c.prepare != nil {
				c.prepare(b)
			}
			old := must(tls.LoadX509KeyPair(b.file(), b.file())).Leaf
			_, _ = b.CatchUp(t.Context()), b.CatchUp(t.Context())
			leaf := must(tls.LoadX509KeyPair(b.file(), b.file())).Leaf
			if leaf.Equal(old) != (c.reason == "") || len(b.audited) != min(len(c.reason), 1) ||
				!strings.Contains(fmt.Sprint(b.audited), c.reason) {
				t.Errorf("audited %q", b.audited)
			}
			if c.reason != "" && (leaf.NotBefore.After(b.now) || !b.issuer.Nodes.HasSigned(leaf) ||
				leaf.VerifyHostname("127.0.0.1") != nil || tlsca.IsHalfSpent(leaf, b.now)) {
				t.Errorf("valid from %s to %s", leaf.NotBefore, leaf.NotAfter)
			}
			found := b.ListFindings()
			if len(found) != min(len(c.finding), 1) || !strings.Contains(fmt.Sprint(found), c.finding) {
				t.Errorf("findings: %v", found)
			}
		})
	}
}

func digestOf(chain []*x509.Certificate) string {
	sum := sha256.Sum256(chain[0].RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

func codeOf(_ any, err error) code.Code {
	if r, ok := code.AsRefusal(err); ok {
		return r.Code
	}
	must(0, err)
	return ""
}

// TestOnlyApprovedKeysGetCertificates.
func TestOnlyApprovedKeysGetCertificates(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	own, other := b.certify(b.issuer.Platforms, "hospital"), b.certify(b.issuer.Platforms, "clinic")
	ofNode := b.certify(b.issuer.Nodes, "hospital")
	b.pass(400)
	for name, c := range map[string]struct {
		key          access.PlatformKey
		chain        []*x509.Certificate
		renew, issue code.Code
	}{
		"by name":    {access.PlatformKey{Platform: "hospital"}, own, "", code.NotFound},
		"by key ID":  {access.PlatformKey{ID: "hospital"}, own, "", code.NotFound},
		"by digest":  {access.PlatformKey{CertDigest: digestOf(other)}, other, "", ""},
		"by subject": {access.PlatformKey{CertSubject: "CN=clinic"}, other, "", code.NotFound},
		"other name": {access.PlatformKey{Platform: "hospital"}, other, code.Forbidden, code.NotFound},
		"other key":  {access.PlatformKey{ID: "hospital", CertDigest: digestOf(other)}, own, code.Forbidden, code.NotFound},
		"of a node":  {access.PlatformKey{Platform: "hospital"}, ofNode, code.Forbidden, code.NotFound},
		"revoked":    {access.PlatformKey{CertDigest: digestOf(own), Revoked: b.now}, own, code.Forbidden, code.WrongState},
		"expired":    {access.PlatformKey{CertDigest: digestOf(own), Until: b.now}, own, code.Forbidden, code.WrongState},
	} {
		b.inForce.Platforms[name] = &c.key
		renewal, issue := codeOf(b.Renew(name, c.chain)), codeOf(b.Issue(name, c.chain[0].RawSubjectPublicKeyInfo))
		if renewal != c.renew || issue != c.issue {
			t.Errorf("%s: %q and %q", name, renewal, issue)
		}
	}
	for range 10 {
		must(b.Renew("h-1", own))
	}
	if got := codeOf(b.Renew("h-1", own)); got != code.RateLimited {
		t.Errorf("the eleventh renewal: %q", got)
	}
	b.pass(1)
	must(b.Renew("h-1", own))
	if b.pass(400); codeOf(b.Renew("h-1", own)) != code.Forbidden {
		t.Error("an expired certificate was renewed")
	}
}

// wantDays checks how long the platform's certificate is reported to last. 0 means that none is reported.
func (b *bed) wantDays(when string, want int) {
	b.t.Helper()
	must(0, b.CatchUp(b.t.Context()))
	all, got := b.Expiries(), 0
	if i := slices.IndexFunc(all, func(e trust.Expiry) bool { return e.Kind == trust.KindPlatform }); i >= 0 {
		got = int(all[i].DaysLeft(b.now))
	}
	if got != want {
		b.t.Errorf("%s: %d days instead of %d", when, got, want)
	}
}

// TestWarningFollowsTheCertificateInUse.
func TestWarningFollowsTheCertificateInUse(t *testing.T) {
	t.Parallel()
	b, second := newBed(t), newBed(t)
	_, public, _ := tlsca.NewKey()
	text := must(b.issuer.Platforms.Issue(tlsca.Leaf{Name: "hospital", Public: public}, b.now))
	must(0, certkeeper.Seed(b.dir, "h-1", text))
	b.restart()
	b.wantDays("seeded", 730)
	if kinds := fmt.Sprint(b.Expiries()); strings.Count(kinds, "root_ca") != 2 || strings.Count(kinds, "online_ca") != 1 {
		t.Error(kinds)
	}
	old := must(tlsca.ParseChain(text))
	b.pass(700)
	b.NoteUse("h-1", old[0])
	next := must(tlsca.ParseChain([]byte(must(b.Renew("h-1", old)).Certificate)))
	b.wantDays("fetched, but not used", 30)
	b.restart()
	b.wantDays("after a restart", 30)
	b.other, second.now = second.Keeper, b.now
	second.NoteUse("h-1", next[0])
	b.wantDays("used on another node", 730)
	b.pass(2)
	b.NoteUse("h-1", old[0])
	b.wantDays("a second machine uses the old one", 28)
	b.pass(8)
	b.wantDays("that machine has stopped", 720)
	b.inForce.Platforms["h-1"].Revoked = b.now
	b.wantDays("revoked", 0)
}

func TestListIsBounded(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	leaf := b.certify(b.issuer.Platforms, "hospital")[0]
	for i := range 7000 {
		id := fmt.Sprintf("%064d", i)
		b.inForce.Platforms[id] = &access.PlatformKey{ID: id}
		b.NoteUse(id, leaf)
	}
	must(0, b.CatchUp(t.Context()))
	if size := len(b.Answer()); size > consensus.AskMax || len(b.Expiries()) != 103 || len(b.ListFindings()) != 1 {
		t.Errorf("%d bytes, %d expiries, %v", size, len(b.Expiries()), b.ListFindings())
	}
}

func TestRejectedHandshakesAreReported(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	own, roots := must(tls.LoadX509KeyPair(b.file(), b.file())), x509.NewCertPool()
	roots.AppendCertsFromPEM(b.root.Root)
	server, clock := httptest.NewUnstartedServer(http.NotFoundHandler()), func() time.Time { return b.now }
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
		Time: clock,
	}
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	b.WatchHandshakes(t.Context(), certkeeper.ListenerAPI, server.Config)
	watch, closed := server.Config.ConnState, make(chan struct{})
	server.Config.ConnState = func(c net.Conn, state http.ConnState) {
		if watch(c, state); state == http.StateClosed {
			closed <- struct{}{}
		}
	}
	server.StartTLS()
	defer server.Close()
	present := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }
	for _, config := range []*tls.Config{
		{RootCAs: roots, Time: clock, GetClientCertificate: present},
		{RootCAs: roots, Time: clock, GetClientCertificate: present},
		{RootCAs: roots, Time: clock},
		nil, // a load balancer's probe
	} {
		c := must(net.Dial("tcp", server.Listener.Addr().String()))
		if config != nil {
			config.ServerName = "127.0.0.1"
			_, _ = tls.Client(c, config).Read(make([]byte, 1))
		}
		must(0, c.Close())
		<-closed
	}
	counts := map[string]float64{}
	for _, m := range must(b.registry.Gather())[0].GetMetric() {
		if n := m.GetCounter().GetValue(); n > 0 {
			counts[m.GetLabel()[1].GetValue()] = n
		}
	}
	if fmt.Sprint(counts) != "map[no_certificate:1 unknown_ca:2]" || len(b.audited) != 1 ||
		!strings.Contains(b.audited[0], "subject=CN=bj1 reason=unknown_ca not_after=2028-12-31") {
		t.Errorf("%v, %q", counts, b.audited)
	}
}
