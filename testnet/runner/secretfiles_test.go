//go:build integration && !race

package runner_test

// This file gives a real node and the commands each file that holds a secret, in the forms in which people break it.
// It is here because only this package may both use the testnet's folders and assemble a node.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"go.yaml.in/yaml/v3"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/internal/freeport"
	"gongji/testnet/topology"
)

// typedSecret has no part that a message has by chance.
const typedSecret = "Zq7Xv2Kj9Wm4Rb8Ty3Hn"

// breakSecret returns ten broken forms of a file. None of them changes an address into another valid one.
func breakSecret(text, secret string) map[string]string {
	text, half := strings.TrimSpace(text), len(secret)/2
	before, after, _ := strings.Cut(text, secret)
	return map[string]string{
		"tab at the end":   text + "\t\n",
		"comment in GBK":   "# \xc3\xdc\xc2\xeb\r\n" + text + "\r\n",
		"UTF-16":           "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
		"cut":              before + secret[:len(secret)-3],
		"wrapped line":     before + secret[:half] + "\n" + secret[half:] + after,
		"curly quotes":     before + "“" + secret + "”" + after,
		"open quote":       before + "'" + secret[:half] + `@/ "` + secret[half:] + after,
		"full-width marks": strings.NewReplacer(":", "：", "=", "＝", " ", "　", "-", "－").Replace(text) + "。",
		"one line":         strings.NewReplacer("\n", ";", " ", ";").Replace(text) + ";",
		"JSON":             fmt.Sprintf(`{"password": %q}`, text),
	}
}

// secretBench is the folder of a region with one node, its Kafka, and a web server that rejects every request.
type secretBench struct {
	t      *testing.T
	dir    string
	conf   config.Config
	expand *strings.Replacer
}

func newSecretBench(t *testing.T) *secretBench {
	t.Helper()
	kafka := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(),
		kfake.Superuser("SCRAM-SHA-512", "region", typedSecret)))
	t.Cleanup(kafka.Close)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(web.Close)
	b := &secretBench{t: t, dir: t.TempDir()}
	plan := topology.Plan{BasePort: freeport.Base(t), Kafka: kafka.ListenAddrs()[0], LoadAccounts: 3}
	if err := topology.Make(b.dir, plan, time.Now()); err != nil {
		t.Fatal(err)
	}
	b.conf = must(config.Load(topology.Layout{Dir: b.dir}.Config(plan.Nodes()[0].ID)))
	c := &b.conf
	c.Peers, c.Adapter.PeopleFile = c.Peers[:1], ""
	c.Kafka.SASL = config.KafkaSASL{Mechanism: "scram-sha-512", User: "region", PasswordFile: b.write("good", typedSecret)}
	if err := os.MkdirAll(filepath.Join(b.dir, "safe", "authority"), 0o700); err != nil {
		t.Fatal(err)
	}
	b.write("safe/authority/ca.crt", string(must(os.ReadFile(c.TLS.CAFile))))
	kek := must(keyfile.PassphraseKEK([]byte(typedSecret), keyfile.Cost{Time: 1, MemoryKiB: 8 << 10, Threads: 1}))
	b.write("safe/authority/ca.key", string(must(kek.Encrypt(emm.New(), []byte("a key")))))
	b.expand = strings.NewReplacer("$dir", b.dir, "$web", web.URL, "$host", web.Listener.Addr().String(),
		"$secret", typedSecret,
		"$file", filepath.Join(b.dir, "secret"), "$config", filepath.Join(b.dir, "gateway.yaml"),
		"$cert", c.TLS.CertFile, "$ca", c.TLS.CAFile, "$keys", c.Keys.Dir, "$kek", c.Keys.KEKFile, "$front", freeport.Addr(t))
	return b
}

func (b *secretBench) write(name, text string) string {
	b.t.Helper()
	path := filepath.Join(b.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		b.t.Fatal(err)
	}
	return path
}

// configure writes the configuration with some sections in YAML laid over it.
func (b *secretBench) configure(sections string) string {
	b.t.Helper()
	var all, changes map[string]any
	err := errors.Join(yaml.Unmarshal(must(b.conf.Encode()), &all),
		yaml.Unmarshal([]byte("{"+b.expand.Replace(sections)+"}"), &changes))
	if err != nil {
		b.t.Fatal(err)
	}
	layOver(all, changes)
	path := b.write("gateway.yaml", string(must(yaml.Marshal(all))))
	if _, err = config.Load(path); err != nil {
		b.t.Fatal(err)
	}
	return path
}

func layOver(all, changes map[string]any) {
	for key, value := range changes {
		inner, isSection := value.(map[string]any)
		if existing, ok := all[key].(map[string]any); ok && isSection {
			layOver(existing, inner)
		} else {
			all[key] = value
		}
	}
}

// run returns everything that a command prints.
func (b *secretBench) run(line string) string {
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out, LookupEnv: func(name string) (string, bool) {
		return b.dir, name == "XDG_CONFIG_HOME"
	}}
	err := p.Run(b.t.Context(), strings.Fields(b.expand.Replace(line)))
	return fmt.Sprintln(&out, err)
}

// serve returns why the node does not start, or else its log and its status, which tries every login.
func (b *secretBench) serve(path string) string {
	var log strings.Builder
	logger := slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n, err := node.New(must(config.Load(path)), node.Deps{Logger: logger, ConfigFile: path})
	if err != nil {
		return fmt.Sprintln(&log, err)
	}
	ctx, stop := context.WithCancel(b.t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	until(func() bool { // The node listens, or has ended.
		conn, failed := new(net.Dialer).DialContext(ctx, "tcp", b.conf.Listen.Admin)
		return failed == nil && conn.Close() == nil || len(ended) > 0
	})
	status := b.run("status --config $config")
	stop()
	err = <-ended
	return fmt.Sprintln(&log, status, err)
}

// secretFile is one use of a file with a secret.
type secretFile struct {
	text     string   // The words "kek" and "key" stand for the region's own.
	sections string   // of a configuration that names the file; empty if only commands read it
	commands []string // beside gateway check
}

const (
	someQueries = "timeout: 1s, account: select 1, take: select 1, give: select 1"
	postgresAt  = "adapter: {kind: postgres, postgres: {connection_file: $file, " + someQueries + "}}"
	restAt      = "adapter: {kind: rest, rest: {native_holds: true, attempts: 1, "
	moduleAt    = "keys: {dir: '', kek_file: '', module: 'unix://$dir/none', "
	s3Text      = "endpoint: $web\naccess_key: region\nsecret_key: $secret\n"
	issue       = "region cert $dir/safe n9 --host 127.0.0.1 --out $dir/issued"
	migrate     = "core migrate --config $config"
)

// secretFiles has the settings by their keys. The other names are other uses.
var secretFiles = map[string]secretFile{
	"adapter.postgres.connection_file": {
		"host=$dir user=gateway password=$secret dbname=region", postgresAt,
		[]string{migrate, migrate + " --print", migrate + " --owner $file"},
	},
	"PostgreSQL URL": {"postgres://gateway:$secret@/region?host=$dir", postgresAt, []string{migrate}},
	"adapter.mysql.connection_file": {
		"gateway:$secret@unix($dir/none)/region",
		"adapter: {kind: mysql, mysql: {connection_file: $file, timeout: 1s, account: select $1, " +
			"take: [update t set a = $2 where b = $1, select $1], give: [update t set a = $2 where b = $1, select $1]}}",
		[]string{migrate, migrate + " --print", migrate + " --owner $file"},
	},
	"kafka.sasl.password_file": {"$secret", "kafka: {sasl: {password_file: $file}}", []string{
		"kafka check --config $config",
		"kafka needs --config $config --make --admin-user region --admin-password-file $file",
	}},
	"kafka.tls.key_file":            {"key", "kafka: {brokers: ['$host'], tls: {cert_file: $cert, key_file: $file}}", nil},
	"adapter.rest.sign.secret_file": {"$secret", restAt + "url: '$web', sign: {dialect: key, secret_file: $file}}}", nil},
	"adapter.rest.key_file":         {"key", restAt + "url: 'https://$host', cert_file: $cert, key_file: $file}}", nil},
	"backup.s3_file": {
		s3Text, "backup: {target: 's3://one/a', s3_file: $file}", []string{"backup list --config $config"},
	},
	"backup.second_s3_file": {
		s3Text, "backup: {target: $dir/backups, second_target: 's3://two/a', second_s3_file: $file}", nil,
	},
	"national.secrets_file": {"app $secret", "national: {secrets_file: $file}", nil},
	"keys.kek_file":         {"kek", "keys: {kek_file: $file}", []string{"keys verify --keys $keys --kek-file $file"}},
	"keys.passphrase_file":  {"$secret", "keys: {kek_file: '', passphrase_file: $file}", nil},
	"keys.pin_file": {
		"$secret", moduleAt + "pin_file: $file}", []string{"keys list --keys unix://$dir/none --pin-file $file"},
	},
	"keys.officer_pin_file": {"$secret", moduleAt + "pin_file: $dir/good, officer_pin_file: $file}", nil},
	"tls.key_file":          {"key", "tls: {key_file: $file}", nil},
	"api_tls.key_file":      {"key", "api_tls: {cert_file: $cert, key_file: $file}", nil},
	"admin_tls.key_file":    {"key", "admin_tls: {cert_file: $cert, key_file: $file}", nil},
	"front.key_file": {"key", "listen: {api_front: '$front'}, front: {cert_file: $cert, key_file: $file, " +
		"client_ca_file: $ca, pins: [" + strings.Repeat("a", 64) + "]}", nil},
	"--tls-key": {"key", "", []string{
		"status --admin $web --tls-cert $cert --tls-key $file", "platforms check --key $file",
		"platforms call GET /v1/info --url $web --key $file --key-id k",
	}},
	"--session":              {"$secret", "", []string{"status --admin $web --session $file"}},
	"--safe-passphrase-file": {"$secret", "", []string{issue + " --safe-passphrase-file $file"}},
	"--passphrase-file": {"$secret", "", []string{
		"operators enroll --name lin --key $keys --key-passphrase-file $file --passphrase-file $dir/good --out $dir/card",
		"keys restore --keys $keys --kek-file $kek --backup-passphrase-file $file --in $dir/good",
	}},
}

// TestEverySecretSettingIsBroken fails for a new setting that names a file, until it is listed here or in secretFiles.
func TestEverySecretSettingIsBroken(t *testing.T) {
	t.Parallel()
	public := regexp.MustCompile(`(ca|cert|crl|rules|setup|people)_file$`)
	var tree map[string]any
	if err := yaml.Unmarshal(must(config.Default().Encode()), &tree); err != nil {
		t.Fatal(err)
	}
	keys := listKeys("", tree)
	if !slices.Contains(keys, "kafka.sasl.password_file") {
		t.Fatalf("the list of settings is incomplete: %v", keys)
	}
	for _, key := range keys {
		if _, listed := secretFiles[key]; strings.HasSuffix(key, "_file") && !public.MatchString(key) && !listed {
			t.Errorf("%s is not tested", key)
		}
	}
}

// listKeys returns the full keys of a configuration, such as backup.keep_last.
func listKeys(prefix string, tree map[string]any) []string {
	var keys []string
	for key, value := range tree {
		if section, ok := value.(map[string]any); ok {
			keys = append(keys, listKeys(prefix+key+".", section)...)
		} else {
			keys = append(keys, prefix+key)
		}
	}
	return keys
}

// TestBrokenSecretsAreNeverQuoted: no output and no log has a part of the secret.
func TestBrokenSecretsAreNeverQuoted(t *testing.T) {
	t.Parallel()
	for _, name := range slices.Sorted(maps.Keys(secretFiles)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newSecretBench(t).tryBroken(secretFiles[name])
		})
	}
}

func (b *secretBench) tryBroken(f secretFile) {
	text, secrets, shortest := b.expand.Replace(f.text), []string{typedSecret}, 4
	if own, ok := map[string]string{"kek": b.conf.Keys.KEKFile, "key": b.conf.TLS.KeyFile}[f.text]; ok {
		text, shortest = string(must(os.ReadFile(own))), 10 // Shorter random text can occur by chance.
		secrets = regexp.MustCompile(`[\w+/]{20,}`).FindAllString(text, -1)
	}
	b.requireRead(f)
	for form, broken := range breakSecret(text, secrets[0]) {
		b.write("secret", broken)
		var said string
		if f.sections != "" {
			path := b.configure(f.sections)
			said = b.serve(path) + b.run("check --config $config")
		}
		for _, line := range f.commands {
			said += b.run(line)
		}
		b.t.Logf("%s:\n%s", form, said)
		if part := findPart(said, secrets, shortest); part != "" {
			b.t.Errorf("%s: the output above has %q", form, part)
		}
	}
}

// requireRead proves that the node and each command get as far as the file, which does not exist yet.
func (b *secretBench) requireRead(f secretFile) {
	isMissing := regexp.MustCompile(`( secret|key file cannot be read): no such file`) // These name no full path.
	var outputs []string
	if f.sections != "" {
		outputs = append(outputs, b.serve(b.configure(f.sections)))
	}
	for _, line := range f.commands {
		if !strings.Contains(line, "--session") { // A missing session is no error.
			outputs = append(outputs, b.run(line))
		}
	}
	for i, said := range outputs {
		if !strings.Contains(said, b.expand.Replace("$file")) && !isMissing.MatchString(said) {
			b.t.Errorf("use %d does not read the file:\n%s", i, said)
		}
	}
}

// findPart also finds a part that is in UTF-16 or in hexadecimal.
func findPart(said string, secrets []string, length int) string {
	said = strings.NewReplacer("\x00", "", `\\x00`, "", `\x00`, "", `\u0000`, "").Replace(said)
	for _, secret := range secrets {
		for at := range len(secret) - length + 1 {
			part := secret[at : at+length]
			if strings.Contains(said, part) || strings.Contains(said, hex.EncodeToString([]byte(part))) {
				return part
			}
		}
	}
	return ""
}

// TestCheckFindsAPlaintextDatabase: the check names the missing choice of TLS before a node refuses to start.
func TestCheckFindsAPlaintextDatabase(t *testing.T) {
	t.Parallel()
	b := newSecretBench(t)
	b.write("secret", "host=db.invalid user=gateway")
	b.configure(postgresAt)
	said := b.run("check --config $config")
	if !regexp.MustCompile(`FAIL +core .*add sslmode=verify-full`).MatchString(said) {
		t.Errorf("the check says:\n%s", said)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// until waits for a condition, which the test's own time limit bounds.
func until(holds func() bool) {
	for !holds() {
		<-time.After(20 * time.Millisecond)
	}
}
