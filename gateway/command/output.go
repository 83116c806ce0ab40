package command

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

// outputFlag lets a command print for programs.
type outputFlag struct {
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

func (o outputFlag) wantsJSON() bool { return o.Output == "json" }

// jsonOutput is outputFlag for the commands that also accept the old form --json.
type jsonOutput struct {
	outputFlag

	JSON bool `hidden:"" replacedby:"--output json"`
}

func (o jsonOutput) wantsJSON() bool { return o.JSON || o.outputFlag.wantsJSON() }

// remoteList is a command that prints what one call answers.
type remoteList struct {
	remote
	outputFlag
}

// copyAnswer prints the answer of a GET as it came.
func (r remote) copyAnswer(ctx context.Context, p *Program, path string) error {
	data, err := r.doJSON(ctx, p, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return p.print("%s\n", bytes.TrimSpace(data))
}

// withReason returns the node for calls that say why they are made.
func (r remote) withReason(reason string) remote {
	r.reason = reason
	return r
}

// reasonFlag is for commands that need no reason.
type reasonFlag struct {
	Reason string `placeholder:"TEXT" help:"Reason, for the audit log. Do not name an insured person."`
}

// remoteAct is a command that needs a reason.
type remoteAct struct {
	remote
	outputFlag

	Reason string `required:"" placeholder:"TEXT" help:"Reason, for the audit log. Do not name an insured person."`
}

// postAct makes a call, and says that it is done or waits for a second person.
func (a *remoteAct) postAct(ctx context.Context, p *Program, path string, body any, done string) error {
	forPeople := p
	if a.wantsJSON() {
		forPeople = p.onStderr()
	}
	data, err := a.withReason(a.Reason).doJSON(ctx, forPeople, http.MethodPost, path, body)
	switch {
	case a.wantsJSON() && len(data) > 0:
		return errors.Join(err, p.print("%s", data))
	case err != nil:
		return err
	case a.wantsJSON():
		return p.print("{\"done\":true}\n")
	}
	return p.print("%s\n", done)
}

func (p *Program) encodeJSON(document any) error { return json.NewEncoder(p.Stdout).Encode(document) }

// formatTable aligns rows. Their texts may come from other regions, so nothing is left that could steer a terminal.
func formatTable(rows [][]string) string {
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
