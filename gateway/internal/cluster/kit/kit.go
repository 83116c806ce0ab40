// Package kit packs everything that a node needs besides its own keys and the log: the region's configuration, the
// files that it names, and the region's keys. A new node receives a kit after two officers have approved it. The backup
// target has a locked kit, which any two recovery keys open.
package kit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/crypto"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/textfile"
)

// Limits, in bytes.
const (
	fileMax = 4 << 20
	SizeMax = 32 << 20 // of an encoded kit, locked or not
)

// Files of a node's folder that no other node has.
const (
	ConfigFile      = "gateway.yaml"
	CertificateFile = "node.crt"
	KeyFile         = "node.key"
	KeysFolder      = "keys"
	KEKFile         = "kek"
	DataFolder      = "data"
)

// Copier is a key ring whose keys can be copied, if CanCopy says so.
type Copier interface {
	// CopyOut returns all keys, encrypted with a random secret of SecretSize bytes.
	CopyOut(secret []byte) ([]byte, error)
	// CopyIn adds the keys that the ring lacks and has not destroyed, and returns their IDs.
	CopyIn(copied, secret []byte) ([]string, error)
}

// CanCopy is true for key files, and for a key module with a device, whose copies are useless without that device.
func CanCopy(ring crypto.KeyRing) bool {
	if module, ok := ring.(interface{ HasDevice() bool }); ok {
		return module.HasDevice()
	}
	_, ok := ring.(Copier)
	return ok
}

// HasDevice reports whether a ring is a key module with a cryptographic device.
func HasDevice(ring crypto.KeyRing) bool {
	module, ok := ring.(interface{ HasDevice() bool })
	return ok && module.HasDevice()
}

// MoveKeys returns the settings k with the folder or the module of another node.
func MoveKeys(k, to config.Keys) config.Keys {
	k.Dir, k.KEKFile, k.PassphraseFile = to.Dir, to.KEKFile, to.PassphraseFile
	k.Module, k.PINFile, k.OfficerPINFile = to.Module, to.PINFile, to.OfficerPINFile
	return k
}

// SecretSize is the size of a Copier's secret.
const SecretSize = 32

// Keys is a copy of a key ring. It is as secret as the keys themselves.
type Keys struct {
	Copied []byte `json:"copied"`
	Secret []byte `json:"secret"`

	NeedsDevice bool `json:"device,omitempty"`
}

// CopyKeys copies a ring. The result is empty unless CanCopy is true.
func CopyKeys(ring crypto.KeyRing) (Keys, error) {
	c, ok := ring.(Copier)
	if !ok || !CanCopy(ring) {
		return Keys{}, nil
	}
	k := Keys{Secret: papers.NewSecret(SecretSize), NeedsDevice: HasDevice(ring)}
	var err error
	k.Copied, err = c.CopyOut(k.Secret)
	return k, err
}

// Kit is a region's configuration and keys. It must be encrypted wherever it is stored or sent.
type Kit struct {
	// Files has ConfigFile, with the ID and the addresses of the node that made the kit, and the files that it names.
	Files map[string][]byte `json:"files"`
	Keys  Keys              `json:"keys,omitzero"`
}

// CollectFiles returns the Files of a kit for a running region. c has absolute paths, and the current members as its
// peers. directory is the signed directory in force. Files that a region imports only once are left out.
// A kit that has the keys names no key module, because each new node names its own.
func CollectFiles(c config.Config, directory []byte, hasKeys bool) (map[string][]byte, error) {
	files := map[string][]byte{"directory.json": directory}
	c.Adapter.PeopleFile, c.SetupFile, c.Directory.File, c.FreshStart, c.NewCore = "", "", "", "", ""
	own := map[string]string{c.TLS.CertFile: CertificateFile, c.TLS.KeyFile: KeyFile}
	for name, path := range c.SharedFiles() {
		if *path == "" {
			continue
		}
		if own[*path] != "" {
			*path = own[*path]
			continue
		}
		err := addShared(files, &c, name, path)
		if path == &c.RulesFile && errors.Is(err, fs.ErrNotExist) {
			name, err = "", nil
		}
		if *path = name; err != nil {
			return nil, err
		}
	}
	c.Directory.File, c.DataDir, c.TLS.CertFile, c.TLS.KeyFile = "directory.json", DataFolder, CertificateFile, KeyFile
	c.Payments.ArchiveDir, c.Audit.ArchiveDir, c.Evidence.ArchiveDir, c.Upgrade = "", "", "", config.Upgrade{}
	if hasKeys || c.Keys.Module == "" {
		c.Keys = MoveKeys(c.Keys, config.Keys{Dir: KeysFolder, KEKFile: KEKFile})
	}
	var err error
	files[ConfigFile], err = c.EncodeChanges()
	return files, err
}

// CheckCollected returns ErrForged unless a kit with keys has only what CollectFiles writes. c is the kit's
// configuration, with its paths unchanged. Anybody can lock a kit, so it must name nothing outside a node's folder.
func CheckCollected(c config.Config, files map[string][]byte) error {
	shared := c.SharedFiles()
	for name, path := range shared {
		if !slices.Contains([]string{"", name, CertificateFile, KeyFile}, *path) {
			return ErrForged
		}
	}
	for name := range files {
		if name != ConfigFile && shared[strings.TrimSuffix(name, ".ca")] == nil {
			return ErrForged
		}
	}
	if c.DataDir != DataFolder || c.TLS.CertFile != CertificateFile || c.TLS.KeyFile != KeyFile ||
		c.Keys != MoveKeys(c.Keys, config.Keys{Dir: KeysFolder, KEKFile: KEKFile}) ||
		c.Payments.ArchiveDir+c.Audit.ArchiveDir+c.Evidence.ArchiveDir != "" {
		return ErrForged
	}
	return nil
}

// AddFiles adds the shared files that a new region's configuration names, and points the configuration to the copies.
func AddFiles(files map[string][]byte, c *config.Config) error {
	for name, path := range c.SharedFiles() {
		if filepath.IsAbs(*path) {
			if err := addShared(files, c, name, path); err != nil {
				return err
			}
			*path = name
		}
	}
	return nil
}

// addShared omits a revocation list that is too large or unreadable, which must not prevent a backup of the keys. The
// setting stays, so the new node reports the missing file, and accepts no token until it has it.
func addShared(files map[string][]byte, c *config.Config, name string, path *string) error {
	if err := AddFile(files, name, *path); path != &c.Operators.CRLFile {
		return err
	}
	return nil
}

// AddFile adds one file. For the settings of an S3 store, which have a .yaml name, it also adds the CA that they name.
func AddFile(files map[string][]byte, name, path string) error {
	var err error
	if files[name], err = textfile.Read(path, fileMax); err != nil {
		delete(files, name)
		return fmt.Errorf("%s: %w", name, err)
	}
	var settings map[string]any
	if filepath.Ext(name) != ".yaml" || yaml.Unmarshal(files[name], &settings) != nil {
		return nil //nolint:nilerr // the store's client reports invalid settings
	}
	ca, _ := settings["ca_file"].(string)
	if ca == "" {
		return nil
	}
	if !filepath.IsAbs(ca) {
		ca = filepath.Join(filepath.Dir(path), ca)
	}
	settings["ca_file"] = name + ".ca"
	files[name], err = yaml.Marshal(settings)
	return cmp.Or(err, AddFile(files, name+".ca", ca))
}
