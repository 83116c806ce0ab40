package cli

// This file prints approval requests, which any command under dual control can create.

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"

	"gongji/gateway/client/admin"
	"gongji/gateway/usage"
)

// ActsPath is the admin API's path of the approval requests.
const ActsPath = "/admin/v1/acts"

// printPendingAct prints that an act waits for a second person, and how to approve it.
func (p *Program) printPendingAct(data []byte) error {
	var a admin.PendingAct
	if err := json.Unmarshal(data, &a); err != nil && len(data) > 0 {
		return Errorf("failed to read the node's response: %w", err)
	}
	if a.ID == "" {
		return nil // accepted for another reason: the work goes on
	}
	return p.PrintAct(&a)
}

// PrintAct prints how a second person approves an act, and returns ErrWaits.
func (p *Program) PrintAct(a *admin.PendingAct) error {
	err := p.Print("%s waits for a second person: gateway acts approve %s --digest %s\n", a.ID, a.ID, a.Digest)
	p.Warn("复核人请先阅读 / the second person should read it first: gateway acts show %s\n", a.ID)
	return errors.Join(err, ErrWaits)
}

// PrintForPeople prints rows where they do not disturb a script.
func (p *Program) PrintForPeople(rows [][]string) error {
	to := p.Stderr
	if usage.IsTerminal(p.Stdout) {
		to = p.Stdout
	}
	_, err := io.WriteString(to, FormatTable(rows))
	return err
}

// PeopleVoice returns the voice of the stream that PrintForPeople writes to.
func (p *Program) PeopleVoice() Voice {
	if usage.IsTerminal(p.Stdout) {
		return p.Out
	}
	return p.Err
}

// ExplainWords returns an indented row for each text, which begins with mark.
func (v Voice) ExplainWords(mark string, list ...admin.Words) [][]string {
	var rows [][]string
	for _, w := range list {
		rows = append(rows, []string{"", mark + v.SayBoth(w)})
	}
	return rows
}

// ExplainSummary returns the rows of a summary, or none for nil.
func (v Voice) ExplainSummary(s *admin.ActSummary) [][]string {
	if s == nil {
		return nil
	}
	rows := v.SayRows("", "! "+s.Irreversible.EN, "! "+s.Irreversible.ZH)
	rows = append(rows, v.ExplainWords("", s.Facts...)...)
	if len(s.Items) > 0 {
		heading := cmp.Or(s.Heading, &admin.Words{EN: "Items, largest first", ZH: "明细，金额大的在前"})
		rows = append(rows, []string{"", v.SayBoth(*heading) + ":"})
	}
	rows = append(rows, v.ExplainWords("- ", s.Items...)...)
	if s.More > 0 {
		rows = append(rows, []string{"", v.Sprintf("- 另有 %d 项 / %[1]d more: gateway acts show --all", s.More)})
	}
	return rows
}

// ExplainAct returns the rows that tell an approver what a request does.
func (v Voice) ExplainAct(a *admin.Act) [][]string {
	return append(v.SayRows("", a.Words.EN, a.Words.ZH), v.ExplainSummary(a.Summary)...)
}
