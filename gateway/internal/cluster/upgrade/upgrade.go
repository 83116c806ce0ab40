// Package upgrade brings a region's state to the newest data format, and keeps a node from working before that is safe.
//
// The effects version, which selects how commands are applied and stored, is recorded in the Raft log. The leader
// raises it to the version that every member announces, and then converts the older records page by page. Until it is
// the newest, a node proposes only commands that the previous release knows, so a region upgrades node by node.
//
// Below ledger.FormatServed, a node does nothing else (gate.go). A new region begins there too, because its empty log
// looks like that of the first release.
package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/consensus"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	pagesPerSecond = 50
	askEvery       = 200 * time.Millisecond
	askCoreEvery   = 10 * time.Second
	coreReadyFor   = 10 * time.Minute
)

// Deps are what an Upgrader works with.
type Deps struct {
	Log    consensus.Log // without the gate
	Ledger *ledger.Ledger
	Ask    func(ctx context.Context) map[string]int // what each member announces; 0: it does not respond
	Config config.Upgrade
	Logger *slog.Logger
	Excuse Excuse
	// SampleCore looks accounts up. It is nil in a region without an external core system.
	SampleCore func(ctx context.Context) error
	// HasCoreFault reports whether any look-up has shown that the newest version would decline a bill that is paid now.
	HasCoreFault func() bool
}

// Upgrader is one node's part in an upgrade. Safe for concurrent use.
type Upgrader struct {
	Deps

	mu      sync.Mutex
	waiting []string // members that keep the version from rising

	sample atomic.Pointer[coreSample] // nil before the first one

	hasStarted   atomic.Bool // checkInboxes has passed
	failingSince time.Time   // of checkInboxes; only Run uses it
}

// coreSample is how a call of SampleCore has ended. It stops at its first fault, so it must then be repeated.
type coreSample struct {
	at                 time.Time
	hasError, hasFault bool
}

// New makes an upgrader, and starts nothing.
func New(d Deps) *Upgrader { return &Upgrader{Deps: d} }

// Version returns the effects version in force.
func (u *Upgrader) Version() int { return max(u.Ledger.InForce().Format, ledger.FormatFirst) }

// Announce returns the highest effects version that this node agrees to. With upgrade.hold, it agrees to none while
// the gate is closed, because the other members would take a lower number for an older program.
func (u *Upgrader) Announce() int {
	switch {
	case u.SampleCore != nil && isOpen(u.Ledger) && !u.isCoreReady(), u.findPairTopics() != nil:
		return u.Version()
	case !u.Config.Hold:
		return ledger.FormatNewest
	case isOpen(u.Ledger):
		return u.Version()
	}
	return 0
}

// Run works until all records have the newest format, or ctx ends. An error stops the node.
func (u *Upgrader) Run(ctx context.Context) error {
	job := leader.BeginJob(u.Log, "conversion of stored data", "转换存量数据")
	defer job.End()
	job.Rate = pagesPerSecond * ledger.PageMax
	for ctx.Err() == nil {
		target := u.Version() // An unfinished conversion continues at this version, and waits for no member.
		done, err := leader.ReadOwnState(u.Log, u.Ledger, isConverted)
		if done = done && err == nil; done && target == ledger.FormatNewest {
			break
		}
		if err = u.checkInboxes(ctx); err != nil {
			return err
		}
		lead, changed := u.Log.Leadership()
		if done || target < ledger.FormatServed {
			u.askCore(ctx)
			announced := u.Ask(ctx)
			if err = u.checkStart(ctx, announced); err != nil {
				return err
			}
			target = u.limitVersion(u.chooseVersion(announced))
		}
		if target > 0 && lead.Leader {
			u.proposePage(ctx, target)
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
func (u *Upgrader) proposePage(ctx context.Context, target int) {
	before := u.Version()
	isBlank, _ := leader.ReadOwnState(u.Log, u.Ledger, ledger.View.IsBlank) // An error only adds two log lines.
	out, err := leader.Propose(ctx, u.Log, &ledger.Upgrade{Format: target})
	if before == ledger.FormatFirst && isBlank {
		return // For its operators, a new region has nothing to upgrade.
	}
	if now := u.Version(); now > before {
		u.Logger.InfoContext(ctx, "the effects version increased", slog.Int("from", before), slog.Int("to", now))
	}
	if err == nil && out.Replay {
		u.Logger.InfoContext(ctx, "the stored data is converted", slog.Int("version", target))
	}
}

// isConverted reports whether no older record is left to convert.
func isConverted(v ledger.View) (bool, error) {
	checks := []func() (bool, error){v.IsUpgraded, v.HasPremiumRegister, v.HasRoutineRecords, v.HasCurrentDebts}
	for _, check := range checks {
		if done, err := check(); !done || err != nil {
			return false, err
		}
	}
	return v.HasNewKeys()
}

// chooseVersion returns the highest version that all members agree to, or 0 if it is no step forward or nodes do not
// serve at it. It remembers the members that are in the way.
func (u *Upgrader) chooseVersion(announced map[string]int) int {
	needed, agreed := ledger.FormatServed, ledger.FormatNewest
	if isOpen(u.Ledger) {
		needed = ledger.FormatNewest
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.waiting = nil
	for _, id := range lists.Keys(announced) {
		version := announced[id]
		if version == 0 && slices.Contains(u.Config.Without, id) {
			continue
		}
		if agreed = min(agreed, version); version < needed {
			u.waiting = append(u.waiting, id)
		}
	}
	if len(announced) == 0 || len(u.waiting) > 0 {
		return 0
	}
	return agreed
}

// isCoreReady checks again each time, because a bill may have shown an account that the sample has missed.
func (u *Upgrader) isCoreReady() bool {
	s := u.sample.Load()
	return s != nil && !s.hasError && !s.hasFault && !u.HasCoreFault()
}

// askCore renews the sample when it is old, or the verdict has changed. Every node asks, because each has its own
// queries.
func (u *Upgrader) askCore(ctx context.Context) {
	if u.SampleCore == nil || u.Config.Hold || !isOpen(u.Ledger) {
		return
	}
	wait := askCoreEvery
	if u.isCoreReady() {
		wait = coreReadyFor
	}
	if s := u.sample.Load(); s != nil && time.Since(s.at) < wait && s.hasFault == u.HasCoreFault() {
		return
	}
	if u.Log.Read(ctx, func(consensus.Reader) error { return nil }) != nil {
		return // A node that has not caught up would miss payers.
	}
	err := u.SampleCore(ctx)
	u.sample.Store(&coreSample{at: time.Now(), hasError: err != nil, hasFault: u.HasCoreFault()})
}

// limitVersion stops a region behind the gate at the version at which it serves, because only then can it ask its core
// system. A new region has no bills to protect.
func (u *Upgrader) limitVersion(agreed int) int {
	if u.SampleCore == nil || isOpen(u.Ledger) {
		return agreed
	}
	if isBlank, _ := leader.ReadOwnState(u.Log, u.Ledger, ledger.View.IsBlank); isBlank {
		return agreed
	}
	return min(agreed, ledger.FormatServed)
}

func (u *Upgrader) nameWaiting() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return strings.Join(u.waiting, ", ")
}

// ListWarnings says what the upgrade of a serving region waits for.
func (u *Upgrader) ListWarnings() []string {
	if s := u.sample.Load(); s != nil && u.Version() < ledger.FormatNewest && (s.hasError || u.HasCoreFault()) {
		return []string{"the upgrade finishes when the core system returns this year's opening balances: see gateway " +
			"status / 核心系统返回本年度的年初余额后，升级才会完成：见 gateway status"}
	}
	waiting := u.nameWaiting()
	if waiting == "" || !isOpen(u.Ledger) || u.Version() == ledger.FormatNewest || u.findPairTopics() != nil {
		return nil
	}
	return []string{fmt.Sprintf("the effects version remains %[1]d, so new features are unavailable: start %[2]s with "+
		"this version of the gateway and without upgrade.hold / 效果版本仍为 %[1]d，新功能暂不可用：请以本版程序启动 %[2]s，且不设 upgrade.hold",
		u.Version(), waiting)}
}
