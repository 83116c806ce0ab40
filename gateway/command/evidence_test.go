package command_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/simtest/regiontest"
)

// caseFiles has what somebody outside the regions, such as a court, gets to check a payment: a bundle of evidence,
// folders of archives, and directories.
type caseFiles struct {
	t         *testing.T
	bundle    string
	body      string
	key       string // of the platform
	archives  map[string]string
	trust     []string // the directory of the time, and the root
	later     []string // the same, and the next version, which revokes all keys
	afterward []string // only that next version
}

// withEvidenceCase runs a federation in virtual time, in which a hospital's signed requests are paid from Beijing, and
// calls act with its evidence.
func withEvidenceCase(t *testing.T, act func(c *caseFiles)) {
	t.Helper()
	c := &caseFiles{t: t, archives: map[string]string{}}
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{Archives: filepath.Join(folder, "archives"), ArchiveKeep: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		synctest.Wait()
		<-time.After(2 * time.Second)
		sh, bj := f.Regions[regiontest.Shanghai], f.Regions[regiontest.Beijing]
		payer := regiontest.NewEmployee(string(regiontest.Beijing), "王建国", 1, 1_000_000)
		child := regiontest.NewResident(string(regiontest.Beijing), "王小明", 2)
		if err := bj.OpenAccounts(t.Context(), payer, child); err != nil {
			t.Fatal(err)
		}
		if _, err := bj.MakeGrant(t.Context(), payer, child); err != nil {
			t.Fatal(err)
		}
		hospital, err := sh.RegisterPlatform(t.Context(), "hospital")
		if err != nil {
			t.Fatal(err)
		}
		c.key = hospital.KeyID + "=" + base64.StdEncoding.EncodeToString(hospital.Key.Public())
		for _, visit := range []string{"v-1", "v-2", "v-3"} {
			c.pay(t, sh, hospital, sh.PaymentRequest(child, visit, "100.00"))
			<-time.After(30 * time.Second)
		}
		synctest.Wait()
		for _, r := range []*regiontest.Region{sh, bj} {
			c.archives[string(r.Code)] = f.ArchiveDir(r, r.Node)
		}
		root := writeRoots(t, f.Roots.Keys[0].ID+"="+base64.StdEncoding.EncodeToString(f.Roots.Keys[0].Public))
		first := writeFile(t, "directory-1.json", string(f.Directory.Signed()))
		c.trust = []string{"--roots", root, "--directory", first}
		for i := range f.Data.Members {
			f.Data.Members[i].Keys = slices.Clone(f.Data.Members[i].Keys)
			for k := range f.Data.Members[i].Keys {
				f.Data.Members[i].Keys[k].Revoked = true
			}
		}
		if err := f.UpdateDirectory(t.Context()); err != nil {
			t.Fatal(err)
		}
		second := writeFile(t, "directory-2.json", string(f.Directory.Signed()))
		c.later = append(slices.Clone(c.trust), "--directory", second)
		c.afterward = []string{"--roots", root, "--directory", second}
		act(c)
	})
}

// writeRoots returns a roots file with one key, which is given as ID=KEY.
func writeRoots(t *testing.T, key string) string {
	t.Helper()
	id, public, _ := strings.Cut(key, "=")
	return writeFile(t, "roots.yaml", "threshold: 1\nroots: [{id: '"+id+"', public: '"+public+"'}]\n")
}

// pay makes and confirms a payment, and keeps its bundle and the body of its request.
func (c *caseFiles) pay(t *testing.T, sh *regiontest.Region, hospital *regiontest.Platform, f client.PaymentRequest) {
	t.Helper()
	body, err := json.Marshal(f)
	if err != nil {
		t.Fatal(err)
	}
	key, err := hospital.SignRequest("POST", "/v1/payments", body)
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := sh.Service.CreatePayment(t.Context(), key, f)
	if err != nil {
		t.Fatal(err)
	}
	key, err = hospital.SignRequest("POST", "/v1/payments/"+p.PaymentID+"/confirm?wait=5", []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	if p, _, err = sh.Service.Confirm(t.Context(), key, p.PaymentID, nil, 5*time.Second); err != nil {
		t.Fatal(err)
	}
	<-time.After(2 * time.Second)
	data, err := sh.Service.Evidence(t.Context(), "hospital", p.PaymentID)
	if err != nil {
		t.Fatal(err)
	}
	c.bundle, c.body = writeFile(t, "bundle.json", string(data)), writeFile(t, "body.json", string(body))
}

// mustEnd runs `gateway evidence …` and compares the exit status.
func (c *caseFiles) mustEnd(status int, args ...string) string {
	c.t.Helper()
	out, wrong, err := run(c.t, append([]string{"evidence"}, args...)...)
	if got := command.Status(err); got != status {
		c.t.Errorf("%q: status %d, want %d: %s%s %v", args, got, status, out, wrong, err)
	}
	return out + wrong
}

func (c *caseFiles) verify(status int, path string, flags ...string) string {
	c.t.Helper()
	return c.mustEnd(status, append([]string{"verify", path}, flags...)...)
}

// TestEvidenceVerify: the command says offline who asked whom for what and when, in both languages, and its exit status
// tells what is good, what was changed, what is good with a doubt, and what the directories cannot answer for.
func TestEvidenceVerify(t *testing.T) {
	withEvidenceCase(t, func(c *caseFiles) {
		text := c.verify(command.StatusGood, c.bundle, c.trust...)
		for _, want := range []string{
			"platform hospital asked 310000 at 2000-01-01T", "to start this payment (POST /v1/payments)", "to confirm it (POST",
			"平台 hospital 于 2000-01-01T", "发起支付（POST /v1/payments）", "key key-hospital, which 310000 registered",
			"message from 110000 to 310000: holds 100.00",
			"110000 acknowledged the message from 310000: requests a hold of 100.00",
			"110000 告知 310000：已为", "2 platform requests",
		} {
			if !strings.Contains(text, want) {
				c.t.Errorf("it does not say %q:\n%s", want, text)
			}
		}
		if strings.Contains(text, "王小明") || strings.Contains(text, "王建国") {
			c.t.Error("a person is named")
		}
		if zh := c.verify(command.StatusGood, c.bundle, append(c.trust, "--lang", "zh")...); strings.Contains(zh, " told ") {
			c.t.Error("English in Chinese")
		}
		text = c.verify(command.StatusGood, c.bundle, append(c.trust, "--platform", c.key, "--body", c.body)...)
		for _, want := range []string{"which matches the key specified for the platform", "with the body that was provided"} {
			if !strings.Contains(text, want) {
				c.t.Errorf("no %q in %s", want, text)
			}
		}
		c.verify(command.StatusDoubtful, c.bundle, append(c.trust, "--body", c.bundle)...)
		c.verify(command.StatusDoubtful, c.bundle, append(c.trust, "--person", "01:110101199001011237:张三:110000")...)
		other := "key-hospital=" + base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{4}, 65))
		c.verify(command.StatusRefused, c.bundle, append(c.trust, "--platform", other)...)
		if text = c.verify(command.StatusDoubtful, c.bundle, c.later...); !strings.Contains(text, "! ") {
			c.t.Error(text)
		}
		if text = c.verify(command.StatusUnjudged, c.bundle, c.afterward...); !strings.Contains(text, "inconclusive") {
			c.t.Error(text)
		}
		c.verify(command.StatusUnjudged, c.bundle, "--directory", c.trust[3], "--roots", writeRoots(c.t, c.key))
		c.verify(command.StatusUsage, c.bundle, "--directory", c.trust[3])
		c.verify(command.StatusUsage, c.bundle, append(c.trust, "--platform", "x")...)
		c.verify(command.StatusRefused, filepath.Join(c.t.TempDir(), "none"), c.trust...)
		c.checkDocuments()
		c.checkChangedBytes()
	})
}

// checkDocuments checks the JSON output for each verdict.
func (c *caseFiles) checkDocuments() {
	c.t.Helper()
	for _, x := range []struct {
		flags   []string
		verdict string
		status  int
	}{
		{c.trust, "good", command.StatusGood},
		{c.later, "doubtful", command.StatusDoubtful},
		{c.afterward, "unjudged", command.StatusUnjudged},
	} {
		var d struct {
			Verdict, Subject, Problem string
			Requests                  int
			Lines, Doubts             []struct{ ZH, EN string }
		}
		text := c.verify(x.status, c.bundle, append(slices.Clone(x.flags), "-o", "json")...)
		if err := json.Unmarshal([]byte(text), &d); err != nil {
			c.t.Fatalf("%v: %s", err, text)
		}
		unjudged := x.verdict == "unjudged"
		if d.Verdict != x.verdict || unjudged != (d.Problem != "") || unjudged != (len(d.Lines) == 0) ||
			(x.verdict == "doubtful") != (len(d.Doubts) > 0) {
			c.t.Errorf("%s: %+v", x.verdict, d)
		}
	}
}

// checkChangedBytes checks that the command refuses a bundle in which one byte was changed, for some bytes. The tests
// of package service try all.
func (c *caseFiles) checkChangedBytes() {
	c.t.Helper()
	good, err := os.ReadFile(c.bundle)
	if err != nil {
		c.t.Fatal(err)
	}
	bad := filepath.Join(c.t.TempDir(), "bad.json")
	for i := 0; i < len(good); i += max(1, len(good)/60) {
		data := slices.Clone(good)
		data[i] ^= 1 << (i % 7)
		if err := os.WriteFile(bad, data, 0o600); err != nil {
			c.t.Fatal(err)
		}
		if text := c.verify(command.StatusRefused, bad, c.trust...); !strings.Contains(text, "不成立 / invalid") {
			c.t.Errorf("byte %d: %s", i, text)
		}
	}
}

// copyArchives copies Shanghai's archives without their indexes into a new folder.
func (c *caseFiles) copyArchives() string {
	c.t.Helper()
	dir := c.t.TempDir()
	list, err := os.ReadDir(c.archives["310000"])
	if err != nil {
		c.t.Fatal(err)
	}
	for _, e := range list {
		if !strings.HasSuffix(e.Name(), ".index") {
			c.copyFile(filepath.Join(c.archives["310000"], e.Name()), filepath.Join(dir, e.Name()))
		}
	}
	return dir
}

func (c *caseFiles) copyFile(from, to string) {
	c.t.Helper()
	data, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, data, 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// countArchives returns the number of the last archive in a folder.
func (c *caseFiles) countArchives(dir string) uint64 {
	c.t.Helper()
	list, err := filepath.Glob(filepath.Join(dir, "*.archive"))
	if err != nil || len(list) < 3 {
		c.t.Fatal(list, err)
	}
	return uint64(len(list))
}

// TestEvidenceVerifyArchive: a folder of archives is checked alone; a file that is missing in the middle, swapped, cut
// short, of another region or made up is found and named, and what does not belong there is told.
func TestEvidenceVerifyArchive(t *testing.T) {
	withEvidenceCase(t, func(c *caseFiles) {
		verify := func(status int, dir string, flags ...string) string {
			c.t.Helper()
			return c.mustEnd(status, append([]string{"verify-archive", dir}, flags...)...)
		}
		dir := c.copyArchives()
		last := c.countArchives(dir)
		in := func(dir, name string) string { return filepath.Join(dir, name) }
		text := verify(command.StatusGood, dir, c.trust...)
		if !strings.Contains(text, "of 310000") || !strings.Contains(text, " 6 platform requests") {
			c.t.Error(text)
		}
		verify(command.StatusUsage, dir)
		verify(command.StatusDoubtful, dir, c.later...)
		verify(command.StatusUnjudged, dir, c.afterward...)
		text = verify(command.StatusGood, dir, append(c.trust, "-o", "json")...)
		if !strings.Contains(text, `"verdict": "good"`) {
			c.t.Error(text)
		}
		verify(command.StatusRefused, c.t.TempDir(), c.trust...) // there is none
		second := archive.EvidenceName(2)
		tail := archive.EvidenceName(last)
		next := archive.EvidenceName(last + 1)
		seal := in(c.t.TempDir(), "seal")
		c.copyFile(in(dir, archive.SealName(last)), seal)
		for what, x := range map[string]struct {
			damage func(dir string)
			named  string
		}{
			"missing in the middle": {func(d string) { c.remove(in(d, second), in(d, archive.SealName(2))) }, second},
			"missing seal":          {func(d string) { c.remove(in(d, archive.SealName(2))) }, archive.SealName(2)},
			"swapped": {func(d string) {
				c.copyFile(in(dir, archive.EvidenceName(1)), in(d, second))
				c.copyFile(in(dir, second), in(d, archive.EvidenceName(1)))
			}, archive.EvidenceName(1)},
			"swapped with the seals": {func(d string) {
				c.copyFile(in(dir, archive.EvidenceName(1)), in(d, second))
				c.copyFile(in(dir, archive.SealName(1)), in(d, archive.SealName(2)))
			}, second},
			"cut short": {func(d string) { c.truncateFile(in(d, tail)) }, tail},
			"missing tail": {
				func(d string) { c.remove(in(d, tail), in(d, archive.SealName(last))) }, "the latest archives are missing",
			},
			"of another region": {func(d string) {
				c.copyFile(in(c.archives["110000"], second), in(d, second))
				c.copyFile(in(c.archives["110000"], archive.SealName(2)), in(d, archive.SealName(2)))
			}, second},
			"one too many":   {func(d string) { c.copyFile(in(dir, second), in(d, next)) }, next},
			"a seal alone":   {func(d string) { c.copyFile(seal, in(d, archive.SealName(last+1))) }, next},
			"a strange name": {func(d string) { c.copyFile(in(dir, second), in(d, "2.archive")) }, "2.archive"},
			"a changed seal": {func(d string) { c.truncateFile(in(d, archive.SealName(2))) }, archive.SealName(2)},
			"a changed byte": {func(d string) { c.flipByte(in(d, second)) }, second},
		} {
			bad := c.copyArchives()
			x.damage(bad)
			text := verify(command.StatusRefused, bad, append(c.trust, "--checkpoint", seal)...)
			if !strings.Contains(text, x.named) || !strings.Contains(text, "不成立 / invalid") {
				c.t.Errorf("%s: %s", what, text)
			}
		}
		if err := os.WriteFile(in(dir, "notes.txt"), nil, 0o600); err != nil {
			c.t.Fatal(err)
		}
		text = verify(command.StatusGood, dir, c.trust...)
		if !strings.Contains(text, "not part of the archive / 不属于档案: notes.txt") {
			c.t.Error(text)
		}
	})
}

func (c *caseFiles) remove(names ...string) {
	c.t.Helper()
	for _, n := range names {
		if err := os.Remove(n); err != nil {
			c.t.Fatal(err)
		}
	}
}

// changeFile replaces the content of a file.
func (c *caseFiles) changeFile(name string, changeFile func([]byte) []byte) {
	c.t.Helper()
	data, err := os.ReadFile(name)
	if err == nil {
		err = os.WriteFile(name, changeFile(data), 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *caseFiles) truncateFile(name string) {
	c.changeFile(name, func(b []byte) []byte { return b[:len(b)*2/3] })
}

func (c *caseFiles) flipByte(name string) {
	c.changeFile(name, func(b []byte) []byte {
		b[len(b)-6] ^= 1 // in the checksum, since another change can leave the content as it is
		return b
	})
}
