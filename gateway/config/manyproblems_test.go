package config_test

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gongji/gateway/config"
)

// TestManyProblemsNeedLittleMemory: a small file with a long list of invalid values is rejected cheaply. It measures
// the allocations of the whole process, so it must not run in parallel.
func TestManyProblemsNeedLittleMemory(t *testing.T) {
	const values, allocatedMax = 3000, 100 << 20
	text := "kafka:\n  brokers: [" + strings.Repeat("x, ", values) + "x]\n"
	path := filepath.Join(t.TempDir(), "gateway.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := config.Load(path)
	runtime.ReadMemStats(&after)
	if !errors.Is(err, config.ErrInvalid) || strings.Count(err.Error(), "\n") < values {
		t.Fatalf("the error does not list the invalid values: %.200v", err)
	}
	allocated := after.TotalAlloc - before.TotalAlloc
	t.Logf("a file of %d bytes allocated %d MiB", len(text), allocated>>20)
	if allocated > allocatedMax {
		t.Errorf("the limit is %d MiB", allocatedMax>>20)
	}
}
