package vault_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/vault"
)

// moduleRing counts its batches, and fails to decrypt.
type moduleRing struct {
	crypto.KeyRing

	fault   error
	batches int
}

func (r *moduleRing) Open(string, []byte, []byte) ([]byte, error) { return nil, r.fault }

func (r *moduleRing) MACs(id string, messages [][]byte) ([][crypto.HashSize]byte, error) {
	r.batches++
	return vault.MACs(r.KeyRing, id, messages)
}

// TestOutageIsNoCorruption: a failing module is not taken for a destroyed key or a different one.
func TestOutageIsNoCorruption(t *testing.T) {
	t.Parallel()
	ring := &moduleRing{KeyRing: ringWith(t, crypto.UseToken, crypto.UseData)}
	v := newVault(t, ring)
	sealed, err := v.Seal(zhang)
	if err != nil {
		t.Fatal(err)
	}
	for _, ring.fault = range []error{crypto.ErrAway, crypto.ErrAccess, hsm.ErrRequest, hsm.ErrLocked} {
		if _, err = v.Open(sealed); errors.Is(err, vault.ErrSealed) || !errors.Is(err, crypto.ErrAway) {
			t.Errorf("Open turned %v into %v", ring.fault, err)
		}
		if err = v.CheckProbe(crypto.UseData, "id", sealed); !errors.Is(err, crypto.ErrAway) {
			t.Errorf("CheckProbe turned %v into %v", ring.fault, err)
		}
	}
}

// TestTokensInModule: a person's tokens cost one call, and are cached briefly for that name and key only.
func TestTokensInModule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keys := ringWith(t, crypto.UseToken, crypto.UseData)
		ring := &moduleRing{KeyRing: keys}
		v, plain := newVault(t, ring), newVault(t, keys)
		v.UseModule()
		check := func(who person.Person, batches int) {
			t.Helper()
			got, err := v.Tokens(who)
			want, failed := plain.Tokens(who)
			if err != nil || failed != nil || got[0] != want[0] || ring.batches != batches {
				t.Errorf("%v after %d calls, want %v after %d: %v, %v", got, ring.batches, want, batches, err, failed)
			}
		}
		check(zhang, 1)
		check(zhang, 1)
		check(person.AsWritten("01", zhangNumber, "张四", "110000"), 2)
		if _, err := keys.Generate(crypto.UseToken); err != nil {
			t.Fatal(err)
		}
		check(zhang, 3)
		<-time.After(time.Minute)
		check(zhang, 4)
	})
}

// TestOpenBundle: only a vault with a module keeps the identity of a new bundle, for one use and a short time.
func TestOpenBundle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v := newVault(t, &moduleRing{KeyRing: ringWith(t, crypto.UseToken, crypto.UseData), fault: crypto.ErrAway})
		seal := func(who person.Person) func(when string, want error) {
			b, err := v.SealBundle(who)
			if err != nil {
				t.Fatal(err)
			}
			return func(when string, want error) {
				got, failed := v.OpenBundle(&b)
				if !errors.Is(failed, want) || failed == nil && string(vault.EncodeClear(got)) != string(vault.EncodeClear(who)) {
					t.Errorf("%s: got %v and %v, want the error %v", when, got, failed, want)
				}
			}
		}
		seal(zhang)("without a module", crypto.ErrAway)
		v.UseModule()
		other := person.Person{Region: zhang.Region, Number: zhang.Number}
		open, openOther, openLate := seal(zhang), seal(other), seal(zhang)
		open("the first time", nil)
		open("the second time", crypto.ErrAway)
		openOther("another identity", nil)
		<-time.After(time.Minute)
		openLate("a minute later", crypto.ErrAway)
	})
}
