//go:build integration || race

package node_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/federation"
)

// TestRotation: both regions replace both of their keys while payments go on all the time: a new key is
// made, published with its certificate beside the old one, used from the day that the directory names, and the old one
// retired after. No payment is refused, and no parcel.
func TestRotation(t *testing.T) {
	t.Parallel()
	const settled = time.Second
	f := newTestbed(t, beijing, shanghai)
	child, payer := newInsured(beijing, 912, "司徒乙", "0.00"), newInsured(beijing, 913, "上官丙", "5000.00")
	child.Scheme = "390"
	m := &household{child: personOf(beijing, child), remote: personOf(beijing, payer)}
	m.nodes = []*testNode{f.newNodes(shanghai, 1)[0], f.newNodes(beijing, 1, child, payer)[0]}
	for _, p := range m.nodes {
		p.deps.Settled = settled
		p.deps.Settle.Query = 15 * time.Second // a slow machine is no refusal
	}
	startAll(t, m.nodes...)
	m.sh, m.bj = dial(t, m.nodes[0]), dial(t, m.nodes[1])
	a := f.newCertIssuer()
	sh, bj := m.nodes[0], m.nodes[1]
	m.createGrant(t, m.bj, m.remote)
	p := startPayments(t, m.sh, m.newBill)
	p.waitForMore(t, 3)
	f.publishDirectory(a.certifyKeys, sh, bj)
	var old []string
	var from time.Time
	for _, r := range f.keys.Regions {
		for _, use := range []crypto.Use{crypto.UseSign, crypto.UseDecrypt} {
			id, err := r.Ring.Current(use)
			if err == nil {
				old = append(old, id)
				_, err = r.Ring.Generate(use)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	p.waitForMore(t, 3) // the newest key of the ring is nobody's yet
	f.publishDirectory(func(data *federation.DirectoryData) {
		from = time.Now().UTC().Truncate(time.Second).Add(4 * time.Second)
		f.addKeys(data, from)
		a.certifyKeys(data)
	}, sh, bj)
	p.waitForMore(t, 3)
	until(t, "the new keys are in use", func() bool { return time.Now().After(from.Add(settled)) })
	p.waitForMore(t, 3)
	f.publishDirectory(func(data *federation.DirectoryData) {
		for i := range data.Members {
			for j := range data.Members[i].Keys {
				k := &data.Members[i].Keys[j]
				if slices.Contains(old, k.ID) {
					k.NotAfter = time.Now().UTC().Truncate(time.Second).Add(time.Second)
				}
			}
		}
	}, sh, bj)
	p.waitForMore(t, 5)
	p.stop()
	if _, expiries := sh.readStatus(); expiries != 5 {
		t.Errorf("%d expiries in the status, want four keys and an authority", expiries)
	}
	for _, at := range m.nodes {
		for line := range strings.Lines(string(at.askAPI("/metrics"))) {
			if strings.HasPrefix(line, "gongji_parcels_refused_total{") && !strings.HasSuffix(line, " 0\n") {
				t.Errorf("%s has refused a parcel: %s", at.cfg.NodeID, line)
			}
		}
	}
}
