package operate

// This file has the commands about acts of two persons. Scripts read their standard output, so the summaries for people
// go there only on a terminal, and otherwise to standard error.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/usage"
)

// ActCommands are the commands of gateway acts.
type ActCommands struct {
	List    actList     `cmd:"" help:"List pending approval requests with summaries, then finished ones."`
	Show    actShow     `cmd:"" help:"Show what an approval request does and what cannot be undone."`
	Approve actDecision `cmd:"" help:"Approve a request, which carries out its operation."`
	Reject  actDecision `cmd:"" help:"Reject a request."`
}

type actList struct{ cli.RemoteList }

// Run prints a line for each act, and the summary of each one that waits.
func (l *actList) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() {
		return l.Remote.CopyAnswer(ctx, p, cli.ActsPath)
	}
	all, err := cli.GetAnswer[admin.Acts](ctx, p, l.Remote, cli.ActsPath)
	if err != nil {
		return err
	}
	for i := range all.Acts {
		a := &all.Acts[i]
		err = errors.Join(err, p.Print("%s %s %s %q by %q %q digest %s\n",
			a.ID, a.State, a.Method, a.Target, a.By, a.Second, a.Digest))
		if a.Summary != nil {
			err = errors.Join(err, p.PrintForPeople(p.PeopleVoice().ExplainAct(a)))
		}
	}
	return err
}

type actShow struct {
	cli.RemoteFlags

	ID     string `arg:"" help:"ID of the approval request."`
	All    bool   `help:"List every item, not only the largest."`
	Output string `short:"o" enum:"auto,table,json" default:"auto" help:"Output format. auto prints JSON when piped."`
}

// Run prints the summary for people, and the node's document for scripts.
func (s *actShow) Run(ctx context.Context, p *cli.Program) error {
	data, err := s.Remote.DoJSON(ctx, p, http.MethodGet, cli.ActsPath+"/"+url.PathEscape(s.ID), nil)
	if err != nil {
		return err
	}
	var a admin.Act
	if err = json.Unmarshal(data, &a); err != nil {
		return cli.Errorf("failed to read the node's response: %w", err)
	}
	if s.Output == "json" || a.Summary == nil {
		return p.Print("%s", data)
	}
	if !s.All {
		a.Summary = approval.Shorten(a.Summary)
	}
	v := p.PeopleVoice()
	if s.Output == "table" {
		v = p.Out
	}
	rows := append([][]string{{a.ID + " " + a.State}}, v.ExplainAct(&a)...)
	rows = append(rows, v.ExplainWords("", a.Summary.Result...)...)
	if a.Expires != nil {
		rows = append(rows, []string{"", v.Text("期限 / expires: ") + cli.BeijingTime(*a.Expires)},
			[]string{"", "$ gateway acts approve " + a.ID + " --digest " + a.Digest})
	}
	if s.Output == "table" || usage.IsTerminal(p.Stdout) {
		return p.Print("%s", cli.FormatTable(rows))
	}
	return errors.Join(p.Print("%s", data), p.PrintForPeople(rows))
}

// actDecision approves or rejects an act. The digest proves that the operator decides on the content that was shown.
type actDecision struct {
	cli.RemoteFlags
	cli.ReasonFlag

	ID     string `arg:"" help:"ID of the approval request."`
	Digest string `required:"" help:"Digest of the request, from gateway acts show or from the requester."`
}

// Run prints the summary, asks, and sends the decision. The node's call has the same name as the command.
func (d *actDecision) Run(ctx context.Context, p *cli.Program, command *kong.Context) error {
	path := cli.ActsPath + "/" + url.PathEscape(d.ID)
	a, err := cli.GetAnswer[admin.Act](ctx, p, d.Remote, path)
	if err != nil {
		return err
	}
	a.Summary = approval.Shorten(a.Summary)
	if err = p.PrintForPeople(p.PeopleVoice().ExplainAct(&a)); err != nil {
		return err
	}
	// The node rejects a closed request or another digest, and says why.
	if command.Selected().Name == "approve" && a.State == "pending" && strings.EqualFold(a.Digest, d.Digest) {
		en, zh := "Approve this request, and carry it out?", "是否批准并执行该申请？"
		if a.Summary != nil && a.Summary.OnlyPermits {
			en, zh = "Approve this import?", "是否批准该导入？"
		}
		if err = p.Confirm(ctx, en, zh); err != nil {
			return err
		}
	}
	a, err = cli.FetchAnswer[admin.Act](ctx, p, d.Remote.WithReason(d.Reason), http.MethodPost,
		path+"/"+command.Selected().Name, admin.Decision{Digest: d.Digest})
	if err != nil {
		return err
	}
	return printDecision(p, &a)
}

func printDecision(p *cli.Program, a *admin.Act) error {
	if a.Status >= http.StatusBadRequest {
		head := p.Out.Sprintf("%s: approved, but the operation failed (HTTP %d %s) / 已批准，但操作失败\n", a.ID, a.Status,
			http.StatusText(a.Status))
		if !usage.IsTerminal(p.Stdout) { // scripts read the status of the operation from the first line
			head = fmt.Sprintf("%s: %s, status %d\n", a.ID, a.State, a.Status) + head
		}
		if err := p.Print("%s", head); err != nil {
			return err
		}
		if p.PrintProblem([]byte(a.Result)) != "" {
			return cli.RefuseWith("approval request %s is closed: fix the cause above, and submit the operation again",
				"复核申请 %s 已结束：请排除上述原因后重新发起", a.ID)
		}
		return cli.RefusedErrorf("the approved operation failed: %q", a.Result)
	}
	v, summary := p.PeopleVoice(), cmp.Or(a.Summary, new(admin.ActSummary))
	decision := cmp.Or(v.Text(decisionTexts[a.State]), a.State)
	if a.State == "done" && summary.OnlyPermits {
		decision = v.Text("approved, but nothing is imported until the requester runs the command again / " +
			"已批准，但申请人再次执行该命令后才会导入")
	}
	rows := append([][]string{{a.ID + ": " + decision}}, v.ExplainWords("", summary.Result...)...)
	var err error
	if !usage.IsTerminal(p.Stdout) { // scripts read the result of the operation from this line
		err = p.Print("%s: %s, status %d %q\n", a.ID, a.State, a.Status, a.Result)
	}
	return errors.Join(err, p.PrintForPeople(rows))
}

// decisionTexts describe the states of an approval request after a decision.
var decisionTexts = map[string]string{
	"done":     "approved and carried out / 已批准并执行",
	"rejected": "rejected, so nothing was changed / 已驳回，未作任何更改",
}
