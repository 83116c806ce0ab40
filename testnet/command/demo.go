package command

// This file serves the demo page, and prints the block of addresses that ends a start.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/check"
	"gongji/testnet/demo"
	"gongji/testnet/narrate"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/story"
	"gongji/testnet/topology"
)

// serveDemo serves the demo page until ctx ends. It calls started when session.json has the page's address.
func serveDemo(ctx context.Context, federation *runner.Federation, dir string, started func() error) error {
	layout := topology.Layout{Dir: dir}
	session, noSession := topology.ReadSession(dir)
	plan, _, noPlan := topology.ReadPlan(dir)
	directory, noDirectory := os.ReadFile(layout.Directory()) // its keys differ in each new data folder
	if err := errors.Join(noSession, noPlan, noDirectory); err != nil {
		return err
	}
	journal, err := check.OpenJournalWithClock(layout.Journal(), federation.Now)
	if err != nil {
		return err
	}
	defer journal.Close()
	digest := sha256.Sum256(directory)
	o := demo.Options{Session: session, Federation: hex.EncodeToString(digest[:8]), Nodes: federation, Journal: journal}
	o.Now = federation.Now
	o.Advance = func(ctx context.Context, r demo.AdvanceRequest) demo.AdvanceResult {
		return handleAdvance(ctx, federation, dir, r)
	}
	if plan.Sandbox {
		o.Sandbox = federation.SandboxNetwork().Handler()
	} else {
		o.Check = func(ctx context.Context) (*check.Report, error) { return checkSession(ctx, dir, session) }
	}
	server, err := demo.New(ctx, o)
	if err != nil {
		return err
	}
	l, err := demo.Listen(ctx, plan.DemoAddress())
	if err != nil {
		return err
	}
	if err = federation.PublishDemo("http://" + l.Addr().String()); err == nil {
		err = started()
	}
	if err != nil {
		return errors.Join(err, l.Close())
	}
	return server.Run(ctx, l)
}

// awaitStoppedNodes waits for the nodes that the demo page has stopped, because a check reads every node.
func awaitStoppedNodes(ctx context.Context, s outputStreams, session topology.Session) {
	ctx, cancel := context.WithTimeout(ctx, 2*demo.StopTime)
	defer cancel()
	stopped := func(n demo.NodeState) bool { return n.StartsIn > 0 }
	if session.Demo == "" || !slices.ContainsFunc(readNodeStates(ctx, session), stopped) {
		return
	}
	_ = narrate.Line(s.err, // only a note
		"The demo page has stopped some nodes. Waiting for them to restart within a minute.")
	absent := func(n demo.NodeState) bool { return stopped(n) || n.Role == "" }
	for slices.ContainsFunc(readNodeStates(ctx, session), absent) {
		if !poll.Pause(ctx, time.Second) {
			return
		}
	}
}

// readNodeStates returns nil if the demo page does not respond.
func readNodeStates(ctx context.Context, session topology.Session) []demo.NodeState {
	body, err := poll.Get(ctx, http.DefaultClient, session.Demo+"/demo/nodes")
	if err != nil {
		return nil
	}
	var states demo.NodeStates
	if errors.Join(json.NewDecoder(body).Decode(&states), body.Close()) != nil {
		return nil
	}
	return states.Nodes
}

// printClosingBlock prints the commands and addresses that the user can try next.
func (u *upCommand) printClosingBlock(w io.Writer, session topology.Session, told *story.Outcome) error {
	const visit = 1 // Shanghai, where the demo scenario's first bill arises
	t, api := narrate.Of(w), session.Regions[visit].Nodes[0].API
	lines := []string{"", t.Text("Try in another terminal:"), "  curl -s " + api + "/v1/rules"}
	if told != nil && len(told.Payments) > 0 {
		lines = append(lines, fmt.Sprintf(`  curl -s %s/v1/payments/search -d '{"visit_id":%q}'`, api,
			told.Payments[0].VisitID))
	}
	data := ""
	if u.Data != "" {
		data = " --data '" + strings.ReplaceAll(u.Data, "'", `'\''`) + "'"
	}
	data += t.Choose("", " --lang zh", "")
	lines = append(lines, "  go run ./testnet check"+data)
	if u.Sandbox {
		lines = append(lines, "  curl -s "+session.Demo+"/sandbox/bills", "  curl -s "+session.Demo+"/sandbox/report")
	} else {
		lines = append(lines, "  go run ./testnet load"+data+" --rate 20 --duration 3s")
	}
	lines = append(lines, "", t.Text("Open in a browser. No login is needed:"))
	addAddress := func(label, address string) {
		const width = 20
		label = t.Text(label)
		lines = append(lines, "  "+label+strings.Repeat(" ", max(1, width-usage.CountColumns(label)))+address)
	}
	addAddress("Demo (start here)", session.Demo+t.Choose("/", "/?lang=zh", "/"))
	for i, r := range topology.Regions() {
		addAddress(r.Name+" console", session.Regions[i].Nodes[0].Admin+"/console/")
	}
	addAddress("API manual", api+"/docs")
	lines = append(lines, "", t.Text("Press Ctrl-C to stop the federation."), "")
	_, err := io.WriteString(w, strings.Join(lines, "\n"))
	return err
}
