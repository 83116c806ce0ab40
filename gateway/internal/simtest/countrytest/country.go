// Package countrytest runs many regions in virtual time, for the tests of the packages in settlement. Each region has a
// real ledger, reconciler and clearer. Queries are function calls, which a test can drop or change.
package countrytest

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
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
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/settlement/reconcile"
)

// The regions of most tests. Fuzhou and Xiamen are in the province of Fujian.
const (
	Beijing federation.Region = "110000"
	Fujian  federation.Region = "350000"
	Fuzhou  federation.Region = "350100"
	Xiamen  federation.Region = "350200"
	Chengdu federation.Region = "510100"
)

// TickTime is long enough for one run of a leader's periodic work.
const TickTime = 11 * time.Minute

// Five lists the regions of most tests.
var Five = []federation.Region{Beijing, Fujian, Fuzhou, Xiamen, Chengdu}

// Region is one running region with a single node.
type Region struct {
	*clearing.Clearer

	Group *consensustest.Group
	Days  *reconcile.Reconciler
	stop  func()
}

// Country is a federation in virtual time. It tracks what each region must pay or receive.
type Country struct {
	T       *testing.T
	Codes   []federation.Region
	Regions map[federation.Region]*Region
	Sealers map[federation.Region]*CheapSealer
	Data    federation.DirectoryData
	Day     date.Date                          // in last month
	Owed    map[federation.Region]money.Amount // what each region must receive in all
	moved   int
	Queries atomic.Int64

	mu     sync.Mutex
	tamper func(*Delivery)
}

// Run starts regions that all have an inbox, shortly before the first turn to clear December 1999.
func Run(t *testing.T, codes []federation.Region, test func(*Country)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(27*time.Hour + 55*time.Minute)
		w := &Country{
			T: t, Codes: codes, Regions: map[federation.Region]*Region{}, Sealers: map[federation.Region]*CheapSealer{},
			Day: date.Of(time.Now()) - 20, Owed: map[federation.Region]money.Amount{},
			Data: federation.DirectoryData{Expires: time.Now().UTC().AddDate(1, 0, 0)},
		}
		for _, code := range codes {
			w.Sealers[code] = new(CheapSealer)
			w.Data.Members = append(w.Data.Members, federation.Member{
				Code: code, Name: string(code), State: federation.MemberOpen, Protocol: federation.ProtocolInbox,
				Keys: []federation.Key{w.MakeKey(code)},
			})
			w.Start(code, consensustest.Backup{})
			w.Put(code, &ledger.Upgrade{Format: ledger.FormatNewest})
		}
		w.PublishDirectory()
		test(w)
	})
}

// PassTime advances the virtual clock.
func PassTime(d time.Duration) { time.Sleep(d) }

// Must ends the test if err is not nil.
func (w *Country) Must(err error) {
	w.T.Helper()
	if err != nil {
		w.T.Fatal(err)
	}
}

// MakeKey gives a region a new signing key.
func (w *Country) MakeKey(code federation.Region) federation.Key {
	id, now := fmt.Sprintf("sign-%s-%020d", code, w.Data.Version), time.Now().UTC().Truncate(time.Second)
	w.Sealers[code].ID = id
	return federation.Key{
		ID: id, Use: federation.UseSign, Public: []byte(id), NotBefore: now.AddDate(0, -1, 0), NotAfter: now.AddDate(1, 0, 0),
	}
}

// PublishDirectory signs the next version of Data, and installs it in every region.
func (w *Country) PublishDirectory() {
	w.T.Helper()
	if dir := w.Regions[w.Codes[0]].Ledger.InForce().Directory; dir != nil {
		digest := dir.Digest()
		w.Data.Previous = hex.EncodeToString(digest[:])
	}
	time.Sleep(2 * time.Second)
	w.Data.Version, w.Data.Issued = w.Data.Version+1, time.Now().UTC().Truncate(time.Second)
	signed, err := federation.SignDirectory(w.Data, (&CheapSealer{ID: "root"}).Sign)
	w.Must(err)
	for _, code := range w.Codes {
		w.Put(code, &ledger.SetDirectory{Signed: signed})
	}
	time.Sleep(time.Second)
}

// Start runs a region from a backup, in place of the one that is running.
func (w *Country) Start(code federation.Region, from consensustest.Backup) {
	if old := w.Regions[code]; old != nil {
		old.stop()
	}
	books, err := machine.New(ledger.Config{Self: code, Hash: federationtest.Hash})
	w.Must(err)
	r := &Region{Group: consensustest.NewGroup(1, func(int) consensus.StateMachine { return books }, nil)}
	r.Group.Restore(from)
	log, quiet, audit := r.Group.Node(0), slog.New(slog.DiscardHandler), func(string, ...slog.Attr) {}
	r.Clearer = &clearing.Clearer{
		Self: code, Log: log, Ledger: books.Ledger, Sealer: w.Sealers[code], Now: time.Now, Audit: audit, Logger: quiet,
		Ask: func(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
			return w.deliver(ctx, code, peer, query)
		},
	}
	r.Days = &reconcile.Reconciler{
		Self: code, Log: log, Ledger: books.Ledger, Sealer: w.Sealers[code], Now: time.Now, Audit: audit, Logger: quiet,
		Chains: new(reconcile.Chains),
		Ask: func(ctx context.Context, peer federation.Region, query []byte) ([]byte, []byte, error) {
			answer, failed := w.Regions[peer].Days.Answer(ctx, code, query)
			return answer, nil, failed
		},
	}
	ctx, cancel := context.WithCancel(w.T.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if failed := log.Run(ctx); failed != nil {
			w.T.Error(failed)
		}
	})
	r.stop = func() {
		cancel()
		running.Wait()
	}
	w.T.Cleanup(r.stop)
	w.Regions[code] = r
	synctest.Wait()
}

// Try proposes a command in a region. A rejection is an error.
func (w *Country) Try(at federation.Region, c state.Command) error {
	out, err := leader.Propose(w.T.Context(), w.Regions[at].Log, c)
	if err == nil && out.Code != "" {
		return fmt.Errorf("%s refuses %T: %s %s", at, c, out.Code, out.Detail)
	}
	return err
}

// Put proposes a command that must succeed.
func (w *Country) Put(at federation.Region, c state.Command) {
	w.T.Helper()
	w.Must(w.Try(at, c))
}

// Capture lets two regions count a capture.
func (w *Country) Capture(day date.Date, home, origin federation.Region, amount money.Amount) {
	w.T.Helper()
	w.moved++
	m := ledger.PairMovement{ID: fmt.Sprintf("h-%s-%d-1", origin, w.moved), Day: day, Of: day, Amount: amount}
	amendments := []ledger.Amendment{{Old: ledger.PairMovement{ID: m.ID}, New: m}}
	w.Put(home, &ledger.AmendDays{Peer: origin, Amendments: amendments})
	w.Put(origin, &ledger.AmendDays{Peer: home, Amendments: amendments})
	w.Owed[home], w.Owed[origin] = w.Owed[home]-amount, w.Owed[origin]+amount
}

// CloseDay lets a region close a day with a peer, and expects no difference.
func (w *Country) CloseDay(day date.Date, at, peer federation.Region) {
	w.T.Helper()
	if found, err := w.Regions[at].Days.CloseDay(w.T.Context(), peer, day); err != nil || len(found) > 0 {
		w.T.Fatal(found, err)
	}
}

// Owe closes a day on which home owes origin an amount.
func (w *Country) Owe(day date.Date, home, origin federation.Region, amount money.Amount) {
	w.T.Helper()
	w.Capture(day, home, origin, amount)
	w.CloseDay(day, home, origin)
}

// ClearNow clears as a region's operator does, and returns the regions that were left out.
func (w *Country) ClearNow(at federation.Region) clearing.Absent {
	w.T.Helper()
	time.Sleep(time.Second)
	absent, err := w.Regions[at].ClearNow(w.T.Context())
	w.Must(err)
	return absent
}

// RunLeaders runs the periodic work of regions for some time, as new leaders.
func (w *Country) RunLeaders(d time.Duration, codes ...federation.Region) {
	ctx, cancel := context.WithTimeout(w.T.Context(), d)
	defer cancel()
	var all sync.WaitGroup
	for _, code := range codes {
		all.Go(func() {
			if err := w.Regions[code].Run(ctx); err != nil {
				w.T.Error(err)
			}
		})
	}
	all.Wait()
}

// FindMember returns a region's entry in the next directory.
func (w *Country) FindMember(code federation.Region) *federation.Member {
	return &w.Data.Members[slices.Index(w.Codes, code)]
}

// AddAlias adds aliases to a region's entry in the next directory.
func (w *Country) AddAlias(code federation.Region, aliases ...string) {
	m := w.FindMember(code)
	m.Aliases = append(m.Aliases, aliases...)
}

// Restore replaces a region by its backup, and finishes a recovery that finds nothing.
func (w *Country) Restore(code federation.Region, backup consensustest.Backup) {
	w.T.Helper()
	PassTime(time.Minute)
	w.Start(code, backup)
	generation := uint64(time.Now().Unix())
	w.Put(code, &ledger.Restored{})
	w.Put(code, &ledger.BeginRecovery{Generation: generation, Epoch: generation})
	for _, source := range w.Codes {
		w.Put(code, &ledger.ReportSource{Generation: generation, Source: source, Removed: source != code})
	}
	w.Put(code, &ledger.FinishRecovery{Generation: generation})
	for _, source := range w.Codes { // no peer has really been compared
		_ = w.Try(code, &ledger.ResolveAlarm{
			What: ledger.AlarmEvidenceRejected, ID: fmt.Sprint(source, "/", generation),
			Reason: "test",
		})
	}
}

// ReadView returns what find reads from a region's state.
func ReadView[T any](w *Country, at federation.Region, find func(ledger.View) (T, error)) T {
	w.T.Helper()
	found, err := leader.ReadState(w.T.Context(), w.Regions[at].Log, w.Regions[at].Ledger, find)
	w.Must(err)
	return found
}

// Leave closes and isolates regions, and names their successor.
func (w *Country) Leave(successor federation.Region, codes ...federation.Region) {
	for _, code := range codes {
		w.FindMember(code).State = federation.MemberClosed
		w.AddAlias(successor, federation.SuccessorAlias(code))
	}
	w.PublishDirectory()
	w.Isolate(codes...)
}

// ListCodes returns n region codes, with 13 in each province.
func ListCodes(n int) []federation.Region {
	var codes []federation.Region
	for i := range n {
		codes = append(codes, federation.Region(fmt.Sprintf("%02d%02d00", 11+i/13, 1+i%13)))
	}
	return codes
}

// OweAll gives every pair of regions a closed day.
func (w *Country) OweAll() {
	for i, home := range w.Codes {
		for j, origin := range w.Codes[:i] {
			w.Owe(w.Day, home, origin, money.Amount(100*i*i+7*j+1))
		}
	}
}

// ClearEverywhere ends all tampering, and lets each region clear in turn.
func (w *Country) ClearEverywhere() {
	w.T.Helper()
	w.SetTamper(nil)
	for _, code := range w.Codes {
		w.ClearNow(code)
	}
}
