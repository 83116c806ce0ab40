package raftlog_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/consensus/raftlog"
)

// Kinds of streams and calls, as they are on the wire.
const (
	raftStream, callStream, stateStream = 1, 2, 3

	proposeCall, askCall, indexCall, statusCall, entryCall, presenceCall, nodeCall = 1, 2, 3, 4, 5, 16, 17
)

// TestUnnamedCallerCannotWrite: without TLS, a stream that names no member is not served.
func TestUnnamedCallerCannotWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMemGroup(t, 3)
		r := consensustest.Start(t, g.cluster())
		leader := r.Leader()
		gone := (leader + 1) % 3
		if err := nodeOf(t, r, leader).RemoveNode(t.Context(), g.id(gone)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		conn, err := g.net.dialFrom(g.addrs[gone])(t.Context(), "tcp", g.addrs[leader])
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, _ = conn.Write(append([]byte{callStream}, raftlog.EncodeFrame(1, proposeCall, []byte("set k written"))...))
		_, _ = raftlog.ReadFrame(conn)
		if got := r.Get(leader, "k"); got != "" {
			t.Errorf("k is %q", got)
		}
	})
}

// certifiedGroup is a group in memory whose nodes have a certificate each, all for the same host.
type certifiedGroup struct {
	*group

	certs []*certificates
}

func newCertifiedGroup(t *testing.T, size int) *certifiedGroup {
	t.Helper()
	g := &certifiedGroup{group: newMemGroup(t, size)}
	authorities := x509.NewCertPool()
	for range size + 1 { // one is spare
		c := newCertificates(t)
		leaf, err := x509.ParseCertificate(c.client.Certificates[0].Certificate[0])
		if err != nil {
			t.Fatal(err)
		}
		authorities.AddCert(leaf)
		c.server.ClientCAs, c.server.SessionTicketsDisabled = authorities, true
		c.client.RootCAs, c.client.ServerName = authorities, "127.0.0.1"
		g.certs = append(g.certs, c)
	}
	g.handler = func(context.Context, []byte) []byte { return []byte("answer") }
	g.with = func(node int, c *raftlog.Config) {
		c.TLSServer, c.TLSClient = g.certs[node].server, g.certs[node].client
	}
	return g
}

// open opens a stream to a node with the certificate of another.
func (g *certifiedGroup) open(from, to int, kind byte) net.Conn {
	g.t.Helper()
	raw, err := g.net.dialFrom(g.addrs[from])(g.t.Context(), "tcp", g.addrs[to])
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { _ = raw.Close() })
	conn := tls.Client(raw, g.certs[from].client)
	if _, err = conn.Write([]byte{kind}); err != nil {
		g.t.Fatal(err)
	}
	return conn
}

// isServed makes a call, and reports whether it has succeeded.
func isServed(conn net.Conn, kind byte, payload string) bool {
	_, _ = conn.Write(raftlog.EncodeFrame(1, kind, []byte(payload)))
	answer, err := raftlog.ReadFrame(conn)
	const outcomeAt = 4 + 8
	return err == nil && answer[outcomeAt] == 0
}

// responds reports whether anything comes back for a request.
func responds(conn net.Conn, request string) bool {
	_, _ = conn.Write([]byte(request))
	n, _ := conn.Read(make([]byte, 1))
	return n > 0
}

// TestRemovedCertificateIsRefused: every kind of stream and call is served before the removal and refused after
// it, on a stream that was open and on a new one.
func TestRemovedCertificateIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newCertifiedGroup(t, 3)
		r := consensustest.Start(t, g.cluster())
		leader := r.Leader()
		gone, other := (leader+1)%3, (leader+2)%3
		const zeros, emptyVoteRequest = "\x00\x00\x00\x00\x00\x00\x00\x00", "\x01\x80"
		calls, votes := g.open(gone, leader, callStream), g.open(gone, other, raftStream)
		check := func(want bool) {
			for kind, payload := range map[byte]string{
				proposeCall: "add n 1", askCall: zeros, indexCall: "", entryCall: zeros, presenceCall: "", nodeCall: "",
			} {
				if isServed(calls, kind, payload) != want || isServed(g.open(gone, leader, callStream), kind, payload) != want {
					t.Errorf("call %d: want served %t", kind, want)
				}
			}
			if responds(g.open(gone, other, stateStream), zeros) != want {
				t.Errorf("the state: want served %t", want)
			}
			if responds(g.open(gone, other, raftStream), emptyVoteRequest) != want {
				t.Errorf("raft: want served %t", want)
			}
		}
		r.Do(other, "set k v") // a follower has no state to serve until it has applied a command
		check(true)
		if err := nodeOf(t, r, leader).RemoveNode(t.Context(), g.id(gone)); err != nil {
			t.Fatal(err)
		}
		check(false)
		if responds(votes, emptyVoteRequest) {
			t.Error("a stream for raft that was open is still served")
		}
		if got := r.Get(leader, "n"); got != "2" {
			t.Errorf("n is %q", got)
		}
	})
}

// TestRenewedCertificateIsAccepted: a member that comes back with a new key can forward commands.
func TestRenewedCertificateIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newCertifiedGroup(t, 3)
		r := consensustest.Start(t, g.cluster())
		renewed := (r.Leader() + 1) % 3
		_ = r.Stop(renewed)
		g.certs[renewed] = g.certs[3]
		r.Run(renewed)
		r.Do(renewed, "set k renewed")
	})
}

// TestKeyRenewedInPlaceSurvivesLeaderChange: a follower's key is renewed without a restart. Its stream to the
// next leader has the old key, and has carried only status calls.
func TestKeyRenewedInPlaceSurvivesLeaderChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newCertifiedGroup(t, 3)
		g.tune = func(u *raftlog.Tuning) { u.Heartbeat = time.Second }
		var current [3]atomic.Pointer[certificates]
		g.with = func(node int, c *raftlog.Config) {
			current[node].Store(g.certs[node])
			c.TLSServer = &tls.Config{
				MinVersion: tls.VersionTLS13, ClientAuth: tls.RequireAndVerifyClientCert,
				GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current[node].Load().server, nil },
			}
			c.RenewTLSClient = func() *tls.Config { return current[node].Load().client }
			c.TLSClient = c.RenewTLSClient()
		}
		r := consensustest.Start(t, g.cluster())
		leader := r.Leader()
		renewed, next := (leader+1)%3, (leader+2)%3
		r.Do(renewed, "set k before")
		time.Sleep(3 * time.Second)
		current[renewed].Store(g.certs[3])
		r.Do(renewed, "set k renewed")
		err := nodeOf(t, r, leader).PassLeadership(t.Context(), consensus.Member{ID: g.id(next), Addr: g.addrs[next]})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		if r.Leader() != next {
			t.Fatal("another node leads")
		}
		r.Do(renewed, "set k after")
	})
}

// TestRemovedKeyIsRefusedWhenItsIDReturns: a node is replaced under the same id and address with a new key. A
// stream of the old key stays open and silent meanwhile.
func TestRemovedKeyIsRefusedWhenItsIDReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newCertifiedGroup(t, 3)
		r := consensustest.Start(t, g.cluster())
		leader := r.Leader()
		gone := (leader + 1) % 3
		old := g.open(gone, leader, callStream)
		if !isServed(old, indexCall, "") {
			t.Fatal("not served as a member")
		}
		if err := nodeOf(t, r, leader).RemoveNode(t.Context(), g.id(gone)); err != nil {
			t.Fatal(err)
		}
		_ = r.Stop(gone)
		g.certs[gone] = g.certs[3]
		r.Run(gone)
		time.Sleep(5 * time.Second)
		if err := nodeOf(t, r, leader).AddNode(t.Context(), raftlog.Peer{ID: g.id(gone), Addr: g.addrs[gone]}); err != nil {
			t.Fatal(err)
		}
		r.Do(gone, "set other new")
		if isServed(old, proposeCall, "set k written") || r.Get(leader, "k") != "" {
			t.Error("the removed key has written")
		}
		time.Sleep(2 * time.Second)
		if isServed(old, statusCall, "") {
			t.Error("the refused stream is still open, so a node with a renewed key would never dial again")
		}
	})
}

// TestAbsentMemberAcceptsUnknownLeader: a member was down while the present leader was added.
func TestAbsentMemberAcceptsUnknownLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newCertifiedGroup(t, 4)
		const added = 3
		withTLS := g.with
		g.with = func(node int, c *raftlog.Config) {
			if withTLS(node, c); node == added {
				c.Bootstrap = false
			} else {
				c.Peers = c.Peers[:added]
			}
		}
		r := consensustest.Start(t, g.cluster())
		leader := r.Leader()
		absent := (leader + 1) % added
		r.Do(absent, "set k old")
		_ = r.Stop(absent)
		peer := raftlog.Peer{ID: g.id(added), Addr: g.addrs[added]}
		if err := nodeOf(t, r, leader).AddNode(t.Context(), peer); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		err := nodeOf(t, r, leader).PassLeadership(t.Context(), consensus.Member{ID: peer.ID, Addr: peer.Addr})
		if err != nil {
			t.Fatal(err)
		}
		r.Do(added, "set k new")
		r.Run(absent)
		r.Do(absent, "set k back")
		if r.Leader() != added {
			t.Error("the absent member has caught up only under another leader")
		}
	})
}
