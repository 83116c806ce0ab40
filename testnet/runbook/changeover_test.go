//go:build integration && linux

package runbook_test

// This file changes a federation from rounds over to a clearing center.

import (
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// changeover is a testnet's folder without a clearing center, in which each region has one node.
type changeover struct {
	*calendar

	running []*exec.Cmd
}

// TestChangeoverToACenter: three regions get a center in the middle of a month. Each day is cleared once,
// and goes to the center exactly if its regions had one when they signed.
func TestChangeoverToACenter(t *testing.T) {
	const bj, sh, fz = "110000", "310000", "350100"
	c := startChangeover(t)
	c.grantAll()
	c.payAndClose(10)

	script := c.page(clearingPage, "Change over to a center").blocks(1)[0]
	account, center, _ := strings.Cut(script, "directory.json")
	for _, code := range []string{sh, fz} {
		center += fill(t, account, bj, code) + "directory.json\n"
	}
	c.publishInFolder(account + "directory.json" + center)
	c.runClearing(bj, sh, fz)
	c.payAndClose(11)
	c.moveTo(1, 3)
	c.wantDays(
		bj+sh+" 10 round", bj+fz+" 10 round", sh+fz+" 10 round",
		bj+sh+" 11 center", bj+fz+" 11 center", sh+fz+" 11 center")
	c.run("", "testnet check --data net")
}

func startChangeover(t *testing.T) *changeover {
	t.Helper()
	c := &changeover{calendar: newCalendar(t)}
	c.startTrialBroker()
	plan := topology.Plan{BasePort: c.base, Kafka: fmt.Sprint("127.0.0.1:", c.base+92), LoadAccounts: 3, NoCenter: true}
	must(t, topology.Make(c.layout.Dir, plan, time.Now()))
	must(t, topology.NewSession(plan, func(string) int { return 0 }).Write(c.layout.Session()))
	c.readFolder()
	otherPeers := regexp.MustCompile(`(?m)^ *- id: \d+-[23]\n( +\w+: .*\n)*`)
	for i := range c.session.Regions {
		r := &c.session.Regions[i]
		r.Nodes = r.Nodes[:1]
		c.write(filepath.Join(netFolder, "nodes", r.Nodes[0].ID, "gateway.yaml"),
			otherPeers.ReplaceAllString(readFile(t, c.layout.Config(r.Nodes[0].ID)), ""))
	}
	must(t, c.session.Write(c.layout.Session()))
	c.moveTo(0, 10)
	return c
}

// moveTo restarts all nodes on a day of one of the test's months.
func (c *changeover) moveTo(month, day int) {
	for _, process := range c.running {
		_, _ = process.Process.Kill(), process.Wait()
	}
	c.running = nil
	c.setClock(month, day)
	for _, r := range c.session.Regions {
		n := node{folder: filepath.Join(netFolder, "nodes", r.Nodes[0].ID)}
		c.running = append(c.running, c.startDisturbed(n, runner.Disturbance{}))
	}
	for _, r := range c.session.Regions {
		c.retry("", "curl -sS --fail-with-body "+r.Nodes[0].Admin+"/readyz")
	}
}

// payAndClose pays between all regions on the present day, and closes that day on the next.
func (c *changeover) payAndClose(day int) {
	c.payAll()
	c.moveTo(0, day+1)
	for _, r := range c.session.Regions {
		c.retry("", c.in(r.Code, "gateway reconcile close --day "+c.first.AddDate(0, 0, day-1).Format(time.DateOnly)))
	}
}

func (c *changeover) runClearing(codes ...string) {
	for _, code := range codes {
		c.retry("", c.in(code, "gateway clearing run"))
	}
}

// wantDays runs the clearing until both regions of each pair list exactly these days of the first month as payable. A
// day is written as the pair, the day of the month and the route.
func (c *changeover) wantDays(days ...string) {
	c.t.Helper()
	want := map[string]int{}
	for _, day := range days {
		want[day] = 2
	}
	await(c.t, "the days of the month", func() error {
		found := map[string]int{}
		for _, r := range c.session.Regions {
			c.runClearing(r.Code)
			for _, day := range c.listDays(r.Code) {
				found[day]++
			}
		}
		if !maps.Equal(found, want) {
			return fmt.Errorf("the statements have %v, want %v", found, want)
		}
		return nil
	})
}

func (c *changeover) listDays(code string) []string {
	var days []string
	s := c.readStatement(code, 0)
	for _, r := range slices.Concat(s.Rounds, s.DoNotPay) {
		route := map[bool]string{true: "round", false: "center"}[r.Settlement == 0] + r.Why
		for _, p := range r.Pairs {
			for _, d := range p.Days {
				days = append(days, min(code, p.Peer)+max(code, p.Peer)+" "+d.Day[len("2026-11-"):]+" "+route)
			}
		}
	}
	return days
}
