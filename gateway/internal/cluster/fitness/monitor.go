// Package fitness tests whether a node could lead its region.
//
// gateway check runs the tests once. A running node repeats them in a Monitor, and the status, the console, the
// metrics and the choice of the next leader all read its results. Nothing here blocks an election or a payment.
package fitness

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/finding"
)

const (
	// Every is how often a node repeats a probe that has passed.
	Every = time.Minute
	// Again is how often it repeats a probe that has found something, so that a repair shows quickly.
	Again = 5 * time.Second
	// Fresh is how long a good result is reused for somebody who asks.
	Fresh = 3 * time.Second

	runWithin  = 30 * time.Second
	hangsAfter = 15 * time.Second // A call to a file system ignores its context.
	stopWithin = time.Second
)

// Report receives the result of one step.
type Report func(step string, f finding.Finding)

// Probe is one test. It runs at most once at a time.
type Probe struct {
	Step string
	Run  func(ctx context.Context, report Report)
	// Pause is optional. It replaces Every and Again, and 0 means that the probe runs only if somebody asks.
	Pause func() time.Duration
	// HangsAfter is optional, for a probe whose own timeout is short.
	HangsAfter time.Duration

	// Monitor.mu guards the rest.
	running  chan struct{} // nil between two runs
	began    time.Time
	hasEnded bool
	found    []admin.Finding
	logged   bool
}

// Monitor keeps the results of a node's probes. It is safe for concurrent use.
type Monitor struct {
	node   string
	logger *slog.Logger
	probes []*Probe
	life   context.Context //nolint:containedctx // A probe outlives the caller who has asked for it.
	end    context.CancelFunc

	mu sync.Mutex
}

// NewMonitor starts nothing.
func NewMonitor(node string, logger *slog.Logger, probes ...*Probe) *Monitor {
	life, end := context.WithCancel(context.Background())
	return &Monitor{node: node, logger: logger, probes: probes, life: life, end: end}
}

// Run repeats the probes until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	for leader.Pause(ctx, Again); ctx.Err() == nil; leader.Pause(ctx, Again) {
		for _, p := range m.probes {
			if p.Pause == nil {
				m.start(p, Every, 0)
			} else if pause := p.Pause(); pause > 0 {
				m.start(p, pause, pause)
			}
		}
	}
}

// Close cancels the running probes, and briefly waits for them.
func (m *Monitor) Close() error {
	m.end()
	ctx, cancel := context.WithTimeout(context.Background(), stopWithin)
	defer cancel()
	m.Refresh(ctx, 0, 0)
	return nil
}

// Refresh repeats the probes whose good or bad result is older than the given ages, and waits for them until ctx ends.
// They continue after that.
func (m *Monitor) Refresh(ctx context.Context, good, bad time.Duration) {
	var all []chan struct{}
	for _, p := range m.probes {
		if running := m.start(p, good, bad); running != nil {
			all = append(all, running)
		}
	}
	for _, running := range all {
		select {
		case <-running:
		case <-ctx.Done():
		}
	}
}

// start returns nil if the probe neither runs nor is due.
func (m *Monitor) start(p *Probe, good, bad time.Duration) chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	age := good
	if len(p.found) > 0 {
		age = bad
	}
	if p.running == nil && time.Since(p.began) >= age && m.life.Err() == nil {
		p.running, p.began = make(chan struct{}), time.Now()
		go m.run(m.life, p)
	}
	return p.running
}

func (m *Monitor) run(life context.Context, p *Probe) {
	ctx, cancel := context.WithTimeout(life, runWithin)
	defer cancel()
	var found []admin.Finding
	p.Run(ctx, func(step string, f finding.Finding) {
		if f.Verdict != finding.Good {
			found = append(found, Export(m.node, step, f))
		}
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	lasts := slices.EqualFunc(found, p.found, func(a, b admin.Finding) bool { return a.What == b.What })
	for _, f := range found { // A neighbor's restart is not worth a line.
		if f.Failed && lasts && !p.logged && life.Err() == nil {
			m.logger.WarnContext(ctx, "a health check failed", slog.String("reason", f.Step+": "+f.What.EN),
				slog.String("detail", f.Seen))
		}
	}
	close(p.running)
	p.running, p.hasEnded, p.found, p.logged = nil, true, found, lasts
}

// ListFindings returns the last warnings and failures. It waits for nothing.
func (m *Monitor) ListFindings() []admin.Finding {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []admin.Finding
	for _, p := range m.probes {
		all = append(all, p.found...)
		switch {
		case p.hangs():
			all = append(all, Export(m.node, p.Step, finding.Fail("the check hangs", "检查无响应").
				Fix("Check that node's storage and network mounts.", "请检查该节点的存储和网络挂载。")))
		case p.running != nil && !p.hasEnded && time.Since(p.began) > time.Second:
			all = append(all, Export(m.node, p.Step, finding.Warn("the first check has not ended yet", "首次检查尚未结束").
				Fix("Try again in a minute.", "请一分钟后重试。")))
		}
	}
	return all
}

func (p *Probe) hangs() bool {
	return p.running != nil && time.Since(p.began) > cmp.Or(p.HangsAfter, hangsAfter)
}

// Hangs reports whether a probe is overdue.
func (m *Monitor) Hangs() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.probes, (*Probe).hangs)
}

// IsComplete reports whether every probe has a result. A good result does not count while the next run is slow.
func (m *Monitor) IsComplete() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !slices.ContainsFunc(m.probes, func(p *Probe) bool {
		isSlow := p.running != nil && time.Since(p.began) > Fresh && !p.hangs()
		return !p.hasEnded || isSlow && len(p.found) == 0
	})
}
