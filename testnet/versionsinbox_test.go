//go:build integration && unix

package main_test

// This file runs docs/operations/earlier-releases.md for Beijing and Shanghai, while Fuzhou runs release 0.2.0.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/testnet/broker"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// changeover runs the page's commands in a folder that looks like the federation authority's.
type changeover struct {
	*mixedFederation

	folder  string
	regions []topology.SessionRegion // those that change over
	blocks  []string                 // the page's commands that have not run yet
}

// changeOver: two upgraded regions change to inboxes under load, and no payment is declined. Each payment
// also needs the third region, which runs the release and keeps its pair topics. The two regions then change their
// leaders, and finally go back to pair topics.
func (f *mixedFederation) changeOver() {
	c := f.prepareChangeover()
	began := time.Now()
	c.runInRegions(strings.TrimSpace(newestEffects))
	c.runInRegions("gongji.in.")
	c.runInOffice("version 2 is published")
	c.awaitRoute("inbox")
	c.runInRegions("inbox")
	c.awaitInboxesOnly()

	c.runInOffice("version 3 is published")
	c.awaitDirectory(3)
	c.deleteObsolete()
	f.awaitPayments()
	if last := time.Unix(0, f.lastDeclined.Load()); last.After(began) {
		f.failWithLogs(fmt.Sprintf("a payment was declined %s after the changeover began", last.Sub(began)))
	}

	c.restartLeaders()
	c.awaitRoute("inbox")
	f.awaitPayments()
	if n, err := broker.CountRecords(f.t.Context(), f.session.Kafka[0], c.pairTopics(c.regions[1])); err == nil && n > 0 {
		f.t.Errorf("the new leaders wrote %d records to the deleted pair topics", n)
	}

	c.runInRegions("topics")
	c.runInOffice("version 4 is published")
	c.awaitDirectory(4)
	c.awaitRoute("pair_topics")
	f.awaitPayments()
	if len(c.blocks) > 0 {
		f.t.Errorf("these commands of the page were not run: %q", c.blocks)
	}
}

// prepareChangeover makes the authority's folder. The testnet has one root key, so both signers on the page
// get that key.
func (f *mixedFederation) prepareChangeover() *changeover {
	c := &changeover{mixedFederation: f, folder: f.t.TempDir(), regions: f.session.Regions[:2]}
	page, err := os.ReadFile(filepath.Join("..", "docs", "operations", "earlier-releases.md"))
	f.must(err)
	_, steps, _ := strings.Cut(string(page), "\n### Change over to inboxes\n")
	steps, _, _ = strings.Cut(steps, "\n## ")
	for _, m := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(steps, -1) {
		c.blocks = append(c.blocks, m[1])
	}
	layout := topology.Layout{Dir: f.dir}
	node, err := config.Load(layout.Config(c.regions[0].Nodes[0].ID))
	f.must(err)
	root := node.Directory.Roots[0]
	c.run(fmt.Sprintf(`ln -s %q gateway
		mkdir office
		cp %q office/directory.json
		echo '{threshold: 1, roots: [{id: %q, public: %q}]}' > office/roots.yaml
		for who in wang li; do cp -rp %[5]q/keys $who; cp -p %[5]q/kek $who.kek; done`,
		programs.Gateway(f.t), layout.Directory(), root.ID, root.Public, layout.Office()), "")
	return c
}

func (c *changeover) nextBlock() string {
	if len(c.blocks) == 0 {
		c.t.Fatal("the page has too few blocks of commands")
	}
	block := c.blocks[0]
	c.blocks = c.blocks[1:]
	return block
}

// run runs a script that must succeed and print the text, and returns its output.
func (c *changeover) run(script, text string) string {
	definitions := "kafka='--brokers " + c.session.Kafka[0] + "' make='--make --replicas 1'\n"
	bash := exec.CommandContext(c.t.Context(), "bash", "-euo", "pipefail", "-c", definitions+script)
	bash.Dir = c.folder
	bash.Env = append(os.Environ(), "PATH="+c.folder+":"+os.Getenv("PATH"))
	out, err := bash.CombinedOutput()
	if err != nil || !strings.Contains(string(out), text) {
		c.t.Fatalf("%s\nmust succeed and print %q: %v\n%s", script, text, err, out)
	}
	return string(out)
}

func (c *changeover) runInOffice(text string) { c.run(c.nextBlock(), text) }

// runInRegions runs the next block of the page in both regions, and returns the second region's output.
func (c *changeover) runInRegions(text string) string {
	block, out := c.nextBlock(), ""
	for _, r := range c.regions {
		n := findLeader(c.t, c.session, r.Code)
		places := strings.NewReplacer("gateway.yaml", topology.Layout{Dir: c.dir}.Config(n.ID), "URL", n.Admin)
		out = c.run("export GONGJI_ADMIN="+n.Admin+"\n"+places.Replace(block), text)
	}
	return out
}

// deleteObsolete deletes the pair's topics, as the Kafka administrator would. The printed calls must name both of them,
// and no topic of the third region.
func (c *changeover) deleteObsolete() {
	calls, topics := c.runInRegions("--delete"), c.pairTopics(c.regions[1])
	if !strings.Contains(calls, topics[0]) || !strings.Contains(calls, topics[1]) ||
		strings.Contains(calls, "."+c.session.Regions[2].Code) {
		c.t.Fatalf("the calls must delete only %q:\n%s", topics, calls)
	}
	c.must(broker.DeleteTopics(c.t.Context(), c.session.Kafka[0], topics))
}

// awaitDirectory waits until all nodes use a version of the directory, including those of the release.
func (c *changeover) awaitDirectory(version int) {
	for _, r := range c.session.Regions {
		for _, n := range r.Nodes {
			c.awaitPage(n.Admin+"/metrics", fmt.Sprintf("\ngongji_directory_version %d\n", version))
		}
	}
}

// awaitRoute waits until both regions report a route to each other, and pair topics to the third region.
func (c *changeover) awaitRoute(route string) {
	for i, r := range c.regions {
		want := map[string]string{c.regions[1-i].Code: route, c.session.Regions[2].Code: "pair_topics"}
		c.await(r.Code+" uses the route "+route, func() bool {
			body, err := poll.Get(c.t.Context(), http.DefaultClient, findLeader(c.t, c.session, r.Code).Admin+"/admin/v1/links")
			if err != nil {
				return false
			}
			var all admin.Links
			err = errors.Join(json.NewDecoder(body).Decode(&all), body.Close())
			return err == nil && len(all.Links) == len(want) &&
				!slices.ContainsFunc(all.Links, func(l admin.Link) bool { return l.Route != want[l.Region] })
		})
	}
}

// pairTopics returns the two topics between Beijing and a peer.
func (c *changeover) pairTopics(peer topology.SessionRegion) []string {
	a, b := federation.Region(c.regions[0].Code), federation.Region(peer.Code)
	return []string{federation.Lane{From: a, To: b}.Topic(), federation.Lane{From: b, To: a}.Topic()}
}

// awaitInboxesOnly waits for a series of payments during which both inboxes grow and the pair's old topics do not. The
// pair topics with the third region must still grow.
func (c *changeover) awaitInboxesOnly() {
	count := func() [4]int64 {
		var counts [4]int64
		inboxes := topology.Topics()
		for i, topics := range [][]string{
			c.pairTopics(c.regions[1]), inboxes[:1], inboxes[1:2], c.pairTopics(c.session.Regions[2]),
		} {
			var err error
			counts[i], err = broker.CountRecords(c.t.Context(), c.session.Kafka[0], topics)
			c.must(err)
		}
		return counts
	}
	c.await("only the inboxes carry the pair's traffic", func() bool {
		before := count()
		c.awaitPayments()
		after := count()
		return after[0] == before[0] && after[1] > before[1] && after[2] > before[2] && after[3] > before[3]
	})
}

// restartLeaders stops the leader of both regions, and waits until it has started again.
func (c *changeover) restartLeaders() {
	var leaders []*topology.SessionNode
	for _, r := range c.regions {
		n := &r.Nodes[slices.Index(r.Nodes, findLeader(c.t, c.session, r.Code))]
		c.must(syscall.Kill(n.PID, syscall.SIGTERM))
		leaders = append(leaders, n)
	}
	for _, n := range leaders {
		c.awaitRestart(n)
	}
}
