package accounts

// This file has the commands that enter life events: a move, a death or a new identity number.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/lifeevent"
	"gongji/internal/bilingual"
)

type peopleEvent struct {
	cli.RemoteFlags
	cli.ReasonFlag

	Kind        string `arg:"" help:"moved_out, died, new_number, new_name, moved_back or death_withdrawn."`
	Number      string `required:"" help:"The agency's own number of the event. An event is entered only once."`
	IDType      string `name:"id-type" default:"01" help:"Type of the identity document."`
	IDNumber    string `name:"id-number" required:"" help:"Identity number of the person."`
	Name        string `required:"" help:"Name of the person."`
	NewIDType   string `name:"new-id-type" default:"01" help:"Type of the new identity document."`
	NewIDNumber string `name:"new-id-number" help:"New identity number, for new_number."`
	NewName     string `help:"New name, for new_name or new_number."`
}

// Run submits one event.
func (e *peopleEvent) Run(ctx context.Context, p *cli.Program) error {
	return sendLifeEvents(ctx, p, e.Remote.WithReason(e.Reason), []lifeevent.Row{{Event: admin.LifeEvent{
		Number: e.Number, Kind: e.Kind, IDType: e.IDType, IDNumber: e.IDNumber, Name: e.Name,
		NewIDType: e.NewIDType, NewIDNumber: e.NewIDNumber, NewName: e.NewName,
	}}})
}

type peopleEvents struct {
	cli.RemoteFlags
	cli.ReasonFlag
	FileChoice

	File   string `arg:"" help:"CSV, TSV, XLSX or XLS file."`
	DryRun bool   `help:"Only check the file. No node is contacted."`

	//nolint:lll // a struct tag cannot be wrapped
	Kind string `enum:",moved_out,died,new_number,new_name,moved_back" default:"" help:"Kind of all rows if the file has none."`
}

// IsOffline implements cli.RemoteCommand.
func (e *peopleEvents) IsOffline() bool { return e.DryRun }

// Run reads the whole file first, and sends nothing if one row is invalid.
func (e *peopleEvents) Run(ctx context.Context, p *cli.Program) error {
	if !e.DryRun && e.Remote.Admin == "" {
		return cli.UsageErrorf("specify the node with --admin URL, or use --dry-run to check the file without a node")
	}
	var rows []lifeevent.Row
	err := e.CheckFile(ctx, p, bilingual.Format("nothing was entered", "未登记任何业务"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			read, about, err := lifeevent.File{Path: e.File, Choice: choice, Kind: e.Kind}.Read(refusals)
			rows = read
			return about, err
		})
	switch {
	case err != nil:
		return err
	case len(rows) == 0:
		return errors.Join(p.Print("the file has no events / 文件中没有业务记录\n"), errEmptyFile)
	}
	counts, text := map[string]int{}, ""
	for i := range rows {
		counts[rows[i].Event.Kind]++
	}
	for _, k := range lifeevent.Kinds() {
		if counts[k.Value] > 0 {
			text += fmt.Sprintf("%s %s: %d\n", k.Words[0], k.Value, counts[k.Value])
		}
	}
	if e.DryRun {
		return p.Print("%sall rows are valid, and nothing was entered (dry run) / 全部正确，未登记\n", text)
	}
	if err = p.Print("%s", text); err != nil {
		return err
	}
	return sendLifeEvents(ctx, p, e.Remote.WithReason(e.Reason), rows)
}

func sendLifeEvents(ctx context.Context, p *cli.Program, to cli.Remote, rows []lifeevent.Row) error {
	s := &entrySender{p: p, to: to, total: len(rows), bar: p.NewProgressBar("submitting / 提交", len(rows))}
	var err error
	for batch := range slices.Chunk(rows, ledger.LifeEventsMax) {
		var call admin.LifeEvents
		rowOf := make(map[string]int, len(batch))
		for i := range batch {
			call.Events, rowOf[batch[i].Event.Number] = append(call.Events, batch[i].Event), batch[i].Number
		}
		if err = s.sendCall(ctx, admin.LifeEventsPath, call, rowOf); err != nil {
			break
		}
	}
	if rows[0].Number > 0 {
		return s.printSummary(err)
	}
	s.bar.End() // a single event has no file to speak of
	switch {
	case err != nil:
		return err
	case len(s.refused) > 0:
		return cli.RefusedErrorf("%s", s.refused[0].describe(p.Err))
	case len(s.acts) > 0:
		return p.Print("%s\n", s.acts[0])
	case s.sum.Repeated > 0:
		return p.Print("the event was already entered / 该业务此前已登记\n")
	}
	return p.Print("the event was entered / 已登记\n")
}
