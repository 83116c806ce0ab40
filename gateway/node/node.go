// Package node assembles and runs one node of a region's gateway.
//
// New connects the components: the key ring and crypto engine, the bus, the region's Raft log with the ledger, the
// exchange with peer regions and core systems, the use cases in package service, and the two HTTP APIs (package api for
// platforms and package admin for operators). Run starts them. On shutdown, the API and the exchange stop first,
// because they need the log to finish their work. The log stops next, and the bus stops last.
package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/adapters/embedded"
	"gongji/consensus/raftlog"
	"gongji/crypto"
	"gongji/crypto/secondopinion"
	"gongji/crypto/sm/emm"
	"gongji/crypto/sm/gmsm"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/auditwriter"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/certkeeper"
	"gongji/gateway/internal/cluster/clockcheck"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/cluster/members"
	"gongji/gateway/internal/cluster/retention"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/cluster/upgrade"
	"gongji/gateway/internal/cluster/upkeep"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/keyuse"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/serving/notice"
	"gongji/gateway/internal/serving/premium"
	"gongji/gateway/internal/serving/service"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
	"gongji/internal/servercert"
)

// Deps replace what the configuration names, or what the system provides. All are optional; a simulation sets most of
// them.
type Deps struct {
	Logger *slog.Logger
	Output io.Writer        // of Logger; the health check watches a daemon.Output
	Clock  func() time.Time // the wall clock
	Random func([]byte)     // fills a slice with random bytes
	FS     vfs.FS           // of log, state and snapshots
	Cache  *pebble.Cache    // shared by the nodes of one process
	// Listen and Dial are the network between the nodes of a region.
	Listen func(network, addr string) (net.Listener, error)
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	// KafkaDial is the network to the brokers.
	KafkaDial func(ctx context.Context, network, addr string) (net.Conn, error)
	Bus       federation.Bus
	Ring      crypto.KeyKeeper
	Core      adapters.Core // a core system outside; then the region has no Book
	Directory []byte        // signed
	Tuning    raftlog.Tuning
	Settle    exchange.Timing
	// Settled is how long a new signing key must have been valid before this region uses it; 0 is federation.ClockSkewMax.
	Settled time.Duration
	// ArchiveEvery is how often a node checks its archives; 0 is archive.DefaultInterval.
	ArchiveEvery time.Duration
	// PaymentAge is the age at which payments leave the state; 0 is 401 days. Only tests and benchmarks may shorten it.
	PaymentAge time.Duration
	// PeerWait is how long a new region listens for peers that know an earlier history; 0 is 5 s, or no wait with Bus.
	PeerWait time.Duration
	// ConfirmedClock is a time that the caller vouches for, as a testnet does. While Clock agrees with it, a leader needs
	// no witness and no operator to confirm its clock.
	ConfirmedClock func() time.Time
	// SelfTested skips the self tests of the crypto engines. A simulation sets it if they have passed in its process.
	SelfTested bool
	// Silent opens no sockets for the API: requests go to Handler.
	Silent bool
	// ChecksHealth makes a silent node run the health check, as every other node does.
	ChecksHealth bool
	// ClockJumps says that the caller moves Clock forward on purpose. Tuning overrides it for the log. The node then
	// verifies the TLS certificates of nodes, platforms and operators by Clock. See also Node.CatchUp.
	ClockJumps bool
	// ConfigFile is where the configuration was read. A node with upkeep corrects its peers there.
	ConfigFile string
	// Host is the process, if it runs nodes of other regions too.
	Host Host
	// NoticeTransport calls the platforms' webhooks. It replaces the checks of certificates and of resolved addresses.
	NoticeTransport http.RoundTripper
	// WatchCommand shows a simulation each command before this node applies it. It must not keep or change the bytes.
	WatchCommand func(format int, command []byte)
}

// Node is one node of a region.
type Node struct {
	cfg              config.Config
	deps             Deps
	self             federation.Region
	log              versionedLog
	upgrader         *upgrade.Upgrader
	generations      *generation.Keeper
	clockGuard       *clockcheck.Guard
	practice         bool // a practice restore, which contacts no other system
	machine          *machine.Machine
	ledger           *ledger.Ledger // the read handle of machine
	exchange         *exchange.Exchange
	auditor          *auditwriter.Writer
	backupTarget     *backup.Target   // nil without backup.target
	anchors          [2]backup.Anchor // of the target and the second target
	fitness          *fitness.Monitor
	coreWatch        coreWatch
	shared           fitness.Settings
	silent           atomic.Pointer[[]string] // the voters that the last probe has not reached
	shipper          *backup.Shipper
	archives         []*archive.Archivist   // of evidence, the audit log and payments, if hasArchives
	payments         *archive.PaymentFolder // nil without payment archives
	evidenceFaults   archive.Faults
	retention        *retention.Keeper
	admin            *admin.Server
	members          *members.Keeper
	overview         *overview.Watch
	premiums         *premium.Collector
	notices          *notice.Sender
	overdueMonths    *prometheus.GaugeVec
	overdueDays      *prometheus.GaugeVec
	expiries         *trust.Watch
	certificates     *certkeeper.Keeper
	auditedDirectory [federation.HashSize]byte // the directory whose certificates were audited last
	directoryWatch   *directorywatch.Watch
	bus              federation.Bus
	busWatch         *busWatch
	peerCerts        *textfile.Cache[*peerCertificates]
	files            textfile.Watch
	serverCerts      servercert.List
	closers          []io.Closer // opened by New
	keys             crypto.KeyKeeper
	guard            *keyGuard // around keys
	keyWatch         keyWatch
	listed           listedKeys
	sealer           *sealer
	vault            *vault.Vault
	rotator          *rotate.Rotator
	upkeep           *upkeep.Keeper
	roots            federation.Roots
	api              *api.Server
	service          *service.Service

	platforms *platforms
	registry  *prometheus.Registry
	ready     chan struct{}
	relief    relief
	telemetry nodeTelemetry
}

// New assembles a node from a valid configuration and starts nothing. The crypto engines have passed their self tests
// when it returns.
func New(cfg config.Config, deps Deps) (*Node, error) {
	n := &Node{
		cfg: cfg, deps: deps.withDefaults(cfg), self: federation.Region(cfg.Region),
		registry: prometheus.NewRegistry(), ready: make(chan struct{}),
		log:    versionedLog{ungatedLog: ungatedLog{jobs: new(leader.Jobs)}},
		relief: relief{turn: make(chan struct{}, 1), busy: map[net.Conn]bool{}},
	}
	if deps.Host == nil { // a host measures its process itself, once
		n.registry.MustRegister(collectors.NewGoCollector(),
			collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	}
	for _, step := range []func() error{
		n.rejectMisleading, n.readMarkers, n.openTelemetry, n.openCrypto, n.openBus, n.openCore, n.openBackupTarget,
		n.openLog, n.openUpgrade, n.openClockGuard, n.openCertificates,
		n.openGenerations, n.openAudit, n.openArchives, n.openTrust, n.openRotator,
		n.openExchange, n.openDirectoryWatch, n.openNotices, n.openMembers, n.openUpkeep, n.openAPI, n.openAdmin,
		n.openBackups, n.registerVersion, n.registerDays, n.registerCoreFault, n.registerRecovery, n.openRetention,
		n.anchorTargets, n.openFitness, n.endExemption,
	} {
		if err := step(); err != nil {
			return nil, errors.Join(n.explainOwner(err), n.close())
		}
	}
	return n, nil
}

func (d Deps) withDefaults(cfg config.Config) Deps {
	if d.Logger == nil {
		d.Logger = slog.New(slog.DiscardHandler)
	}
	d.Logger = d.Logger.With(slog.String("region", cfg.Region), slog.String("node", cfg.NodeID))
	if d.Clock == nil {
		d.Clock = time.Now // the one place where a node's clock comes from
	}
	if d.Random == nil {
		d.Random = func(b []byte) { _, _ = rand.Read(b) } // never fails: crypto/rand ends the program instead
	}
	d.Settled = cmp.Or(d.Settled, federation.ClockSkewMax)
	if d.Settle == (exchange.Timing{}) {
		d.Settle = exchange.DefaultTiming()
		d.Settle.Resend, d.Settle.Query = cfg.Timing.ResendAfter, cfg.Timing.QueryTimeout
		d.Settle.SweepFrom, d.Settle.SweepRate = time.Duration(cfg.Sweep.FromHour)*time.Hour, cfg.Sweep.GrantsPerSecond
		d.Settle.UnknownMax = cfg.Sweep.UnknownChecks
	}
	return d
}

// disagreementsFolder is the folder, in the node's data folder, for signatures about which the two crypto engines
// disagree.
const disagreementsFolder = "disagreements"

// openCrypto runs the self tests of both crypto engines, and opens the key ring.
func (n *Node) openCrypto() error {
	chosen, other := emm.New(), gmsm.New()
	if n.cfg.Crypto.Engine == config.EngineGMSM {
		chosen, other = other, chosen
	}
	for _, s := range []crypto.Suite{chosen, other} {
		if n.deps.SelfTested {
			break
		}
		if err := s.SelfTest(); err != nil {
			return fmt.Errorf("node: engine %s: %w", s.Name(), err)
		}
	}
	if err := n.openKeys(chosen); err != nil {
		return err
	}
	doubts := secondopinion.Config{
		Chosen: chosen, Other: other, Now: n.deps.Clock, Logger: n.deps.Logger, Registerer: n.registry,
	}
	if n.deps.FS == nil { // a simulation writes nothing to the real disk
		folder, err := secondopinion.NewFolder(filepath.Join(n.cfg.DataDir, disagreementsFolder))
		if err != nil {
			return err
		}
		doubts.Sink = folder
	}
	opinion, err := secondopinion.New(doubts)
	if err != nil {
		return err
	}
	if err = n.guardKeys(chosen, opinion); err != nil {
		return err
	}
	n.roots, err = n.cfg.Directory.TrustedRoots()
	return err
}

func (n *Node) openLog() error {
	var book adapters.Book
	if n.deps.Core == nil {
		book = embedded.New(state.KeyBook)
	}
	var err error
	n.machine, err = machine.New(ledger.Config{
		Self: n.self, Hash: n.sealer.Hash, Book: book, Archives: n.openPaymentFolder(),
		Notify: func(e ledger.Effects) {
			n.log.jobs.Notify(e)
			n.exchange.Notify(e)
			n.premiums.Notify(e)
			n.notices.Notify(e)
			n.generations.Notify(e)
			n.auditor.Notify(e)
		},
	})
	if err != nil {
		return err
	}
	n.ledger = n.machine.Ledger
	n.vault.SetKeySource(func() ledger.KeysRecord { return n.ledger.InForce().Keys })
	server, client, err := n.peerTLS()
	if err != nil {
		return err
	}
	cfg := raftlog.Config{
		NodeID: n.cfg.NodeID, Bind: n.cfg.Listen.Peer, Bootstrap: true, Dir: n.cfg.DataDir,
		StateMachine: n.chooseStateMachine(), NewKeys: keyuse.NewKeys(),
		SeriesEnd:    func(key []byte) []byte { return keyuse.SeriesEnd(n.ledger, key) },
		StandingKeys: keyuse.StandingKeys, ResidentKeys: keyuse.ResidentKeys(), OrderedKeys: keyuse.OrderedKeys(),
		ExpectsCommands: func() bool { return n.exchange.IsBusy() },
		FirstCommand:    n.ledger.ChooseFirstCommand, Handler: n.handleForwarded,
		FS: n.deps.FS, Listen: n.deps.Listen, Dial: n.deps.Dial, TLSServer: server, TLSClient: client,
		Clock: n.deps.Clock, Logger: n.deps.Logger, Registerer: n.registry, Cache: n.deps.Cache, Tuning: n.raftTuning(),
		RenewTLSClient: n.renewPeerClient, Peers: listPeers(n.cfg), NodeHandler: n.answerNode,
		GuestHandler: n.answerGuest, SignSnapshot: n.chooseSnapshotSigner(),
		History: n.nameHistory, OnDivergence: n.raiseDivergence, CheckClock: n.checkClock, Timeless: ledger.IsLogin,
	}
	n.log.ledger, n.log.serves = n.ledger, func() bool { return n.generations.Serves() }
	n.log.Node, err = raftlog.New(cfg)
	n.vault.SetStateSource(n.log, n.ledger)
	return err
}

func (n *Node) openExchange() error {
	metrics, err := exchange.NewMetrics(n.registry)
	if err != nil {
		return err
	}
	n.exchange, err = exchange.New(exchange.Deps{
		Self: n.self, Log: n.log, Ledger: n.ledger, Bus: n.bus, Sealer: n.sealer, Ring: n.sealer.ring, Vault: n.vault,
		NewLaneSealer: n.sealer.newLaneSealer, MAC: n.sealer.suite.MAC,
		Tickets: evidence.NewTickets(n.self, n.sealer.newLaneSealer()), HadKeyOutage: n.guard.hadOutage,
		HadKeyTrouble: n.guard.hadTrouble, Core: n.deps.Core, Now: n.deps.Clock, Random: n.deps.Random,
		Logger: n.deps.Logger, Metrics: metrics, Timing: n.deps.Settle, CoreCalls: n.cfg.Adapter.CountConnections(),
		Audit: n.queueAudit, Archives: n.archiveFolder(), Tracer: n.telemetry.tracer, CheckCore: n.checkCore,
		AuditRead: n.auditRead, DoubtCore: func() { n.generations.DoubtCore() }, HasCoreFault: n.hasCoreFault,
	})
	return err
}

func (n *Node) openAPI() error {
	d, err := service.New(service.Deps{
		Self: n.self, Log: n.log, Ledger: n.ledger, Exchange: n.exchange, Vault: n.vault, Now: n.deps.Clock,
		NotReady: func() []string { return n.notReady(context.Background()) },
		Warnings: n.listWarnings, Audit: n.queueAudit,
	})
	if err != nil {
		return err
	}
	if err = n.openPremiums(d); err != nil {
		return err
	}
	n.service = d
	n.platforms = newPlatforms(n.ledger, n.guard)
	spoken, err := n.nationalKeys()
	if err != nil {
		return err
	}
	n.api, err = api.New(api.Deps{
		Region: n.cfg.Region, Service: d, Log: n.log, Hasher: n.sealer.suite, Keys: n.platforms.findKey, Serves: n.serves,
		Attempt: n.randomAttempt, Audit: n.queueAudit, National: spoken, Addresses: n.members.FindAPI,
		UnsignedAllowed: n.cfg.Unsigned, Clock: n.deps.Clock, Logger: n.deps.Logger, Metrics: n.registry,
		Gatherer: n.registry, HoldBack: holdElections * n.cfg.Timing.Election, PaymentRejected: n.countRejection,
		Objection: n.generations.Objection, FetchReads: n.fetchReads, Tracer: n.telemetry.tracer,
		RejectsPayments: n.service.RejectsPayments, Certificates: n.certificates, Forwarded: n.certificateHeader(),
		AuditRead: n.auditRead,
	})
	return err
}

// openAdmin opens the operators' API.
func (n *Node) openAdmin() error {
	var err error
	n.admin, err = admin.New(admin.Deps{
		Config: n.cfg, Log: n.log, Ledger: n.ledger, Exchange: n.exchange, Service: n.service, Vault: n.vault,
		Overview: n.openOverview(),
		Rotator:  n.rotator, Expiries: n.expiries, Suite: n.sealer.suite, Keys: n.keys, Sealer: n.sealer, Roots: n.roots,
		IssueCertificate: n.certificates.Issue, ConfirmSignature: n.guard.confirmSignature,
		JudgeDirectory: n.certificateProblems, Platform: n.platforms.newPlatform, API: n.api, Archives: n.archiveDir(),
		Audit: n.writeAudit, Now: n.deps.Clock, Random: n.deps.Random, Logger: n.deps.Logger, Members: n.members,
		HighestGeneration: func(ctx context.Context) (uint64, error) { return n.generations.Highest(ctx) },
		Relief:            n, NodeKeys: n.listNodeKeys, MissingKeys: n.missingKeys, Shipper: n.shipper,
		Findings: n.listFindings, CheckHealth: n.checkHealth, Upkeep: n.upkeep, AcknowledgeClock: n.acknowledgeClock,
		AskNode: n.log.AskNode, BundlePart: n.readBundlePart, ObserverToken: rand.Text(), Files: &n.files,
	})
	return err
}

func (n *Node) openPremiums(d *service.Service) error {
	metrics, err := premium.NewMetrics(n.registry)
	if err != nil {
		return err
	}
	n.premiums, err = premium.New(premium.Deps{
		Log: n.log, Ledger: n.ledger, Service: d, Vault: n.vault, Core: n.deps.Core, Now: n.deps.Clock,
		Logger: n.deps.Logger, Metrics: metrics, CheckCore: n.checkCore,
	})
	return err
}

// notReady returns what keeps this node from working. Trouble with the bus does not: payments inside the region go on.
func (n *Node) notReady(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	reasons := slices.Concat(n.listDrainReasons(), n.listDiskFaults(), n.listLineageReasons(), n.listClockReasons())
	if err := leader.CatchUp(ctx, n.log.ungatedLog); err != nil {
		reasons = append(reasons, "the node cannot read the latest state")
	}
	if gate := n.upgrader.ListReasons(); len(gate) > 0 {
		return append(reasons, gate...) // The parts that know the other reasons have not started.
	}
	return slices.Concat(reasons, n.generations.ListReasons(), n.admin.MissingImports(ctx), n.listKeyFaults())
}

// Ready is closed when the node serves and knows a leader, the rules, the directory and the bus.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// Handler is the node's API, for a program that serves it itself.
func (n *Node) Handler() http.Handler { return n.api }

// Admin is the operators' API of this node.
func (n *Node) Admin() http.Handler { return n.admin.Handler() }

// Log is the node's log, for status and for tests of the whole.
func (n *Node) Log() *raftlog.Node { return n.log.Node }

// Run serves until ctx ends, or returns why the node had to stop.
func (n *Node) Run(ctx context.Context) error {
	stopTelemetry := n.startTelemetry(ctx)
	defer stopTelemetry()
	// The log runs longer than the API and the exchange, so that they can finish what they have begun.
	logCtx, stopLog := context.WithCancel(context.WithoutCancel(ctx))
	defer stopLog()
	work, stopWork := context.WithCancel(ctx)
	defer stopWork()
	var logGroup errgroup.Group
	logGroup.Go(func() error {
		defer stopWork() // without its log a node cannot work
		return n.log.Run(logCtx)
	})
	g, gctx := errgroup.WithContext(work)
	finishAudit := n.startAudit(gctx, g)
	for _, run := range []func(context.Context) error{
		n.upgrader.Run, n.members.Run, n.monitorKeys, n.watchReadiness, n.api.WatchLeadership, n.runDrain,
		n.certificates.Run, n.expiries.Run, // The gate needs an election, which needs valid certificates.
	} {
		g.Go(func() error { return run(gctx) })
	}
	g.Go(func() error {
		if n.upgrader.Await(gctx) {
			n.startWork(gctx, g)
		}
		return nil
	})
	if n.isChecked() {
		g.Go(func() error { return n.runChecks(gctx) })
	}
	if !n.deps.Silent {
		g.Go(func() error { return n.serveListeners(gctx) })
		g.Go(func() error { return n.overview.Run(gctx) })
	}
	err := g.Wait()
	finishAudit()
	stopLog()
	err = n.explainOwner(errors.Join(err, logGroup.Wait(), n.close()))
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = nil
	}
	n.overview.RecordEnd(ctx, err)
	return err
}

// startWork starts the loops that need a state in a data format at which nodes serve.
func (n *Node) startWork(ctx context.Context, g *errgroup.Group) {
	for _, run := range []func(context.Context) error{
		n.exchange.Run, n.premiums.Run, n.runReconciler, n.runClearing, n.runNotices,
	} {
		g.Go(n.runOutward(ctx, run))
	}
	for _, a := range n.archives {
		g.Go(func() error { return a.Run(ctx) })
	}
	for _, run := range []func(context.Context) error{
		n.generations.Run, n.rotator.Run, n.upkeep.Run, n.runSnapshots, n.shipper.Run, n.runRetention,
		n.admin.RunImport, n.watchListedKeys, n.directoryWatch.Run, n.auditor.RunCheckpoints,
	} {
		g.Go(func() error { return run(ctx) })
	}
	if n.deps.FS == nil { // a simulation writes nothing to the real disk
		g.Go(func() error { return n.directoryWatch.KeepCopy(ctx, n.cfg.DataDir) })
	}
}

// close releases what New has opened itself, the last first.
func (n *Node) close() error {
	var err error
	for _, c := range slices.Backward(n.closers) {
		err = errors.Join(err, c.Close())
	}
	return err
}
