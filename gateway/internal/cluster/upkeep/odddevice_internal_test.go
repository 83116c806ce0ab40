package upkeep

import (
	"testing"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/kit"
)

// TestOddDeviceReplacesNoKit: after step 2 of the changeover, only the leader's device has another KEK.
func TestOddDeviceReplacesNoKit(t *testing.T) {
	t.Parallel()
	g, files := keepers{}, keyfile.NewMemory(emm.New())
	p := &kitPlan{ids: []string{must(files.Generate(crypto.UseData))}}
	old := must(kit.CopyKeys(files))
	for id, device := range map[string]string{"one": "own", "two": "common", "three": "common"} {
		ring, _ := newDeviceModule(device)
		must(ring.CopyIn(old.Copied, old.Secret))
		g.add(t, id, ring).ListCopied = func(kit.Keys) ([]string, error) { return p.ids, nil }
	}
	k := g["one"]
	if k.AwaitDevices(t.Context()) == nil {
		t.Error("the leader may generate keys that no other node can use")
	}
	if k.checkSuccessor(t.Context(), p, &kit.Locked{KeyIDs: p.ids}) != nil {
		return
	}
	keys := must(k.copyKeys(&p.in, p.ids))
	restored, _ := newDeviceModule("common")
	if _, err := restored.CopyIn(keys.Copied, keys.Secret); err != nil {
		t.Errorf("the stored kit is replaced by one that the device's backup cannot open: %v", err)
	}
}
