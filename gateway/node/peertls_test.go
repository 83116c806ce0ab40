package node_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// issueUntil gives a node a certificate that ends at a time.
func (a *authority) issueUntil(t *testing.T, p *testNode, end time.Time) {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(a.issueFiles(t, p.cfg.NodeID))
	if err != nil {
		t.Fatal(err)
	}
	pair.Leaf.NotAfter = end
	der, err := x509.CreateCertificate(rand.Reader, pair.Leaf, a.cert, pair.Leaf.PublicKey, a.key)
	if err != nil {
		t.Fatal(err)
	}
	a.writePEM(t, p.cfg.NodeID+".crt", "CERTIFICATE", der)
}

// TestExpiredPeerCertificate: nodes whose certificates have ended say so. With new ones, even of a new authority, they
// find each other without a restart. The warning begins 60 days before the end.
func TestExpiredPeerCertificate(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	f := newTestbed(t, beijing)
	nodes := f.newNodes(beijing, 2)
	ca := newAuthority(t, f.dir)
	for _, p := range nodes {
		own := filepath.Join(f.dir, p.cfg.NodeID)
		p.cfg.TLS.CertFile, p.cfg.TLS.KeyFile, p.cfg.TLS.CAFile = own+".crt", own+".key", filepath.Join(f.dir, "ca.crt")
		ca.issueUntil(t, p, time.Now().Add(-day))
		p.start()
		if r := p.readReadiness(); r.Ready || !r.hasWarning("will reject") {
			t.Errorf("with a certificate that has ended: %+v", r)
		}
	}
	until(t, "it is audited", func() bool { return strings.Contains(string(f.log.bytes()), `"within_days":0`) })
	ca = newAuthority(t, f.dir)
	ca.issueUntil(t, nodes[0], time.Now().Add(60*day))
	ca.issueUntil(t, nodes[1], time.Now().Add(61*day))
	for i, days := range []int{59, 60} {
		p := nodes[i]
		until(t, "ready, with the new end", func() bool {
			return p.readReadiness().Ready && p.hasDaysLeft("node", p.cfg.NodeID, days)
		})
		r := p.readReadiness()
		if r.hasWarning("of node "+p.cfg.NodeID) != (i == 0) || !r.hasWarning("node_authority") || r.hasWarning("reject") {
			t.Errorf("%d days before the end: %+v", days, r)
		}
	}
}
