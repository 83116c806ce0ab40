//go:build integration && !race

package node_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/node"
)

const lostDevice = "device card-7 is unavailable"

// verifyingDevice counts its verifications, and can reject all of them while it reports that it is healthy.
type verifyingDevice struct {
	*cryptotest.Device

	verified atomic.Int64
	rejects  atomic.Bool
}

func (d *verifyingDevice) Verify(public crypto.Public, message, sig []byte) error {
	if d.verified.Add(1); d.rejects.Load() {
		return crypto.ErrSignature
	}
	return d.Device.Verify(public, message, sig)
}

// verifyInDevice gives a node its own module, with a device that verifies signatures.
func (p *testNode) verifyInDevice() *verifyingDevice {
	d := &verifyingDevice{Device: cryptotest.NewDevice(emm.New(), "card-7")}
	ring, secret := keyfile.NewMemory(emm.New(), keyfile.WithDevice(d)), make([]byte, keyfile.KEKSize)
	must(ring.CopyIn(must(p.f.keys.Regions[federation.Region(p.cfg.Region)].Ring.CopyOut(secret)), secret))
	p.useKeyModule(p.f.startModuleOf(ring))
	p.cfg.Keys.VerifyInModule = true
	return d
}

func (f *testbed) wantNobodyBlamed() {
	f.t.Helper()
	for line := range strings.Lines(string(f.log.bytes())) {
		for _, event := range []string{
			"parcel_refused", "ticket_refused", "platform_refused", "login_refused", "key_missing", "disagree",
		} {
			// These two are from the first start, when a login can come before the officers are imported.
			isEarly := strings.Contains(line, `"downgrade"`) || strings.Contains(line, `"reason":"operator"`)
			if strings.Contains(line, event) && !isEarly {
				f.t.Error(line)
			}
		}
	}
}

// TestLostDevice: a leader without its device hands over and names it. If no node has a device, the leader
// stays. Payments resume automatically, and no peer is blamed.
func TestLostDevice(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(beijing, 1, "郑一", "50000.00"), newInsured(beijing, 2, "郑二", "0.00")
	c := &keyChange{t: t, f: f, bj: f.newNodes(beijing, 3, payer, child), sh: f.newNodes(shanghai, 1)[0]}
	devices := []*verifyingDevice{c.bj[0].verifyInDevice(), c.bj[1].verifyInDevice(), c.bj[2].verifyInDevice()}
	startAll(t, append([]*testNode{c.sh}, c.bj...)...)
	c.family = &household{child: personOf(beijing, child), bj: dial(t, c.bj...), sh: dial(t, c.sh)}
	c.family.createGrant(t, c.family.bj, personOf(beijing, payer))
	c.makeLeader(c.bj[0])

	devices[1].SetAway(true)
	devices[0].SetAway(true)
	before := devices[2].verified.Load()
	c.payAcrossRegions()
	if !c.leads(c.bj[2]) || devices[2].verified.Load() == before {
		t.Error("the payment did not need the node whose device works")
	}
	if err := c.await(c.bj[0], lostDevice, "status"); err == nil || !strings.Contains(string(f.log.bytes()), lostDevice) {
		t.Errorf("the status succeeds, or the log does not name the device: %v", err)
	}

	devices[2].SetAway(true)
	for _, p := range c.bj {
		c.awaitReadiness(p, `"ready":false`, lostDevice, "gongji_keys_reached 0")
	}
	until(t, "the leader has nobody to hand over to", func() bool {
		return slices.ContainsFunc(c.bj, func(p *testNode) bool {
			return errors.Is(p.node.HandOver(t.Context(), ""), admin.ErrNoHeir)
		})
	})
	devices[0].SetAway(false)
	c.payAcrossRegions()
	c.awaitReadiness(c.bj[0], `"ready":true`, "gongji_keys_reached 1")
	f.wantNobodyBlamed()
}

// TestVerifyInModule: platforms and operators are not accepted without the device, and are not blamed for its
// fault. An operator who is logged in still gets the status.
func TestVerifyInModule(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing)
	p, platform := f.newNodes(beijing, 1)[0], newCaller(t, "k-first")
	p.cfg.Platforms = []config.Platform{
		{KeyID: platform.id, Platform: "h", Public: platform.public(), Roles: []string{"read"}},
	}
	device := p.verifyInDevice()
	officer := f.startWithStaff([]*testNode{p})["officer.one"]
	device.rejects.Store(true)
	if status, code := platform.call(p, http.MethodGet, "/v1/rules", ""); code != "no_leader" {
		t.Errorf("a platform gets %d %s", status, code)
	}
	status, body := p.answerChallenge(officer, p.newChallenge(), officer.passphrase)
	if status != http.StatusServiceUnavailable || !strings.Contains(string(body), "keys are unavailable") {
		t.Errorf("a login gets %d %s", status, body)
	}
	until(t, "the node is not ready", func() bool { return strings.Contains(string(p.askAPI("/readyz")), "unavailable") })
	p.want(officer, http.MethodGet, "/admin/v1/status", "", http.StatusOK)
	f.wantNobodyBlamed()
	device.rejects.Store(false)
	until(t, "the platform is accepted", func() bool {
		got, _ := platform.call(p, http.MethodGet, "/v1/rules", "")
		return got == http.StatusOK
	})
	p.logIn(officer)
}

// TestDeviceKeysNeedTheirModule: a node does not start on a folder that has a device key.
func TestDeviceKeysNeedTheirModule(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing)
	p := f.newNodes(beijing, 1)[0]
	p.ownKeys()
	ring := must(keyfile.Open(p.cfg.Keys.Dir, must(keyfile.ReadKEK(p.cfg.Keys.KEKFile)), emm.New(),
		keyfile.WithClock(time.Now), keyfile.WithDevice(cryptotest.NewDevice(emm.New(), "card-7"))))
	must(ring.Generate(crypto.UseSign))
	f.require(ring.Close(), p.listener.Close())
	_, err := node.New(p.cfg, p.deps)
	if !errors.Is(err, keyfile.ErrNoDevice) || !strings.Contains(err.Error(), "keys.module") {
		t.Errorf("the start returned %v", err)
	}
}
