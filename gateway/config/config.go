// Package config reads and validates the configuration of one gateway node. The configuration is a single YAML file,
// which the node reads once at startup.
//
// Parsing is strict. Unknown fields, duplicate fields and values of the wrong type are rejected, except for the
// retired keys of earlier releases (retired.go). Validate reports all problems together, each with its field name.
// An optional field that is omitted gets a working default (see Default).
// Relative paths are resolved against the folder of the configuration file. docs/gateway.example.yaml describes every
// field. docs/reference/configuration.md is generated from that file and from its translation in zh.txt.
//
// Settings that must be identical on all nodes of a region, such as its rules and the current directory, are stored in
// the region's replicated state. The file only specifies where the first leader imports them from.
package config

//go:generate go test . -count=1 -run ^TestReferenceIsCurrent$ -rewrite

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-viper/mapstructure/v2"
	"github.com/knadh/koanf/parsers/yaml"
	"github.com/knadh/koanf/v2"
	yamlv3 "go.yaml.in/yaml/v3"

	"gongji/federation"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
	"gongji/internal/yamltext"
)

// FileMax is how large a configuration file may be, in bytes.
const FileMax = 1 << 20

// ErrInvalid: the configuration cannot be used; the text says what is wrong, a line each.
var ErrInvalid = errors.New("config: invalid configuration")

// Config is the configuration of one node.
type Config struct { //nolint:recvcheck // Only the methods that change paths need a pointer.
	Region    string     `yaml:"region"`     // six-digit code of the pooling region
	NodeID    string     `yaml:"node_id"`    // of this node; stands in peers
	DataDir   string     `yaml:"data_dir"`   // log, state and snapshots; one node's alone
	Listen    Listen     `yaml:"listen"`     // addresses of this node
	Peers     []Peer     `yaml:"peers"`      // all nodes of the region, this one included
	Kafka     Kafka      `yaml:"kafka"`      // the bus between the regions
	Directory Directory  `yaml:"directory"`  // the federation's signed directory
	Keys      Keys       `yaml:"keys"`       // this region's secret keys
	Crypto    Crypto     `yaml:"crypto"`     // the engine
	Adapter   Adapter    `yaml:"adapter"`    // what keeps the money
	RulesFile string     `yaml:"rules_file"` // a document of rules for a region that has none yet; empty: the built-in one
	Platforms []Platform `yaml:"platforms"`  // who may ask this region
	Unsigned  bool       `yaml:"unsigned"`   // unsigned requests speak for the region's platform; loopback only
	TLS       TLS        `yaml:"tls"`        // between the nodes of the region
	APITLS    APITLS     `yaml:"api_tls"`    // of the API; empty: plain HTTP, on loopback or behind a terminator
	Front     Front      `yaml:"front"`      // of listen.api_front
	National  National   `yaml:"national"`   // the national mobile-payment convention
	Log       Log        `yaml:"log"`        // what is logged
	Traces    Traces     `yaml:"traces"`     // OpenTelemetry
	Tuning    Tuning     `yaml:"tuning"`     // sizes
	Timing    Timing     `yaml:"timing"`     // time limits
	Sweep     Sweep      `yaml:"sweep"`      // the daily sweep of grants
	Rotation  Rotation   `yaml:"rotation"`   // of the keys at rest
	Audit     Audit      `yaml:"audit"`      // the audit log
	Evidence  Evidence   `yaml:"evidence"`   // what regions signed to each other
	Payments  Payments   `yaml:"payments"`   // archives of old payments
	Operators Operators  `yaml:"operators"`  // who may ask the operators' listener
	AdminTLS  APITLS     `yaml:"admin_tls"`  // of the operators' listener; empty: plain HTTP, on loopback

	// CoreDumps lets the system write this process's memory to disk when it crashes, keys and persons
	// included, and other programs of its user look into it. For a developer's machine only.
	CoreDumps bool `yaml:"core_dumps"`

	// ListenAnywhere is how an operator says that the plain API and the admin listener are behind
	// something that guards them. Without it both must stand on loopback.
	ListenAnywhere bool `yaml:"listen_anywhere"`

	Notices Notices `yaml:"notices"` // how platforms are called

	Upgrade Upgrade `yaml:"upgrade"` // when the region takes a newer effects version

	Backup Backup `yaml:"backup"` // continuous backup

	// FreshStart is a day in Beijing, as 2026-12-01. On that day only, nodes with empty folders become a new region
	// although the core system or a peer shows an earlier history.
	FreshStart string `yaml:"fresh_start"`

	// NewCore is a day in Beijing too. On that day only, the nodes accept a core system that lacks the region's earlier
	// holds, provided that none of these is unfinished.
	NewCore string `yaml:"new_core"`

	Retention Retention `yaml:"retention"` // when old data expires

	// SetupFile has the plan that two security officers approved when the region was created. It is imported once.
	SetupFile string `yaml:"setup_file,omitempty"`

	misleading []Misleading
	retired    []Retired
}

// Listen is where a node listens, as host:port.
type Listen struct {
	API   string `yaml:"api"`   // platforms
	Admin string `yaml:"admin"` // operators
	Peer  string `yaml:"peer"`  // nodes of the same region
	// APIFront is for trusted fronts that end their clients' TLCP and say whose certificate they saw; empty: none.
	APIFront string `yaml:"api_front"`
}

// Peer is one node of the region as the others reach it.
type Peer struct {
	ID   string `yaml:"id"`
	Addr string `yaml:"addr"` // host:port of its peer listener
	API  string `yaml:"api"`  // base address of its API, as http://10.0.0.1:18000: what Gongji-Leader tells
	// Site names the data centre in which the node runs. It is optional, and only used for warnings.
	Site string `yaml:"site,omitempty"`
}

// Directory is where the signed directory comes from, and who signs it.
type Directory struct {
	File      string `yaml:"file"`
	Roots     []Root `yaml:"roots"`
	Threshold int    `yaml:"threshold"` // how many of the roots must have signed
	// RequireCertificates: a directory whose keys have no certificates is not taken. Off is for a pilot that has no
	// authority yet.
	RequireCertificates bool `yaml:"require_certificates"`
}

// TrustedRoots returns the root's keys as directories are checked with them.
func (d Directory) TrustedRoots() (federation.Roots, error) {
	roots := federation.Roots{Threshold: d.Threshold}
	for _, r := range d.Roots {
		public, err := base64.StdEncoding.DecodeString(r.Public)
		if err != nil {
			return roots, fmt.Errorf("root %s: %w", r.ID, err)
		}
		roots.Keys = append(roots.Keys, federation.RootKey{ID: r.ID, Public: public})
	}
	return roots, roots.Check()
}

// Root is one key of the federation's root.
type Root struct {
	ID     string `yaml:"id"`
	Public string `yaml:"public"` // base64 of 04 ‖ x ‖ y
}

// Keys is where the region's secret keys are: in a folder of wrapped keys, which one of the two files
// opens; or in a module of their own, another process that never hands them out (crypto/hsm).
type Keys struct {
	Dir            string `yaml:"dir"`
	KEKFile        string `yaml:"kek_file"`        // key-encryption key, as written by crypto/keyfile
	PassphraseFile string `yaml:"passphrase_file"` // or a passphrase that it is derived from

	Module         string `yaml:"module"`           // unix:///path of the module's socket, instead of dir
	PINFile        string `yaml:"pin_file"`         // the PIN to work with the module's keys
	OfficerPINFile string `yaml:"officer_pin_file"` // the PIN to destroy keys; empty: this node cannot
	// VerifyInModule has the module's device verify the signatures of parcels, tickets, requests and logins too.
	VerifyInModule bool `yaml:"verify_in_module,omitempty"`
}

// ModuleScheme stands in front of the path of a module's socket.
const ModuleScheme = "unix://"

// Socket is the path of the module's socket; empty where the keys stand in a folder.
func (k Keys) Socket() string { return strings.TrimPrefix(k.Module, ModuleScheme) }

// Engines of cryptography.
const (
	EngineEMM  = "emm"
	EngineGMSM = "gmsm"
)

// Crypto chooses the engine.
type Crypto struct {
	Engine string `yaml:"engine"` // emm (default) or gmsm
	// VariableTime is how an operator says that secret keys may be worked with in a time that depends
	// on them: needed for engine gmsm, and for emm on a processor without AES instructions. Who can
	// measure closely enough may then learn a key.
	VariableTime bool `yaml:"variable_time"`
}

// TLS is what the nodes of a region show each other: TLS 1.3, both sides, one CA of the cluster.
type TLS struct {
	CertFile string `yaml:"cert_file"`
	KeyFile  string `yaml:"key_file"`
	CAFile   string `yaml:"ca_file"`
	// SharedCA: the CA serves other regions too. Only a certificate whose DNS names all begin with this region's code and
	// a dot counts as one of its nodes.
	SharedCA bool `yaml:"shared_ca"`
}

// Log says what is logged.
type Log struct {
	Level string `yaml:"level"` // debug, info, warn, error
}

// Tuning holds sizes. There is no switch for fsync: what is answered is on disk on a majority.
type Tuning struct {
	SnapshotEntries int           `yaml:"snapshot_entries"`   // entries between two snapshots
	TrailingEntries int           `yaml:"trailing_entries"`   // entries kept behind a snapshot for slow nodes
	SegmentBytes    int           `yaml:"segment_bytes"`      // of one file of the log, preallocated
	MemtableBytes   int           `yaml:"memtable_bytes"`     // of the state store, which has two
	CacheBytes      int           `yaml:"cache_bytes"`        // of the state store, beside its memtables
	ResidentMiB     int           `yaml:"resident_mib"`       // at most, for persons, grants and accounts; 0: none
	Linger          time.Duration `yaml:"linger"`             // a busy leader waits a multiple of it
	EntriesInFlight int           `yaml:"entries_in_flight"`  // to one follower, not yet answered
	DiskReserveMiB  int           `yaml:"disk_reserve_mib"`   // a disk with more free is not full, even at 95 %
	GCPercent       int           `yaml:"gc_percent"`         // of the Go runtime
	MemoryLimit     int           `yaml:"memory_limit_bytes"` // soft limit of the Go runtime; 0: none
	SnapshotEvery   time.Duration `yaml:"snapshot_every"`     // the newest snapshot gets no older; 0: the default
}

// Timing holds time limits of this node. How long a hold, a leg or a decision waits is protocol, equal on all
// nodes, and stands in packages payment and hold.
type Timing struct {
	Election     time.Duration `yaml:"election"`      // without a heartbeat, a follower stands for leader
	ResendAfter  time.Duration `yaml:"resend_after"`  // a message without an ack is sent again
	QueryTimeout time.Duration `yaml:"query_timeout"` // a look-up at the beneficiary's home
	Shutdown     time.Duration `yaml:"shutdown"`      // requests under way may end
	Drain        time.Duration `yaml:"drain"`         // a stopping node serves on while requests come
}

// Sweep is the leader's daily look at the insurance of everybody behind a grant.
type Sweep struct {
	FromHour        int `yaml:"from_hour"`         // it begins at this hour in Beijing
	GrantsPerSecond int `yaml:"grants_per_second"` // at most; each grant is seen from both sides
	// UnknownChecks is how many consecutive daily checks end the grants of an unknown or uninsured person.
	UnknownChecks int `yaml:"unknown_checks"`
}

// Rotation is the leader's walk through what an old key made, while a key at rest is replaced.
type Rotation struct {
	RecordsPerSecond int `yaml:"records_per_second"` // at most
}

// Audit says where lines of the audit log stand. Whatever leaves the state stands in files that every node writes and
// keeps until they expire; GB/T 22239 and the law ask for six months at least.
type Audit struct {
	ArchiveDir string `yaml:"archive_dir"` // files of the log; empty: audit below data_dir
	KeepDays   int    `yaml:"keep_days"`   // lines stay in the state at least that long
}

// Evidence says where the archives of evidence stand. Every node writes them, and keeps them until they expire.
type Evidence struct {
	ArchiveDir string `yaml:"archive_dir"` // files; empty: evidence below data_dir
	// KeepDays is how long evidence stays in the state. With 0, it stays until all nodes have its archive.
	KeepDays        int `yaml:"keep_days,omitempty"`
	ArchiveMessages int `yaml:"archive_messages"` // an archive is closed when the day is over, or after so many
}

// Payments says where the archives of old payments are stored.
type Payments struct {
	ArchiveDir string `yaml:"archive_dir"` // empty: payments below data_dir
}

// Operators names a region's first operators. All others are registered in the region's replicated state.
type Operators struct {
	// None turns the operators' login off: for a testnet, on loopback listeners only.
	None bool `yaml:"none"`
	// File names the first security officers, two at least: brought in while the region has fewer than two.
	File string `yaml:"file"`
	// CAFile has the CAs of the operators' tokens, and CRLFile has their revocation lists.
	CAFile  string `yaml:"ca_file"`
	CRLFile string `yaml:"crl_file"`
	// RequireCertificates rejects operators who have no token.
	RequireCertificates bool `yaml:"require_certificates"`
}

// Default is what a field has when the file leaves it out. It is not valid by itself: the file must say which node it
// is for and where that listens.
func Default() Config {
	return Config{
		Kafka:     Kafka{Replicas: 1},
		Directory: Directory{Threshold: 1, RequireCertificates: true},
		Crypto:    Crypto{Engine: EngineEMM},
		Adapter: Adapter{
			Kind: AdapterEmbedded,
			REST: REST{
				Timeout: 2 * time.Second, Attempts: 3, Connections: 16,
				NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true,
			},
			Postgres: Postgres{Schema: "gongji", Connections: 16, Timeout: 5 * time.Second, TakeAt: TakeAtHold},
			MySQL:    MySQL{Schema: "gongji", Connections: 16, Timeout: 5 * time.Second, TakeAt: TakeAtHold},
		},
		Log:    Log{Level: "info"},
		Traces: Traces{Percent: 100},
		Tuning: Tuning{
			SnapshotEntries: 65536,     // a restart replays seconds, not minutes
			TrailingEntries: 16384,     // a node that was away for some seconds needs no snapshot
			SegmentBytes:    64 << 20,  // as raft-wal has it
			MemtableBytes:   64 << 20,  // few flushes
			CacheBytes:      128 << 20, // hot records are in memory anyway
			ResidentMiB:     1024,      // more than half a million grants
			DiskReserveMiB:  2048,
			Linger:          2 * time.Millisecond,
			EntriesInFlight: 64, // 2 caps a slow network at a quarter
			GCPercent:       400,
			SnapshotEvery:   time.Hour,
		},
		Timing: Timing{
			Election:     time.Second,
			ResendAfter:  time.Second,
			QueryTimeout: 3 * time.Second,
			Drain:        5 * time.Second,
			Shutdown:     5 * time.Second,
		},
		Backup:   Backup{SnapshotEvery: time.Hour, KeepLast: 3, KeepDays: 7, KeepMonths: 6},
		Audit:    Audit{KeepDays: 183},
		Evidence: Evidence{ArchiveMessages: 50_000},              // about 20 MB a file
		Rotation: Rotation{RecordsPerSecond: 1000},               // ten million persons in three hours
		Sweep:    Sweep{GrantsPerSecond: 700, UnknownChecks: 30}, // ten million grants, both sides, in eight hours
	}
}

// Load reads the file, fills in the defaults, makes paths absolute and validates. Errors:
// ErrInvalid with everything that is wrong, or the file system's.
func Load(path string) (Config, error) {
	c, err := loadFile(path)
	if err != nil {
		return Config{}, err
	}
	return c, locate(path, cmp.Or(c.rejectRetired(), c.Validate()))
}

// LoadForRestore is Load, but never fails for a retired key. The file may come from a backup of any release.
func LoadForRestore(path string) (Config, error) {
	c, err := loadFile(path)
	if err != nil {
		return Config{}, err
	}
	return c, locate(path, c.Validate())
}

// LoadAdapter is Load for callers that need only the section adapter: the rest of the file may be missing, so that a
// core system can be tried before there is a node.
func LoadAdapter(path string) (Config, error) {
	c, err := loadFile(path)
	if err != nil {
		return Config{}, err
	}
	var p problems
	c.Adapter.validate(&p)
	return c, locate(path, p.err())
}

// fileText gives koanf a file that was already read.
type fileText []byte

// ReadBytes returns the content.
func (f fileText) ReadBytes() ([]byte, error) { return f, nil }

// Read is what koanf calls without a parser.
func (fileText) Read() (map[string]any, error) { return nil, errors.ErrUnsupported }

// loadFile reads a file of bounded size, and makes its relative paths absolute.
func loadFile(path string) (Config, error) {
	if _, err := os.Stat(path); err != nil {
		return Config{}, fmt.Errorf("config: %w", err)
	}
	c, err := Read(path)
	if err != nil {
		return Config{}, err
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return Config{}, fmt.Errorf("config: %w", err)
	}
	c.MakePathsAbsolute(filepath.Dir(absolute))
	return c, nil
}

// readText reads a file in the encoding in which an editor has saved it.
func readText(path string) ([]byte, error) {
	text, err := textfile.Read(path, FileMax)
	if err != nil {
		return nil, err
	}
	return textfile.DecodeText(text)
}

// keyDelimiter is in no name, so that names with dots are not paths.
const keyDelimiter = "\x00"

// Read reads the file over the defaults, and drops the retired keys. Relative paths stay, and nothing is
// validated. Load is what a node uses.
func Read(path string) (Config, error) {
	text, err := readText(path)
	if err != nil {
		return Config{}, fmt.Errorf("%w: %s: %w", ErrInvalid, path, err)
	}
	c, err := decode(text)
	if err != nil {
		return Config{}, fmt.Errorf("%w: %s: %w", ErrInvalid, path, cmp.Or(yamltext.Check(text), addLines(text, err)))
	}
	return c, nil
}

func decode(text []byte) (Config, error) {
	k, c := koanf.New(keyDelimiter), Default()
	if err := k.Load(fileText(text), yaml.Parser()); err != nil {
		return c, err
	}
	retired := dropRetired(k)
	if err := rejectFractions("", k.Raw()); err != nil {
		return c, err
	}
	err := k.UnmarshalWithConf("", &c, koanf.UnmarshalConf{
		Tag: "yaml",
		DecoderConfig: &mapstructure.DecoderConfig{
			ErrorUnused: true, IgnoreUntaggedFields: true,
			DecodeHook: mapstructure.StringToTimeDurationHookFunc(),
			MatchName:  func(key, field string) bool { return key == field }, // words are case-sensitive
		},
	})
	if err != nil {
		return c, explainDecoding(err)
	}
	c.misleading, c.retired = findMisleading(text, c), retired
	return c, nil
}

// rejectFractions checks a value of the file. No setting is a fraction, and the decoder would silently round one down.
func rejectFractions(key string, value any) error {
	var err error
	switch v := value.(type) {
	case float64:
		if v != math.Trunc(v) {
			return bilingual.Errorf("%s is %v: use a whole number, or put text in quotes", "请使用整数，文本请加引号", key[1:],
				v)
		}
	case map[string]any:
		for name, item := range v {
			err = errors.Join(err, rejectFractions(key+"."+name, item))
		}
	case []any:
		for i, item := range v {
			err = errors.Join(err, rejectFractions(fmt.Sprintf("%s[%d]", key, i), item))
		}
	}
	return err
}

// Encode writes the configuration as a file that Load reads back to the same value.
func (c Config) Encode() ([]byte, error) {
	out, err := yamlv3.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	return out, nil
}

// Peer returns the entry of that id among the peers.
func (c Config) Peer(id string) (Peer, bool) {
	for _, p := range c.Peers {
		if p.ID == id {
			return p, true
		}
	}
	return Peer{}, false
}
