package backup

// This file has the leader back up its region continuously. It only reads the node's log and snapshots, so nothing in
// the node ever waits for the target. ADR 22 has the reasons.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
	"gongji/internal/bilingual"
)

const (
	shipEvery   = 500 * time.Millisecond
	shipWithin  = time.Minute     // for one segment; then it is retried
	stopWithin  = 2 * time.Second // a node that stops does not wait longer for a target that hangs
	retryMax    = 5 * time.Minute // between attempts at a snapshot, each of which reads the whole state
	firstWithin = time.Second     // a new leader has this long to ship before it reports the lag that it inherited
	logEvery    = time.Minute     // between two lines about a lasting failure
	lossShown   = time.Hour       // how long the status shows that the target lost its backups; the alert lasts as long
)

var (
	errNoHistory = bilingual.Errorf("the region has no history ID yet: a new region gets it within a minute; otherwise "+
		"finish upgrading all nodes, or check why they are not ready",
		"本统筹区尚无历史标识：新统筹区会在一分钟内取得；否则请完成所有节点的升级，或查看节点未就绪的原因")

	errTargetLost = bilingual.Errorf("within the last hour, backups have disappeared from the target or were corrupted: "+
		"check that it is still mounted, and that nothing else changes its files",
		"最近一小时内，备份位置中的备份已消失或损坏：请检查该位置是否仍已挂载，以及是否有其他程序改动其中的文件")

	// errBeginAgain ends a session whose generation has changed, or whose target has lost its snapshots.
	errBeginAgain = errors.New("backup: the target must be scanned again")
)

// ShipLog is what a Shipper needs of a node's log.
type ShipLog interface {
	consensus.Log
	Snapshot() error
	ReadCommitted(from uint64, bytesMax int) ([]consensus.Entry, error)
	ViewSnapshot(ctx context.Context, view func(consensus.Snapshot) error) error
}

// Shipper ships log and snapshots while its node leads. All exported fields are needed, but targets may be nil.
type Shipper struct {
	Target   *Target // nil: continuous backup is off
	Second   *Target // has only offloaded archives
	Config   config.Config
	Log      ShipLog
	Signer   *Signer
	History  func() ledger.History // in force
	MayWrite func() bool           // false while the node doubts that it is the region's current cluster
	Record   func(*Manifest) error // is told each complete snapshot
	Logger   *slog.Logger

	gaps      prometheus.Counter
	unfenced  atomic.Pointer[error]
	newest    atomic.Pointer[Manifest] // of the newest snapshot in the target
	plaintext atomic.Pointer[admin.Plaintext]
	diverged  string // the key of the marker, in case the target cannot store it

	mu       sync.Mutex
	leads    bool
	ledAt    time.Time
	safeAt   time.Time // a restore would have all that the region did before this time
	proven   bool      // otherwise safeAt is only the start of this node
	index    uint64    // a restore would reach this entry
	troubles [4]error  // of the log, of the snapshots, of the last check and of the signing key
	loggedAt time.Time
	lostAt   time.Time // when the target was last found to have lost backups
}

// What a trouble is about.
const (
	ofLog = iota
	ofSnapshots
	ofRestore
	ofKeys
)

// RegisterMetrics registers the lag and the count of gaps. It must be called before Run.
func (s *Shipper) RegisterMetrics(registry prometheus.Registerer) error {
	set := telemetry.NewMetricSet(registry)
	set.GaugeFunc("gongji_backup_lag_seconds",
		"On the leader: seconds of data that a restore from backup.target would lose. 0 when no target is set. Until a "+
			"new leader has caught up, it measures from the newest uploaded snapshot. If it cannot read the target, it "+
			"measures from its own last upload or its start. It also grows while the leader finds that a restore would fail.",
		func() float64 {
			if status := s.Status(); status != nil {
				return float64(status.LagMS) / 1000
			}
			return 0
		})
	s.gaps = set.Counter("gongji_backup_gaps_total",
		"Times that the log was truncated before it was backed up or before a new leader could compare it, or that the "+
			"target lost its backups.")
	return set.Err()
}

// Status returns how continuous backup is doing. It is nil without a target, and on a node that does not lead.
func (s *Shipper) Status() *admin.ContinuousBackup {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.leads {
		return nil
	}
	now, since := s.Target.Now(), s.safeAt
	if now.Sub(s.ledAt) < firstWithin && since.Before(s.ledAt) {
		since = s.ledAt
	}
	out := &admin.ContinuousBackup{
		Target: s.Target.address, Index: s.index, LagMS: max(now.Sub(since).Milliseconds(), 0),
		Plaintext: s.plaintext.Load(), PlaintextInSecond: s.Second != nil && s.Second.store.showsPlain.Load(),
	}
	if err := cmp.Or(s.troubles[ofLog], s.troubles[ofKeys], s.troubles[ofRestore], s.troubles[ofSnapshots]); err != nil {
		out.Problem = err.Error()
	} else if now.Sub(s.lostAt) < lossShown {
		out.Problem = errTargetLost.Error()
	}
	return out
}

// Run works until ctx ends. Failures are retried, and never end the node.
func (s *Shipper) Run(ctx context.Context) error {
	if s.Target == nil {
		return nil
	}
	s.mu.Lock()
	s.safeAt = s.Target.Now()
	s.mu.Unlock()
	var fencing sync.WaitGroup
	defer fencing.Wait()
	fencing.Go(func() { s.fenceFormer(ctx) })
	done := make(chan error, 1)
	go func() { done <- leader.Run(ctx, s.Log, s.lead) }()
	<-ctx.Done()
	select {
	case err := <-done:
		return err
	case <-time.After(stopWithin):
		return nil
	}
}

func (s *Shipper) lead(ctx context.Context) error {
	s.setLeading(true)
	defer s.setLeading(false)
	for ; ctx.Err() == nil; leader.Pause(ctx, shipEvery) {
		err := s.runSession(ctx)
		if errors.Is(err, ErrRestored) { // there is nothing to lose yet
			s.report(ctx, ofRestore, nil)
			s.markSafe(s.Target.Now(), 0)
		}
		if !errors.Is(err, errBeginAgain) {
			s.report(ctx, ofLog, err)
		}
	}
	return nil
}

func (s *Shipper) setLeading(leads bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leads, s.ledAt, s.index, s.troubles = leads, s.Target.Now(), 0, [4]error{}
}

func (s *Shipper) markSafe(at time.Time, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.troubles[ofRestore] == nil && s.troubles[ofKeys] == nil { // otherwise the lag grows, which raises the alert
		s.safeAt, s.index, s.proven = at, index, true
	}
}

// inheritLag takes the time of the target's newest snapshot, unless this node knows of a later safe time.
func (s *Shipper) inheritLag(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !at.IsZero() && !at.After(s.Target.Now()) && (!s.proven || at.After(s.safeAt)) {
		s.safeAt, s.proven = at, true
	}
}

// report records the result of an attempt for the status, and logs a failure.
func (s *Shipper) report(ctx context.Context, of int, err error) {
	if ctx.Err() != nil {
		return
	}
	now := s.Target.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.troubles[of] = err
	expected := errors.Is(err, ErrRestored) || errors.Is(err, errNoHistory) && now.Sub(s.ledAt) < logEvery
	if err != nil && !expected && now.Sub(s.loggedAt).Abs() >= logEvery {
		s.loggedAt = now
		s.Logger.WarnContext(ctx, "continuous backup failed; retrying", slog.String("error", err.Error()))
	}
}

// reportLoss raises the alert. Findings within a minute count as one.
func (s *Shipper) reportLoss(ctx context.Context) {
	now := s.Target.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.lostAt).Abs() < logEvery {
		return
	}
	s.lostAt = now
	s.gaps.Inc()
	s.Logger.ErrorContext(ctx, "the backup target has lost backups",
		slog.String("error", errTargetLost.Error()))
}

// session is one leader's work for one generation.
type session struct {
	*Shipper

	place     Manifest // region, history and generation
	next      uint64   // the first entry that is not shipped
	directory uint64   // the newest version that was stored
	due       time.Time
	written   segment // the last one of this session

	awaitsSnapshot bool // the next segment would join a log that could not be compared

	// A restore needs a snapshot at or after this index, because the target has none yet or the log has a gap.
	needed, stored atomic.Uint64

	shipped atomic.Uint64 // a restore must reach this entry, unless a snapshot is needed
	health  health
}

// runSession ships until ctx ends, or until the target must be surveyed again.
func (s *Shipper) runSession(ctx context.Context) error {
	h := s.History()
	x := &session{Shipper: s, place: Manifest{Region: s.Config.Region, History: h.ID, Generation: h.Generation}}
	if err := x.surveyTarget(ctx); err != nil {
		return err
	}
	x.shipped.Store(x.next - 1)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return x.runLog(ctx) })
	g.Go(func() error { return x.runSnapshots(ctx) })
	return g.Wait()
}

// checkAllowed returns why this node must not write now, whatever the target says.
func (x *session) checkAllowed() error {
	h := x.History()
	switch err := checkWritable(h); {
	case err != nil:
		return err
	case h.ID == "" || !x.MayWrite():
		return errNoHistory
	case h.ID != x.place.History || h.Generation != x.place.Generation:
		return errBeginAgain
	}
	return nil
}

// claim is called before each write.
func (x *session) claim(ctx context.Context) error {
	if err := x.checkAllowed(); err != nil {
		return err
	}
	return x.Target.claimTarget(ctx, adapters.Generation{History: x.place.History, Number: x.place.Generation})
}

// checkOlderBackups looks at the backups in a target that has recorded no history yet.
func (x *session) checkOlderBackups(ctx context.Context) error {
	if err := x.checkAllowed(); err != nil {
		return err
	}
	if all, err := x.Target.listGenerations(ctx); err != nil || len(all) > 0 {
		return err
	}
	m := x.place
	m.Index = x.Log.Status().AppliedIndex
	j := &job{Target: x.Target, m: &m}
	if err := j.readTarget(ctx); err != nil {
		return err
	}
	return j.claimFor(ctx)
}

// surveyTarget finds where the log continues, and when a snapshot is due.
func (x *session) surveyTarget(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, shipWithin)
	defer cancel()
	if err := x.checkOlderBackups(ctx); err != nil {
		return err
	}
	if err := x.claim(ctx); err != nil {
		return err
	}
	newest, err := x.Target.readShippedSnapshot(ctx, x.place.Generation)
	if err != nil {
		return err
	}
	if newest.Index == 0 && x.hasLostAllBackups(ctx) {
		x.reportLoss(ctx)
	}
	x.report(ctx, ofSnapshots, newest.checkComplete())
	x.inheritLag(newest.At)
	x.newest.Store(newest)
	segments, err := x.Target.listSegments(ctx, x.place.Generation, newest.Index+1)
	if err != nil {
		return err
	}
	reach, end := findReach(newest.Index, segments)
	if err = x.Target.Anchor.checkCurrent(ctx, x.place.Generation, reach); err != nil {
		return err
	}
	x.stored.Store(newest.Index)
	if x.due = newest.At.Add(x.snapshotEvery()); reach < end {
		x.needed.Store(end)
	}
	found := span{x.place.Generation, newest.Index, end}
	shipped, err := x.Target.sumShippedEntry(ctx, found, newest, segments)
	if err != nil {
		return err
	}
	return x.continueSpan(ctx, found, shipped)
}

func (x *session) runLog(ctx context.Context) error {
	ticks := time.NewTicker(shipEvery)
	defer ticks.Stop()
	for ctx.Err() == nil {
		err := x.shipEntries(ctx)
		if errors.Is(err, errBeginAgain) {
			return err
		}
		x.report(ctx, ofLog, err)
		select {
		case <-ticks.C:
		case <-ctx.Done():
		}
	}
	return nil
}

// shipEntries ships all entries that are applied.
func (x *session) shipEntries(ctx context.Context) error {
	for more := true; more; {
		began := x.Target.Now()
		var err error
		if more, err = x.shipSegment(ctx); err != nil {
			return err
		}
		if !more && x.stored.Load() >= x.needed.Load() {
			x.markSafe(began, x.next-1)
		}
	}
	return nil
}

// shipSegment ships the next entries, and reports whether there may be more. It asks the target also when there are
// none, so that an idle region notices a target that is unavailable.
func (x *session) shipSegment(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, shipWithin)
	defer cancel()
	if err := x.claim(ctx); err != nil || x.awaitsSnapshot && x.stored.Load() == 0 {
		return false, err
	}
	if x.hasLostLastSegment(ctx) {
		x.reportLoss(ctx)
		return false, errBeginAgain
	}
	entries, err := x.Log.ReadCommitted(x.next, segmentBytes)
	if errors.Is(err, consensus.ErrCompacted) {
		x.skipGap(ctx)
		return true, nil
	}
	if err != nil || len(entries) == 0 {
		return false, err
	}
	if d := x.Signer.Directory(); d != nil && d.Version() != x.directory {
		if err = x.Target.storeDirectory(ctx, d); err != nil {
			return false, err
		}
		x.directory = d.Version()
	}
	written, err := x.Target.storeSegment(ctx, &x.place, entries, x.Signer.Sign)
	if err != nil {
		return false, err
	}
	x.written = written
	x.next += uint64(len(entries))
	x.shipped.Store(x.next - 1)
	size := 0
	for _, e := range entries {
		size += entryHead + len(e.Data)
	}
	return size >= segmentBytes/2, nil
}

// skipGap continues behind entries that the node no longer has, and asks for a snapshot that covers them.
func (x *session) skipGap(ctx context.Context) {
	covered := max(x.Log.Status().Snapshot, x.next)
	x.gaps.Inc()
	x.Logger.WarnContext(ctx, "the log was truncated before it was backed up; uploading a snapshot instead",
		slog.String("detail", fmt.Sprintf("entries %d to %d", x.next, covered)))
	x.next = covered + 1
	x.needed.Store(covered)
}
