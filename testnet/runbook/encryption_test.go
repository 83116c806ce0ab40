//go:build integration && linux

package runbook_test

// This file checks the encryption of backups that real processes write.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/internal/leaktest"
)

func backUpManually(t *testing.T) string {
	t.Helper()
	return readSection(t, backupPage, "Take a backup manually").blocks(1)[0]
}

// wantEncrypted searches a target, including its kits and checkpoints, for the people and hospitals of the bills.
func wantEncrypted(t *testing.T, target string, people ...person) {
	t.Helper()
	secrets := []string{"H11000000001", "H31000000001", "outpatient"}
	for _, p := range people {
		secrets = append(secrets, p.name, p.number)
	}
	allowed, files := regexp.MustCompile(`^(encrypted|generations|kits|checkpoints)/`), 0
	must(t, fs.WalkDir(os.DirFS(target), ".", func(name string, e fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !e.IsDir() {
			content, err = os.ReadFile(filepath.Join(target, name))
		}
		if errors.Is(err, fs.ErrNotExist) || len(content) == 0 { // The leader renames and removes files meanwhile.
			return nil
		}
		if files++; !allowed.MatchString(name) && !strings.HasPrefix(name, "write-check-") {
			t.Errorf("%s of %s is plaintext", name, target)
		}
		for _, data := range append(leaktest.Unpack(content), content, []byte(name)) {
			if slices.ContainsFunc(secrets, func(s string) bool { return strings.Contains(string(data), s) }) {
				t.Errorf("%s of %s names a person or a hospital", name, target)
			}
		}
		return err
	}))
	if files < 5 {
		t.Errorf("%s has only %d files", target, files)
	}
}

// backUpWithRelease adds a manual backup to the release's continuous one, and sets a copy of the keys aside.
func (f *federation) backUpWithRelease() {
	f.retry("", "ls backup/110000/snapshots/*.json")
	f.run(f.beijing.nodes[0].folder, fill(f.t, backUpManually(f.t), "gateway backup",
		programs.ReleaseCommands(f.t)+" backup", "/backup/110000", f.path("manual")))
	f.run("", "mkdir earlier\n"+
		"tar -C 110000/bj1 -c --exclude=./data --exclude='*.log' --exclude='*.pid' . | tar -C earlier -x")
}

// interruptEncryption starts Beijing's last node, and kills the leader as soon as it has begun its first encrypted
// table. Until then, a broken link keeps it from storing the manifest, so the snapshot cannot finish before the kill.
func (f *federation) interruptEncryption(last node) {
	folder := f.path("backup", f.beijing.code, "encrypted")
	awaitFile := func(pattern string) {
		for began := time.Now(); ; <-time.After(time.Millisecond) { // An upload takes only a few milliseconds.
			if found, _ := filepath.Glob(filepath.Join(folder, pattern)); len(found) > 0 {
				return
			}
			if time.Since(began) > patience {
				f.t.Fatalf("%s has no %s", folder, pattern)
			}
		}
	}
	must(f.t, os.Mkdir(folder, 0o700)) // It fails if the encryption has begun beside a node of the release.
	must(f.t, os.Symlink("nowhere", filepath.Join(folder, "snapshots")))
	f.startNodes(last)
	awaitFile("tables/*")
	var killed, other node
	watch(f.t, "the leader's log", func() error { // The status would take too long.
		for i, n := range f.beijing.nodes {
			if strings.Contains(readFile(f.t, f.path(n.folder, "gateway.log")), `"from":16,"to":17`) {
				killed, other = n, f.beijing.nodes[(i+1)%3]
				return nil
			}
		}
		return errors.New("no node has raised the effects version")
	})
	f.kill(filepath.Join(killed.folder, "gateway.pid"))
	must(f.t, os.Remove(filepath.Join(folder, "snapshots")))
	awaitFile("snapshots/*.json")
	f.run(other.folder, "gateway backup verify", "verified")
	f.startNodes(killed)
}

// restoreEveryBackup restores the backups of the release and the encrypted ones, with the keys from before the upgrade.
func (f *federation) restoreEveryBackup() {
	bj := f.beijing
	f.run(bj.nodes[0].folder, fill(f.t, backUpManually(f.t), "/backup/110000", f.path("manual")),
		"unencrypted backups remain")
	f.awaitBackup()
	f.awaitOutput("lin", "gateway status --lang en", "unencrypted backups remain until")
	for target, manifests := range map[string]string{"backup/110000": "snapshots/*.json", "manual": "*/backup.json"} {
		from := " --from " + f.path(target)
		f.run(target, fmt.Sprintf("ls %s encrypted/%[1]s", manifests))
		said := f.run("earlier", "gateway backup list"+from)
		listed := regexp.MustCompile(`(?m)^(\S+): state`).FindAllStringSubmatch(said, -1)
		if len(listed) < 2 {
			f.t.Fatalf("%s has the backups %q", target, listed)
		}
		for _, name := range listed {
			f.run("earlier", "gateway restore --practice --config gateway.yaml --name "+name[1]+from+"; rm -r data",
				"Restored up to entry")
		}
	}
}
