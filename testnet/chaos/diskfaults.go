package chaos

// This file makes the faults of a node's disk.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

const (
	diskBytes = 128 << 20
	syncDelay = 200 * time.Millisecond
	// flipBack is how far before the log's end a byte is flipped: behind what a snapshot has made needless, and before
	// the last write, whose damage looks like a power cut.
	flipBack = 16 << 10
	// flipAmid bytes without a zero are content: neither a frame's header nor padding, which nobody reads.
	flipAmid = 32
)

func (d *drill) dataDir(n topology.Node) string { return filepath.Join(d.layout.Node(n.ID), "data") }

// mountDisks gives a small disk to every node that may lead when its region's disk is to be filled.
func (d *drill) mountDisks(ctx context.Context) error {
	for _, n := range d.Runner.Plan.Nodes() {
		if !slices.ContainsFunc(d.Steps, func(s Step) bool { return s.method.need == needsMounts && s.Region == n.Region }) {
			continue
		}
		if err := os.MkdirAll(d.dataDir(n), 0o700); err != nil {
			return err
		}
		options := fmt.Sprintf("size=%d,mode=700", diskBytes)
		if _, err := runTool(ctx, "mount", "-n", "-t", "tmpfs", "-o", options, "chaos", d.dataDir(n)); err != nil {
			return err
		}
	}
	return nil
}

func (d *drill) fillDisk(ctx context.Context, s *Step) (string, error) {
	ballast := filepath.Join(d.dataDir(s.victim), "ballast")
	if err := os.WriteFile(ballast, make([]byte, diskBytes), 0o600); !errors.Is(err, syscall.ENOSPC) {
		return "", errors.Join(errNoEffect, err)
	}
	const full = "consensus_disk_full"
	proof, err := d.awaitRetreat(ctx, s, full)
	if err = errors.Join(err, os.Remove(ballast)); err != nil {
		return "", err
	}
	return proof, await(ctx, s.victim.ID+" has free disk space", func() bool { return !showsMetric(ctx, s.victim, full) })
}

func (d *drill) slowDisk(ctx context.Context, s *Step) (string, error) {
	id := s.victim.ID
	count := func() int {
		log, _ := os.ReadFile(d.layout.Log(id)) // a log that cannot be read proves nothing
		return bytes.Count(log, []byte(runner.DelayedSync))
	}
	before := count()
	if err := d.federation.Disturb(id, runner.Disturbance{SyncDelay: syncDelay}); err != nil {
		return "", err
	}
	err := errors.Join(await(ctx, "a sync is delayed", func() bool { return count() > before }),
		d.letLast(ctx, s), d.federation.Disturb(id, runner.Disturbance{}))
	return fmt.Sprintf("%d syncs of %s were delayed", count()-before, id), err
}

func (d *drill) stallDisk(ctx context.Context, s *Step) (string, error) {
	return d.disturbLeader(ctx, s, runner.Disturbance{SyncDelay: time.Hour}, "disk_slow")
}

func (d *drill) damageLog(ctx context.Context, s *Step) (string, error) {
	_, err := d.killNodes(ctx, []topology.Node{s.victim}, func() (string, error) {
		if failed := flipByte(filepath.Join(d.dataDir(s.victim), "wal")); failed != nil {
			return "", failed
		}
		return d.awaitSuccessor(ctx, s)
	})
	if err != nil {
		return "", err
	}
	return awaitMetric(ctx, s.victim, `consensus_damage_total{what="log"}`)
}

// flipByte inverts a byte in the newest file of a log that has enough entries. Files are allocated in full, so zeros
// follow the last entry.
func flipByte(dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil {
		return err
	}
	for _, path := range slices.Backward(files) {
		raw, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for at := len(bytes.TrimRight(raw, "\x00")) - flipBack; at > 0; at-- {
			if !slices.Contains(raw[at:at+flipAmid], 0) {
				raw[at+flipAmid/2] ^= 0xff
				return os.WriteFile(path, raw, 0o600) //nolint:gosec // a file of this run
			}
		}
	}
	return fmt.Errorf("%w: no entries in %s", errNoEffect, dir)
}
