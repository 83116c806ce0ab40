package certkeeper_test

import (
	"crypto/tls"
	"testing"

	"gongji/gateway/internal/fsm/access"
)

// takeSnapshot returns a function that sets the state back to the present one, as a restart does.
func (b *bed) takeSnapshot() func() {
	upkeep, index := b.inForce.Upkeep, b.status.AppliedIndex
	return func() { b.inForce.Upkeep, b.status.AppliedIndex = upkeep, index }
}

// TestRestartKeepsNewerCA: nodes with expired certificates elect no leader, so their state stays that of the
// last snapshot. They must renew with the online CA that they last knew, however often they restart.
func TestRestartKeepsNewerCA(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	rewind := b.takeSnapshot()
	b.pass(3000)
	b.replaceCA()
	must(0, b.CatchUp(t.Context()))
	rewind()
	b.leader = ""
	for start := range 2 {
		b.pass(800)
		b.restart()
		err := b.CatchUp(t.Context())
		leaf := must(tls.LoadX509KeyPair(b.file(), b.file())).Leaf
		if err != nil || !b.issuer.Nodes.HasSigned(leaf) || leaf.NotAfter.Before(b.now) {
			t.Errorf("start %d: valid until %s on %s: %v", start, leaf.NotAfter, b.now, err)
		}
	}
}

// TestReplayKeepsNewerCA: a restarted node knows the leader before it has replayed its log. If it stops then,
// it must still have the newer online CA at its next start.
func TestReplayKeepsNewerCA(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	rewind := b.takeSnapshot()
	b.pass(3000)
	b.replaceCA()
	must(0, b.CatchUp(t.Context()))
	rewind()
	b.restart()
	must(0, b.CatchUp(t.Context()))
	b.leader = ""
	b.pass(800)
	b.restart()
	if err := b.CatchUp(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestOlderCopyDoesNotHideNewerCA: the node has lost its leader before it could copy the new online CA, which
// only its state has.
func TestOlderCopyDoesNotHideNewerCA(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.pass(3000)
	must(0, b.CatchUp(t.Context()))
	b.replaceCA()
	b.leader = ""
	b.pass(800)
	b.restart()
	if err := b.CatchUp(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestRestartKeepsCASwitchedOff: officers have removed the online CA since the last snapshot, and have given the
// node a certificate from the root. A restart must not replace it with one from the removed CA.
func TestRestartKeepsCASwitchedOff(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	must(0, b.CatchUp(t.Context()))
	rewind := b.takeSnapshot()
	b.inForce.Upkeep = &access.UpkeepRecord{}
	b.status.AppliedIndex++
	b.writeNodeFile(b.root, b.now)
	must(0, b.CatchUp(t.Context()))
	rewind()
	b.leader = ""
	b.restart()
	if must(0, b.CatchUp(t.Context())); len(b.audited) > 0 {
		t.Errorf("audited %q", b.audited)
	}
}

// TestRestartKeepsCertificateOfNewBinding: the last snapshot binds the platform key to its former TLS key. The
// node must still know the new certificate's expiry after it has replayed its log.
func TestRestartKeepsCertificateOfNewBinding(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	former, next := b.certify(b.issuer.Platforms, "hospital"), b.certify(b.issuer.Platforms, "hospital")
	key := b.inForce.Platforms["h-1"]
	key.CertDigest = digestOf(next)
	must(b.Issue("h-1", next[0].RawSubjectPublicKeyInfo))
	b.wantDays("issued", 730)
	key.CertDigest, b.leader = digestOf(former), ""
	b.restart()
	must(0, b.CatchUp(t.Context()))
	key.CertDigest, b.leader = digestOf(next), "other"
	b.wantDays("after the replay", 730)
}
