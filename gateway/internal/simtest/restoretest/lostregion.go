package restoretest

// This file backs up, restores and recovers Beijing.

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// CoreClaims returns the capabilities of Beijing's simulated core system.
func CoreClaims() adapters.Capabilities {
	return adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true}
}

// OpeningBalance is the balance with which each payer begins.
const OpeningBalance money.Amount = 900_000_00

// The kinds of accounts that a restored region can have.
const (
	InBook          = "book"
	InPlainCore     = "core"
	InCoreWithNotes = "core with notes"
)

// InRecordedCore is a core system without optional calls, for which a test can respond.
const InRecordedCore = "recorded core"

// LostRegion is a federation in which Beijing is restored. Beijing has a Book, or a simulated core system.
type LostRegion struct {
	*ThreeRegions

	Sim      *adaptertest.SimCore // nil with a Book
	Rec      *regiontest.Recorder // in front of Sim, only with InRecordedCore
	Son      regiontest.Person    // at home in Beijing, where the father pays
	ToChild  string               // the father's grants
	ToSon    string
	Backup   consensustest.Backup
	Restores uint64
	Upgrade  func() // follows each restore, if it is set
	HoldBack func() // keeps a region with an older format from upgrading again

	Skipped atomic.Int64 // how far the clocks of Run have jumped, in nanoseconds
}

// With is Run with a plain core system, or with the embedded account store.
func With(t *testing.T, core, tags bool, act func(w *LostRegion)) {
	t.Helper()
	Run(t, map[bool]string{false: InBook, true: InPlainCore}[core], tags, act)
}

// Run runs a test in virtual time with one kind of accounts. With tags, Beijing's history has an ID.
func Run(t *testing.T, kind string, tags bool, act func(w *LostRegion)) {
	t.Helper()
	core := kind != InBook
	synctest.Test(t, func(t *testing.T) {
		w := &LostRegion{Son: regiontest.NewResident(string(beijing), "王小刚", 5)}
		config := regiontest.Config{ListsPairs: core}
		config.Clock = func() time.Time { return time.Now().Add(time.Duration(w.Skipped.Load())) }
		if core {
			w.Sim = adaptertest.NewCoreWith(adaptertest.SimOptions{
				Clock: config.Clock, Claims: CoreClaims(), Notes: kind == InCoreWithNotes,
			})
			config.Cores = map[federation.Region]adapters.Core{beijing: w.Sim}
		}
		if kind == InRecordedCore {
			w.Rec = &regiontest.Recorder{Core: w.Sim}
			config.Cores[beijing] = w.Rec
		}
		f, err := regiontest.New(config)
		w.ThreeRegions = &ThreeRegions{
			Federation: f, T: t, Father: regiontest.NewEmployee(string(beijing), "王建国", 1, OpeningBalance),
			Aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, OpeningBalance),
			Child: regiontest.NewResident(string(fuzhou), "王小明", 3), Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		regiontest.PassTime(regiontest.Joining)
		w.AddPeople()
		if tags {
			w.Put(beijing, &ledger.NameHistory{ID: "history"})
		}
		act(w)
	})
}

// WithBoth runs a story with each kind of accounts.
func WithBoth(t *testing.T, act func(w *LostRegion)) {
	t.Helper()
	t.Parallel()
	for name, core := range map[string]bool{"book": false, "core": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			With(t, core, true, act)
		})
	}
}

// AddPeople opens the family's accounts, and creates its grants.
func (w *LostRegion) AddPeople() {
	ctx := w.T.Context()
	if w.Sim == nil {
		w.Must(w.Regions[beijing].OpenAccounts(ctx, w.Father, w.Son))
	} else {
		w.Sim.AddPerson(regiontest.CorePersonOf(w.Father),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: OpeningBalance.Fen()})
		w.Sim.AddPerson(regiontest.CorePersonOf(w.Son), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
	}
	w.Must(w.Regions[shanghai].OpenAccounts(ctx, w.Aunt))
	w.Must(w.Regions[fuzhou].OpenAccounts(ctx, w.Child, w.Niece))
	regiontest.PassTime(time.Second)
	var first, second error
	w.ToChild, first = w.Regions[beijing].MakeGrant(ctx, w.Father, w.Child)
	w.ToSon, second = w.Regions[beijing].MakeGrant(ctx, w.Father, w.Son)
	w.Must(errors.Join(first, second))
	w.CreateGrant(shanghai, w.Aunt, w.Niece)
	regiontest.PassTime(2 * time.Second)
}

// Put proposes a command that must succeed.
func (w *LostRegion) Put(at federation.Region, c state.Command) {
	w.T.Helper()
	out, err := w.Regions[at].Put(w.T.Context(), c)
	if err != nil || out.Code != "" {
		w.T.Fatalf("%T: %+v, %v", c, out, err)
	}
}

// TakeBackup takes the backup of Beijing that the next restore uses.
func (w *LostRegion) TakeBackup() {
	regiontest.PassTime(2 * time.Second)
	w.Backup = w.Regions[beijing].Group.Backup()
	regiontest.PassTime(time.Second)
}

// RestoreBeijing replaces Beijing by its backup. It begins no recovery.
func (w *LostRegion) RestoreBeijing() {
	w.T.Helper()
	regiontest.PassTime(2 * time.Second)
	w.Must(w.Restore(w.T.Context(), beijing, w.Backup.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	regiontest.PassTime(regiontest.Joining)
	if w.Upgrade != nil {
		w.Upgrade()
	}
}

// Begin begins Beijing's recovery, and lets it work for 30 seconds.
func (w *LostRegion) Begin() {
	w.T.Helper()
	w.Restores++
	w.Put(beijing, &ledger.BeginRecovery{Generation: w.Restores, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
	regiontest.PassTime(30 * time.Second)
}

// Finish finishes Beijing's recovery.
func (w *LostRegion) Finish() {
	w.T.Helper()
	w.Put(beijing, &ledger.FinishRecovery{Generation: w.Restores})
	regiontest.PassTime(2 * time.Second)
}

// RecoverFully restores and recovers Beijing, and expects that no link waits afterward.
func (w *LostRegion) RecoverFully() {
	w.T.Helper()
	w.RestoreBeijing()
	w.Begin()
	w.Finish()
	w.WantSettled()
}

// WantSettled checks that neither side of Beijing's links waits for a recovery.
func (w *LostRegion) WantSettled() {
	w.T.Helper()
	for _, peer := range []federation.Region{shanghai, fuzhou} {
		here, there := w.LinkRecord(beijing, peer), w.LinkRecord(peer, beijing)
		if here.IsRecovering() || there.IsRecovering() || there.NewEpoch != 0 {
			w.T.Fatalf("the link with %s waits: %q, %q\n%+v", peer, w.Differences(beijing, peer),
				w.Differences(peer, beijing), w.Regions[beijing].Ledger.InForce().History)
		}
	}
}

// ChangeLanes calls change for both lanes between Beijing and a peer.
func (w *LostRegion) ChangeLanes(peer federation.Region, change func(federation.Lane)) {
	change(federation.Lane{From: beijing, To: peer})
	change(federation.Lane{From: peer, To: beijing})
}

// AddFamily adds a payer with a grant for a relative, and returns that relative and the grant.
func (w *LostRegion) AddFamily(change ...func(*client.GrantRequest)) (regiontest.Person, string) {
	payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00)
	kin := regiontest.NewResident(string(fuzhou), "赵小兰", 42)
	if w.Sim != nil { // The caller opens the account in a Book.
		w.Sim.AddPerson(regiontest.CorePersonOf(payer),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 5000_00})
	}
	w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), kin))
	id, err := w.Regions[beijing].MakeGrant(w.T.Context(), payer, kin, change...)
	w.Must(err)
	return kin, id
}
