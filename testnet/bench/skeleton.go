package bench

// This file builds the skeleton, and drives it with its own load generator.

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/testnet/load"
)

func (b *benchmark) buildSkeleton(ctx context.Context) error {
	for program, source := range map[string]string{"skeleton": ".", "load": "./load"} {
		//nolint:gosec // the user's own source
		cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-o", filepath.Join(b.dir, program), source)
		cmd.Dir = b.Skeleton
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("bench: failed to build the skeleton (the baseline program); run this in the root of the "+
				"repository, or give its directory with --against (无法编译对照程序；请在项目根目录运行，或用 --against 指定其目录): %w %s", err, out)
		}
	}
	return nil
}

// skeletonTries is how often a run of the skeleton is begun: it handles no error, and ends at the first one.
const skeletonTries = 3

func (b *benchmark) retrySkeleton(ctx context.Context, loads []load.Load) ([]load.Report, error) {
	for try := 1; ; try++ {
		reports, err := b.measureSkeleton(ctx, loads)
		if err == nil || try == skeletonTries || ctx.Err() != nil {
			return reports, err
		}
		if _, err = fmt.Fprintln(b.Progress, "The skeleton failed. Restarting it."); err != nil {
			return nil, err
		}
	}
}

// measureSkeleton measures loads on a new skeleton, in its fastest form: the state is a map in memory.
func (b *benchmark) measureSkeleton(ctx context.Context, loads []load.Load) ([]load.Report, error) {
	port := strconv.Itoa(b.BasePort)
	life := time.Duration(len(loads)) * (b.Window + time.Minute)
	s, err := startServer(ctx, "ready", filepath.Join(b.dir, "skeleton"), "-fsm", "mem", "-merged", "-pack", "256",
		"-port", port, "-dir", b.dataDir(), "-life", life.String())
	if err != nil {
		return nil, err
	}
	defer s.stop()
	reports := make([]load.Report, len(loads))
	for i, l := range loads {
		//nolint:gosec // built by buildSkeleton
		out, err := exec.CommandContext(ctx, filepath.Join(b.dir, "load"), "-port", port, "-leaders", s.greeting,
			"-pid", strconv.Itoa(s.pid), "-c", strconv.Itoa(l.Clients), "-rate", strconv.Itoa(l.Rate),
			"-warm", l.WarmUp.String(), "-d", l.Window.String()).CombinedOutput()
		if err == nil {
			reports[i], err = parseSkeleton(string(out))
		}
		if err != nil {
			return nil, fmt.Errorf("bench: the skeleton's load %q: %w: %s", l.Name, err, out)
		}
		summary, _, _ := strings.Cut(string(out), " (hold")
		if _, err = fmt.Fprintf(b.Progress, "Skeleton %s: %s\n", l.Name, summary); err != nil {
			return nil, err
		}
	}
	return reports, nil
}

// parseSkeleton reads what the skeleton's load generator prints.
func parseSkeleton(out string) (load.Report, error) {
	var r load.Report
	var p50, p99 string
	var failed error
	scan := func(before, format string, into ...any) {
		_, rest, _ := strings.Cut(out, before)
		_, err := fmt.Sscanf(rest, format, into...)
		failed = errors.Join(failed, err)
	}
	toMillis := func(text string) float64 {
		d, err := time.ParseDuration(text)
		failed = errors.Join(failed, err)
		return float64(d) / float64(time.Millisecond)
	}
	scan("", "%f payments/s hold+confirm p50 %s p99 %s", &r.PaymentsPerSecond, &p50, &p99)
	scan("server", "%fus", &r.CPUPerPayment)
	scan("errors", "%d", &r.Errors)
	if strings.Contains(out, "VmHWM:") { // only on Linux
		scan("VmHWM:", "%f kB", &r.PeakRSS)
	}
	r.Latency.P50, r.Latency.P99 = toMillis(p50), toMillis(p99)
	r.CPUPerPayment /= 1000
	r.PeakRSS /= 1024
	if r.Errors > 0 {
		return r, load.ErrFailed
	}
	return r, failed
}
