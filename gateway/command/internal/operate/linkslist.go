package operate

// This file has the command gateway links list.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/province"
)

type linkList struct {
	cli.RemoteList

	Search   string `arg:"" optional:"" help:"Start of a region's code, or part of its name or its province's name."`
	Problems bool   `help:"List only links that are stopped, paused or unreachable."`
}

// Run prints one line for each link. Headings and the summary go to standard error, because scripts read the lines.
func (l *linkList) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() && l.Search == "" && !l.Problems {
		return l.Remote.CopyAnswer(ctx, p, "/admin/v1/links")
	}
	all, err := cli.GetAnswer[admin.Links](ctx, p, l.Remote, "/admin/v1/links")
	if err != nil {
		return err
	}
	shown := admin.Links{Links: []admin.Link{}, FromLeader: all.FromLeader}
	for _, x := range all.Links {
		if matchesLink(&x, l.Search) && (!l.Problems || hasProblem(&x, all.FromLeader)) {
			shown.Links = append(shown.Links, x)
		}
	}
	if l.WantsJSON() {
		return p.EncodeJSON(shown)
	}
	if slices.ContainsFunc(shown.Links, func(x admin.Link) bool { return !x.Reachable && !x.Heard.IsZero() }) {
		p.Warn("时间为北京时间（UTC+8）。 / Times are in Beijing time (UTC+8).\n")
	}
	if err = printLinks(p, shown, len(all.Links) > admin.FewPeersMax); err != nil {
		return err
	}
	_, _ = fmt.Fprint(p.Stderr, summarizeLinks(p.Err, all, len(shown.Links)))
	return nil
}

func matchesLink(l *admin.Link, search string) bool {
	search = strings.ToLower(strings.TrimSpace(search))
	if strings.Trim(search, "0123456789") == "" {
		return strings.HasPrefix(l.Region, search)
	}
	zh, en := province.Name(l.Region)
	return strings.Contains(strings.ToLower(l.Name+"\n"+zh+"省\n"+en), search)
}

// hasProblem is false for an idle peer, and for a pair that is not meant to be open.
func hasProblem(l *admin.Link, fromLeader bool) bool {
	return !l.Retired && (l.Stopped != "" || l.Paused || fromLeader && !l.Reachable && !l.Closed)
}

// printLinks keeps the order of codes unless it groups the links: first the problems, and then each province.
func printLinks(p *cli.Program, list admin.Links, grouped bool) error {
	headings := map[string]string{}
	var problems, others []admin.Link
	for _, x := range list.Links {
		if grouped && hasProblem(&x, list.FromLeader) {
			problems, headings[x.Region] = append(problems, x), p.Err.Text("有问题的链路 / Links with problems")
		} else {
			zh, en := province.Name(x.Region)
			others, headings[x.Region] = append(others, x), p.Err.SayBoth(admin.Words{ZH: zh, EN: en})
		}
	}
	last := ""
	for _, x := range slices.Concat(problems, others) {
		if heading := headings[x.Region]; grouped && heading != last {
			last = heading
			p.Warn("\n%s\n", heading)
		}
		if err := p.Print("%s\n", formatLink(p.Out, &x, list.FromLeader)); err != nil {
			return err
		}
	}
	return nil
}

func formatLink(v cli.Voice, l *admin.Link, fromLeader bool) string {
	line := v.Sprintf("%s  %s  out epoch %d, %d waiting; in epoch %d, %d applied", l.Region,
		describeLink(v, l, fromLeader), l.OutEpoch, l.Waiting, l.InEpoch, l.Applied)
	if r := l.Recovery; r != nil {
		line += v.Sprintf("; compared here %t, there %t; %d differences", r.Compared, r.PeerCompared, r.Differences)
	}
	if l.Route != "" {
		line += v.Text("; route ") + l.Route
	}
	if l.Name != "" {
		line += "; " + cli.DropControls(l.Name)
	}
	return line
}

// describeLink says "active" if payments with the peer may begin. An idle peer sends nothing, so it is active until it
// fails to respond.
func describeLink(v cli.Voice, l *admin.Link, fromLeader bool) string {
	var troubles []string
	switch {
	case l.Stopped != "":
		troubles = append(troubles, v.Text("stopped: ")+l.Stopped)
	case l.Paused:
		troubles = append(troubles, v.Text("已暂停 paused by operators"))
	case l.Closed:
		troubles = append(troubles, v.Text("未开通 closed by directory or rules"))
	}
	switch {
	case l.Reachable:
	case l.Heard.IsZero() && fromLeader:
		troubles = append(troubles, v.Text("无法连通 unreachable"))
	case l.Heard.IsZero():
		troubles = append(troubles, v.Text("是否连通未知 reachability unknown"))
	default:
		troubles = append(troubles, v.Text("无法连通 unreachable since ")+cli.BeijingTime(l.Heard))
	}
	return cmp.Or(strings.Join(troubles, ", "), v.Text("active"))
}

// summarizeLinks counts all links, including those that are not shown. It is empty for a short, complete list.
func summarizeLinks(v cli.Voice, all admin.Links, shown int) string {
	if shown == len(all.Links) && shown <= admin.FewPeersMax {
		return ""
	}
	problems := 0
	for i := range all.Links {
		if hasProblem(&all.Links[i], all.FromLeader) {
			problems++
		}
	}
	text := v.Sprintf("\n共 %d 条链路，显示 %d 条。有问题 %d 条（--problems）。\n"+
		"Links: %[1]d, shown: %[2]d, with problems (--problems): %[3]d.\n",
		len(all.Links), shown, problems)
	if !all.FromLeader {
		text += v.Text("主节点未响应，无法判断是否连通。 / The leader did not respond, so reachability is not known.\n")
	}
	return text
}
