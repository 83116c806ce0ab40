package raftlog

// This file has the settings of a node, their defaults and their checks.

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/kv"
)

// Peer is one member of a group.
type Peer struct {
	ID   string // unique in the group for ever: an id of a member that lost its disk is better not used again
	Addr string // host:port that the other members dial
}

// Config is everything a Node needs. Zero values of the optional fields mean the
// defaults named beside them.
type Config struct {
	NodeID string // this node; one of Peers when Bootstrap is set
	Bind   string // address to listen on; empty means Advertise
	// Advertise is the address that the others dial. Empty means that of NodeID in Peers.
	Advertise string
	// Peers are the members to form the group from, this node among them. They are used
	// when there is no state yet; afterwards the members in the log count.
	Peers []Peer
	// Bootstrap forms the group from Peers if this node has no state and enough of the
	// others have none either. A node without state whose group exists joins it instead.
	Bootstrap bool
	Dir       string // folder of this node: log, state, snapshots

	StateMachine consensus.StateMachine
	Handler      consensus.Handler // for Ask; nil refuses with an empty answer
	NodeHandler  consensus.Handler // for AskNode, on any node; nil likewise
	// GuestHandler takes the place of NodeHandler for a node that is not a member, such as a removed one. With a handler,
	// such a node may also use ProbeNode. Nil refuses both.
	GuestHandler consensus.Handler
	// NewKeys are the prefixes of keys that are mostly asked for before they exist, such as the ids of requests. A filter
	// in memory, of an eighth of Tuning.CacheSize, answers for them without a read. If it has no room for all of
	// them, it answers for the first prefixes. They change no result.
	NewKeys []string
	// OrderedKeys are like NewKeys, for keys that mostly ascend within their series (see SeriesEnd), such as ids that
	// begin with a time. The filter needs only the recent ones, so it answers for them however many the state has.
	OrderedKeys []string
	// SeriesEnd returns the first key behind the series that a key belongs to, such as the numbered messages to one peer;
	// nil if there is none. Each series gets files of its own, so there should be a few dozen. It is called from any
	// goroutine and changes no result. Nil means that all keys are one series.
	SeriesEnd func(key []byte) []byte
	// StandingKeys has the first bytes of the keys that many commands read and few write, such as those of persons. With
	// SeriesEnd, the files of other new keys leave their place out, so that a read of them does not ask those.
	StandingKeys string
	// ResidentKeys are the prefixes of the records that commands read one by one and in no order, such as accounts. As
	// many as Tuning.ResidentSize has room for stay in memory, those of the first prefixes first. They change no result.
	ResidentKeys []string

	// FS is the file system that everything goes through: the log with its metadata, the
	// state, the snapshots. Nil means the operating system's.
	FS vfs.FS
	// Listen and Dial are the network. Nil means TCP.
	Listen func(network, addr string) (net.Listener, error)
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	// TLSServer and TLSClient protect the streams between members; the server's has to ask
	// for client certificates. Both nil means plain streams, which only a simulation may use.
	// Give each node one certificate of its own for both, or a removed node cannot be told from a member.
	TLSServer *tls.Config
	TLSClient *tls.Config
	// RenewTLSClient returns what replaces a TLSClient for the next stream, as GetConfigForClient does for a server. Nil
	// means that it never changes.
	RenewTLSClient func() *tls.Config
	// Clock is the wall clock that stamps are taken from. Nil means time.Now.
	Clock func() time.Time
	// CheckClock is called on an elected node before it first moves the log's time, which is last, by more than
	// consensus.ClockJumpMax. It blocks until the clock is confirmed, or returns false when ctx ends. Meanwhile the node
	// does not serve, but it accepts the commands that Timeless selects and gives them the log's time. Both may be nil.
	CheckClock func(ctx context.Context, last time.Time) bool
	Timeless   func(command []byte) bool
	// FirstCommand returns what a new leader applies, with that stamp, after all entries of earlier leaders and before
	// any other command. It may be asked more than once in a term. Nil, or a nil result, means nothing.
	FirstCommand func(stamp time.Time) []byte
	// History returns the name that the state machine has given to this log, or "" before that. It is called after Applied
	// and Reset. The name must depend only on the state, and only a restore may change it. Nodes with different names
	// reject each other's streams. Nil means no check.
	History func() string
	// OnDivergence is called before a node stops with ErrDiverged, while it can still propose commands. Its results
	// between the two times may be wrong. from is zero if it has not agreed with the others since its start. After an
	// error it is called again, for up to ten seconds. It may be nil.
	OnDivergence func(ctx context.Context, from, until time.Time) error
	// ExpectsCommands reports whether more commands are on their way. Then the leader leaves time between its entries, so
	// that commands share them: up to three times Tuning.Linger for each command of an average entry, and at most 32 ms.
	// It must not block. Nil means never.
	ExpectsCommands func() bool
	// SignSnapshot returns the content of consensus.SignatureName for the other files of a new snapshot. Nil, or an empty
	// result, leaves the snapshot unsigned. It may be called from two goroutines at once.
	SignSnapshot func(files []consensus.SnapshotFile) []byte

	Logger     *slog.Logger          // nil discards
	Registerer prometheus.Registerer // nil keeps the metrics unregistered
	Cache      *pebble.Cache         // shared block cache; nil means one of its own of CacheSize
	Tuning     Tuning
}

// Tuning has the time limits, sizes and counts that may be changed. A zero field means the
// default, which stands at the end of each comment.
type Tuning struct {
	Heartbeat      time.Duration // without a leader for this long: election. 1s
	Election       time.Duration // of a candidate; also bounds a transfer of leadership. Heartbeat
	LeaderLease    time.Duration // a leader without a majority steps down after this. Heartbeat/2
	CommitInterval time.Duration // how soon an idle follower learns what is committed. 20ms
	RPCTimeout     time.Duration // I/O deadline of raft's calls, and of status calls between members. 10s

	SnapshotInterval  time.Duration // how often raft looks whether a snapshot is due; drawn from [1,2) times this. 2m
	SnapshotThreshold uint64        // entries since the last snapshot that make one due, as 256 MiB of them do. 8192
	// TrailingLogs are the entries kept behind a snapshot, so that a follower needs no
	// snapshot after a short absence. Size it to (transfer + restore time) x entries per
	// second, else a slow follower asks for snapshots for ever. 10240
	TrailingLogs uint64

	SegmentSize  int   // bytes of one log file, preallocated. 64 MiB; 8 MiB is enough for tests and testnets
	MemTableSize int   // bytes of Pebble's memtable. 16 MiB
	CacheSize    int64 // bytes of the block cache when Cache is nil. 64 MiB
	ResidentSize int   // bytes for the records of ResidentKeys, taken as they are needed; 4 KiB to 32 GiB. None

	// ClockJumps accepts jumps of Config.Clock, for a testnet that moves the clocks of all members together.
	ClockJumps bool

	// Linger is how long the leader gathers commands for the next entry, and only while others are
	// under way: a command alone never waits, and the end of the others ends the waiting.
	// At most 10ms; negative switches it off. 2ms
	Linger time.Duration
	// EntriesInFlight is how many entries the leader has under way. 4
	EntriesInFlight int
	// MaxRPCsInFlight is raft's pipeline to each follower. 2, the library's default, caps a
	// group with 20 ms between members at 5,500 entries/s; 64 gives 21,000, and its buffered
	// channels make it unlikely that the pipeline gets stuck, a known fault (see LagAlarm).
	// 1 switches the pipeline off. 64
	MaxRPCsInFlight int
	// MaxAppendEntries bounds one append call, and so the memory for it: 32 packs of 512 KiB
	// are 16 MiB. In steady state EntriesInFlight bounds it anyway. 32
	MaxAppendEntries int
	LogCache         int // entries kept in memory to send to followers, since raft-wal reads from disk. 64

	// DiskLimit is how long a write of the log may be under way before the leader gives
	// its leadership away. 5s
	DiskLimit time.Duration
	// ScrubInterval is the time between two searches of all files of the node for damage. 1h
	ScrubInterval time.Duration
	ScrubRate     int // bytes a second that such a search reads at most. 16 MiB
	// LagAlarm is how many entries a follower may be behind before it counts as stuck when
	// it makes no progress for ten seconds. 1024
	LagAlarm uint64
	// DiskReserve: a disk with more free bytes is not full, even if 95 % of it are used. 2 GiB
	DiskReserve uint64
}

const (
	lingerMax        = 10 * time.Millisecond
	segmentMin       = 64 << 10
	inFlightMax      = 64
	peersMax         = 15 // members of one group; more only cost latency
	maxAppendEntries = 1024
)

// withDefaults returns t with its zero fields filled in.
func (t Tuning) withDefaults() Tuning {
	t.Heartbeat = cmp.Or(t.Heartbeat, time.Second)
	t.Election = cmp.Or(t.Election, t.Heartbeat)
	t.LeaderLease = cmp.Or(t.LeaderLease, t.Heartbeat/2)
	t.CommitInterval = cmp.Or(t.CommitInterval, 20*time.Millisecond)
	t.RPCTimeout = cmp.Or(t.RPCTimeout, 10*time.Second)
	t.SnapshotInterval = cmp.Or(t.SnapshotInterval, 2*time.Minute)
	t.SnapshotThreshold = cmp.Or(t.SnapshotThreshold, 8192)
	t.TrailingLogs = cmp.Or(t.TrailingLogs, 10240)
	t.SegmentSize = cmp.Or(t.SegmentSize, 64<<20)
	t.MemTableSize = cmp.Or(t.MemTableSize, 16<<20)
	t.CacheSize = cmp.Or(t.CacheSize, 64<<20)
	t.Linger = cmp.Or(t.Linger, 2*time.Millisecond)
	t.EntriesInFlight = cmp.Or(t.EntriesInFlight, 4)
	t.MaxRPCsInFlight = cmp.Or(t.MaxRPCsInFlight, 64)
	t.MaxAppendEntries = cmp.Or(t.MaxAppendEntries, 32)
	t.LogCache = cmp.Or(t.LogCache, 64)
	t.DiskLimit = cmp.Or(t.DiskLimit, 5*time.Second)
	t.DiskReserve = cmp.Or(t.DiskReserve, diskReserve)
	t.LagAlarm = cmp.Or(t.LagAlarm, 1024)
	t.ScrubInterval = cmp.Or(t.ScrubInterval, time.Hour)
	t.ScrubRate = cmp.Or(t.ScrubRate, 16<<20)
	return t
}

// withDefaults returns c with everything optional filled in.
func (c Config) withDefaults() Config {
	c.Tuning = c.Tuning.withDefaults()
	if c.FS == nil {
		c.FS = vfs.Default
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.Advertise = cmp.Or(c.Advertise, c.addrOf(c.NodeID))
	c.Bind = cmp.Or(c.Bind, c.Advertise)
	if c.Listen == nil {
		c.Listen = func(network, addr string) (net.Listener, error) {
			var lc net.ListenConfig
			return lc.Listen(context.Background(), network, addr)
		}
	}
	if c.Dial == nil {
		c.Dial = (&net.Dialer{Timeout: handshakeLimit}).DialContext
	}
	return c
}

func (c Config) addrOf(id string) string {
	for _, p := range c.Peers {
		if p.ID == id {
			return p.Addr
		}
	}
	return ""
}

// Validate says everything that is wrong with c, each wrapping ErrConfig, or nil.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	bad := func(wrong bool, format string, args ...any) {
		if wrong {
			errs = append(errs, fmt.Errorf("%w: "+format, append([]any{ErrConfig}, args...)...))
		}
	}
	bad(c.NodeID == "", "node id is empty")
	bad(c.Dir == "", "dir is empty")
	bad(c.StateMachine == nil, "state machine is missing")
	bad(c.Advertise == "", "no address to advertise: node %q is not among the peers", c.NodeID)
	bad(len(c.Peers) > peersMax, "%d peers, but the limit is %d", len(c.Peers), peersMax)
	bad((c.TLSServer == nil) != (c.TLSClient == nil), "one of the two TLS configs is missing")
	bad(c.TLSServer != nil && c.TLSServer.ClientAuth != tls.RequireAndVerifyClientCert,
		"the TLS server does not require client certificates from members")
	bad(c.Bootstrap && c.addrOf(c.NodeID) == "", "node %q is not among the peers that bootstrap the cluster", c.NodeID)
	seen := make(map[string]bool, 2*len(c.Peers))
	for _, p := range c.Peers {
		bad(p.ID == "" || p.Addr == "", "peer %q at %q is incomplete", p.ID, p.Addr)
		bad(seen["id "+p.ID] || seen["at "+p.Addr], "peer %q at %q is listed twice", p.ID, p.Addr)
		seen["id "+p.ID], seen["at "+p.Addr] = true, true
	}
	c.Tuning.validate(bad)
	return errors.Join(errs...)
}

func (t Tuning) validate(bad func(wrong bool, format string, args ...any)) {
	const least = 5 * time.Millisecond // of the raft library
	bad(t.Heartbeat < least || t.Election < t.Heartbeat, "heartbeat %v, election %v", t.Heartbeat, t.Election)
	bad(t.LeaderLease < least || t.LeaderLease > t.Heartbeat, "leader lease %v", t.LeaderLease)
	bad(t.CommitInterval < time.Millisecond, "commit interval %v", t.CommitInterval)
	bad(t.RPCTimeout <= 0, "rpc timeout %v", t.RPCTimeout)
	bad(t.SnapshotInterval < least, "snapshot interval %v", t.SnapshotInterval)
	bad(t.SegmentSize < segmentMin || t.SegmentSize > 1<<30, "segment size %d", t.SegmentSize)
	bad(t.MemTableSize < 64<<10 || t.MemTableSize > 1<<30, "memtable size %d", t.MemTableSize)
	bad(t.CacheSize < 0, "cache size %d", t.CacheSize)
	bad(t.ResidentSize != 0 && (t.ResidentSize < kv.ResidentBytesMin || int64(t.ResidentSize) > kv.ResidentBytesMax),
		"resident size %d", t.ResidentSize)
	bad(t.Linger > lingerMax, "linger %v, at most %v", t.Linger, lingerMax)
	bad(t.EntriesInFlight < 1 || t.EntriesInFlight > inFlightMax, "entries in flight %d", t.EntriesInFlight)
	bad(t.MaxRPCsInFlight < 1, "rpcs in flight %d", t.MaxRPCsInFlight)
	bad(t.MaxAppendEntries < t.EntriesInFlight || t.MaxAppendEntries > maxAppendEntries,
		"append entries %d", t.MaxAppendEntries)
	bad(t.LogCache < 1, "log cache %d", t.LogCache)
	bad(t.DiskLimit < least, "disk limit %v", t.DiskLimit)
	bad(t.ScrubInterval < time.Second, "scrub interval %v", t.ScrubInterval)
	bad(t.ScrubRate < 1, "scrub rate %d", t.ScrubRate)
}
