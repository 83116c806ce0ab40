//go:build integration && unix

package scenario_test

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/client"
	"gongji/internal/freeport"
	"gongji/testnet/hostile"
)

// Sizes of the rotation. In production new keys begin a day after they are published.
const (
	rotationRate = 20 // payments a second: so few that a slow machine refuses none
	rotationSoon = 3 * time.Second
	rotationBoth = 8 * time.Second // how long old and new keys are valid together; nodes switch halfway
)

// TestRotationOfProcesses: nine gateway processes get new signing and encryption keys while families pay.
// The keys are put into the key folders, published beside the old ones with certificates of another authority, become
// valid, and the old ones expire and are removed. No payment and no parcel is refused.
func TestRotationOfProcesses(t *testing.T) {
	r := startTestnet(t, filepath.Join(t.TempDir(), "net"), "--processes", "--base-port", strconv.Itoa(freeport.Base(t)),
		"--load-accounts", strconv.Itoa(loadPairs))
	o := newOffice(t, r.dir, r.session.Kafka...)
	d, stop := startDriveAt(t, r.testFederation, r.pairs, rotationRate)
	d.awaitCaptured(t, rotationRate)
	fresh := map[string][]federation.Key{}
	for _, region := range r.session.Regions {
		fresh[region.Code] = append(o.makeSpareKeys(t, region.Code, federation.UseSign, 1),
			o.makeSpareKeys(t, region.Code, federation.UseSeal, 1)...)
	}
	d.awaitCaptured(t, rotationRate) // nodes use the key in the directory, not the newest one in the folder

	from := time.Now().UTC().Truncate(time.Second).Add(rotationSoon)
	end := from.Add(rotationBoth)
	version, _ := o.publishDirectory(t, func(data *federation.DirectoryData) error {
		for code, keys := range fresh {
			for i := range keys {
				keys[i].NotBefore = from
			}
			if err := root.Rotate(data, federation.Region(code), keys, end); err != nil {
				return err
			}
		}
		return nil
	})
	if known := r.awaitVersion(t, version); known.After(from) {
		t.Logf("the new keys began %s before everybody knew them", known.Sub(from))
	}
	awaitCondition(t, "the old keys have ended", func(context.Context) bool { return time.Now().After(end) })
	d.awaitCaptured(t, 3*rotationRate)
	version, _ = o.publishDirectory(t, func(data *federation.DirectoryData) error {
		for i := range data.Members {
			m := &data.Members[i]
			m.Keys = slices.DeleteFunc(m.Keys, func(k federation.Key) bool { return k.NotBefore.Before(from) })
		}
		return nil
	})
	r.awaitVersion(t, version)
	d.awaitCaptured(t, 3*rotationRate)
	stop()
	d.checkNothingLost(t)
	d.checkAllCaptured(t)
	for _, region := range r.session.Regions {
		for _, n := range region.Nodes {
			r.checkNoRefusals(t, n.ID)
		}
	}
	r.mustCheck(t)
}

// checkAllCaptured checks that every payment was accepted and captured.
func (d *paymentDrive) checkAllCaptured(t *testing.T) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	for code, n := range d.refused {
		t.Errorf("%d payments were refused: %s", n, code)
	}
	for id, e := range d.results {
		if e.payment.Status != client.PaymentCaptured {
			t.Errorf("payment %s, asked for after %s, is %s after %s", id, e.began, e.payment.Status, e.took)
		}
	}
}

// checkNoRefusals checks that a node has refused no parcel.
func (f *testFederation) checkNoRefusals(t *testing.T, id string) {
	t.Helper()
	for _, n := range f.nodesOf(id[:6]) {
		if n.ID != id {
			continue
		}
		m, err := readMetrics(t.Context(), n)
		if err != nil {
			t.Fatal(err)
		}
		for name, v := range m {
			rejected := strings.HasPrefix(name, "gongji_parcels_refused_total{") || name == inboxCounter(hostile.Forged)
			if rejected && v != 0 {
				t.Errorf("%s: %s is %v", id, name, v)
			}
		}
	}
}
