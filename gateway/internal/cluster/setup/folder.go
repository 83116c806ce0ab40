package setup

// This file has what a node's folder contains during the setup, and turns a release into the node's files.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"gongji/crypto"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// Files of the setup. Commands write only the state, and the waiting node only the progress. Both are removed at the
// end.
const (
	stateFile    = "setup-state.json"
	progressFile = "setup-progress.json"
	AuditFile    = "setup-audit.jsonl"
	// StagedConfig becomes the configuration when everything else is in place.
	StagedConfig = kit.ConfigFile + ".new"
	// UsedFolder has the files in which a change would have no effect, because they are read only once.
	UsedFolder = "used-at-setup"

	kitRules     = "rules.yaml"
	initialRules = UsedFolder + "/initial-rules.yaml"
)

const (
	// FileMax limits the files of the setup and a release, in bytes.
	FileMax      = 4 * kit.SizeMax
	auditFileMax = 256 << 10
)

// Folder is a node's folder.
type Folder string

// Path returns the path of a file in the folder.
func (f Folder) Path(name string) string { return filepath.Join(string(f), name) }

// Has reports whether a file exists.
func (f Folder) Has(name string) bool {
	_, err := os.Stat(f.Path(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// InSetup reports whether a setup has begun in the folder and has not ended.
func (f Folder) InSetup() bool { return f.Has(stateFile) }

// State is a node's state during the setup.
type State struct {
	Keys    NodeKeys `json:"keys"`
	SealKey []byte   `json:"seal_key"`        // the private key of Keys.Seal
	KEK     string   `json:"kek,omitempty"`   // the file of the key-encryption key, if it is not in the folder
	Token   string   `json:"token,omitempty"` // of a node that joins
	Draft   *Draft   `json:"draft,omitempty"` // of the founder

	Module config.Keys `json:"module,omitzero"` // of the node's device, if it has one
}

var errNeedsDevice = bilingual.Errorf("the region's keys need its cryptographic device: start gateway-sdf, repeat "+
	"this node's gateway region command with --keys and --pin-file, and start the node again (docs/operations/device.md)",
	"本统筹区的密钥依赖密码设备：请启动 gateway-sdf，加上 --keys 和 --pin-file 重新执行本节点的 gateway region 命令，"+
		"然后重新启动节点（docs/operations/device.zh-CN.md）")

// CheckDevice returns an error if the keys need a device, and the node has named none.
func (s State) CheckDevice(keys kit.Keys) error {
	if keys.NeedsDevice && s.Module.Module == "" {
		return errNeedsDevice
	}
	return nil
}

// Draft is a region that the founder has prepared.
type Draft struct {
	Plan   Plan                    `json:"plan"`
	Tokens []access.NodeInvitation `json:"tokens"`
	Chain  []byte                  `json:"chain"` // the certificates with which the founder serves, PEM
	Files  map[string][]byte       `json:"files"` // of the kit

	Content []byte              `json:"content,omitempty"`
	Issuer  access.SealedSecret `json:"issuer,omitzero"`
	Request []byte              `json:"request,omitempty"` // the join request
	// Reply has the files that the authority's reply adds to Files or replaces.
	Reply map[string][]byte `json:"reply,omitempty"`
	Login config.KafkaSASL  `json:"login,omitzero"` // from the reply

	// Inputs are the user's files in the folder, and Private are those that name a person or have a login.
	Inputs  []string `json:"inputs,omitempty"`
	Private []string `json:"private,omitempty"`

	Locked *kit.Locked `json:"locked,omitempty"` // of a restore

	// Outdated has the digests of the used tokens that name an earlier address or CA of the founder.
	Outdated []string `json:"outdated,omitempty"`
}

// Write replaces a file atomically and durably. Only the owner can read it.
func (f Folder) Write(name string, content []byte) error {
	file, err := os.CreateTemp(string(f), filepath.Base(name)+".*.part")
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return f.rename(file.Name(), name)
}

func (f Folder) rename(path, name string) error {
	if err := os.Rename(path, f.Path(name)); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(f.Path(name)))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (f Folder) writeJSON(name string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return f.Write(name, text)
}

// readJSON leaves v unchanged if the file is missing.
func (f Folder) readJSON(name string, v any) error {
	text, err := textfile.Read(f.Path(name), FileMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path(name), err)
	}
	return nil
}

// ReadState returns the zero value if no setup has begun.
func (f Folder) ReadState() (State, error) {
	var s State
	err := f.readJSON(stateFile, &s)
	return s, err
}

// WriteState stores the state.
func (f Folder) WriteState(s State) error { return f.writeJSON(stateFile, s) }

// Begin returns the state of a node with this ID, and generates the node's keys if it has none. The caller stores it.
func (f Folder) Begin(suite crypto.Suite, id string) (State, error) {
	if f.Has(kit.ConfigFile) {
		return State{}, refuse("", "%s already has a node, which will not be overwritten. Choose an empty folder with "+
			"--dir, and see docs/operations/setup.md#start-again.",
			"%s 中已有节点，不会覆盖。请用 --dir 另选空目录，并参阅 docs/operations/setup.zh-CN.md#重新开始。", string(f))
	}
	s, err := f.ReadState()
	if s.Keys.ID = id; err != nil || len(s.SealKey) > 0 {
		return s, err
	}
	seal, err := suite.Generate()
	if err != nil {
		return s, err
	}
	s.SealKey, s.Keys.Seal = seal.Bytes(), seal.Public()
	var key []byte
	if key, s.Keys.TLS, err = tlsca.NewKey(); err == nil {
		err = os.MkdirAll(string(f), 0o700)
	}
	if err != nil {
		return s, err
	}
	return s, f.Write(kit.KeyFile, key)
}

// Note appends an event to the folder's audit file. Strangers can cause rejections, so those stop at the size limit.
func (f Folder) Note(e Event) error {
	if info, err := os.Stat(f.Path(AuditFile)); err == nil && e.Refused && info.Size() > auditFileMax/2 {
		return nil
	}
	line, _ := json.Marshal(e) //nolint:errchkjson // these types cannot fail
	file, err := os.OpenFile(f.Path(AuditFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(append(line, '\n'))
	return errors.Join(err, file.Sync(), file.Close())
}

// Events returns the events of the audit file. It skips a line that a power failure has cut.
func (f Folder) Events() ([]Event, error) {
	text, err := textfile.Read(f.Path(AuditFile), auditFileMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var all []Event
	for line := range bytes.Lines(text) {
		var e Event
		if json.Unmarshal(line, &e) == nil {
			all = append(all, e)
		}
	}
	return all, err
}

var kitFileName = regexp.MustCompile(`^[a-z][a-z0-9.-]{0,63}$`)

// Stage writes a release, except for the keys, and returns the configuration in StagedConfig. An empty dataDir is the
// default. A restore has no certificate until it has read the online CA.
func (f Folder) Stage(r *Release, dataDir string) (config.Config, error) {
	if err := f.writeKit(r.Kit.Files); err != nil {
		return config.Config{}, err
	}
	c, err := config.Read(f.Path(StagedConfig))
	s, unread := f.ReadState()
	if err = errors.Join(err, unread, s.CheckDevice(r.Kit.Keys)); err != nil {
		return c, err
	}
	if c.RulesFile == kitRules {
		c.RulesFile = initialRules
	}
	if s.Module.Module != "" {
		c.Keys = kit.MoveKeys(c.Keys, s.Module)
	}
	if s.KEK != "" && c.Keys.KEKFile != "" {
		c.Keys.KEKFile = s.KEK
	}
	text, err := r.personalize(c, dataDir).EncodeChanges()
	if err == nil {
		err = errors.Join(f.Write(kit.CertificateFile, r.Certificate), f.Write(StagedConfig, append([]byte(header), text...)))
	}
	if err != nil {
		return c, err
	}
	return config.Load(f.Path(StagedConfig))
}

func (f Folder) writeKit(files map[string][]byte) error {
	for name, content := range files {
		if !kitFileName.MatchString(name) || name == kit.KeyFile || name == kit.KEKFile || name == stateFile {
			return fmt.Errorf("the region has sent a file with the invalid name %q", name)
		}
		switch name {
		case kit.ConfigFile:
			name = StagedConfig
		case kitRules:
			name = initialRules
		}
		if err := cmp.Or(os.MkdirAll(filepath.Dir(f.Path(name)), 0o700), f.Write(name, content)); err != nil {
			return err
		}
	}
	return nil
}

const header = "# One node of a region. Omitted settings have their defaults: see docs/reference/configuration.md.\n" +
	"# 统筹区的一个节点。未列出的配置项取默认值：见 docs/reference/configuration.zh-CN.md。\n"

func (r *Release) personalize(c config.Config, dataDir string) config.Config {
	front := c.Listen.APIFront
	c.NodeID, c.Listen, c.Peers = r.Node.ID, r.Node.Listen(), r.Peers
	if _, port, err := net.SplitHostPort(front); err == nil {
		host, _, _ := net.SplitHostPort(c.Listen.API)
		c.Listen.APIFront = net.JoinHostPort(host, port)
	}
	if dataDir != "" {
		c.DataDir = dataDir
	}
	return c
}

// Commit makes the staged configuration the node's configuration.
func (f Folder) Commit() error { return f.rename(f.Path(StagedConfig), kit.ConfigFile) }

// Finish removes the files of the setup, which contain the key that decrypts the release. It also clears the user's
// files away, so that nobody edits one in vain.
func (f Folder) Finish() error {
	s, err := f.ReadState()
	if err == nil && s.Draft != nil {
		err = f.clearInputs(s.Draft)
	}
	if err != nil {
		return err
	}
	return cmp.Or(ignoreMissing(os.Remove(f.Path(progressFile))), ignoreMissing(os.Remove(f.Path(stateFile))))
}

// clearInputs keeps a file that has the name of the node's own copy, and so has become that copy.
func (f Folder) clearInputs(d *Draft) error {
	isLive := func(name string) bool { return d.Files[name] != nil && name != kitRules }
	for _, name := range slices.DeleteFunc(d.Private, isLive) {
		if err := ignoreMissing(os.Remove(f.Path(name))); err != nil {
			return err
		}
	}
	for _, name := range slices.DeleteFunc(d.Inputs, isLive) {
		to := f.Path(filepath.Join(UsedFolder, name))
		if to == f.Path(initialRules) { // That is the approved copy.
			to += ".original"
		}
		if err := cmp.Or(os.MkdirAll(f.Path(UsedFolder), 0o700), ignoreMissing(os.Rename(f.Path(name), to))); err != nil {
			return err
		}
	}
	return nil
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
