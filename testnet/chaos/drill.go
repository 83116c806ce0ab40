package chaos

// This file runs a drill: a federation of its own, payments by the clock, and one fault after the other.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client"
	"gongji/internal/bilingual"
	"gongji/testnet/check"
	"gongji/testnet/cores"
	"gongji/testnet/load"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// Figures of a drill.
const (
	drillRate     = 10 // payments a second: light, so that it is the fault that is measured
	drillAccounts = 30
	slowFrom      = time.Second      // from the request to the capture
	attemptWait   = 4 * time.Second  // then the platform asks another node; a leg is given up before
	calmFor       = time.Second      // of payments that all succeed; enough for every way through the regions
	patience      = 90 * time.Second // for anything that is awaited
	lookEvery     = 100 * time.Millisecond
)

// DrillOptions says which drill is run.
type DrillOptions struct {
	Steps   []Step         // of PlanDrill
	Lasting time.Duration  // of each fault, at least
	Runner  runner.Options // with an empty folder, the base port, Progress, Self and Gateway
	Outside string         // see RunIsolated
	Books   func(session topology.Session) check.Federation
}

// drill is one run.
type drill struct {
	DrillOptions
	layout     topology.Layout
	federation *runner.Federation
	session    topology.Session
	journal    *load.Journal
	broker     *exec.Cmd // nil while it is down
}

// RunDrill starts a federation, makes the faults under load, checks the books, and stops all that it has started. An
// error means that the drill could not be finished; whether the promises were kept says DrillReport.Judge.
func RunDrill(ctx context.Context, o DrillOptions) (DrillReport, error) {
	o.Runner.Continue, o.Runner.Processes, o.Runner.Hooks = true, true, true
	plan := &o.Runner.Plan
	plan.Kafka, plan.LoadAccounts = topology.KafkaAddress(plan.BasePort), drillAccounts
	plan.Cores = hasNeed(o.Steps, needsCores)
	plan.Sites, plan.Backups = listRegions(o.Steps, needsSites), listRegions(o.Steps, needsBackup)
	d := &drill{DrillOptions: o, layout: topology.Layout{Dir: o.Runner.Dir}, federation: runner.New(o.Runner)}
	defer d.stopBroker()
	report := DrillReport{Lasting: o.Lasting.Seconds(), Day: time.Now().UTC().Format(time.DateOnly)}
	if err := d.prepareGround(ctx); err != nil {
		return report, err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	group, running := errgroup.WithContext(running)
	group.Go(func() error { return d.federation.Run(running) })
	group.Go(func() error {
		defer stop()
		select {
		case <-d.federation.Ready():
			return d.measureSteps(running, &report)
		case <-running.Done():
			return running.Err()
		}
	})
	err := errors.Join(group.Wait(), cores.RemoveDatabase(d.layout))
	report.Hardware = describeHardware()
	return report, err
}

// prepareGround makes what the nodes need before they start: network, folder, disks, broker.
func (d *drill) prepareGround(ctx context.Context) error {
	if NeedsNamespaces(d.Steps) {
		if err := enterNamespaces(ctx, d.Outside); err != nil {
			return err
		}
	}
	if err := topology.Make(d.layout.Dir, d.Runner.Plan, time.Now()); err != nil {
		return err
	}
	if err := d.mountDisks(ctx); err != nil {
		return err
	}
	return d.startBroker(ctx)
}

func (d *drill) prepareLoad(ctx context.Context, responses *check.Journal) error {
	var err error
	if d.session, err = topology.ReadSession(d.layout.Dir); err != nil {
		return err
	}
	witness := load.Witness{RoundTripper: &http.Transport{MaxIdleConnsPerHost: drillRate}}
	apis := map[string]load.API{}
	for _, r := range d.session.Regions {
		o := client.Options{Attempt: attemptWait, HTTP: &http.Client{Transport: witness}}
		for _, n := range r.Nodes {
			o.Nodes = append(o.Nodes, n.API)
		}
		var c *client.Client
		if c, err = client.New(o); err != nil {
			return err
		}
		apis[r.Code] = responses.Record(r.Code, c)
	}
	d.journal, err = load.PrepareJournal(ctx, load.Options{
		Regions: apis, Pairs: topology.LoadPairs(drillAccounts), Rate: drillRate, Progress: d.Runner.Progress,
	})
	return err
}

func (d *drill) measureSteps(ctx context.Context, report *DrillReport) error {
	responses, err := check.OpenJournal(d.layout.Journal())
	if err != nil {
		return err
	}
	defer responses.Close()
	if err = d.prepareLoad(ctx, responses); err != nil {
		return err
	}
	group, driving := errgroup.WithContext(ctx)
	stop := make(chan struct{})
	group.Go(func() error {
		defer close(stop)
		failed := d.awaitCalm(ctx)
		for i := 0; failed == nil && i < len(d.Steps); i++ {
			failed = d.runStep(ctx, &d.Steps[i])
		}
		return failed
	})
	d.journal.Drive(driving, stop)
	if err = group.Wait(); err != nil {
		return err
	}
	books := d.Books(d.session)
	checked, err := check.UntilQuiet(ctx, books)
	if err != nil {
		return err
	}
	captures, err := countCaptures(ctx, books)
	if err != nil {
		return err
	}
	report.Steps, report.Invariants = d.Steps, checked.Texts()
	report.CountOutcomes(d.journal.Outcomes(), captures)
	return nil
}

// countCaptures counts the captured payments of each visit in the books.
func countCaptures(ctx context.Context, books check.Federation) (map[string]int, error) {
	captures := map[string]int{}
	for _, r := range books.Regions {
		err := books.Source.Audit(ctx, r.Code, func(l client.AuditLine) error {
			if l.Payment != nil && l.Payment.State == client.PaymentCaptured {
				captures[l.Payment.VisitID]++
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return captures, nil
}

// runStep makes one fault, and waits until the federation has got over it.
func (d *drill) runStep(ctx context.Context, s *Step) error {
	var err error
	if s.victim, err = d.awaitLeader(ctx, s.Region, ""); err == nil {
		s.Began = time.Now()
		s.Proof, err = s.method.strike(d, ctx, s)
	}
	if err == nil {
		err = d.awaitCalm(ctx)
	}
	if err != nil {
		return fmt.Errorf("chaos: %s: %w", s.Fault, err)
	}
	_, err = fmt.Fprintf(d.Runner.Progress, "%s: %s. Recovered after %.1f s.\n", s.Fault, s.Proof,
		time.Since(s.Began).Seconds())
	return err
}

// letLast waits until a fault has lasted for its time.
func (d *drill) letLast(ctx context.Context, s *Step) error {
	poll.Pause(ctx, time.Until(s.Began.Add(d.Lasting)))
	s.Lasted = time.Since(s.Began).Seconds()
	return ctx.Err()
}

// awaitCalm waits until all nodes are ready, the payments of a whole calmFor have succeeded, and all before have ended.
func (d *drill) awaitCalm(ctx context.Context) error {
	for _, n := range d.Runner.Plan.Nodes() {
		err := await(ctx, n.ID+" is ready", func() bool { return readPage(ctx, n.APIURL()+"/readyz") != nil })
		if err != nil {
			return err
		}
	}
	from := time.Now()
	return await(ctx, "payments succeed", func() bool {
		all := d.journal.Outcomes()
		if open := slices.IndexFunc(all, func(o load.Outcome) bool { return o.Ended.IsZero() }); open >= 0 {
			all = all[:open]
		}
		for _, o := range all {
			if o.Err != nil && o.Began.After(from) {
				from = o.Began
			}
		}
		return len(all) > 0 && all[len(all)-1].Began.Sub(from) >= calmFor
	})
}

// await waits until something is true.
func await(ctx context.Context, what string, isTrue func() bool) error {
	for end := time.Now().Add(patience); !isTrue(); {
		if !poll.Pause(ctx, lookEvery) {
			return ctx.Err()
		}
		if time.Now().After(end) {
			return bilingual.ChineseFirst.Errorf("timed out after %s waiting for: %s", "等待超时", patience, what)
		}
	}
	return nil
}
