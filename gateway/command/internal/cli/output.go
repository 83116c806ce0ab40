package cli

// This file has what the operators' commands share: tables for people, JSON for programs, and the reason of a call.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"unicode"

	"gongji/gateway/usage"
)

// OutputFlag lets a command print for programs.
type OutputFlag struct {
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

// WantsJSON reports whether the user has selected JSON.
func (o OutputFlag) WantsJSON() bool { return o.Output == "json" }

// RemoteList is a command that prints what one call answers.
type RemoteList struct {
	RemoteFlags
	OutputFlag
}

// CopyAnswer prints the answer of a GET as it came.
func (r Remote) CopyAnswer(ctx context.Context, p *Program, path string) error {
	data, err := r.DoJSON(ctx, p, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return p.Print("%s\n", bytes.TrimSpace(data))
}

// ReasonFlag is for commands that need no reason.
type ReasonFlag struct {
	Reason string `placeholder:"TEXT" help:"Reason, for the audit log. Do not name an insured person."`
}

// RemoteAct is a command that needs a reason.
type RemoteAct struct {
	RemoteFlags
	OutputFlag

	Reason string `required:"" placeholder:"TEXT" help:"Reason, for the audit log. Do not name an insured person."`
}

// PostAct makes a call, and says that it is done or waits for a second person.
func (a *RemoteAct) PostAct(ctx context.Context, p *Program, path string, body any, done string) error {
	forPeople := p
	if a.WantsJSON() {
		forPeople = p.OnStderr()
	}
	data, err := a.Remote.WithReason(a.Reason).DoJSON(ctx, forPeople, http.MethodPost, path, body)
	switch {
	case a.WantsJSON() && len(data) > 0:
		return errors.Join(err, p.Print("%s", data))
	case err != nil:
		return err
	case a.WantsJSON():
		return p.Print("{\"done\":true}\n")
	}
	return p.Print("%s\n", done)
}

// EncodeJSON prints a document as one line of JSON.
func (p *Program) EncodeJSON(document any) error { return json.NewEncoder(p.Stdout).Encode(document) }

// FormatTable aligns rows. Their texts may come from other regions, so nothing is left that could steer a terminal.
func FormatTable(rows [][]string) string {
	widths := map[int]int{}
	for _, row := range rows {
		for i, cell := range row {
			row[i] = strings.Join(strings.FieldsFunc(cell, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
			if i < len(row)-1 {
				widths[i] = max(widths[i], usage.CountColumns(row[i]))
			}
		}
	}
	var b strings.Builder
	for _, row := range rows {
		for i, cell := range row {
			if b.WriteString(cell); i < len(row)-1 {
				b.WriteString(strings.Repeat(" ", widths[i]-usage.CountColumns(cell)+2))
			}
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// DropControls takes out what could steer a terminal: names and reasons are written by others.
func DropControls(s string) string {
	parts := strings.FieldsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
	return strings.TrimRight(strings.Join(parts, " "), " ")
}

// ShowFingerprint prints a file's fingerprint, which two people compare.
func (p *Program) ShowFingerprint(file, fingerprint string) error {
	return p.Print("%s: %s %s\n", file, p.Out.Text("fingerprint / 指纹"), fingerprint)
}
