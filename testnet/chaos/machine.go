package chaos

// This file checks what the faults ask of the machine, and keeps firewall rules and mounts away from it: a drill with
// such faults runs in namespaces of its own, which end with it.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"gongji/internal/bilingual"
	"gongji/testnet/cores"
)

// ErrMachine: the machine lacks what a fault needs.
var ErrMachine = bilingual.ChineseFirst.Errorf("this machine cannot inject the fault", "chaos: 本机无法制造该故障")

// With a namespace of process ids no process outlives the run, not even a frozen one.
var unshareFlags = []string{"--net", "--mount", "--propagation=private", "--pid", "--kill-child", "--mount-proc"}

const mountNamespace = "/proc/self/ns/mnt"

// CheckMachine returns ErrMachine with cause and cure for each fault that cannot be made here.
func CheckMachine(ctx context.Context, steps []Step) error {
	var all error
	for _, s := range steps {
		if wanted, err := checkNeed(ctx, s.method.need); err != nil {
			all = errors.Join(all, bilingual.ChineseFirst.Errorf("provide %[4]s, or choose others with --faults",
				"%w %s: %w: 请提供 %s，或用 --faults 另选", ErrMachine, s.Fault, err, wanted))
		}
	}
	return all
}

func checkNeed(ctx context.Context, n need) (string, error) {
	const script = "ip link set lo up && "
	var err error
	switch n {
	case needsFirewall:
		_, err = runTool(ctx, "unshare", slices.Concat(unshareFlags, []string{"sh", "-c", script + "nft list tables"})...)
		return "Linux, root, util-linux, iproute2, nftables", err
	case needsMounts:
		_, err = runTool(ctx, "unshare", slices.Concat(unshareFlags, []string{"sh", "-c", script + "mount -V"})...)
		return "Linux, root, util-linux, iproute2", err
	case needsCores: // a missing PostgreSQL says so itself, before any node starts
		return "JDK 17, PostgreSQL", cores.CheckServer()
	case needsNothing, needsSites, needsBackup:
	}
	return "", nil
}

func runTool(ctx context.Context, name string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput() //nolint:gosec // this package's own words
	if err != nil {
		return "", fmt.Errorf("%s: %w (%s)", name, err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}

// NeedsNamespaces reports whether a drill has to be started by RunIsolated.
func NeedsNamespaces(steps []Step) bool {
	return hasNeed(steps, needsFirewall) || hasNeed(steps, needsMounts)
}

// RunIsolated runs a command in new namespaces, and adds the flag --outside for DrillOptions.Outside. The command
// has to end when its standard input does.
func RunIsolated(ctx context.Context, command []string, stdout, stderr io.Writer) error {
	outside, err := os.Readlink(mountNamespace)
	if err != nil {
		return err
	}
	args := slices.Concat(unshareFlags, command, []string{"--outside", outside})
	cmd := exec.CommandContext(ctx, "unshare", args...) //nolint:gosec // this program
	life, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr, cmd.Cancel, cmd.WaitDelay = stdout, stderr, life.Close, patience
	return cmd.Run()
}

// enterNamespaces brings loopback up, after it has made sure that this process is the first in new namespaces.
func enterNamespaces(ctx context.Context, outside string) error {
	inside, err := os.Readlink(mountNamespace)
	if err != nil {
		return err
	}
	links, err := net.Interfaces()
	if err != nil {
		return err
	}
	inUse := slices.ContainsFunc(links, func(l net.Interface) bool { return l.Flags&net.FlagUp != 0 })
	if inUse || os.Getpid() != 1 || outside == "" || inside == outside {
		return bilingual.ChineseFirst.Errorf("not running in its own namespaces: omit --outside",
			"%w: 不在自建的命名空间内，请去掉 --outside", ErrMachine)
	}
	_, err = runTool(ctx, "ip", "link", "set", "lo", "up")
	return err
}

// describeHardware names the platform, and the processor if the system reports it.
func describeHardware() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s/%s, %s, %d shared cores", runtime.GOOS, runtime.GOARCH, runtime.Version(), runtime.NumCPU())
	raw, _ := os.ReadFile("/proc/cpuinfo") // Only Linux has it.
	if found := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(raw); found != nil {
		text.WriteString(" of " + string(found[1]))
	}
	return text.String()
}
