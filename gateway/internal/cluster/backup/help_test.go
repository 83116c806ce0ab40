package backup_test

// This file has a node for the tests. Its state is its index and its history, and its keys are real.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/record"
)

const region = regiontest.Beijing

type fakeState struct {
	emptyState

	Index   uint64
	Stamp   time.Time
	History ledger.History
}

func (s fakeState) Get(key []byte) ([]byte, bool) {
	return record.Encode(&s.History), bytes.HasSuffix(key, []byte("history"))
}

// site is a target, and the federation that signs for it.
type site struct {
	*backup.Target

	t   *testing.T
	dir string
	fed *regiontest.Federation

	incomplete bool         // the flag of a restore
	ahead      atomic.Int64 // nanoseconds that the target's clock is ahead
}

// withSite runs a test in virtual time.
func withSite(t *testing.T, test func(s *site)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := newSite(t, dir, "")
		s.dir = dir
		test(s)
	})
}

func newSite(t *testing.T, address, s3File string) *site {
	t.Helper()
	fed, err := regiontest.New(regiontest.Config{Absent: []federation.Region{region}})
	must(t, err)
	t.Cleanup(func() { must(t, fed.Bus.Close()) })
	s := &site{t: t, fed: fed}
	s.Target, err = backup.Open(address, s3File, backup.Deps{
		Now:   func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) },
		Trust: &backup.Trust{Region: string(region), Roots: fed.Roots, Checker: fed.Root},
		View: func(dir string, view func(consensus.Reader, uint64, time.Time) error) error {
			var state fakeState
			text, failed := os.ReadFile(dir + "/meta.json")
			must(t, failed, json.Unmarshal(text, &state))
			return view(state, state.Index, state.Stamp)
		},
	})
	must(t, err)
	return s
}

// fakeNode always leads. Its entry N has the data "TAG N".
type fakeNode struct {
	consensus.Log

	site    *site
	shipper *backup.Shipper
	stop    func()

	mu       sync.Mutex
	tag      string
	state    fakeState
	snapshot fakeState
	first    uint64 // of the log
	pending  uint64 // entries that are committed, and applied only by the next read
}

func (s *site) newNode(tag string, index uint64, h ledger.History) *fakeNode {
	n := &fakeNode{site: s, tag: tag, state: fakeState{Index: index, Stamp: time.Now(), History: h}}
	c := config.Default()
	c.Region, c.DataDir, c.Backup.KeepLast, c.Backup.KeepDays, c.Backup.KeepMonths = string(region), s.t.TempDir(), 2, 0, 0
	quiet := slog.New(slog.DiscardHandler)
	n.shipper = &backup.Shipper{
		Target: s.Target, Config: c, Log: n, Logger: quiet, MayWrite: func() bool { return true },
		History: func() ledger.History { return n.readState().History }, Record: func(*backup.Manifest) error { return nil },
		Signer: &backup.Signer{
			Region: c.Region, Sign: s.fed.Regions[region].Sealer.Sign, Logger: quiet,
			Directory: func() *federation.Directory { return s.fed.Directory },
		},
	}
	must(s.t, n.shipper.RegisterMetrics(prometheus.NewRegistry()))
	return n
}

// start ships until stop is called or the test ends.
func (n *fakeNode) start() *fakeNode { return n.launch().advance(0) }

// launch is start without the wait, so it also works in real time.
func (n *fakeNode) launch() *fakeNode {
	ctx, cancel := context.WithCancel(n.site.t.Context())
	done := make(chan error, 1)
	go func() { done <- n.shipper.Run(ctx) }()
	n.stop = sync.OnceFunc(func() {
		cancel()
		must(n.site.t, <-done)
	})
	n.site.t.Cleanup(n.stop)
	return n
}

// advance applies entries, and lets two seconds pass.
func (n *fakeNode) advance(entries uint64) *fakeNode {
	n.change(func() { n.state.Index += entries })
	<-time.After(2 * time.Second)
	synctest.Wait()
	return n
}

func (n *fakeNode) change(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

func (n *fakeNode) readState() fakeState {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state
}

func (*fakeNode) Leadership() (consensus.Leadership, <-chan struct{}) {
	return consensus.Leadership{Leader: true}, nil
}

func (n *fakeNode) Read(context.Context, func(consensus.Reader) error) error {
	n.change(func() { n.state.Index, n.pending = n.state.Index+n.pending, 0 })
	return nil
}

func (n *fakeNode) Status() consensus.Status {
	n.mu.Lock()
	defer n.mu.Unlock()
	return consensus.Status{AppliedIndex: n.state.Index, Snapshot: n.snapshot.Index}
}

func (n *fakeNode) Snapshot() error {
	n.change(func() { n.snapshot = n.state })
	return nil
}

func (n *fakeNode) ReadCommitted(from uint64, bytesMax int) ([]consensus.Entry, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if from < n.first {
		return nil, consensus.ErrCompacted
	}
	var entries []consensus.Entry
	for index := from; index <= n.state.Index && len(entries) < bytesMax; index++ {
		entries = append(entries, consensus.Entry{Index: index, Term: 2, Data: fmt.Append(nil, n.tag, " ", index)})
	}
	return entries, nil
}

// ViewSnapshot shows a snapshot with one table that never changes.
func (n *fakeNode) ViewSnapshot(_ context.Context, view func(consensus.Snapshot) error) error {
	var state fakeState
	n.change(func() { state = n.snapshot })
	meta, err := json.Marshal(state)
	if err != nil {
		return err
	}
	s := consensus.Snapshot{State: state, Index: state.Index, Stamp: state.Stamp}
	for name, text := range map[string][]byte{"meta.json": meta, "db/000001.sst": []byte("table")} {
		s.Files = append(s.Files, consensus.SnapshotFile{
			Name: name, Size: int64(len(text)),
			Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil },
		})
	}
	return view(s)
}

// take does what gateway backup --now does.
func (n *fakeNode) take(signed bool) (*backup.Manifest, error) {
	t := n.site.t
	must(t, n.Snapshot())
	m, _, err := n.site.Take(t.Context(), n.shipper.Config, func(to string) error {
		return n.ViewSnapshot(t.Context(), func(s consensus.Snapshot) error {
			must(t, os.MkdirAll(to+"/db", 0o700))
			for _, f := range s.Files {
				in, _ := f.Open()
				text, _ := io.ReadAll(in)
				must(t, os.WriteFile(filepath.Join(to, f.Name), text, 0o600))
			}
			if !signed {
				return nil
			}
			return os.WriteFile(filepath.Join(to, consensus.SignatureName), n.shipper.Signer.SignSnapshot(s.Files), 0o600)
		})
	})
	if err == nil {
		_, err = n.site.Thin(t.Context(), m, backup.Keep{Last: 1})
	}
	return m, err
}

// restore returns the data of the last entry that a restore replays, or "snapshot N" if there is none.
func (s *site) restore(name string, index uint64) (string, error) {
	ctx := s.t.Context()
	m, err := s.FindBefore(ctx, name, index)
	if err != nil {
		return "", err
	}
	log, err := s.OpenLog(ctx, m, index, s.incomplete)
	if err != nil {
		return "", err
	}
	last := fmt.Sprint("snapshot ", m.Index)
	err = s.Restore(ctx, m, config.Config{Region: string(region)}, func(string) error {
		entries, next := log.Entries(ctx), m.Index+1
		if entries == nil {
			return nil
		}
		for e, failed := range entries {
			if failed != nil {
				return failed
			}
			if e.Index != next {
				s.t.Errorf("got entry %d, want %d", e.Index, next)
			}
			last, next = string(e.Data), next+1
		}
		return nil
	}, false)
	return last, err
}

func (s *site) wantRestore(want string) {
	s.t.Helper()
	if got, err := s.restore("", 0); got != want || err != nil {
		s.t.Errorf("a restore reaches %q, %v; want %q", got, err, want)
	}
}

func (s *site) glob(pattern string) []string {
	names, err := filepath.Glob(filepath.Join(s.dir, pattern))
	must(s.t, err)
	return names
}

// wantUnchanged checks that do neither adds, changes nor removes a file of the target.
func (s *site) wantUnchanged(do func()) {
	s.t.Helper()
	read := func() map[string]string {
		all := map[string]string{}
		must(s.t, filepath.WalkDir(s.dir, func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				text, _ := os.ReadFile(name)
				all[name] = string(text)
			}
			return err
		}))
		return all
	}
	before := read()
	if do(); !maps.Equal(before, read()) {
		s.t.Error("the target has changed")
	}
}
