package topology_test

import (
	"errors"
	"io/fs"
	"testing"
	"time"

	"gongji/gateway/config"
	"gongji/testnet/topology"
)

// The load's platform is added to a finished folder, and the nodes keep their other settings.
func TestAddPlatformKeepsOtherSettings(t *testing.T) {
	layout, plan := topology.Layout{Dir: t.TempDir()}, topology.Plan{BasePort: topology.BasePort, LoadAccounts: 3}
	if err := topology.Make(layout.Dir, plan, time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, err := topology.PlatformOptions(layout); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("options without a platform: %v", err)
	}
	if err := topology.AddPlatform(layout, plan, time.Now()); err != nil {
		t.Fatal(err)
	}
	node := plan.Nodes()[0]
	c, err := config.Load(layout.Config(node.ID))
	if err != nil {
		t.Fatal(err)
	}
	if c.Listen.API != node.API || c.Listen.APIFront != "127.0.0.1:18113" || c.Platforms[0].CertDigest != c.Front.Pins[0] {
		t.Errorf("listeners %+v, platforms %+v", c.Listen, c.Platforms)
	}
	if o, failed := topology.PlatformOptions(layout); failed != nil || o.Sign == nil || o.HTTP == nil {
		t.Errorf("the options do not sign: %v", failed)
	}
}
