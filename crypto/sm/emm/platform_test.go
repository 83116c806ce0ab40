//go:build (amd64 || arm64) && !purego

package emm_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestTablesAreDisabledBeforeTheLibraryStarts(t *testing.T) {
	if got := os.Getenv("FORCE_SM4BLOCK_AESNI"); got != "1" {
		t.Errorf("FORCE_SM4BLOCK_AESNI is %q", got)
	}
	self := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	self.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := self.CombinedOutput()
	if err != nil {
		t.Fatal(err)
	}
	_, later, _ := strings.Cut(string(trace), "init gongji/crypto/sm/emm/notables @")
	if !strings.Contains(later, "init github.com/emmansun/gmsm/internal/sm4 @") {
		t.Errorf("notables is not initialized before the library:\n%s", trace)
	}
}
