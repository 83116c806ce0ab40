// Package upgrade supports rolling upgrades, during which two versions of the program run in one region.
//
// The effects version, which selects how commands are applied and stored, is recorded in the Raft log. While it is that
// of the older program, the newer program proposes only commands that the older one knows (log.go), and its ledger
// writes records in the older format. The leader raises the effects version when every member announces the newer
// version, and then converts the older records page by page.
package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	pagesPerSecond = 50
	askEvery       = 200 * time.Millisecond
	// startGrace is how long a node waits for members that start with it, before it serves at the older version.
	startGrace = 5 * time.Second
)

// Deps are what an Upgrader works with.
type Deps struct {
	Log     consensus.Log
	Ledger  *ledger.Ledger
	Ask     func(ctx context.Context) map[string]int // what each member announces; 0: it does not answer
	Without []string                                 // members that are not waited for while they do not answer
	Logger  *slog.Logger
}

// Upgrader is one node's part in an upgrade. Safe for concurrent use.
type Upgrader struct {
	Deps

	mu      sync.Mutex
	waiting []string // members that have not announced the newest version
	lasts   bool     // the wait has been more than that of a start
}

// New makes an upgrader, and starts nothing.
func New(d Deps) *Upgrader { return &Upgrader{Deps: d} }

// Version returns the effects version in force.
func (u *Upgrader) Version() int { return max(u.Ledger.InForce().Format, ledger.FormatFirst) }

// Run works until the state has the newest format, or ctx ends.
func (u *Upgrader) Run(ctx context.Context) error {
	job := leader.BeginJob(u.Log, "conversion of stored data", "转换存量数据")
	defer job.End()
	job.Rate = pagesPerSecond * ledger.PageMax
	for began := time.Now(); ctx.Err() == nil; {
		before := u.Version()
		done, err := leader.ReadOwnState(u.Log, u.Ledger, isConverted)
		if done && err == nil && before == ledger.FormatNewest {
			break
		}
		agreed := before == ledger.FormatNewest || u.askMembers(ctx, began)
		lead, changed := u.Log.Leadership()
		if agreed && lead.Leader {
			u.proposePage(ctx, before)
			_ = job.Yield(ctx, ledger.PageMax) // The loop checks the context.
			continue
		}
		select {
		case <-changed:
		case <-time.After(askEvery):
		case <-ctx.Done():
		}
	}
	return nil
}

// proposePage raises the version if necessary, and converts one page. After a failure, Run finds the state unchanged.
func (u *Upgrader) proposePage(ctx context.Context, before int) {
	out, err := leader.Propose(ctx, u.Log, &ledger.Upgrade{Format: ledger.FormatNewest})
	if now := u.Version(); now > before {
		u.Logger.InfoContext(ctx, "the effects version increased", slog.Int("from", before), slog.Int("to", now))
	}
	if err == nil && out.Replay {
		u.Logger.InfoContext(ctx, "the stored data is converted", slog.Int("version", ledger.FormatNewest))
	}
}

// isConverted reports whether no older record is left to convert.
func isConverted(v ledger.View) (bool, error) {
	for _, check := range []func() (bool, error){v.IsUpgraded, v.HasPremiumRegister, v.HasRoutineRecords} {
		if done, err := check(); !done || err != nil {
			return false, err
		}
	}
	return v.HasNewKeys()
}

// askMembers reports whether all members announce the newest version.
func (u *Upgrader) askMembers(ctx context.Context, began time.Time) bool {
	announced := u.Ask(ctx)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.waiting = nil
	for _, id := range lists.Keys(announced) {
		version := announced[id]
		if version >= ledger.FormatNewest || version == 0 && slices.Contains(u.Without, id) {
			continue
		}
		u.waiting = append(u.waiting, id)
		u.lasts = u.lasts || version != 0 || time.Since(began) > startGrace
	}
	return len(announced) > 0 && len(u.waiting) == 0
}

// IsDue reports whether the version is about to rise at this node's start. The node is not ready before that, so that
// the first calls to a new region find all of it working.
func (u *Upgrader) IsDue() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.lasts && u.Version() < ledger.FormatNewest
}

// ListWarnings names the members that the upgrade waits for.
func (u *Upgrader) ListWarnings() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.waiting) == 0 || u.Version() == ledger.FormatNewest {
		return nil
	}
	return []string{fmt.Sprintf("the effects version remains %[1]d, so new features are unavailable: start %[2]s with "+
		"this version of the gateway and without upgrade.hold / 效果版本仍为 %[1]d，新功能暂不可用：请以本版程序启动 %[2]s，且不设 upgrade.hold",
		u.Version(), strings.Join(u.waiting, ", "))}
}
