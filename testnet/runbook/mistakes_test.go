//go:build integration && linux

package runbook_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// mistake is made on the node bj3. In its scripts, $target is the backup folder, and "inside" runs a command with the
// service's mounts. The script in the file boot runs with those mounts before each start. Changed files in the node's
// folder are put back afterward.
type mistake struct {
	name, make, undo string
	restarts         bool
	// named matches the line of gateway status that names it. If it is empty, the mistake must be harmless.
	named string
	// local matches what the node's own machine says in addition, in its log and in gateway check.
	local string
}

const (
	noMount     = `echo "mount -t tmpfs none $target" >boot`
	oldPassword = `sed -i s/:trial@/:old@/ mysql.connection`
	isDown      = `FAIL +node +does not respond to the leader: bj3`
	isEmpty     = `FAIL +backup +the backup target is empty[^:]*: bj3`
	isUnusable  = `FAIL +backup +the backup target cannot be used: bj3.*`
	isKafka     = `FAIL +kafka +Kafka has a problem: bj3: `
	isCore      = `FAIL +core +the core system is unavailable: bj3.*`
)

func listMistakes() []mistake {
	const unmount, hosts = "inside umount $target", " /etc/hosts >hosts; inside mount --bind $PWD/hosts /etc/hosts"
	return []mistake{
		{name: "share lost", make: "inside mount -t tmpfs none $target", undo: unmount, named: isEmpty},
		{name: "start without share", make: noMount, restarts: true, named: isEmpty, local: "FAIL +backup"},
		{
			name: "read-only share", make: "inside mount -o bind,ro $target $target", undo: unmount,
			named: isUnusable + "read-only",
		},
		{
			name: "share of another region", make: "inside mount --bind $target/../310000 $target", undo: unmount,
			named: `FAIL +backup .*another region or history: bj3`,
		},
		{
			name: "share of another user", make: "inside mount -t tmpfs -o uid=995,mode=700 none $target", undo: unmount,
			named: isUnusable + "permission denied",
		},
		{name: "mistyped target", make: "sed -i s#backup/110000#backup/11000# gateway.yaml", restarts: true, named: isEmpty},
		{name: "no target", make: "sed -i '/^backup:/,+1d' gateway.yaml", restarts: true, named: `FAIL .*no backup.*bj3`},

		{
			name: "start as root", make: "chown -R 0 data/*", undo: "chown -R 990 data", restarts: true, named: isDown,
			local: `(?s)gateway: a file has another owner.*FAIL +disk +a file has another owner`,
		},
		{name: "secret of root", make: "chown 0 kek", named: `FAIL +files +cannot be read: bj3.*kek`},
		{name: "public secret", make: "chmod 644 mysql.connection", named: `FAIL +files +other users.*bj3.*mysql`},
		{name: "lost key folder", make: "mv keys keys.old", undo: "mv keys.old keys", named: `FAIL +files.*bj3.*keys`},
		{name: "another node's kek", make: "cat ../bj1/kek >kek", named: `FAIL +files +a changed file.*bj3: keys`},

		{name: "old Kafka password", make: "echo old >kafka-password", named: isKafka + "password"},
		{name: "old database password", make: oldPassword, restarts: true, named: isCore + "password"},
		{name: "future database password", make: oldPassword, named: `bj3: credentials: the changed adapter`},
		{
			name: "another region's Kafka user", restarts: true, named: isKafka + "right",
			make: "cat ../sh1/kafka-password >kafka-password; sed -i s/gongji-110000/gongji-310000/ gateway.yaml",
		},
		{name: "password from Windows", make: `printf '\xef\xbb\xbf%s\r\n' "$(cat ../bj1/kafka-password)" >kafka-password`},

		{name: "database address", make: "sed -i 's#unix(#unix(/old#' mysql.connection", restarts: true, named: isCore},
		{name: "broker's name", make: "sed /kafka/d" + hosts, undo: "inside umount /etc/hosts", named: isKafka + "broker"},
		{
			name: "member's name", make: "sed 's/.* bj2/192.0.2.1 bj2/'" + hosts, undo: "inside umount /etc/hosts",
			named: `FAIL +peers +a member cannot be reached: bj3: → bj2`,
		},

		{name: "Kafka's CA", make: "cat ca.crt >kafka-ca.pem", named: isKafka + "certificate"},
		{name: "nodes' CA", make: "cat ../sh1/ca.crt >ca.crt", named: `FAIL +(tls|peers).*bj3`},
		{name: "another node's certificate", make: "cp ../bj2/node.crt .", named: `FAIL +tls.*bj3.*does not match`},
		{name: "other CA of platforms", make: "cp ../sh1/platforms-ca.crt .", named: `FAIL .*other clients.*: bj3: api_tls`},
		{name: "lost CA of platforms", make: "rm platforms-ca.crt", named: `FAIL +files.*bj3.*platforms-ca`},

		{
			name: "read-only data folder", make: "chmod u-w data", undo: "chmod u+w data",
			named: `FAIL +disk +cannot be written: bj3`,
		},
		{
			name: "full disk of archives", restarts: true, named: `FAIL +disk +cannot be written: bj3.*no space`,
			make: `echo 'audit: {archive_dir: small}' >>gateway.yaml; mkdir small
				echo 'mount -t tmpfs -o size=4k none small; fallocate -l 4k small/.other' >boot`,
		},

		{name: "mistyped key", make: "echo 'log: {lvl: debug}' >>gateway.yaml", named: `FAIL +config.*bj3.*lvl`},
		{name: "no restart", make: "echo 'sweep: {from_hour: 7}' >>gateway.yaml", named: `not in force yet: bj3.*from_hour`},
		{
			name: "other setting", make: "echo 'sweep: {from_hour: 7}' >>gateway.yaml", restarts: true,
			named: `settings differ.*: bj3: sweep.from_hour`,
		},
		{name: "tidying up as root", make: "rm -r used-at-setup; mkdir data/gongji-tmp-1", restarts: true},
	}
}

// TestMistakesOnAFollower: after each ordinary mistake on one follower of a region with default settings,
// either gateway status names it, or that node can lead, pay across regions and be restored from the real target.
func TestMistakesOnAFollower(t *testing.T) {
	if !isolate(t) {
		return
	}
	c := newCountry(t)
	c.setUp(c.bj, c.connectMariaDB)
	c.setUp(c.sh, c.connectPostgres)
	for _, r := range c.regions() {
		c.connectPlatform(r)
		c.grant(r)
	}
	asRoot := c.runAsService(c.bj)
	c.awaitFinding("ok +leader")
	find(t, `Kafka kafka-1.example`, c.bj.nodes[0].run("gateway status --output raw"))
	c.leadFrom(0)
	for _, m := range listMistakes() {
		t.Log(m.name)
		repair := c.makeMistake(m)
		if m.named == "" {
			c.leadFrom(2)
			c.verifyRealTarget()
			c.leadFrom(0)
		}
		repair()
	}
	c.beginAgain()
	c.leadUnfit()
	asRoot()
	c.leadFrom(2)
	c.run("", "mkdir backup/new")
	c.restoreNodes(c.bj, c.newServer, "--backup-target "+c.path("backup", "new"))
	c.awaitFinding("ok +leader")
	c.byTwo(c.bj, operator, secondOperator,
		readSection(t, "operations/recovery.md", "Recover a region").command("recovery begin"))
	c.finishRecovery(c.bj)
	c.bj.nodes[0].retry(fmt.Sprintf("diff <(ls %s | tail -1) <(ls %s)", // The former target is fenced.
		c.path("backup", c.bj.code, "generations"), c.path("backup", "new", "generations")))
	c.verifyRealTarget()
	for _, r := range c.regions() {
		c.checkBalance(r)
	}
}

// runAsService restarts a region's nodes as an ordinary user. After the returned function, nodes start as root again.
func (c *country) runAsService(r *province) func() {
	bin, before := c.t.TempDir(), c.binaries
	must(c.t, os.WriteFile(filepath.Join(bin, "gateway"), []byte(`#!/bin/bash
		if [ "$1" != --config ]; then exec "$0.real" "$@"; fi
		if [ -e boot ]; then . ./boot; fi
		exec setpriv --reuid 990 --regid 990 --clear-groups --pdeathsig keep "$0.real" "$@"`), 0o700))
	for _, n := range r.nodes {
		n.stop()
	}
	c.run("", fmt.Sprintf(`cp %s %s/gateway.real; chmod a+rx %[2]s %[2]s/gateway.real .. . machines backup %s
		chown -R 990 machines/%s[123] backup/%s; chmod a+r hosts; chmod a+rx backup/310000 backup/310000/generations`,
		programs.Gateway(c.t), bin, find(c.t, `unix\((.*)/[^/]*\)`, r.core.MySQL), r.prefix, r.code))
	c.binaries = bin + ":" + before
	for _, n := range r.nodes {
		n.start()
	}
	return func() { c.binaries = before }
}

// awaitFinding repeats gateway status on another node until a line matches. A failure must decide the exit status.
func (c *country) awaitFinding(pattern string) {
	c.t.Helper()
	status := readSection(c.t, "operations/health.md", "The health check").command("gateway status")
	await(c.t, pattern, func() error {
		out, err := c.bj.nodes[0].try(status + " --lang en")
		if !regexp.MustCompile(pattern).MatchString(out) || strings.HasPrefix(pattern, "FAIL") && err == nil {
			return errors.New(out)
		}
		return nil
	})
}

// makeMistake returns when the status has named the mistake. The returned function repairs it, and waits until the
// status passes and has no warning about that node.
func (c *country) makeMistake(m mistake) func() {
	n := c.bj.nodes[2]
	change := func(script string) {
		script = fmt.Sprintf("target=%s; inside() { nsenter -t %d -m \"$@\"; }\n%s",
			c.path("backup", c.bj.code), n.process.Process.Pid, script)
		if m.restarts {
			n.stop()
			defer n.start()
		}
		n.run(script)
	}
	change("mkdir ../kept; cp -a *.yaml *.crt *.pem *.connection kek kafka-password ../kept\n" + m.make)
	c.awaitFinding(m.named)
	if m.local != "" {
		await(c.t, m.local, func() error {
			out, _ := n.try("tail gateway.log; if [ -e boot ]; then . ./boot; fi; gateway check --lang en")
			if !regexp.MustCompile(m.local).MatchString(out) {
				return errors.New(out)
			}
			return nil
		})
	}
	return func() {
		change(cmp.Or(m.undo, "true") + "; mv ../kept/* .; rmdir ../kept; rm -f boot")
		c.bj.nodes[0].retry("gateway status --lang en >status.txt || { cat status.txt; false; }\n" +
			"! grep '^warn.*bj3' status.txt")
	}
}

func (c *country) leadFrom(node int) { c.changeLeader(c.bj, c.bj.nodes[node].name) }

// verifyRealTarget waits until a restore on another machine would reach all that is applied now.
func (c *country) verifyRealTarget() {
	n := c.bj.nodes[0]
	applied := find(c.t, `"applied_index": ?(\d+)`, n.run("gateway status --output raw"))
	n.retry(`test "$(gateway backup verify --lang en | grep -oP 'reaches entry \K\d+')" -ge ` + applied)
}

// leadUnfit gives bj3 no share and an old password. Planned handovers avoid it, but an operator can choose it. It then
// writes no backup to its own disk, and hands over automatically.
func (c *country) leadUnfit() {
	repair := c.makeMistake(mistake{make: noMount + ";" + oldPassword, restarts: true, named: isCore})
	for _, next := range []string{"bj2", "bj1"} {
		c.mustAs(c.bj, operator, "gateway leadership hand-over --reason test")
		c.awaitFinding("ok +leader +leader: " + next)
	}
	c.mustAs(c.bj, operator, "gateway leadership hand-over --reason test --to bj3")
	n := c.bj.nodes[2]
	n.retry("grep 'calls keep failing' gateway.log")
	c.awaitFinding(`(?s)ok +leader +leader: bj[12].*ok +link`)
	n.run(fmt.Sprintf(`test -z "$(ls -A /proc/%d/root%s)"`, n.process.Process.Pid, c.path("backup", c.bj.code)))
	repair()
	c.awaitLinks()
	c.payBothWays()
	c.verifyRealTarget()
}

// beginAgain loses the backup, and runs the command that the status suggests. The keys must follow immediately.
func (c *country) beginAgain() {
	target, n := c.path("backup", c.bj.code), c.bj.nodes[0]
	c.run("", fmt.Sprintf("mv %s backup/lost; install -d -o 990 %[1]s", target))
	c.awaitFinding(`FAIL +backup +the backup target is empty[^:]*: bj1, bj2, bj3`)
	out, _ := n.try("gateway status --lang en")
	n.run("setpriv --reuid 990 --regid 990 --clear-groups gateway.real " +
		find(c.t, `gateway (backup .*)TARGET`, out) + target)
	n.retry("ls " + target + "/kits/* " + target + "/encrypted/snapshots/*.json")
}
