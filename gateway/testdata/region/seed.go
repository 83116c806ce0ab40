package main

// This file builds the state. It proposes the commands of an import directly, without the import's look-ups and pacing.

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/consensus/raftlog"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/service"
	"gongji/gateway/node"
	"gongji/gateway/testdata/region/family"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

const (
	partRows  = 250
	importers = 6
	cashiers  = 96
	stepMax   = 5 * time.Minute // for one part, payment or wait
)

// seeder fills the large region, and the region of the relatives who live elsewhere.
type seeder struct {
	home, away *service.Service
	today      date.Date
}

func (f *folder) seed(grants int) {
	core := &memoryCore{now: f.now, holds: map[string]*hold{}}
	stops := []func(){f.startBroker()}
	var nodes []*node.Node
	for i, outside := range []adapters.Core{core, nil, nil} {
		c := f.loadConfig(topology.Regions()[i].Code)
		c.Backup.Target, c.Tuning.TrailingEntries = "", 64
		if outside != nil { // Memory saves most reads and compactions.
			c.Tuning.ResidentMiB, c.Tuning.CacheBytes, c.Tuning.MemtableBytes = 64+grants/500, 64<<20+grants<<9, 128<<20
		}
		n := f.newNode(c, outside)
		// Nearly every key that an import reads is new, so the filter of missing keys covers all prefixes.
		findField[raftlog.Config](n.Log(), "cfg").NewKeys = []string{""}
		nodes, stops = append(nodes, n), append(stops, background(n.Run))
	}
	catchUp(nodes) // Today's daily check ends while there is nothing to check.
	s := seeder{home: findService(nodes[0]), away: findService(nodes[1]), today: date.Of(f.now())}
	ctx, cancel := context.WithTimeout(context.Background(), stepMax)
	defer cancel()
	propose(ctx, s.home, &ledger.ApproveImport{ID: digest("file"), Parts: make([]ledger.ImportPart, 1)})
	repeat("grants", importers, grants, partRows, s.importPart)
	catchUp(nodes)
	api := must(client.New(client.Options{Nodes: []string{f.loadConfig(family.Away).Peers[0].API}}))
	repeat("payments", cashiers, grants/family.GrantsPerPayment, 1, func(ctx context.Context, n int) {
		s.pay(ctx, api, family.Grant(n*family.GrantsPerPayment+6+n%4)) // These grants have no wallet.
	})
	catchUp(nodes)
	say("Filling the database.")
	core.fillDatabase(string(must(os.ReadFile(f.CoreConnection()))), grants)
	for _, n := range nodes {
		check(n.Log().Snapshot())
	}
	for _, stop := range slices.Backward(stops) {
		stop()
	}
}

// findField returns a private field, so that the gateway needs no entry point that bypasses its checks.
func findField[T any](owner any, name string) *T {
	field := reflect.ValueOf(owner).Elem().FieldByName(name)
	found, ok := reflect.TypeAssert[*T](reflect.NewAt(field.Type(), field.Addr().UnsafePointer()))
	if !ok {
		check(fmt.Errorf("the field %s has the type %s", name, field.Type()))
	}
	return found
}

func findService(n *node.Node) *service.Service { return *findField[*service.Service](n, "service") }

// catchUp waits until the nodes lead and have no work left.
func catchUp(nodes []*node.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), stepMax)
	defer cancel()
	for _, n := range nodes {
		select {
		case <-n.Ready():
		case <-ctx.Done():
			check(fmt.Errorf("a node did not start: %w", ctx.Err()))
		}
		for leads, err := n.CatchUp(ctx); !leads || err != nil; leads, err = n.CatchUp(ctx) {
			if leader.Pause(ctx, 100*time.Millisecond); ctx.Err() != nil {
				check(fmt.Errorf("a node did not finish its work: %w", err))
			}
		}
	}
}

// repeat calls work for every multiple of step below total, and prints its progress.
func repeat(what string, workers, total, step int, work func(ctx context.Context, n int)) {
	var all sync.WaitGroup
	var next atomic.Int64
	began := time.Now()
	for range workers {
		all.Go(func() {
			for end := int(next.Add(int64(step))); end <= total; end = int(next.Add(int64(step))) {
				ctx, cancel := context.WithTimeout(context.Background(), stepMax)
				work(ctx, end-step)
				cancel()
				if end%25_000 == 0 || end == total {
					say("%d of %d %s after %.0f s.", end, total, what, time.Since(began).Seconds())
				}
			}
		})
	}
	all.Wait()
}

func digest(values ...any) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, values...)))
}

func propose(ctx context.Context, s *service.Service, c state.Command) {
	out, err := leader.Propose(ctx, s.Log, c)
	for ; err != nil && ctx.Err() == nil; out, err = leader.Propose(ctx, s.Log, c) {
		say("The log did not accept a command; retrying: %v", err)
		leader.Pause(ctx, time.Second)
	}
	if check(err); out.Code != "" {
		check(fmt.Errorf("%T was rejected: %s", c, out.Code))
	}
	for _, p := range out.Parts {
		if p.Refused != "" {
			check(fmt.Errorf("a row of %T was rejected: %s %v", c, p.Refused, p.Why))
		}
	}
}

func identify(p topology.Person) person.Person {
	return must(person.Parse(client.IDTypeResident, p.IDNumber, p.Name, p.Region))
}

func seal(s *service.Service, p topology.Person) ledger.Person {
	return must(s.Vault.Person(identify(p), s.Vault.NewPersonNumber()))
}

func (s seeder) importPart(ctx context.Context, first int) {
	part, relatives := &ledger.ImportGrants{ImportID: digest("file")}, &ledger.OpenAccounts{}
	var payer ledger.Person
	for g := family.Grant(first); len(part.Rows) < partRows; g++ {
		if g%2 == 0 {
			payer = seal(s.home, g.Payer())
		}
		part.Rows = append(part.Rows, s.makeRow(g, payer))
		if g.IsCrossRegion() {
			relatives.Accounts = append(relatives.Accounts, ledger.NewAccount{
				Person: seal(s.away, g.Beneficiary()),
				Facts:  ledger.Facts{Known: true, Scheme: resident, Status: insured, Year: s.today.Year()},
			})
		}
	}
	propose(ctx, s.away, relatives)
	propose(ctx, s.home, part)
	for i := range part.Rows {
		if family.Grant(first+i).HasWallet() && !must(s.home.AwaitImportedWallet(ctx, part.Rows[i].Grant.GrantID)) {
			check(fmt.Errorf("the wallet of grant %d was not held", first+i))
		}
	}
}

// makeRow does the work of Service.PrepareImport.
func (s seeder) makeRow(g family.Grant, payer ledger.Person) ledger.ImportRow {
	vault, key := s.home.Vault, ledger.Request{Platform: ledger.ImportPlatform, ID: fmt.Sprintf("import-%032x", int(g))}
	id, beneficiary := s.home.Ledger.TagGrantID(vault.ID("g-"+family.Home), key), seal(s.home, g.Beneficiary())
	row := ledger.ImportRow{
		Status: "active", AsOf: s.today, Values: digest(g, "values"), Consent: digest(g, "consent"),
		Origin: ledger.GrantOrigin{ConsentReference: fmt.Sprint("A", g)},
		Grant: ledger.MakeGrant{
			Request: key, GrantID: fmt.Sprintf("%s%.4x", id, s.home.Exchange.Sealer.Hash([]byte(id+"\x00"))),
			Payer: payer, Beneficiary: beneficiary, Persons: vault.Bundle(identify(g.Beneficiary()), beneficiary.Sealed),
			Standing: policy.Standing{Known: true, Scheme: resident, Status: insured},
			PayerFacts: &ledger.Facts{
				Known: true, Scheme: employee, Status: insured, Balance: family.Balance, Opening: family.Balance,
				Year: s.today.Year(),
			},
			Terms: grant.Terms{
				Relation: "sibling", Channel: "portal", Funding: grant.FundingBalance, ValidFrom: s.today.AddDays(-300),
				Consent: grant.Consent{Version: grant.ImportedConsent},
			},
		},
	}
	if g.HasWallet() {
		row.Grant.Terms.Funding, row.Grant.Terms.Limit = grant.FundingVirtualLimit, family.Wallet
	}
	if g.Ends() {
		row.Grant.Terms.ValidUntil = s.today
	}
	if g.HasMandate() {
		tag := ledger.TagPart(vault.Hash, 20, key.ID, string(policy.PurposeResidentPremium))
		row.Mandates = []ledger.Mandate{{ID: "m-" + family.Home + "-" + tag, Purpose: policy.PurposeResidentPremium}}
	}
	return row
}

// pay makes a payment for a visit in the other region, so that both regions have it in their business day.
func (s seeder) pay(ctx context.Context, api *client.Client, g family.Grant) {
	pair := topology.Pair{Beneficiary: g.Beneficiary(), Visit: family.Away}
	for p := (client.Payment{}); p.Status != client.PaymentCaptured; { // A busy machine can cause a decline.
		request := load.PaymentRequest(pair, client.NewRequestID(), s.today.String(), topology.Yuan(family.Bill))
		request.Confirm = "auto"
		p = must(api.CreatePayment(ctx, request))
		for p.Status != client.PaymentCaptured && p.Status != client.PaymentDeclined {
			leader.Pause(ctx, time.Second)
			p = must(api.Payment(ctx, p.PaymentID))
		}
		if p.Status == client.PaymentDeclined {
			say("A payment was declined; retrying: %v", p.Declines)
			leader.Pause(ctx, 10*time.Second)
		}
	}
}
