package hsm

// This file stores the PINs of a module and checks logins.

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/crypto/argon2"

	"gongji/crypto"
	"gongji/crypto/sm"
)

// Bounds of a PIN, in bytes. A program uses it, so generate it at random.
const (
	PINMin = 12
	PINMax = 1024
)

// AccessFile is the name of the file with the PINs, in a module's key folder.
const AccessFile = "access"

// Wrong PINs in a row lock a role, for longer each time; a restart does not help.
const (
	failuresMax = 5
	lockMin     = time.Minute
	lockMax     = time.Hour
)

// Argon2id parameters for the key of a PIN: OWASP's minimum. A derivation takes about 30 ms, once for each client.
const (
	pinPasses = 2
	pinMemory = 19 << 10
	pinLanes  = 1
)

const (
	accessMode fs.FileMode = 0o600
	accessMax              = 4 << 10
	rolesMax               = 2
	authLabel              = "gongji hsm login v1"
)

// pinRecord is what the module keeps of a PIN. It suffices to check a login, not to log in.
type pinRecord struct {
	Salt        []byte    `json:"salt"`
	Key         []byte    `json:"key"`    // SM3 of the client's key
	Server      []byte    `json:"server"` // key of the module's own proof
	Failures    int       `json:"failures"`
	LockedUntil time.Time `json:"locked_until"`
}

func (s *pinRecord) isValid() bool {
	return len(s.Salt) == saltSize && len(s.Key) == proofSize && len(s.Server) == proofSize && s.Failures >= 0
}

// Access is who may log in to a module: a file beside its keys. Safe for concurrent use.
type Access struct {
	sm.Redacted
	suite crypto.Digester
	path  string
	now   func() time.Time

	mu    sync.Mutex
	roles map[string]*pinRecord
}

// OpenAccess reads the file, which need not be there: then nobody may log in. Errors: those of os, and what is wrong
// with the file.
func OpenAccess(path string, suite crypto.Digester, now func() time.Time) (*Access, error) {
	a := &Access{suite: suite, path: path, now: now, roles: map[string]*pinRecord{}}
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return a, nil
	}
	if err != nil {
		return nil, fmt.Errorf("hsm: %w", err)
	}
	if !info.Mode().IsRegular() || info.Mode().Perm()&0o077 != 0 || info.Size() > accessMax {
		return nil, fmt.Errorf("hsm: %s must be a file that only its owner can read (chmod 600)", path)
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("hsm: %w", err)
	}
	wrong := json.Unmarshal(raw, &a.roles) != nil || len(a.roles) > rolesMax
	for _, s := range a.roles {
		wrong = wrong || s == nil || !s.isValid()
	}
	if wrong {
		return nil, fmt.Errorf("hsm: %s is not a valid access file of a key module", path)
	}
	return a, nil
}

// SetPIN gives a role a PIN, and unlocks it. Errors: ErrPIN for a length out of bounds, those of os.
func (a *Access) SetPIN(role Role, pin []byte) error {
	if len(pin) < PINMin || len(pin) > PINMax || !role.mayAsk(opPing) {
		return ErrPIN
	}
	s := &pinRecord{Salt: make([]byte, saltSize)}
	_, _ = rand.Read(s.Salt) // which never fails
	p := deriveProofs(a.suite, pin, s.Salt)
	key := a.suite.Sum(p.client[:])
	s.Key, s.Server = key[:], p.server[:]
	a.mu.Lock()
	defer a.mu.Unlock()
	a.roles[role.String()] = s
	return a.saveFile()
}

// Roles lists the roles that have a PIN.
func (a *Access) Roles() []Role {
	a.mu.Lock()
	defer a.mu.Unlock()
	var out []Role
	for _, r := range []Role{RoleUser, RoleOfficer} {
		if a.roles[r.String()] != nil {
			out = append(out, r)
		}
	}
	return out
}

// saveFile writes the file whole. The caller holds mu.
func (a *Access) saveFile() error {
	raw, err := json.Marshal(a.roles)
	if err != nil {
		return fmt.Errorf("hsm: %w", err)
	}
	next := a.path + ".new"
	f, err := os.OpenFile(filepath.Clean(next), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, accessMode)
	if err != nil {
		return fmt.Errorf("hsm: %w", err)
	}
	_, err = f.Write(raw)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(next, a.path)
	}
	if err != nil {
		return fmt.Errorf("hsm: %w", err)
	}
	return nil
}

// unlockedPIN finds the PIN of a role. Errors: ErrLocked, ErrPIN for a role without a PIN. The caller holds mu.
func (a *Access) unlockedPIN(role Role) (*pinRecord, error) {
	s, ok := a.roles[role.String()]
	if !ok {
		return nil, ErrPIN
	}
	if a.now().Before(s.LockedUntil) {
		return nil, ErrLocked
	}
	return s, nil
}

// saltOf is what a client derives its key with. Errors as unlockedPIN.
func (a *Access) saltOf(role Role) ([]byte, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, err := a.unlockedPIN(role)
	if err != nil {
		return nil, err
	}
	return s.Salt, nil
}

// checkProof verifies a client's proof and returns the module's own. A wrong proof is counted on disk before the client
// gets its answer. Errors: ErrLocked, ErrPIN, those of os.
func (a *Access) checkProof(role Role, login, proof []byte) ([]byte, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, err := a.unlockedPIN(role)
	if err != nil {
		return nil, err
	}
	mask := a.suite.MAC(s.Key, login)
	var client [proofSize]byte
	if len(proof) == proofSize {
		subtle.XORBytes(client[:], proof, mask[:])
	}
	key := a.suite.Sum(client[:])
	clear(client[:])
	if len(proof) != proofSize || subtle.ConstantTimeCompare(key[:], s.Key) != 1 {
		s.Failures++
		if s.Failures >= failuresMax {
			s.LockedUntil = a.now().Add(min(lockMax, lockMin<<min(s.Failures-failuresMax, 10)))
		}
		return nil, errors.Join(ErrPIN, a.saveFile())
	}
	if s.Failures > 0 {
		s.Failures, s.LockedUntil = 0, time.Time{}
		if err = a.saveFile(); err != nil {
			return nil, err
		}
	}
	own := a.suite.MAC(s.Server, login)
	return own[:], nil
}

// proofs are the two keys derived from a PIN: the client's and the module's.
type proofs struct {
	sm.Redacted
	client, server [crypto.HashSize]byte
}

func deriveProofs(suite crypto.Digester, pin, salt []byte) *proofs {
	master := argon2.IDKey(pin, salt, pinPasses, pinMemory, pinLanes, crypto.HashSize)
	defer clear(master)
	return &proofs{client: suite.MAC(master, []byte("client")), server: suite.MAC(master, []byte("server"))}
}

// loginMessage is the message that both proofs are computed over.
func loginMessage(role Role, server, client, salt []byte) []byte {
	return slices.Concat([]byte(authLabel), []byte{byte(role)}, server, client, salt)
}
