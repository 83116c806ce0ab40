//go:build integration && linux

package runbook_test

// This file follows docs/capacity.md, and sets regions up inside running hosts.

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// hostRoot is removed from the page's paths, because the machines of a test share one file system.
const hostRoot = "/var/lib/gongji/"

// TestHostedRegions sets two regions up on the shared ports of running hosts. They pay each other after a change
// of leader, a node is replaced, and a region is restored at its old address. No host restarts.
func TestHostedRegions(t *testing.T) {
	if !isolate(t) {
		return
	}
	c := newTrialCountry(t)
	hosts := []*machine{c.startHost("gw1"), c.startHost("gw2"), c.startHost("gw3"), c.startHost("gw4")}
	c.bj.nodes, c.sh.nodes = hosts[:3], hosts[:1]
	for _, r := range c.regions() {
		c.setUpHosted(r)
	}
	if readFile(t, hosts[0].path("regions/110000/ca.crt")) == readFile(t, hosts[0].path("regions/310000/ca.crt")) {
		t.Error("the regions share a CA")
	}
	c.changeHostedLeader(c.bj)
	for _, r := range c.regions() {
		c.awaitHostedStatus(r, "ok +link +reachable")
	}
	c.payBothWays()
	c.replaceHostedNode(c.bj, hosts[3])
	c.restoreHosted(c.sh, hosts[:2])
}

func (c *country) startHost(name string) *machine {
	m := c.newServer(name)
	c.run("", fmt.Sprintf(`line=$(sed -n 's/%s.example/110000.& 310000.&/p' hosts); echo "$line" >> hosts`, name))
	line := fill(c.t, readSection(c.t, "capacity.md", "Set up a host").blocks(1)[0], hostRoot, "")
	m.process = m.command(c.t.Context(), "bash", "-c", "mkdir regions; exec >gateway.log 2>&1 "+line)
	must(c.t, m.process.Start())
	return m
}

// hostedLine returns a line of the page for a region.
func (c *country) hostedLine(r *province, words string) string {
	line := readSection(c.t, "capacity.md", "Add a region").command(words)
	return strings.NewReplacer(hostRoot, "", "350100", r.code).Replace(line)
}

// awaitHosted waits until a region's entry in /regions matches a pattern.
func (c *country) awaitHosted(r *province, m *machine, pattern string) {
	c.t.Helper()
	m.retry(fmt.Sprintf(`%s -s --noproxy '*' | tr -d '\n' | tee /dev/stderr | grep -E '"%s"[^}]*%s'`,
		c.hostedLine(r, "curl"), r.code, pattern))
}

func (c *country) awaitHostedStatus(r *province, pattern string) string {
	c.t.Helper()
	return r.nodes[0].retry(fmt.Sprintf("%s --lang en | tee status.txt; grep -qE %q status.txt",
		c.hostedLine(r, "gateway status"), pattern))
}

// describeHosted writes region.yaml and its files on the first host.
func (c *country) describeHosted(r *province) {
	first := r.nodes[0]
	r.prefix = r.code + ".gw" // The staff's profiles then name CODE.gw1.example.
	c.enroll(r)
	must(c.t, os.MkdirAll(c.path("backup", r.code), 0o700))
	must(c.t, os.MkdirAll(c.path("safe"), 0o700))
	text := fill(c.t, r.localize(c.describeRegion())+"safe_passphrase_file: safe.phrase\n",
		"/media/usb", c.path("safe"), "/backup", c.path("backup"))
	first.write("safe.phrase", safePassphrase)
	text = regexp.MustCompile(`(?m)^(nodes|sites|core_owner|rules|institutions):.*\n`).ReplaceAllString(text, "")
	nodes := strings.Split(strings.TrimSuffix(c.hostedLine(r, "nodes:"), "]"), ",")[:len(r.nodes)]
	first.write("region.yaml", text+"rules: sample\npeople: people.csv\n"+strings.Join(nodes, ",")+"]\n")
	first.write("core.yaml", "adapter: {kind: embedded}\n"+c.hostedLine(r, "tuning:"))
	first.write("people.csv", fmt.Sprintf("姓名,证件类型,证件号码,险种,参保状态,个人账户余额,年初余额\n"+
		"%s,居民身份证,%s,310,1,5000.00,5000.00\n%s,居民身份证,%s,390,1,,\n",
		r.payer.name, r.payer.number, r.child.name, r.child.number))
}

// createUnreachable first creates the region with the page's five standalone nodes, which a host must reject.
func (c *country) createUnreachable(r *province) {
	first := r.nodes[0]
	text, _, _ := strings.Cut(readFile(c.t, first.path("region.yaml")), "nodes:")
	first.write("sites.yaml", text+readSection(c.t, "capacity.md", "Five nodes in three sites (两地三中心)").blocks(2)[0])
	find(c.t, "/bj5.example/", first.run(fill(c.t, c.hostedLine(r, "region create"), "region.yaml", "sites.yaml")))
	c.awaitHosted(r, first, "failed[^}]*ID="+r.code+".HOST")
}

// abandonSetup loses the first node's folder after the admission, and returns the fingerprint of the next invitation.
func (c *country) abandonSetup(r *province) string {
	first := r.nodes[0]
	c.admit(r, "abandoned/", first.run("gateway region create region.yaml --dir abandoned"))
	first.run("mv " + c.path("safe", r.code) + " abandoned/safe")
	out := c.office.run(r.localize(readSection(c.t, setupPage, "Start again").blocks(1)[0]), c.agree())
	first.receive(c.office, r.code+".invite")
	return find(c.t, fingerprintOf, out)
}

// joinHosted uses the printed tokens on the hosts, and returns the fingerprints of their nodes.
func (c *country) joinHosted(r *province, printed string, hosts ...*machine) []string {
	var fingerprints []string
	for _, m := range hosts {
		token := find(c.t, `region join (\S+/`+m.name+`/\S+)`, printed)
		out := m.run(fill(c.t, c.hostedLine(r, "region join"), "TOKEN", token))
		fingerprints = append(fingerprints, find(c.t, fingerprintOf, out))
	}
	return fingerprints
}

func (c *country) setUpHosted(r *province) {
	first, folder := r.nodes[0], "regions/"+r.code+"/"
	invitation := c.invite(r)
	c.describeHosted(r)
	if r == c.bj {
		c.createUnreachable(r)
	} else {
		invitation = c.abandonSetup(r)
	}
	first.run("cp region.yaml right.yaml; sed -i s/gw3.example/gw4.example/ region.yaml")
	printed := first.run(c.hostedLine(r, "region create"))
	answers := slices.Concat([]string{invitation, find(c.t, first.name+fingerprintOf, printed)},
		c.joinHosted(r, printed, r.nodes[1:]...), []string{c.agree()})
	if r == c.bj {
		c.awaitHosted(r, first, "cannot reach node gw3 at 110000.gw4.example:18002")
		first.run("mv right.yaml region.yaml; " + c.hostedLine(r, "region create"))
	}
	const waiting = "starting[^}]*waiting[^}]*0 of 2 approvals"
	c.awaitHosted(r, r.nodes[len(r.nodes)-1], waiting)
	first.run("touch " + folder + "stop")
	c.awaitHosted(r, first, "stopped")
	first.run("rm " + folder + "stop")
	c.awaitHosted(r, first, waiting)
	out, _ := first.try(c.hostedLine(r, "gateway status"))
	find(c.t, "0 of 2 approvals", out)
	for _, who := range []string{"chen", "lin"} {
		r.staff[who].run(c.example("region approve"), answers...)
	}
	c.admit(r, folder, printed)
	find(c.t, "The region is ready", first.run(c.hostedLine(r, "region install")))
	c.handOutCertificates(r, folder)
	c.awaitHostedStatus(r, "ok +backup")
	named := province{hospital: r.hospital}
	for _, m := range r.nodes {
		named.nodes = append(named.nodes, &machine{name: r.code + "." + m.name})
	}
	c.connectPlatform(&named)
	r.platform, r.app = named.platform, named.app
	c.grant(r)
}

// changeHostedLeader avoids the first host. That one leads the other region, and would give the leadership away again.
func (c *country) changeHostedLeader(r *province) {
	c.mustAs(r, operator, "gateway whoami")
	var to string
	await(c.t, "the hand-over", func() error {
		leader := find(c.t, `ok +leader +leader: (\w+)`, c.awaitHostedStatus(r, "ok +leader"))
		if leader == to {
			return nil
		}
		to = map[string]string{"gw1": "gw2", "gw2": "gw3", "gw3": "gw2"}[leader]
		_, err := r.staff[operator].try(fmt.Sprintf("gateway leadership hand-over --reason test --to %s --ca ca.crt "+
			"--admin https://%s.%s.example:18001 --session .config/gongji/%s.session", to, r.code, leader, operator))
		return fmt.Errorf("%s leads: %w", leader, err)
	})
}

func (c *country) replaceHostedNode(r *province, m *machine) {
	invite := readSection(c.t, "operations/nodes.md", "Add a node").command("members invite")
	printed := c.mustAs(r, "chen", fill(c.t, invite, "bj4.", r.code+".gw4.", "bj4", "gw4"))
	replace := readSection(c.t, "operations/nodes.md", "Replace a node").command("members replace")
	c.byTwo(r, "chen", "lin", fill(c.t, replace, "bj", "gw", "FINGERPRINT", c.joinHosted(r, printed, m)[0]))
	c.awaitHosted(r, m, "running")
	file := " regions/" + r.code + "/gateway.yaml"
	m.run("grep 'resident_mib: 256'" + file)
	r.nodes[0].retry("grep gw4" + file + " && ! grep gw3" + file)
}

// restoreHosted replaces a region's only node. TestThreeYears covers the rest of the recovery.
func (c *country) restoreHosted(r *province, hosts []*machine) {
	first, folder := hosts[0], "regions/"+r.code
	first.run("touch " + folder + "/stop")
	c.awaitHosted(r, first, "stopped")
	first.run("mv " + folder + " lost")
	blocks := c.listRestoreSteps()
	printed := first.run(r.localize(fill(c.t, strings.TrimSpace(blocks[0]),
		"bj7.example,bj8.example,bj9.example", "gw1=bj1.example,gw2=bj2.example",
		"/backup", "../../backup")) + " --dir " + folder)
	answers := slices.Concat([]string{find(c.t, first.name+fingerprintOf, printed)},
		c.joinHosted(r, printed, hosts[1:]...), []string{c.agree()})
	for _, who := range []string{"chen", "lin"} {
		r.staff[who].run(r.localize(fill(c.t, blocks[2], "bj7", "bj1")), answers...)
	}
	for _, m := range hosts {
		c.awaitHosted(r, m, "running")
	}
	await(c.t, "the comparison", func() error {
		_, err := c.as(r, operator, readSection(c.t, "operations/recovery.md", "Recover a region").command("recovery show"))
		return err
	})
}
