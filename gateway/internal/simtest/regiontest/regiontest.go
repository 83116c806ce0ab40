package regiontest

// This file makes a federation of regions on a bus in memory. The regions are made of the real packages, without
// listeners.

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/embedded"
	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/serving/premium"
	"gongji/gateway/internal/serving/service"
)

// The pilot regions.
const (
	Beijing  federation.Region = "110000"
	Shanghai federation.Region = "310000"
	Fuzhou   federation.Region = "350100"
)

// Config says what a Federation has. The zero value: the three pilot regions with Books.
type Config struct {
	Codes  []federation.Region // the regions that run
	Absent []federation.Region // regions without nodes, which the test plays itself
	Cores  map[federation.Region]adapters.Core
	// ChecksCores makes a region stop if its core system lacks something, as a whole node does.
	ChecksCores bool
	Nodes       int // of each region; 0: one
	Format      int // the data format in which the logs begin, for tests that store old data; 0: the newest
	// OwnRings gives every node a key ring of its own; its keys are copied when the federation is made.
	OwnRings bool
	// RotationRate is how many records a second a key rotation looks at; 0: the gateway's own.
	RotationRate int
	// RotationLook is how often a node without a ring of its own looks for a rotation; 0: every ten minutes.
	RotationLook time.Duration
	Timing       exchange.Timing // zero: exchange.DefaultTiming
	Bus          federation.Bus
	// Log replaces the log that a region's parts use, usually by a wrapper; nil: as it is.
	Log func(federation.Region, consensus.Log) consensus.Log
	// Rules changes a region's rules before they come into force; nil: the pilot's rules.
	Rules func(federation.Region, *policy.Rules)
	// Like gives a region that is no pilot the rules and institutions of a pilot region.
	Like map[federation.Region]federation.Region
	// Directory changes the first directory; nil: all pairs of regions are open.
	Directory func(*federation.DirectoryData)
	// ListsPairs gives every pair an entry in the first directory, as in a federation that has changed over to inboxes.
	ListsPairs bool
	// Clock is every node's wall clock; nil: time.Now. It may run ahead of the bubble's time and jump.
	Clock func() time.Time
	// Archives is a folder in which every node keeps archives of evidence. Each look for evidence makes an archive if
	// there is at least one message; evidence leaves the state after ArchiveKeep. Empty: no archives.
	Archives    string
	ArchiveKeep time.Duration
	// ArchiveMessages is how many messages close an archive of evidence before the day ends; 0: one.
	ArchiveMessages uint64
	// PaymentAge is the age at which payments leave the state for archives; 0: ledger.PaymentAge.
	PaymentAge time.Duration
	// Watch is called with the state of a region after every command, on its first node; nil: nobody looks. It must not
	// block.
	Watch func(federation.Region, ledger.View)
}

// Federation is a few regions on one bus.
type Federation struct {
	Bus       *membus.Bus // nil where Config has another
	Directory *federation.Directory
	Data      federation.DirectoryData // the content of the directory
	Root      *Sealer
	Regions   map[federation.Region]*Region

	Roots federation.Roots

	config Config
	bus    federation.Bus
	signed []byte

	signatures signatures
	secrets    sync.Map // for the tags of PublishParcel, by lane
}

// Region is one region. The embedded Node is its first one.
type Region struct {
	*Node

	Code   federation.Region
	Ring   *keyfile.Ring
	Sealer *Sealer
	Group  *consensustest.Group
	Nodes  []*Node

	runs     bool
	restores chan *restoreRequest
	clock    func() time.Time
}

// Node is one node of a region.
type Node struct {
	Log      consensus.Log
	Ledger   *ledger.Ledger
	Vault    *vault.Vault
	Exchange *exchange.Exchange
	Service  Service
	Premiums *premium.Collector
	Rotator  *rotate.Rotator
	Ring     *keyfile.Ring
	Registry *prometheus.Registry
	Output   *Output            // the node's log output
	Audits   *Audits            // events for the audit log
	Archives *archive.Archivist // nil without Config.Archives
	// Payments and its Archivist are nil without Config.Archives.
	Payments        *archive.PaymentFolder
	PaymentArchives *archive.Archivist

	Machine *machine.Machine
	mem     *consensustest.Mem
	keeper  *generation.Keeper // nil without Config.ChecksCores
}

// Output collects log output, and can be read while it is written.
type Output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

// Write appends to the output.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

// String is all that was written.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// Logger logs to the node's Output.
func (n *Node) Logger() *slog.Logger { return slog.New(slog.NewJSONHandler(n.Output, nil)) }

// Audits collects events for the audit log.
type Audits struct {
	mu   sync.Mutex
	list []string
}

func (a *Audits) addEvent(event string, attrs ...slog.Attr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, x := range attrs {
		event += " " + x.String()
	}
	a.list = append(a.list, event)
}

// WriteAudit adds an event for the audit log.
func (n *Node) WriteAudit(event string, attrs ...slog.Attr) { n.Audits.addEvent(event, attrs...) }

// List returns all events so far, each with its attributes.
func (a *Audits) List() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append([]string(nil), a.list...)
}

func fillRandom(b []byte) { _, _ = rand.Read(b) } // never fails: crypto/rand ends the program instead

// New makes the keys, the directory and the regions. Start runs them.
func New(c Config) (*Federation, error) {
	if len(c.Codes) == 0 && len(c.Absent) == 0 {
		c.Codes = []federation.Region{Beijing, Shanghai, Fuzhou}
	}
	if c.Timing == (exchange.Timing{}) {
		c.Timing = exchange.DefaultTiming()
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	f := &Federation{config: c, bus: c.Bus, Regions: map[federation.Region]*Region{}}
	if f.bus == nil {
		f.Bus = membus.New(1)
		f.bus = f.Bus
	}
	for _, code := range c.Codes {
		f.Regions[code] = &Region{Code: code, runs: true, clock: c.Clock, restores: make(chan *restoreRequest)}
	}
	for _, code := range c.Absent {
		f.Regions[code] = &Region{Code: code, clock: c.Clock}
	}
	if err := f.makeDirectory(); err != nil {
		return nil, err
	}
	for _, code := range c.Codes {
		if err := f.makeRegion(f.Regions[code]); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func (f *Federation) newSealer(uses ...crypto.Use) (*Sealer, error) {
	suite := emm.New()
	ring := keyfile.NewMemory(suite, keyfile.WithClock(f.config.Clock))
	s := &Sealer{suite: suite, ring: ring, random: fillRandom, signed: &f.signatures}
	for _, use := range uses {
		if _, err := s.ring.Generate(use); err != nil {
			return nil, fmt.Errorf("regiontest: key: %w", err)
		}
	}
	return s, nil
}

func (f *Federation) makeDirectory() error {
	now := f.config.Clock().UTC().Truncate(time.Second)
	root, err := f.newSealer(crypto.UseSign)
	if err != nil {
		return err
	}
	f.Root = root
	f.Data = federation.DirectoryData{Version: 1, Issued: now.AddDate(0, 0, -1), Expires: now.AddDate(2, 0, 0)}
	for code, r := range f.Regions {
		r.Sealer, err = f.newSealer(crypto.UseSign, crypto.UseDecrypt, crypto.UseToken, crypto.UseData, crypto.UseEvidence)
		if err != nil {
			return err
		}
		r.Ring = r.Sealer.ring
		m := federation.Member{Code: code, Name: "pool " + string(code), State: federation.MemberOpen}
		for _, use := range []struct {
			ring crypto.Use
			dir  federation.KeyUse
		}{{crypto.UseSign, federation.UseSign}, {crypto.UseDecrypt, federation.UseSeal}} {
			k, failed := directoryKey(r.Ring, use.ring, use.dir, now)
			if failed != nil {
				return failed
			}
			m.Keys = append(m.Keys, k)
		}
		m.Protocol = federation.ProtocolInbox
		f.Data.Members = append(f.Data.Members, m)
		for other := range f.Regions {
			if code < other && f.config.ListsPairs {
				f.Data.Pairs = append(f.Data.Pairs, federation.Pair{A: code, B: other, From: "1999-01-01"})
			}
		}
	}
	if f.config.Directory != nil {
		f.config.Directory(&f.Data)
	}
	k, err := directoryKey(root.ring, crypto.UseSign, federation.UseSign, now)
	if err != nil {
		return err
	}
	f.Roots = federation.Roots{Keys: []federation.RootKey{{ID: k.ID, Public: k.Public}}, Threshold: 1}
	return f.signDirectory()
}

func (f *Federation) signDirectory() error {
	var err error
	if f.signed, err = federation.SignDirectory(f.Data, f.Root.Sign); err != nil {
		return fmt.Errorf("regiontest: directory: %w", err)
	}
	f.Directory, err = federation.ReadDirectory(f.Root, f.Roots, f.signed, nil)
	return err
}

// SignNextDirectory signs Data as the next version of the directory. No region knows it yet.
func (f *Federation) SignNextDirectory() error {
	digest := f.Directory.Digest()
	f.Data.Version, f.Data.Previous = f.Data.Version+1, hex.EncodeToString(digest[:])
	f.Data.Issued = f.config.Clock().UTC().Truncate(time.Second)
	return f.signDirectory()
}

// UpdateDirectory signs the next version of the directory, and puts it into the log of every region.
func (f *Federation) UpdateDirectory(ctx context.Context) error {
	if err := f.SignNextDirectory(); err != nil {
		return err
	}
	for _, code := range f.config.Codes {
		if _, err := f.Regions[code].Put(ctx, &ledger.SetDirectory{Signed: f.signed}); err != nil {
			return err
		}
	}
	return nil
}

func directoryKey(
	ring *keyfile.Ring, use crypto.Use, as federation.KeyUse, now time.Time,
) (federation.Key, error) {
	id, err := ring.Current(use)
	if err != nil {
		return federation.Key{}, fmt.Errorf("regiontest: key: %w", err)
	}
	public, err := ring.Public(id)
	return federation.Key{
		ID: id, Use: as, Public: public, NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(2, 0, 0),
	}, err
}

func (f *Federation) makeRegion(r *Region) error {
	nodes := max(f.config.Nodes, 1)
	for range nodes {
		r.Nodes = append(r.Nodes, &Node{Registry: prometheus.NewRegistry(), Output: &Output{}, Audits: &Audits{}})
	}
	for _, n := range r.Nodes {
		var book adapters.Book
		if f.config.Cores[r.Code] == nil {
			book = embedded.New(state.KeyBook)
		}
		var err error
		n.Machine, err = machine.New(ledger.Config{
			Self: r.Code, Hash: r.Sealer.Hash, Book: book, Archives: f.makePaymentFolder(r, n), Notify: func(e ledger.Effects) {
				n.Exchange.Notify(e)
				n.Premiums.Notify(e)
			},
		})
		if err != nil {
			return err
		}
		n.Ledger = n.Machine.Ledger
	}
	r.Group = consensustest.NewGroup(nodes, func(i int) consensus.StateMachine { return f.stateMachine(r, i) }, nil)
	r.Group.SetClock(r.clock)
	for i, n := range r.Nodes {
		n.mem = r.Group.Node(i)
		n.Log = n.mem
		if f.config.Log != nil {
			n.Log = f.config.Log(r.Code, n.mem)
		}
		if err := f.makeNode(r, n); err != nil {
			return err
		}
	}
	r.Node = r.Nodes[0]
	return nil
}

func (f *Federation) makeNode(r *Region, n *Node) error {
	var err error
	if n.Ring, err = f.ringOf(r); err != nil {
		return err
	}
	if n.Vault, err = vault.New(n.Ring, r.Sealer.Hash, fillRandom); err != nil {
		return err
	}
	n.Vault.SetKeySource(func() ledger.KeysRecord { return n.Ledger.InForce().Keys })
	n.Vault.SetStateSource(n.Log, n.Ledger)
	metrics, err := exchange.NewMetrics(n.Registry)
	if err != nil {
		return err
	}
	checkCore, doubtCore := f.makeKeeper(r, n)
	n.Exchange, err = exchange.New(exchange.Deps{
		CheckCore: checkCore, DoubtCore: doubtCore,
		Self: r.Code, Log: n.Log, Ledger: n.Ledger, Bus: f.bus, Sealer: r.Sealer, Ring: n.Ring, Vault: n.Vault,
		Tickets: evidence.NewTickets(r.Code, r.Sealer), Core: f.config.Cores[r.Code], Now: r.clock, Random: fillRandom,
		Logger: n.Logger(), Metrics: metrics, Audit: n.Audits.addEvent, Timing: f.config.Timing,
		Archives: f.archiveFolder(r, n), MAC: r.Sealer.MAC,
	})
	if err != nil {
		return err
	}
	n.Service.Service, err = service.New(service.Deps{
		Self: r.Code, Log: n.Log, Ledger: n.Ledger, Exchange: n.Exchange, Vault: n.Vault, Now: r.clock,
		Audit: n.Audits.addEvent, NotReady: func() []string { return nil },
	})
	if err != nil {
		return err
	}
	if err = f.makeRotator(r, n); err != nil {
		return err
	}
	if err = f.makeArchivist(r, n); err != nil {
		return err
	}
	counts, err := premium.NewMetrics(n.Registry)
	if err != nil {
		return err
	}
	n.Premiums, err = premium.New(premium.Deps{
		Log: n.Log, Ledger: n.Ledger, Service: n.Service.Service, Vault: n.Vault, Core: f.config.Cores[r.Code], Now: r.clock,
		Logger: n.Logger(), Metrics: counts, CheckCore: checkCore,
	})
	return err
}

// makeKeeper returns the CheckCore and DoubtCore of a node, which may be nil.
func (f *Federation) makeKeeper(r *Region, n *Node) (func(context.Context) error, func()) {
	core := f.config.Cores[r.Code]
	if core == nil || !f.config.ChecksCores {
		return nil, nil
	}
	n.keeper = generation.New(generation.Deps{
		Log: n.Log, Ledger: n.Ledger, Places: []generation.Place{generation.CorePlace(core)}, Logger: n.Logger(),
		NewCore: func() bool { return false },
		FindMissing: func(ctx context.Context, mark ledger.CoreMark) (ledger.CoreMark, error) {
			return n.Exchange.Repairer().FindMissing(ctx, mark)
		},
	})
	return n.keeper.CheckCore, n.keeper.DoubtCore
}

// ErrRefused: a command was refused.
var ErrRefused = errors.New("regiontest: refused")

// Put proposes a command to the region's log, and returns its outcome. Error: ErrRefused if the command was refused.
func (r *Region) Put(ctx context.Context, c state.Command) (state.Outcome, error) {
	o, err := r.Vault.Propose(ctx, r.Log, c)
	if err == nil && o.Code != "" {
		err = fmt.Errorf("%w: %s %s", ErrRefused, o.Code, o.Detail)
	}
	return o, err
}

// OpenAccounts opens accounts in the region's Book; a region with a core system learns the persons alone.
func (r *Region) OpenAccounts(ctx context.Context, people ...Person) error {
	c := &ledger.OpenAccounts{}
	for _, p := range people {
		who, err := r.Vault.Person(p.Identity(), r.Vault.NewPersonNumber())
		if err != nil {
			return err
		}
		facts := p.Facts
		facts.Year = date.YearOf(r.clock())
		c.Accounts = append(c.Accounts, ledger.NewAccount{Person: who, Facts: facts})
	}
	_, err := r.Put(ctx, c)
	return err
}

// ReadState reads the state of the region's first node.
func (r *Region) ReadState(see func(v ledger.View) error) error {
	return r.Log.ReadStale(func(rd consensus.Reader) error { return see(r.Ledger.View(rd)) })
}
