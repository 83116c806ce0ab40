package kit_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
)

// TestAnyTwoHoldersUnlock: each pair of recovery keys opens the kit, and no single key does.
func TestAnyTwoHoldersUnlock(t *testing.T) {
	t.Parallel()
	suite := emm.New()
	var keys []crypto.Private
	var holders []access.RecoveryKey
	for range 4 {
		key, _ := suite.Generate()
		keys, holders = append(keys, key), append(holders, access.RecoveryKey{Public: key.Public()})
	}
	locked, packed := kit.Locked{Region: "110000"}, &kit.Kit{Files: map[string][]byte{"a": []byte("secret")}}
	if _, err := locked.Lock(suite, packed, append(holders[:1:1], holders[0])); !errors.Is(err, kit.ErrHolders) {
		t.Fatalf("one key counts twice: %v", err)
	}
	if _, err := locked.Lock(suite, packed, holders); err != nil {
		t.Fatal(err)
	}
	for i := range keys {
		for j := range keys {
			shares := map[int][]byte{}
			shares[i], _ = keys[i].Unwrap(locked.Holders[i].Wrapped)
			shares[j], _ = keys[j].Unwrap(locked.Holders[j].Wrapped)
			opened, err := locked.Unlock(suite, shares)
			if (err == nil) != (i != j) || err == nil && string(opened.Files["a"]) != "secret" {
				t.Errorf("holders %d and %d: %v", i, j, err)
			}
		}
	}
}

// TestKitOpensOnlyWithTheSharesGiven: a forger can copy the real holders into a kit, and encrypt it for two
// shares that are missing. The founder would then keep the real shares beside the forger's configuration.
func TestKitOpensOnlyWithTheSharesGiven(t *testing.T) {
	t.Parallel()
	const purpose = "gongji locked kit v1"
	suite, key := emm.New(), papers.NewSecret(crypto.KeySize)
	none := suite.Sum([]byte(purpose))
	pair, err := papers.SealOnce(suite, none[:crypto.KeySize], purpose, key)
	sealed, failed := papers.SealOnce(suite, key, purpose, []byte("{}"))
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	forged := kit.Locked{Holders: make([]kit.Holder, 4), Pairs: [][]byte{pair}, Sealed: sealed}
	if _, err = forged.Unlock(suite, map[int][]byte{2: key, 3: key}); !errors.Is(err, kit.ErrLocked) {
		t.Errorf("the kit opens without its shares: %v", err)
	}
}

func TestKitHasSharedFilesOnly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"gateway.yaml": "region: '110000'\ntls: {cert_file: a.crt, key_file: a.key, ca_file: cluster.pem}\n" +
			"api_tls: {cert_file: a.crt, key_file: a.key}\nrules_file: removed.yaml\nadapter: {people_file: people}\n" +
			"backup: {target: 's3://b/p', s3_file: store}\nkeys: {module: 'unix:///keys', pin_file: pin}\n" +
			"operators: {crl_file: large}\n",
		"large":       strings.Repeat("x", 5<<20),
		"cluster.pem": "cluster", "store": "ca_file: store.pem\n", "store.pem": "store", "a.key": "own", "people": "names",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Read(filepath.Join(dir, "gateway.yaml"))
	c.MakePathsAbsolute(dir)
	files, failed := kit.CollectFiles(c, []byte("directory"), true)
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	text := string(files[kit.ConfigFile])
	if !strings.Contains(text, "crl_file: tokens.crl") {
		t.Error("a new node would not check revocations")
	}
	if len(files) != 5 || string(files["ca.crt"]) != "cluster" || string(files["s3.yaml.ca"]) != "store" ||
		strings.Contains(text, dir) || strings.Contains(text, "tuning") || strings.Count(text, "node.key") != 2 {
		t.Errorf("the kit has %q", files)
	}
	if err = os.WriteFile(filepath.Join(dir, "kit.yaml"), files[kit.ConfigFile], 0o600); err == nil {
		c, err = config.Read(filepath.Join(dir, "kit.yaml"))
	}
	if err = errors.Join(err, kit.CheckCollected(c, files)); err != nil {
		t.Fatal(err)
	}
	for i, forge := range []func(c *config.Config){
		func(c *config.Config) { c.DataDir = dir },
		func(c *config.Config) { c.Keys.Dir = dir },
		func(c *config.Config) { c.Keys.Module = "unix://" + dir },
		func(c *config.Config) { c.Keys.PINFile = dir },
		func(c *config.Config) { c.Audit.ArchiveDir = dir },
		func(c *config.Config) { c.Kafka.SASL.PasswordFile = "source.yaml" },
		func(*config.Config) { files["restoring"] = nil },
	} {
		forged := c
		if forge(&forged); !errors.Is(kit.CheckCollected(forged, files), kit.ErrForged) {
			t.Errorf("forgery %d is accepted", i)
		}
	}
}
