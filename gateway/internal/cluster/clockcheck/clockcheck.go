// Package clockcheck compares a leader's clock with witnesses before the leader moves the log's time after a start. The
// witnesses are the core system and peer regions. The log's time never goes back, and what expires stays expired.
package clockcheck

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/threshold"
)

const (
	// Tolerance is how far two clocks may differ and still confirm each other.
	Tolerance = consensus.ClockJumpMax

	gapMax     = 3 * 24 * time.Hour // without a witness, a longer gap in the log needs an operator
	listenMax  = 6 * time.Second    // covers a connection to Kafka and three greetings
	askEvery   = time.Second
	judgeEvery = 50 * time.Millisecond
	coreLimit  = 5 * time.Second
)

// Deps are what a Guard works with. Core and Confirmed may be nil.
type Deps struct {
	Log       consensus.Log
	Ledger    *ledger.Ledger
	Bus       federation.Bus
	Sealer    federation.Sealer
	Core      adapters.Core
	Now       func() time.Time
	Confirmed func() time.Time // a time that needs no witness
	Random    func([]byte)
	Logger    *slog.Logger
}

// Guard checks one node's clock. Safe for concurrent use.
type Guard struct {
	Deps

	waiting atomic.Pointer[admin.Finding] // why the leader does not serve
	doubt   atomic.Pointer[admin.Finding] // the witnesses that disagreed with a leader that serves
}

// survey has what the witnesses have said. A witness that falls silent keeps its vote.
type survey struct {
	mu    sync.Mutex
	ahead map[string]time.Duration // of this node's clock, by witness
	since time.Time                // the start or the first response, so that the quickest witness does not decide alone
}

func (s *survey) note(witness string, ahead time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.ahead) == 0 {
		s.since = time.Now()
	}
	s.ahead[witness] = ahead
}

// tally counts the witnesses that have responded, and those that find this node's clock ahead or behind.
type tally struct {
	heard, ahead, behind int
	waited               time.Duration
	dissent              []string
}

func (s *survey) count() tally {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := tally{heard: len(s.ahead), waited: time.Since(s.since)}
	for _, witness := range lists.Keys(s.ahead) {
		switch by := s.ahead[witness]; {
		case by > Tolerance:
			t.ahead++
		case by < -Tolerance:
			t.behind++
		default:
			continue
		}
		t.dissent = append(t.dissent, fmt.Sprint(witness, " ", -s.ahead[witness].Round(time.Second)))
	}
	return t
}

// outvotes reports whether so many of the witnesses overrule this node. One alone never does.
func outvotes(against, of int) bool { return against >= 2 && 2*against > of }

// Check returns true when the node may stamp its own time after the log's last time, and false if ctx ends first.
func (g *Guard) Check(ctx context.Context, last time.Time) bool {
	if g.Confirmed != nil && g.Now().Sub(g.Confirmed()).Abs() <= Tolerance {
		return true
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer g.waiting.Store(nil)
	s := &survey{ahead: map[string]time.Duration{}, since: time.Now()}
	asked := g.askPeers(ctx, &asking, s, last)
	if core, ok := g.Core.(adapters.Clock); ok {
		asked++
		asking.Go(func() { g.askCore(ctx, core, s) })
	}
	for ; ctx.Err() == nil; leader.Pause(ctx, judgeEvery) {
		if g.judge(ctx, s.count(), asked, last) {
			return true
		}
	}
	return false
}

func (g *Guard) judge(ctx context.Context, t tally, asked int, last time.Time) bool {
	confirmed := t.heard - t.ahead - t.behind
	settled := t.heard == asked || confirmed > 0 && !outvotes(asked-confirmed, asked)
	switch {
	case !settled && t.waited < listenMax:
		return false
	case outvotes(t.ahead, t.heard):
		g.report(ctx, &g.waiting, newFinding(true, "the leader waits because its clock is ahead of the core system or peers",
			"主节点的时钟快于核心系统或对端统筹区，正在等待", t.dissent...))
		return false
	case t.heard == 0 && g.Now().Sub(last) > gapMax:
		g.report(ctx, &g.waiting, newFinding(true,
			"the leader waits for an operator to confirm its clock, because the log is more than three days old",
			"日志已中断三天以上且无从比对时间，主节点正在等待操作员确认时钟",
			describeTimes(last, g.Now())))
		return false
	case len(t.dissent) > confirmed:
		g.report(ctx, &g.doubt, newFinding(outvotes(t.behind, t.heard),
			"at the start, the clocks of the core system or peers differed from this node's",
			"启动时，核心系统或对端统筹区的时钟与本节点不一致", t.dissent...))
	}
	return true
}

func (g *Guard) report(ctx context.Context, to *atomic.Pointer[admin.Finding], f admin.Finding) {
	if old := to.Swap(&f); old == nil || old.What != f.What {
		g.Logger.ErrorContext(ctx, "this node's clock may be wrong", slog.String("reason", f.What.EN),
			slog.String("seen", f.Seen), slog.String("fix", f.Fix.EN))
	}
}

func (g *Guard) askCore(ctx context.Context, core adapters.Clock, s *survey) {
	for ; ctx.Err() == nil; leader.Pause(ctx, askEvery) {
		call, cancel := context.WithTimeout(ctx, coreLimit)
		if now, err := core.ReadClock(call); err == nil {
			s.note("core", g.Now().Sub(now))
		}
		cancel()
	}
}

func newFinding(failed bool, en, zh string, seen ...string) admin.Finding {
	return admin.Finding{
		Step: "clock", Failed: failed, What: admin.Words{ZH: zh, EN: en}, Seen: strings.Join(seen, ", "),
		Fix: admin.Words{
			ZH: "请校正各节点的时钟。如时钟无误，请调用 POST /admin/v1/clock/acknowledge。见 docs/operations/nodes.zh-CN.md。",
			EN: "Correct the nodes' clocks. If they are right, call POST /admin/v1/clock/acknowledge. " +
				"See docs/operations/nodes.md.",
		},
	}
}

func describeTimes(log, clock time.Time) string {
	return "log " + log.UTC().Format(time.RFC3339) + ", clock " + clock.UTC().Format(time.RFC3339)
}

// IsWaiting reports whether this node is elected, but has found a reason not to trust its clock.
func (g *Guard) IsWaiting() bool { return g.waiting.Load() != nil }

// Acknowledge ends the report of witnesses that disagreed.
func (g *Guard) Acknowledge() { g.doubt.Store(nil) }

// ListFindings returns what is wrong with this node's clock or the log's time.
func (g *Guard) ListFindings() []admin.Finding {
	var out []admin.Finding
	for _, f := range []*admin.Finding{g.waiting.Load(), g.doubt.Load()} {
		if f != nil {
			out = append(out, *f)
		}
	}
	if s, now := g.Log.Status(), g.Now(); IsLogAhead(s, now) {
		f := newFinding(true, "the log's time is in the future", "日志时间在未来", describeTimes(s.LastStamp, now))
		f.Fix = admin.Words{
			ZH: "如时钟偏慢，请校正。否则请暂停支付，并按 docs/operations/nodes.zh-CN.md 修复日志。",
			EN: "If the clocks are behind, correct them. Otherwise pause payments, and repair the log: " +
				"see docs/operations/nodes.md.",
		}
		out = append(out, f)
	}
	return out
}

// IsLogAhead reports whether the log's time is ahead of the cluster's clocks, and not only of this node's.
func IsLogAhead(s consensus.Status, now time.Time) bool {
	return s.LastStamp.Sub(now.Add(-s.ClockOffset)) > threshold.LogAhead
}
