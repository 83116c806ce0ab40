package config

// This file checks a configuration, and names every fault with its field, so that one run finds them all.

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"gongji/internal/bilingual"
)

// Bounds of lists.
const (
	peersMax     = 9 // a group larger than that gets slower, not safer
	brokersMax   = 64
	rootsMax     = 16
	platformsMax = 4096
	publicSize   = 65 // 04 ‖ x ‖ y
)

var (
	regionForm = regexp.MustCompile(`^[1-9][0-9]{5}$`)
	nameForm   = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)
	schemaForm = regexp.MustCompile(`^[a-z][a-z0-9_]{0,62}$`)
)

// problems are the faults found so far, each with its field.
type problems []error

func (p *problems) add(field, format string, args ...any) {
	p.addError(field, fmt.Errorf(format, args...))
}

func (p *problems) addError(field string, err error) {
	*p = append(*p, fmt.Errorf("%s: %w", field, err))
}

// checkPair is check with a text in both languages.
func (p *problems) checkPair(ok bool, field, en, zh string) {
	if !ok {
		p.addError(field, bilingual.Errorf("%s", "%s", bilingual.Text{EN: en, ZH: zh}))
	}
}

func (p *problems) check(ok bool, field, format string, args ...any) {
	if !ok {
		p.add(field, format, args...)
	}
}

// checkRange checks a value that has a lowest and a highest.
func checkRange[T cmp.Ordered](p *problems, field string, value, low, high T) {
	if value < low || value > high {
		p.add(field, "must be between %v and %v", low, high)
	}
}

// checkName checks an id or a name of a program.
func (p *problems) checkName(field, name string) {
	p.check(nameForm.MatchString(name), field, "must be 1 to 64 characters from A-Z a-z 0-9 . _ -")
}

func (p *problems) require(value, field string) { p.check(value != "", field, "is missing") }

// sweepRateMax bounds what a sweep may ask of a core system in a second.
const sweepRateMax = 100_000

// archiveMessagesMax bounds a file of evidence: about a GB.
const archiveMessagesMax = 1_000_000

// keepDaysMax bounds how long lines of the audit log stand in the state: ten years.
const keepDaysMax = 3660

// Validate returns nil, or ErrInvalid with every fault, each on its line with its field. It looks
// at the values only, never at the files that they name.
func (c Config) Validate() error {
	var p problems
	p.check(regionForm.MatchString(c.Region), "region", "must be a six-digit code in quotes")
	p.checkName("node_id", c.NodeID)
	p.require(c.DataDir, "data_dir")
	for _, setting := range [][2]string{{"fresh_start", c.FreshStart}, {"new_core", c.NewCore}} {
		_, notDay := time.Parse(time.DateOnly, setting[1])
		p.check(setting[1] == "" || notDay == nil, setting[0], "must be a date in quotes, such as \"2026-12-01\"")
	}
	c.validateAddresses(&p)
	c.validatePeers(&p)
	c.Traces.validate(&p)
	c.validateFederation(&p)
	c.validateRegion(&p)
	c.validatePlatforms(&p)
	c.validateTLS(&p)
	c.validateFront(&p)
	p.check(!c.Operators.None || isLoopback(c.Listen.Admin), "operators.none",
		"is allowed only when listen.admin is a loopback address")
	p.check(c.Operators.None == (c.Operators.File == ""), "operators.file",
		"must name the file with the first security officers (on a testnet, set operators.none instead)")
	p.check(c.Operators.CAFile != "" || c.Operators.CRLFile == "" && !c.Operators.RequireCertificates, "operators.ca_file",
		"is required with operators.crl_file or operators.require_certificates")
	p.check(!c.Operators.None || c.Operators.CAFile == "", "operators.ca_file",
		"has no effect with operators.none: remove one of them")
	c.Backup.validate(&p)
	c.Backup.validateOffload(&p, c.DataDir)
	c.Retention.validate(&p)
	c.Tuning.validate(&p)
	c.Timing.validate(&p)
	checkRange(&p, "sweep.from_hour", c.Sweep.FromHour, 0, 23)
	checkRange(&p, "sweep.grants_per_second", c.Sweep.GrantsPerSecond, 1, sweepRateMax)
	checkRange(&p, "sweep.unknown_checks", c.Sweep.UnknownChecks, 1, 3650)
	checkRange(&p, "rotation.records_per_second", c.Rotation.RecordsPerSecond, 1, sweepRateMax)
	checkRange(&p, "audit.keep_days", c.Audit.KeepDays, 1, keepDaysMax)
	checkRange(&p, "evidence.keep_days", c.Evidence.KeepDays, 0, keepDaysMax)
	checkRange(&p, "evidence.archive_messages", c.Evidence.ArchiveMessages, 1, archiveMessagesMax)
	return p.err()
}

// err is nil, or ErrInvalid with every fault on its line.
func (p *problems) err() error {
	if len(*p) == 0 {
		return nil
	}
	return fmt.Errorf("%w:\n  %w", ErrInvalid, bilingual.List(*p, "\n  "))
}

func (c Config) validateAddresses(p *problems) {
	seen := map[string]string{}
	listens := []struct{ field, addr string }{
		{"listen.api", c.Listen.API},
		{"listen.admin", c.Listen.Admin},
		{"listen.peer", c.Listen.Peer},
		{"listen.api_front", c.Listen.APIFront},
	}
	if c.Listen.APIFront == "" {
		listens = listens[:3]
	}
	for _, l := range listens {
		if !isHostPort(l.addr) {
			p.add(l.field, "must be host:port")
			continue
		}
		if other, twice := seen[l.addr]; twice {
			p.add(l.field, "is the same address as %s", other)
		}
		seen[l.addr] = l.field
	}
	if c.Unsigned && !isLoopback(c.Listen.API) {
		p.add("unsigned", "is allowed only when listen.api is a loopback address")
	}
	if c.ListenAnywhere {
		return
	}
	if c.APITLS.ClientCAFile == "" && isHostPort(c.Listen.API) && !isLoopback(c.Listen.API) {
		p.add("listen.api", "is not a loopback address and has no mutual TLS: set api_tls with client_ca_file, or set "+
			"listen_anywhere if something else protects the listener")
	}
	if c.AdminTLS.CertFile == "" && isHostPort(c.Listen.Admin) && !isLoopback(c.Listen.Admin) {
		p.add("listen.admin", "is not a loopback address and has no TLS: set admin_tls, or set listen_anywhere if "+
			"something else protects the listener")
	}
}

// siteForm allows Chinese names too. Its length is checked separately, because a pattern with a count would take
// milliseconds to compile whenever a command starts.
var siteForm = regexp.MustCompile(`^[\p{L}\p{N}._-]*$`)

const siteMax = 64

func (c Config) validatePeers(p *problems) {
	p.check(len(c.Peers) > 0 && len(c.Peers) <= peersMax, "peers", "must list 1 to %d nodes", peersMax)
	ids, addrs := map[string]bool{}, map[string]bool{}
	for i, peer := range c.Peers {
		field := "peers[" + strconv.Itoa(i) + "]"
		p.checkName(field+".id", peer.ID)
		p.check(!ids[peer.ID], field+".id", "is a duplicate")
		p.check(isHostPort(peer.Addr), field+".addr", "must be host:port")
		p.check(!addrs[peer.Addr], field+".addr", "is a duplicate")
		p.check(isBaseURL(peer.API), field+".api", "must be http://host:port or https://host:port")
		p.check(siteForm.MatchString(peer.Site) && utf8.RuneCountInString(peer.Site) <= siteMax, field+".site",
			"must be at most 64 characters from letters, digits and . _ -")
		ids[peer.ID], addrs[peer.Addr] = true, true
	}
	p.check(ids[c.NodeID], "peers", "must contain node_id")
}

func (c Config) validateFederation(p *problems) {
	c.Kafka.validate(p)
	p.require(c.Directory.File, "directory.file")
	n := len(c.Directory.Roots)
	p.check(n > 0 && n <= rootsMax, "directory.roots", "must list 1 to %d keys", rootsMax)
	p.check(c.Directory.Threshold >= 1 && c.Directory.Threshold <= max(n, 1), "directory.threshold",
		"must be between 1 and the number of roots")
	ids := map[string]bool{}
	for i, r := range c.Directory.Roots {
		field := "directory.roots[" + strconv.Itoa(i) + "]"
		p.checkName(field+".id", r.ID)
		p.check(!ids[r.ID], field+".id", "is a duplicate")
		p.check(isPublicKey(r.Public), field+".public", "must be an SM2 public key (04 ‖ x ‖ y) in base64")
		ids[r.ID] = true
	}
}

func (c Config) validateRegion(p *problems) {
	c.Keys.validate(p)
	p.check(slices.Contains([]string{EngineEMM, EngineGMSM}, c.Crypto.Engine), "crypto.engine", "must be emm or gmsm")
	p.check(c.Crypto.Engine != EngineGMSM || c.Crypto.VariableTime, "crypto.variable_time",
		"must be true for engine gmsm, which does not process secret keys in constant time")
	c.Adapter.validate(p)
	p.check(slices.Contains([]string{"debug", "info", "warn", "error"}, c.Log.Level), "log.level",
		"must be debug, info, warn or error")
}

func (k Keys) validate(p *problems) {
	if k.Module == "" {
		p.check(k.Dir != "", "keys.dir", "is required unless keys.module is set")
		p.check((k.KEKFile == "") != (k.PassphraseFile == ""), "keys",
			"must have exactly one of kek_file and passphrase_file")
		p.check(k.PINFile == "" && k.OfficerPINFile == "", "keys.pin_file", "is allowed only with keys.module")
		p.check(!k.VerifyInModule, "keys.verify_in_module", "is allowed only with keys.module")
		return
	}
	path, ok := strings.CutPrefix(k.Module, ModuleScheme)
	p.check(ok && strings.HasPrefix(path, "/") && len(path) <= socketMax, "keys.module",
		"must be unix:// followed by an absolute path of at most %d bytes", socketMax)
	p.check(k.Dir == "" && k.KEKFile == "" && k.PassphraseFile == "", "keys",
		"must specify either a folder or a key module, but not both")
	p.require(k.PINFile, "keys.pin_file")
}

// socketMax is the longest path of a Unix socket, in bytes.
const socketMax = 107

func (c Config) validateTLS(p *problems) {
	p.require(c.TLS.CertFile, "tls.cert_file")
	p.require(c.TLS.KeyFile, "tls.key_file")
	p.require(c.TLS.CAFile, "tls.ca_file")
	p.check((c.APITLS.CertFile == "") == (c.APITLS.KeyFile == ""), "api_tls",
		"must have both cert_file and key_file, or neither")
	p.check((c.AdminTLS.CertFile == "") == (c.AdminTLS.KeyFile == ""), "admin_tls",
		"must have both cert_file and key_file, or neither")
	p.check(c.AdminTLS.ClientCAFile == "" || c.AdminTLS.CertFile != "", "admin_tls.client_ca_file", "requires cert_file")
	p.check(c.APITLS.ClientCAFile == "" || c.APITLS.CertFile != "", "api_tls.client_ca_file", "requires cert_file")
	checkMinTLS(p, "api_tls.min_tls", c.APITLS.MinTLS)
	p.checkPair(c.APITLS.MinTLS == "" || c.APITLS.CertFile != "", "api_tls.min_tls", "requires cert_file",
		"须同时设置 cert_file")
	p.checkPair(c.AdminTLS.MinTLS == "" || c.AdminTLS.MinTLS == "1.3", "admin_tls.min_tls",
		"must be empty, because this listener requires TLS 1.3", "应留空，该端口要求 TLS 1.3")
}

func (t Tuning) validate(p *problems) {
	checkRange(p, "tuning.snapshot_entries", t.SnapshotEntries, 16, 1<<24)
	checkRange(p, "tuning.trailing_entries", t.TrailingEntries, 1, 1<<24)
	checkRange(p, "tuning.segment_bytes", t.SegmentBytes, 4<<20, 1<<30) // one entry must fit with room
	checkRange(p, "tuning.memtable_bytes", t.MemtableBytes, 1<<20, 1<<30)
	checkRange(p, "tuning.cache_bytes", t.CacheBytes, 1<<20, 1<<36)
	checkRange(p, "tuning.resident_mib", t.ResidentMiB, 0, 32<<10)
	checkRange(p, "tuning.disk_reserve_mib", t.DiskReserveMiB, 0, 1<<30)
	checkRange(p, "tuning.entries_in_flight", t.EntriesInFlight, 1, 1024)
	checkRange(p, "tuning.gc_percent", t.GCPercent, 10, 2000)
	checkRange(p, "tuning.memory_limit_bytes", t.MemoryLimit, 0, 1<<40)
	checkRange(p, "tuning.linger", t.Linger, 0, 100*time.Millisecond)
	if t.SnapshotEvery != 0 {
		checkRange(p, "tuning.snapshot_every", t.SnapshotEvery, time.Second, 24*time.Hour)
	}
}

func (t Timing) validate(p *problems) {
	checkRange(p, "timing.election", t.Election, 50*time.Millisecond, time.Minute)
	checkRange(p, "timing.resend_after", t.ResendAfter, 50*time.Millisecond, time.Minute)
	checkRange(p, "timing.query_timeout", t.QueryTimeout, 100*time.Millisecond, time.Minute)
	checkRange(p, "timing.drain", t.Drain, 0, time.Minute)
	checkRange(p, "timing.shutdown", t.Shutdown, 0, time.Minute)
}

func isHostPort(addr string) bool {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	n, err := strconv.Atoi(port)
	return err == nil && n >= 0 && n <= 65535
}

// isLoopback judges the text alone: any name but localhost could resolve to another address later, so only localhost
// counts.
func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

func isBaseURL(s string) bool {
	u, err := url.Parse(s)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.Path == "" && u.RawQuery == ""
}

func isPublicKey(s string) bool {
	b, err := base64.StdEncoding.DecodeString(s)
	return err == nil && len(b) == publicSize && b[0] == 4
}
