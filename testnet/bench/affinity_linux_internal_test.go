package bench

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"testing"
)

// listAllowedCores returns the different sets of cores that the threads of a process may use.
func listAllowedCores(t *testing.T, pid int) []string {
	t.Helper()
	files, err := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/status")
	if err != nil {
		t.Fatal(err)
	}
	var sets []string
	for _, file := range files {
		status, _ := os.ReadFile(file) // The thread may have ended.
		sets = append(sets, regexp.MustCompile(`Cpus_allowed_list:.*`).FindAllString(string(status), 1)...)
	}
	return slices.Compact(sets)
}

func TestGeneratorGetsItsOwnCore(t *testing.T) {
	nodes := exec.CommandContext(t.Context(), "sleep", "60")
	if err := nodes.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nodes.Wait() })
	before := listAllowedCores(t, os.Getpid())
	reunite, err := separateCores(nodes.Process.Pid)
	own, other := listAllowedCores(t, os.Getpid()), listAllowedCores(t, nodes.Process.Pid)
	reunite()
	isSeparated := len(own) == 1 && !slices.Equal(own, other) && !slices.Equal(other, before)
	if want := runtime.NumCPU() > 1; (err == nil) != want || isSeparated != want {
		t.Errorf("the generator has %q, and the nodes have %q; error %v", own, other, err)
	}
	if after := listAllowedCores(t, os.Getpid()); !slices.Equal(after, before) {
		t.Errorf("afterward, the generator has %q instead of %q", after, before)
	}
}
