// Package archive moves long-term records from the replicated state into files. It archives evidence of the messages
// that regions and platforms have signed, and the lines of the audit log.
//
// Both are archived in the same way. The Raft log determines where a file ends, so every node writes an identical file
// from its own state, and the region signs its digest. Each node confirms in the Raft log which files it has on disk.
// When a quorum has a file and its retention period in the state has passed, the leader deletes the content from the
// state. Evidence leaves earlier if every node has its file.
// This limits the size of the state, and tolerates the loss of a minority of disks. After a crash at any point,
// the whole file is written again.
//
// For evidence, evidence.go decides when a file is closed, and limits the write rate. evidencefile.go defines
// the file format, and evidenceindex.go defines its index. evidencereader.go reads archives for bundles and traces, and
// evidenceverify.go verifies a folder. evidencecheck.go finds missing and corrupted files. The code for the audit log
// is in audit.go, auditfile.go and auditverify.go.
//
// Old payments are a third series. payments.go seals and writes them, in the format of paymentfile.go and
// package table. paymentindex.go builds the index of each month, and paymentcheck.go finds missing and corrupted files.
// paymentreader.go merges the files with the state for queries, and paymentverify.go verifies a folder.
package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Times and bounds.
const (
	// DefaultInterval is how often a node looks whether something is to be done.
	DefaultInterval = 10 * time.Second

	// dropsAtOnce bounds the commands that delete content from the state in one look. They delete about twice as much
	// evidence as full load produces.
	dropsAtOnce = 256
	fetchLooks  = 6 // looks between two attempts to copy missing files
	writeChunk  = 256 << 10
	folderMode  = 0o700
)

// partSuffix is that of a file which is being written.
const partSuffix = ".part"

// errDropped: the content of a file is leaving the state, or has left it. That can begin after the files were listed.
var errDropped = errors.New("archive: the file's content is no longer in the state")

// Deps are what an Archivist is made of; all are needed.
type Deps struct {
	Region   federation.Region
	Log      consensus.Log
	Ledger   *ledger.Ledger
	Sealer   federation.Sealer
	Dir      string          // the folder of the files
	Keep     time.Duration   // the content of a file stays in the state at least that long
	Interval time.Duration   // between two looks, DefaultInterval mostly
	Node     string          // this node's name
	Members  func() []string // the region's voters: content leaves the state only when a majority of them has its file
	Now      func() time.Time
	Logger   *slog.Logger
	Audit    func(event string, attrs ...slog.Attr)

	// The remaining fields are optional.

	// Early lets evidence leave the state after KeepEarly instead of Keep, if every voter has its file. The salts of
	// persons then stay until Keep is over.
	Early     bool
	KeepEarly time.Duration
	// Faults receives the evidence archives that readers have failed on.
	Faults *Faults
	// Fetch starts to copy missing files from the other nodes, and does not wait.
	Fetch func()
	// IsBackedUp reports whether the backup target has a file, and FetchStored copies a file from a store. Both name the
	// file as kind/name.
	IsBackedUp  func(name string) bool
	FetchStored func(ctx context.Context, into *Archivist, name string) error
}

func (d *Deps) readState(read func(v ledger.View) error) error {
	return d.Log.ReadStale(func(r consensus.Reader) error { return read(d.Ledger.View(r)) })
}

// series is one kind of content. Its files have ascending numbers.
type series interface {
	// closeNext closes the next file if it is due. Only the leader calls it.
	closeNext(ctx context.Context, root *os.Root) error
	// visitFiles visits the closed files behind a number, oldest first, until visit returns false.
	visitFiles(v ledger.View, behind uint64, visit func(*file) bool) error
	// confirmations returns for each node the number up to which it has all files.
	confirmations(v ledger.View) (map[string]uint64, error)
	// confirm is the command by which a node says so.
	confirm(through uint64) state.Command
	// drop is the command that takes content of a file out of the state, if at least need nodes have the file.
	drop(number uint64, need int) state.Command
}

// file is a closed file, as the state describes it.
type file struct {
	name   string
	mode   fs.FileMode
	number uint64
	closed time.Time
	whole  bool // the state has all of its content
	gone   bool // the state has nothing of it
	// checked means that isGood works without the content in the state, and that a node calls it when it starts.
	checked bool
	early   bool // its content may leave the state as soon as every voter has the file
	// write writes the content from the state, and isGood reports whether a file has that content.
	write  func(ctx context.Context, out io.Writer) error
	isGood func(in io.Reader) (bool, error)
	// finish writes what stands beside the file; nil: nothing does.
	finish func(root *os.Root) error
}

// Archivist keeps one node's folder of one kind of content. Run it on every node.
type Archivist struct {
	Deps

	updating  sync.Mutex // of Update
	series    series
	newest    prometheus.Gauge
	written   uint64   // this process has written or found all files up to that number
	verified  uint64   // the highest value that written has had
	dropped   uint64   // all files up to that number have left the state
	confirmed bool     // this process has written into the log what is in its folder
	lost      []string // files that are neither in the folder nor in the state
	lacking   int      // counts the looks since a file was found missing, from 1

	// upkeep runs after the files are written and before they are confirmed. It reports whether all files must be looked
	// at again. It may be nil.
	upkeep func(ctx context.Context, root *os.Root, changed bool) (bool, error)

	absent atomic.Uint64 // the files up to that number are deleted or offloaded
	taking sync.Mutex    // of TakeFile
	copied atomic.Bool   // a file has come from another node since the last look
}

func newArchivist(d Deps, s series) (*Archivist, error) {
	if !d.Region.Valid() || d.Log == nil || d.Ledger == nil || d.Sealer == nil || d.Dir == "" || d.Keep <= 0 ||
		d.Interval <= 0 || d.Node == "" || d.Members == nil || d.Now == nil || d.Logger == nil || d.Audit == nil {
		return nil, errors.New("archive: a required field of Deps is missing")
	}
	return &Archivist{
		Deps: d, series: s,
		newest: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "gongji_archive_newest", Help: "Number of the newest evidence archive on this node's disk.",
		}),
	}, nil
}

// Run works until ctx ends. If a file cannot be written, that is logged and tried again; until then this node confirms
// nothing.
func (a *Archivist) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := a.Update(ctx); err != nil && ctx.Err() == nil {
			level := leader.JudgeError(err)
			if errors.Is(err, consensus.ErrNoLeader) { // so at every start; there are other alarms if it lasts
				level = slog.LevelDebug
			}
			a.Logger.LogAttrs(ctx, level, "failed to update the archives; retrying", slog.String("folder", a.Dir),
				slog.String("error", err.Error()))
		}
		leader.Pause(ctx, a.Interval)
	}
	return nil
}

// Update writes the files that are missing, and the leader closes and drops what is due.
func (a *Archivist) Update(ctx context.Context) error {
	a.updating.Lock()
	defer a.updating.Unlock()
	return a.inFolder(func(root *os.Root) error { return a.updateFolder(ctx, root) })
}

// inFolder opens the folder of the files for some work, and creates it if it is missing.
func (a *Archivist) inFolder(work func(*os.Root) error) error {
	if err := os.MkdirAll(a.Dir, folderMode); err != nil {
		return fmt.Errorf("archive: %w", err)
	}
	root, err := os.OpenRoot(a.Dir)
	if err != nil {
		return fmt.Errorf("archive: %w", err)
	}
	return errors.Join(work(root), root.Close())
}

func (a *Archivist) updateFolder(ctx context.Context, root *os.Root) error {
	lead, _ := a.Log.Leadership()
	if lead.Leader {
		if err := a.series.closeNext(ctx, root); err != nil {
			return err
		}
	}
	if err := a.readAbsent(); err != nil {
		return err
	}
	if a.copied.Swap(false) { // it needs its seal and index, and is not missing any more
		a.written, a.lost, a.lacking = 0, nil, 0
	}
	a.written = max(a.written, a.absent.Load())
	var files []*file
	err := a.readState(func(v ledger.View) error {
		return a.series.visitFiles(v, a.written, func(f *file) bool {
			files = append(files, f)
			return true
		})
	})
	if err != nil {
		return err
	}
	for _, f := range files {
		if err = a.ensureFile(ctx, root, f); err != nil {
			return err
		}
		a.written, a.verified = f.number, max(a.verified, f.number)
		a.newest.Set(float64(f.number))
	}
	a.fetchMissing()
	if err = a.runUpkeep(ctx, root, len(files) > 0); err != nil {
		return err
	}
	if err = a.confirmFiles(ctx); err != nil || !lead.Leader {
		return err
	}
	return a.dropOldest(ctx, root)
}

// fetchMissing has missing files copied from the other nodes, and repeats that until one arrives.
func (a *Archivist) fetchMissing() {
	if a.lacking == 0 || a.Fetch == nil {
		return
	}
	if a.lacking%fetchLooks == 1 {
		a.Fetch()
	}
	a.lacking++
}

func (a *Archivist) runUpkeep(ctx context.Context, root *os.Root, changed bool) error {
	if a.upkeep == nil {
		return nil
	}
	again, err := a.upkeep(ctx, root, changed)
	if again {
		a.copied.Store(true)
	}
	return err
}

// ensureFile sees to it that a file is on the disk. If neither disk nor state has it any more, that is reported, to be
// copied from another node, and the next ones are written.
func (a *Archivist) ensureFile(ctx context.Context, root *os.Root, f *file) error {
	there, err := a.findFile(root, f, f.whole || f.checked && f.number > a.verified)
	if err == nil && !there {
		if err = errDropped; f.whole {
			err = writeFile(root, f.name, f.mode, func(out io.Writer) error { return f.write(ctx, out) })
		}
	}
	if errors.Is(err, errDropped) && a.fetchFromStores(ctx, f) {
		err = nil
	}
	if errors.Is(err, errDropped) {
		a.lost, a.lacking = append(a.lost, f.name), 1
		a.Logger.WarnContext(ctx, "an archive is missing; copy it from another node",
			slog.String("file", f.name), slog.String("folder", a.Dir))
		return nil
	}
	if err != nil || f.finish == nil {
		return err
	}
	if err = f.finish(root); errors.Is(err, ErrArchive) { // a corrupted file must not hold up the later ones
		if good, failed := a.findFile(root, f, true); failed == nil && !good {
			return a.ensureFile(ctx, root, f)
		}
	}
	return err
}

// findFile reports whether a file is on the disk. With verify, one with other content is renamed, so that the right
// one can be written or copied.
func (a *Archivist) findFile(root *os.Root, f *file, verify bool) (bool, error) {
	in, err := root.Open(f.name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("archive: %w", err)
	}
	good := true
	if verify {
		if good, err = f.isGood(in); errors.Is(err, errDropped) {
			good, err = true, nil // there is nothing left to compare it with
		}
	}
	if err = errors.Join(err, in.Close()); err != nil || good {
		return good, err
	}
	a.Audit("archive_differs", slog.Uint64("archive", f.number), slog.String("reason", "file"))
	return false, root.Rename(f.name, f.name+".bad")
}

// confirmFiles writes into the log up to which file this node has them all, if that has changed. A new process writes
// it again, since its disk may be another.
func (a *Archivist) confirmFiles(ctx context.Context) error {
	all, err := leader.ReadOwnState(a.Log, a.Ledger, a.series.confirmations)
	said := all[a.Node]
	if err != nil || said == a.written || said > a.written && a.confirmed {
		return err
	}
	_, err = leader.Propose(ctx, a.Log, a.series.confirm(a.written))
	a.confirmed = a.confirmed || err == nil
	return err
}

// dropOldest deletes the content of the oldest files from the state, as far as it is due.
func (a *Archivist) dropOldest(ctx context.Context, root *os.Root) error {
	job := leader.BeginJob(a.Log, "removal of archived records", "清理已归档记录")
	defer job.End()
	for left := dropsAtOnce; left > 0; {
		due, need, err := a.findDue()
		if err != nil || due == nil {
			return err
		}
		if good, failed := a.verifyBeforeDrop(root, due); !good {
			return failed
		}
		for before := left; left > 0; left-- {
			o, err := leader.Propose(ctx, a.Log, a.series.drop(due.number, need))
			if err = cmp.Or(err, job.Yield(ctx, 0)); err != nil || o.Code != "" && left == before {
				return err
			}
			if o.Code != "" { // nothing is left of it
				break
			}
		}
	}
	return nil
}

// verifyBeforeDrop reads a file once more while the state still has its content, and reports whether it is intact. The
// next look writes a missing or corrupted file again.
func (a *Archivist) verifyBeforeDrop(root *os.Root, f *file) (bool, error) {
	if !f.whole {
		return true, nil
	}
	good, err := a.findFile(root, f, true)
	if !good {
		a.copied.Store(true)
	}
	return good && err == nil, err
}

// findDue returns the oldest file with content in the state, if enough nodes have it and its time is over. It also
// returns how many nodes are enough, because the state counts them again.
func (a *Archivist) findDue() (*file, int, error) {
	var due *file
	members := a.Members()
	have, need := 0, len(members)/2+1
	err := a.readState(func(v ledger.View) error {
		err := a.series.visitFiles(v, a.dropped, func(f *file) bool {
			switch {
			case f.gone:
				a.dropped = f.number
			case f.number > a.written || f.whole && !a.isBackedUp(f):
			case a.Now().Sub(f.closed) > a.Keep:
				due = f
			case f.early:
				due, need = f, max(len(members), need)
			}
			return f.gone
		})
		if err != nil || due == nil {
			return err
		}
		have, err = a.countConfirmed(v, members, due.number)
		return err
	})
	if err != nil || have < need {
		return nil, 0, err
	}
	return due, need, nil
}

// countConfirmed returns how many of the region's nodes have the files up to a number. The state also knows what nodes
// have confirmed that were replaced since; their disks are gone.
func (a *Archivist) countConfirmed(v ledger.View, members []string, number uint64) (int, error) {
	n := 0
	all, err := a.series.confirmations(v)
	for _, member := range members {
		if all[member] >= number {
			n++
		}
	}
	return n, err
}

// writeFile writes a file so that it is there with all of its content or not at all, also after a crash.
func writeFile(root *os.Root, name string, mode fs.FileMode, write func(out io.Writer) error) error {
	part := name + partSuffix
	f, err := root.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return fmt.Errorf("archive: %w", err)
	}
	out := bufio.NewWriterSize(f, writeChunk)
	if err = write(out); err == nil {
		err = errors.Join(out.Flush(), f.Sync())
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, root.Remove(part))
	}
	return renameFile(root, part, name)
}

func renameFile(root *os.Root, from, to string) error {
	if err := root.Rename(from, to); err != nil {
		return fmt.Errorf("archive: %w", err)
	}
	dir, err := root.Open(".")
	if err != nil {
		return fmt.Errorf("archive: %w", err)
	}
	return errors.Join(dir.Sync(), dir.Close()) // the name is on the disk too before anybody is told so
}

// parseRow reads JSON in the one form that json.Marshal gives it, and reports whether it was in that form. So a file
// cannot be changed without changing what it says.
func parseRow(data []byte, into any) bool {
	if json.Unmarshal(data, into) != nil {
		return false
	}
	again, err := json.Marshal(into)
	return err == nil && bytes.Equal(again, data)
}
