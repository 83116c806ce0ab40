package main

// This file has the region's tables, and the core system in memory that replaces them while the state is built.

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"gongji/adapters"
	"gongji/gateway/testdata/region/family"
)

const (
	employee = 310
	resident = 390
	insured  = 1
)

// postgresSettings has the region's statements, which are the same for both sides. The year comes from the clock, so
// that New Year needs no update of every row.
var postgresSettings = map[string]string{
	"connection_file": "../../cores/connection",
	"account": `SELECT psn_no AS account, psn_name AS name, insutype AS scheme, stas AS status,
		(balc * 100)::bigint AS balance, (year_balc * 100)::bigint AS opening,
		extract(year FROM clock_timestamp() + interval '8 hours')::int AS year FROM insured WHERE certno = $1`,
	"take": `UPDATE insured SET balc = balc - $2::bigint / 100.0 WHERE psn_no = $1 AND balc >= $2::bigint / 100.0
		RETURNING (balc * 100)::bigint AS balance, psn_name AS owner_name`,
	"give": `UPDATE insured SET balc = balc + $2::bigint / 100.0 WHERE psn_no = $1
		RETURNING (balc * 100)::bigint AS balance, psn_name AS owner_name, stas AS status`,
	"premium_paid": "SELECT 1 FROM premium WHERE psn_no = $1 AND insu_year = $2 AND purpose = $3",
	"pay_premium":  "INSERT INTO premium VALUES ($1, $2, $3, $4::bigint / 100.0, $5)",
}

// memoryCore accepts every hold, and remembers the movements. It has only the calls that the build needs.
type memoryCore struct {
	adapters.Core

	now       func() time.Time
	mu        sync.Mutex
	holds     map[string]*hold
	movements []movement
}

type hold struct {
	adapters.Hold

	ref, payer string
}

type movement struct {
	*hold

	kind        string
	at          time.Time
	held, spent int64 // the changes of the account
}

func (*memoryCore) Capabilities() adapters.Capabilities {
	return adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: true}
}

func (*memoryCore) PremiumPaid(context.Context, adapters.Person, string, int) (bool, error) {
	return false, nil
}

func (*memoryCore) PayPremium(context.Context, adapters.Call, adapters.Person, string, int, int64) error {
	return adapters.ErrUnavailable
}

// Entries is called only for past days, which are empty.
func (*memoryCore) Entries(context.Context, time.Time, string) ([]adapters.Movement, string, error) {
	return nil, "", nil
}

func (c *memoryCore) Person(_ context.Context, p adapters.Person) (adapters.Account, error) {
	if p.Name != family.Grant(0).Payer().Name {
		return adapters.Account{Scheme: resident, Status: insured}, nil
	}
	return adapters.Account{
		Scheme: employee, Status: insured, Balance: family.Balance, Opening: family.Balance,
		Year: adapters.BusinessYear(c.now()),
	}, nil
}

func (c *memoryCore) Hold(_ context.Context, call adapters.Call, p adapters.Person, amount, _ int64) (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds[call.Ref] == nil {
		h := &hold{adapters.Hold{State: adapters.HoldOpen, Held: amount}, strings.Clone(call.Ref), p.Number}
		c.holds[h.ref], c.movements = h, append(c.movements, movement{h, "hold", c.now(), amount, 0})
	}
	return amount, nil
}

func (c *memoryCore) Capture(_ context.Context, _ adapters.Call, ref string, amount int64) error {
	return c.endHold(ref, "capture", adapters.HoldCaptured, amount)
}

func (c *memoryCore) Release(_ context.Context, _ adapters.Call, ref string) error {
	return c.endHold(ref, "release", adapters.HoldReleased, 0)
}

func (c *memoryCore) endHold(ref, kind string, state adapters.HoldState, captured int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h := c.holds[ref]; h != nil && h.State == adapters.HoldOpen {
		h.State, h.Captured = state, captured
		c.movements = append(c.movements, movement{h, kind, c.now(), -h.Held, captured})
	}
	return nil
}

func (c *memoryCore) Status(_ context.Context, ref string) (adapters.Hold, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h := c.holds[ref]; h != nil {
		return h.Hold, nil
	}
	return adapters.Hold{}, nil
}

// fillDatabase writes the region's people, and the rows that the PostgreSQL adapter would have written.
func (c *memoryCore) fillDatabase(connection string, grants int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	byPayer := map[string][]movement{}
	for _, m := range c.movements {
		byPayer[m.payer] = append(byPayer[m.payer], m)
	}
	var people, accounts, holds, movements strings.Builder
	for g := range family.Grant(grants) {
		if p := g.Beneficiary(); !g.IsCrossRegion() {
			fmt.Fprintf(&people, "%d,%s,%s,%d,%d,0,0\n", grants+int(g), p.IDNumber, p.Name, resident, insured)
		}
		if g%2 != 0 {
			continue
		}
		p, account, balance, held := g.Payer(), g.Account(), int64(family.Balance), int64(0)
		for i, m := range byPayer[p.IDNumber] {
			at := m.at.Format(time.RFC3339Nano)
			balance, held = balance-m.spent, held+m.held
			fmt.Fprintf(&movements, "%d,%d,%s,%s,%s,%d,%d,%d\n", account, i+1, at, m.kind, m.ref, m.Held, balance, held)
			if m.held > 0 {
				fmt.Fprintf(&holds, "%s,%d,%d,%d,%d,t,%d,%s\n", m.ref, account, m.Held, m.State, m.Held, m.Captured, at)
			}
		}
		if n := len(byPayer[p.IDNumber]); n > 0 {
			fmt.Fprintf(&accounts, "%d,%d,%d,%d,%d,%d,%d\n", account, held, held, balance, n, family.NewYear().Year()-1,
				family.Balance)
		}
		fmt.Fprintf(&people, "%d,%s,%s,%d,%d,%de-2,%de-2\n", account, p.IDNumber, p.Name, employee, insured, balance-held,
			family.Balance)
	}
	ctx := context.Background()
	db := must(pgx.Connect(ctx, connection))
	for table, rows := range map[string]*strings.Builder{
		"insured": &people,
		"gongji.account (account, held, taken, balance, movements, year, opening)": &accounts,
		"gongji.hold (ref, account, asked, state, held, taken, captured, placed)":  &holds,
		"gongji.movement (account, seq, at, kind, ref, amount, balance, held)":     &movements,
	} {
		must(db.PgConn().CopyFrom(ctx, strings.NewReader(rows.String()), "COPY "+table+" FROM STDIN CSV"))
	}
	must(db.Exec(ctx, "ALTER TABLE insured ADD PRIMARY KEY (psn_no), ADD UNIQUE (certno)"))
	must(db.Exec(ctx, "VACUUM ANALYZE insured, gongji.account, gongji.hold, gongji.movement"))
	check(db.Close(ctx))
}
