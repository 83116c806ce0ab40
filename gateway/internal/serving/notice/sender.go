package notice

// This file keeps one goroutine on the leader for each address, so that no receiver waits for another.

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// reviewEvery is how often the metrics are brought up to date.
const reviewEvery = 10 * time.Second

// Deps are what a Sender works with; all are needed.
type Deps struct {
	Log        consensus.Log
	Ledger     *ledger.Ledger
	Sealer     federation.Sealer
	Transport  http.RoundTripper
	Now        func() time.Time
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Sender posts notices to the platforms' addresses while its node leads. Safe for concurrent use.
type Sender struct {
	Deps

	changed                  chan struct{} // the addresses have changed
	waiting, failing, missed prometheus.Gauge
	fails                    atomic.Bool

	mu      sync.Mutex
	signals map[string]chan struct{} // by platform; closed at its next notice
}

// NewSender starts nothing.
func NewSender(d Deps) (*Sender, error) {
	set := telemetry.NewMetricSet(d.Registerer)
	s := &Sender{
		Deps: d, changed: make(chan struct{}, 1), signals: map[string]chan struct{}{},
		waiting: set.Gauge("gongji_notices_waiting",
			"On the leader: notices that have not yet been delivered to a webhook address."),
		failing: set.Gauge("gongji_notice_addresses_failing",
			"On the leader: webhook addresses whose last delivery failed."),
		missed: set.Gauge("gongji_notices_missed",
			"On the leader: notices that were deleted before they were delivered to a webhook address."),
	}
	return s, set.Err()
}

// Notify is told by the ledger, on every node, what was applied. It does not block.
func (s *Sender) Notify(e ledger.Effects) {
	if e.Subscribed {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, platform := range e.Notified {
		if signal := s.signals[platform]; signal != nil {
			close(signal)
			delete(s.signals, platform)
		}
	}
}

// nextNotice returns a channel that is closed at a platform's next notice.
func (s *Sender) nextNotice(platform string) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.signals[platform] == nil {
		s.signals[platform] = make(chan struct{})
	}
	return s.signals[platform]
}

// Run does the leader's part whenever this node leads, until ctx ends.
func (s *Sender) Run(ctx context.Context) error { return leader.Run(ctx, s.Log, s.serveAddresses) }

// target is an address since it was registered or an operator had it tried again.
type target struct {
	platform, url string
	begun         time.Time
}

func (s *Sender) serveAddresses(ctx context.Context) error {
	var group sync.WaitGroup
	defer group.Wait()
	defer s.showProgress(nil)
	running := map[target]context.CancelFunc{}
	for ctx.Err() == nil {
		// A state that cannot be read is being mended; the next review tries again.
		if wanted, err := leader.ReadOwnState(s.Log, s.Ledger, s.reviewTargets); err == nil {
			s.replaceDeliveries(ctx, &group, running, wanted)
		}
		select {
		case <-s.changed:
		case <-time.After(reviewEvery):
		case <-ctx.Done():
		}
	}
	return nil
}

// replaceDeliveries stops those that are not wanted any more, and starts the new ones.
func (s *Sender) replaceDeliveries(
	ctx context.Context, group *sync.WaitGroup, running map[target]context.CancelFunc, wanted map[target]ledger.Receiver,
) {
	for t, stop := range running {
		if _, stays := wanted[t]; !stays {
			stop()
			delete(running, t)
		}
	}
	for t, r := range wanted {
		if running[t] == nil {
			work, stop := context.WithCancel(ctx)
			running[t] = stop
			group.Go(func() { (&delivery{s, t, r.Taken, r.Failure, listSize{limit: listMax}}).run(work) })
		}
	}
}

// reviewTargets reads all addresses, and brings the metrics up to date.
func (s *Sender) reviewTargets(v ledger.View) (map[target]ledger.Receiver, error) {
	all, err := v.Subscriptions()
	targets := map[target]ledger.Receiver{}
	for platform, subscription := range all {
		for _, r := range subscription.Receivers {
			targets[target{platform, r.URL, r.Begun}] = r
		}
	}
	lists, failed := ReadAllAddresses(v)
	s.showProgress(lists)
	return targets, errors.Join(err, failed)
}

func (s *Sender) showProgress(lists []client.AddressList) {
	var waiting, failing, missed uint64
	for _, list := range lists {
		for _, a := range list.Addresses {
			if waiting, missed = waiting+a.Waiting, missed+a.Missed; a.Failure != "" {
				failing++
			}
		}
	}
	s.waiting.Set(float64(waiting))
	s.failing.Set(float64(failing))
	s.missed.Set(float64(missed))
	s.fails.Store(failing > 0)
}

// IsFailing reports whether this node leads, and its deliveries to some address fail.
func (s *Sender) IsFailing() bool { return s.fails.Load() }
