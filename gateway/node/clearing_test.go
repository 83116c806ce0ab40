//go:build !race

package node_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// TestClearingCommands follows docs/operations/clearing.md.
func TestClearingCommands(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	home, origin := f.newNodes(beijing, 1)[0], f.newNodes(shanghai, 1)[0]
	startAll(t, home, origin)
	bj, sh := httptest.NewServer(home.node.Admin()), httptest.NewServer(origin.node.Admin())
	defer bj.Close()
	defer sh.Close()
	say := func(at *httptest.Server, want, line string, more ...string) string {
		t.Helper()
		var found string
		until(t, want, func() bool {
			var out strings.Builder
			p := command.Program{Stdout: &out, Stderr: &out}
			if err := p.Run(t.Context(), append(strings.Fields(line+" --admin "+at.URL), more...)); err != nil {
				out.WriteString(err.Error())
			}
			if strings.Contains(out.String(), "between the regions is invalid") { // no repeat may hide that
				t.Fatalf("%s: %s", line, &out)
			}
			found = regexp.MustCompile(want).FindString(out.String())
			return found != ""
		})
		return found
	}
	const id = "h-310000-a-1"
	day := ledger.FindMonth(findLastingDay()) - 1
	origin.countClaim(t, id, day)
	say(bj, "version was accepted|1 to 128", "reconcile accept --peer 310000 "+id)
	say(bj, "310000  closed", "reconcile close --day "+day.String())
	say(bj, `(?s)rounds: 0.*310000 +1234.50 +0.00 +-1234.50`, "clearing show")
	say(bj, "YYYY-MM", "clearing show --month 2026-13")
	say(bj, "has no clearing round", "clearing export", "--out", filepath.Join(f.dir, "s.csv"))
	say(bj, "must end in", "clearing export", "--out", filepath.Join(f.dir, "s.pdf"))
	confirm := "clearing confirm " + say(bj, `\d{4}-\d\d-\w{24}`, "clearing run") + " --reference==1+1 --peer "
	say(bj, "no such transfer: the one with 310000 is over 1234.50", confirm+"310000 --amount 1234.51")
	say(bj, "already", confirm+"310000 --amount 1234.50")
	say(sh, "110000 +310000 +已付 paid", "clearing run --all")
	say(sh, "already", confirm+"110000 --amount 1234.50")
	say(bj, `"state":"confirmed"`, "clearing run -o json")
	claim := filepath.Join(f.dir, "claim.csv")
	say(sh, "no --movements", "clearing export --institutions --movements", "--out", claim)
	say(sh, "has no clearing round", "clearing export --institutions --month 2020-01", "--out", claim)
	say(sh, "gross receivable 1234.50", "clearing export --institutions", "--out", claim+".xlsx")
	say(sh, "gross receivable 1234.50", "clearing export --institutions", "--out", claim)
	if got := readText(t, claim); !strings.Contains(got, "deleted or lost,110000\t,1\t,1234.50,0.00,1234.50") {
		t.Errorf("the claim is %q", got)
	}
	for name, want := range map[string]string{
		"s.csv":  `(?s)total,1234.50,1234.50,0.00.*,'=1\+1,.*` + day.String() + "\t,1234.50,0.00,-1234.50",
		"s.json": `gongji clearing 2.*110000 pays 310000 123450\\n`, "s.xlsx": "sheet6.xml",
		"m.csv": id + ",p-310000-a,-1234.50",
	} {
		file, line := filepath.Join(f.dir, name), "clearing export"
		if name == "m.csv" {
			line += " --movements --peer 310000"
		}
		say(bj, "clearing report of|rows 1, sum -1234.50", line, "--out", file)
		if data, err := os.ReadFile(file); err != nil || !regexp.MustCompile(want).Match(data) {
			t.Errorf("%s: %v: %q", name, err, data)
		}
	}
}

// TestMoneyActsNeedTwo: a peer's version counts, and a transfer is paid, only once a second operator has
// approved. Those who only look can do neither.
func TestMoneyActsNeedTwo(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	home, origin := f.newNodes(beijing, 1)[0], f.newNodes(shanghai, 1)[0]
	startAll(t, origin)
	staff := f.startWithStaff([]*testNode{home}, "li", "wang", "audrey", "olga")
	await := func(method, path, want string) string {
		var found string
		until(t, want, func() bool {
			_, answer := home.callAs(staff["li"], method, "/admin/v1/"+path, "")
			found = regexp.MustCompile(want).FindString(string(answer))
			return found != ""
		})
		return found
	}
	actTogether := func(path, body string, beforeApproval func()) {
		for _, name := range []string{"olga", "audrey"} {
			home.want(staff[name], http.MethodPost, "/admin/v1/"+path, body, http.StatusForbidden)
		}
		id, digest := home.propose(staff["li"], "/admin/v1/"+path, body)
		beforeApproval()
		home.approve(staff["wang"], id, digest)
	}
	day := ledger.FindMonth(findLastingDay()) - 1
	origin.countClaim(t, "h-310000-a-1", day)
	closeDay := "reconcile/310000/" + day.String() + "/close"
	differs := func() { await(http.MethodPost, closeDay, `"differing"`) }
	differs()
	actTogether("reconcile/310000/accept", `{"ids":["h-310000-a-1"]}`, differs)
	await(http.MethodPost, closeDay, `"state":"closed"`)
	round := await(http.MethodPost, "clearing/run", `\d{4}-\d\d-\w{24}`)
	actTogether("clearing/confirm", `{"round":"`+round+`","peer":"310000","amount":"1234.50","reference":"B-1"}`,
		func() { await(http.MethodGet, "clearing", `"state":"due"`) })
	await(http.MethodGet, "clearing", `"state":"paid"`)
}

// countClaim has a region count a capture of 1,234.50 that Beijing knows nothing of.
func (p *testNode) countClaim(t *testing.T, id string, day date.Date) {
	t.Helper()
	until(t, "a movement is counted", func() bool {
		_, err := leader.Propose(t.Context(), p.node.Log(), &ledger.AmendDays{
			Peer: beijing, Amendments: []ledger.Amendment{
				{Old: ledger.PairMovement{ID: id}, New: ledger.PairMovement{ID: id, Day: day, Of: day, Amount: 1234_50}},
			},
		})
		return err == nil
	})
}
