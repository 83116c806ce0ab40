package emm

import (
	"errors"
	"runtime"

	"golang.org/x/sys/cpu"

	_ "gongji/crypto/sm/emm/notables" // The library would otherwise use lookup tables for single blocks.
)

// ErrPlatform: SM4 would use lookup tables here, and a program that shares the processor's cache could learn the key
// from the accesses.
var ErrPlatform = errors.New("emm: no constant-time SM4 on this processor")

// CheckPlatform returns nil where the library has SM4 without tables: amd64 and arm64 with AES (or SM4) instructions
// and carry-less multiplication. On loong64, the library expands keys and computes GCM with tables, even with LASX.
// If the check fails, a node starts only with crypto.variable_time.
func CheckPlatform() error {
	switch runtime.GOARCH {
	case "amd64":
		if assembly && cpu.X86.HasAES && cpu.X86.HasPCLMULQDQ {
			return nil
		}
	case "arm64":
		if assembly && ((cpu.ARM64.HasAES || cpu.ARM64.HasSM4) && cpu.ARM64.HasPMULL || runtime.GOOS == "darwin") {
			return nil
		}
	}
	return ErrPlatform
}
