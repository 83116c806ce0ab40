//go:build integration

package corecheck_test

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/adapters/rest"
	"gongji/gateway/corecheck"
	"gongji/gateway/internal/cluster/generation"
)

const reference = "../../examples/core/"

// serverFlaw is a fault that is built into the reference server, and the line of the report that must name it.
type serverFlaw struct {
	name, line string
	change     []string // texts in the server's source, each followed by its replacement
}

// repeatFlaw makes the server act a second time when a call is repeated.
func repeatFlaw(call, act string) []string {
	const first = "            if first:  # Rule 1"
	return []string{
		first, "            if first and call == '" + call + "' and '\"done\"' in first['answer']:\n" +
			"                " + act + "\n" + first,
	}
}

const remembersInvalid = `if no.reason == "invalid":
                    raise`

// refusalFlaw makes the server forget refusals with that reason.
func refusalFlaw(reason string) []string {
	return []string{remembersInvalid, `if no.reason in ("invalid", "` + reason + `"):
                    raise`}
}

func referenceFlaws() []serverFlaw {
	return []serverFlaw{
		{"holds again", "hold-repeated", repeatFlaw("hold", `self.move(self.find(q)["account"], "hold", ref, 1)`)},
		{"takes again", "capture-repeated", repeatFlaw("capture", `self.move(self.held(q)["account"], "take", ref, 1)`)},
		{"gives back again", "refund-repeated", repeatFlaw("refund", `self.move(self.held(q)["account"], "give", ref, 1)`)},
		{
			"answers a repeat with what was asked", "hold-part-repeated",
			repeatFlaw("hold", `return {"result": "done", "ref": ref, "held": q["amount"]}`),
		},
		{"ignores what a reference was for", "conflict", []string{`if first["content"] != content:`, "if False:"}},
		{"forgets refusals for want of money", "hold-refused", refusalFlaw("balance")},
		{"forgets refusals of refunds", "refund-refused", refusalFlaw("above")},
		{"forgets refusals as late", "late-remembered", refusalFlaw("late")},
		{
			"forgets a release that came first", "release-first",
			[]string{`self.db.execute("INSERT INTO holds (ref, state) VALUES (?, 'released')", (ref,))`, "pass"},
		},
		{
			"forgets a void that came first", "void-first",
			[]string{`self.db.execute("INSERT OR IGNORE INTO refunds VALUES (?, 0)", (ref,))`, "pass"},
		},
		{"says that what was refunded is void", "void-done", []string{"if refund and refund[0] > 0:", "if False:"}},
		{
			"says that what was captured is released", "release-captured",
			[]string{`raise Refused("captured", h["captured"])`, "return"},
		},
		{"keeps the rest of a hold", "capture-part", []string{`if h["held"] > amount:`, "if False:"}},
		{"forgets references soon", "remembered", []string{
			"            if first:  # Rule 1",
			"            begun = Book.seen.setdefault(ref, time.time())\n" +
				"            if first and time.time() - begun > 0.9:\n" +
				"                self.db.execute('DELETE FROM answers WHERE ref = ?', (ref,))\n" +
				"                first = None\n            if first:  # Rule 1",
			"    def one(self,", "    seen = {}\n\n    def one(self,",
		}},
	}
}

func moneyFlaws() []serverFlaw {
	return []serverFlaw{
		{"holds below the floor", "floor", []string{`a["balance"] - a["held"] - floor`, `a["balance"] - a["held"]`}},
		{"holds what is held already", "floor", []string{
			`a["balance"] - a["held"] - floor`, `a["balance"] - floor`, "CHECK (held BETWEEN 0 AND balance)", "",
		}},
		{"takes more than was held", "capture-above", []string{
			`if amount > h["held"]:`, "if False:", `self.move(h["account"], "capture", h["ref"], amount)`,
			`self.move(h["account"], "capture", h["ref"], min(amount, h["held"]))
        if amount > h["held"]:
            self.move(h["account"], "take", h["ref"], amount - h["held"])`,
		}},
		{
			"gives back more than it took", "refund-above",
			[]string{`if amount > h["captured"] - h["refunded"]:`, `if amount > h["captured"]:`},
		},
		{"carries out what is late", "late", []string{"if not_after is not None and self.at > not_after:", "if False:"}},
		{"looks at numbers alone", "identity", []string{`if spelling(a["name"]) != spelling(p["name"]):`, "if False:"}},
		{
			"holds for who is not insured", "suspended",
			[]string{"raise Refused(\"scheme\")\n        if a[\"status\"] != \"1\":\n" +
				"            raise Refused(\"insured_status\")\n        if free", "raise Refused(\"scheme\")\n        if free"},
		},
		{"holds for residents", "resident", []string{`if a["scheme"] != "310":`, "if False:"}},
		{
			"leaves refunds out of the day", "entries",
			[]string{"for m in rows], \"next\"", "for m in rows if m[\"kind\"] != \"refund\"], \"next\""},
		},
		{
			"pays a premium again", "premium-together",
			[]string{`raise Refused("premium_paid")`, "return"},
		},
	}
}

// startBrokenServer starts the reference server with the changes and returns the core behind it.
func startBrokenServer(t *testing.T, change []string) adapters.Core {
	t.Helper()
	source, err := os.ReadFile(reference + "python/core.py")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(source), "synchronous = FULL", "synchronous = OFF", 1) // faster; the test cuts no power
	for i := 0; i < len(change); i += 2 {
		if strings.Count(text, change[i]) != 1 {
			t.Fatalf("the server's source has %q %d times", change[i], strings.Count(text, change[i]))
		}
		text = strings.Replace(text, change[i], change[i+1], 1)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "core.py")
	if err = os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	//nolint:gosec // the reference server
	server := exec.CommandContext(t.Context(), "python3", file, "serve", "--accounts", reference+"accounts.json",
		"--data", filepath.Join(dir, "data"), "--listen", "127.0.0.1:0")
	server.Stderr = t.Output()
	out, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	url := regexp.MustCompile(`http://\S+`).FindString(line)
	if err != nil || url == "" {
		t.Fatalf("the server says %q, %v", line, err)
	}
	client, err := rest.NewClient(rest.Options{URL: url, FailuresMax: 1000})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return rest.NewCore(client, adapters.Capabilities{
		NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: true,
	})
}

// referencePeople are the persons in the reference server's file of accounts.
func referencePeople() corecheck.People {
	return corecheck.People{
		Account:   corecheck.Person{IDType: "01", IDNumber: "110101199003070011", Name: "测试甲"},
		Suspended: &corecheck.Person{IDType: "01", IDNumber: "110101198507150029", Name: "测试乙"},
		Resident:  &corecheck.Person{IDType: "01", IDNumber: "110101201012120033", Name: "测试丙"},
		Unknown:   corecheck.Person{IDType: "01", IDNumber: "110101197001010040", Name: "无名"}, PremiumYear: 2100,
		Amounts: corecheck.Amounts{Balance: "4084.00", Opening: "3000.00", Credited: "1084.00"},
	}
}

// TestBrokenServers: the reference server passes, and fails in the right line when it is broken in each of these
// ways.
func TestBrokenServers(t *testing.T) {
	t.Parallel()
	who := referencePeople()
	ways := append(referenceFlaws(), moneyFlaws()...)
	var several errgroup.Group // more than there are processors, because the checks mostly wait
	several.SetLimit(8)
	for _, w := range append(ways, serverFlaw{name: "not at all"}) {
		several.Go(func() error {
			t.Run(w.name, func(t *testing.T) {
				o := newOptions(who)
				o.Delay, o.Attempts, o.Pause = time.Millisecond, 2, 10*time.Millisecond
				r := run(t, startBrokenServer(t, w.change), o)
				lines := make([]string, 0, 1)
				for _, p := range r.Of(corecheck.Broken) {
					lines = append(lines, p.ID)
				}
				if said := " " + strings.Join(lines, " ") + " "; w.line == "" && len(lines) > 0 ||
					!strings.Contains(said, " "+w.line) {
					t.Errorf("it fails in %v, want %s", lines, w.line)
				}
				checkReport(t, r, who)
			})
			return nil
		})
	}
	_ = several.Wait() // none of them fails
}

func checkClaims(t *testing.T, system adapters.Core) {
	t.Helper()
	for _, region := range []string{"110000", "310000", "110000"} {
		err := generation.ClaimCore(t.Context(), system, region, false)
		if want := map[string]error{"310000": generation.ErrCoreClaimed}[region]; !errors.Is(err, want) {
			t.Errorf("the claim of %s: %v", region, err)
		}
	}
}

// TestOneRegionClaimsAServer: it belongs to the first one. After a start, only a new beginning may claim it.
func TestOneRegionClaimsAServer(t *testing.T) {
	t.Parallel()
	system := startBrokenServer(t, nil)
	checkClaims(t, system)
	require(t, generation.CorePlace(system).Fence.RaiseGeneration(t.Context(), adapters.Generation{History: "earlier"}))
	for startsAgain, want := range map[bool]error{false: generation.ErrCoreUsed, true: nil} {
		if err := generation.ClaimCore(t.Context(), system, "110000", startsAgain); !errors.Is(err, want) {
			t.Errorf("starts again: %t, got %v", startsAgain, err)
		}
	}
}
