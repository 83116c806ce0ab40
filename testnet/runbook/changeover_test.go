//go:build integration && linux && oldreleases

package runbook_test

// This file changes a federation of release 0.3.0 over to a clearing center.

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

// changeover is a testnet's folder from the release, in which each region has one node.
type changeover struct {
	*calendar

	release  string
	upgraded map[string]bool
	running  map[string]*exec.Cmd
}

// TestChangeoverFromTheRelease: three regions of release 0.3.0 clear two months. Beijing and
// Shanghai upgrade and change over in the first month, and Fuzhou upgrades in the second. Each day is cleared once, and
// goes to the center exactly if both its regions could use it when they signed.
func TestChangeoverFromTheRelease(t *testing.T) {
	const bj, sh, fz = "110000", "310000", "350100"
	c := startChangeover(t)
	c.grantAll()
	c.payAndClose(0, 10)

	c.upgrade(bj, sh)
	script := c.page(clearingPage, "Change over to a center").blocks(1)[0]
	account, center, _ := strings.Cut(script, "directory.json")
	for _, code := range []string{sh, fz} {
		center += fill(t, account, bj, code) + "directory.json\n"
	}
	c.publishInFolder(account + "directory.json" + center)
	c.runClearing(bj, sh)
	c.payAndClose(0, 11)
	c.moveTo(1, 3)
	first := []string{
		bj + sh + " 10 round", bj + fz + " 10 round", sh + fz + " 10 round",
		bj + sh + " 11 center", bj + fz + " 11 round", sh + fz + " 11 round",
	}
	c.wantDays(0, first...)

	c.payAndClose(1, 3)
	c.upgrade(fz)
	c.runClearing(fz)
	c.payAndClose(1, 4)
	c.moveTo(2, 3)
	c.wantDays(1,
		bj+sh+" 03 center", bj+fz+" 03 round", sh+fz+" 03 round",
		bj+sh+" 04 center", bj+fz+" 04 center", sh+fz+" 04 center")
	c.wantDays(0, first...)
	c.run("", "testnet check --data net")
}

func startChangeover(t *testing.T) *changeover {
	t.Helper()
	c := &changeover{calendar: newCalendar(t), upgraded: map[string]bool{}, running: map[string]*exec.Cmd{}}
	c.release = programs.Release(t, "3f32f0cd")
	c.startTrialBroker()
	c.run("", fmt.Sprintf("%s init --data net --kafka 127.0.0.1:19092 --base-port %d --load-accounts 3",
		c.release, c.base))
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

func (c *changeover) stop(codes ...string) {
	for _, code := range codes {
		if process := c.running[code]; process != nil {
			_, _ = process.Process.Kill(), process.Wait()
		}
	}
}

// start gives the release its time as a disturbance, because only later versions read the folder's clock.
func (c *changeover) start(codes ...string) {
	for _, code := range codes {
		program, clock := c.release, runner.Disturbance{ClockAhead: c.ahead}
		if c.upgraded[code] {
			program, clock = programs.Testnet(c.t), runner.Disturbance{}
		}
		c.running[code] = c.startProgram(program, node{folder: filepath.Join(netFolder, "nodes", code+"-1")}, clock)
	}
	for _, r := range c.session.Regions {
		c.retry("", "curl -sS --fail-with-body "+r.Nodes[0].Admin+"/readyz")
	}
}

func (c *changeover) upgrade(codes ...string) {
	c.stop(codes...)
	for _, code := range codes {
		c.upgraded[code] = true
	}
	c.start(codes...)
	for _, code := range codes {
		r, _ := c.session.Region(code)
		c.awaitEffects(&region{nodes: []node{{admin: r.Nodes[0].Admin}}}, "==")
	}
}

func (c *changeover) moveTo(month, day int) {
	var codes []string
	for _, r := range topology.Regions() {
		codes = append(codes, r.Code)
	}
	c.stop(codes...)
	c.setClock(month, day)
	c.start(codes...)
}

// payAndClose pays between all regions on the present day, and closes that day on the next.
func (c *changeover) payAndClose(month, day int) {
	c.payAll()
	c.moveTo(month, day+1)
	for _, r := range c.session.Regions {
		c.retry("", c.in(r.Code,
			"gateway reconcile close --day "+c.first.AddDate(0, month, day-1).Format(time.DateOnly)))
	}
}

func (c *changeover) runClearing(codes ...string) {
	for _, code := range codes {
		c.retry("", c.in(code, "gateway clearing run"))
	}
}

// wantDays runs the clearing until both regions of each pair list exactly these days of a month as payable. A day is
// written as the pair, the day of the month and the route.
func (c *changeover) wantDays(month int, days ...string) {
	c.t.Helper()
	want := map[string]int{}
	for _, day := range days {
		want[day] = 2
	}
	await(c.t, "the days of the month", func() error {
		found := map[string]int{}
		for _, r := range c.session.Regions {
			c.runClearing(r.Code)
			for _, day := range c.listDays(r.Code, month) {
				found[day]++
			}
		}
		if !maps.Equal(found, want) {
			return fmt.Errorf("the statements have %v, want %v", found, want)
		}
		return nil
	})
}

func (c *changeover) listDays(code string, month int) []string {
	var days []string
	s := c.readStatement(code, month)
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
