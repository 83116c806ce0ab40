package backup

// This file keeps the key that encrypts a target. It is stored there wrapped under each data key of the region, so
// any copy of the region's keys opens it. Each wrapped key has two files, because one corrupted byte would otherwise
// cost all backups. They are never removed, and are replaced only if they are corrupted. The stores have no lock, so
// two nodes that begin at once may each create a backup key. That is harmless: both keys are kept in the same way, and
// each encrypted file names its own.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"

	"gongji/crypto"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// ErrLocked means that no available data key opens the backup key.
var ErrLocked = bilingual.Errorf(
	"the backup is encrypted, and needs the region's keys: give --config the file of a node that has them, or first "+
		"put them back with gateway keys restore",
	"备份已加密，需要本统筹区的密钥：请用 --config 指定持有密钥的节点的配置文件，或先用 gateway keys restore 恢复密钥")

var errNoDataKey = bilingual.Errorf(
	"the backup cannot be encrypted without the active data key: back up a node that has it, with --now",
	"缺少当前生效的数据密钥，无法加密备份：请加 --now 备份持有该密钥的节点")

const (
	wrappedFolder  = encryptedPrefix + "keys"
	wrappedContext = "gongji-backup-key-v1\x00"
	wrappedMax     = 1 << 10
	keyIDSize      = 16
	secretSize     = 32
)

// wrappedPattern matches the name of a wrapped key: the backup key's ID, the region, and the data key's ID.
var wrappedPattern = regexp.MustCompile(`^` + wrappedFolder + `/([0-9a-f]{32})-(\w*)-([\w-]+)\.[ab]$`)

// keyID is the time of a backup key's creation, and random bytes.
type keyID [keyIDSize]byte

// Keys open and encrypt the backups of a region. The zero value reads only plaintext and the names of files.
type Keys struct {
	Region string
	Suite  crypto.Suite
	// WithRing calls work with the region's key ring.
	WithRing func(work func(crypto.KeyKeeper) error) error
	// InForce is nil in a command. Take then follows the state that it copies.
	InForce func() ledger.InForce
}

// UseKeys gives the target its keys, and makes it forget the backup keys that it has opened. It must be called before
// the target is in use.
func (t *Target) UseKeys(k Keys) {
	t.store = &encryptedStore{
		Keys: k, raw: t.raw, address: t.address, now: t.Now,
		turn: make(chan struct{}, 1), opened: map[keyID][]byte{},
	}
}

// KeepKeys returns nil after it has read back the backup key of each target, wrapped under each data key. An older data
// key may then be destroyed. Any node may call it.
func (s *Shipper) KeepKeys(ctx context.Context) error {
	if s == nil {
		return nil
	}
	return errors.Join(s.Target.keepKeys(ctx, s.History()), s.Second.keepKeys(ctx, s.History()))
}

func (t *Target) keepKeys(ctx context.Context, h ledger.History) error {
	if t == nil {
		return nil
	}
	return t.runDetached(ctx, func() error {
		if needed, err := t.store.needsKeys(ctx); !needed {
			return err
		}
		if err := t.claimHistory(ctx, h); err != nil {
			return err
		}
		return t.store.keepKeys(ctx)
	})
}

// wrappedKey is a file with a backup key.
type wrappedKey struct{ name, region, dataKey string }

// listWrapped returns the files of each backup key, roughly the newest data key first.
func (e *encryptedStore) listWrapped(ctx context.Context) (map[keyID][]wrappedKey, error) {
	sizes, err := e.raw.listFiles(ctx, wrappedFolder+"/", wrappedFolder+pastSlash)
	all := map[keyID][]wrappedKey{}
	for _, name := range slices.Backward(lists.Keys(sizes)) {
		if parts := wrappedPattern.FindStringSubmatch(name); parts != nil {
			id, _ := hex.DecodeString(parts[1]) // The pattern has checked it.
			all[keyID(id)] = append(all[keyID(id)], wrappedKey{name, parts[2], parts[3]})
		}
	}
	return all, err
}

func (e *encryptedStore) copyOpened() map[keyID][]byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.opened)
}

func (e *encryptedStore) remember(id keyID, secret []byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.opened[id] = secret
}

// findKey returns a backup key. Errors: ErrLocked, ErrOtherRegion, ErrDamaged if the target has no intact file of it,
// those of the ring and the store.
func (e *encryptedStore) findKey(ctx context.Context, id keyID) ([]byte, error) {
	if secret := e.copyOpened()[id]; secret != nil {
		return secret, nil
	}
	all, err := e.listWrapped(ctx)
	switch files := all[id]; {
	case err != nil:
		return nil, err
	case len(files) > 0 && e.Region != "" && files[0].region != e.Region:
		return nil, fmt.Errorf("%s: %w", files[0].region, ErrOtherRegion)
	case e.WithRing == nil:
		return nil, ErrLocked
	}
	err = e.WithRing(func(ring crypto.KeyKeeper) error { return e.openKey(ctx, ring, id, all[id]) })
	if errors.Is(err, fs.ErrNotExist) { // A caller must not conclude that a file of the backup is missing.
		return nil, fmt.Errorf("%w: %s", ErrLocked, err.Error())
	}
	return e.copyOpened()[id], err
}

// openKey remembers a backup key from the first of its files that the ring opens.
func (e *encryptedStore) openKey(ctx context.Context, ring crypto.KeyRing, id keyID, files []wrappedKey) error {
	failed := fmt.Errorf("%s: %w", wrappedFolder, ErrDamaged)
	for _, f := range files {
		switch secret, err := e.readWrapped(ctx, ring, f); {
		case err == nil:
			e.remember(id, secret)
			return nil
		case errors.Is(err, crypto.ErrNoKey), errors.Is(err, crypto.ErrDestroyed):
			failed = ErrLocked
		case errors.Is(err, crypto.ErrAway), !errors.Is(err, crypto.ErrOpen) && !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return failed
}

func (e *encryptedStore) readWrapped(ctx context.Context, ring crypto.KeyRing, f wrappedKey) ([]byte, error) {
	var sealed bytes.Buffer
	if err := e.raw.getFile(ctx, f.name, &sealed, wrappedMax); err != nil {
		return nil, err
	}
	return ring.Open(f.dataKey, sealed.Bytes(), []byte(wrappedContext+f.name))
}

// chooseKey returns the backup key for a new file.
func (e *encryptedStore) chooseKey(ctx context.Context) (*keyID, error) {
	if id := e.current.Load(); id != nil {
		return id, nil
	}
	err := e.keepKeys(ctx)
	return e.current.Load(), err
}

// needsKeys reports whether the target has a backup key or must get one. A region that was restored into an earlier
// format encrypts nothing, but may have archives that are only there encrypted.
func (e *encryptedStore) needsKeys(ctx context.Context) (bool, error) {
	if e.encrypts() || len(e.copyOpened()) > 0 {
		return true, nil
	}
	all, err := e.listWrapped(ctx)
	return len(all) > 0, err
}

// keepKeys wraps each backup key under each data key, and reads every such file. It creates a backup key if new files
// need one, and stores a key again that the target has lost. The caller must have claimed the target.
func (e *encryptedStore) keepKeys(ctx context.Context) error {
	switch needed, err := e.needsKeys(ctx); {
	case !needed:
		return err
	case e.WithRing == nil:
		return ErrLocked
	}
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return e.WithRing(func(ring crypto.KeyKeeper) error {
		encrypts := e.encrypts() // The format may rise meanwhile.
		dataKeys, err := e.listDataKeys(ring)
		if err == nil {
			err = e.openKeys(ctx, ring, encrypts)
		}
		if err != nil {
			return err
		}
		var newest keyID
		for id := range e.copyOpened() {
			if err = e.wrapKey(ctx, ring, id, dataKeys); err != nil {
				return err
			}
			if bytes.Compare(id[:], newest[:]) > 0 { // An older key may have been copied in, with the archives.
				newest = id
			}
		}
		if encrypts {
			e.current.Store(&newest)
		}
		return nil
	})
}

// listDataKeys leaves out the keys that wait for their destruction, because they may be stolen. It requires the active
// key, because any other may exist on this node alone.
func (e *encryptedStore) listDataKeys(ring crypto.KeyKeeper) ([]string, error) {
	in := e.readInForce()
	ids, err := ring.IDs(crypto.UseData)
	ids = slices.DeleteFunc(ids, func(id string) bool { return in.Destructions[id] != nil })
	if err != nil || len(ids) == 0 || in.Keys.Data != "" && !slices.Contains(ids, in.Keys.Data) {
		return nil, cmp.Or(err, errNoDataKey)
	}
	return ids, nil
}

// openKeys opens the target's backup keys as far as the ring can. A key that it creates is the newest, whatever the
// clocks have said.
func (e *encryptedStore) openKeys(ctx context.Context, ring crypto.KeyRing, mayCreate bool) error {
	all, err := e.listWrapped(ctx)
	if err != nil {
		return err
	}
	known, at := e.copyOpened(), uint64(e.now().UnixMicro()) //nolint:gosec // it only orders keys
	for id, files := range all {
		at = max(at, binary.BigEndian.Uint64(id[:])+1)
		if known[id] != nil {
			continue
		}
		if err = e.openKey(ctx, ring, id, files); err != nil && !errors.Is(err, ErrLocked) && !errors.Is(err, ErrDamaged) {
			return err
		}
	}
	needsKey, err := e.needsNewKey(ctx, all)
	if mayCreate && needsKey && err == nil {
		var id keyID
		secret := make([]byte, secretSize)
		_, _ = rand.Read(secret) // It never fails.
		_, _ = rand.Read(id[:])
		binary.BigEndian.PutUint64(id[:], at)
		e.remember(id, secret)
	}
	return err
}

// needsNewKey reports whether no opened key may encrypt new files. A target without encrypted backups does not adopt a
// key that was copied in with the archives, if a destroyed data key opens it. That data key may have been stolen.
func (e *encryptedStore) needsNewKey(ctx context.Context, all map[keyID][]wrappedKey) (bool, error) {
	opened, gone := e.copyOpened(), e.readInForce().Destructions
	for id := range opened {
		if !slices.ContainsFunc(all[id], func(f wrappedKey) bool { return gone[f.dataKey] != nil }) {
			return false, nil
		}
	}
	sizes, err := listOutsideLog(ctx, e.listEncrypted)
	return len(opened) == 0 || len(backupNames(sizes)) == 0, err
}

func (e *encryptedStore) wrapKey(ctx context.Context, ring crypto.KeyRing, id keyID, dataKeys []string) error {
	secret := e.copyOpened()[id]
	var files []wrappedKey
	for _, dataKey := range dataKeys {
		name := fmt.Sprintf("%s/%x-%s-%s", wrappedFolder, id, e.Region, dataKey)
		files = append(files, wrappedKey{name + ".a", e.Region, dataKey}, wrappedKey{name + ".b", e.Region, dataKey})
	}
	for _, f := range files {
		if there, _ := e.readWrapped(ctx, ring, f); subtle.ConstantTimeCompare(there, secret) == 1 {
			continue
		}
		sealed, err := ring.Seal(f.dataKey, secret, []byte(wrappedContext+f.name))
		if err == nil {
			err = e.raw.putFile(ctx, f.name, bytes.NewReader(sealed), int64(len(sealed)))
		}
		if err != nil {
			return bilingual.Errorf("failed to store the backup key", "未能保存备份密钥: %w", err)
		}
		back, err := e.readWrapped(ctx, ring, f)
		if subtle.ConstantTimeCompare(back, secret) != 1 || !wrappedPattern.MatchString(f.name) {
			return fmt.Errorf("%s/%s: %w", e.address, f.name, cmp.Or(err, ErrDamaged))
		}
	}
	return nil
}
