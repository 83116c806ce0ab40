package upkeep

// These tests cover a region during and after its changeover to a cryptographic device.

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/fsm/ledger"
)

// deviceModule is a ring as a node sees it behind gateway-sdf.
type deviceModule struct{ *keyfile.Ring }

func (deviceModule) HasDevice() bool { return true }

func newDeviceModule(name string) (deviceModule, *cryptotest.Device) {
	d := cryptotest.NewDevice(emm.New(), name)
	return deviceModule{keyfile.NewMemory(emm.New(), keyfile.WithDevice(d))}, d
}

// leadingLog is the log of a node that stays the leader.
type leadingLog struct{ consensus.Log }

func (leadingLog) Leadership() (consensus.Leadership, <-chan struct{}) {
	return consensus.Leadership{Leader: true}, nil
}

func wantWait(t *testing.T, err error, text string) {
	t.Helper()
	if !isWait(err) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a wait for %q", err, text)
	}
}

// TestScheduledKeysWaitForTheChangeover: no device key is generated while a voter could not use it.
func TestScheduledKeysWaitForTheChangeover(t *testing.T) {
	t.Parallel()
	ring, _ := newDeviceModule("a")
	g, started := keepers{}, 0
	k, other := g.add(t, "one", ring), g.add(t, "two", keyfile.NewMemory(emm.New()))
	k.StartRotation = func(context.Context, ledger.KeyUse, string) error {
		started++
		return nil
	}
	wantWait(t, k.rotateDataKey(t.Context(), false), "node two does not use the cryptographic device")
	wantWait(t, k.generateKeys(t.Context(), 1), "node two does not use the cryptographic device")
	other.Ring, _ = newDeviceModule("a")
	if err := k.rotateDataKey(t.Context(), false); err != nil || started != 1 || len(ring.Infos()) > 0 {
		t.Errorf("%d rotations and %d keys: %v", started, len(ring.Infos()), err)
	}
}

// TestOnlyUsableKeysCount: a voter has a key only if its device can use it.
func TestOnlyUsableKeysCount(t *testing.T) {
	t.Parallel()
	device := func(name string) crypto.KeyKeeper {
		ring, _ := newDeviceModule(name)
		return ring
	}
	for name, test := range map[string]struct {
		from, to crypto.KeyKeeper
		arrives  bool
	}{
		"files to a device": {keyfile.NewMemory(emm.New()), device("a"), true},
		"equal devices":     {device("a"), device("a"), true},
		"another device":    {device("a"), device("b"), false},
		"a device to files": {device("a"), keyfile.NewMemory(emm.New()), false},
	} {
		g, ids := keepers{}, []string{must(test.from.Generate(crypto.UseData))}
		k := g.add(t, "one", test.from)
		g.add(t, "two", test.to)
		k.Audit, k.ListCopied = func(string, ...slog.Attr) {}, func(kit.Keys) ([]string, error) { return ids, nil }
		sent := k.sendKeys(t.Context(), &ledger.InForce{}, holder{Member: consensus.Member{ID: "two", Addr: "two"}}, ids)
		counted := k.awaitVoters(k.survey(t.Context()), ids...)
		if (sent == nil) != test.arrives || (counted == nil) != test.arrives {
			t.Errorf("%s: %v, %v", name, sent, counted)
		}
		k.Log = leadingLog{}
		wantWait(t, k.AwaitKit(ids...), "backup target")
	}
}

// TestOutageIsNoFinding: an unavailable device makes no key lacking or unrequested, and no kit outdated.
func TestOutageIsNoFinding(t *testing.T) {
	t.Parallel()
	ring, device := newDeviceModule("a")
	g, id := keepers{}, must(ring.Generate(crypto.UseSign))
	k, other := g.add(t, "one", ring), g.add(t, "two", keyfile.NewMemory(emm.New()))
	device.SetAway(true)
	all := other.survey(t.Context())
	if ids, err := listAbsent(all, []federation.Key{{ID: id}}); !isWait(err) {
		t.Errorf("unrequested: %v, %v", ids, err)
	}
	own := must(other.Ring.Generate(crypto.UseData))
	wantWait(t, other.awaitVoters(other.survey(t.Context()), own), device.Health().Error())
	_, unplanned := k.planKit()
	k.Log, k.tasks = leadingLog{}, []*task{
		{what: troubleKit, err: unplanned}, {what: troubleSharing, err: k.shareKeys(t.Context(), true)},
	}
	if found := k.findFailedTasks(k.Now()); unplanned == nil || len(found) > 0 {
		t.Errorf("%v: %v", unplanned, found)
	}
}
