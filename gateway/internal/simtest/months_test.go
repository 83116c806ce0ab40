package simtest_test

// This file lets four regions work for months. Their clock jumps from one working day to the next, and the leaders' own
// loops close days, clear months and raise alarms.

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/telemetry"
	"gongji/testnet/check"
)

const (
	greetingTime                   = 2 * time.Minute // after which regions have found each other again
	guangzhou    federation.Region = "440100"
	xiamen       federation.Region = "350200"

	simulatedMonths = 5                // from October, so that the premium season and the year end in between
	leadersWait     = 11 * time.Minute // the leaders' loops run every ten minutes

	// monthsPaymentAge lets payments leave the state during a run, soon after their month is cleared.
	monthsPaymentAge = 45 * 24 * time.Hour
)

// months is one run of the drill. One goroutine plays platforms, operators and the dishonest member in turn.
type months struct {
	*regiontest.Federation

	t       *testing.T
	rng     *rand.Rand
	events  *eventLog
	outside *outsideCheck
	ahead   atomic.Int64 // of the bubble's time
	codes   []federation.Region
	cores   map[federation.Region]*adaptertest.SimCore
	seen    map[string]int // how often each thing has happened

	patients      []regiontest.Person
	wallets       map[string]bool   // by grant: it has a virtual limit
	beneficiaries map[string]string // name by grant
	paid          []client.Payment
	requests      int

	liar        federation.Region
	hoardsLines bool // it also organizes line rounds
	hoarded     []*ledger.Round
	postponed   map[federation.Region]string // by peer: the capture that it never wants to pay
}

// playMonths checks the money from outside after every working day of five months.
func playMonths(t *testing.T, p plan) *eventLog {
	t.Helper()
	m := newMonths(t, p.seed, regiontest.Beijing, regiontest.Shanghai, regiontest.Fuzhou, guangzhou)
	m.liar = m.codes[p.seed%uint64(len(m.codes))]
	m.start(p.seed, configureRounds(t, p.seed))
	if m.play(); len(m.events.listFailures()) == 0 {
		m.checkCoverage(p)
	}
	t.Log(m.seen)
	return m.events
}

func (m *months) now() time.Time { return time.Now().Add(time.Duration(m.ahead.Load())) }

func (m *months) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// note counts an event of a kind, and adds it to the story.
func (m *months) note(kind, about, format string, args ...any) {
	m.seen[kind]++
	m.events.addEvent(m.now().In(date.Beijing()).Format("01-02 15:04"), about, kind+": "+format, args...)
}

func pickOne[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

func newMonths(t *testing.T, seed uint64, codes ...federation.Region) *months {
	t.Helper()
	m := &months{
		t: t, rng: rand.New(rand.NewPCG(seed, 0x6d6f6e7468)), events: newEventLog(), seen: map[string]int{}, codes: codes,
		cores:   map[federation.Region]*adaptertest.SimCore{},
		wallets: map[string]bool{}, beneficiaries: map[string]string{}, postponed: map[federation.Region]string{},
	}
	m.ahead.Store(int64(time.Until(time.Date(2000, time.October, 15, 9, 0, 0, 0, date.Beijing()))))
	return m
}

// configureRounds returns a federation without a clearing center.
func configureRounds(t *testing.T, seed uint64) regiontest.Config {
	t.Helper()
	config := regiontest.Config{ListsPairs: true}
	if seed%2 == 0 {
		config.Archives, config.ArchiveMessages, config.PaymentAge = t.TempDir(), 200, monthsPaymentAge
	}
	return config
}

// start completes a configuration, and starts the regions and their core systems.
func (m *months) start(seed uint64, config regiontest.Config) {
	m.hoardsLines = seed%2 == 1
	t := m.t
	config.Codes, config.Clock, config.Timing = m.codes, m.now, exchange.DefaultTiming()
	config.Cores = map[federation.Region]adapters.Core{}
	config.Like = map[federation.Region]federation.Region{guangzhou: regiontest.Beijing, xiamen: regiontest.Beijing}
	for _, code := range []federation.Region{regiontest.Shanghai, regiontest.Fuzhou} {
		m.cores[code] = adaptertest.NewCoreWith(adaptertest.SimOptions{
			Seed: seed, Clock: m.now,
			Claims: adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: true},
		})
		config.Cores[code] = m.cores[code]
	}
	var err error
	m.Federation, err = regiontest.New(config)
	m.must(err)
	m.outside, err = newOutsideCheck(t.TempDir(), auditSource(m.readAudit), m.now, m.events)
	m.must(err)
	t.Cleanup(m.outside.journal.Close)
	m.Start(t)
	for _, code := range m.codes {
		m.outside.addRegion(check.Region{Code: string(code), Dishonest: code == m.liar}, m.cores[code])
	}
}

// runLeaders starts the leaders' loops as a change of leader does, and gives each loop the time for one run. They start
// one after the other, so that days are closed once, and before they are cleared.
func (m *months) runLeaders() {
	ctx, cancel := context.WithTimeout(m.t.Context(), leadersWait)
	defer cancel()
	var loops sync.WaitGroup
	defer loops.Wait()
	for _, i := range m.rng.Perm(len(m.codes)) {
		x := m.Regions[m.codes[i]].Exchange
		overdue := telemetry.NewMetricSet(prometheus.NewRegistry()).GaugeVec("overdue", "Days.", "peer")
		loops.Go(func() { m.outside.expectNoError(x.Reconciler().Run(ctx, overdue)) })
		time.Sleep(5 * time.Second)
	}
	for _, code := range m.codes {
		loops.Go(func() { m.outside.expectNoError(m.Regions[code].Exchange.Clearer().Run(ctx)) })
	}
}

func (m *months) readAudit(ctx context.Context, region string, visit func(client.AuditLine) error) error {
	r := m.Regions[federation.Region(region)]
	export, err := admin.PrepareExport(ctx, r.Exchange.Clearer())
	if err != nil {
		return err
	}
	return r.Log.Read(ctx, func(state consensus.Reader) error { return export.WriteAll(state, visit) })
}

// workday is a time at which the federation is used, and what happens then besides payments.
type workday struct {
	at     time.Time
	events []func()
}

// planWorkdays draws the working days. Each month has its first day, before any region's turn to clear; the day on
// which the month before is overdue; a day in between; and the last seconds of its last day.
func (m *months) planWorkdays() []workday {
	var days []workday
	for i := range time.Month(simulatedMonths) {
		on := func(day, hour int) time.Time {
			return time.Date(2000, time.October+i, day, hour, 0, 0, 0, date.Beijing())
		}
		days = append(days,
			workday{at: on(16+m.rng.IntN(12), 10)},
			workday{at: on(1, 0).AddDate(0, 1, 0).Add(-time.Duration(1+m.rng.IntN(8)) * time.Second)},
			workday{at: on(1, 11).AddDate(0, 1, 0), events: []func(){m.hoardRounds}},
			workday{at: on(2+m.rng.IntN(8), 15).AddDate(0, 1, 0), events: []func(){m.rejectRounds}},
			workday{at: on(check.ClearedByDay, 9).AddDate(0, 1, 0)},
		)
	}
	for _, event := range []func(){m.replaceKey, m.replaceKey, m.replaceKey, m.closePair, m.removePair} {
		d := &days[3+m.rng.IntN(len(days)-8)]
		d.events = append(d.events, event)
	}
	return days
}

func (m *months) play() {
	m.makeFamilies()
	for _, day := range m.planWorkdays() {
		m.ahead.Add(int64(day.at.Add(-leadersWait).Sub(m.now())))
		m.postponeDebts()
		m.runLeaders()
		m.checkPremiums()
		if m.outside.checkFrom(check.Balances); len(m.events.listFailures()) > 0 {
			return
		}
		for _, event := range day.events {
			event()
		}
		m.playPlatforms()
		m.playLiar()
		time.Sleep(30 * time.Second) // calls to the core systems are repeated until they succeed
	}
}

// checkCoverage fails a run in which too little has happened for the invariants to mean much.
func (m *months) checkCoverage(p plan) {
	for _, code := range slices.DeleteFunc(slices.Clone(m.codes), func(c federation.Region) bool { return c == m.liar }) {
		m.must(m.readAudit(m.t.Context(), string(code), func(l client.AuditLine) error {
			switch {
			case l.Round != nil && l.Round.Payable:
				m.seen["payable round"]++
			case l.Alarm != nil:
				m.seen["alarm "+l.Alarm.What]++
			case l.Payment != nil && l.Payment.Captured > 0 && strings.HasSuffix(l.Payment.Platform, "/premium"):
				m.seen["premium by mandate"]++
			}
			return nil
		}))
	}
	kinds := []string{
		"captured", "wallet", "refund", "premium by mandate", "payable round", "re-dated", "lie", "dropped round",
		"replayed round",
	}
	if m.Regions[m.liar].Nodes[0].Payments != nil {
		kinds = append(kinds, "refund from an archive")
	}
	for _, kind := range kinds {
		if m.seen[kind] == 0 {
			m.outside.expectNoError(p.reportGap("the run has no " + kind))
		}
	}
}

// rejectRounds plays the operators of all regions. In most months they reject the rounds that must not be paid.
func (m *months) rejectRounds() {
	if m.rng.IntN(3) == 0 {
		return
	}
	for _, code := range m.codes {
		c := m.Regions[code].Exchange.Clearer()
		statement, err := c.MakeStatement(m.t.Context(), c.FindLastMonth(), false)
		m.must(err)
		for _, r := range statement.DoNotPay {
			verdict, failed := c.PlanVerdict(m.t.Context(), r.ID, ledger.RoundRejected)
			if errors.Is(failed, clearing.ErrUnconfirmed) {
				continue
			}
			m.must(failed)
			verdict.Operator = "operator"
			_, failed = m.Regions[code].Put(m.t.Context(), verdict)
			m.must(failed)
			m.note("rejected round", r.ID, "%s at %s, which was %s", r.ID, code, r.Why)
		}
	}
}

// replaceKey gives a region a new signing key. The old one expires, or is revoked as if it had been stolen.
func (m *months) replaceKey() {
	member := &m.Data.Members[m.rng.IntN(len(m.Data.Members))]
	ring, now, stolen := m.Regions[member.Code].Ring, m.now().UTC().Truncate(time.Second), m.rng.IntN(3) == 0
	id, err := ring.Generate(crypto.UseSign)
	m.must(err)
	public, err := ring.Public(id)
	m.must(err)
	for i := range member.Keys {
		if old := &member.Keys[i]; old.Use == federation.UseSign && !old.Revoked && old.NotAfter.After(now) {
			if old.Revoked = stolen; !stolen {
				old.NotAfter = now.Add(time.Hour)
			}
		}
	}
	member.Keys = append(member.Keys, federation.Key{
		ID: id, Use: federation.UseSign, Public: public, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(1, 0, 0),
	})
	m.publishDirectory("new key", "%s, old one revoked: %t", member.Code, stolen)
}

func (m *months) closePair() {
	pair := &m.Data.Pairs[m.rng.IntN(len(m.Data.Pairs))]
	pair.Until = (date.Of(m.now()) - 1).String()
	m.publishDirectory("closed pair", "%s and %s", pair.A, pair.B)
}

func (m *months) removePair() {
	i := m.rng.IntN(len(m.Data.Pairs))
	pair := m.Data.Pairs[i]
	m.Data.Pairs = slices.Delete(m.Data.Pairs, i, i+1)
	m.publishDirectory("removed pair", "%s and %s", pair.A, pair.B)
}

func (m *months) publishDirectory(kind, format string, args ...any) {
	m.note(kind, "", format, args...)
	m.must(m.UpdateDirectory(m.t.Context()))
	time.Sleep(2 * time.Second)
}
