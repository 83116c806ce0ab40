package upkeep

import (
	"bytes"
	"fmt"
	"testing"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/cluster/kit"
)

// TestKitFollowsARepairedDevice: during the changeover, a leader's device has a key-encryption key of its own.
// An engineer then restores the common one and restarts the module. No device can open the earlier copy any more.
func TestKitFollowsARepairedDevice(t *testing.T) {
	t.Parallel()
	files := keyfile.NewMemory(emm.New())
	ids := []string{must(files.Generate(crypto.UseData))}
	old := must(kit.CopyKeys(files))
	startModule := func(device string) deviceModule {
		ring, _ := newDeviceModule(device)
		must(ring.CopyIn(old.Copied, old.Secret))
		return ring
	}
	k := keepers{}.add(t, "one", startModule("own"))
	k.ListCopied = func(kit.Keys) ([]string, error) { return ids, nil }
	p := &kitPlan{in: *listing("110000", listedKey("sign", federation.UseSign, began, yearDays)), ids: ids}
	stored := must(k.digestPlan(p))
	must(k.copyKeys(&p.in, ids))

	k.Ring = startModule("common")
	if bytes.Equal(must(k.digestPlan(p)), stored) {
		t.Error("the stored kit still counts as current")
	}
	next := must(k.copyKeys(&p.in, ids))
	restored, _ := newDeviceModule("common")
	if _, err := restored.CopyIn(next.Copied, next.Secret); err != nil {
		t.Errorf("the next kit cannot be restored either: %v", err)
	}
}

func (m deviceModule) Instance() string { return fmt.Sprintf("%p", m.Ring) }
