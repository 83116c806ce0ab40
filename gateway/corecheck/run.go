package corecheck

// This file runs the check of one core system.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/internal/bilingual"
)

// ErrTestAccount: what the core knows of a test person does not match the file, or the core does not answer. Nothing
// was changed.
var ErrTestAccount = errors.New("corecheck: the file of test persons does not match the data in the core system")

// probeError is an ErrTestAccount that says why a database cannot be used.
type probeError struct{ cause error }

func (e probeError) Error() string { return e.explain().Error() }

func (e probeError) Unwrap() []error { return []error{ErrTestAccount, e.explain()} }

func (e probeError) explain() error {
	return bilingual.Errorf("the core system's database cannot be used", "核心系统的数据库无法使用: %w", e.cause)
}

// probe returns a probeError if the core system knows that it cannot move money.
func probe(ctx context.Context, core adapters.Core) error {
	if prober, ok := core.(adapters.Prober); ok {
		if err := prober.Probe(ctx); err != nil {
			return probeError{err}
		}
	}
	return nil
}

// Options are a run against one core.
type Options struct {
	People People
	// Core is the name of the core in the report, such as the kind of the adapter.
	Core  string
	Clock func() time.Time
	// Delay is the longest time that a call can be delayed on its way to the core; the run waits that long once.
	Delay time.Duration
	// Attempts and Pause bound the repeats of a call without an answer, as in adaptertest.ConformOptions.
	Attempts int
	Pause    time.Duration
	// Progress, if set, is called for each promise when its check begins, with an empty verdict, and again with the
	// verdict.
	Progress func(number, of int, promise Text, verdict Verdict)
}

// Run checks a core and returns the report. An error comes from the options, the test persons or ctx; what the core
// does wrong is in the report. At the end the test account has the same balance as before, unless a fault of the core
// prevents that.
func Run(ctx context.Context, core adapters.Core, o Options) (Report, error) {
	r := newRecorder(core, o.Clock, o.People.newMasker())
	due, err := o.People.parsePremiumDue()
	if err != nil {
		return Report{}, err
	}
	if err = probe(ctx, core); err != nil {
		return Report{}, err
	}
	if err = o.checkPeople(ctx, r); err != nil {
		return Report{}, err
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	r.took, r.noReply = map[string][]time.Duration{}, map[string]int{}
	began := o.Clock()
	var recording adapters.Core = r
	if premiums, ok := core.(adapters.Premiums); ok {
		recording = premiumRecorder{recorder: r, premiums: premiums}
	}
	found, err := adaptertest.Conform(ctx, recording, adaptertest.ConformOptions{
		Person: o.People.Account.person(), Unknown: o.People.Unknown.person(),
		Suspended: optionalPerson(o.People.Suspended), Resident: optionalPerson(o.People.Resident),
		PremiumYear: o.People.PremiumYear, PremiumDue: due, RefPrefix: refPrefix(began), Clock: o.Clock,
		DelayMax: o.Delay, Attempts: o.Attempts, Pause: o.Pause,
		Watch: func(number, of int, c adaptertest.Check) {
			if c.Verdict == "" {
				r.beginCheck(number)
			} else {
				r.markDecisive()
			}
			verdict := verdictOf(c, core.Capabilities())
			if o.Progress != nil {
				_, text := promiseOf(c)
				o.Progress(number, of, text, verdict)
			}
			if verdict != Broken {
				return
			}
			if fault := probe(ctx, core); fault != nil { // every further check would fail slowly for the same cause
				abort(fault)
			}
		},
	})
	if ctx.Err() != nil {
		return Report{}, context.Cause(ctx)
	}
	if err != nil {
		return Report{}, fmt.Errorf("corecheck: %w", bilingual.JoinedError(r.mask.Replace(err.Error())))
	}
	return o.makeReport(r, found, began), nil
}

// refPrefix returns the beginning of all references of a run. Every run has its own, because a core remembers
// references.
func refPrefix(at time.Time) string {
	const random = 8
	return adapters.CheckRefPrefix + at.UTC().Format("060102") + "-" + strings.ToLower(rand.Text()[:random]) + "-"
}

func optionalPerson(p *Person) *adapters.Person {
	if p == nil {
		return nil
	}
	return new(p.person())
}

var errNoAccountID = bilingual.Errorf("the account has no ID of its own, so a new identity number would get a second "+
	"quota: return a permanent ID, which is not the identity number, in the field account",
	"账户没有独立的标识，证件号码变更后会再得到一份额度：请在 account 字段返回永久标识，且不得使用证件号码")

// checkPeople checks the test persons before anything is changed: a mistake in the file must not hold the money of
// another person.
func (o Options) checkPeople(ctx context.Context, core adapters.Core) error {
	var wrong []error
	ids := map[string]bool{"": true}
	look := func(p *Person, fits func(a adapters.Account) bool, want Text) {
		if p == nil || ctx.Err() != nil {
			return
		}
		a, err := o.askPerson(ctx, core, *p)
		switch {
		case err != nil:
			wrong = append(wrong, fmt.Errorf("%s: %w", p, bilingual.JoinedError(o.People.newMasker().Replace(err.Error()))))
		case !fits(a):
			problem := bilingual.ChineseFirst.Errorf("%s", "%s", bilingual.Text{EN: want.EN, ZH: want.ZH})
			wrong = append(wrong, fmt.Errorf("%s: %w (scheme %d, status %d)", p, problem, a.Scheme, a.Status))
		case a.Scheme != adapters.SchemeEmployee: // A resident may have no account.
		case ids[a.ID] || a.ID == p.person().Number:
			wrong = append(wrong, fmt.Errorf("%s: %w", p, errNoAccountID))
		default:
			ids[a.ID] = true
		}
	}
	look(&o.People.Account, func(a adapters.Account) bool {
		if err := o.People.Compare(a); err != nil {
			wrong = append(wrong, fmt.Errorf("%s: %w", o.People.Account, err))
		}
		return a.Scheme == adapters.SchemeEmployee && a.Status == adapters.StatusNormal &&
			a.Balance-a.Held >= adaptertest.ConformBalance
	}, Text{
		"应为职工医保、状态正常、可用余额至少 20.00 元",
		"must be in the employee scheme, be in normal status, and have at least 20.00 yuan available",
	})
	look(o.People.Suspended, func(a adapters.Account) bool {
		return a.Scheme == adapters.SchemeEmployee && a.Status != adapters.StatusNormal
	}, Text{"应为职工医保、状态不正常", "must be in the employee scheme, and not in normal status"})
	look(o.People.Resident, func(a adapters.Account) bool { return a.Scheme == adapters.SchemeResident },
		Text{"应为居民医保", "must be in the resident scheme"})
	if err := ctx.Err(); err != nil {
		return err
	}
	if len(wrong) > 0 {
		return fmt.Errorf("%w: %w", ErrTestAccount, errors.Join(wrong...))
	}
	return nil
}

// askPerson reads a person's account, and repeats the call if there is no answer, as the run does.
func (o Options) askPerson(ctx context.Context, core adapters.Core, p Person) (adapters.Account, error) {
	const repeats = 4
	waits := backoff.NewExponentialBackOff(backoff.WithInitialInterval(max(o.Pause, 100*time.Millisecond)))
	return backoff.RetryWithData(func() (adapters.Account, error) {
		a, err := core.Person(ctx, p.person())
		if adapters.ReasonOf(err) != "" {
			err = backoff.Permanent(err)
		}
		return a, err
	}, backoff.WithContext(backoff.WithMaxRetries(waits, repeats), ctx))
}
