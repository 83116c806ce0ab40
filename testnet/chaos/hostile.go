package chaos

// This file lets a hostile member attack and flood a running federation, for `testnet chaos --hostile`.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gongji/federation"
	"gongji/testnet/check"
	"gongji/testnet/hostile"
	"gongji/testnet/load"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// GoodputGoal is the share of their payments that the other members should still make during a flood.
const GoodputGoal = 0.9

// Sizes of a hostile run.
const (
	windowLong = 5 * time.Second // short, since other programs use the machine too
	windowMin  = time.Second
	drainMax   = time.Minute // for the regions to work off a flood
	quietWait  = 30 * time.Second
	quietPause = 200 * time.Millisecond
)

// Errors of a hostile run.
var (
	// ErrAttack: an attack was not refused, or is not in the audit log.
	ErrAttack = errors.New("chaos: an attack was not rejected for the expected reason, or is missing from the audit log")
	// ErrMoved: an attack has changed the books of the other members.
	ErrMoved = errors.New("chaos: an attack changed the records of other members")
	// ErrDuration: the duration is too short to measure, or too long.
	ErrDuration = errors.New("chaos: the duration of a hostile run must be 2 s to 1 h")
)

// HostileOptions says which federation is attacked, and how.
type HostileOptions struct {
	Data     string        // the federation's folder
	Duration time.Duration // of all measurements together, half of them with the flood
	Flood    int           // records a second that the member writes to each inbox
	Kinds    []string      // of the flood; see hostile.FloodKinds
	Load     load.Options  // the duration and tolerance are set here
	Session  topology.Session
	// Start starts the fourth member when it is in the directory. end stops it and returns its CPU time.
	Start    func() (who hostile.Attacker, end func() (time.Duration, error), err error)
	Progress io.Writer
}

// HostileReport is the result of a hostile run.
type HostileReport struct {
	OK         bool              `json:"ok"`
	Member     string            `json:"member"`
	Attacks    []hostile.Result  `json:"attacks"`
	Changed    []string          `json:"changed"` // changes of the other members' books by the attacks; should be empty
	Goodput    Goodput           `json:"goodput"`
	Invariants map[string]string `json:"invariants"` // when everything is over
	Load       load.Report       `json:"load"`
}

// Goodput is how many payments the other members make without the flood and with it.
type Goodput struct {
	Without float64               `json:"without_per_second"` // payments captured, in the windows without the flood
	With    float64               `json:"with_per_second"`
	Ratio   float64               `json:"ratio"`
	Goal    float64               `json:"goal"`
	Windows []Window              `json:"windows"`
	Floods  []hostile.FloodResult `json:"floods"`
	Drain   float64               `json:"drain_seconds"`            // seconds until the floods were read
	Delayed float64               `json:"lane_delayed_seconds"`     // seconds that the flooded lanes had to wait
	CPU     float64               `json:"member_cpu_seconds"`       // of the member's process, flood and all
	Errors  int                   `json:"errors"`                   // payments that failed
	Dropped float64               `json:"audit_events_beyond_room"` // refusals without a line in the log
}

// probeWithoutProfile is a probe without CPU profiles: they would slow down what is measured.
type probeWithoutProfile struct{ load.Probe }

// Profile returns no stages.
func (probeWithoutProfile) Profile(context.Context, time.Duration) (load.Profile, error) {
	return load.Profile{}, nil
}

// Window is one measurement of the others' goodput. Latencies are from the request to the capture.
type Window struct {
	Flood     bool    `json:"flood"`
	Payments  int     `json:"payments"`
	PerSecond float64 `json:"payments_per_second"`
	CPU       float64 `json:"cpu_ms_per_payment"` // of all nodes together
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	Errors    int     `json:"errors"`
}

// hostileRun is one run.
type hostileRun struct {
	o      HostileOptions
	who    hostile.Attacker
	watch  *hostile.Watch
	others *hostile.HonestMembers
	facts  hostile.Facts
	list   []hostile.Attack
	report HostileReport

	expelled bool
}

// RunHostile admits a fourth member with valid keys and has it attack. First it plays all attacks while nobody else
// does anything, and compares the books before and after. Then it floods the inboxes in every second pair of
// measurements, while the other members make as many payments as they can. At last it breaks its links and is
// expelled, and the invariants are checked. After an error the report has what was measured so far. Errors: ErrAttack,
// ErrMoved, ErrDuration, load.ErrFailed, topology.ErrOther if the member was in this federation before, the context's.
func RunHostile(ctx context.Context, o HostileOptions) (HostileReport, error) {
	if o.Duration < 2*windowMin || o.Duration > time.Hour {
		return HostileReport{}, ErrDuration
	}
	r := &hostileRun{
		o: o, watch: hostile.NewWatch(o.Session),
		others: &hostile.HonestMembers{Regions: o.Load.Regions, Pairs: o.Load.Pairs, Source: o.Load.Books},
		report: HostileReport{Member: topology.FourthRegion},
	}
	if err := r.printProgress("The federation authority admits %s.", topology.FourthRegion); err != nil {
		return r.report, err
	}
	if err := hostile.Admit(ctx, o.Data, o.Session); err != nil {
		return r.report, err
	}
	who, end, err := o.Start()
	if err != nil {
		return r.report, err
	}
	r.who = who
	failed := r.runStages(ctx)
	if !r.expelled { // also after a failure or an interrupt
		failed = errors.Join(failed, hostile.Expel(context.WithoutCancel(ctx), o.Data, o.Session))
	}
	took, err := end()
	r.report.Goodput.CPU = took.Seconds()
	failed = errors.Join(failed, err)
	r.report.OK = failed == nil
	return r.report, failed
}

// runStages plays everything between the member's start and end. Changed books and refusals that are missing in the
// audit log do not end the run, so that the report has all of them.
func (r *hostileRun) runStages(ctx context.Context) error {
	failed := r.playAttacks(ctx)
	if failed != nil && !errors.Is(failed, ErrMoved) {
		return failed
	}
	err := r.measureGoodput(ctx)
	failed = errors.Join(failed, err)
	if err != nil && !errors.Is(err, load.ErrFailed) {
		return failed
	}
	if err = r.printProgress("The member breaks its links and is expelled."); err != nil {
		return err
	}
	if err = r.playStage(ctx, hostile.StageLinkBreaks); err != nil {
		return errors.Join(failed, err)
	}
	r.expelled = true
	if err = hostile.Expel(ctx, r.o.Data, r.o.Session); err != nil {
		return errors.Join(failed, err)
	}
	if err = r.playStage(ctx, hostile.StageExpelled); err != nil {
		return errors.Join(failed, err)
	}
	if err = r.others.ConfirmPayment(ctx, r.facts.Pair, r.facts.Open.Payment); err != nil {
		failed = errors.Join(failed, err)
	}
	return errors.Join(failed, r.checkOutcome(ctx))
}

// playAttacks plays the attacks while nobody else does anything. Errors: ErrMoved, those of package hostile.
func (r *hostileRun) playAttacks(ctx context.Context) error {
	var err error
	if r.facts, err = r.others.MakeFacts(ctx); err != nil {
		return err
	}
	before, err := r.awaitStableBooks(ctx)
	if err != nil {
		return err
	}
	if r.list, err = r.who.Attacks(ctx, r.facts); err != nil {
		return err
	}
	if err = r.printProgress("The member runs %d attacks.", len(r.list)); err != nil {
		return err
	}
	if err = r.playStage(ctx, hostile.StageAtWork); err != nil {
		return err
	}
	after, err := r.others.ReadBooks(ctx)
	if err != nil {
		return err
	}
	if r.report.Changed = after.ChangesSince(before); len(r.report.Changed) > 0 {
		return fmt.Errorf("%w: %s", ErrMoved, r.report.Changed[0])
	}
	return nil
}

// awaitStableBooks reads the books until two readings are the same.
func (r *hostileRun) awaitStableBooks(ctx context.Context) (hostile.Books, error) {
	ctx, cancel := context.WithTimeout(ctx, quietWait)
	defer cancel()
	before, err := r.others.ReadBooks(ctx)
	for err == nil {
		if !poll.Pause(ctx, quietPause) {
			return nil, fmt.Errorf("chaos: another client is using this federation: %w", ctx.Err())
		}
		var now hostile.Books
		if now, err = r.others.ReadBooks(ctx); err == nil && len(now.ChangesSince(before)) == 0 {
			return now, nil
		}
		before = now
	}
	return nil, err
}

// playStage plays the attacks of one stage.
func (r *hostileRun) playStage(ctx context.Context, stage hostile.Stage) error {
	results, err := hostile.PlayStage(ctx, r.who, r.watch, r.list, stage)
	r.report.Attacks = append(r.report.Attacks, results...)
	return err
}

// checkOutcome checks the invariants, and that every attack was played and refused.
func (r *hostileRun) checkOutcome(ctx context.Context) error {
	checked, err := check.UntilQuiet(ctx, r.o.Load.Books)
	if err != nil {
		return err
	}
	r.report.Invariants = checked.Texts()
	if !checked.OK() {
		err = fmt.Errorf("%w: the check found inconsistent records", load.ErrFailed)
	}
	for i := range r.report.Attacks {
		if a := &r.report.Attacks[i]; !a.OK() {
			return errors.Join(err, fmt.Errorf("%w: %s: %s", ErrAttack, a.Kind, a.Name))
		}
	}
	if len(r.report.Attacks) != len(r.list) {
		err = errors.Join(err, fmt.Errorf("%w: only %d of %d were run", ErrAttack, len(r.report.Attacks), len(r.list)))
	}
	return err
}

// measureGoodput measures the other members' payments, without the flood and with it.
func (r *hostileRun) measureGoodput(ctx context.Context) error {
	pairs := max(1, int(r.o.Duration/(2*windowLong)))
	o := r.o.Load
	o.Duration, o.Tolerant, o.Probe, o.Rate = r.o.Duration/time.Duration(2*pairs), true, probeWithoutProfile{o.Probe}, 0
	plan := hostile.FloodPlan{Rate: r.o.Flood, Length: o.Duration + 2*time.Second, Kinds: r.o.Kinds}
	for _, s := range r.o.Session.Regions {
		plan.Regions = append(plan.Regions, s.Code)
	}
	g := &r.report.Goodput
	loaded, steps, err := load.Alternate(ctx, o, load.Alternation{
		Windows: 2 * pairs,
		Begin:   func(ctx context.Context) error { return r.who.Flood(ctx, plan) },
		End:     r.endFlood,
	})
	r.report.Load, g.Goal, g.Errors = loaded, GoodputGoal, loaded.Errors
	g.addWindows(steps)
	if err == nil {
		err = r.addDelays(ctx)
	}
	return err
}

// addWindows adds the measurements. All have the same length, so the means of their rates can be compared.
func (g *Goodput) addWindows(steps []load.Step) {
	var sum, count [2]float64
	for i, s := range steps {
		w := Window{
			Flood: load.IsDisturbed(i), Payments: s.Payments, PerSecond: s.PaymentsPerSecond, CPU: s.CPUPerPayment,
			P50: s.Latency.P50, P99: s.Latency.P99, Errors: s.Errors,
		}
		g.Windows = append(g.Windows, w)
		with := 0
		if w.Flood {
			with = 1
		}
		sum[with] += w.PerSecond
		count[with]++
	}
	if sum[0] > 0 && count[1] > 0 {
		g.Without, g.With = sum[0]/count[0], sum[1]/count[1]
		g.Ratio = g.With / g.Without
	}
}

// endFlood ends the flood and waits until the regions have read it: the rest of it would slow down the next
// measurement.
func (r *hostileRun) endFlood(ctx context.Context) error {
	flooded, err := r.who.EndFlood(ctx)
	r.report.Goodput.Floods = append(r.report.Goodput.Floods, flooded)
	if err != nil {
		return err
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, drainMax)
	defer cancel()
	err = r.watch.AwaitDrained(ctx, topology.FourthRegion, flooded)
	r.report.Goodput.Drain += time.Since(began).Seconds()
	return err
}

// addDelays adds up how long the regions let the flood wait, and the refusals without an audit line.
func (r *hostileRun) addDelays(ctx context.Context) error {
	for _, s := range r.o.Session.Regions {
		counters, err := r.watch.ReadCounters(ctx, federation.Region(s.Code))
		if err != nil {
			return err
		}
		r.report.Goodput.Delayed += counters[fmt.Sprintf(`gongji_lane_delayed_seconds_total{peer="%s"}`,
			topology.FourthRegion)]
		r.report.Goodput.Dropped += counters[`gongji_audit_events_total{event="audit_overflow"}`]
	}
	return nil
}

func (r *hostileRun) printProgress(format string, args ...any) error {
	_, err := fmt.Fprintf(r.o.Progress, format+"\n", args...)
	return err
}

// Print writes the attacks as a table, the goodput and the invariants.
func (r *HostileReport) Print(w io.Writer) error {
	if err := hostile.Print(w, r.Attacks); err != nil {
		return err
	}
	g := &r.Goodput
	var records int64
	var seconds float64
	for _, f := range g.Floods {
		for _, n := range f.Records {
			records += n
		}
		seconds += f.Seconds
	}
	_, err := fmt.Fprintf(w, "records changed by the attacks: %d\ngoodput: %.1f payments/s without the flood, %.1f "+
		"with it: %.3f (goal %.1f); %d payments failed\nflood: %d records in %.0f s; the lanes waited %.0f s; all "+
		"records were read %.0f s after the measurement windows\n",
		len(r.Changed), g.Without, g.With, g.Ratio, g.Goal, g.Errors, records, seconds, g.Delayed, g.Drain)
	for i := check.Balances; i <= check.Wallets && err == nil; i++ {
		_, err = fmt.Fprintln(w, i, r.Invariants[i.String()])
	}
	return err
}
