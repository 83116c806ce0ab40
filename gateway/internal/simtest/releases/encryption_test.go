//go:build integration

package releases_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
)

// TestBackupsSurviveTheEncryption: a region of 0.6.0 is upgraded, rotates its data key and destroys the
// old one. A copy of the keys from before the upgrade then restores every kept backup, and the nodes' own keys restore
// the end of the log.
func TestBackupsSurviveTheEncryption(t *testing.T) {
	t.Parallel()
	f := openRecording(t, filepath.Join("testdata", "0.6.0.tar.gz"))
	c := f.loadConfig(f.listConfigs(beijing)[0])
	older := c
	older.Keys.Dir = filepath.Join(f.dir, "older-keys")
	f.must(os.Mkdir(older.Keys.Dir, 0o700))
	keys, err := os.ReadDir(c.Keys.Dir)
	for _, key := range keys {
		content, unread := os.ReadFile(filepath.Join(c.Keys.Dir, key.Name()))
		f.must(err, unread, os.WriteFile(filepath.Join(older.Keys.Dir, key.Name()), content, 0o600))
	}
	f.start(beijing)
	f.await(func() error {
		status := readAdmin[admin.Status](f, beijing, "status")
		if b := status.ContinuousBackup; b == nil || b.Plaintext == nil || !b.Plaintext.Until.After(f.now()) {
			return fmt.Errorf("the status does not say until when plaintext remains: %+v", b)
		}
		return nil
	})
	f.destroyDataKey()

	target, err := backup.Open(c.Backup.Target, "", backup.Deps{})
	f.must(err)
	names, err := target.List(t.Context())
	if plain, _ := filepath.Glob(c.Backup.Target + "/snapshots/*"); len(plain) == 0 || len(plain) >= len(names) {
		t.Fatalf("the backups are %q, and %q are plaintext: %v", names, plain, err)
	}
	for _, name := range names {
		f.must(f.restoreElsewhere(older, "--name", name, "--index", fmt.Sprint(backup.ParseName(name).Index)))
	}
	f.await(func() error { return f.restoreElsewhere(c) })
	older.Keys.Dir = filepath.Join(f.dir, "no-keys")
	if err = f.restoreElsewhere(older); !errors.Is(err, backup.ErrLocked) {
		t.Errorf("without keys: %v", err)
	}
}

// destroyDataKey rotates Beijing's data key, and waits until the old one is destroyed.
func (f *federation) destroyDataKey() {
	f.operate("keys", "rotation", "start", "data", "--operator", "li")
	var old string
	f.await(func() error {
		r := readAdmin[admin.KeysAtRest](f, beijing, "keys/rotation").Rotation
		if r == nil || r.Stage != "done" {
			return fmt.Errorf("the rotation is %+v", r)
		}
		old = r.Old
		return nil
	})
	f.await(func() error { // The command would ask for a confirmation on a terminal.
		response, err := http.Post(f.findLeader(beijing).admin+"/admin/v1/keyring/"+old+"/destroy", "application/json",
			strings.NewReader(`{"id":"`+old+`","reason":"rotated"}`))
		f.must(err)
		f.must(response.Body.Close())
		if keys := fmt.Sprint(readAdmin[admin.Keyring](f, beijing, "keyring")); strings.Contains(keys, old) {
			return fmt.Errorf("after the response %s, the keys are %s", response.Status, keys)
		}
		return nil
	})
}

// restoreElsewhere practices a restore in a new data folder.
func (f *federation) restoreElsewhere(c config.Config, flags ...string) error {
	dir := f.t.TempDir()
	c.DataDir = filepath.Join(dir, "data")
	text, err := c.Encode()
	f.must(err, os.WriteFile(dir+"/node.yaml", text, 0o600))
	return f.run(append([]string{"restore", "--practice", "--config", dir + "/node.yaml"}, flags...)...)
}
