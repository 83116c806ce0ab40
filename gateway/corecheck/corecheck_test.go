package corecheck_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/corecheck"
)

func readTestPeople(t *testing.T) corecheck.People {
	t.Helper()
	file := filepath.Join(t.TempDir(), "people.yaml")
	text := strings.Replace(corecheck.PeopleExample, "# premium_year", "premium_year", 1) + "balance: 50.00\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := corecheck.ReadPeople(file)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func personOf(p corecheck.Person) adapters.Person {
	return adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}
}

// newSimCore returns a simulated core with the test persons.
func newSimCore(p corecheck.People, flaws adaptertest.Flaw) *adaptertest.SimCore {
	all := adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: true}
	core := adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: all, Flaws: flaws, Page: 3})
	core.AddPerson(personOf(p.Account), adapters.Account{Scheme: 310, Status: 1, Balance: 5000})
	core.AddPerson(personOf(*p.Suspended), adapters.Account{Scheme: 310, Status: 2, Balance: 5000})
	core.AddPerson(personOf(*p.Resident), adapters.Account{Scheme: 390, Status: 1})
	return core
}

func newOptions(p corecheck.People) corecheck.Options {
	return corecheck.Options{People: p, Core: "simulated", Clock: time.Now, Delay: 2 * adaptertest.ForgetAfter}
}

func run(t *testing.T, core adapters.Core, o corecheck.Options) corecheck.Report {
	t.Helper()
	r, err := corecheck.Run(t.Context(), core, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// checkReport writes the report in both forms and returns them. It checks that they show no person, and that the page
// loads no other file.
func checkReport(t *testing.T, r corecheck.Report, p corecheck.People) string {
	t.Helper()
	var page, data bytes.Buffer
	if err := errors.Join(r.HTML(&page), r.JSON(&data)); err != nil {
		t.Fatal(err)
	}
	var again corecheck.Report
	d := json.NewDecoder(bytes.NewReader(data.Bytes()))
	d.DisallowUnknownFields()
	if err := d.Decode(&again); err != nil || len(again.Promises) != len(r.Promises) {
		t.Errorf("the JSON is not read back: %v", err)
	}
	both := page.String() + data.String()
	for _, one := range []corecheck.Person{p.Account, p.Unknown, *p.Suspended, *p.Resident} {
		if strings.Contains(both, one.IDNumber) || strings.Contains(both, one.Name) {
			t.Errorf("the report shows %s", one)
		}
	}
	for _, outside := range []string{"http:", "https:", "src=", "url(", "@import", "<script", "<link"} {
		if strings.Contains(page.String(), outside) {
			t.Errorf("the page has %s in it", outside)
		}
	}
	return both
}

// TestConforms: every promise of a good core is kept, each has words of its own in both languages, and the test
// account has at the end what it had.
func TestConforms(t *testing.T) {
	t.Parallel()
	who := readTestPeople(t)
	synctest.Test(t, func(t *testing.T) {
		core := newSimCore(who, 0)
		var told []string
		o := newOptions(who)
		o.Progress = func(number, of int, promise corecheck.Text, v corecheck.Verdict) {
			told = append(told, fmt.Sprint(number, "/", of, promise.EN, v))
		}
		r := run(t, core, o)
		if r.Result != corecheck.Conforms || len(r.Of(corecheck.Kept)) != len(r.Promises) {
			t.Errorf("%s: %+v", r.Result, r.Of(corecheck.Broken))
		}
		if len(told) != 2*len(r.Promises) {
			t.Errorf("%d promises, and progress told %d times", len(r.Promises), len(told))
		}
		ids := map[string]bool{}
		for _, p := range r.Promises {
			if ids[p.ID] || strings.Contains(p.ID, " ") || p.Text.ZH == p.Text.EN {
				t.Errorf("promise %s has no words of its own", p.ID)
			}
			ids[p.ID] = true
		}
		for _, s := range r.Speed {
			if s.Answered == 0 || s.Unanswered != 0 || s.P50MS > s.P95MS || s.P99MS > s.MaxMS {
				t.Errorf("speed %+v", s)
			}
		}
		if len(r.Speed) != 12 {
			t.Errorf("the speed of %d kinds of call", len(r.Speed))
		}
		a, err := core.Person(t.Context(), personOf(who.Account))
		if err != nil || a.Balance != 5000 || a.Held != 0 {
			t.Errorf("the account ends with %+v, %v", a, err)
		}
		checkReport(t, r, who)
	})
}

// TestFlawsAreNamed: each way of breaking the contract fails the line that speaks of it, with what was asked and
// answered.
func TestFlawsAreNamed(t *testing.T) {
	t.Parallel()
	who := readTestPeople(t)
	for line, flaw := range map[string]adaptertest.Flaw{
		"hold-refused": adaptertest.FlawForgetsRefusals, "hold-after-capture": adaptertest.FlawHoldsAgain,
		"hold-part-repeated": adaptertest.FlawAnswerChanges, "capture-repeated": adaptertest.FlawCapturesAgain,
		"refund-repeated": adaptertest.FlawRefundsAgain, "conflict": adaptertest.FlawIgnoresContent,
		"release-first": adaptertest.FlawForgetsRelease, "hold-after-release": adaptertest.FlawHoldsReleased,
		"void-first": adaptertest.FlawForgetsVoid, "capture-part": adaptertest.FlawKeepsRest,
		"remembered": adaptertest.FlawForgetsReferences | adaptertest.FlawLapses, "late": adaptertest.FlawIgnoresNotAfter,
		"release-captured": adaptertest.FlawReleasesCaptured,
		"floor":            adaptertest.FlawIgnoresFloor | adaptertest.FlawIgnoresHolds,
		"identity":         adaptertest.FlawIgnoresNames, "capture-above": adaptertest.FlawCapturesAbove,
		"refund-above": adaptertest.FlawRefundsAbove, "hold-repeated": adaptertest.FlawUntruthfulOpenHolds,
		"entries": adaptertest.FlawEntriesSkip, "input": adaptertest.FlawTakesInvalid,
		"premium-together": adaptertest.FlawPaysPremiumTwice, "premium-refused": adaptertest.FlawForgetsPremiums,
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := run(t, newSimCore(who, flaw), newOptions(who))
				if r.Result != corecheck.Fails {
					t.Errorf("the result is %s", r.Result)
				}
				named := false
				for _, p := range r.Of(corecheck.Broken) {
					named = named || p.ID == line
					if p.Seen == nil || p.Seen.ZH == p.Seen.EN {
						t.Errorf("%s does not say in both languages what was seen: %+v", p.ID, p.Seen)
					}
					if decisiveExchange(p) == nil {
						t.Errorf("%s does not show what was asked and answered", p.ID)
					}
				}
				if !named {
					t.Errorf("not the right line: %+v", r.Of(corecheck.Broken))
				}
				checkReport(t, r, who)
			})
		})
	}
}

// decisiveExchange returns the call that decided the verdict.
func decisiveExchange(p corecheck.Promise) *corecheck.Exchange {
	for i := range p.Exchanges {
		if p.Exchanges[i].Decisive {
			return &p.Exchanges[i]
		}
	}
	return nil
}

// leakyCore is a core whose errors contain the person, which an adapter must not do.
type leakyCore struct{ adapters.Core }

func (c leakyCore) Capture(context.Context, adapters.Call, string, int64) error {
	return errors.New("no lock on the account of 测试甲, 110101199003070011")
}

// TestNobodyIsShown: errors that name a person are masked in every report.
func TestNobodyIsShown(t *testing.T) {
	t.Parallel()
	who := readTestPeople(t)
	synctest.Test(t, func(t *testing.T) {
		r := run(t, leakyCore{newSimCore(who, 0)}, newOptions(who))
		both := checkReport(t, r, who)
		if r.Result != corecheck.Fails || !strings.Contains(both, "no lock on the account of 测**, 110101********0011") {
			t.Errorf("%s, and the error is not there", r.Result)
		}
	})
}

// TestWrongPeople: if the file does not match the core, the run ends before anything is changed.
func TestWrongPeople(t *testing.T) {
	t.Parallel()
	who := readTestPeople(t)
	synctest.Test(t, func(t *testing.T) {
		for name, spoil := range map[string]func(p *corecheck.People){
			"a resident as the account":   func(p *corecheck.People) { p.Account = *p.Resident },
			"nobody as the account":       func(p *corecheck.People) { p.Account = p.Unknown },
			"suspended is in force":       func(p *corecheck.People) { p.Suspended = &who.Account },
			"resident is in the employee": func(p *corecheck.People) { p.Resident = &who.Account },
		} {
			core, wrong := newSimCore(who, 0), who
			spoil(&wrong)
			_, err := corecheck.Run(t.Context(), core, newOptions(wrong))
			if !errors.Is(err, corecheck.ErrTestAccount) {
				t.Errorf("%s: %v", name, err)
			}
			if len(core.Holds()) > 0 {
				t.Errorf("%s: something was held", name)
			}
		}
	})
}

// TestBrokenOff: a run that is interrupted gives back what it took.
func TestBrokenOff(t *testing.T) {
	t.Parallel()
	who := readTestPeople(t)
	synctest.Test(t, func(t *testing.T) {
		core := newSimCore(who, 0)
		for calls := 1; calls < 60; calls += 3 {
			ctx, cancel := context.WithCancel(t.Context())
			_, err := corecheck.Run(ctx, &interruptedCore{Core: core, after: calls, end: cancel}, newOptions(who))
			cancel()
			if !errors.Is(err, context.Canceled) {
				t.Fatalf("after %d holds: %v", calls, err)
			}
			a, err := core.Person(t.Context(), personOf(who.Account))
			if err != nil || a.Balance != 5000 || a.Held != 0 {
				t.Fatalf("broken off after %d holds: %+v, %v", calls, a, err)
			}
		}
	})
}

// interruptedCore is a core that interrupts its caller after some calls of Status.
type interruptedCore struct {
	adapters.Core

	after int
	end   func()
}

func (e *interruptedCore) countCall() {
	if e.after--; e.after == 0 {
		e.end()
	}
}

func (e *interruptedCore) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	e.countCall()
	return e.Core.Status(ctx, hold)
}

func TestReadPeople(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"another field":  "account: {id_number: \"110101199003070011\", name: 甲, age: 7}",
		"no name":        "account: {id_number: \"110101199003070011\"}\nunknown: {id_number: \"1\", name: 乙}",
		"nobody":         "",
		"GBK":            "account: {id_number: \"110101199003070011\", name: \xbc\xd7}",
		"a list of them": "account: [110101199003070011]",
		"a fraction": "account: {id_number: \"110101199003070011\", name: 甲}\nunknown: {id_number: \"110101199003070033\", " +
			"name: 乙}\nresident: {id_number: \"110101201012120033\", name: 丙}\npremium_year: 2100.5",
		"too long": strings.Repeat("#", 1<<17),
	} {
		file := filepath.Join(t.TempDir(), "people.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := corecheck.ReadPeople(file)
		if !errors.Is(err, corecheck.ErrPeople) || strings.Contains(err.Error(), "11010119") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestPremiumDue: a stated premium must be the expected one.
func TestPremiumDue(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		stated   *int64
		expected string
		isKept   bool
	}{
		{new(int64(430_00)), "430.00", true},
		{new(int64(0)), "0.00", true},
		{new(int64(430)), "430.00", false},
		{new(int64(-1)), "430.00", false},
		{new(int64(430_00)), "", false},
		{nil, "430.00", false},
	} {
		who := readTestPeople(t)
		who.PremiumDue = c.expected
		synctest.Test(t, func(t *testing.T) {
			core := newSimCore(who, 0)
			if c.stated != nil {
				core.SetPremiumDue(personOf(*who.Resident), adapters.PremiumResident, who.PremiumYear, *c.stated)
			}
			r := run(t, core, newOptions(who))
			broken := r.Of(corecheck.Broken)
			if c.isKept != (len(broken) == 0) || !c.isKept && broken[0].ID != "premium-due" {
				t.Errorf("%+v: broken are %+v", c, broken)
			}
		})
	}
}

// renamingCore returns other account IDs.
type renamingCore struct {
	adapters.Core

	id func(p adapters.Person) string
}

func (c renamingCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	a, err := c.Core.Person(ctx, p)
	a.ID = c.id(p)
	return a, err
}

// TestAccountIDIsRequired: without it, a payer's new identity number would get a second quota.
func TestAccountIDIsRequired(t *testing.T) {
	t.Parallel()
	who := readTestPeople(t)
	for name, id := range map[string]func(adapters.Person) string{
		"none":            func(adapters.Person) string { return "" },
		"constant":        func(adapters.Person) string { return "0" },
		"identity number": func(p adapters.Person) string { return p.Number },
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := corecheck.Run(t.Context(), renamingCore{newSimCore(who, 0), id}, newOptions(who))
			if !errors.Is(err, corecheck.ErrTestAccount) || !strings.Contains(err.Error(), "permanent ID") {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// TestBalanceIsRequired: only a typed balance finds a system that mistakes yuan for fen everywhere. The error
// offers no amount to copy.
func TestBalanceIsRequired(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"": "set balance", "0.00": "set balance", "5000": "set balance",
		"5000.00": "another amount", "0.50": "another amount",
	} {
		who := readTestPeople(t)
		who.Balance = typed
		synctest.Test(t, func(t *testing.T) {
			_, err := corecheck.Run(t.Context(), newSimCore(who, 0), newOptions(who))
			if !errors.Is(err, corecheck.ErrTestAccount) || !strings.Contains(err.Error(), want) ||
				strings.Contains(err.Error(), "5000") {
				t.Errorf("%q: %v", typed, err)
			}
		})
	}
}
