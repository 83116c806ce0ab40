// Package directorywatch imports new versions of the directory (the federation's signed member list) into the region's
// Raft log. It reads them from a file and from the board, which is the compacted Kafka topic that all regions read.
//
// Only the leader does this work. It verifies the signatures of the federation's root keys, and checks that the version
// follows the current one. The ledger checks both again, using the Raft log's clock. The operator of the broker can
// write anything to the board, so each record is checked independently and then discarded. Invalid records therefore
// cannot hide a later valid directory or fill memory, and they use at most half of one CPU core. Rejections are
// counted, and each distinct content is audited once.
//
// Operators are warned when 50% and 80% of a directory's validity period have passed, and when it has expired. An
// expired directory blocks new holds and nothing else.
package directorywatch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// Waits of the watch.
const (
	fileEvery = time.Second            // how often the file is read
	fileRetry = 15 * time.Second       // how often a file that was refused is judged again
	retryWait = 500 * time.Millisecond // after an error of the board or the log
	ageEvery  = 15 * time.Second       // how often the age of the directory is looked at
	pauseMax  = 200 * time.Millisecond // the longest pause after a record that was refused
)

// Sources of a directory, as counters and audit lines name them.
const (
	sourceBoard = "topic"
	sourceFile  = "file"
)

// refusedContent: the signatures are good, and Deps.Judge has refused what the directory says.
const refusedContent federation.Refusal = "directory_content"

// Deps are what a Watch works with. Board, File or both are set.
type Deps struct {
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	Roots  federation.Roots
	Board  federation.Board       // nil: there is none
	File   func() ([]byte, error) // reads the file, at most federation.DirectoryMax+1 bytes of it; nil: there is none
	// Judge checks the content of a genuine directory, such as its certificates, and may refuse it; present may be nil.
	// It is called by one goroutine at a time. nil: nothing is checked.
	Judge  func(ctx context.Context, next, present *federation.Directory) error
	Now    func() time.Time
	Logger *slog.Logger
	Audit  func(event string, attrs ...slog.Attr)
	// Metrics is where the counts go; see NewMetrics.
	Metrics *Metrics
}

// Watch takes newer directories. Safe for concurrent use.
type Watch struct {
	Deps
	refusals refusalCache
	judging  sync.Mutex
}

// New checks Deps and makes a Watch. It starts nothing.
func New(d Deps) (*Watch, error) {
	if d.Log == nil || d.Ledger == nil || d.Sealer == nil || d.Now == nil || d.Logger == nil || d.Audit == nil ||
		d.Metrics == nil || (d.Board == nil && d.File == nil) {
		return nil, errors.New("directorywatch: a required field of Deps is missing")
	}
	if err := d.Roots.Check(); err != nil {
		return nil, err
	}
	return &Watch{Deps: d}, nil
}

// Run watches whenever this node leads, until ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	return leader.Run(ctx, w.Log, func(ctx context.Context) error {
		var work sync.WaitGroup // none of them fails: what does not succeed is logged and tried again
		if w.Board != nil {
			work.Go(func() { w.watchBoard(ctx) })
		}
		if w.File != nil {
			work.Go(func() { w.watchFile(ctx) })
		}
		w.auditAge(ctx)
		work.Wait()
		return nil
	})
}

// watchBoard reads the topic from its start: it is compacted, and has a few dozen records. A new leader reads all of
// it, since a directory that an earlier leader refused may be good by now.
func (w *Watch) watchBoard(ctx context.Context) {
	offset, newest, failing := int64(0), uint64(0), false
	for ctx.Err() == nil {
		records, next, err := w.Board.Posted(ctx, offset)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, federation.ErrRewound):
			w.Logger.ErrorContext(ctx,
				"Kafka has lost records of the directory topic; reading the topic from the beginning",
				slog.Int64("offset", offset))
			offset, newest = 0, 0
			continue
		case err != nil:
			if !failing {
				w.Logger.WarnContext(ctx, "failed to read the directory topic; retrying",
					slog.String("error", err.Error()))
			}
			failing = true
			leader.Pause(ctx, retryWait)
			continue
		}
		failing = false
		for i := range records {
			newest = max(newest, w.judgeRecord(ctx, records[i].Value, newest))
		}
		offset = next
	}
}

// judgeRecord judges one record of the topic and returns its version, 0 for none. The topic begins with versions that
// are older than the one in force, which is no fault. An old version behind a newer one is a replay, and refused.
func (w *Watch) judgeRecord(ctx context.Context, value []byte, newest uint64) uint64 {
	if len(value) == 0 || ctx.Err() != nil {
		return 0 // the record deletes its key
	}
	// Old versions are skipped without verification. Decoding 64 national directories would take a new leader seconds.
	present := w.Ledger.InForce().Directory
	if v := federation.PeekVersion(value); present != nil && v >= max(newest, 1) && v < present.Version() {
		return v
	}
	began := time.Now() // a measurement, no decision
	version, why := w.offerDirectory(ctx, value, sourceBoard)
	if why == federation.RefusedDirOlder && version >= newest {
		return version
	}
	if why != "" {
		if why != federation.RefusedDirUnsigned || !w.precedesOwnRoots(value) {
			w.reportRefusal(value, sourceBoard, why, version)
		}
		leader.Pause(ctx, min(time.Since(began), pauseMax))
	}
	return version
}

// precedesOwnRoots reports whether earlier root keys have signed a record in their own time. A region that has joined
// after root keys were replaced finds such versions on the topic. Its directory file has the chain.
func (w *Watch) precedesOwnRoots(value []byte) bool {
	if w.File == nil || federation.PeekVersion(value) == 0 {
		return false
	}
	own, err := w.File()
	if err != nil || federation.PeekVersion(value) >= federation.PeekVersion(own) {
		return false
	}
	_, err = federation.NewRootHistory(w.Sealer, w.Roots, own).Read(value)
	return err == nil
}

// fileStep is the size of a file, in bytes, for which the watch waits one more fileEvery between two reads.
const fileStep = 128 << 10

// watchFile reads the whole file every second, or every few seconds if it is large. Its modification time is not
// reliable. Content that was refused is checked again after fileRetry, unless it is an older version, which is normal
// and cannot become acceptable.
func (w *Watch) watchFile(ctx context.Context) {
	failing, older := false, false
	var refused []byte
	var later time.Time
	for ctx.Err() == nil {
		signed, err := w.File()
		switch {
		case err == nil && bytes.Equal(signed, refused) && (older || time.Now().Before(later)):
		case err == nil:
			failing = false
			if version, why := w.offerDirectory(ctx, signed, sourceFile); why != "" {
				w.reportRefusal(signed, sourceFile, why, version)
				refused, later, older = signed, time.Now().Add(fileRetry), why == federation.RefusedDirOlder
			}
		case !failing:
			failing = true
			w.Logger.WarnContext(ctx, "failed to read the directory file; retrying",
				slog.String("error", err.Error()))
		}
		leader.Pause(ctx, fileEvery*time.Duration(1+len(signed)/fileStep))
	}
}

// offerDirectory brings a directory into the log, unless it is the one in force or must not follow it, and tries again
// while the log is busy. It returns the version, and why it was refused: empty if it was taken or is not new.
func (w *Watch) offerDirectory(ctx context.Context, signed []byte, source string) (uint64, federation.Refusal) {
	present := w.Ledger.InForce().Directory
	if present != nil && string(present.Signed()) == string(signed) {
		return present.Version(), ""
	}
	if why, ok := w.refusals.reasonFor(w.Sealer.Hash(signed)); ok {
		return 0, why
	}
	d, err := federation.ReadDirectory(w.Sealer, w.Roots, signed, present)
	if err != nil {
		return versionOf(signed, err), refusalOf(err)
	}
	if present != nil && d.Digest() == present.Digest() {
		return d.Version(), "" // the same under other signatures
	}
	if d.Expired(w.Now()) {
		return d.Version(), federation.RefusedDirExpired
	}
	if err := w.judgeContent(ctx, d, present); err != nil {
		w.Logger.ErrorContext(ctx, "rejected a directory because its content is invalid",
			slog.Uint64("version", d.Version()), slog.String("error", err.Error()))
		return d.Version(), refusedContent
	}
	for ctx.Err() == nil {
		out, err := leader.Propose(ctx, w.Log, &ledger.SetDirectory{Signed: signed})
		if err == nil && out.Code != "" {
			return d.Version(), federation.Refusal(out.Detail)
		}
		if err == nil {
			w.reportTaken(d, source)
			return d.Version(), ""
		}
		w.Logger.WarnContext(ctx, "failed to write a directory to the Raft log; retrying",
			slog.Uint64("version", d.Version()), slog.String("error", err.Error()))
		leader.Pause(ctx, retryWait)
	}
	return d.Version(), ""
}

// judgeContent has Deps.Judge check a directory, one at a time.
func (w *Watch) judgeContent(ctx context.Context, next, present *federation.Directory) error {
	if w.Judge == nil {
		return nil
	}
	w.judging.Lock()
	defer w.judging.Unlock()
	return w.Judge(ctx, next, present)
}

// versionOf is the version of a genuine directory that was refused as older than the one in force; 0 for any other.
func versionOf(signed []byte, err error) uint64 {
	if refusalOf(err) != federation.RefusedDirOlder {
		return 0
	}
	return federation.PeekVersion(signed)
}

// reportTaken counts and audits a directory that has come into force.
func (w *Watch) reportTaken(d *federation.Directory, source string) {
	w.Metrics.taken.WithLabelValues(source).Inc()
	w.Audit("directory_in_force", slog.Uint64("version", d.Version()), slog.String("source", source),
		slog.String("digest", fmt.Sprintf("%x", d.Digest())), slog.Time("expires", d.Expires()))
}

// reportRefusal counts a refusal, and audits it when this content is refused for the first time.
func (w *Watch) reportRefusal(signed []byte, source string, why federation.Refusal, version uint64) {
	first := w.refusals.remember(w.Sealer.Hash(signed), why)
	if first || source != sourceFile { // a file is read every second: it counts once
		w.Metrics.refused.WithLabelValues(source, string(why)).Inc()
	}
	if first {
		w.Audit("directory_refused", slog.String("reason", string(why)), slog.String("source", source),
			slog.Uint64("version", version), slog.Int("bytes", len(signed)))
	}
}

// refusalOf is why the federation's rules refuse a directory.
func refusalOf(err error) federation.Refusal {
	if r, ok := errors.AsType[*federation.RefusedError](err); ok {
		return r.Why
	}
	return "fault"
}
