package command_test

// This file enrolls the security officers once for all tests, because hashing their passphrases takes seconds.

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

// enrollment is the result of gateway operators enroll for chen and lin.
type enrollment struct {
	flags string
	once  sync.Once
	dir   string            // where the commands ran, which the profiles name
	files map[string]string // by path in dir
}

// enrolledAdmin is the node in the profiles of officersOfSetup.
const enrolledAdmin = "https://127.0.0.1:1"

var (
	officersOfSetup     = enrollment{flags: "--officer --key-passphrase-file @one --admin " + enrolledAdmin}
	officersOfOldRegion = enrollment{flags: "--key-passphrase-file @one"}
)

// copyOfficers adds the officers' keys, cards and profiles, and their passphrases in the files one and two.
func (r *trial) copyOfficers(e *enrollment) {
	r.t.Helper()
	e.once.Do(func() { e.run(&founding{trial: &trial{t: r.t, dir: r.t.TempDir()}}) })
	if len(e.files) == 0 {
		r.t.Fatal("the enrollment has failed in another test")
	}
	for name, text := range e.files {
		r.check(os.MkdirAll(filepath.Dir(r.path(name)), 0o700))
		r.write(name, strings.ReplaceAll(text, e.dir, r.dir))
	}
}

func (e *enrollment) run(f *founding) {
	f.write("one", "the first passphrase")
	f.write("two", "the second passphrase")
	cheap, err := keyfile.PassphraseKEK([]byte(f.read("one")), keyfile.Cost{Time: 1, MemoryKiB: 8 << 10, Threads: 1})
	f.check(err)
	for _, who := range []string{"chen", "lin"} {
		f.mustAs(who, fmt.Sprintf("operators enroll --name %s --key @%[1]s --out @%[1]s.card --passphrase-file @two %s",
			who, e.flags))
		f.check(keyfile.Rewrap(f.path(who), cheap, cheap, emm.New()))
	}
	e.dir, e.files = f.dir, map[string]string{}
	f.check(fs.WalkDir(os.DirFS(f.dir), ".", func(name string, entry fs.DirEntry, failed error) error {
		if failed == nil && !entry.IsDir() {
			e.files[name] = f.read(name)
		}
		return failed
	}))
}
