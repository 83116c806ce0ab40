// Package keyfile implements crypto.KeyRing with keys that are stored in files. Each key is encrypted with SM4-GCM
// under a key-encryption key (KEK). The KEK is derived from a passphrase (Argon2id) or supplied by the caller. The
// package also provides an in-memory ring for tests.
//
// Callers refer to keys by ID, and the ring never returns a secret key. Export returns a key file that is encrypted
// under another KEK, and Restore imports such a file. A key's ID contains its use and its month.
//
// Each file contains one key. It has a strict, authenticated header (version, derivation, use, sequence, time, ID) and
// the encrypted secret. The ring opens only if nobody but the owner can access it (directory 0700, files 0600).
package keyfile

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm"
)

// Errors of a ring.
var (
	// ErrDestroyed: the key was destroyed and does not come back.
	ErrDestroyed = crypto.ErrDestroyed
	// ErrExists: the ring has a key of that id.
	ErrExists = errors.New("keyfile: the key already exists")
	// ErrFull: the ring has KeysMax keys, or its sequence numbers are used up.
	ErrFull = crypto.ErrFull
	// ErrUse: no such use.
	ErrUse = crypto.ErrUse
)

// Ring is a crypto.KeyRing. Safe for concurrent use; several processes may open one folder, and see
// each other's changes with Reload.
type Ring struct {
	suite  crypto.Suite
	dir    *directory // nil in memory
	kek    *KEK       // nil in memory
	now    func() time.Time
	random io.Reader
	limit  int // KeysMax, or less in a test
	order  crypto.Order
	device Device // may be nil

	monthlyLock sync.Mutex // held by Monthly, so that it makes one key
	mu          sync.Mutex // held while the table changes
	lastLookup  time.Time  // when an unknown id last had the folder read; under mu
	lookupErr   error      // of that read
	table       atomic.Pointer[table]
}

var _ crypto.KeyKeeper = (*Ring)(nil)

// table is never changed once it is stored.
type table struct {
	keys           map[string]*key
	current        map[crypto.Use]*key
	destroyed      map[string]struct{}
	nextDerivation derivation // of the next file
	sequence       uint32     // the highest
	needsDevice    bool
}

// Option changes how a ring works.
type Option func(*Ring)

// WithClock has new keys dated by now instead of time.Now.
func WithClock(now func() time.Time) Option { return func(r *Ring) { r.now = now } }

// WithRandom has keys, ids and nonces drawn from random instead of crypto/rand: for simulations
// that have to repeat, never for a ring that guards anything. Signatures and wraps still take the
// system's randomness.
func WithRandom(random io.Reader) Option {
	return func(r *Ring) { r.random = &mutexReader{inner: random} }
}

// WithOrder has the journal name who and why for everything but destructions, which have their own
// order. Without it both are this program.
func WithOrder(order crypto.Order) Option {
	return func(r *Ring) { r.order = crypto.Order{Who: cleanText(order.Who), Reason: cleanText(order.Reason)} }
}

type mutexReader struct {
	mu    sync.Mutex
	inner io.Reader
}

func (l *mutexReader) Read(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inner.Read(p)
}

// NewMemory returns an empty ring that writes nothing: for tests and simulations.
func NewMemory(suite crypto.Suite, options ...Option) *Ring {
	r := &Ring{
		suite: suite, now: time.Now, random: rand.Reader, limit: KeysMax,
		order: crypto.Order{Who: "program", Reason: "none given"},
	}
	r.table.Store(&table{keys: map[string]*key{}, destroyed: map[string]struct{}{}})
	for _, option := range options {
		option(r)
	}
	return r
}

// Open opens the ring in the folder dir, and makes the folder if it is not there. A key file that
// does not open is an error: a node must not start with a part of its keys. Errors: ErrPermissions,
// ErrFormat, ErrKEK, ErrFull, those of os.
func Open(dir string, kek *KEK, suite crypto.Suite, options ...Option) (*Ring, error) {
	if kek == nil {
		return nil, ErrKEK
	}
	r := NewMemory(suite, options...)
	folder, err := openDirectory(dir)
	if err != nil {
		return nil, err
	}
	r.dir, r.kek = folder, kek
	err = r.Reload()
	if err != nil {
		return nil, errors.Join(err, folder.close())
	}
	return r, nil
}

// Close closes the folder. The ring's keys still work.
func (r *Ring) Close() error {
	if r.dir == nil {
		return nil
	}
	return r.dir.close()
}

// Reload reads the folder again, every file of it: keys that another process made appear, those that
// it destroyed go. Errors as Open.
func (r *Ring) Reload() error {
	if r.dir == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refreshTable(true)
}

// refreshTable reads the folder; the files of known keys only when all are to be checked. The caller
// holds mu.
func (r *Ring) refreshTable(all bool) error {
	pending, err := r.dir.hasPendingRewrap()
	if err != nil {
		return err
	}
	if pending {
		return ErrRewrap
	}
	ids, destroyed, err := r.dir.listKeys(r.limit)
	if err != nil {
		return err
	}
	old := r.table.Load()
	keys := make(map[string]*key, len(ids))
	fresh := cmp.Or(old.nextDerivation, r.kek.newDerivation)
	for _, id := range ids {
		if _, gone := destroyed[id]; gone {
			err = r.dir.removeKey(id) // a crash came between the mark and the removal
			if err != nil {
				return err
			}
			continue
		}
		known, ok := old.keys[id]
		if ok && !all {
			keys[id] = known
			continue
		}
		h, secret, err := r.readKey(id, r.kek)
		if err != nil {
			return err
		}
		fresh = h.derivation
		if ok {
			keys[id] = known
			continue
		}
		keys[id], err = r.loadKey(h, secret)
		if err != nil {
			return fmt.Errorf("%s: %w", id, err)
		}
	}
	r.storeTable(keys, destroyed, fresh)
	return nil
}

// readKey opens a key file under the first of some key-encryption keys that does.
func (r *Ring) readKey(id string, keks ...*KEK) (header, []byte, error) {
	raw, err := r.dir.readKey(id)
	if err != nil {
		return header{}, nil, err
	}
	for _, kek := range keks {
		h, secret, failed := unwrapSecret(r.suite, kek, raw)
		switch {
		case failed != nil:
			err = fmt.Errorf("%w: %s", failed, id)
			continue
		case h.id != id:
			clear(secret)
			return header{}, nil, fmt.Errorf("%w: %s contains a different key", ErrFormat, id)
		}
		return h, secret, nil
	}
	return header{}, nil, err
}

// storeTable makes the next table, and wipes the keys that are no longer in it. The caller holds mu.
func (r *Ring) storeTable(keys map[string]*key, destroyed map[string]struct{}, fresh derivation) {
	old := r.table.Load()
	next := &table{keys: keys, destroyed: destroyed, nextDerivation: fresh, current: make(map[crypto.Use]*key)}
	for _, k := range keys {
		next.sequence = max(next.sequence, k.sequence)
		next.needsDevice = next.needsDevice || k.place != PlaceFile
		if at, ok := next.current[k.use]; !ok || compareNewest(k, at) < 0 {
			next.current[k.use] = k
		}
	}
	r.table.Store(next)
	for id, k := range old.keys {
		if keys[id] != k {
			k.wipeSecret()
		}
	}
}

// compareNewest orders keys, newest first. Two processes may have given one sequence number twice.
func compareNewest(a, b *key) int {
	return cmp.Or(cmp.Compare(b.sequence, a.sequence), cmp.Compare(b.id, a.id))
}

// IDs returns the ids of a use, newest first. It never fails.
func (r *Ring) IDs(use crypto.Use) ([]string, error) { return r.idsOf(use), nil }

func (r *Ring) idsOf(use crypto.Use) []string {
	var found []*key
	for _, k := range r.table.Load().keys {
		if k.use == use {
			found = append(found, k)
		}
	}
	slices.SortFunc(found, compareNewest)
	ids := make([]string, len(found))
	for i, k := range found {
		ids[i] = k.id
	}
	return ids
}

// Generate makes a new key, which is then the current one of its use, and returns its id. Errors:
// ErrUse, ErrFull, those of os.
func (r *Ring) Generate(use crypto.Use) (string, error) { return r.generateKey(use, r.now()) }

// Monthly returns the data key of the month of t (China Standard Time), and makes it if there is
// none. Errors as Generate.
func (r *Ring) Monthly(t time.Time) (string, error) {
	r.monthlyLock.Lock()
	defer r.monthlyLock.Unlock()
	prefix := idPrefix(crypto.UseData, t)
	id, ok := r.findDataKey(prefix)
	if !ok && r.dir != nil { // another process may have made it
		r.mu.Lock()
		err := r.refreshTable(false)
		r.mu.Unlock()
		if err != nil {
			return "", err
		}
		id, ok = r.findDataKey(prefix)
	}
	if ok {
		return id, nil
	}
	return r.generateKey(crypto.UseData, t)
}

// findDataKey is the newest data key whose id begins with prefix.
func (r *Ring) findDataKey(prefix string) (string, bool) {
	for _, id := range r.idsOf(crypto.UseData) {
		if strings.HasPrefix(id, prefix) {
			return id, true
		}
	}
	return "", false
}

func (r *Ring) generateKey(use crypto.Use, month time.Time) (string, error) {
	secret := make([]byte, secretSize(use))
	if len(secret) == 0 {
		return "", ErrUse
	}
	if r.device != nil {
		if id, err := r.generateInside(use, month); !errors.Is(err, ErrUse) {
			return id, err
		}
	}
	var err error
	if isPair(use) {
		secret, err = sm.NewScalar(r.random)
	} else {
		_, err = io.ReadFull(r.random, secret)
	}
	if err != nil {
		return "", wrapError(err)
	}
	return r.addKey(ActGenerate, use, month, secret)
}

// Import adds a secret that was made elsewhere, as a new key, and returns its id. It is 32 bytes
// for UseSign, UseDecrypt, UseToken and UseEvidence and 16 for UseData. Errors: ErrUse,
// crypto.ErrKey, as Generate.
func (r *Ring) Import(use crypto.Use, secret []byte) (string, error) {
	if secretSize(use) == 0 {
		return "", ErrUse
	}
	if len(secret) != secretSize(use) {
		return "", crypto.ErrKey
	}
	return r.addKey(ActImport, use, r.now(), slices.Clone(secret))
}

// chinaTime is China Standard Time, in which the months of data keys begin and end.
func chinaTime() *time.Location { return time.FixedZone("CST", 8*60*60) }

// idPrefix is what the ids of a use and month begin with, as data-202611-.
func idPrefix(use crypto.Use, t time.Time) string {
	return string(use) + "-" + t.In(chinaTime()).Format("200601") + "-"
}

// idRandom is the random part of an id, in bytes.
const idRandom = 8

// addKey makes a key of a secret, which it keeps.
func (r *Ring) addKey(act Act, use crypto.Use, month time.Time, secret []byte) (string, error) {
	var tail [idRandom]byte
	_, err := io.ReadFull(r.random, tail[:])
	if err != nil {
		return "", wrapError(err)
	}
	h := r.newHeader(use, month, tail[:])
	if r.device != nil {
		return r.addProtected(act, h, secret)
	}
	if err = r.Health(); err != nil { // A software key must not silently succeed a device key.
		return "", err
	}
	return r.recordKey(act, h, secret)
}

func (r *Ring) newHeader(use crypto.Use, month time.Time, tail []byte) header {
	id := idPrefix(use, month) + hex.EncodeToString(tail)
	return header{use: use, id: id, created: r.now().UTC().Truncate(time.Second)}
}

// recordKey inserts a key as an act of the journal, and returns its id.
func (r *Ring) recordKey(act Act, h header, secret []byte) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.runAct(act, h.id, r.order, func() error { return r.insertKey(h, secret) }); err != nil {
		return "", err
	}
	return h.id, nil
}

// insertKey writes a key and makes it known, with the next sequence number. The caller holds mu.
func (r *Ring) insertKey(h header, secret []byte) error {
	old := r.table.Load()
	if _, gone := old.destroyed[h.id]; gone {
		return ErrDestroyed
	}
	if _, ok := old.keys[h.id]; ok {
		return ErrExists
	}
	if len(old.keys)+len(old.destroyed) >= r.limit || old.sequence == 1<<32-1 {
		return ErrFull
	}
	if !validID(h.id) || h.created.Unix() < 0 || h.created.Unix() > timeMax {
		return ErrFormat
	}
	h.derivation = old.nextDerivation // which Open has set, if there is a folder
	h.sequence = cmp.Or(h.sequence, old.sequence+1)
	k, err := r.loadKey(h, secret)
	if err != nil {
		return err
	}
	if r.dir != nil {
		raw, err := wrapSecret(r.suite, r.kek, h, secret, r.random)
		if err == nil {
			err = r.dir.writeFile(h.id+suffix, raw)
		}
		if err != nil {
			return err
		}
	}
	keys := maps.Clone(old.keys)
	keys[h.id] = k
	r.storeTable(keys, old.destroyed, old.nextDerivation)
	return nil
}
