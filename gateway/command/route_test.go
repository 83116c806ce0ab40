//go:build !race

package command_test

// This file tests how a profile follows its region, and which calls are retried.

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/tlsca"
)

// fakeMember is a node that the CA of profileHome has certified.
type fakeMember struct {
	*httptest.Server

	roster atomic.Pointer[admin.Roster]
	fault  atomic.Pointer[func(http.ResponseWriter)] // for the next call with a session
	calls  atomic.Int32                              // with a session
}

func newFakeMember(t *testing.T, region, name string, certificates ...tls.Certificate) *fakeMember {
	t.Helper()
	m := &fakeMember{}
	m.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get("Authorization") != "" && q.URL.Path != "/readyz" {
			m.calls.Add(1)
			if fault := m.fault.Swap(nil); fault != nil {
				(*fault)(w)
				return
			}
			if text, err := json.Marshal(m.roster.Load()); err == nil && m.roster.Load() != nil {
				w.Header().Set(admin.RosterHeader, string(text))
			}
		}
		_ = json.NewEncoder(w).Encode(admin.Caller{Node: name, Region: region, Operator: q.Header.Get("Authorization")})
	}))
	m.TLS = &tls.Config{Certificates: certificates, MinVersion: tls.VersionTLS13}
	m.StartTLS()
	t.Cleanup(m.Close)
	return m
}

func formRegion(generation uint64, members ...*fakeMember) {
	roster := &admin.Roster{Region: "110000", Generation: generation}
	for _, m := range members {
		roster.Nodes = append(roster.Nodes, m.URL)
		m.roster.Store(roster)
	}
}

func (h profileHome) enrollAt(m *fakeMember) {
	h.write("profiles.yaml", "default: a\nprofiles: {a: {admin: '"+m.URL+"', ca: ca.crt, session: a.session}}", 0o600)
}

// TestProfileFollowsItsRegion replaces a node, and restores the region twice at new addresses.
func TestProfileFollowsItsRegion(t *testing.T) {
	h := newProfileHome(t)
	var n []*fakeMember
	for _, name := range []string{"n0", "n1", "n2", "n3", "n4"} {
		n = append(n, newFakeMember(t, "110000", name))
	}
	h.enrollAt(n[0])
	formRegion(0, n[0], n[1])
	h.expect("whoami --admin "+n[1].URL, `0 .*Bearer a, .* at n1`)
	h.expect("whoami", `0 .* at n0`)
	n[0].Close()
	h.expect("operators lock li", `0 .*retrying.*cannot reach.*in effect`)
	h.expect("console", `0 .*\n`+n[1].URL+"/console/")
	h.expect("drain --reason x", `1 .*cannot reach`)
	h.expect("whoami --admin "+n[0].URL, `1 .*cannot reach`)
	h.expect("recovery show --wait 200ms --admin "+n[0].URL, `1 .*retrying.*cannot reach`)

	formRegion(0, n[1], n[2])
	h.expect("whoami", `0 .*retrying.* at n1`)
	h.expect("whoami", `0 profile[^\n]*\nBearer a`)
	h.expect("drain --reason x", `1 .*cannot reach`)
	n[1].Close()
	h.expect("whoami", `0 .* at n2`)

	formRegion(0, n[3]) // a copy, while the region still runs
	h.expect("whoami --admin "+n[3].URL, `0 .* at n3`)
	h.expect("whoami", `0 .* at n2`)
	n[2].Close()
	h.expect("whoami --admin "+n[3].URL, `0 .*now uses these nodes`)
	h.expect("whoami", `0 .* at n3`)
	formRegion(1, n[4]) // a recovery, although an old node responds
	h.expect("whoami --admin "+n[4].URL, `0 .*now uses these nodes`)
	h.expect("whoami", `0 .* at n4`)

	h.enrollAt(n[3])
	h.expect("whoami", `0 .* at n3`)
	h.write("a.nodes", "{", 0o600)
	h.expect("whoami", `0 .* at n3`)
}

// TestNewProfileKnowsItsNodes: the first node is down when the profile is first used.
func TestNewProfileKnowsItsNodes(t *testing.T) {
	h, r := newProfileHome(t), &trial{t: t, dir: t.TempDir()}
	r.copyOfficers(&officersOfSetup)
	down, up := newFakeMember(t, "110000", "down"), newFakeMember(t, "110000", "up")
	down.Close()
	enroll := "operators enroll --name chen --out $DIR/card --ca $DIR/ca.crt --key " + r.path("chen") +
		" --key-passphrase-file " + r.path("one") + " --passphrase-file " + r.path("two") + " --admin " + down.URL
	h.expect(enroll+",127.0.0.1:1", `2 .*write each node as https`)
	h.expect(enroll+"，"+up.URL+"/", `0 `)
	h.write("chen.session", "chen", 0o600)
	h.expect("whoami --profile chen", `0 .*retrying.*Bearer chen, .* at up`)
}

// TestProfileKeepsItsSessionInItsRegion: neither a mistyped address nor a reused one receives the session.
func TestProfileKeepsItsSessionInItsRegion(t *testing.T) {
	h := newProfileHome(t)
	root, err := tlsca.NewRoot("another", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(root.Certificate, root.Key)
	if err != nil {
		t.Fatal(err)
	}
	own, neighbor := newFakeMember(t, "110000", "own"), newFakeMember(t, "310000", "neighbor")
	uncertified := newFakeMember(t, "110000", "uncertified", pair)
	h.enrollAt(own)
	formRegion(0, own, neighbor, uncertified)
	for range 2 { // before and after the profile has learned its region
		h.expect("whoami --profile a --admin "+neighbor.URL, `2 .*belongs to region "310000"`)
		h.expect("whoami --ca $DIR/ca.crt --admin "+neighbor.URL, `0 no login`)
		h.expect("whoami --profile a --admin "+uncertified.URL, `1 .*certificate`)
		h.expect("whoami --admin "+uncertified.URL, `1 cannot reach.*certificate`)
		h.expect("whoami --ca $DIR/ca.crt --session $DIR/flag.session --admin "+own.URL, `0 Bearer flag`)
		h.expect("whoami", `0 .* at own`)
	}
	own.Close()
	h.expect("whoami", `[12] .*cannot reach`)
	if calls := neighbor.calls.Load() + uncertified.calls.Load(); calls > 0 {
		t.Errorf("the session has left its region %d times", calls)
	}
}

// TestRetryNeverRepeatsAChange: a change is sent again only if the node says that it was not applied.
func TestRetryNeverRepeatsAChange(t *testing.T) {
	h := newProfileHome(t)
	one, two := newFakeMember(t, "110000", "one"), newFakeMember(t, "110000", "two")
	h.enrollAt(one)
	formRegion(0, one, two)
	h.expect("whoami", "0 ")
	reject := func(status int, code, unapplied string) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) {
			w.Header().Set(admin.UnappliedHeader, unapplied)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, `{"code":"`+code+`","detail":"An election runs."}`)
		}
	}
	hangUp := func(http.ResponseWriter) { panic(http.ErrAbortHandler) }
	const change = "operators lock li"
	for _, c := range []struct {
		line  string
		fault func(http.ResponseWriter)
		calls int32
		want  string
	}{
		{"whoami", hangUp, 2, `0 .*retrying.* at two`},
		{"whoami", reject(503, "no_leader", ""), 2, `0 .*retrying.*An election runs.* at two`},
		{"whoami --admin " + one.URL, reject(503, "no_leader", ""), 2, `0 .*An election runs.* at one`},
		{"status", reject(503, "no_leader", "true"), 1, `1 `},
		{change, reject(503, "no_leader", "true"), 2, `0 .*retrying`},
		{change, reject(503, "no_leader", ""), 1, `1 .*no_leader`},
		{change, reject(504, "timeout", ""), 1, `1 .*may have been carried out`},
		{change, hangUp, 1, `1 .*may have been carried out`},
	} {
		one.calls.Store(0)
		two.calls.Store(0)
		one.fault.Store(&c.fault)
		if h.expect(c.line, c.want); one.calls.Load()+two.calls.Load() != c.calls {
			t.Errorf("%s: %d and %d calls, want %d in all", c.line, one.calls.Load(), two.calls.Load(), c.calls)
		}
	}
}
