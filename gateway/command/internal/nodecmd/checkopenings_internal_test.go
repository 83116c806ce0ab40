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

// TestCheckReportsFailedLookUps: the edited query joins a table of opening balances, which is still empty or
// has a row for each year. No payer can be looked up, so the check must not pass.
func TestCheckReportsFailedLookUps(t *testing.T) {
	t.Parallel()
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
	rules, err := rulebook.LoadBuiltIn("110000")
	must(err)
	book, err := policy.NewRuleBook(rules)
	must(err)

	for _, failure := range []error{
		&adapters.RefusedError{Reason: adapters.ReasonUnknownPerson},
		errors.New("returned more than one account for a person"),
	} {
		var out strings.Builder
		p := &cli.Program{Environment: cli.Environment{Stdout: &out, Stderr: &out, Now: time.Now}}
		c, core := NewChecker(p, config.Config{Region: "110000", Keys: keys}, nil), &failingCore{err: failure}
		c.state, c.payers = &ledger.InForce{Rules: book}, map[string][]byte{"1": sealed, "2": sealed, "3": sealed}
		must(c.CheckOpenings(t.Context(), core, nil))
		if core.calls == 0 {
			t.Fatal("nobody was looked up")
		}
		if !c.HasFailed() {
			t.Errorf("all %d look-ups failed with %q, and the check printed %q", core.calls, failure, out.String())
		}
	}
}
