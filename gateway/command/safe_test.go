package command_test

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command"
)

// typing runs a command in a terminal, which has just these secrets.
func (f *founding) typing(line, want string, secrets ...string) {
	f.t.Helper()
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out, Secret: func(question string) ([]byte, error) {
		if len(secrets) == 0 {
			f.t.Fatalf("%s asks %q", line, question)
		}
		next := secrets[0]
		secrets = secrets[1:]
		return []byte(next), nil
	}}
	err := p.Run(f.t.Context(), strings.Fields(strings.ReplaceAll(line, "@", f.dir+"/")))
	if said := fmt.Sprint(out.String(), err); !regexp.MustCompile(want).MatchString(said) || len(secrets) > 0 {
		f.t.Fatalf("%s: want %q, with %d secrets left: %s", line, want, len(secrets), said)
	}
}

func (f *founding) readSafe(wantEncrypted int) map[string][]byte {
	f.t.Helper()
	files := map[string][]byte{}
	for _, name := range []string{"safe/recovery.key", "safe/authority/ca.key", "safe/authority/platforms-ca.key"} {
		raw, err := os.ReadFile(f.path(name))
		f.check(err)
		if files[name] = raw; keyfile.IsEncrypted(raw) && !bytes.Contains(raw, []byte("PRIVATE KEY")) {
			wantEncrypted--
		}
	}
	if wantEncrypted != 0 {
		f.t.Fatalf("the safe has %q", files)
	}
	return files
}

// TestSafePassphrase: no safe is created without a passphrase. A verified passphrase encrypts the
// plain keys of an earlier release, also after an interruption, and a wrong one changes nothing.
func TestSafePassphrase(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	const (
		words, done = "the words in the envelope", "<nil>$"
		create      = "region create @typed.yaml --dir @n1"
		issue       = "region cert @safe n9 --host 127.0.0.1 --out @tls"
	)
	f.write("phrase", "\ufeff"+words+"\r\n")
	for _, inside := range []string{"safe/phrase", "n1/phrase"} {
		f.copyChanged("region.yaml", "typed.yaml", "safe.phrase", inside)
		f.mustRefuse(create, "keep the passphrase elsewhere")
	}
	f.copyChanged("region.yaml", "typed.yaml", "safe.phrase", "prompt")
	f.mustRefuse(create, "type it in a terminal")
	f.copyChanged("region.yaml", "typed.yaml", "safe_passphrase_file: safe.phrase\n", "")
	f.mustRefuse(create, "type it in a terminal")
	f.typing(create, "do not match", words, words+".")
	for _, trivial := range []string{"", "too short", "abababababababab", "2027-01-02 13456789", "医保基金专户"} {
		f.typing(create, "too simple", trivial, trivial)
	}
	for _, untypable := range []string{words + " ", words + "\nmore", words + "\xc0"} {
		f.typing(create, "one line", untypable, untypable)
	}
	if _, err := os.Stat(f.path("safe")); err == nil {
		t.Fatal("a safe exists without a passphrase")
	}
	f.typing(create, "(?s)safe is encrypted.*"+done, words, words)

	kek, err := keyfile.PassphraseKEK([]byte(words), keyfile.DefaultCost())
	f.check(err)
	plain := f.readSafe(3)
	for name, sealed := range plain { // as release 0.6.0 left it without safe_passphrase_file
		plain[name], err = kek.Decrypt(emm.New(), sealed)
		f.check(err)
		f.write(name, string(plain[name]))
	}
	f.typing(issue+"0", "(?s)is not encrypted.*"+done)
	f.readSafe(0)
	f.typing(create, "(?s)safe is encrypted.*"+done, words, words)
	f.readSafe(3)

	f.write("safe/recovery.key", string(plain["safe/recovery.key"])) // as after an interruption
	f.typing(create, "does not open", "another long passphrase")
	f.typing(issue, "does not open", "short")
	f.readSafe(2)
	f.typing(create, "(?s)safe is encrypted.*"+done, words)
	f.readSafe(3)
	f.mustRefuse(issue, "--safe-passphrase-file")
	f.must(issue + " --safe-passphrase-file @phrase")
}
