package clearing_test

// This file runs many regions, each with a real ledger, reconciler and clearer. Queries are function calls.

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/support/record"
)

var errLost = errors.New("lost")

// cheapSealer makes signatures of the real size that anybody could forge. Its public key is its key ID.
type cheapSealer struct {
	federation.Sealer

	id string
}

func (*cheapSealer) Hash(parts ...[]byte) [federation.HashSize]byte {
	return federationtest.Hash(parts...)
}

func signCheaply(public, message []byte) []byte {
	sum := sha256.Sum256(slices.Concat(public, message))
	return append(sum[:], make([]byte, 40)...)
}

func (s *cheapSealer) Sign(message []byte) (string, []byte, error) {
	return s.id, signCheaply([]byte(s.id), message), nil
}

func (*cheapSealer) Verify(public, message, signature []byte) error {
	if !bytes.Equal(signature, signCheaply(public, message)) {
		return errLost
	}
	return nil
}

type region struct {
	*clearing.Clearer

	group *consensustest.Group
	days  *reconcile.Reconciler
	stop  func()
}

// delivery is one query about clearing. A test can change it, drop it, or change its response.
type delivery struct {
	*ledger.ClearingAsk

	from, to federation.Region
	lost     bool
	edit     func(*ledger.ClearingTell)
}

type country struct {
	t       *testing.T
	codes   []federation.Region
	regions map[federation.Region]*region
	sealers map[federation.Region]*cheapSealer
	data    federation.DirectoryData
	day     date.Date                          // in last month
	owed    map[federation.Region]money.Amount // what each region must receive in all
	moved   int
	queries atomic.Int64

	mu     sync.Mutex
	tamper func(*delivery)
}

// withCountry starts regions that all have an inbox, shortly before the first turn to clear December 1999.
func withCountry(t *testing.T, codes []federation.Region, test func(*country)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(27*time.Hour + 55*time.Minute)
		w := &country{
			t: t, codes: codes, regions: map[federation.Region]*region{}, sealers: map[federation.Region]*cheapSealer{},
			day: date.Of(time.Now()) - 20, owed: map[federation.Region]money.Amount{},
			data: federation.DirectoryData{Expires: time.Now().UTC().AddDate(1, 0, 0)},
		}
		for _, code := range codes {
			w.sealers[code] = new(cheapSealer)
			w.data.Members = append(w.data.Members, federation.Member{
				Code: code, Name: string(code), State: federation.MemberOpen, Protocol: federation.ProtocolInbox,
				Keys: []federation.Key{w.makeKey(code)},
			})
			w.start(code, consensustest.Backup{})
			w.put(code, &ledger.Upgrade{Format: ledger.FormatNewest})
		}
		w.publishDirectory()
		test(w)
	})
}

// passTime advances the virtual clock.
func passTime(d time.Duration) { time.Sleep(d) }

func (w *country) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// makeKey gives a region a new signing key.
func (w *country) makeKey(code federation.Region) federation.Key {
	id, now := fmt.Sprintf("sign-%s-%020d", code, w.data.Version), time.Now().UTC().Truncate(time.Second)
	w.sealers[code].id = id
	return federation.Key{
		ID: id, Use: federation.UseSign, Public: []byte(id), NotBefore: now.AddDate(0, -1, 0), NotAfter: now.AddDate(1, 0, 0),
	}
}

func (w *country) publishDirectory() {
	w.t.Helper()
	if dir := w.regions[w.codes[0]].Ledger.InForce().Directory; dir != nil {
		digest := dir.Digest()
		w.data.Previous = hex.EncodeToString(digest[:])
	}
	time.Sleep(2 * time.Second)
	w.data.Version, w.data.Issued = w.data.Version+1, time.Now().UTC().Truncate(time.Second)
	signed, err := federation.SignDirectory(w.data, (&cheapSealer{id: "root"}).Sign)
	w.must(err)
	for _, code := range w.codes {
		w.put(code, &ledger.SetDirectory{Signed: signed})
	}
	time.Sleep(time.Second)
}

// start runs a region from a backup, in place of the one that is running.
func (w *country) start(code federation.Region, from consensustest.Backup) {
	if old := w.regions[code]; old != nil {
		old.stop()
	}
	books, err := machine.New(ledger.Config{Self: code, Hash: federationtest.Hash})
	w.must(err)
	r := &region{group: consensustest.NewGroup(1, func(int) consensus.StateMachine { return books }, nil)}
	r.group.Restore(from)
	log, quiet, audit := r.group.Node(0), slog.New(slog.DiscardHandler), func(string, ...slog.Attr) {}
	r.Clearer = &clearing.Clearer{
		Self: code, Log: log, Ledger: books.Ledger, Sealer: w.sealers[code], Now: time.Now, Audit: audit, Logger: quiet,
		Ask: func(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
			return w.deliver(ctx, code, peer, query)
		},
	}
	r.days = &reconcile.Reconciler{
		Self: code, Log: log, Ledger: books.Ledger, Sealer: w.sealers[code], Now: time.Now, Audit: audit, Logger: quiet,
		Chains: new(reconcile.Chains),
		Ask: func(ctx context.Context, peer federation.Region, query []byte) ([]byte, []byte, error) {
			answer, failed := w.regions[peer].days.Answer(ctx, code, query)
			return answer, nil, failed
		},
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if failed := log.Run(ctx); failed != nil {
			w.t.Error(failed)
		}
	})
	r.stop = func() {
		cancel()
		running.Wait()
	}
	w.t.Cleanup(r.stop)
	w.regions[code] = r
	synctest.Wait()
}

func (w *country) setTamper(tamper func(*delivery)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tamper = tamper
}

func (w *country) deliver(ctx context.Context, from, to federation.Region, query []byte) ([]byte, error) {
	w.queries.Add(1)
	d, tell := &delivery{ClearingAsk: new(ledger.ClearingAsk), from: from, to: to}, new(ledger.ClearingTell)
	w.mu.Lock()
	if w.tamper != nil && record.Decode(query, d.ClearingAsk) == nil {
		w.tamper(d)
		query = record.Encode(d.ClearingAsk)
	}
	w.mu.Unlock()
	if d.lost {
		return nil, errLost
	}
	answer, err := w.regions[to].Answer(ctx, from, query)
	if size := max(len(query), len(answer)); size > federation.BodyMax-64 {
		w.t.Errorf("a message has %d bytes", size)
	}
	if d.edit != nil && record.Decode(answer, tell) == nil {
		d.edit(tell)
		answer = record.Encode(tell)
	}
	return answer, err
}

func (w *country) try(at federation.Region, c state.Command) error {
	out, err := leader.Propose(w.t.Context(), w.regions[at].Log, c)
	if err == nil && out.Code != "" {
		return fmt.Errorf("%s refuses %T: %s %s", at, c, out.Code, out.Detail)
	}
	return err
}

func (w *country) put(at federation.Region, c state.Command) {
	w.t.Helper()
	w.must(w.try(at, c))
}

// capture lets two regions count a capture.
func (w *country) capture(day date.Date, home, origin federation.Region, amount money.Amount) {
	w.t.Helper()
	w.moved++
	m := ledger.PairMovement{ID: fmt.Sprintf("h-%s-%d-1", origin, w.moved), Day: day, Of: day, Amount: amount}
	amendments := []ledger.Amendment{{Old: ledger.PairMovement{ID: m.ID}, New: m}}
	w.put(home, &ledger.AmendDays{Peer: origin, Amendments: amendments})
	w.put(origin, &ledger.AmendDays{Peer: home, Amendments: amendments})
	w.owed[home], w.owed[origin] = w.owed[home]-amount, w.owed[origin]+amount
}

func (w *country) closeDay(day date.Date, at, peer federation.Region) {
	w.t.Helper()
	if found, err := w.regions[at].days.CloseDay(w.t.Context(), peer, day); err != nil || len(found) > 0 {
		w.t.Fatal(found, err)
	}
}

func (w *country) owe(day date.Date, home, origin federation.Region, amount money.Amount) {
	w.t.Helper()
	w.capture(day, home, origin, amount)
	w.closeDay(day, home, origin)
}

func (w *country) clearNow(at federation.Region) clearing.Absent {
	w.t.Helper()
	time.Sleep(time.Second)
	absent, err := w.regions[at].ClearNow(w.t.Context())
	w.must(err)
	return absent
}

// runLeaders runs the periodic work of regions for some time, as new leaders.
func (w *country) runLeaders(d time.Duration, codes ...federation.Region) {
	ctx, cancel := context.WithTimeout(w.t.Context(), d)
	defer cancel()
	var all sync.WaitGroup
	for _, code := range codes {
		all.Go(func() {
			if err := w.regions[code].Run(ctx); err != nil {
				w.t.Error(err)
			}
		})
	}
	all.Wait()
}

func (w *country) readStatement(at federation.Region) *admin.Clearing {
	w.t.Helper()
	s, err := w.regions[at].MakeStatement(w.t.Context(), ledger.FindMonth(w.day), false)
	w.must(err)
	return s
}

func (w *country) parseAmount(yuan string) money.Amount {
	w.t.Helper()
	amount, err := money.Parse(yuan)
	w.must(err)
	return amount
}

// wantSettled checks that each region's statement has it pay and receive exactly what it owes and is owed, that the
// other side of each transfer lists it too, and that nothing is left. It returns the numbers of rounds and transfers.
func (w *country) wantSettled() (int, int) {
	w.t.Helper()
	rounds, sides := map[string]bool{}, map[[4]string]int{}
	for _, code := range w.codes {
		s := w.readStatement(code)
		var got money.Amount
		for _, r := range s.Rounds {
			rounds[r.ID] = true
			for _, x := range r.Transfers {
				if sign := map[string]money.Amount{x.From: -1, x.To: 1}[s.Region]; sign != 0 {
					got += sign * w.parseAmount(x.Amount)
					sides[[4]string{x.Round, x.From, x.To, x.Amount}]++
				}
			}
		}
		if got != w.owed[code] || s.Uncleared != nil || s.WaitsFor != "" {
			w.t.Fatalf("%s gets %s, want %s; uncleared %+v, waits for %q", code, got, w.owed[code], s.Uncleared, s.WaitsFor)
		}
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(sides)), func(n int) bool { return n != 2 }) {
		w.t.Fatalf("a transfer is known to only one side: %v", sides)
	}
	return len(rounds), len(sides)
}

// wantUnpayable checks that regions have no payable round, and one that must not be paid for a reason. It returns that.
func (w *country) wantUnpayable(why string, codes ...federation.Region) admin.ClearingRound {
	w.t.Helper()
	var s *admin.Clearing
	for _, code := range codes {
		if s = w.readStatement(code); len(s.Rounds) != 0 || len(s.DoNotPay) != 1 || s.DoNotPay[0].Why != why {
			w.t.Fatalf("%s should only have a round that is %s: %+v", code, why, s)
		}
	}
	return s.DoNotPay[0]
}

func (w *country) wantAlarms(at federation.Region, want ...string) {
	w.t.Helper()
	r := w.regions[at]
	w.must(r.RaiseAlarms(w.t.Context()))
	got, err := leader.ReadState(w.t.Context(), r.Log, r.Ledger, func(v ledger.View) ([]string, error) {
		var kinds []string
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			kinds = append(kinds, a.What)
			return true
		})
		return kinds, nil
	})
	if slices.Sort(got); err != nil || !slices.Equal(slices.Compact(got), want) {
		w.t.Fatalf("%s has the alarms %q, want %q: %v", at, got, want, err)
	}
}

func (w *country) judge(at federation.Region, id, why string) error {
	c, err := w.regions[at].PlanVerdict(w.t.Context(), id, why)
	if err != nil {
		return err
	}
	return w.try(at, c)
}

// confirm lets a region confirm its side of a transfer.
func (w *country) confirm(at, peer string, x admin.ClearingTransfer) {
	w.t.Helper()
	c, err := w.regions[federation.Region(at)].PlanConfirmation(w.t.Context(), x.Round, federation.Region(peer),
		w.parseAmount(x.Amount), "bank "+x.Round+x.From+x.To)
	w.must(err)
	w.put(federation.Region(at), c)
}
