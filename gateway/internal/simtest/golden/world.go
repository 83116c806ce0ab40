package golden

// This file starts the federation of a situation, and moves its clock.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	amounts "gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// openingTime is the time at which a situation begins, in Beijing, unless it sets another one.
const openingTime = "2026-11-20T10:00:00"

// situationPerson is a person of a situation, with the name that the situation uses.
type situationPerson struct {
	regiontest.Person

	alias string
}

// world is the federation of one situation.
type world struct {
	t          *testing.T
	clockAhead atomic.Int64 // how far the federation's clock is ahead of the synctest bubble's, in nanoseconds

	config      regiontest.Config
	ruleChanges []func(federation.Region, *policy.Rules) // changes of the rules before the world begins
	pairChanges []func(*federation.DirectoryData)
	cores       map[federation.Region]*adaptertest.SimCore
	fed         *regiontest.Federation // nil before the first command that needs it
	servers     map[federation.Region]*api.Server
	people      map[string]*situationPerson
	aliases     []string // of people
	names       *names
	counter     int        // of requests, visits and bills
	last        apiRequest // the last write, for the command "again"
	version     uint64
}

// Play plays all commands of a situation and stores the answers in them. It must be called inside a bubble of
// testing/synctest. A command that cannot be understood ends the situation with ErrScript.
func Play(t *testing.T, s *Situation) error {
	w := &world{
		t: t, cores: map[federation.Region]*adaptertest.SimCore{}, servers: map[federation.Region]*api.Server{},
		people: map[string]*situationPerson{}, names: newNames(), version: 1,
	}
	if err := w.setClock(openingTime); err != nil {
		return err
	}
	for _, c := range s.Commands {
		<-time.After(time.Millisecond) // no two commands have the same time
		lines, err := w.playCommand(c.Text)
		if err != nil {
			return fmt.Errorf("line %d: > %s: %w", c.Line, c.Text, err)
		}
		c.Got, c.Done = lines, true
	}
	return w.checkLogs()
}

// now is the federation's time.
func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.clockAhead.Load())) }

// beijingZone is the time zone of every time in a scenario.
func beijingZone() *time.Location { return time.FixedZone("", 8*60*60) }

const clockForm = "2006-01-02T15:04:05"

func (w *world) setClock(text string) error {
	at, err := time.ParseInLocation(clockForm, text, beijingZone())
	if err != nil {
		return fmt.Errorf("%w: %w", ErrScript, err)
	}
	return w.advanceClock(at)
}

// realWait is how much of a long wait passes in virtual time: what is due within it happens before the wait ends.
const realWait = 3 * time.Second

// advanceClock moves the clock to a time. For more than a minute the clocks are set forward, all but the last seconds:
// computing every timer of a day would be slow.
func (w *world) advanceClock(at time.Time) error {
	way := at.Sub(w.now())
	if way < 0 && w.fed != nil {
		return fmt.Errorf("%w: the clock does not go back", ErrScript)
	}
	if w.fed == nil {
		w.clockAhead.Add(int64(way))
		return nil
	}
	const lived = time.Minute
	if way > lived {
		w.clockAhead.Add(int64(way - realWait))
		way = realWait
	}
	synctest.Wait()
	<-time.After(way)
	synctest.Wait()
	return nil
}

// findRegion finds a region, and starts the federation if it does not run.
func (w *world) findRegion(code string) (*regiontest.Region, error) {
	if err := w.startFederation(); err != nil {
		return nil, err
	}
	r := w.fed.Regions[federation.Region(code)]
	if r == nil {
		return nil, fmt.Errorf("%w: no region %q", ErrScript, code)
	}
	return r, nil
}

// startFederation makes and starts the federation.
func (w *world) startFederation() error {
	if w.fed != nil {
		return nil
	}
	w.clockAhead.Add(-int64(joinWait)) // the situation begins when all leaders have joined their peers
	w.config.Clock = w.now
	w.config.Cores = map[federation.Region]adapters.Core{}
	for code, core := range w.cores {
		w.config.Cores[code] = core
	}
	w.config.Rules = func(code federation.Region, r *policy.Rules) {
		r.Premiums[0].InsuredYear = w.now().Year() + 1
		for _, change := range w.ruleChanges {
			change(code, r)
		}
	}
	w.config.Directory = func(d *federation.DirectoryData) {
		for _, change := range w.pairChanges {
			change(d)
		}
	}
	fed, err := regiontest.New(w.config)
	if err != nil {
		return err
	}
	fed.Start(w.t)
	for _, code := range slices.Sorted(maps.Keys(fed.Regions)) {
		r := fed.Regions[code]
		face, err := api.New(api.Deps{
			Region: string(code), Service: r.Service.Service, Log: r.Log, Hasher: emm.New(), UnsignedAllowed: true, Clock: w.now,
			Logger: r.Logger(), Metrics: r.Registry, Gatherer: r.Registry,
		})
		if err != nil {
			return err
		}
		w.servers[code] = face
	}
	w.fed = fed
	synctest.Wait()
	<-time.After(joinWait)
	synctest.Wait()
	return nil
}

// joinWait is how long the leaders need to join their peers.
const joinWait = 1200 * time.Millisecond

// errNode: a node logged an error, or somebody's identity.
var errNode = errors.New("golden: a node's log")

// busCutMessage is the one error that a node logs rightly, when a situation has cut its bus.
const busCutMessage = "failed to publish to Kafka"

// checkLogs checks the nodes' logs: no errors, and no identity number or name.
func (w *world) checkLogs() error {
	if w.fed == nil {
		return nil
	}
	for _, code := range slices.Sorted(maps.Keys(w.fed.Regions)) {
		text := w.fed.Regions[code].Output.String()
		for line := range strings.SplitSeq(text, "\n") {
			if strings.Contains(line, `"level":"ERROR"`) && !strings.Contains(line, busCutMessage) {
				return fmt.Errorf("%w: %s: %s", errNode, code, line)
			}
		}
		for _, p := range w.people {
			if strings.Contains(text, p.IDNumber) || strings.Contains(text, p.Name) {
				return fmt.Errorf("%w: %s names %s", errNode, code, p.alias)
			}
		}
	}
	return nil
}

// findPerson finds a person by the name that the situation gave.
func (w *world) findPerson(called string) (*situationPerson, error) {
	p := w.people[called]
	if p == nil {
		return nil, fmt.Errorf("%w: nobody is called %q", ErrScript, called)
	}
	return p, nil
}

// openAccount opens a person's account at the home region, or changes it.
func (w *world) openAccount(ctx context.Context, p *situationPerson) error {
	r, err := w.findRegion(p.Region)
	if err != nil {
		return err
	}
	if core := w.cores[r.Code]; core != nil {
		core.AddPerson(adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}, adapters.Account{
			Scheme: p.Facts.Scheme, Status: p.Facts.Status, Balance: int64(p.Facts.Balance),
			Year: date.YearOf(w.now()), Opening: int64(p.Facts.Opening),
		})
		return nil
	}
	return r.OpenAccounts(ctx, p.Person)
}

// accountState is a person's account as the book or core system has it.
type accountState struct {
	known                 bool
	balance, held, opened string // yuan; opened is the opening balance of the year
	scheme, status        int
}

func accountStateOf(a adapters.Account, known bool) accountState {
	yuan := func(fen int64) string { return amounts.Amount(fen).String() }
	return accountState{known, yuan(a.Balance), yuan(a.Held), yuan(a.Opening), a.Scheme, a.Status}
}

// readAccount reads a person's account from the region's book or core system.
func (w *world) readAccount(p *situationPerson) (accountState, error) {
	r, err := w.findRegion(p.Region)
	if err != nil {
		return accountState{}, err
	}
	if core := w.cores[r.Code]; core != nil {
		for _, a := range core.Accounts() {
			if a.Person.Number == p.IDNumber {
				return accountStateOf(a.Account, true), nil
			}
		}
		return accountState{}, nil
	}
	who, err := r.Vault.Tokens(p.Identity())
	if err != nil {
		return accountState{}, err
	}
	var m accountState
	err = r.ReadState(func(v ledger.View) error {
		found, failed := v.FindPerson(who)
		if failed != nil {
			return failed
		}
		f, known, failed := v.Account(found.No)
		m = accountStateOf(adapters.Account{
			Scheme: f.Scheme, Status: f.Status, Balance: int64(f.Balance), Held: int64(f.Held), Opening: int64(f.Opening),
		}, known)
		return failed
	})
	return m, err
}
