//go:build !race

package command_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command"
)

// answer runs a command in a terminal, and returns the screen. The person calls meanwhile at the passphrase prompt.
func (r *trial) answer(line, typed string, meanwhile func(interrupt func())) string {
	r.t.Helper()
	ctx, interrupt := context.WithCancel(r.t.Context())
	defer interrupt()
	tty, screen := openScreen(r.t)
	p := command.Program{
		Stdout: tty, Stderr: tty, Terminal: strings.NewReader(typed + "\n"),
		Secret: func(question string) ([]byte, error) {
			meanwhile(interrupt)
			_, err := io.WriteString(tty, question)
			return []byte("the passphrase of the key"), err
		},
	}
	go func() {
		err := p.Run(ctx, strings.Fields(strings.ReplaceAll(line, "@", r.dir+"/")+" --lang en"))
		_, _ = fmt.Fprint(tty, err, "\x00")
	}()
	shown, err := bufio.NewReader(screen).ReadString(0)
	r.check(err)
	return shown
}

// TestSignersSeeAndAgreeFirst: the summary and the question precede the passphrase. Nothing is signed after a
// no, after Ctrl-C, or if the draft has changed since the summary.
func TestSignersSeeAndAgreeFirst(t *testing.T) {
	t.Parallel()
	r, wait := newTrial(t), func(func()) {}
	r.answer("office key --keys @c --out @c.root", "", wait)
	r.write("office/roots.yaml", string(r.readFile("office/roots.yaml"))+string(r.readFile("c.root")))
	r.invite("110000")
	admit := r.newKeys(keyfile.NewMemory(emm.New()), "110000").writeRequest("110000.invite") + " --offline"
	r.must(admit)
	const sign, declined = "office sign --office @office --keys @c", `.*\[y/N\] nothing was signed`
	for _, c := range []struct {
		line, typed string
		meanwhile   func(func())
		want        string
	}{
		{"office invite 310000 --name R --brokers k.example:1 --out @x" + asAuthority, "n", wait, "k.example" + declined},
		{"region cert @r n4 --host n4.example --out @x", "n", wait, "n4.example.*730" + declined},
		{admit, "", wait, "6200110000" + declined},
		{
			"directory sign @office/draft.json --roots @office/roots.yaml --keys @a --kek-file @a.kek " +
				"--out @office/signed.json", "n", wait, "6200110000" + declined,
		},
		{sign, "n", wait, "6200110000" + declined},
		{sign, "y", func(interrupt func()) { interrupt() }, "interrupted"},
		{sign, "y", func(func()) { _, _ = r.want("directory pause 110000 --draft @office/draft.json") }, "has changed"},
		{sign, "y", wait, `6200110000.*\[y/N\] Passphrase.*1 of 2`},
	} {
		if _, err := os.Stat(r.path("office/signed.json")); err == nil {
			t.Fatal("the draft is signed too early")
		}
		if shown := r.answer(c.line, c.typed, c.meanwhile); !regexp.MustCompile("(?s)" + c.want).MatchString(shown) {
			t.Errorf("%s: no %s in:\n%s", c.line, c.want, shown)
		}
	}
}

// TestRenewalIsShownFirst: a no leaves no draft, and does not confirm the request.
func TestRenewalIsShownFirst(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	next, request := o.request(o.members[0])
	o.write("renewal", string(request))
	urgent := "office renew @renewal --not-before 0s --fingerprint " + o.fingerprintOf(request) + asAuthority
	for _, c := range [][3]string{
		{urgent, "n", next.keys[0].ID + `.*\[y/N\] nothing was signed`},
		{o.renew, "n", `routine renewals[^\n]*: 1;.*\[y/N\] nothing was signed`},
		{urgent, "y", `\[y/N\] .*next: gateway office sign\s+<nil>`},
	} {
		shown := o.answer(c[0], c[1], func(func()) {})
		_, err := os.Stat(o.path("office/draft.json"))
		if !regexp.MustCompile("(?s)"+c[2]).MatchString(shown) || (err == nil) != (c[1] == "y") {
			t.Errorf("%s, then %s: %v\n%s", c[0], c[1], err, shown)
		}
	}
	if o.publish(); len(o.listed(next).Certificate) == 0 {
		t.Error("the new key has no certificate")
	}
}
