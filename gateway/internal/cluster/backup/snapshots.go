package backup

// This file has a running node take snapshots, by the clock and when asked. Command and node speak through small files
// in the data folder: who may write there has the state anyway, so no login and no further listener is needed.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	requestPrefix = "snapshot-request-" // made by the command; the node removes it when the snapshot is there
	snapshotNote  = "last-snapshot.json"
	backupNote    = "last-backup.json"
	noteMax       = 16 << 10
	noteMode      = 0o644 // the node must read what a job of root has written

	lookEvery  = 500 * time.Millisecond
	retryAfter = 5 * time.Second
	readWithin = 5 * time.Second
	startPause = time.Minute // a node that starts has enough to do
)

// ErrNoSnapshot: the node did not answer RequestSnapshot.
var ErrNoSnapshot = bilingual.Errorf("the node did not take an up-to-date snapshot: it is not running, has no "+
	"leader, or needs a longer --wait. Omit --now to copy its newest existing snapshot",
	"节点未生成最新快照：节点未运行、没有主节点，或需要更长的 --wait；不加 --now 则复制其现有的最新快照")

// freshness says that the state at Index has all that the region did before At. Neither a file's time nor the last
// stamp says so: a node that is cut off takes new snapshots of an old state, and an idle region has old stamps.
type freshness struct {
	Index uint64    `json:"index"`
	At    time.Time `json:"at"`
}

// readNote returns nil for a note that is missing or damaged: things then look older than they are, never newer.
func readNote[T any](dir, name string) *T {
	note := new(T)
	if text, err := textfile.Read(filepath.Join(dir, name), noteMax); err != nil || json.Unmarshal(text, note) != nil {
		return nil
	}
	return note
}

func writeNote(dir, name string, note any) error {
	return explainDisk(dir, writeFile(filepath.Join(dir, name), noteMode, func(out io.Writer) error {
		return json.NewEncoder(out).Encode(note)
	}))
}

// Last returns the last whole backup of the node with that data folder; nil if none is known.
func Last(dataDir string) *admin.Backup { return readNote[admin.Backup](dataDir, backupNote) }

// JudgeLast is Last, and also says whether a restore would reject the backup because no valid key has signed it.
func JudgeLast(dataDir string, in ledger.InForce) *admin.Backup {
	last := Last(dataDir)
	if last != nil {
		last.EndedKey = in.FindEndedKey(last.At, federation.UseSign)
	}
	return last
}

// RequestSnapshot returns when the node with that data folder has a snapshot of all that its region did before the
// call. Errors: ErrNoSnapshot, the file system's.
func RequestSnapshot(ctx context.Context, dataDir string, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	request, err := os.CreateTemp(dataDir, requestPrefix)
	if err == nil {
		err = request.Close()
	}
	if err != nil {
		return explainDisk(dataDir, err)
	}
	for ctx.Err() == nil {
		leader.Pause(ctx, lookEvery/10)
		if _, err = os.Stat(request.Name()); err != nil {
			return ignoreMissing(err)
		}
	}
	return errors.Join(ErrNoSnapshot, ignoreMissing(os.Remove(request.Name())))
}

// Log is what Snapshots needs of a node's log.
type Log interface {
	Read(ctx context.Context, view func(consensus.Reader) error) error
	Status() consensus.Status
	Snapshot() error
}

// Snapshots keeps the newest snapshot of a node fresh. All fields but Apart are needed.
type Snapshots struct {
	Log     Log
	DataDir string
	Every   time.Duration // the snapshot gets no older
	Apart   time.Duration // the least real time between two periodic snapshots
	Now     func() time.Time
	Logger  *slog.Logger
}

// RegisterMetrics registers the ages of snapshot and backup.
func (s *Snapshots) RegisterMetrics(registry prometheus.Registerer) error {
	set, began := telemetry.NewMetricSet(registry), s.Now()
	set.GaugeFunc("gongji_snapshot_age_seconds",
		"Maximum age of the state in this node's newest snapshot. Before the first snapshot, the time since startup.",
		func() float64 {
			if last := readNote[freshness](s.DataDir, snapshotNote); last != nil {
				return s.Now().Sub(last.At).Seconds()
			}
			return s.Now().Sub(began).Seconds()
		})
	set.GaugeFunc("gongji_backup_age_seconds",
		"Age of the state in this node's last complete backup. +Inf if there is none. Use the minimum over all nodes.",
		func() float64 {
			if last := Last(s.DataDir); last != nil {
				return s.Now().Sub(last.StateAt).Seconds()
			}
			return math.Inf(1)
		})
	return set.Err()
}

// Run works until ctx ends. A snapshot that fails is tried again, and logged once.
func (s *Snapshots) Run(ctx context.Context) error {
	period := s.Every - s.Every/10 // early, since a snapshot takes time
	due := s.Now().Add(min(period, startPause))
	var last time.Time // by the machine's clock, because a testnet's clock can pass many periods in a second
	for failing := false; ctx.Err() == nil; leader.Pause(ctx, lookEvery) {
		requests := s.listRequests()
		now := s.Now()
		early := due.After(now) && due.Sub(now) <= period // more: the clock was set back
		if len(requests) == 0 && (early || time.Since(last) < min(period, s.Apart)) {
			continue
		}
		err := s.takeSnapshot(ctx, now, requests)
		if err == nil {
			due, last, failing = now.Add(period), time.Now(), false
			continue
		}
		if !failing && ctx.Err() == nil {
			s.Logger.WarnContext(ctx, "failed to take an up-to-date snapshot", slog.String("error", err.Error()))
		}
		failing = true
		leader.Pause(ctx, min(period, retryAfter))
	}
	return nil
}

func (s *Snapshots) listRequests() []string {
	entries, err := os.ReadDir(s.DataDir)
	if err != nil {
		return nil // the log reports a folder that is ill
	}
	var requests []string
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), requestPrefix) {
			requests = append(requests, filepath.Join(s.DataDir, e.Name()))
		}
	}
	return requests
}

// takeSnapshot answers requests that were made before now. Without a leader it fails, but takes the snapshot all the
// same: what the last node of a region knows is worth a backup.
func (s *Snapshots) takeSnapshot(ctx context.Context, now time.Time, requests []string) error {
	ctx, cancel := context.WithTimeout(ctx, readWithin)
	defer cancel()
	err := s.Log.Read(ctx, func(consensus.Reader) error { return nil })
	status := s.Log.Status()
	if status.Snapshot < status.AppliedIndex && !errors.Is(ctx.Err(), context.Canceled) {
		err = errors.Join(err, s.Log.Snapshot())
	}
	if err != nil {
		return err
	}
	if have := s.Log.Status().Snapshot; have < status.AppliedIndex { // raft has not replayed its log yet
		return fmt.Errorf("the snapshot is at entry %d, but the state is at entry %d", have, status.AppliedIndex)
	}
	if err = writeNote(s.DataDir, snapshotNote, freshness{status.AppliedIndex, now.UTC()}); err != nil {
		return err
	}
	for _, request := range requests {
		err = errors.Join(err, ignoreMissing(os.Remove(request)))
	}
	return err
}
