// Package overview assesses a region's health: whether citizens can pay, and which problem to fix first.
//
// It writes nothing to the log and needs no leader. The node that receives the request collects a Report from each
// member, adds its own state, and passes these Facts to Judge, which describes them for operators. Between requests, a
// node only records when each problem started, how fast its disk is filling, and which payment requests it rejected.
//
// The package also counts the region's traffic, from the state and only while somebody looks.
package overview

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// Question is what a node sends to another for its Report.
const Question = `{"ask":"overview"}`

const (
	freshFor     = time.Second     // however many look, the members are not asked more often
	answerWithin = 3 * time.Second // a node that takes longer is away
	countEvery   = 3 * time.Second // between two walks through open work
	countShare   = 20              // long walks are rarer, so that they take a twentieth of a core
)

// Log is the region's log, with the way to its other nodes.
type Log interface {
	consensus.Log
	AskNode(ctx context.Context, addr string, request []byte) ([]byte, error)
}

// Deps are what a Watch works with; all are needed.
type Deps struct {
	Config  config.Config
	Log     Log
	Ledger  *ledger.Ledger
	Vault   *vault.Vault
	Members func() []admin.Member
	Report  func() Report // all but what the Watch keeps itself
	Signs   func() Signs  // must be cheap
	Now     func() time.Time
	Logger  *slog.Logger
}

// Watch is one node's view of its region. Safe for concurrent use.
type Watch struct {
	Deps

	mu    sync.Mutex
	since map[string]time.Time // see Report.Since
	diary Diary

	rejections rejectionCounter

	counting sync.Mutex // guards history; it is taken after looking or reporting
	history  history

	reporting sync.Mutex            // guards reports, and is held while the members are asked
	reports   map[string]keptReport // by span

	looking sync.Mutex // guards the rest, and is held while the members are asked
	last    admin.Overview
	looked  time.Time
	counts  Counts
	countAt time.Time
}

// New makes a watch, and starts nothing.
func New(d Deps) *Watch {
	return &Watch{Deps: d, reports: map[string]keptReport{}}
}

// DescribeRegion returns the overview, which callers share and do not change.
func (w *Watch) DescribeRegion(ctx context.Context) admin.Overview {
	w.looking.Lock()
	defer w.looking.Unlock()
	if time.Since(w.looked) < freshFor {
		return w.last
	}
	// Others wait for the same answer, so a caller who leaves must not make the members seem away.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerWithin)
	defer cancel()
	f := Facts{Node: w.Config.NodeID, Now: w.Now(), InForce: w.Ledger.InForce()}
	f.BackupEvery = w.Config.Backup.SnapshotEvery
	f.InForce.Self = federation.Region(w.Config.Region)
	f.Members = w.askMembers(ctx)
	if began := time.Now(); began.After(w.countAt) {
		w.counts = w.countState(f.Now)
		w.countAt = began.Add(min(max(countEvery, countShare*time.Since(began)), time.Minute))
	}
	f.Counts = w.counts
	w.counting.Lock()
	defer w.counting.Unlock()
	w.refreshHistory(0)
	w.history.countPeers(&f.Counts)
	w.last, w.looked = Judge(&f), time.Now()
	w.last.Today = w.describeToday(f.Members)
	return w.last
}

// askMembers always returns this node too, even if its log does not run or has not been added yet.
func (w *Watch) askMembers(ctx context.Context) []Member {
	var all []Member
	listed := false
	for _, m := range w.Members() {
		all, listed = append(all, Member{Member: m}), listed || m.ID == w.Config.NodeID
	}
	if !listed {
		all = append(all, Member{Member: admin.Member{ID: w.Config.NodeID}})
	}
	var wg sync.WaitGroup
	for i := range all {
		wg.Go(func() { w.askMember(ctx, &all[i]) })
	}
	wg.Wait()
	return all
}

func (w *Watch) askMember(ctx context.Context, m *Member) {
	if m.ID == w.Config.NodeID {
		m.Report = w.makeReport()
		return
	}
	var r Report
	data, err := w.Log.AskNode(ctx, m.Peer, []byte(Question))
	if err == nil && json.Unmarshal(data, &r) == nil && r.Log.ID == m.ID {
		m.Report = &r
	}
}

// AnswerNode answers Question.
func (w *Watch) AnswerNode() []byte {
	data, err := json.Marshal(w.makeReport())
	if err != nil {
		return nil // which the caller cannot read
	}
	return data
}

func (w *Watch) makeReport() *Report {
	r := w.Report()
	lead, _ := w.Log.Leadership()
	r.Leads, r.Leader, r.Log, r.Signs = lead.Leader, lead.LeaderID, w.Log.Status(), w.Signs()
	r.Rejections = w.copyRejections(false)
	w.noteSigns()
	w.mu.Lock()
	defer w.mu.Unlock()
	r.Since = w.since
	r.Facts.Started, r.Facts.StartCause = w.diary.Started, w.diary.Cause
	r.Facts.DiskFreeBytes, r.Facts.DiskDays = r.Signs.DiskFree, w.diary.EstimateDays(w.Now(), r.Signs.DiskFree)
	r.Facts.ClockOffsetMS = r.Log.ClockOffset.Milliseconds()
	return &r
}
