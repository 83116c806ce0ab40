package keyfile

// This file makes, reads and restores backups of a ring.

import (
	"bytes"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"golang.org/x/crypto/cryptobyte"

	"gongji/crypto"
)

// A backup is one file: all keys of a ring, each as its own key file under the backup's key-encryption key, the ids of
// the destroyed ones, and a MAC over everything, so that no key can be taken out, put in or brought back unseen.
//
//	"GJBAK-1\n" | kdf 1 | time 4, memory 4, threads 1 | kdf salt 16 | created 8 | salt 16 | keys 4 | destroyed 4 |
//	keys: length 2, key file | destroyed: length 1, id | HMAC-SM3 32
const (
	backupMagic  = "GJBAK-1\n"
	backupLabel  = "gongji key backup v1"
	backupHeader = len(backupMagic) + 1 + 9 + saltSize + 8 + saltSize + 4 + 4
	// BackupMax bounds a backup file, in bytes.
	BackupMax = backupHeader + KeysMax*(2+fileMax) + KeysMax*(1+idMax) + crypto.HashSize
)

// ErrBackup: the backup does not open, or holds another secret under an id that the ring has.
var ErrBackup = errors.New("keyfile: the backup cannot be used")

// Contents is what stands in a backup.
type Contents struct {
	Created   time.Time
	Keys      []string // ids, in ascending order
	Destroyed []string // ids, in ascending order
}

// Restored says what became of each key of a backup.
type Restored struct {
	Added     []string // in the ring now, and read back from the disk
	Known     []string // were in the ring with the same secret
	Destroyed []string // were destroyed here, and stay so
	// Alive are in this ring, though the backup knows that they were destroyed: the ring is older
	// than the backup. They are left alone; destroy them again.
	Alive []string
}

// Backup returns all keys and the ids of the destroyed ones, under kek instead of the ring's own.
// If the ring has a device, every key in the backup needs it. Errors: ErrKEK without a kek, those of os.
func (r *Ring) Backup(kek *KEK) ([]byte, error) {
	if kek == nil {
		return nil, ErrKEK
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runCopy(ActBackup, "", func() ([]byte, error) { return r.encodeBackup(kek) })
}

func (r *Ring) encodeBackup(kek *KEK) ([]byte, error) {
	t := r.table.Load()
	var salt [saltSize]byte
	if _, err := io.ReadFull(r.random, salt[:]); err != nil {
		return nil, wrapError(err)
	}
	h := header{derivation: kek.newDerivation}
	out := append([]byte(backupMagic), h.encodeDerivation()...)
	out = binary.BigEndian.AppendUint64(out, uint64(max(0, r.now().Unix())))
	out = append(out, salt[:]...)
	out = binary.BigEndian.AppendUint32(out, uint32(len(t.keys)))
	out = binary.BigEndian.AppendUint32(out, uint32(len(t.destroyed)))
	for _, id := range slices.Sorted(maps.Keys(t.keys)) {
		file, err := r.exportKey(t.keys[id], kek)
		if err != nil {
			return nil, err
		}
		out = binary.BigEndian.AppendUint16(out, uint16(len(file)))
		out = append(out, file...)
	}
	for _, id := range slices.Sorted(maps.Keys(t.destroyed)) {
		out = append(out, byte(len(id)))
		out = append(out, id...)
	}
	if len(out)+crypto.HashSize > BackupMax {
		return nil, ErrFull
	}
	mac, err := backupMAC(r.suite, kek, h.derivation, salt, out)
	return append(out, mac[:]...), err
}

func backupMAC(
	suite crypto.Digester, kek *KEK, d derivation, salt [saltSize]byte, content []byte,
) ([crypto.HashSize]byte, error) {
	master, err := kek.masterKey(suite, d)
	if err != nil {
		return [crypto.HashSize]byte{}, err
	}
	key := suite.MAC(master[:], []byte(backupLabel), salt[:])
	return suite.MAC(key[:], content), nil
}

// backupContent is a backup whose MAC is right and whose every key opens.
type backupContent struct {
	created   time.Time
	keys      []backupKey
	destroyed []string
}

type backupKey struct {
	header header
	secret []byte
}

// wipeSecrets overwrites the secrets.
func (o *backupContent) wipeSecrets() {
	for _, k := range o.keys {
		clear(k.secret)
	}
}

// openBackup reads a backup whole. Errors: ErrFormat, ErrKEK.
func openBackup(suite crypto.Suite, kek *KEK, raw []byte) (*backupContent, error) {
	if kek == nil {
		return nil, ErrKEK
	}
	if len(raw) < backupHeader+crypto.HashSize || len(raw) > BackupMax || !bytes.HasPrefix(raw, []byte(backupMagic)) {
		return nil, fmt.Errorf("%w: not a key backup", ErrFormat)
	}
	content, mac := raw[:len(raw)-crypto.HashSize], raw[len(raw)-crypto.HashSize:]
	var (
		d               derivation
		seconds         uint64
		salt            [saltSize]byte
		keys, destroyed uint32
	)
	rest := cryptobyte.String(content[len(backupMagic):])
	if !readDerivation(&rest, &d) || !rest.ReadUint64(&seconds) || !rest.CopyBytes(salt[:]) ||
		!rest.ReadUint32(&keys) || !rest.ReadUint32(&destroyed) ||
		!d.isValid() || seconds > timeMax || keys > KeysMax || destroyed > KeysMax {
		return nil, fmt.Errorf("%w: invalid backup header", ErrFormat)
	}
	want, err := backupMAC(suite, kek, d, salt, content)
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare(mac, want[:]) != 1 {
		return nil, ErrKEK
	}
	o := &backupContent{created: time.Unix(int64(seconds), 0).UTC()}
	for range keys {
		var file cryptobyte.String // empty, and refused, if the backup ends before it
		_ = rest.ReadUint16LengthPrefixed(&file)
		h, secret, err := unwrapSecret(suite, kek, file)
		if err != nil {
			o.wipeSecrets()
			return nil, err
		}
		o.keys = append(o.keys, backupKey{header: h, secret: secret})
	}
	for range destroyed {
		var id cryptobyte.String // empty, and refused, if the backup ends before it
		_ = rest.ReadUint8LengthPrefixed(&id)
		o.destroyed = append(o.destroyed, string(id))
	}
	if !rest.Empty() || slices.ContainsFunc(o.destroyed, func(id string) bool { return !validID(id) }) {
		o.wipeSecrets()
		return nil, fmt.Errorf("%w: invalid backup body", ErrFormat)
	}
	return o, nil
}

// ReadBackup opens a backup whole and says what is in it, and keeps nothing. Errors: ErrFormat,
// ErrKEK.
func ReadBackup(suite crypto.Suite, kek *KEK, raw []byte) (Contents, error) {
	o, err := openBackup(suite, kek, raw)
	if err != nil {
		return Contents{}, err
	}
	defer o.wipeSecrets()
	c := Contents{Created: o.created, Destroyed: o.destroyed}
	for _, k := range o.keys {
		c.Keys = append(c.Keys, k.header.id)
	}
	return c, nil
}

// RestoreBackup adds the keys of a backup that the ring has not, under their own ids, and the marks
// of destroyed ones; then it reads everything back from the disk. It may be repeated. Errors:
// ErrFormat, ErrKEK, ErrBackup (nothing was changed), ErrFull, those of os.
func (r *Ring) RestoreBackup(raw []byte, kek *KEK) (Restored, error) {
	return r.restoreKeys(raw, kek, false)
}

// restoreKeys with onlyUsable adds the keys that work here, and returns an error if there are others.
func (r *Ring) restoreKeys(raw []byte, kek *KEK, onlyUsable bool) (Restored, error) {
	o, err := openBackup(r.suite, kek, raw)
	if err != nil {
		return Restored{}, err
	}
	defer o.wipeSecrets()
	r.mu.Lock()
	defer r.mu.Unlock()
	plan, add, err := r.planRestore(o)
	if err != nil {
		return Restored{}, err
	}
	var unusable error
	if onlyUsable {
		add, unusable = r.keepUsable(add)
	}
	for _, k := range add {
		id := k.header.id
		// The key keeps its own copy: o is wiped when this returns.
		err = r.runAct(ActRestore, id, r.order, func() error { return r.insertKey(k.header, bytes.Clone(k.secret)) })
		if err != nil {
			return plan, err
		}
		plan.Added = append(plan.Added, id)
	}
	if err = r.markDestroyed(o.destroyed); err != nil {
		return plan, err
	}
	return plan, errors.Join(unusable, r.compareWithDisk(o))
}

// planRestore sorts a backup's keys into new, known and destroyed; a conflict stops all of it.
func (r *Ring) planRestore(o *backupContent) (Restored, []backupKey, error) {
	var plan Restored
	var add []backupKey
	t := r.table.Load()
	for _, k := range o.keys {
		id := k.header.id
		here, ok := t.keys[id]
		_, gone := t.destroyed[id]
		switch {
		case gone:
			plan.Destroyed = append(plan.Destroyed, id)
		case !ok:
			add = append(add, k)
		case bytes.Equal(r.identify(here.storedForm()), r.identify(k.header, k.secret)):
			plan.Known = append(plan.Known, id)
		default:
			return Restored{}, nil, fmt.Errorf("%w: the key ring has a different key with the ID %s", ErrBackup, id)
		}
	}
	for _, id := range o.destroyed {
		if _, ok := t.keys[id]; ok {
			plan.Alive = append(plan.Alive, id)
		}
	}
	return plan, add, nil
}

// markDestroyed keeps ids from coming back by an older backup.
func (r *Ring) markDestroyed(ids []string) error {
	old := r.table.Load()
	destroyed := maps.Clone(old.destroyed)
	for _, id := range ids {
		_, alive := old.keys[id]
		if _, known := destroyed[id]; known || alive {
			continue
		}
		if len(old.keys)+len(destroyed) >= r.limit {
			return ErrFull
		}
		err := r.runAct(ActDestroy, id, crypto.Order{Who: r.order.Who, Reason: "destroyed before the backup"}, func() error {
			if r.dir == nil {
				return nil
			}
			return r.dir.writeFile(id+tombstone, nil)
		})
		if err != nil {
			return err
		}
		destroyed[id] = struct{}{}
	}
	r.storeTable(r.table.Load().keys, destroyed, old.nextDerivation)
	return nil
}

// compareWithDisk compares what is on the disk now with the backup, secret by secret.
func (r *Ring) compareWithDisk(o *backupContent) error {
	if r.dir == nil {
		return nil
	}
	t := r.table.Load()
	for _, k := range o.keys {
		if _, ok := t.keys[k.header.id]; !ok {
			continue // destroyed
		}
		h, secret, err := r.readKey(k.header.id, r.kek)
		if err != nil {
			return err
		}
		same := bytes.Equal(r.identify(h, secret), r.identify(k.header, k.secret))
		clear(secret)
		if !same {
			return fmt.Errorf("%w: the restored key %s differs from the backup", ErrBackup, k.header.id)
		}
	}
	return nil
}
