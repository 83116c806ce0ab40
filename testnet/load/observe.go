package load

// This file watches the nodes during the window of a step.

import (
	"context"
	"fmt"
	"time"

	"gongji/testnet/poll"
)

const (
	sampleEvery  = time.Second            // how often the time is looked at
	rareSamples  = 10                     // the nodes are read once in so many times: that costs as much as 30 payments
	minute       = time.Minute            // the report has a long window minute by minute
	readingPause = 250 * time.Millisecond // after the first reading, for the payments that it has held up
	profileMax   = 30 * time.Second       // the longest part of a window that is profiled: its end
)

// result has the measurements of one step.
type result struct {
	name     string
	seconds  float64
	payments int
	errors   int
	times    histogram
	cost     Figures // the nodes' figures for the window and a moment around it
	costOf   int     // payments in that time
	own      float64 // CPU seconds of this process, the clients
	peak     float64 // bytes
	where    map[string]float64
	causes   map[string]float64
	minutes  []Minute
}

// observeWindow waits for the warm-up, and measures payments and nodes during the window.
func (d *driver) observeWindow(ctx context.Context, s stepPlan, w *window) (*result, error) {
	if !poll.Pause(ctx, min(s.warmUp, s.window)) {
		return nil, ctx.Err()
	}
	before, err := d.readFigures(ctx)
	if err != nil {
		return nil, err
	}
	r := &result{name: s.name, peak: before.RSS}
	own, capturedBefore := ownCPU(), d.captured.Load()
	if !poll.Pause(ctx, readingPause) {
		return nil, ctx.Err()
	}
	began := time.Now()
	w.setOpen(true)
	profiled := d.takeProfile(ctx, s.window, s.profile)
	err = d.sampleNodes(ctx, r, w, before, s.window)
	if err != nil {
		return nil, err
	}
	w.setOpen(false)
	r.seconds = time.Since(began).Seconds()
	after, err := d.readFigures(ctx)
	if err != nil {
		return nil, err
	}
	r.own, r.costOf = ownCPU()-own, int(d.captured.Load()-capturedBefore)
	r.cost, r.peak = after.since(before), max(r.peak, after.RSS)
	r.errors, r.payments, r.times = w.errors, w.times.count, w.times
	p := <-profiled
	if p.err != nil {
		return nil, p.err
	}
	r.where, r.causes = divideSeconds(p.cpu.Stages, p.payments), divideSeconds(p.cpu.Causes, p.payments)
	return r, nil
}

// sampleNodes reads the nodes' figures now and then until the window ends.
func (d *driver) sampleNodes(ctx context.Context, r *result, w *window, before Figures, length time.Duration) error {
	over := time.NewTimer(length)
	defer over.Stop()
	sample := time.NewTicker(sampleEvery)
	defer sample.Stop()
	began := time.Now()
	from, last, counted := began, before, 0
	for tick := 1; ; tick++ {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-over.C:
			return nil
		case <-sample.C:
		}
		// Two samples early, so that the last of several whole minutes counts also when a sample is late.
		minuteOver := time.Since(began) >= time.Duration(len(r.minutes)+1)*minute-2*sampleEvery
		if !minuteOver && tick%rareSamples != 0 {
			continue
		}
		f, err := d.readFigures(ctx)
		if err != nil {
			return err
		}
		r.peak = max(r.peak, f.RSS)
		if !minuteOver {
			continue
		}
		now := w.countPayments()
		r.minutes = append(r.minutes, Minute{
			Payments: now - counted, CPUPerPayment: perPayment((f.CPU-last.CPU)*1000, now-counted),
			PaymentsPerSecond: round(float64(now-counted) / time.Since(from).Seconds()), RSS: round(f.RSS / mebibyte),
		})
		from, last, counted = time.Now(), f, now
	}
}

func (w *window) countPayments() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.times.count
}

// profileResult is a CPU profile, and how many payments were captured while it was taken.
type profileResult struct {
	cpu      Profile
	payments int64
	err      error
}

// takeProfile takes a CPU profile beside the window; the channel gets exactly one value. An undisturbed driver
// takes one only if it has a file to save it in.
func (d *driver) takeProfile(ctx context.Context, window time.Duration, file string) <-chan profileResult {
	out := make(chan profileResult, 1)
	if saver, ok := d.o.Probe.(interface{ SaveNextProfile(path string) }); ok && file != "" {
		saver.SaveNextProfile(file)
	} else if d.o.Probe == nil || d.undisturbed {
		out <- profileResult{}
		return out
	}
	go func() { // ends with the profile, which ctx bounds; the channel has room for its result
		length := min(window, profileMax)
		poll.Pause(ctx, window-length)
		before := d.captured.Load()
		cpu, err := d.o.Probe.Profile(ctx, length)
		out <- profileResult{cpu: cpu, payments: d.captured.Load() - before, err: err}
	}()
	return out
}

// divideSeconds returns the milliseconds for each payment.
func divideSeconds(cpu map[string]float64, payments int64) map[string]float64 {
	each := map[string]float64{}
	for name, seconds := range cpu {
		each[name] = perPayment(seconds*1000, int(payments))
	}
	return each
}

func (d *driver) readFigures(ctx context.Context) (Figures, error) {
	if d.o.Probe == nil {
		return Figures{}, nil
	}
	f, err := d.o.Probe.Read(ctx)
	if err != nil {
		return Figures{}, fmt.Errorf("load: read the nodes' metrics: %w", err)
	}
	return f, nil
}

// since returns what was counted since an earlier reading.
func (f Figures) since(before Figures) Figures {
	return Figures{
		CPU: f.CPU - before.CPU, RSS: f.RSS, Commands: f.Commands - before.Commands, Entries: f.Entries - before.Entries,
		Parcels: f.Parcels - before.Parcels, Messages: f.Messages - before.Messages,
	}
}
