package vault_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/vault"
)

const zhangNumber, zhangName = "110101199003070011", "张三丰"

var zhang = person.AsWritten("01", zhangNumber, zhangName, "110000")

// ringWith is a ring with the keys of some uses.
func ringWith(t testing.TB, uses ...crypto.Use) *keyfile.Ring {
	t.Helper()
	ring := keyfile.NewMemory(emm.New())
	t.Cleanup(func() {
		if err := ring.Close(); err != nil {
			t.Error(err)
		}
	})
	for _, use := range uses {
		if _, err := ring.Generate(use); err != nil {
			t.Fatal(err)
		}
	}
	return ring
}

// randomSource is a source of pseudo-random bytes, the same in every run.
func randomSource() func([]byte) {
	source := rand.NewChaCha8([32]byte{1})
	return func(b []byte) { _, _ = source.Read(b) }
}

func newVault(t testing.TB, ring crypto.KeyRing) *vault.Vault {
	t.Helper()
	v, err := vault.New(ring, emm.New().Sum, randomSource())
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func newTestVault(t testing.TB) *vault.Vault {
	t.Helper()
	return newVault(t, ringWith(t, crypto.UseToken, crypto.UseData))
}

// TestNewNeedsKeys for tokens and data.
func TestNewNeedsKeys(t *testing.T) {
	t.Parallel()
	for _, uses := range [][]crypto.Use{nil, {crypto.UseToken}, {crypto.UseData}, {crypto.UseSign}} {
		if _, err := vault.New(ringWith(t, uses...), emm.New().Sum, randomSource()); !errors.Is(err, crypto.ErrNoKey) {
			t.Errorf("%q: %v", uses, err)
		}
	}
}

// TestSeal: only this region's keys open it, and nothing of it reads clear.
func TestSeal(t *testing.T) {
	t.Parallel()
	v := newTestVault(t)
	sealed, err := v.Seal(zhang)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(sealed, []byte(zhangNumber)) || bytes.Contains(sealed, []byte(zhangName)) {
		t.Error("it reads clear")
	}
	got, err := v.Open(sealed)
	if err != nil || !got.Equal(zhang) {
		t.Errorf("%v, %v", got, err)
	}
	if again, err := v.Seal(zhang); err != nil || bytes.Equal(again, sealed) {
		t.Error("two seals are equal, so equal persons show", err)
	}
	if _, err := newTestVault(t).Open(sealed); !errors.Is(err, vault.ErrSealed) {
		t.Error("another region opens it", err)
	}
	for i := range sealed {
		bad := bytes.Clone(sealed)
		bad[i] ^= 1
		if _, err := v.Open(bad); !errors.Is(err, vault.ErrSealed) {
			t.Errorf("byte %d changed: %v", i, err)
		}
		if _, err := v.Open(sealed[:i]); !errors.Is(err, vault.ErrSealed) {
			t.Errorf("cut at %d: %v", i, err)
		}
	}
	if _, err := v.Open(make([]byte, 5000)); !errors.Is(err, vault.ErrSealed) {
		t.Error(err)
	}
}

// TestNewDataKey: what an older key of the ring sealed still opens, and the new one seals from now on.
func TestNewDataKey(t *testing.T) {
	t.Parallel()
	ring := ringWith(t, crypto.UseToken, crypto.UseData)
	v := newVault(t, ring)
	old, err := v.Seal(zhang)
	if err != nil {
		t.Fatal(err)
	}
	id, err := ring.Current(crypto.UseData)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ring.Generate(crypto.UseData); err != nil {
		t.Fatal(err)
	}
	young, err := v.Seal(zhang)
	if err != nil {
		t.Fatal(err)
	}
	for _, sealed := range [][]byte{old, young} {
		if got, err := v.Open(sealed); err != nil || !got.Equal(zhang) {
			t.Errorf("%v, %v", got, err)
		}
	}
	if err := ring.Destroy(id, crypto.Order{Who: "test", Reason: "test"}); err != nil { // purging a month leaves digests
		t.Fatal(err)
	}
	if _, err := v.Open(old); !errors.Is(err, vault.ErrSealed) {
		t.Error("it opens without its key", err)
	}
	if got, err := v.Open(young); err != nil || !got.Equal(zhang) {
		t.Errorf("%v, %v", got, err)
	}
}

// TestTokens: one number has one token, whatever the name, and the name binds to the number; another ring has others.
func TestTokens(t *testing.T) {
	t.Parallel()
	v := newTestVault(t)
	token := func(v *vault.Vault, p person.Person) ([32]byte, [32]byte) {
		tokens, err := v.Tokens(p)
		if err != nil || len(tokens) != 1 {
			t.Fatalf("%v, %v", tokens, err)
		}
		return tokens[0].Token, tokens[0].Name
	}
	of := person.AsWritten
	a, n := token(v, zhang)
	if b, m := token(v, of("01", zhangNumber, zhangName, "310000")); a != b || n != m {
		t.Error("a person who moved is another one")
	}
	if b, m := token(v, of("01", zhangNumber, "李四", "110000")); a != b || n == m {
		t.Error("another name: the number must stay, the name must not")
	}
	if b, m := token(v, of("01", "110101199003070038", zhangName, "110000")); a == b || n == m {
		t.Error("another number has the same token")
	}
	if b, _ := token(v, of("04", zhangNumber, zhangName, "110000")); a != b {
		t.Error("a residence permit, whose numbers are no resident's, is another person by its kind")
	}
	taiwan, _ := token(v, of("06", "12345678", zhangName, "110000"))
	if passport, _ := token(v, of("08", "12345678", zhangName, "110000")); taiwan == passport {
		t.Error("another document has the same token")
	}
	// Where one field ends and the next begins counts.
	x, m := token(v, of("1", "23", "4", "110000"))
	y, o := token(v, of("12", "3", "4", "110000"))
	_, q := token(v, of("1", "2", "34", "110000"))
	if x == y || m == o || m == q {
		t.Error("fields run into each other")
	}
	if b, m := token(newTestVault(t), zhang); a == b || n == m {
		t.Error("two regions have the same tokens: they could be joined")
	}
}

// TestPerson is what a command carries: nothing clear.
func TestPerson(t *testing.T) {
	t.Parallel()
	v := newTestVault(t)
	p, err := v.Person(zhang, "n-1")
	if err != nil {
		t.Fatal(err)
	}
	if p.Number != "n-1" || p.Region != "110000" || p.MaskedNumber != "110101********0011" || p.MaskedName != "张**" {
		t.Errorf("%+v", p)
	}
	text := fmt.Sprintf("%v %+v", p, p)
	if strings.Contains(text, zhangNumber) || strings.Contains(text, zhangName) {
		t.Error("it reads clear")
	}
	if got, err := v.Open(p.Sealed); err != nil || !got.Equal(zhang) {
		t.Errorf("%v, %v", got, err)
	}
}

// TestBundle: the digest that a message is signed with is that of the persons as they travel, under a salt of its own.
func TestBundle(t *testing.T) {
	t.Parallel()
	v := newTestVault(t)
	a, err := v.SealBundle(zhang)
	if err != nil {
		t.Fatal(err)
	}
	b, err := v.SealBundle(zhang)
	if err != nil {
		t.Fatal(err)
	}
	if a.Salt == b.Salt || a.Digest == b.Digest {
		t.Error("two bundles show that they are of one person")
	}
	i, err := v.Open(a.Sealed)
	if err != nil || federation.PersonsDigest(v.Hash, a.Salt, vault.EncodeClear(i)) != a.Digest {
		t.Error("the digest is of something else", err)
	}
}

// TestTimedIDs sort by the time of their making, and differ within a millisecond.
func TestTimedIDs(t *testing.T) {
	t.Parallel()
	v := newTestVault(t)
	at := time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC)
	last := ""
	for range 1000 {
		id, same := v.IDAt("p-310000", at), v.IDAt("p-310000", at)
		if id == same || id[:18] != same[:18] {
			t.Fatalf("%s and %s of one moment", id, same)
		}
		if id <= last || len(id) != len("p-310000-")+22 {
			t.Fatalf("%s after %s", id, last)
		}
		last = max(id, same)
		at = at.Add(time.Millisecond)
	}
	for _, far := range []time.Time{time.Unix(0, 0), time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC)} {
		if id := v.IDAt("p", far); (id < "p-1") != (far.Year() < 2000) {
			t.Errorf("%s of %s", id, far)
		}
	}
}

// TestIDs are random, and of the form that paths and keys take.
func TestIDs(t *testing.T) {
	t.Parallel()
	v := newTestVault(t)
	seen := map[string]bool{}
	for range 50 {
		id := v.ID("p-310000")
		if len(id) != len("p-310000-")+20 || !strings.HasPrefix(id, "p-310000-") || seen[id] ||
			strings.Trim(id[9:], "0123456789abcdefghjkmnpqrstvwxyz") != "" {
			t.Fatal(id)
		}
		seen[id] = true
	}
	if no := v.NewPersonNumber(); !strings.HasPrefix(no, "n-") {
		t.Error(no)
	}
	if v.Hash([]byte("ab"), []byte("c")) != v.Hash([]byte("abc")) {
		t.Error("the hash is over the concatenation")
	}
}

// TestRead: a peer's persons are read if they are a person, and refused without a word of what stood in them.
func TestRead(t *testing.T) {
	t.Parallel()
	got, err := vault.DecodeClear(vault.EncodeClear(zhang))
	if err != nil || !got.Equal(zhang) {
		t.Errorf("%v, %v", got, err)
	}
	lower := person.AsWritten("01", "11010519491231002x", "李四", "110000")
	if got, err = vault.DecodeClear(vault.EncodeClear(lower)); err != nil || got.Number.Clear() != "11010519491231002X" {
		t.Errorf("%v, %v", got, err)
	}
	for name, bad := range map[string]person.Person{
		"check digit": person.AsWritten("01", "110101199003070012", zhangName, "110000"),
		"document":    person.AsWritten("02", zhangNumber, zhangName, "110000"),
		"name":        person.AsWritten("01", zhangNumber, "", "110000"),
		"not UTF-8":   person.AsWritten("01", zhangNumber, "\xff", "110000"),
		"region":      person.AsWritten("01", zhangNumber, zhangName, "11"),
	} {
		_, err := vault.DecodeClear(vault.EncodeClear(bad))
		if err == nil || strings.Contains(err.Error(), bad.Number.Clear()) ||
			!bad.Name.Equal(person.Name{}) && strings.Contains(err.Error(), bad.Name.Clear()) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := vault.DecodeClear([]byte{0xff}); err == nil {
		t.Error("nonsense is a person")
	}
}

// TestSealAnything: whatever stands in an identity comes back.
func TestSealAnything(t *testing.T) {
	t.Parallel()
	v := newTestVault(t)
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringN(0, 60, -1)
		i := person.AsWritten(text.Draw(t, "type"), text.Draw(t, "number"), text.Draw(t, "name"), text.Draw(t, "region"))
		sealed, err := v.Seal(i)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := v.Open(sealed); err != nil || !got.Equal(i) {
			t.Fatalf("%v, %v", got, err)
		}
	})
}

// FuzzRead reads persons that a peer sent.
func FuzzRead(f *testing.F) {
	f.Add(vault.EncodeClear(zhang))
	f.Add(vault.EncodeClear(person.Person{}))
	f.Add([]byte{0xff, 0xff})
	f.Fuzz(func(t *testing.T, data []byte) {
		i, err := vault.DecodeClear(data)
		if err != nil {
			return
		}
		again, err := vault.DecodeClear(vault.EncodeClear(i))
		if err != nil || !again.Equal(i) {
			t.Fatalf("%v is not stable: %v", i, err)
		}
	})
}

// FuzzOpen opens sealed identities that somebody changed in the state.
func FuzzOpen(f *testing.F) {
	v := newTestVault(f)
	sealed, err := v.Seal(zhang)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(sealed)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		if i, err := v.Open(data); err == nil && !i.Equal(zhang) {
			t.Fatal("something opens that nobody sealed")
		} else if err != nil && !errors.Is(err, vault.ErrSealed) {
			t.Fatal(err)
		}
	})
}
