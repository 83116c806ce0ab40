package topology

// This file makes the data folder of a federation, and empties it.

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/crypto/hsm"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/usage"
)

// Errors of a data folder.
var (
	// ErrForeign: the folder has files and no federation; nothing was changed.
	ErrForeign = usage.Errorf("topology: the directory is not empty and contains no federation")
	// ErrOther: the folder's federation was made with other settings.
	ErrOther = usage.Errorf("topology: the federation in this directory was created with different settings")
)

// Plan has the settings of a federation. The folder keeps them, since a federation that is started again needs the
// addresses that stand in its logs.
type Plan struct {
	BasePort     int    `json:"base_port"`
	Kafka        string `json:"kafka"` // a real broker's address; "" for the embedded one
	LoadAccounts int    `json:"load_accounts"`
	Cores        bool   `json:"cores,omitempty"`   // the regions have their own core systems
	Sandbox      bool   `json:"sandbox,omitempty"` // it has the magic bills of package sandbox
	// Database stores Beijing's accounts if the plan has core systems. See CoreDatabase.
	Database string `json:"database,omitempty"`
	// Sites has the codes of the regions that have five nodes in three sites, separated by commas.
	Sites string `json:"sites,omitempty"`
	// Backups has the codes of the regions that have continuous backup, separated by commas.
	Backups string `json:"backups,omitempty"`
	// NoCenter leaves the clearing center out of the first directory, so the regions clear in rounds.
	NoCenter bool `json:"no_center,omitempty"`
	// Platform registers the load generator as a platform that signs its requests and uses mutual TLS.
	Platform bool `json:"platform,omitempty"`
	// Device means that the regions' keys are in a device. MakeWithModules sets it.
	Device bool `json:"device,omitempty"`
}

// Brokers are the addresses of the bus.
func (p Plan) Brokers() []string {
	if p.Kafka != "" {
		return []string{p.Kafka}
	}
	return []string{KafkaAddress(p.BasePort)}
}

// Validate returns an error that names the setting that is not valid.
func (p Plan) Validate() error {
	if p.BasePort < 1024 || p.BasePort > 65535-portSpan {
		return usage.Errorf("topology: the base port must be 1024 to %d", 65535-portSpan)
	}
	if p.LoadAccounts < 3 || p.LoadAccounts > LoadAccountsMax {
		return usage.Errorf("topology: the load needs 3 to %d accounts", LoadAccountsMax)
	}
	if p.CoreDatabase() != DatabasePostgres && !p.UsesMySQL() {
		return usage.Errorf("topology: unknown database %q; choose postgres, mysql or mariadb", p.Database)
	}
	return nil
}

// ReadPlan reads the settings of the folder's federation; false if there is none.
func ReadPlan(dir string) (Plan, bool, error) {
	raw, err := os.ReadFile(filepath.Clean(Layout{dir}.State()))
	if errors.Is(err, fs.ErrNotExist) {
		return Plan{}, false, nil
	}
	if err != nil {
		return Plan{}, false, fmt.Errorf("topology: %w", err)
	}
	var p Plan
	if err := json.Unmarshal(raw, &p); err != nil {
		return Plan{}, false, fmt.Errorf("topology: %s: %w", Layout{dir}.State(), err)
	}
	return p, true, p.Validate()
}

// Clear empties the folder if it holds a federation. Errors: ErrForeign, the file system's.
func Clear(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	if _, err = os.Stat(Layout{dir}.State()); err != nil {
		return usage.Errorf("%w: %s", ErrForeign, dir)
	}
	// The file that marks the folder is removed last: a folder that was emptied in part can be emptied again.
	for _, e := range entries {
		if e.Name() != filepath.Base(Layout{dir}.State()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	if err = errors.Join(err, os.Remove(Layout{dir}.State())); err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	return nil
}

// Make makes a federation in an empty or missing folder. Keys, certificates and directory are valid from about now on.
// The regions insure more beside the people of the session and of the load.
func Make(dir string, plan Plan, now time.Time, more ...Person) error {
	return MakeWithModules(dir, plan, now, nil, more...)
}

// OpenModule connects to the empty key module of a region. The caller closes the client.
type OpenModule func(region string) (*hsm.Client, error)

// MakeWithModules is like Make, but generates the regions' keys in key modules unless open is nil. It calls open in the
// order of Regions. The caller must then name the modules in the nodes' configurations.
func MakeWithModules(dir string, plan Plan, now time.Time, open OpenModule, more ...Person) error {
	plan.Device = open != nil
	if err := plan.Validate(); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	m := &folderMaker{layout: Layout{absolute}, plan: plan, now: now, more: more, open: open}
	// The file that marks the folder is written first, so that an interrupted Make can be cleared. Complete reports
	// whether it was finished.
	if err := writeJSON(m.layout.State(), plan); err != nil {
		return err
	}
	for _, step := range []func() error{m.makeSecrets, m.writePeople, m.writeCoreFiles, m.writeRules, m.writeConfigs} {
		if err := step(); err != nil {
			return err
		}
	}
	if plan.Platform {
		if err := AddPlatform(m.layout, plan, now); err != nil {
			return err
		}
	}
	return WriteFile(m.layout.completeFile(), nil)
}

// IsComplete reports whether Make has finished the folder.
func IsComplete(dir string) bool {
	_, err := os.Stat(Layout{dir}.completeFile())
	return err == nil
}

func (l Layout) completeFile() string { return filepath.Join(l.Dir, "made") }

// folderMaker makes one folder.
type folderMaker struct {
	layout Layout
	plan   Plan
	now    time.Time
	root   config.Root
	more   []Person
	open   OpenModule // nil for key files
}

func (m *folderMaker) makeSecrets() error {
	keys := map[string][]federation.Key{}
	certifier, err := newCertifier(m.now.Add(-validBefore), m.now)
	if err != nil {
		return err
	}
	for _, r := range Regions() {
		if keys[r.Code], err = m.makeKeys(certifier, r.Code); err != nil {
			return err
		}
		if err = m.makeCertificates(r); err != nil {
			return err
		}
	}
	if err = m.makeFourth(certifier); err != nil {
		return err
	}
	root, err := makeDirectory(m.layout, m.plan, keys, certifier, m.now)
	m.root = root
	return err
}

func (m *folderMaker) makeKeys(a *certifier, code string) ([]federation.Key, error) {
	if m.open == nil {
		return a.makeRegionKeys(m.layout.Region(code), code, m.now)
	}
	if err := makeRegionFolder(m.layout.Region(code)); err != nil {
		return nil, err
	}
	module, err := m.open(code)
	if err != nil {
		return nil, err
	}
	keys, err := a.fillRing(module, code, m.now)
	return keys, errors.Join(err, module.Close())
}

func (m *folderMaker) makeCertificates(r Region) error {
	ca, err := newAuthority(m.layout.Region(r.Code), "testnet "+r.Code, m.now)
	if err != nil {
		return err
	}
	for _, n := range m.plan.Nodes() {
		if n.Region != r.Code {
			continue
		}
		if err := os.MkdirAll(m.layout.Node(n.ID), 0o700); err != nil {
			return fmt.Errorf("topology: %w", err)
		}
		if err := ca.issueCertificate(m.layout.Node(n.ID), n.ID); err != nil {
			return err
		}
	}
	return nil
}

// writePeople writes the people of each region, and the pairs for the load.
func (m *folderMaker) writePeople() error {
	files := map[string]*config.People{}
	for _, r := range Regions() {
		files[r.Code] = &config.People{}
	}
	seen := map[string]bool{}
	add := func(p Person) {
		if seen[p.IDNumber] {
			return
		}
		seen[p.IDNumber] = true
		file := files[p.Region]
		file.People = append(file.People, config.Person{
			IDNumber: p.IDNumber, Name: p.Name, Scheme: p.Scheme, Status: p.Status,
			Balance: p.Balance, YearOpening: p.YearOpening, Family: p.Family, IDType: p.IDType,
		})
	}
	son, mother := WalletPeople()
	for _, p := range slices.Concat(People(), []Person{son, mother}, m.more) {
		add(p)
	}
	pairs := LoadPairs(m.plan.LoadAccounts)
	for _, pair := range pairs {
		add(pair.Payer)
		add(pair.Beneficiary)
	}
	for code, file := range files {
		if err := writeJSON(filepath.Join(m.layout.Region(code), peopleName), file); err != nil {
			return err
		}
	}
	return writeJSON(m.layout.LoadPairs(), pairs)
}

// regionRules is a rules file as a gateway imports it.
type regionRules struct {
	Region        string `json:"region"`
	EffectiveFrom string `json:"effective_from"`
	Rules
	Consent       string             `json:"consent"`
	Commitment    commitment         `json:"commitment"`
	Institutions  []institution      `json:"institutions"`
	EmergencyDays int                `json:"emergency_days"`
	Premiums      map[string]premium `json:"premiums"`
	Sources       map[string]string  `json:"sources"`
}

// premium is a premium that is collected once a year, in a season.
type premium struct {
	Amount     string `json:"amount"`
	Year       int    `json:"insured_year"`
	SeasonFrom string `json:"season_from"` // month and day
	SeasonTo   string `json:"season_to"`
}

type commitment struct {
	Version string `json:"version"`
	Text    string `json:"text"`
	TextZH  string `json:"text_zh"`
}

type institution struct {
	Code     string   `json:"code"`
	Name     string   `json:"name"`
	Kind     string   `json:"kind"`
	Purposes []string `json:"purposes"`
}

func (m *folderMaker) writeRules() error {
	for _, r := range Regions() {
		file := regionRules{
			Region: r.Code, EffectiveFrom: rulesFrom, Rules: r.Rules, Consent: "payer",
			Commitment:    commitment{Version: "2026-01", Text: commitmentText, TextZH: commitmentTextZH},
			EmergencyDays: emergencyDays,
			Premiums:      map[string]premium{"resident_premium": choosePremium(r.Code, m.now)},
			Sources:       map[string]string{},
		}
		for _, figure := range []string{
			"annual_share", "retained_floor", "visit_limits", "decide_within_seconds_max", "purposes", "relations", "hotline",
			"consent", "emergency_days", "premiums",
		} {
			file.Sources[figure] = "the testnet's own figures, after R-02, R-09, R-14, R-16, R-17, R-20"
		}
		keys := m.plan.walletRules(r.Code)
		for key := range keys {
			file.Sources[key] = "the testnet's own choice, after R-10, R-12 and R-29"
		}
		for _, i := range r.Institutions() {
			file.Institutions = append(file.Institutions, institution{i.Code, i.Name, i.Kind, i.Purposes})
		}
		fixed, err := json.Marshal(file)
		if err = errors.Join(err, json.Unmarshal(fixed, &keys)); err != nil { // adds them to the optional keys
			return fmt.Errorf("topology: %w", err)
		}
		if err = writeJSON(filepath.Join(m.layout.Region(r.Code), rulesName), keys); err != nil {
			return err
		}
	}
	return nil
}

func (m *folderMaker) writeConfigs() error {
	for _, n := range m.plan.Nodes() {
		c, err := m.nodeConfig(n).Encode()
		if err != nil {
			return err
		}
		if err := WriteFile(m.layout.Config(n.ID), c); err != nil {
			return err
		}
		if _, err := config.Load(m.layout.Config(n.ID)); err != nil {
			return err
		}
	}
	return nil
}

// nodeConfig is a node's configuration. Sizes are small, since nine nodes share one machine. Paths are relative, so
// that the folder can be moved.
func (m *folderMaker) nodeConfig(n Node) config.Config {
	region := filepath.Join("..", "..", "regions", n.Region)
	c := config.Default()
	c.Region, c.NodeID, c.DataDir = n.Region, n.ID, "data"
	c.Listen = config.Listen{API: n.API, Admin: n.Admin, Peer: n.Peer}
	for _, peer := range m.plan.Nodes() {
		if peer.Region == n.Region {
			c.Peers = append(c.Peers, config.Peer{ID: peer.ID, Addr: peer.Peer, API: peer.APIURL(), Site: peer.Site})
		}
	}
	c.Kafka.Brokers, c.Kafka.CreateTopics = m.plan.Brokers(), true
	c.Directory.File = filepath.Join("..", "..", filepath.Base(m.layout.Directory()))
	c.Directory.Roots = []config.Root{m.root}
	c.Crypto.VariableTime = emm.CheckPlatform() != nil // without constant-time SM4 the testnet runs too, with a warning
	c.Keys.Dir, c.Keys.KEKFile = filepath.Join(region, keysName), filepath.Join(region, kekName)
	c.Adapter = m.adapterConfig(n, region)
	c.RulesFile, c.National.SecretsFile = filepath.Join(region, rulesName), filepath.Join(region, appSecretsName)
	c.TLS = config.TLS{CertFile: certName, KeyFile: keyName, CAFile: filepath.Join(region, caName)}
	if slices.Contains(strings.Split(m.plan.Backups, ","), n.Region) {
		c.Backup.Target = filepath.Join(region, "backups")
	}
	c.Unsigned, c.Operators.None, c.Notices.AllowLocal = true, true, true
	c.Tuning.SegmentBytes = 8 << 20 // raft-wal allocates each file in full
	// raft-wal also keeps the write buffer of each file until the log is cut, and small files are many.
	c.Tuning.SnapshotEntries, c.Tuning.TrailingEntries = 4096, 1024
	c.Tuning.MemtableBytes = 8 << 20
	c.Tuning.CacheBytes, c.Tuning.ResidentMiB = 8<<20, 8
	return c
}

func writeJSON(path string, v any) error {
	raw, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	return WriteFile(path, append(raw, '\n'))
}
