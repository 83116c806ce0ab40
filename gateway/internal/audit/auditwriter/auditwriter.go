// Package auditwriter writes a node's audit events to the region's audit log. On the leader, it also signs checkpoints
// of that log.
//
// Events are collected in batches of one second. Identical events become one line with a count, and the number of
// distinct events is limited. A flood of rejected requests therefore produces a limited number of lines, and every
// event is still counted. The node that saw the events proposes the batch as one command, and retries with the same ID
// until it is committed. Each line therefore enters the hash chain exactly once, even if the leader changes. The node
// also passes each line to its ordinary log, which drops and counts lines if its reader hangs. A crash loses at most
// the batch that was being collected.
//
// Reads of platforms and peers are far more frequent than other events, so they have their own batches (reads.go).
//
// The counter of events has two sources, so that its sum over the nodes counts each event once. A node counts what it
// queues, even while the region has no leader. The leader counts all other lines when it applies them (Notify).
package auditwriter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/gateway/internal/audit/auditevent"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/support/telemetry"
)

const (
	gatherFor       = time.Second // one batch, of at most linesMax lines
	retryFirst      = 250 * time.Millisecond
	retryMax        = 5 * time.Second
	proposeTimeout  = 10 * time.Second
	stopTimeout     = time.Second // for the last attempt of a node that stops
	checkpointEvery = time.Minute
	checkpointLines = 1024 // a checkpoint is made at once when so many lines have none
)

// leadershipEvent is the line with which a leader begins: the first checkpoint of its time covers it.
const leadershipEvent = "leadership_began"

// errRefused: the command is in the log and had no effect.
var errRefused = errors.New("auditwriter: the command was rejected")

// Deps are what a Writer is made of; all are needed but Registerer.
type Deps struct {
	Region string
	Node   string
	Log    consensus.Log
	Ledger *ledger.Ledger
	Vault  *vault.Vault // only for reads that name a person
	Now    func() time.Time
	Random func([]byte)
	// Sign signs with the region's newest signing key and names it.
	Sign       func(message []byte) (keyID string, signature []byte, err error)
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Writer gathers events and brings them into the log. Safe for concurrent use.
type Writer struct {
	Deps
	events *eventBatch
	reads  *readBatch
	lines  *prometheus.CounterVec
	waits  prometheus.Gauge
}

// New makes a Writer. It starts nothing.
func New(d Deps) (*Writer, error) {
	if d.Log == nil || d.Ledger == nil || d.Now == nil || d.Random == nil || d.Sign == nil || d.Logger == nil {
		return nil, errors.New("auditwriter: a required field of Deps is missing")
	}
	if d.Registerer == nil {
		d.Registerer = prometheus.NewRegistry()
	}
	set := telemetry.NewMetricSet(d.Registerer)
	a := &Writer{
		Deps: d, events: &eventBatch{node: d.Node, index: map[string]int{}, wake: make(chan struct{}, 1)},
		reads: &readBatch{wake: make(chan struct{}, 1)},
		lines: set.CounterVec("gongji_audit_events_total", "Audit events, by event name.", "event"),
		waits: set.Gauge("gongji_audit_waits",
			"1 while a batch of audit events cannot be written to the region's Raft log."),
	}
	telemetry.Declare(a.lines, auditevent.Names())
	return a, set.Err()
}

// QueueEvent takes an event in, and does not block. event is a stable name of the program; the attributes operator,
// object and result become fields of the line. No identity may stand in clear in any of them.
func (a *Writer) QueueEvent(ctx context.Context, event string, attrs ...slog.Attr) {
	a.lines.WithLabelValues(event).Inc()
	if a.events.addEvent(a.Now(), event, attrs) {
		a.Logger.LogAttrs(ctx, slog.LevelWarn, "audit", append(attrs, slog.String("event", event))...)
	}
}

// Notify counts the events that applied entries have written, if this node is the leader. The ledger calls it on every
// node. A node is the leader only after it has applied all earlier entries, so it never counts what it replays after a
// restart. An entry that is applied while the leader changes may be counted by no node.
func (a *Writer) Notify(e ledger.Effects) {
	if len(e.Audited) == 0 {
		return
	}
	if lead, _ := a.Log.Leadership(); lead.Leader {
		for _, event := range e.Audited {
			a.lines.WithLabelValues(event).Inc()
		}
	}
}

// Run brings lines in until ctx ends.
func (a *Writer) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			a.proposeOnce(ctx, a.takeBatch()) // what is left when the node stops
			return nil
		case <-a.events.wake:
		}
		if leader.Pause(ctx, gatherFor); ctx.Err() == nil {
			a.proposeBatch(ctx, a.takeBatch())
		}
	}
}

func (a *Writer) takeBatch() *access.WriteAudit {
	c := &access.WriteAudit{Node: a.Node, Lines: a.events.takeLines()}
	a.Random(c.Batch[:])
	if n := len(c.Lines); n > 0 && c.Lines[n-1].Event == overflowEvent { // the only line that was not queued
		a.lines.WithLabelValues(overflowEvent).Add(float64(c.Lines[n-1].Count))
	}
	return c
}

// proposeBatch proposes one batch until the log has it. It reports false if the node stops before that.
func (a *Writer) proposeBatch(ctx context.Context, c *access.WriteAudit) bool {
	if len(c.Lines) == 0 {
		return true
	}
	for wait := retryFirst; ; wait = min(2*wait, retryMax) {
		err := a.propose(ctx, c)
		if err == nil {
			a.waits.Set(0)
			return true
		}
		a.waits.Set(1)
		if leader.Pause(ctx, wait); ctx.Err() != nil {
			return a.proposeOnce(ctx, c)
		}
	}
}

// proposeOnce proposes a batch once, if there is a leader, and reports whether the log has it.
func (a *Writer) proposeOnce(ctx context.Context, c *access.WriteAudit) bool {
	lead, _ := a.Log.Leadership()
	if len(c.Lines) == 0 || lead.LeaderID == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	err := a.propose(ctx, c)
	if err != nil {
		a.Logger.WarnContext(ctx,
			"failed to replicate the last audit events; they are recorded only in this node's log output",
			slog.Int("lines", len(c.Lines)), slog.String("error", err.Error()))
	}
	return err == nil
}

func (a *Writer) propose(ctx context.Context, c state.Command) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	o, err := leader.Propose(ctx, a.Log, c)
	if err == nil && o.Code != "" {
		err = fmt.Errorf("%w: %s", errRefused, o.Code)
	}
	return err
}

// RunCheckpoints signs checkpoints whenever this node leads, until ctx ends. A leader begins with a line that says so,
// which its first checkpoint covers.
func (a *Writer) RunCheckpoints(ctx context.Context) error {
	return leader.Run(ctx, a.Log, func(ctx context.Context) error {
		a.QueueEvent(ctx, leadershipEvent)
		leader.Pause(ctx, 2*gatherFor) // the line stands in the log by then
		for began := true; ctx.Err() == nil; began = false {
			if err := a.signCheckpoint(ctx, began); err != nil && ctx.Err() == nil {
				a.Logger.LogAttrs(ctx, leader.JudgeError(err), "failed to sign a checkpoint of the audit log",
					slog.Any("error", err))
			}
			leader.Pause(ctx, checkpointEvery/12)
		}
		return nil
	})
}

// signCheckpoint signs the chain where it stands, if enough lines or enough time have passed since the last one, or a
// leader has begun.
func (a *Writer) signCheckpoint(ctx context.Context, began bool) error {
	var head access.AuditHead
	var oldest time.Time // of the lines without a checkpoint
	err := a.Log.Read(ctx, func(r consensus.Reader) error {
		v := a.Ledger.View(r)
		var failed error
		if head, failed = v.AuditHead(); failed != nil || head.Number == head.Checkpointed {
			return failed
		}
		return v.AuditLines(head.Checkpointed+1, func(e *auditlog.Entry) bool {
			oldest = e.Line.At
			return false
		})
	})
	now := a.Now()
	due := began || head.Number-head.Checkpointed >= checkpointLines || now.Sub(oldest) >= checkpointEvery
	if err != nil || head.Number == head.Checkpointed || !due {
		return err
	}
	p := auditlog.Checkpoint{
		Region: a.Region, Number: head.Number, Digest: head.Digest, At: now.UTC().Truncate(time.Microsecond),
	}
	if p.KeyID, p.Signature, err = a.Sign(p.Message()); err != nil {
		return err
	}
	err = a.propose(ctx, &access.KeepCheckpoint{Checkpoint: p})
	if errors.Is(err, errRefused) {
		return nil // another leader's newer one came first
	}
	return err
}
