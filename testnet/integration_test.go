//go:build integration && unix

package main_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/internal/freeport"
	"gongji/testnet/bench"
	"gongji/testnet/programtest"
	"gongji/testnet/topology"
)

const allOK = "I-1 ok\nI-2 ok\nI-3 ok\nI-4 ok\nI-5 ok\nI-6 ok\nI-7 ok\nI-8 ok\nI-9 ok\nI-10 ok\nI-11 ok\n"

// programs has the real programs for all tests of this package.
var programs programtest.Folder

// TestMain runs the tests. Those that mostly wait for timers are parallel. Those that put a federation under load run
// alone, because their payments would time out beside another federation.
func TestMain(m *testing.M) {
	defer programs.Remove()
	m.Run()
}

// runTestnet runs a command of the testnet until it ends.
func runTestnet(t testing.TB, args ...string) (string, error) {
	t.Helper()
	var out, diagnosis bytes.Buffer
	cmd := exec.CommandContext(t.Context(), programs.Testnet(t), args...)
	cmd.Stdout, cmd.Stderr = &out, &diagnosis
	err := cmd.Run()
	if err != nil {
		t.Logf("%v: %v\n%s", args, err, &diagnosis)
	}
	return out.String(), err
}

// testnetProcess is a testnet that stays up. Its nodes are in its process group.
type testnetProcess struct {
	cmd  *exec.Cmd
	dir  string
	done chan error
}

// startTestnet starts a testnet and waits until its session.json is written.
func startTestnet(t testing.TB, dir string, args ...string) *testnetProcess {
	t.Helper()
	return startProgram(t, programs.Testnet(t), dir, args...)
}

func startProgram(t testing.TB, path, dir string, args ...string) *testnetProcess {
	t.Helper()
	cmd := exec.Command(path, append([]string{"--quiet", "--data", dir}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	diagnosis := &bytes.Buffer{}
	cmd.Stderr = diagnosis
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	r := &testnetProcess{cmd: cmd, dir: dir, done: make(chan error, 1)}
	session := make(chan struct{})
	go func() {
		s := bufio.NewScanner(out)
		told := false
		for s.Scan() {
			if !told && strings.HasPrefix(s.Text(), "session: ") {
				told = true
				close(session)
			}
		}
		r.done <- cmd.Wait()
	}()
	t.Cleanup(func() { r.killAll() })
	select {
	case <-session:
	case err := <-r.done:
		r.done <- err
		t.Fatalf("the testnet ended: %v\n%s", err, diagnosis)
	}
	return r
}

// killAll kills the testnet and every node at once.
func (r *testnetProcess) killAll() { _ = syscall.Kill(-r.cmd.Process.Pid, syscall.SIGKILL) }

func (r *testnetProcess) interruptTestnet(t testing.TB) {
	t.Helper()
	if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := <-r.done; err != nil {
		t.Errorf("after SIGINT: %v", err)
	}
}

func (r *testnetProcess) readSession(t testing.TB) topology.Session {
	t.Helper()
	s, err := topology.ReadSession(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newClient(t *testing.T, nodes ...string) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{Nodes: nodes})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// findLeader finds the node that leads a region.
func findLeader(t *testing.T, s topology.Session, code string) topology.SessionNode {
	t.Helper()
	region, _ := s.Region(code)
	a, err := newClient(t, region.Nodes[0].API).Do(t.Context(), client.Request{Method: http.MethodGet, Path: "/v1/rules"})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range region.Nodes {
		if n.API == a.Leader || strings.TrimPrefix(n.API, "http://") == a.Leader {
			return n
		}
	}
	t.Fatalf("nobody leads %s: %q", code, a.Leader)
	return topology.SessionNode{}
}

func apiAddresses(s topology.Session, code, without string) []string {
	region, _ := s.Region(code)
	var out []string
	for _, n := range region.Nodes {
		if n.ID != without {
			out = append(out, n.API)
		}
	}
	return out
}

// makeGrant makes the grant of a pair, and waits until the beneficiary's home has it.
func makeGrant(t *testing.T, s topology.Session, pair topology.Pair) {
	t.Helper()
	home := newClient(t, apiAddresses(s, pair.Payer.Region, "")...)
	text, err := home.Commitment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	g, err := home.CreateGrant(t.Context(), client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: pair.Payer.ForAPI(), Beneficiary: pair.Beneficiary.ForAPI(),
		Relation: "parent", Channel: "portal", ValidFrom: "2020-01-01",
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c3ludGhldGlj"},
	})
	if err != nil {
		t.Fatal(err)
	}
	there, who := newClient(t, apiAddresses(s, pair.Beneficiary.Region, "")...), pair.Beneficiary.ForAPI()
	for {
		list, err := there.SearchGrants(t.Context(), client.GrantSearch{Beneficiary: &who})
		if err != nil {
			t.Fatal(err)
		}
		if len(list.Grants) > 0 && list.Grants[0].GrantID == g.GrantID {
			return
		}
		<-time.After(20 * time.Millisecond)
	}
}

func paymentRequest(pair topology.Pair) client.PaymentRequest {
	id := client.NewRequestID()
	return client.PaymentRequest{
		RequestID: id, Beneficiary: pair.Beneficiary.ForAPI(),
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: pair.Beneficiary.IDNumber},
		Institution: client.Institution{Code: "H" + pair.Visit + "00001", Kind: "hospital"}, Purpose: "outpatient",
		VisitID: id, VisitDate: time.Now().In(topology.Beijing()).Format(time.DateOnly),
		Bill: client.Bill{ID: id, Total: "80.00", FundPaid: "0.00", SelfBorne: "80.00"}, Amount: "80.00",
	}
}

func TestOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	report := filepath.Join(dir, "report.json")
	base := strconv.Itoa(freeport.Base(t))
	for range 2 { // the second run makes a new federation in the same folder
		out, err := runTestnet(t, "--once", "--base-port", base, "--data", filepath.Join(dir, "net"), "--report", report)
		if err != nil || !strings.Contains(out, allOK) || !strings.Contains(out, "session: ") {
			t.Fatalf("%v\n%s", err, out)
		}
		if !strings.Contains(out, "registers the premium") {
			t.Errorf("the premium must be paid on any date:\n%s", out)
		}
		var told struct {
			OK         bool              `json:"ok"`
			Invariants map[string]string `json:"invariants"`
		}
		raw, err := os.ReadFile(report)
		if err == nil {
			err = json.Unmarshal(raw, &told)
		}
		if err != nil || !told.OK || len(told.Invariants) != 11 {
			t.Errorf("the report: %v\n%s", err, raw)
		}
	}
}

// TestLeaderKilledBetweenHoldAndConfirm: the next leader takes the confirmation, and the money is captured.
func TestLeaderKilledBetweenHoldAndConfirm(t *testing.T) {
	t.Parallel()
	r := startTestnet(t, filepath.Join(t.TempDir(), "net"), "--processes", "--base-port", strconv.Itoa(freeport.Base(t)),
		"--load-accounts", "3")
	s := r.readSession(t)
	pairs, err := topology.ReadLoadPairs(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	pair := pairs[0]
	makeGrant(t, s, pair)
	p, err := newClient(t, apiAddresses(s, pair.Visit, "")...).CreatePayment(t.Context(), paymentRequest(pair))
	if err != nil || p.Status != client.PaymentHeld {
		t.Fatalf("%+v, %v", p, err)
	}
	old := findLeader(t, s, pair.Visit)
	if err := syscall.Kill(old.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	others := newClient(t, apiAddresses(s, pair.Visit, old.ID)...)
	decision := client.Confirmation{RequestID: client.NewRequestID()}
	p, err = others.Confirm(t.Context(), p.PaymentID, decision, 10*time.Second)
	for err == nil && p.Status == client.PaymentCapturing {
		p, err = others.Payment(t.Context(), p.PaymentID)
	}
	if err != nil || p.Status != client.PaymentCaptured || p.Captured != "80.00" {
		t.Fatalf("%+v, %v", p, err)
	}
	if out, err := runTestnet(t, "check", "--data", r.dir); err != nil || out != allOK {
		t.Errorf("%v\n%s", err, out)
	}
	// The killed node is started again, with a new process id.
	for {
		region, _ := r.readSession(t).Region(pair.Visit)
		back := false
		for _, n := range region.Nodes {
			back = back || n.ID == old.ID && n.PID != 0 && n.PID != old.PID
		}
		if back {
			break
		}
		<-time.After(50 * time.Millisecond)
	}
	r.interruptTestnet(t)
}

// TestAllKilledUnderLoad: all processes are killed at the same moment. Every payment that was answered as captured
// before is captured after the restart.
func TestAllKilledUnderLoad(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "net")
	r := startTestnet(t, dir, "--processes", "--base-port", strconv.Itoa(freeport.Base(t)), "--load-accounts", "6")
	s := r.readSession(t)
	pairs, err := topology.ReadLoadPairs(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range pairs {
		makeGrant(t, s, p)
	}
	captured := payUntilKilled(t, s, pairs, r.killAll)
	if err := <-r.done; err == nil {
		t.Error("a testnet that was killed ended well")
	}

	r = startTestnet(t, dir, "--processes")
	out, err := runTestnet(t, "check", "--data", dir)
	if err != nil || out != allOK {
		t.Fatalf("%v\n%s", err, out)
	}
	for id, visit := range captured {
		p, err := newClient(t, apiAddresses(s, visit, "")...).Payment(t.Context(), id)
		if err != nil || p.Status != client.PaymentCaptured {
			t.Errorf("%s had been captured and is %s, %v", id, p.Status, err)
		}
	}
	r.interruptTestnet(t)
}

// payUntilKilled pays with several clients, calls kill after some payments, and returns the payments that were
// answered as captured, with their visit regions.
func payUntilKilled(t *testing.T, s topology.Session, pairs []topology.Pair, kill func()) map[string]string {
	t.Helper()
	const clients, before = 16, 200
	ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	defer stop()
	var mu sync.Mutex
	captured := map[string]string{}
	var group sync.WaitGroup
	var turn atomic.Int64
	for range clients {
		group.Go(func() {
			for ctx.Err() == nil {
				pair := pairs[int(turn.Add(1))%len(pairs)]
				id, err := payOnce(ctx, s, pair)
				if err != nil {
					return // the federation was killed
				}
				mu.Lock()
				captured[id] = pair.Visit
				enough := len(captured) == before
				mu.Unlock()
				if enough {
					kill()
				}
			}
		})
	}
	group.Wait()
	if len(captured) < before {
		t.Fatalf("only %d payments before the end: %v", len(captured), ctx.Err())
	}
	return captured
}

func payOnce(ctx context.Context, s topology.Session, pair topology.Pair) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := client.New(client.Options{Nodes: apiAddresses(s, pair.Visit, "")})
	if err != nil {
		return "", err
	}
	p, err := c.CreatePayment(ctx, paymentRequest(pair))
	if err != nil {
		return "", err
	}
	if p.Status == client.PaymentDeclined {
		return p.PaymentID, fmt.Errorf("the payment was declined: %+v", p.Declines)
	}
	p, err = c.Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 5*time.Second)
	if err == nil && p.Status != client.PaymentCaptured {
		err = errors.New(p.Status)
	}
	return p.PaymentID, err
}

// TestChaos: nodes are killed and frozen by a plan. Afterwards the books agree, and have every payment that was
// answered as captured.
func TestChaos(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "net")
	r := startTestnet(t, dir, "--processes", "--base-port", strconv.Itoa(freeport.Base(t)), "--load-accounts", "60")
	report := filepath.Join(t.TempDir(), "chaos.json")
	if _, err := runTestnet(t, "chaos", "--data", dir, "--seed", "3", "--duration", "12s", "--report",
		report); err != nil {
		t.Error(err)
	}
	if raw, err := os.ReadFile(report); err != nil || !strings.Contains(string(raw), `"I-10": "ok"`) {
		t.Errorf("%v\n%s", err, raw)
	}
	r.interruptTestnet(t)
}

// TestChaosHostile: a fourth member with valid keys, in its own process, attacks a federation of real
// processes. Every attack is rejected and counted. It is in the audit log, unless it is an anonymous record in an
// inbox. The books do not change, and the invariants hold.
// How many payments the others make during a flood is reported, not asserted.
func TestChaosHostile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "net")
	r := startTestnet(t, dir, "--processes", "--base-port", strconv.Itoa(freeport.Base(t)), "--load-accounts", "60")
	path := filepath.Join(t.TempDir(), "hostile.json")
	out, err := runTestnet(t, "chaos", "--hostile", "--data", dir, "--duration", "6s", "--clients", "16", "--report", path)
	if err != nil || !strings.Contains(out, allOK) {
		t.Errorf("%v\n%s", err, out)
	}
	var report struct {
		OK      bool     `json:"ok"`
		Changed []string `json:"changed"`
		Attacks []struct {
			Kind    string `json:"kind"`
			Name    string `json:"name"`
			Event   string `json:"event"`
			Blamed  bool   `json:"blamed"`
			Refused bool   `json:"refused"`
			Audited bool   `json:"audited"`
		} `json:"attacks"`
		Goodput struct {
			Without float64 `json:"without_per_second"`
			With    float64 `json:"with_per_second"`
			Ratio   float64 `json:"ratio"`
			Floods  []struct {
				Records map[string]int `json:"records"`
			} `json:"floods"`
		} `json:"goodput"`
		Invariants map[string]string `json:"invariants"`
	}
	raw, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(raw, &report)
	}
	if err != nil || !report.OK || len(report.Changed) != 0 || len(report.Invariants) != 11 {
		t.Fatalf("the report: %v\n%s", err, raw)
	}
	kinds := map[string]bool{}
	for _, a := range report.Attacks {
		kinds[a.Kind] = true
		if !a.Refused || a.Blamed || !a.Audited && a.Event != "" {
			t.Errorf("%s: %s: %+v", a.Kind, a.Name, a)
		}
	}
	g := report.Goodput
	if len(kinds) != 7 || len(report.Attacks) < 40 || g.Without <= 0 || g.With <= 0 || len(g.Floods) != 1 ||
		len(g.Floods[0].Records) != 3 {
		t.Errorf("%d attacks of the kinds %v, %+v", len(report.Attacks), kinds, g)
	}
	t.Logf("goodput with the flood: %.3f of that without", g.Ratio)
	if _, err = runTestnet(t, "chaos", "--hostile", "--data", dir); err == nil {
		t.Error("the member that was expelled came again")
	}
	r.interruptTestnet(t)
}

// TestLoad: the report has all its figures, and the books agree with them. How many payments end within the measured
// window depends on the machine, so the test counts those of the whole run. A busy machine sustains only a low rate.
func TestLoad(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "net")
	r := startTestnet(t, dir, "--base-port", strconv.Itoa(freeport.Base(t)), "--load-accounts", "60")
	path := filepath.Join(t.TempDir(), "load.json")
	if _, err := runTestnet(t, "load", "--data", dir, "--rate", "10", "--duration", "25s", "--report", path); err != nil {
		t.Error(err)
	}
	var report struct {
		Payments   int                `json:"payments"`
		Counted    int                `json:"counted_by_clients"`
		InBooks    int                `json:"captured_in_books"`
		Errors     int                `json:"errors"`
		RSS        float64            `json:"peak_rss_mb"`
		Where      map[string]float64 `json:"where"`
		Invariants map[string]string  `json:"invariants"`
	}
	raw, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(raw, &report)
	}
	if err != nil || report.Payments == 0 || report.Errors != 0 || report.RSS <= 0 || report.Where["log"] <= 0 ||
		report.Counted < 250 || report.InBooks != report.Counted || report.Invariants["I-3"] != "ok" {
		t.Errorf("%v\n%s", err, raw)
	}
	out, err := runTestnet(t, "books", "--data", dir)
	if err != nil || !strings.HasPrefix(out, `{"accounts":[{"region":"110000","id_number":"`) {
		t.Errorf("%v %.200s", err, out)
	}
	r.interruptTestnet(t)
}

// runBench runs the benchmark too briefly for the times to mean anything, and returns its tables and its report.
func runBench(t *testing.T, flags ...string) (string, bench.Report) {
	t.Helper()
	out, err := runTestnet(t, append([]string{
		"bench", "--window", "1s", "--base-port", strconv.Itoa(freeport.Base(t)),
	}, flags...)...)
	table, document, _ := strings.Cut(out, "\n{")
	var report bench.Report
	if err = errors.Join(err, json.Unmarshal([]byte("{"+document), &report)); err != nil {
		t.Fatal(err)
	}
	return table, report
}

// TestBenchScenarios runs each scenario on the working tree. The command checks the invariants. How many payments
// succeed depends on the machine, so the test checks only that each scenario has reached the gateway.
func TestBenchScenarios(t *testing.T) {
	profiles := t.TempDir()
	table, report := runBench(t, "--against", "", "--runs", "0", "--overload", "--season", "--delay", "20ms",
		"--silence", "0s", "--clients-max", "1", "--load-accounts", "18", "--profiles", profiles)
	side := report.Sides[0]
	for _, f := range side.Floods {
		if f.Flood.Sent == 0 || f.Quiet.Sent == 0 || f.CapturedInBooks == 0 || f.Invariants["I-1"] != "ok" {
			t.Errorf("the flood did not run:\n%s", table)
		}
		for cause := range f.Quiet.Failures {
			if strings.HasPrefix(cause, "4") {
				t.Errorf("the quiet platform's requests are invalid: %s", cause)
			}
		}
	}
	if s, d := side.Season, side.Distance; len(side.Floods) != 3 || s.Paid == 0 || s.Patients == 0 || d.Silent.Near == 0 {
		t.Errorf("a scenario had no effect:\n%s", table)
	}
	if _, err := os.Stat(filepath.Join(profiles, "tree-flood-5.pprof")); err != nil {
		t.Error(err)
	}
}

// TestBench builds the newest release and measures both sides. Both must archive and delete their evidence.
// In each deployment, the command compares the responses with the core systems' own tables.
func TestBench(t *testing.T) {
	table, report := runBench(t, "--runs", "1", "--clients-max", "8", "--load-accounts", "60")
	if len(report.Omitted) > 0 || len(report.Deployments) != 10 || report.Deployments[0].Against != programtest.Newest {
		t.Errorf("a deployment was not compared:\n%s", table)
	}
	if at := strings.Index(table, "| floor: 270 |"); at < 0 || at > strings.Index(table, "| embedded account store |") {
		t.Errorf("the output does not lead with the deployments:\n%s", table)
	}
	for _, name := range []string{
		"64 clients, CPU ms per payment", "  of which state, bytes", "  of which archives, bytes",
	} {
		i := slices.IndexFunc(report.Rows, func(r bench.Row) bool { return r.Name == name })
		if i < 0 || report.Rows[i].Ratio <= 0 || !strings.Contains(table, "| "+name+" |") {
			t.Errorf("no ratio for %q in\n%s", name, table)
		}
	}
	if u := report.Units; u.Moved.PaymentArchives <= 0 || u.Moved.State > u.Kept.State/2 {
		t.Errorf("the payments have not left the state: %+v", u)
	}
}
