package keyfile

import (
	"errors"
	"io/fs"

	"gongji/crypto"
)

// Rewrap wraps every key of the ring in the folder dir under another key-encryption key; ids, secrets
// and times stay. It may be repeated with the same two after a crash or a failure, and must be:
// until it has ended the ring does not open (ErrRewrap). Programs that have the ring open go on
// working with its keys, but can no longer change it until they call ChangeKEK with the new
// key-encryption key. The old files are replaced: who holds the old key-encryption key opens only
// what he copied before. Errors: ErrPermissions, ErrFormat, ErrKEK if a file opens under neither,
// those of os.
func Rewrap(dir string, from, to *KEK, suite crypto.Suite, options ...Option) error {
	if from == nil || to == nil {
		return ErrKEK
	}
	r := NewMemory(suite, options...)
	folder, err := openDirectory(dir)
	if err != nil {
		return err
	}
	r.dir, r.kek = folder, from
	unlock, err := folder.lock()
	if err != nil {
		return errors.Join(err, folder.close())
	}
	return errors.Join(r.rewrapKeys(to), unlock(), folder.close())
}

// ChangeKEK makes an open ring follow a Rewrap of its folder. If kek does not open every key, the ring keeps the
// previous one. Errors are those of Open.
func (r *Ring) ChangeKEK(kek *KEK) error {
	if kek == nil || r.dir == nil {
		return ErrKEK
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	previous := r.kek
	r.kek = kek
	err := r.refreshTable(true)
	if err != nil {
		r.kek = previous
	}
	return err
}

// rewrapKeys opens every file before it changes the first: a wrong key-encryption key changes nothing.
func (r *Ring) rewrapKeys(to *KEK) error {
	ids, destroyed, err := r.dir.listKeys(r.limit)
	if err != nil {
		return err
	}
	pending, err := r.dir.hasPendingRewrap()
	if err != nil {
		return err
	}
	keks := []*KEK{r.kek}
	if pending { // an earlier run may have changed some files already
		keks = append(keks, to)
	}
	for _, id := range ids {
		_, secret, failed := r.readKey(id, keks...)
		clear(secret)
		if failed != nil {
			return failed
		}
	}
	return r.recordAct(ActRewrap, "", r.order, func() error { return r.rewrapFiles(ids, destroyed, to) })
}

func (r *Ring) rewrapFiles(ids []string, destroyed map[string]struct{}, to *KEK) error {
	err := r.dir.writeFile(pendingName, nil)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if _, gone := destroyed[id]; gone {
			err = r.dir.removeKey(id)
		} else {
			err = r.rewrapFile(id, to)
		}
		if err != nil {
			return err
		}
	}
	err = r.dir.root.Remove(pendingName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return wrapError(err)
	}
	return r.dir.syncFolder()
}

func (r *Ring) rewrapFile(id string, to *KEK) error {
	h, secret, err := r.readKey(id, r.kek, to)
	if err != nil {
		return err
	}
	defer clear(secret)
	h.derivation = to.newDerivation
	raw, err := wrapSecret(r.suite, to, h, secret, r.random)
	if err != nil {
		return err
	}
	return r.dir.writeFile(id+suffix, raw)
}
