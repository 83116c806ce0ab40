package operate

// This file has the command gateway watch.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/usage"
)

const (
	watchSilence     = 15 * time.Second // a node that sends nothing for so long is called again
	watchPause       = time.Second
	watchRows        = 5 // of troubles, and of neighbours, on a terminal
	watchAlarms      = 2 // on a terminal
	watchNameColumns = 10
	clearScreen      = "\x1b[H\x1b[2J"
)

// Watch is the command gateway watch.
type Watch struct {
	cli.RemoteFlags

	Output string `short:"o" default:"table" enum:"table,json" help:"table, or json for one line per overview."`
	Once   bool   `help:"Print one overview. Exits with 1 unless payments work here and with all open pairs."`

	shown string // the last text, without its time
}

// Run follows the node until ctx ends, also over its restart.
func (c *Watch) Run(ctx context.Context, p *cli.Program) error {
	o, err := cli.GetAnswer[admin.Overview](ctx, p, c.Remote, "/admin/v1/overview")
	if err == nil {
		err = c.printOverview(p, &o)
	}
	if err != nil {
		return err
	}
	if c.Once {
		return checkPayable(&o)
	}
	for ctx.Err() == nil {
		if err = c.followEvents(ctx, p); errors.Is(err, cli.ErrRefused) {
			return err
		}
		if c.shown != "" && ctx.Err() == nil {
			c.shown = ""
			p.Warn("FAIL  连接中断，以上内容已过时；正在重连 / connection lost: the overview is outdated, reconnecting\n")
		}
		leader.Pause(ctx, watchPause)
	}
	return nil
}

func checkPayable(o *admin.Overview) error {
	worst := o.Pay
	for _, n := range o.Neighbours {
		if worst.Level == admin.LevelGood && n.Pay.Level == admin.LevelDown {
			worst = n.Pay
		}
	}
	if worst.Level != admin.LevelGood {
		return cli.RefuseWith("payments are impaired: follow the advice above", "支付受到影响：请按上述建议处理")
	}
	return nil
}

// followEvents prints the events of one connection. After ErrRefused another one is of no use.
func (c *Watch) followEvents(ctx context.Context, p *cli.Program) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(watchSilence, cancel)
	defer silence.Stop()
	response, err := c.Remote.StartCall(ctx, cli.Call{Method: http.MethodGet, Path: "/admin/v1/overview/events"})
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if code := response.StatusCode; code != http.StatusOK && code < http.StatusInternalServerError {
		data, failed := cli.ReadBody(response, cli.AnswerMax)
		return errors.Join(failed, p.PrintRefusal(response.Status, data))
	}
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(nil, cli.AnswerMax)
	for before := ""; lines.Scan(); before = lines.Text() {
		silence.Reset(watchSilence)
		if before != "event: overview" {
			continue
		}
		var o admin.Overview
		if err = json.Unmarshal([]byte(strings.TrimPrefix(lines.Text(), "data: ")), &o); err != nil {
			return err
		}
		if err = c.printOverview(p, &o); err != nil {
			return cli.RefusedErrorf("failed to print the overview: %w", err)
		}
	}
	return lines.Err()
}

// printOverview draws a terminal anew; a file or pipe gets only what differs from the last.
func (c *Watch) printOverview(p *cli.Program, o *admin.Overview) error {
	screen, before := !c.Once && usage.IsTerminal(p.Stdout), c.shown
	c.shown = formatOverview(p.Out, o, screen) + formatAlarms(p.Out, o, screen, c.Remote.NodeFlag())
	head := cli.DropControls(fmt.Sprintf("%s %s, %s, %s", o.Region, o.Name, o.Node, o.At.Format(time.RFC3339)))
	switch {
	case c.Output == "json":
		return json.NewEncoder(p.Stdout).Encode(o)
	case screen:
		head = clearScreen + head
	case c.shown == before:
		return nil
	}
	return p.Print("%s\n%s\n", head, c.shown)
}

// LevelMarks are the short labels of the health levels.
var LevelMarks = map[admin.Level]string{
	admin.LevelGood: "ok", admin.LevelWarn: "warn", admin.LevelDown: "FAIL", admin.LevelOff: "-", admin.LevelUnknown: "?",
}

// formatOverview shortens the lists for a screen; the worst stands first in them.
func formatOverview(v cli.Voice, o *admin.Overview, screen bool) string {
	var b strings.Builder
	line := func(format string, args ...any) { b.WriteString(cli.DropControls(fmt.Sprintf(format, args...)) + "\n") }
	row := func(name string, j admin.Judgement, more string) {
		if !j.Since.IsZero() {
			more += v.Text(", since ") + j.Since.Format(time.RFC3339)
		}
		wide := usage.CountColumns(name) - utf8.RuneCountInString(name)
		line("%-4s  %-*s  %s%s", LevelMarks[j.Level], max(watchNameColumns-wide, 0), name, v.SayBoth(j.Why), more)
	}
	row(v.Text("here"), o.Pay, v.Sprintf(", %d open, %d overdue", o.Open, o.Overdue))
	peers, summary := choosePeers(v, o.Neighbours)
	for i, n := range peers {
		if screen && i == watchRows {
			line("      +%d: --once", len(peers)-i)
			break
		}
		row(n.Region, n.Pay, v.Sprintf(", %d waiting", n.Waiting))
	}
	b.WriteString(summary)
	row("kafka", o.Kafka, "")
	row("core", o.Core, "")
	if o.Alarms > 0 {
		row(v.Text("money"), admin.Judgement{Level: admin.LevelWarn, Why: admin.Words{ZH: "有资金告警", EN: "Money alarms"}},
			v.Sprintf(", %d open", o.Alarms))
	}
	for _, n := range o.Nodes {
		row(n.ID, n.State, "")
	}
	line("")
	for i, t := range o.Troubles {
		if screen && i == watchRows {
			line("      +%d: --once", len(o.Troubles)-i)
			break
		}
		line("%-4s  %d. %s  %s", LevelMarks[t.Level], i+1, v.SayBoth(t.Title), v.SayJoined(t.Seen))
		if i == 0 || !screen {
			writeAdvice(v, line, &t)
		}
	}
	return b.String()
}

// writeAdvice writes what to do about a problem, and whom to call.
func writeAdvice(v cli.Voice, line func(format string, args ...any), t *admin.Trouble) {
	advice := v.SayLines(t.Do.EN, t.Do.ZH)
	advice[len(advice)-1] += "  " + t.Command
	for _, text := range advice {
		line("      → %s", text)
	}
	for _, c := range t.ListContacts() {
		line("      ☎ %s %s: %s", c.Region, c.Name, c.Text)
	}
}

// choosePeers returns the peers that get a line. With many peers, it returns the first with problems and a summary.
func choosePeers(v cli.Voice, all []admin.Neighbour) ([]admin.Neighbour, string) {
	if len(all) <= admin.FewPeersMax {
		return all, ""
	}
	count := make(map[admin.Level]int)
	for i := range all {
		count[all[i].Pay.Level]++
	}
	good, off := count[admin.LevelGood], count[admin.LevelOff]
	problems := len(all) - good - off
	return all[:min(problems, peersShown)], v.Sprintf("      peers       %d 个正常，%d 个需留意，%d 个未开通 / "+
		"%[1]d healthy, %[2]d need attention, %[3]d not enabled: gateway links list\n", good, problems, off)
}

func formatAlarms(v cli.Voice, o *admin.Overview, screen bool, node string) string {
	shown := o.OldestAlarms
	if screen {
		shown = shown[:min(len(shown), watchAlarms)]
	}
	var rows [][]string
	for i := range shown {
		a := &shown[i]
		rows = append(rows, []string{LevelMarks[admin.LevelWarn], a.State + " " + a.ID + " " + a.Amount})
		rows = append(rows, explainStep(v, &a.Next, node)...)
	}
	if more := o.Alarms - len(shown); more > 0 {
		rows = append(rows, []string{"", fmt.Sprintf("+%d: gateway alarms list", more)})
	}
	return cli.FormatTable(rows)
}
