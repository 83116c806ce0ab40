// Package programs finds the other programs that the testnet runs. The testnet does not contain them, so that its first
// run need not compile them.
package programs

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path"
	"path/filepath"

	"gongji/gateway/usage"
)

// Find returns the program of a main package. It prefers one of the testnet's own version: the one beside the testnet,
// or one that it builds into dir.
func Find(ctx context.Context, pkg, dir string) (string, error) {
	name := path.Base(pkg)
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	if beside, failed := exec.LookPath(filepath.Join(filepath.Dir(self), name)); failed == nil {
		return beside, nil
	}
	//nolint:gosec // The folder is the testnet's own.
	out, err := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", dir, pkg).
		CombinedOutput()
	if err == nil {
		return filepath.Abs(filepath.Join(dir, name))
	}
	if installed, failed := exec.LookPath(name); failed == nil {
		return installed, nil
	}
	return "", usage.Errorf("failed to find or build %s (%w); "+
		"put it beside testnet or on the PATH, or run this command in the repository:\n%s", name, err, bytes.TrimSpace(out))
}
