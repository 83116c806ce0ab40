package keyfile_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

func withDevice(name string) keyfile.Option {
	return keyfile.WithDevice(cryptotest.NewDevice(emm.New(), name))
}

func TestContractWithDevice(t *testing.T) {
	cryptotest.RunKeeperContract(t, emm.New(), func(*testing.T) crypto.KeyKeeper {
		return keyfile.NewMemory(emm.New(), withDevice("a"))
	})
}

func TestCopyNeedsTheDevice(t *testing.T) {
	dir, kek, secret := keyFolder(t), rawKEK(t), make([]byte, keyfile.KEKSize)
	files := openRing(t, dir, kek)
	old := generateKey(t, files, crypto.UseData)
	sealed, _ := files.Seal(old, []byte("identity"), nil)
	plain, _ := files.CopyOut(secret)
	ring := openRing(t, dir, kek, withDevice("a"))
	generateKey(t, ring, crypto.UseSign)
	generateKey(t, ring, crypto.UseToken)
	copied, err := ring.CopyOut(secret)
	if err != nil || bytes.Contains(copied, []byte("GJKEY-1")) {
		t.Fatalf("the copy has a key that needs no device: %v", err)
	}
	for want, other := range map[error]*keyfile.Ring{
		keyfile.ErrNoDevice: openRing(t, keyFolder(t), kek), crypto.ErrKey: openRing(t, keyFolder(t), kek, withDevice("b")),
	} {
		if _, err = other.CopyIn(copied, secret); !errors.Is(err, want) || len(other.Infos()) > 0 {
			t.Errorf("got %v and the keys %v, want %v", err, other.Infos(), want)
		}
	}
	// A node may have a key in either form.
	for _, order := range [][][]byte{{plain, copied}, {copied, plain, copied}} {
		twin := openRing(t, keyFolder(t), kek, withDevice("a"))
		for _, one := range order {
			if _, err = twin.CopyIn(one, secret); err != nil {
				t.Fatal(err)
			}
		}
		if opened, err := twin.Open(old, sealed, nil); string(opened) != "identity" || len(twin.Infos()) != 3 {
			t.Errorf("%q, %v, %v", opened, err, twin.Infos())
		}
	}
}

func TestFolderWithoutItsDevice(t *testing.T) {
	dir, kek := keyFolder(t), rawKEK(t)
	old := generateKey(t, openRing(t, dir, kek), crypto.UseToken)
	ring := openRing(t, dir, kek, withDevice("a"))
	before, _ := ring.MAC(old, []byte("m"))
	sign := generateKey(t, ring, crypto.UseSign)
	if ids, err := ring.ProtectFiles(); err != nil || !slices.Equal(ids, []string{old}) {
		t.Fatal(ids, err)
	}
	bare := openRing(t, dir, kek)
	_, signErr := bare.Sign(sign, []byte("m"))
	_, macErr := bare.MAC(old, []byte("m"))
	_, generateErr := bare.Generate(crypto.UseData)
	for i, err := range []error{signErr, macErr, generateErr, bare.Health()} {
		if !errors.Is(err, keyfile.ErrNoDevice) {
			t.Errorf("%d: %v", i, err)
		}
	}
	backup, err := bare.Backup(kek)
	elsewhere, next := keyFolder(t), passphraseKEK(t, "another passphrase")
	_, restoreErr := openRing(t, elsewhere, kek).RestoreBackup(backup, kek)
	if err = errors.Join(err, restoreErr, keyfile.Rewrap(elsewhere, kek, next, emm.New())); err != nil {
		t.Fatal(err)
	}
	if report, err := keyfile.Verify(elsewhere, next, emm.New()); err != nil || len(report.Problems) > 0 {
		t.Error(report.Problems, err)
	}
	if after, err := openRing(t, elsewhere, next, withDevice("a")).MAC(old, []byte("m")); err != nil || after != before {
		t.Errorf("the restored key differs: %v", err)
	}
}
