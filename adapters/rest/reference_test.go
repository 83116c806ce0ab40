//go:build integration

package rest_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/rest"
)

const examples = "../../examples/core/"

// referenceServers are the commands that start the reference servers; that of Java is compiled for it, since it is
// started often. The manual runs its source directly, and Java 17 then reads it in the locale's character set. The test
// therefore compiles it in a wrong one.
func referenceServers(t *testing.T) map[string][]string {
	t.Helper()
	classes := t.TempDir()
	const quickCompiler, source = "-XX:TieredStopAtLevel=1", examples + "java/Core.java"
	compile := exec.CommandContext(t.Context(), "javac", "-J"+quickCompiler, "-encoding", "latin1", "-d", classes, source)
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	usage, err := exec.CommandContext(t.Context(), "java", quickCompiler, source).CombinedOutput()
	if !bytes.Contains(usage, []byte("java Core.java serve")) {
		t.Fatalf("java does not run the source: %v: %s", err, usage)
	}
	return map[string][]string{
		"python": {"python3", examples + "python/core.py"},
		"java":   {"java", quickCompiler, "-Xmx128m", "-cp", classes, "Core"},
	}
}

// process is a reference server that a test kills and starts again.
type process struct {
	t       *testing.T
	command []string // up to its sub-command
	options []string
	data    string

	mu      sync.Mutex
	running *exec.Cmd
	address string // of the running one
	writes  int    // on connections to it
	every   int    // writes until it is killed; 0: never
	kills   int
}

func startServer(t *testing.T, command []string, every int, options ...string) *process {
	t.Helper()
	p := &process{t: t, command: command, data: t.TempDir(), every: every, options: options}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.start()
	t.Cleanup(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.kill()
	})
	return p
}

// start starts the server and waits for its address; mu is held.
func (p *process) start() {
	args := append(append([]string{}, p.command[1:]...), "serve", "--accounts", examples+"accounts.json",
		"--data", p.data, "--listen", "127.0.0.1:0")
	p.running = exec.Command(p.command[0], append(args, p.options...)...) //nolint:gosec // the reference server
	p.running.Stderr = p.t.Output()
	out, err := p.running.StdoutPipe()
	if err == nil {
		err = p.running.Start()
	}
	if err != nil {
		p.t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	found := regexp.MustCompile(`https?://([0-9.:]+)/gongji/v1`).FindStringSubmatch(line)
	if err != nil || found == nil {
		p.t.Errorf("%v says %q (%v), not where it listens", p.command, line, err)
		return
	}
	p.address = found[1]
}

func (p *process) kill() {
	_ = p.running.Process.Kill()
	_ = p.running.Wait()
}

// Dial connects to the process that runs now. Every so many writes it is killed right after one: before, in or after
// the act that the call asked for.
func (p *process) Dial(ctx context.Context, network, _ string) (net.Conn, error) {
	p.mu.Lock()
	address := p.address
	p.mu.Unlock()
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return killingConn{conn, p}, nil
}

type killingConn struct {
	net.Conn
	p *process
}

func (c killingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.p.mu.Lock()
	defer c.p.mu.Unlock()
	c.p.writes++
	if c.p.every > 0 && c.p.writes%c.p.every == 0 {
		c.p.kill()
		c.p.kills++
		c.p.start()
	}
	return n, err
}

func (p *process) newClient(o rest.Options) *rest.Client {
	p.t.Helper()
	o.URL, o.Dial = cmp.Or(o.URL, "http://127.0.0.1:1/gongji/v1"), p.Dial
	o.AttemptTimeout = cmp.Or(o.AttemptTimeout, time.Minute) // On a busy machine, Java's first response takes seconds.
	client, err := rest.NewClient(o)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = client.Close() })
	return client
}

// book is what the server's own command prints of its book.
type book struct {
	Accounts []struct {
		Account, Balance, Held string
	}
	Movements []struct {
		Account, Kind, Ref, Amount, Balance, Held string
		Seq                                       int
	}
}

func (p *process) readBook() book {
	p.t.Helper()
	args := append(append([]string{}, p.command[1:]...), "book", "--data", p.data)
	out, err := exec.CommandContext(p.t.Context(), p.command[0], args...).Output() //nolint:gosec // the reference server
	var b book
	if err = errors.Join(err, json.Unmarshal(out, &b)); err != nil {
		p.t.Fatal(err)
	}
	return b
}

// lastBalance is the balance and held of an account after its last movement, and whether none is missing.
func (b book) lastBalance(account string) (string, error) {
	last, seq := "0.00 0.00", 0
	for _, m := range b.Movements {
		if m.Account != account {
			continue
		}
		if seq++; m.Seq != seq {
			return "", fmt.Errorf("movement %d of %s has number %d", seq, account, m.Seq)
		}
		last = m.Balance + " " + m.Held
	}
	return last, nil
}

var testAccounts = struct{ payer, suspended, resident, unknown adapters.Person }{
	payer:     payer,
	suspended: adapters.Person{IDType: "01", Number: "110101198507150029", Name: "测试乙"},
	resident:  adapters.Person{IDType: "01", Number: "110101201012120033", Name: "测试丙"},
	unknown:   adapters.Person{IDType: "01", Number: "110101197001010040", Name: "无名"},
}

// TestReferenceServers: what a region's own IT copies from keeps the contract.
func TestReferenceServers(t *testing.T) {
	t.Parallel()
	for name, command := range referenceServers(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Run("killed", func(t *testing.T) { conformKilled(t, command) })
			t.Run("bad line", func(t *testing.T) { conformOverFaultyProxy(t, command) })
			t.Run("without holds", func(t *testing.T) { playAccounts(t, command) })
			t.Run("examples", func(t *testing.T) {
				asked := askExamples(t, startServer(t, command, 0)) + askExamples(t, startServer(t, command, 0, "--without-holds"))
				if asked < 15 {
					t.Errorf("only %d examples were answered", asked)
				}
			})
			t.Run("generation", func(t *testing.T) { keepGeneration(t, command) })
			t.Run("guarded", func(t *testing.T) { callGuarded(t, command) })
		})
	}
}

// conformKilled plays the conformance run while the server is killed again and again; its own book says so too.
func conformKilled(t *testing.T, command []string) {
	t.Helper()
	p := startServer(t, command, 100)
	core := rest.NewCore(p.newClient(rest.Options{FailuresMax: 1000}), allPromises())
	report := adaptertest.RunCoreContract(t, core, adaptertest.ConformOptions{
		Person: testAccounts.payer, Suspended: &testAccounts.suspended, Resident: &testAccounts.resident,
		Unknown: testAccounts.unknown, PremiumYear: 2100, RefPrefix: "r-", Clock: time.Now,
		Pause: 10 * time.Millisecond,
	})
	if !report.OK() || p.kills < 3 {
		t.Errorf("%d kills; %s", p.kills, report)
	}
	// The file has another separator.
	typed := adapters.Person{IDType: "01", Number: "110101198808080079", Name: "买买提·吐尔逊"}
	if a, err := core.Person(t.Context(), typed); err != nil || a.Balance != 80000 {
		t.Errorf("%+v, %v", a, err)
	}
	b := p.readBook()
	if len(b.Accounts) != 4 || b.Accounts[0].Balance != "4084.00" || b.Accounts[0].Held != "0.00" {
		t.Errorf("the book ends with %+v", b.Accounts)
	}
	for _, a := range b.Accounts {
		if last, err := b.lastBalance(a.Account); err != nil || last != a.Balance+" "+a.Held {
			t.Errorf("%s has %s %s, its last movement says %s (%v)", a.Account, a.Balance, a.Held, last, err)
		}
	}
}

// keepGeneration checks the fence, and that its record survives a kill.
func keepGeneration(t *testing.T, command []string) {
	t.Helper()
	p := startServer(t, command, 0)
	core := rest.NewCore(p.newClient(rest.Options{}), allPromises())
	adaptertest.RunFenceContract(t, core)
	p.mu.Lock()
	p.kill()
	p.start()
	p.mu.Unlock()
	if g, err := core.Generation(t.Context()); g.Number != 10 || err != nil {
		t.Errorf("after a restart: %v, %v", g, err)
	}
}

// TestSuspenseReturnOverHTTP makes the gateway's calls for a refund that a closed account rejects, and for its
// return. Only the attempt after the reopening credits the account, and only once.
func TestSuspenseReturnOverHTTP(t *testing.T) {
	t.Parallel()
	p, ctx := startServer(t, []string{"python3", examples + "python/core.py"}, 0), t.Context()
	core := rest.NewCore(p.newClient(rest.Options{}), allPromises())
	_, err := core.Hold(ctx, adapters.Call{Ref: "h-1"}, payer, 100_00, 0)
	if err = errors.Join(err, core.Capture(ctx, adapters.Call{Ref: "h-1/c"}, "h-1", 100_00)); err != nil {
		t.Fatal(err)
	}
	for _, status := range []string{"4", "1"} {
		const script = "import sqlite3, sys; sqlite3.connect(sys.argv[1], isolation_level=None)" +
			".execute('UPDATE accounts SET status = ?', sys.argv[2:])"
		//nolint:gosec // the test's own database
		if err = exec.CommandContext(ctx, "python3", "-c", script, p.data+"/core.db", status).Run(); err != nil {
			t.Fatal(err)
		}
		for _, ref := range []string{"h-1/1", "h-1/1/b1"} {
			if err = core.Refund(ctx, adapters.Call{Ref: ref}, "h-1", 30_00); adapters.ReasonOf(err) != adapters.ReasonClosed {
				t.Fatalf("%s with status %s: %v", ref, status, err)
			}
		}
	}
	for days := range 2 { // A restored region repeats the reference with a later deadline.
		call := adapters.Call{Ref: "h-1/1/b2", NotAfter: time.Now().AddDate(1, 0, days)}
		if err = core.Refund(ctx, call, "h-1", 30_00); err != nil {
			t.Fatal(err)
		}
	}
	if b := p.readBook(); b.Accounts[0].Balance != "4014.00" {
		t.Errorf("the book ends with %+v", b)
	}
}

// playAccounts plays the profile without holds.
func playAccounts(t *testing.T, command []string) {
	t.Helper()
	p := startServer(t, command, 0, "--without-holds")
	accounts := rest.NewAccounts(p.newClient(rest.Options{}))
	name, a, err := accounts.Find(t.Context(), payer)
	if err != nil || a.Balance != 408400 || a.Scheme != adapters.SchemeEmployee {
		t.Fatalf("%+v, %v", a, err)
	}
	act := func(ref string, amount int64) adapters.Transfer {
		return adapters.Transfer{Ref: ref, Account: name, Amount: amount}
	}
	take, give := accounts.Take, accounts.Give
	for _, step := range []struct {
		do     func(ctx context.Context, t adapters.Transfer) error
		act    adapters.Transfer
		reason adapters.Reason
	}{
		{take, act("t-1", 408400), ""},
		{take, act("t-1", 408400), ""},
		{take, act("t-2", 1), adapters.ReasonBalance},
		{take, act("t-1", 1), adapters.ReasonConflict},
		{give, act("t-1", 400000), ""},
		{give, act("t-1", 400000), ""},
		{take, act("t-2", 1), adapters.ReasonBalance}, // remembered, although money is there again
		{take, adapters.Transfer{Ref: "t-3", Account: "nobody", Amount: 1}, adapters.ReasonUnknownPerson},
	} {
		if err = step.do(t.Context(), step.act); adapters.ReasonOf(err) != step.reason || step.reason == "" && err != nil {
			t.Errorf("%+v: %v, want %q", step.act, err, step.reason)
		}
	}
	for ref, want := range map[string]adapters.TransferState{
		"t-1": adapters.TransferDone, "t-2": adapters.TransferRefused, "never": adapters.TransferNone,
	} {
		if got, err := accounts.Transferred(t.Context(), adapters.Taken, ref); got != want || err != nil {
			t.Errorf("%s: %v, %v, want %v", ref, got, err, want)
		}
	}
	if last, err := p.readBook().lastBalance(name); last != "4000.00 0.00" || err != nil {
		t.Errorf("the book ends with %s, %v", last, err)
	}
}

// askExamples sends every question of the contract's examples that the server offers, and checks the answer by the
// contract's schema.
func askExamples(t *testing.T, p *process) int {
	t.Helper()
	c, asked := readContract(t), 0
	for path := range c.valueAt("paths").(map[string]any) {
		schema := c.schema(t, "paths", path, "post", "responses", "200", "content", "application/json")
		for name, question := range c.examples(t, "paths", path, "post", "requestBody") {
			address := "http://" + p.address + "/gongji/v1" + path
			response, err := http.Post(address, "application/json", bytes.NewReader(question))
			if err != nil {
				t.Fatal(err)
			}
			answer, err := jsonschema.UnmarshalJSON(response.Body)
			_ = response.Body.Close()
			if response.StatusCode == http.StatusNotFound {
				continue // a call of the other profile
			}
			if asked++; err == nil {
				err = schema.Validate(answer)
			}
			if err != nil || response.StatusCode != http.StatusOK {
				t.Errorf("%s %s: status %d, %v: %v", path, name, response.StatusCode, answer, err)
			}
		}
	}
	return asked
}

// callGuarded calls a server that asks for a certificate and a signature, with both and without either.
func callGuarded(t *testing.T, command []string) {
	t.Helper()
	ours, theirs := newAuthority(t), newAuthority(t)
	cert, key := writePEM(t, theirs.issue(false))
	authorities, _ := writePEM(t, tls.Certificate{Certificate: [][]byte{ours.cert.Raw}, PrivateKey: ours.key})
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("SYNTHETIC-TOKEN\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := startServer(t, command, 0, "--cert", cert, "--key", key, "--client-ca", authorities, "--tif-token-file", token)
	shown := []tls.Certificate{ours.issue(false)}
	for name, tc := range map[string]struct {
		shown []tls.Certificate
		token string
		ok    bool
	}{
		"both": {shown, "SYNTHETIC-TOKEN", true}, "no certificate": {nil, "SYNTHETIC-TOKEN", false},
		"another token": {shown, "other", false},
	} {
		core := rest.NewCore(p.newClient(rest.Options{
			URL: "https://core.example/gongji/v1", Sign: rest.SignTIF("gateway", secret(tc.token), time.Now), AttemptsMax: 1,
			TLS: func() (*tls.Config, error) {
				return &tls.Config{RootCAs: theirs.pool, Certificates: tc.shown, MinVersion: tls.VersionTLS12}, nil
			},
		}), adapters.Capabilities{})
		if _, err := core.Status(t.Context(), "h-1"); (err == nil) != tc.ok || adapters.ReasonOf(err) != "" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func writePEM(t *testing.T, pair tls.Certificate) (string, string) {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for path, block := range map[string]*pem.Block{
		cert: {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, key: {Type: "PRIVATE KEY", Bytes: der},
	} {
		if err = os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}
