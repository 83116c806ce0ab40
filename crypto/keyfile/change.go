package keyfile

// This file has the acts that change a ring or copy keys out of it; each is written into the journal.

import (
	"errors"
	"maps"

	"gongji/crypto"
)

// runAct runs do with the folder locked, and writes a line into the journal before and after it. The caller holds mu.
func (r *Ring) runAct(act Act, id string, order crypto.Order, do func() error) error {
	if r.dir == nil {
		return do()
	}
	unlock, err := r.dir.lock()
	if err != nil {
		return err
	}
	return errors.Join(r.runActLocked(act, id, order, do), unlock())
}

func (r *Ring) runActLocked(act Act, id string, order crypto.Order, do func() error) error {
	if err := r.refreshTable(false); err != nil { // what other processes did comes first: sequence numbers, destroyed ids
		return err
	}
	if err := r.checkKEK(); err != nil {
		return err
	}
	return r.recordAct(act, id, order, do)
}

// runCopy is runAct for an act that copies keys out. The copy is returned only if the journal has the act.
func (r *Ring) runCopy(act Act, id string, encode func() ([]byte, error)) ([]byte, error) {
	var out []byte
	err := r.runAct(act, id, r.order, func() error {
		var err error
		out, err = encode()
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// checkKEK refuses when the folder has been wrapped under another key-encryption key since it was
// opened: a file under the old one would not open at the next start.
func (r *Ring) checkKEK() error {
	for id := range r.table.Load().keys {
		raw, err := r.dir.readKey(id)
		if err != nil {
			return err
		}
		_, secret, err := unwrapSecret(r.suite, r.kek, raw)
		clear(secret)
		return err // one is enough: Rewrap does all of them
	}
	return nil
}

// Destroy removes a key for good: what was sealed under it stays sealed. Restore refuses its id from then on. Copies
// that were exported before still work elsewhere. The secret is overwritten in memory, too, when the calls that use it
// have ended. Errors: crypto.ErrNoKey, crypto.ErrOrder, ErrFull, those of os.
func (r *Ring) Destroy(id string, order crypto.Order) error {
	if !order.Valid() {
		return crypto.ErrOrder
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.table.Load().keys[id]; !ok {
		return crypto.ErrNoKey
	}
	return r.runAct(ActDestroy, id, order, func() error { return r.destroyKey(id) })
}

func (r *Ring) destroyKey(id string) error {
	old := r.table.Load()
	if _, ok := old.keys[id]; !ok {
		return crypto.ErrNoKey // another process was first
	}
	if r.dir != nil {
		if err := r.dir.destroyKey(id); err != nil {
			return err
		}
	}
	keys, destroyed := maps.Clone(old.keys), maps.Clone(old.destroyed)
	delete(keys, id)
	destroyed[id] = struct{}{}
	r.storeTable(keys, destroyed, old.nextDerivation)
	return nil
}

// Export returns the file of a key, wrapped under kek instead of the ring's key: the way of a data
// key to the other nodes of its region. Errors: crypto.ErrNoKey, ErrKEK without a kek.
func (r *Ring) Export(id string, kek *KEK) ([]byte, error) {
	if kek == nil {
		return nil, ErrKEK
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.table.Load().keys[id]; !ok {
		return nil, crypto.ErrNoKey
	}
	return r.runCopy(ActExport, id, func() ([]byte, error) {
		k, ok := r.table.Load().keys[id]
		if !ok || !k.startUse() {
			return nil, crypto.ErrNoKey
		}
		defer k.endUse()
		return r.exportKey(k, kek)
	})
}

func (r *Ring) exportKey(k *key, kek *KEK) ([]byte, error) {
	h, stored, err := r.protectedForm(k)
	if err != nil {
		return nil, err
	}
	h.derivation = kek.newDerivation
	return wrapSecret(r.suite, kek, h, stored, r.random)
}

// Restore adds the key of a file that Export made, under its own id and sequence number, and
// returns the id. Errors: ErrFormat, ErrKEK, ErrExists, ErrDestroyed, ErrFull, crypto.ErrKey, those
// of os.
func (r *Ring) Restore(file []byte, kek *KEK) (string, error) {
	if kek == nil {
		return "", ErrKEK
	}
	h, secret, err := unwrapSecret(r.suite, kek, file)
	if err != nil {
		return "", err
	}
	return r.recordKey(ActRestore, h, secret)
}
