package upkeep

// These tests cover nodes that have a key ring or a key module each.

import (
	"context"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

// module is a ring whose keys cannot be copied.
type module struct{ crypto.KeyKeeper }

// keepers are the members of a region, by ID.
type keepers map[string]*Keeper

func (g keepers) Members() []consensus.Member {
	var all []consensus.Member
	for id := range g {
		all = append(all, consensus.Member{ID: id, Addr: id, Voter: true})
	}
	return all
}

func (g keepers) AskNode(_ context.Context, addr string, request []byte) ([]byte, error) {
	text, _ := g[addr].Answer(request)
	return text, nil
}

// add returns a new member of a region whose data key is due for its rotation.
func (g keepers) add(t *testing.T, id string, ring crypto.KeyKeeper) *Keeper {
	t.Helper()
	l, publisher, err := ledger.New(ledger.Config{Self: "110000", Hash: emm.New().Sum})
	if err != nil {
		t.Fatal(err)
	}
	publisher.SetInForce(&ledger.InForce{Upkeep: &access.UpkeepRecord{Since: began}, Keys: ledger.KeysRecord{Data: "a"}})
	k := &Keeper{Deps: Deps{
		Group: g, Ledger: l, Suite: emm.New(), Ring: ring, MayWrite: func() bool { return true },
		Now: func() time.Time { return began.Add(30 * day) },
	}}
	k.Config.NodeID, g[id] = id, k
	return k
}

// TestKeyOfAModuleIsNotRotatedUnattended: no backup would have the key that encrypts all identities.
func TestKeyOfAModuleIsNotRotatedUnattended(t *testing.T) {
	t.Parallel()
	k := keepers{}.add(t, "one", module{keyfile.NewMemory(emm.New())})
	k.StartRotation = func(context.Context, ledger.KeyUse, string) error {
		t.Error("the rotation has started")
		return nil
	}
	if err := k.rotateDataKey(t.Context(), false); !isWait(err) {
		t.Errorf("nobody learns that the rotation is due: %v", err)
	}
}

// TestSeparateModulesWaitForACopy: a renewal names the module that lacks its key, until a person has copied it.
func TestSeparateModulesWaitForACopy(t *testing.T) {
	t.Parallel()
	g, from, to := keepers{}, keyfile.NewMemory(emm.New()), keyfile.NewMemory(emm.New())
	k, id := g.add(t, "one", module{from}), must(from.Generate(crypto.UseSign))
	g.add(t, "two", module{to})
	try := func() []error {
		other := holder{Member: consensus.Member{ID: "two", Addr: "two"}}
		return []error{
			k.sendKeys(t.Context(), &ledger.InForce{}, other, []string{id}), k.awaitVoters(k.survey(t.Context()), id),
		}
	}
	for _, err := range try() {
		if !isWait(err) || !strings.Contains(err.Error(), "node two lacks") {
			t.Errorf("before the copy: %v", err)
		}
	}
	keys := must(kit.CopyKeys(from))
	must(to.CopyIn(keys.Copied, keys.Secret))
	for _, err := range try() {
		if err != nil {
			t.Errorf("after the copy: %v", err)
		}
	}
}

// TestKitWaitsForAMajority: a key that only a lost leader and the kit had would block every later kit.
func TestKitWaitsForAMajority(t *testing.T) {
	t.Parallel()
	g, from, to := keepers{}, keyfile.NewMemory(emm.New()), keyfile.NewMemory(emm.New())
	k, p := g.add(t, "one", from), &kitPlan{ids: []string{must(from.Generate(crypto.UseData))}}
	g.add(t, "two", to)
	g.add(t, "three", keyfile.NewMemory(emm.New()))
	if err := k.checkSuccessor(t.Context(), p, &kit.Locked{}); !isWait(err) {
		t.Errorf("only the leader has the new key: %v", err)
	}
	if err := k.checkSuccessor(t.Context(), p, &kit.Locked{KeyIDs: p.ids}); err != nil {
		t.Errorf("the key is already stored: %v", err)
	}
	keys := must(kit.CopyKeys(from))
	must(to.CopyIn(keys.Copied, keys.Secret))
	if err := k.checkSuccessor(t.Context(), p, &kit.Locked{}); err != nil {
		t.Errorf("two of three have it: %v", err)
	}
}
