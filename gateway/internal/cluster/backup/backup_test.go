package backup_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
)

func must(t *testing.T, all ...error) {
	t.Helper()
	if err := errors.Join(all...); err != nil {
		t.Fatal(err)
	}
}

func makeFile(name string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte("x"), 0o600))
}

type emptyState struct{}

func (emptyState) Get([]byte) ([]byte, bool)                  { return nil, false }
func (emptyState) Scan(_, _ []byte, _ func(k, v []byte) bool) {}

// TestThin: the newest backups, days and months stay, and so does all that is not a backup's own file. A late copy of
// an old state displaces nothing.
func TestThin(t *testing.T) {
	t.Parallel()
	dir, c := t.TempDir(), config.Config{Region: "110000", DataDir: t.TempDir()}
	var stamp time.Time
	now := time.Date(2027, 4, 1, 0, 0, 0, 0, time.UTC)
	target, err := backup.Open(dir, "", backup.Deps{
		Now: func() time.Time { return now },
		View: func(_ string, view func(consensus.Reader, uint64, time.Time) error) error {
			return view(emptyState{}, 1, stamp)
		},
	})
	must(t, err)
	take := func(at string, keep backup.Keep) string {
		stamp, err = time.Parse("20060102T15", "2027"+at)
		m, _, failed := target.Take(t.Context(), c, func(to string) error { return makeFile(to + "/meta.json") })
		must(t, err, failed)
		_, err = target.Thin(t.Context(), m, keep)
		must(t, err)
		return m.Name
	}
	want := func(times ...string) {
		t.Helper()
		names, failed := target.List(t.Context())
		if failed != nil || !slices.EqualFunc(names, times, func(name, at string) bool { return name[4:11] == at }) {
			t.Errorf("%q, %v; want %q", names, failed, times)
		}
	}
	first := take("0101T00", backup.Keep{})
	const broken, running = "20270101T000000.000Z-10000000000AAAA", "20270101T000000.000Z-f0000000000AAAA"
	stays := map[string]bool{
		"notes.txt": true, "2026-12-18/meta.json": true, first + "/state/notes.txt": true, "archives/mine": true,
		first + "/state/meta.json": false, broken + "/state/db/000005.sst": false, broken + "/state/db/notes.txt": true,
		running + "/state/meta.json": true,
	}
	for name := range stays {
		must(t, makeFile(filepath.Join(dir, name)))
	}
	for at := range strings.FieldsSeq("0201T00 0220T00 0301T00 0302T01 0302T02 0305T01 0305T02 0305T03") {
		take(at, backup.Keep{Last: 2, Days: 2, Months: 2})
	}
	want("0305T03", "0305T02", "0302T02", "0220T00")
	take("0102T00", backup.Keep{})
	want("0305T03", "0305T02", "0302T02", "0220T00", "0102T00")
	take("0306T00", backup.Keep{})
	want("0306T00")
	for name, there := range stays {
		if _, err = os.Stat(filepath.Join(dir, name)); (err == nil) != there {
			t.Errorf("%s: %v, want it there: %t", name, err, there)
		}
	}
	c.Region = "310000"
	m, err := target.Find(t.Context(), "")
	must(t, err)
	_, _, err = target.Take(t.Context(), c, nil)
	for _, refusal := range []error{err, target.Restore(t.Context(), m, c, nil, true)} {
		if !errors.Is(refusal, backup.ErrOtherRegion) {
			t.Errorf("another region: %v", refusal)
		}
	}
}

// TestSettings: endpoint and keys have no default, and no error shows a secret. Open connects to nothing.
func TestSettings(t *testing.T) {
	t.Parallel()
	const keys, endpoint = "access_key: a\nsecret_key: hush\n", "endpoint: https://127.0.0.1\n"
	for i, x := range []struct {
		address, text string
		mode          os.FileMode
	}{
		{"s3://bucket/a/", keys + endpoint, 0o600}, // the only good one
		{"s3://bucket", keys + endpoint, 0o640},
		{"s3://bucket", keys, 0o600},
		{"s3://bucket", endpoint, 0o600},
		{"s3://bucket", keys + endpoint + "hush: 1", 0o600},
		{"s3://bucket", keys + "endpoint: ftp://127.0.0.1", 0o600},
		{"s3://bucket", keys + "endpoint: https://a:hush@127.0.0.1", 0o600},
		{"s3://a:hush@bucket", keys + endpoint, 0o600},
		{"s3://", keys + endpoint, 0o600},
		{"bucket", keys + endpoint, 0o600},
	} {
		file := filepath.Join(t.TempDir(), "s3.yaml")
		must(t, os.WriteFile(file, []byte(x.text), 0o600), os.Chmod(file, x.mode))
		_, err := backup.Open(x.address, file, backup.Deps{})
		if errors.Is(err, backup.ErrSettings) != (i > 0) || err != nil && strings.Contains(err.Error(), "hush") {
			t.Errorf("%+v: %v", x, err)
		}
	}
}

type fakeLog struct {
	applied, snapshot atomic.Uint64
	alone             atomic.Bool
}

func (l *fakeLog) Read(context.Context, func(consensus.Reader) error) error {
	if l.alone.Load() {
		return consensus.ErrNoLeader
	}
	return nil
}

func (l *fakeLog) Status() consensus.Status {
	return consensus.Status{AppliedIndex: l.applied.Load(), Snapshot: l.snapshot.Load()}
}

func (l *fakeLog) Snapshot() error {
	l.snapshot.Store(l.applied.Load())
	return nil
}

// TestSnapshots: nobody need ask for a snapshot. A node without a leader takes them too, but never calls them fresh.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const every = 2 * time.Minute
		log, registry := new(fakeLog), prometheus.NewRegistry()
		s := backup.Snapshots{Log: log, DataDir: dir, Every: every, Now: time.Now, Logger: slog.New(slog.DiscardHandler)}
		must(t, s.RegisterMetrics(registry))
		go func() { _ = s.Run(t.Context()) }()
		for _, alone := range []bool{false, false, true, false} {
			log.alone.Store(alone)
			index := log.applied.Add(1)
			<-time.After(every + time.Second)
			all, err := registry.Gather()
			must(t, err)
			age := all[1].GetMetric()[0].GetGauge().GetValue()
			if log.snapshot.Load() != index || (age > every.Seconds()) != alone {
				t.Errorf("alone %t: snapshot at %d of %d, age %v", alone, log.snapshot.Load(), index, age)
			}
			index = log.applied.Add(1)
			err = backup.RequestSnapshot(t.Context(), dir, 10*time.Second)
			if errors.Is(err, backup.ErrNoSnapshot) != alone || log.snapshot.Load() != index {
				t.Errorf("alone %t, asked: snapshot at %d of %d, %v", alone, log.snapshot.Load(), index, err)
			}
		}
	})
}
