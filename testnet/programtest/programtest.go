// Package programtest provides the real programs to the tests that start them. Linking one takes seconds, so CI builds
// them once for all packages and names their folder in the environment variable GONGJI_PROGRAMS. Without the variable,
// each test binary builds a program when a test first needs it.
package programtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Env is the environment variable that names a folder with the built programs. The path must be absolute.
const Env = "GONGJI_PROGRAMS"

// Newest is the commit of the newest release, the only one whose programs run beside today's.
const Newest = "342a1137"

const releaseName = "gateway-" + Newest

// releaseCommands is the newest release's gateway, and releaseName is its testnet.
const releaseCommands = "commands-" + Newest

const moduleName = "gateway-sdf"

// Folder holds the programs of one test binary. The zero value is ready, and it is safe for concurrent use.
type Folder struct {
	mu    sync.Mutex
	built string // It is the temporary folder, or empty until the first build.
}

// Gateway returns the path of the gateway. The program has no debug information.
func (f *Folder) Gateway(t testing.TB) string {
	t.Helper()
	return f.provide(t, "gateway")
}

// Testnet returns the path of the testnet. It is in the same folder as the gateway.
func (f *Folder) Testnet(t testing.TB) string {
	t.Helper()
	return f.provide(t, "testnet")
}

// Module returns the path of gateway-sdf. It is in the same folder as the gateway.
func (f *Folder) Module(t testing.TB) string {
	t.Helper()
	return f.provide(t, moduleName)
}

// Release returns the path of the newest release's testnet, whose command "node" runs a gateway node.
func (f *Folder) Release(t testing.TB) string {
	t.Helper()
	return f.provide(t, releaseName)
}

// ReleaseCommands returns the path of the newest release's gateway, which sets regions up as that release did.
func (f *Folder) ReleaseCommands(t testing.TB) string {
	t.Helper()
	return f.provide(t, releaseCommands)
}

// Remove deletes the programs that were built, but not those of Env. TestMain calls it after the tests.
func (f *Folder) Remove() {
	if f.built != "" {
		_ = os.RemoveAll(f.built)
	}
}

func (f *Folder) provide(t testing.TB, name string) string {
	t.Helper()
	if dir := os.Getenv(Env); dir != "" { //nolint:forbidigo // tests have no configuration
		path := filepath.Join(dir, name)
		if _, err := exec.LookPath(path); err != nil || !filepath.IsAbs(dir) {
			t.Fatalf("%s must be the absolute path of a folder with the program %s, but it is %q", Env, name, dir)
		}
		return path
	}
	path, err := f.buildOnce(t.Context(), name)
	if err != nil {
		t.Fatalf("failed to build %s: %v", name, err)
	}
	return path
}

func (f *Folder) buildOnce(ctx context.Context, name string) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.built == "" {
		dir, err := os.MkdirTemp("", "gongji-programs-")
		if err != nil {
			return "", err
		}
		f.built = dir
	}
	path := filepath.Join(f.built, name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	args := []string{"go", "build", "-ldflags=-s -w", "-o", path, "gongji/" + name}
	switch name {
	case moduleName:
		args[len(args)-1] = "gongji/crypto/cmd/" + name
	case releaseName, releaseCommands:
		root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "gongji").Output()
		if err != nil {
			return "", fmt.Errorf("failed to find the module's folder: %w", err)
		}
		args = []string{"bash", filepath.Join(strings.TrimSpace(string(root)), ".ci", "releases", "build"), Newest, path}
		if name == releaseCommands {
			args = append(args, "./gateway")
		}
	}
	//nolint:gosec // A test names the program.
	if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return path, nil
}
