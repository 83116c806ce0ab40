package hsm_test

import (
	"strings"
	"testing"
	"time"

	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

// TestInstance: only a restart changes the instance. While the module is stopped, the error names its device.
func TestInstance(t *testing.T) {
	t.Parallel()
	const name = "the test card"
	dir, keys := shortDir(t), keyfile.NewMemory(emm.New(), keyfile.WithDevice(cryptotest.NewDevice(emm.New(), name)))
	m := startModule(t, dir, keys, time.Now)
	c := openClient(t, clientOptions(m.socket))
	first := c.Instance()
	if err := c.Health(); err != nil || first == "" || c.Instance() != first {
		t.Fatalf("without a restart, %q became %q: %v", first, c.Instance(), err)
	}
	m.stop()
	m = startModule(t, dir, keys, time.Now)
	if err := c.Health(); err != nil || c.Instance() == "" || c.Instance() == first {
		t.Errorf("after a restart, %q became %q: %v", first, c.Instance(), err)
	}
	m.stop()
	if err := c.Health(); err == nil || !strings.Contains(err.Error(), name) {
		t.Errorf("while the module is stopped: %v", err)
	}
}
