package setupcmd

// This file reads and writes the keys in a region's offline folder, the safe. Each file is encrypted on its own, so
// that the recovery key can be used alone, and an interrupted encryption loses nothing.

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"io/fs"
	"path/filepath"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/textfile"
)

const recoveryKeyName = "recovery.key"

// safe has the passphrase that opens every encrypted key among some files.
type safe struct {
	keys       []string     // the files, which may be missing
	kek        *keyfile.KEK // nil if a command only reads an unencrypted key of an earlier release
	passphrase []byte
}

// unlockSafe prepares a command that may write to the safe. It always needs a passphrase.
func unlockSafe(p *cli.Program, dir, source string) (*safe, error) {
	if source != "" && source != promptWord && backups.IsInside(source, dir) {
		return nil, cli.RefuseWith("%s is in the folder that it protects: keep the passphrase elsewhere",
			"%s 位于它所保护的目录中：请将口令另行保管", source)
	}
	return unlockKeys(p, source, filepath.Join(dir, recoveryKeyName),
		filepath.Join(dir, authorityFolder, cli.NodesCA+".key"), filepath.Join(dir, authorityFolder, platformsCA+".key"))
}

// unlockKey prepares a command that reads one key of the safe.
func unlockKey(p *cli.Program, path, source string) (*safe, error) {
	raw, err := textfile.Read(path, textfile.SmallMax)
	if err != nil {
		return nil, err
	}
	if !keyfile.IsEncrypted(raw) {
		p.Warn("warning: %[1]s is not encrypted. Encrypt the safe with gateway region upkeep / "+
			"警告：%[1]s 未加密。请用 gateway region upkeep 加密离线目录\n", path)
		return &safe{}, nil
	}
	return unlockKeys(p, source, path)
}

func unlockKeys(p *cli.Program, source string, keys ...string) (*safe, error) {
	s := &safe{keys: keys}
	var encrypted []string
	for _, path := range keys {
		raw, err := textfile.Read(path, textfile.SmallMax)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if keyfile.IsEncrypted(raw) {
			encrypted = append(encrypted, path)
		}
	}
	var err error
	if s.passphrase, err = readSafePassphrase(p, source, encrypted == nil); err != nil {
		return nil, err
	}
	if s.kek, err = keyfile.PassphraseKEK(s.passphrase, keyfile.DefaultCost()); err != nil {
		return nil, refuseSafePassphrase(keys[0])
	}
	for _, path := range encrypted {
		if _, err = s.read(path); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func refuseSafePassphrase(path string) error {
	return cli.RefuseWith("the passphrase does not open %s: check the passphrase, or use an intact copy of the file",
		"该口令无法打开 %s：请核对离线目录的口令，或使用该文件的完好副本", path)
}

// checkOwnSafe rejects the safe of another region, whose recovery key would then open both.
func checkOwnSafe(dir, region string) error {
	for _, name := range []string{cli.NodesCA, platformsCA} {
		root, err := textfile.Read(filepath.Join(dir, authorityFolder, name+".crt"), textfile.SmallMax)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if chain, failed := tlsca.ParseChain(root); failed != nil || chain[0].Subject.CommonName != region+" "+name {
			return cmp.Or(err, cli.RefuseWith("%s belongs to another region: give each region its own safe",
				"%s 属于其他统筹区：请为每个统筹区使用单独的 safe 目录", dir))
		}
	}
	return nil
}

// read returns a key, whether it is encrypted or not.
func (s *safe) read(path string) ([]byte, error) {
	raw, err := textfile.Read(path, textfile.SmallMax)
	if err != nil || s.kek == nil || !keyfile.IsEncrypted(raw) {
		return raw, err
	}
	if raw, err = s.kek.Decrypt(emm.New(), raw); err != nil {
		return nil, refuseSafePassphrase(path)
	}
	return raw, nil
}

// write encrypts a key, replaces its file in one step, and waits until it is on the disk.
func (s *safe) write(path string, key []byte) error {
	sealed, err := s.kek.Encrypt(emm.New(), key)
	if err != nil {
		return err
	}
	if opened, _ := s.kek.Decrypt(emm.New(), sealed); !bytes.Equal(opened, key) { // The file may be the only copy.
		return refuseSafePassphrase(path)
	}
	if target, failed := filepath.EvalSymlinks(path); failed == nil {
		path = target
	}
	return setup.Folder(filepath.Dir(path)).Write(filepath.Base(path), sealed)
}

// lock encrypts the keys that are not encrypted yet, and opens all files again with nothing but the passphrase.
func (s *safe) lock(p *cli.Program) error {
	fresh, err := keyfile.PassphraseKEK(s.passphrase, keyfile.DefaultCost())
	for _, path := range s.keys {
		if err == nil && !cli.IsMissing(path) {
			err = s.lockKey(path, fresh)
		}
	}
	if err != nil {
		return err
	}
	return p.Print("The safe is encrypted, and its passphrase opens it. Keep the two apart. / " +
		"离线目录已加密，并已验证其口令。请将两者分开保管。\n")
}

func (s *safe) lockKey(path string, fresh *keyfile.KEK) error {
	raw, err := textfile.Read(path, textfile.SmallMax)
	if err == nil && !keyfile.IsEncrypted(raw) {
		if err = s.write(path, raw); err == nil {
			raw, err = textfile.Read(path, textfile.SmallMax)
		}
	}
	if err != nil {
		return err
	}
	if _, err = fresh.Decrypt(emm.New(), raw); err != nil {
		return refuseSafePassphrase(path)
	}
	return nil
}

// openRecoveryKey reads an SM2 private key, which is one line of hex. With create, it generates a missing file.
func (s *safe) openRecoveryKey(path string, create bool) (crypto.Private, error) {
	text, err := s.read(path)
	if create && errors.Is(err, fs.ErrNotExist) {
		return s.createRecoveryKey(path)
	}
	if err != nil {
		return nil, err
	}
	defer clear(text)
	secret, err := hex.AppendDecode(nil, bytes.TrimSpace(text))
	defer clear(secret)
	key, invalid := emm.New().Private(secret)
	if err != nil || invalid != nil {
		return nil, cli.RefuseWith("%s is not a recovery key: specify the file recovery.key of the region's offline folder",
			"%s 不是恢复密钥：请指定本统筹区离线目录中的 recovery.key", path)
	}
	return key, nil
}

func (s *safe) createRecoveryKey(path string) (crypto.Private, error) {
	key, err := emm.New().Generate()
	if err != nil {
		return nil, err
	}
	secret := key.Bytes()
	defer clear(secret)
	text := append(hex.AppendEncode(nil, secret), '\n')
	defer clear(text)
	return key, s.write(path, text)
}
