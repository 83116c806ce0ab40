package load

// This file makes the payments: by a number of busy clients, or by the clock.

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client"
	"gongji/testnet/narrate"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// samplesMax is how many errors a report quotes.
const samplesMax = 5

// driver makes the payments of one run.
type driver struct {
	o           Options
	run         string // a random part of every id of this run
	today       string
	pause       time.Duration // between two queries for a payment in progress
	undisturbed bool          // no profile is taken
	next        atomic.Int64  // the number of the last payment
	captured    atomic.Int64
	failures    atomic.Int64
	unconfirmed atomic.Int64 // confirmations whose capture the client has not seen

	mu         sync.Mutex
	errorTexts []string
}

func newDriver(o Options) (*driver, error) {
	for _, p := range o.Pairs {
		for _, code := range []string{p.Payer.Region, p.Beneficiary.Region, p.Visit} {
			if o.Regions[code] == nil {
				return nil, fmt.Errorf("%w: region %s", ErrOptions, code)
			}
		}
	}
	now := time.Now
	if o.Books.Now != nil {
		now = o.Books.Now
	}
	o.Amount = cmp.Or(o.Amount, amountStandard)
	return &driver{
		o: o, pause: askPause, run: strings.ToLower(rand.Text()[:10]),
		today: now().In(topology.Beijing()).Format(time.DateOnly),
	}, nil
}

func (d *driver) visitID(n int64) string { return fmt.Sprintf("load-%s-%d", d.run, n) }

func (d *driver) isOwnVisit(visitID string) bool {
	return strings.HasPrefix(visitID, "load-"+d.run+"-")
}

// recordFailure counts a payment that failed, and keeps the first errors.
func (d *driver) recordFailure(err error) {
	d.failures.Add(1)
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.errorTexts) < samplesMax {
		d.errorTexts = append(d.errorTexts, err.Error())
	}
}

func (d *driver) copyErrorTexts() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]string(nil), d.errorTexts...)
}

// errOther: an answer that a load without faults does not get.
var errOther = errors.New("load: unexpected response")

// errUnfinished: a load ends settleWait after its time at the latest.
var errUnfinished = errors.New("load: a payment was still unfinished long after the end of the run")

// PaymentRequest asks for a payment of a whole bill of a hospital. id names request, visit and bill.
func PaymentRequest(pair topology.Pair, id, day, amount string) client.PaymentRequest {
	return client.PaymentRequest{
		RequestID: id, Beneficiary: pair.Beneficiary.ForAPI(),
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: pair.Beneficiary.IDNumber},
		Institution: client.Institution{Code: "H" + pair.Visit + "00001", Kind: "hospital"}, Purpose: "outpatient",
		VisitID: id, VisitDate: day, Bill: client.Bill{ID: id, Total: amount, FundPaid: "0.00", SelfBorne: amount},
		Amount: amount,
	}
}

// makePayment makes one payment, confirms it, and waits until it is captured. If it is not held, the declines come
// with the error.
func (d *driver) makePayment(ctx context.Context, pair topology.Pair, id string) ([]client.Decline, error) {
	region := d.o.Regions[pair.Visit]
	p, err := region.CreatePayment(ctx, PaymentRequest(pair, id, d.today, d.o.Amount))
	if err == nil {
		p, err = d.awaitHold(ctx, region, p)
	}
	if err != nil {
		return p.Declines, err
	}
	return nil, d.capturePayment(ctx, region, p.PaymentID, id)
}

// awaitHold follows a new payment until it is decided. It returns errOther unless the whole amount is held.
func (d *driver) awaitHold(ctx context.Context, region API, p client.Payment) (client.Payment, error) {
	var err error
	for err == nil && p.Status == client.PaymentRequested && poll.Pause(ctx, d.pause) { // A retry does not wait.
		p, err = region.Payment(ctx, p.PaymentID)
	}
	if err == nil && (p.Status != client.PaymentHeld || p.Held != d.o.Amount) {
		err = fmt.Errorf("%w: %s with %s held, %v", errOther, p.Status, p.Held, p.Declines)
	}
	return p, err
}

func (d *driver) capturePayment(ctx context.Context, region API, paymentID, id string) error {
	d.unconfirmed.Add(1)
	p, err := region.Confirm(ctx, paymentID, client.Confirmation{RequestID: "c" + id}, confirmWait)
	if err != nil {
		return err
	}
	return d.awaitCapture(ctx, region, p)
}

// awaitCapture follows a confirmed payment, which the caller has counted as unconfirmed, until it is captured.
func (d *driver) awaitCapture(ctx context.Context, region API, p client.Payment) error {
	var err error
	for err == nil && p.Status == client.PaymentCapturing {
		if !poll.Pause(ctx, d.pause) {
			return ctx.Err()
		}
		p, err = region.Payment(ctx, p.PaymentID)
	}
	if err != nil {
		return err
	}
	if p.Status != client.PaymentCaptured || p.Captured != d.o.Amount {
		return fmt.Errorf("%w: %s with %s captured", errOther, p.Status, p.Captured)
	}
	d.captured.Add(1)
	d.unconfirmed.Add(-1)
	return nil
}

const (
	confirmWait = 10 * time.Second
	askPause    = 20 * time.Millisecond
)

// stepPlan says how one measurement is made.
type stepPlan struct {
	name    string
	rate    int // payments a second; 0: each client makes one payment after another
	clients int
	warmUp  time.Duration
	window  time.Duration
	pairs   []topology.Pair
	profile string // the file for a CPU profile of the window
}

// window counts payments during the measured part of a step.
type window struct {
	mu     sync.Mutex
	open   bool
	times  histogram
	errors int
}

func (w *window) recordPayment(took time.Duration, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !w.open:
	case err != nil:
		w.errors++
	default:
		w.times.add(took)
	}
}

func (w *window) setOpen(open bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open = open
}

// measureStep makes one measurement: the warm-up, the window, and the wait for the last payment.
func (d *driver) measureStep(ctx context.Context, s stepPlan) (*result, error) {
	t := narrate.Of(d.o.Progress)
	how := t.Sprintf("%d clients", s.clients)
	if s.rate > 0 {
		how = t.Sprintf("a fixed rate of %d payments/s", s.rate)
	}
	if err := d.printProgress("Load %s: %s for %s.", s.name, how, s.window); err != nil {
		return nil, err
	}
	w := &window{}
	driving, stop := context.WithCancel(ctx)
	defer stop()
	paying, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	var group errgroup.Group
	group.Go(func() error {
		if s.rate > 0 {
			return d.driveByClock(paying, driving.Done(), s, w)
		}
		return d.driveClients(paying, driving.Done(), s, w)
	})
	r, err := d.observeWindow(ctx, s, w)
	stop()
	defer time.AfterFunc(settleWait, func() { giveUp(errUnfinished) }).Stop()
	_ = group.Wait() // no error but that of its context
	err = errors.Join(err, ctx.Err())
	if err != nil {
		return nil, err
	}
	return r, d.printProgress("  %s", r.summarize().describe(t))
}

// driveClients has each client make one payment after another until stop.
func (d *driver) driveClients(ctx context.Context, stop <-chan struct{}, s stepPlan, w *window) error {
	var turn atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for range s.clients {
		group.Go(func() error {
			for {
				select {
				case <-stop:
					return nil
				default:
				}
				d.payWhenDue(ctx, s.pairs[int(turn.Add(1))%len(s.pairs)], time.Now(), w)
				if ctx.Err() != nil {
					return ctx.Err()
				}
			}
		})
	}
	return group.Wait()
}

// driveByClock begins payments at the rate of the step until stop, whether or not earlier ones have ended.
func (d *driver) driveByClock(ctx context.Context, stop <-chan struct{}, s stepPlan, w *window) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(pacedInFlight)
	tick(ctx, stop, s.rate, func(n int, due time.Time) {
		group.Go(func() error {
			d.payWhenDue(ctx, s.pairs[n%len(s.pairs)], due, w)
			return nil
		})
	})
	return errors.Join(ctx.Err(), group.Wait())
}

// tick calls begin rate times a second until stop. It catches up without sleeping, because on a busy machine each sleep
// would put it behind all the payments that it has begun.
func tick(ctx context.Context, stop <-chan struct{}, rate int, begin func(n int, due time.Time)) {
	start := time.Now()
	for n := 0; ctx.Err() == nil; n++ {
		due := start.Add(time.Duration(float64(n) / float64(rate) * float64(time.Second)))
		if wait := time.Until(due); wait > 0 && !poll.Pause(ctx, wait) {
			return
		}
		select {
		case <-stop:
			return
		default:
			begin(n, due)
		}
	}
}

// payWhenDue makes one payment and counts its time from the moment at which it was due. It is finished also when stop
// comes meanwhile.
func (d *driver) payWhenDue(ctx context.Context, pair topology.Pair, due time.Time, w *window) {
	answered, err := d.payBill(ctx, pair, d.visitID(d.next.Add(1)))
	if err != nil && errors.Is(context.Cause(ctx), errUnfinished) {
		err = errUnfinished
	} else if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.recordFailure(err)
	}
	w.recordPayment(answered.Sub(due), err)
}
