//go:build integration && !race

package node_test

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// awaitIssuerCopies waits until every node has stored its copy of the online CAs.
func (r *certifiedRegion) awaitIssuerCopies() {
	for _, p := range r.nodes {
		until(r.t, "the online CAs are copied", func() bool {
			_, err := os.Stat(filepath.Join(p.cfg.DataDir, "online-ca.json"))
			return err == nil
		})
	}
}

// wantRenewalAfterExpiry starts the stopped nodes after their certificates have expired. It does not call
// Node.CatchUp, which renews certificates even while the loop of a real node does not run.
func (r *certifiedRegion) wantRenewalAfterExpiry() {
	r.t.Helper()
	r.clock.by.Store(int64(740 * 24 * time.Hour))
	for _, p := range r.nodes {
		p.start()
	}
	for _, p := range r.nodes {
		until(r.t, p.cfg.NodeID+" has renewed its expired certificate", func() bool {
			block, _ := pem.Decode(must(os.ReadFile(p.cfg.TLS.CertFile)))
			return must(x509.ParseCertificate(block.Bytes)).NotAfter.After(r.clock.now())
		})
	}
	until(r.t, "a node leads", func() bool { return leader.IsKnown(r.nodes[0].node.Log()) })
}

// TestExpiredCertificatesAreRenewedBeforeTheGate: the gate opens only with a leader, and an election needs valid
// certificates. So a node must renew its own while the state on its disk is below the format at which nodes serve.
func TestExpiredCertificatesAreRenewedBeforeTheGate(t *testing.T) {
	t.Parallel()
	for name, hasSnapshot := range map[string]bool{"with a snapshot": true, "without a snapshot": false} {
		t.Run("newest format "+name, func(t *testing.T) {
			t.Parallel()
			r := newCertifiedRegion(t)
			r.storeIssuer()
			r.awaitIssuerCopies()
			for _, p := range r.nodes {
				if hasSnapshot {
					r.require(p.node.Log().Snapshot())
				}
			}
			stopAll(r.nodes...)
			r.wantRenewalAfterExpiry()
		})
	}
	t.Run("format of release 0.5.0", func(t *testing.T) {
		t.Parallel()
		r := newCertifiedRegion(t)
		stopAll(r.nodes...)
		logs := writeOlderData(t, r.nodes, ledger.FormatServed-1, func() {
			startAll(t, r.nodes...)
			r.storeIssuer()
		})
		for _, log := range logs {
			until(t, "the node has caught up", func() bool { return leader.CatchUp(t.Context(), log) == nil })
			r.require(log.Snapshot())
		}
		stopAll(r.nodes...)
		r.wantRenewalAfterExpiry()
	})
}
