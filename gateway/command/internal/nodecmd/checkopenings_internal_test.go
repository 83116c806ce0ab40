package nodecmd

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// failingCore fails every look-up of a person.
type failingCore struct {
	adapters.Core

	err   error
	calls int
}

func (c *failingCore) Person(context.Context, adapters.Person) (adapters.Account, error) {
	c.calls++
	return adapters.Account{}, c.err
}

// listCore returns its accounts in turn.
type listCore struct {
	adapters.Core

	accounts []adapters.Account
}

func (c *listCore) Person(context.Context, adapters.Person) (adapters.Account, error) {
	a := c.accounts[0]
	c.accounts = c.accounts[1:]
	return a, nil
}

// newPayerChecker returns a checker that has read these rules and three payers, and its output.
func newPayerChecker(t *testing.T, now time.Time, versions ...policy.Rules) (*Checker, *strings.Builder) {
	t.Helper()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	keys := config.Keys{Dir: filepath.Join(t.TempDir(), "keys"), KEKFile: filepath.Join(t.TempDir(), "kek")}
	must(os.Mkdir(keys.Dir, 0o700), os.WriteFile(keys.KEKFile, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600))
	kek, err := keyfile.ReadKEK(keys.KEKFile)
	must(err)
	ring, err := keyfile.Open(keys.Dir, kek, emm.New())
	must(err)
	_, noToken := ring.Generate(crypto.UseToken)
	_, noData := ring.Generate(crypto.UseData)
	identities, err := vault.New(ring, emm.New().Sum, func(b []byte) { _, _ = rand.Read(b) })
	must(noToken, noData, err)
	sealed, err := identities.Seal(person.AsWritten("01", "110101199003070011", "张三丰", "110000"))
	must(err, ring.Close())
	book, err := policy.NewRuleBook(versions...)
	must(err)
	out := new(strings.Builder)
	p := &cli.Program{Environment: cli.Environment{Stdout: out, Stderr: out, Now: func() time.Time { return now }}}
	c := NewChecker(p, config.Config{Region: "110000", Keys: keys}, nil)
	c.state, c.payers = &ledger.InForce{Rules: book}, map[string][]byte{"1": sealed, "2": sealed, "3": sealed}
	return c, out
}

func loadSampleRules(t *testing.T) policy.Rules {
	t.Helper()
	rules, err := rulebook.LoadBuiltIn("110000")
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

// TestCheckReportsFailedLookUps: the edited query joins a table of opening balances, which is still empty or
// has a row for each year. No payer can be looked up, so the check must not pass.
func TestCheckReportsFailedLookUps(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{
		&adapters.RefusedError{Reason: adapters.ReasonUnknownPerson},
		errors.New("returned more than one account for a person"),
	} {
		c, out := newPayerChecker(t, time.Now(), loadSampleRules(t))
		core := &failingCore{err: failure}
		if err := c.CheckOpenings(t.Context(), core, nil); err != nil {
			t.Fatal(err)
		}
		if core.calls == 0 {
			t.Fatal("nobody was looked up")
		}
		if !c.HasFailed() {
			t.Errorf("all %d look-ups failed with %q, and the check printed %q", core.calls, failure, out.String())
		}
	}
}

// TestCheckAdvisesOnOpenings: each fault of the payers' accounts gets the advice that ends it.
func TestCheckAdvisesOnOpenings(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, time.June, 1, 12, 0, 0, 0, adapters.Beijing())
	share := loadSampleRules(t)
	carried, free := share, share
	carried.CarriedOver = true
	free.AnnualShare, free.PurposeShares = money.NoShare, nil
	later := func(r policy.Rules) []policy.Rules {
		r.EffectiveFrom = date.Of(now).AddDays(30)
		return []policy.Rules{free, r}
	}
	good := adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Year: 2027, Balance: 900_00, Opening: 1000_00}
	odd, omits, late, resident := good, good, good, good
	odd.Opening, omits.OmitsCredited, late.Year, resident.Scheme = 10_00, true, 2026, adapters.SchemeResident
	both, empty := odd, good
	both.OmitsCredited, empty.Balance = true, 0
	const (
		credits  = "does not return this year's credits"
		accept   = "upgrade: {without: [opening]}"
		withdraw = "gateway rules withdraw 2027-07-01"
	)
	type accounts = []adapters.Account
	for name, test := range map[string]struct {
		rules    []policy.Rules
		accounts accounts
		without  []string
		want     string // in the output of a failure; empty if the check prints nothing
	}{
		"no credits":             {[]policy.Rules{carried}, accounts{omits, omits, omits}, nil, credits},
		"only a zero is omitted": {[]policy.Rules{carried}, accounts{omits, good, omits}, nil, ""},
		"credits of no payer":    {[]policy.Rules{carried}, accounts{omits, resident, omits}, nil, credits},
		"nobody may pay":         {[]policy.Rules{carried}, accounts{resident, resident, resident}, nil, ""},
		"credits are not needed": {[]policy.Rules{share}, accounts{omits, omits, omits}, nil, ""},
		"most are odd":           {[]policy.Rules{share}, accounts{odd, good, odd}, nil, accept},
		"one is odd":             {[]policy.Rules{share}, accounts{good, odd, good}, nil, ""},
		"odd or without money":   {[]policy.Rules{share}, accounts{empty, odd, empty}, nil, accept},
		"odd and accepted":       {[]policy.Rules{share}, accounts{odd, odd, odd}, []string{"opening"}, ""},
		"odd without a share":    {[]policy.Rules{free}, accounts{odd, odd, odd}, nil, ""},
		"later share, late":      {later(share), accounts{good, late, good}, nil, withdraw},
		"later share, odd":       {later(share), accounts{odd, odd, odd}, nil, accept},
		"later credits":          {later(carried), accounts{omits, omits, omits}, nil, withdraw},
		"later credits, odd":     {later(carried), accounts{both, both, both}, nil, withdraw},
	} {
		c, out := newPayerChecker(t, now, test.rules...)
		c.conf.Upgrade.Without = test.without
		err := c.CheckOpenings(t.Context(), &listCore{accounts: test.accounts}, nil)
		fails := test.want != ""
		if err != nil || c.HasFailed() != fails || out.Len() > 0 != fails || !strings.Contains(out.String(), test.want) {
			t.Errorf("%s: want %q, but the check printed %q: %v", name, test.want, out.String(), err)
		}
	}
}
