package command

// This file has the commands about acts of two persons. Scripts read their standard output, so the summaries for people
// go there only on a terminal, and otherwise to standard error.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/alecthomas/kong"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/usage"
)

const actsPath = "/admin/v1/acts"

type acts struct {
	List    actList     `cmd:"" help:"List pending approval requests with summaries, then finished ones."`
	Show    actShow     `cmd:"" help:"Show what an approval request does and what cannot be undone."`
	Approve actDecision `cmd:"" help:"Approve a request, which carries out its operation."`
	Reject  actDecision `cmd:"" help:"Reject a request."`
}

// printForPeople prints rows where they do not disturb a script.
func (p *Program) printForPeople(rows [][]string) error {
	to := p.Stderr
	if usage.IsTerminal(p.Stdout) {
		to = p.Stdout
	}
	_, err := io.WriteString(to, formatTable(rows))
	return err
}

func (v voice) explainWords(mark string, list ...admin.Words) [][]string {
	var rows [][]string
	for _, w := range list {
		rows = append(rows, []string{"", mark + v.sayBoth(w)})
	}
	return rows
}

// explainSummary has no rows for nil, which is what a node of an older version sends.
func (v voice) explainSummary(s *admin.ActSummary) [][]string {
	if s == nil {
		return nil
	}
	rows := v.explainWords("", s.Facts...)
	if len(s.Items) > 0 {
		rows = append(rows, []string{"", v.Text("明细，金额大的在前 / Items, largest first:")})
	}
	rows = append(rows, v.explainWords("- ", s.Items...)...)
	if s.More > 0 {
		rows = append(rows, []string{"", v.Sprintf("- 另有 %d 项 / %[1]d more: gateway acts show --all", s.More)})
	}
	return append(rows, v.sayRows("", "! "+s.Irreversible.ZH, "! "+s.Irreversible.EN)...)
}

func (v voice) explainAct(a *admin.Act) [][]string {
	return append(v.sayRows("", a.Words.ZH, a.Words.EN), v.explainSummary(a.Summary)...)
}

type actList struct{ remoteList }

// Run prints a line for each act, and the summary of each one that waits.
func (l *actList) Run(ctx context.Context, p *Program) error {
	if l.wantsJSON() {
		return l.copyAnswer(ctx, p, actsPath)
	}
	all, err := fetchAnswer[admin.Acts](ctx, p, l.remote, http.MethodGet, actsPath, nil)
	if err != nil {
		return err
	}
	for i := range all.Acts {
		a := &all.Acts[i]
		err = errors.Join(err, p.print("%s %s %s %q by %q %q digest %s\n",
			a.ID, a.State, a.Method, a.Target, a.By, a.Second, a.Digest))
		if a.Summary != nil {
			err = errors.Join(err, p.printForPeople(p.peopleVoice().explainAct(a)))
		}
	}
	return err
}

type actShow struct {
	remote

	ID     string `arg:"" help:"ID of the approval request."`
	All    bool   `help:"List every item, not only the largest."`
	Output string `short:"o" enum:"auto,table,json" default:"auto" help:"Output format. auto prints JSON when piped."`
}

// Run prints the summary for people, and the node's document for scripts.
func (s *actShow) Run(ctx context.Context, p *Program) error {
	data, err := s.doJSON(ctx, p, http.MethodGet, actsPath+"/"+url.PathEscape(s.ID), nil)
	if err != nil {
		return err
	}
	var a admin.Act
	if err = json.Unmarshal(data, &a); err != nil {
		return errorf("failed to read the node's response: %w", err)
	}
	if s.Output == "json" || a.Summary == nil {
		return p.print("%s", data)
	}
	if !s.All {
		a.Summary = approval.Shorten(a.Summary)
	}
	v := p.peopleVoice()
	if s.Output == "table" {
		v = p.out
	}
	rows := append([][]string{{a.ID + " " + a.State}}, v.explainAct(&a)...)
	rows = append(rows, v.explainWords("", a.Summary.Result...)...)
	if a.Expires != nil {
		rows = append(rows, []string{"", v.Text("期限 / expires: ") + beijingTime(*a.Expires)},
			[]string{"", "$ gateway acts approve " + a.ID + " --digest " + a.Digest})
	}
	if s.Output == "table" || usage.IsTerminal(p.Stdout) {
		return p.print("%s", formatTable(rows))
	}
	return errors.Join(p.print("%s", data), p.printForPeople(rows))
}

// actDecision approves or rejects an act. The digest proves that the operator decides on the content that was shown.
type actDecision struct {
	remote
	reasonFlag

	ID     string `arg:"" help:"ID of the approval request."`
	Digest string `required:"" help:"Digest of the request, from gateway acts show or from the requester."`
}

// Run prints the summary and sends the decision. The node's call has the same name as the command.
func (d *actDecision) Run(ctx context.Context, p *Program, command *kong.Context) error {
	path := actsPath + "/" + url.PathEscape(d.ID)
	a, err := fetchAnswer[admin.Act](ctx, p, d.remote, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	a.Summary = approval.Shorten(a.Summary)
	if err = p.printForPeople(p.peopleVoice().explainAct(&a)); err != nil {
		return err
	}
	a, err = fetchAnswer[admin.Act](ctx, p, d.withReason(d.Reason), http.MethodPost, path+"/"+command.Selected().Name,
		admin.Decision{Digest: d.Digest})
	if err != nil {
		return err
	}
	return p.printDecision(&a)
}

func (p *Program) printDecision(a *admin.Act) error {
	if a.Status >= http.StatusBadRequest {
		head := p.out.Sprintf("%s: approved, but the operation failed (HTTP %d %s) / 已批准，但操作失败\n", a.ID, a.Status,
			http.StatusText(a.Status))
		if !usage.IsTerminal(p.Stdout) { // scripts read the status of the operation from the first line
			head = fmt.Sprintf("%s: %s, status %d\n", a.ID, a.State, a.Status) + head
		}
		if err := p.print("%s", head); err != nil {
			return err
		}
		if p.printProblem([]byte(a.Result)) != "" {
			return refuseWith("approval request %s is closed: fix the cause above, and submit the operation again",
				"复核申请 %s 已结束：请排除上述原因后重新发起", a.ID)
		}
		return refusedErrorf("the approved operation failed: %q", a.Result)
	}
	var result []admin.Words
	if a.Summary != nil {
		result = a.Summary.Result
	}
	rows := append([][]string{{a.ID + ": " + cmp.Or(p.peopleVoice().Text(decisionTexts[a.State]), a.State)}},
		p.peopleVoice().explainWords("", result...)...)
	var err error
	if !usage.IsTerminal(p.Stdout) { // scripts read the result of the operation from this line
		err = p.print("%s: %s, status %d %q\n", a.ID, a.State, a.Status, a.Result)
	}
	return errors.Join(err, p.printForPeople(rows))
}

// decisionTexts describe the states of an approval request after a decision.
var decisionTexts = map[string]string{
	"done":     "approved and carried out / 已批准并执行",
	"rejected": "rejected, so nothing was changed / 已驳回，未作任何更改",
}

// peopleVoice returns the voice of the stream that printForPeople writes to.
func (p *Program) peopleVoice() voice {
	if usage.IsTerminal(p.Stdout) {
		return p.out
	}
	return p.err
}
