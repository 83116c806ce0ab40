package command_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/crypto/cryptotest"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
)

const modulePIN = "a pin of some randomness"

// startModule serves a new key folder with a device, and returns the flags that name the module.
func (f *trial) startModule(folder, device string) string {
	f.t.Helper()
	short, err := os.MkdirTemp("", "keys") // a socket needs a short name
	f.check(err)
	kek, err := keyfile.CreateKEK(f.path(folder + ".kek"))
	f.check(err)
	ring, err := keyfile.Open(f.path(folder), kek, emm.New(), keyfile.WithDevice(cryptotest.NewDevice(emm.New(), device)))
	f.check(err)
	f.write("pin", modulePIN)
	f.must("keys pin --role user --pin-file @pin --keys @" + folder)
	access, err := hsm.OpenAccess(f.path(folder+"/access"), emm.New(), time.Now)
	f.check(err)
	server, err := hsm.NewServer(hsm.Module{
		Keys: ring, Access: access, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	f.check(err)
	socket := filepath.Join(short, "s")
	l, err := hsm.Listen(f.t.Context(), socket)
	f.check(err)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(f.t.Context(), l) })
	f.t.Cleanup(func() {
		serving.Wait()
		f.check(errors.Join(ring.Close(), os.RemoveAll(short)))
	})
	return " --keys unix://" + socket + " --pin-file @pin"
}

// TestCommandsUseAModule: keys are generated, used and restored through a device's module.
func TestCommandsUseAModule(t *testing.T) {
	t.Parallel()
	f := &founding{trial: newTrial(t)}
	one, same, other := f.startModule("m1", "a"), f.startModule("m2", "a"), f.startModule("m3", "b")
	authority := f.startModule("m4", "c")
	const folder, backup = " --keys @m1 --kek-file @m1.kek", " --backup-kek-file @backup.kek"
	f.initRegion("110000")
	for _, step := range []struct {
		line, want string
		fails      bool
	}{
		{line: "keys init" + one, want: "evidence-"},
		{line: "keys generate --use sign --reason test" + one, want: "sign-"},
		{line: "keys list" + folder, want: " protected "},
		{line: "cert csr --region 110000 --out @csr" + one},
		{line: "directory offer --code 110000 --name 北京市" + one, want: "decrypt-"},
		{line: "keys backup --out @saved" + folder + backup},
		{line: "keys restore --in @saved" + same + backup, want: "restored and verified"},
		{line: "keys restore --in @saved" + same + backup, want: "already present"},
		{"keys restore --in @saved" + other + backup, "the device's own backup", true},
		{"cert csr --region 110000 --out @csr2" + folder, "", true},
		{"keys list --pin-file @pin" + folder, "needs no --pin-file", true},
		{"keys init --keys unix:@x --kek-file @new.kek", "absolute path", true},
		{"keys verify --keys unix://@s --kek-file @m1.kek", "cannot use a key module", true},
		{"office key --out @m1.pub" + one, "already has other keys", true},
		{line: "office key --out @m3.pub" + other},
		{line: "office init --office @second --name CA --roots @m3.pub,@a.root" + authority},
		{line: "office admit @110000/request.json --region 110000 --office @second" + authority},
		{line: "office sign --office @second" + other},
	} {
		if strings.HasPrefix(step.line, "office init") {
			step.line += f.typeRoots("m3.pub", "a.root")
		}
		if said, err := f.as("nobody", step.line); (err != nil) != step.fails || !strings.Contains(said, step.want) {
			t.Errorf("%s: %s", step.line, said)
		}
	}
	listed, _, err := runInput(t, []string{modulePIN}, strings.Fields("keys list" + same)[:4]...)
	if err != nil || len(keyIDsByUse(t, listed)["sign"]) != 2 {
		t.Errorf("with a prompt: %s: %v", listed, err)
	}
}

// TestRegionStartsWithADevice: a new region has no key files. A node without the right device gets an error,
// and can then join with the same token.
func TestRegionStartsWithADevice(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	said := f.must("region create @region.yaml --dir @n1" + f.startModule("m1", "a"))
	f.admit(printedFingerprint.FindStringSubmatch(said)[1])
	f.must("region install --dir @n1 @office/110000.reply")
	founder, join := f.start("n1", 0), "region join --dir @n2 "+printedToken.FindStringSubmatch(said)[1]
	f.approve(f.invitation, lastFingerprint(said), lastFingerprint(f.must(join)))
	used := f.startModule("used", "a")
	f.must("keys generate --use data --reason test" + used)
	for _, step := range [][2]string{
		{"--keys and --pin-file", f.startModule("wrong", "b")},
		{"the device's own backup", used},
		{"already has other keys", f.startModule("m2", "a")},
	} {
		if err := <-f.start("n2", 0).ended; err == nil || !strings.Contains(err.Error(), step[0]) {
			t.Fatalf("got %v, want %q", err, step[0])
		}
		f.must(join + step[1])
	}
	f.check(<-f.start("n2", 0).ended)
	f.check(<-founder.ended)
	modules := map[string]bool{"": true}
	for _, n := range []string{"n1", "n2"} {
		c, err := config.Load(f.path(n + "/gateway.yaml"))
		if _, missing := os.Stat(f.path(n + "/keys")); err != nil || missing == nil || modules[c.Keys.Module] {
			t.Errorf("%s has %+v: %v", n, c.Keys, err)
		}
		modules[c.Keys.Module] = true
	}
	if listed := f.must("keys list --keys @m2 --kek-file @m2.kek"); strings.Count(listed, " device ") != 3 {
		t.Errorf("the second module has:\n%s", listed)
	}
}
