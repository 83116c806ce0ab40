package simtest_test

// This file has the people of the steps, and the table in which an external core system looks them up.

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
)

const citizenFirst = 40 // the number of the first citizen in identityNumber

// citizen is a person whose records the agency changes. The embedded identity is the first one, and names the account.
type citizen struct {
	*syntheticPerson

	home      *region
	current   atomic.Pointer[client.Person]
	isMissing atomic.Bool // from the core system's table
	isFailing atomic.Bool // the core system cannot move its money

	isSuspended bool
	isChanging  bool              // the core system has a new name or number, and the gateway has not been told
	changes     []admin.LifeEvent // of the name and the number
	hasLeft     bool
}

func (c *citizen) identity() client.Person { return *c.current.Load() }
func (c *citizen) isPayer() bool           { return c.balance > 0 }
func (c *citizen) isPatient() bool         { return c.balance == 0 }

// isHealthy reports whether the person's own records give no reason for a decline.
func (c *citizen) isHealthy() bool {
	return !c.isSuspended && !c.isChanging && !c.hasLeft && !c.isMissing.Load() && !c.isFailing.Load()
}

// planCitizens draws payers and then patients. They are few, so that the steps meet the same accounts.
func (w *world) planCitizens() []*syntheticPerson {
	rng := newNamedStream(w.seed, "citizens")
	payers := 1 + rng.IntN(3)
	var people []*syntheticPerson
	for k := range payers + 2 + rng.IntN(2) {
		home := pickOne(rng, w.regions)
		p := &syntheticPerson{scheme: "390", Person: client.Person{
			IDType: client.IDTypeResident, IDNumber: identityNumber(home.code, 0, citizenFirst+k), Region: home.code,
			Name: "张" + string([]rune("甲乙丙丁戊己")[k]),
		}}
		if k < payers {
			p.scheme, p.balance = "310", int64(5_000_00+rng.IntN(7_000_00))
		}
		c := &citizen{syntheticPerson: p, home: home}
		c.current.Store(&p.Person)
		w.citizens, home.table.rows, people = append(w.citizens, c), append(home.table.rows, c), append(people, p)
	}
	return people
}

func corePerson(p client.Person) adapters.Person {
	return adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}
}

// personTable translates current identities into those under which the simulated core system has the accounts.
type personTable struct {
	rows  []*citizen
	calls sync.Map // the translation by reference, because a retry gets the first response

	rejectedCaptures sync.Map               // by hold
	rejectedRefunds  sync.Map               // by reference
	rejectsRefundsOf atomic.Pointer[string] // a hold, or nil

	isLenient atomic.Bool // It accepts former identities, and no row is missing or failing.
}

// translate returns a person whom the core system rejects if the table does not have the number or the name.
func (t *personTable) translate(p adapters.Person) adapters.Person {
	for _, c := range t.rows {
		now, account := c.identity(), corePerson(c.Person)
		wasNumber := func(e admin.LifeEvent) bool { return e.IDNumber == p.Number }
		switch {
		case t.isLenient.Load() && (p.Number == now.IDNumber || slices.ContainsFunc(c.changes, wasNumber)):
		case p.Number != now.IDNumber && p.Number != account.Number:
			continue
		case p.Number != now.IDNumber || c.isMissing.Load():
			account.Number = identityNumber(c.Region, 9, 0)
		case p.Name != now.Name:
			account.Name = "无名"
		}
		return account
	}
	return p
}

func (t *personTable) translateCall(ref string, p adapters.Person) adapters.Person {
	first, _ := t.calls.LoadOrStore(ref, t.translate(p))
	p, _ = first.(adapters.Person)
	return p
}

// isFailing reports whether a hold is on an account whose money cannot move.
func (t *personTable) isFailing(hold string) bool {
	owner, _ := t.calls.Load(hold)
	for _, c := range t.rows {
		if c.isFailing.Load() && owner == corePerson(c.Person) && !t.isLenient.Load() {
			return true
		}
	}
	return false
}

// isUnknown reports whether the table rejects the identity that the gateway has for an account's owner.
func (t *personTable) isUnknown(owner adapters.Person) bool {
	return slices.ContainsFunc(t.rows, func(c *citizen) bool {
		return corePerson(c.Person) == owner && (c.isMissing.Load() || c.isChanging)
	})
}

func (c *coreLink) table() *personTable { return &c.run.m.region.table }

func (c *coreLink) PremiumPaid(ctx context.Context, p adapters.Person, purpose string, year int) (bool, error) {
	if c.isDown() {
		return false, adapters.ErrUnavailable
	}
	return c.run.m.region.core.PremiumPaid(ctx, c.table().translate(p), purpose, year)
}

func (c *coreLink) PayPremium(
	ctx context.Context, call adapters.Call, p adapters.Person, purpose string, year int, amount int64,
) error {
	if c.isDown() {
		return adapters.ErrUnavailable
	}
	return c.run.m.region.core.PayPremium(ctx, call, c.table().translateCall(call.Ref, p), purpose, year, amount)
}
