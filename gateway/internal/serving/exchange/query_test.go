package exchange_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
)

func checkPerson() *wirepb.Body {
	return &wirepb.Body{Kind: &wirepb.Body_CheckPerson{CheckPerson: &wirepb.CheckPerson{}}}
}

// query is one of Beijing's about Shanghai's beneficiary.
func (p *fakePeer) query() federation.Message {
	p.next++
	m := federation.Message{
		Class: federation.Query, Body: wire.Encode(checkPerson()), Persons: vault.EncodeClear(beneficiary().Identity()),
	}
	m.ID[0], m.ID[1], m.ID[2] = 1, byte(p.next), byte(p.next>>8)
	m.Salt[0], m.PersonsSalt[0] = 1, 1
	m.PersonsDigest = federation.PersonsDigest(p.Root.Hash, m.PersonsSalt, m.Persons)
	return m
}

func countClass(parcels []*federation.Opened, c federation.Class) int {
	n := 0
	for _, o := range parcels {
		for i := range o.Messages {
			if o.Messages[i].Class == c {
				n++
			}
		}
	}
	return n
}

func countAnswers(parcels []*federation.Opened) int { return countClass(parcels, federation.Answer) }

// TestQueryTimeout: without an answer a query is asked again each QueryAgain and given up after Query.
func TestQueryTimeout(t *testing.T) {
	timing := exchange.DefaultTiming()
	timing.Query = 2500 * time.Millisecond
	withFakePeer(t, regiontest.Config{Timing: timing}, func(t *testing.T, p *fakePeer) {
		began := time.Now()
		_, err := p.sh.Exchange.Ask(t.Context(), beijing, checkPerson(), beneficiary().Identity())
		if !errors.Is(err, exchange.ErrUnreachable) {
			t.Fatalf("got %v", err)
		}
		if d := time.Since(began); d != timing.Query {
			t.Errorf("given up after %s", d)
		}
		if got := countClass(p.sentParcels(), federation.Query); got != 3 {
			t.Errorf("asked %d times", got)
		}
		passTime(5 * time.Second)
		began = time.Now()
		_, err = p.sh.Exchange.Ask(t.Context(), beijing, checkPerson(), beneficiary().Identity())
		if !errors.Is(err, exchange.ErrUnreachable) || !time.Now().Equal(began) {
			t.Errorf("an unreachable region was waited for: %v after %s", err, time.Since(began))
		}
	})
}

// TestQueryEndsWithItsCaller: who does not wait any longer is told so at once.
func TestQueryEndsWithItsCaller(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		began := time.Now()
		_, err := p.sh.Exchange.Ask(ctx, beijing, checkPerson(), beneficiary().Identity())
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != 300*time.Millisecond {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

// withTwoRegions runs two real regions.
func withTwoRegions(t *testing.T, c regiontest.Config, act func(t *testing.T, f *regiontest.Federation)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c.Codes = []federation.Region{beijing, shanghai}
		f, err := regiontest.New(c)
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		passTime(joining)
		act(t, f)
	})
}

// TestQueryAskedAgain: an answer that the bus lost comes with the next asking.
func TestQueryAskedAgain(t *testing.T) {
	withTwoRegions(t, regiontest.Config{}, func(t *testing.T, f *regiontest.Federation) {
		bj, sh := f.Regions[beijing], f.Regions[shanghai]
		who := regiontest.NewEmployee(string(beijing), "李秀英", 7, 100)
		if err := bj.OpenAccounts(t.Context(), who); err != nil {
			t.Fatal(err)
		}
		passTime(2 * time.Second)
		f.Bus.Cut(inLane())
		go func() {
			<-time.After(1500 * time.Millisecond)
			f.Bus.Mend(inLane())
		}()
		got, err := sh.Exchange.Ask(t.Context(), beijing, checkPerson(), who.Identity())
		if err != nil {
			t.Fatal(err)
		}
		if a := got.Body.GetCheckPersonAnswer(); !a.GetKnown() || a.GetScheme() != adapters.SchemeEmployee {
			t.Errorf("answered %v", a)
		}
		stranger := regiontest.NewEmployee(string(beijing), "李秀芳", 8, 100)
		got, err = sh.Exchange.Ask(t.Context(), beijing, checkPerson(), stranger.Identity())
		if err != nil || got.Body.GetCheckPersonAnswer().GetKnown() {
			t.Errorf("a stranger: %v, %v", got.Body, err)
		}
		passTime(2 * time.Second)
	})
}

// TestQueryEndsWithLeadership: a leader that is replaced while it waits for an answer does not blame the peer.
func TestQueryEndsWithLeadership(t *testing.T) {
	withFakePeer(t, regiontest.Config{Nodes: 2}, func(t *testing.T, p *fakePeer) {
		p.sh.Group.SetLeader(0)
		p.waitForLeader()
		time.AfterFunc(time.Second, func() { p.sh.Group.SetLeader(1) })
		_, err := p.sh.Nodes[0].Exchange.Ask(t.Context(), beijing, checkPerson(), beneficiary().Identity())
		if !errors.Is(err, exchange.ErrNotLeading) {
			t.Errorf("got %v", err)
		}
	})
}

// TestNotLeading: a node that does not lead asks nobody and lets nobody wait.
func TestNotLeading(t *testing.T) {
	withFakePeer(t, regiontest.Config{Nodes: 2}, func(t *testing.T, p *fakePeer) {
		p.sh.Group.SetLeader(0)
		synctest.Wait()
		n := p.sh.Nodes[1]
		_, err := n.Exchange.Ask(t.Context(), beijing, checkPerson(), beneficiary().Identity())
		if !errors.Is(err, exchange.ErrNotLeading) {
			t.Errorf("Ask: %v", err)
		}
		err = n.Exchange.WaitForChange(t.Context(), "p-x", func() (bool, error) { return false, nil })
		if err == nil {
			t.Error("Wait on a follower waits")
		}
	})
}

// slowCore does not answer while it is shut.
type slowCore struct {
	adapters.Core

	mu   sync.Mutex
	shut chan struct{}
	most int
	now  int
}

func (c *slowCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	c.mu.Lock()
	c.now++
	c.most = max(c.most, c.now)
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		c.now--
		c.mu.Unlock()
	}()
	select {
	case <-c.shut:
	case <-ctx.Done():
		return adapters.Account{}, adapters.ErrUnknown
	}
	return c.Core.Person(ctx, p)
}

// TestQueriesAreBounded: what cannot be answered in time is dropped and counted, and asked again by who needs it.
func TestQueriesAreBounded(t *testing.T) {
	core := &slowCore{shut: make(chan struct{})}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core.shut = make(chan struct{})
		core.Core = adaptertest.NewCore(1, time.Now, adaptertest.Faults{})
		f, err := regiontest.New(regiontest.Config{
			Codes: []federation.Region{shanghai}, Absent: []federation.Region{beijing}, ListsPairs: true,
			Cores: map[federation.Region]adapters.Core{shanghai: core},
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		p := &fakePeer{Federation: f, t: t, sh: f.Regions[shanghai]}
		p.link.Epoch = 1
		p.waitForLeader()
		for range 4 {
			var batch []federation.Message
			for range 100 {
				batch = append(batch, p.query())
			}
			p.sendParcel(federation.Content{Messages: batch})
		}
		synctest.Wait()
		if core.most != 64 {
			t.Errorf("%d queries answered at the same time", core.most)
		}
		if got := p.metric("gongji_queries_dropped_total"); got != 336 {
			t.Errorf("%v dropped", got)
		}
		close(core.shut)
		passTime(time.Second)
		if got := countAnswers(p.sentParcels()); got != 64 {
			t.Errorf("%d answers", got)
		}
	})
}

// TestAskersAreBounded: queries without an answer are at most so many.
func TestAskersAreBounded(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		const askers = 8192
		var wg sync.WaitGroup
		for range askers {
			wg.Go(func() {
				_, err := p.sh.Exchange.Ask(t.Context(), beijing, checkPerson(), beneficiary().Identity())
				if !errors.Is(err, exchange.ErrUnreachable) {
					t.Errorf("got %v", err)
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		_, err := p.sh.Exchange.Ask(t.Context(), beijing, checkPerson(), beneficiary().Identity())
		if !errors.Is(err, exchange.ErrUnreachable) || !time.Now().Equal(began) {
			t.Errorf("one more: %v after %s", err, time.Since(began))
		}
		wg.Wait()
	})
}

// TestFullParcelOfLookUps: an honest peer under load asks more in one parcel than it has slots for. None is dropped,
// which would cost its payment a second.
func TestFullParcelOfLookUps(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		if err := p.sh.OpenAccounts(t.Context(), beneficiary()); err != nil {
			t.Fatal(err)
		}
		queries := make([]federation.Message, federation.ParcelMessagesMax/2)
		for i := range queries {
			queries[i] = p.personQuery(lookUp(), beneficiary().Identity())
		}
		p.sendParcel(federation.Content{Messages: queries})
		passTime(200 * time.Millisecond)
		if n := p.countAnswers(); n != len(queries) {
			t.Errorf("%d answers to %d look-ups", n, len(queries))
		}
	})
}

// TestFormerLeaderBlamesNobody: a payment that it has begun is carried to the next leader, and must not bring declines.
func TestFormerLeaderBlamesNobody(t *testing.T) {
	withFakePeer(t, regiontest.Config{Nodes: 2}, func(t *testing.T, p *fakePeer) {
		p.sh.Group.SetLeader(1)
		p.waitForLeader()
		former := p.sh.Nodes[0].Exchange
		if !former.IsReachable(beijing) {
			t.Error("a node that does not listen finds a region silent")
		}
		if links, err := former.Peers(); err != nil || links[0].Reachable {
			t.Errorf("operators are told that it hears the region: %+v, %v", links, err)
		}
	})
}

// TestFrozenLeaderBlamesNobody: a process that goes on after standing still has not listened meanwhile.
func TestFrozenLeaderBlamesNobody(t *testing.T) {
	var lost atomic.Int64
	clock := func() time.Time { return time.Now().Add(time.Duration(lost.Load())) }
	withFakePeer(t, regiontest.Config{Clock: clock}, func(t *testing.T, p *fakePeer) {
		time.AfterFunc(time.Second, func() {
			lost.Store(int64(8 * time.Second))
			if !p.sh.Exchange.IsReachable(beijing) {
				t.Error("its own absence makes a region unreachable")
			}
		})
		_, err := p.sh.Exchange.Ask(t.Context(), beijing, checkPerson(), beneficiary().Identity())
		if !errors.Is(err, exchange.ErrNotLeading) {
			t.Errorf("a query that was under way: %v", err)
		}
		passTime(5 * time.Second)
		if p.sh.Exchange.IsReachable(beijing) {
			t.Error("a region that stays silent is reachable")
		}
	})
}
