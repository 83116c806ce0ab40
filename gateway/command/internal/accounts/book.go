package accounts

// This file has the commands of gateway book, for the embedded book of a region without a core system.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/ops/bookentry"
	"gongji/internal/bilingual"
)

// BookCommands are the commands about the embedded book of a region without a core system.
type BookCommands struct {
	Post bookPost `cmd:"" help:"Post a daily file of contributions, spending, corrections, closures and names."`

	Export bookExports `cmd:"" help:"Export balances or movements to a CSV file."`
}

type bookPost struct {
	cli.RemoteFlags
	FileChoice

	File   string `arg:"" help:"CSV, TSV, XLSX or XLS file."`
	DryRun bool   `help:"Only check the file. No node is contacted."`

	Kind string `enum:",credit,spend" default:"" help:"Kind of all rows if the file has no such column: credit or spend."`
}

// IsOffline implements cli.RemoteCommand.
func (b *bookPost) IsOffline() bool { return b.DryRun }

// Run reads the whole file first and sends nothing if one row is wrong. Every entry has its own number, so a file that
// was sent in part can be sent again.
func (b *bookPost) Run(ctx context.Context, p *cli.Program) error {
	if !b.DryRun && b.Remote.Admin == "" {
		return cli.UsageErrorf("specify the node with --admin URL, or use --dry-run to check the file without a node")
	}
	file := bookentry.File{Path: b.File, Kind: b.Kind}
	var sum bookentry.Summary
	err := b.CheckFile(ctx, p, bilingual.Format("nothing was posted", "未录入任何业务"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			var err error
			file.Choice = choice
			sum, err = file.Each(refusals, func(int, bookentry.Entry) error { return nil })
			return sum.About, err
		})
	if err != nil {
		return err
	}
	for _, k := range bookentry.Kinds() {
		if s := sum.Kinds[k.Kind]; s.Entries > 0 {
			err = errors.Join(err, p.Print("%s %s: %d, %s\n", k.Words[0], k.Kind, s.Entries, s.Amount))
		}
	}
	if err != nil {
		return err
	}
	if sum.Rows == 0 {
		return errors.Join(p.Print("the file has no entries / 文件中没有业务记录\n"), errEmptyFile)
	}
	if b.DryRun {
		return p.Print("%d rows are valid (balances are checked only when you post the file) / %d行格式正确；余额在录入时核对\n",
			sum.Rows, sum.Rows)
	}
	s := &entrySender{p: p, to: b.Remote, total: sum.Rows, bar: p.NewProgressBar("posting / 录入", sum.Rows)}
	var refusals spreadsheet.Refusals
	file.Choice = b.choice()
	_, err = file.Each(&refusals, func(row int, e bookentry.Entry) error { return s.addEntry(ctx, row, e) })
	if err == nil {
		err = s.sendBatch(ctx)
	}
	if err == nil && refusals.All > 0 {
		err = cli.RefusedErrorf("the file changed while it was being read / 文件在读取期间被改动")
	}
	return s.printSummary(err)
}

// entrySender sends the entries of a file, as many in one call as it may have. What people have to know about single
// entries is printed at the end, below the progress bar.
type entrySender struct {
	p       *cli.Program
	to      cli.Remote
	total   int
	bar     *cli.ProgressBar
	rows    []int
	entries []bookentry.Entry
	sum     bookentry.Answer
	refused []*rejection // one for each reason
	acts    []string     // lines, one for each call
}

// rejection has the entries that the region has rejected for one reason.
type rejection struct {
	reason bilingual.Text
	number string // of the first entry
	rows   spreadsheet.Rows
}

func (r *rejection) describe(v cli.Voice) string {
	switch r.rows.Count {
	case 0:
		return r.number + ": " + v.SayPair(r.reason.EN, r.reason.ZH)
	case 1:
		return v.Sprintf("row %s, %s: %s / 第%s行：%s", &r.rows, r.number, r.reason.EN, &r.rows, r.reason.ZH)
	}
	return v.Sprintf("%v", (&spreadsheet.RowError{Reason: r.reason}).InRows(r.rows))
}

func (s *entrySender) noteRejected(r bookentry.Result, row int) {
	i := slices.IndexFunc(s.refused, func(known *rejection) bool { return known.reason == *r.Reason })
	if i < 0 {
		i, s.refused = len(s.refused), append(s.refused, &rejection{reason: *r.Reason, number: r.Number})
	}
	s.refused[i].rows.Add(row)
}

func (s *entrySender) addEntry(ctx context.Context, row int, e bookentry.Entry) error {
	s.rows, s.entries = append(s.rows, row), append(s.entries, e)
	if len(s.entries) < bookentry.CallMax {
		return nil
	}
	return s.sendBatch(ctx)
}

func (s *entrySender) sendBatch(ctx context.Context) error {
	if len(s.entries) == 0 {
		return nil
	}
	rows := make(map[string]int, len(s.rows))
	for i := range s.entries {
		rows[s.entries[i].Number] = s.rows[i]
	}
	err := s.sendCall(ctx, "/admin/v1/book/entries", bookentry.Calls{Entries: s.entries}, rows)
	s.rows, s.entries = s.rows[:0], s.entries[:0]
	return err
}

// SendCall sends numbered entries or events, and counts their results. rows has the row of each number, or 0 without a
// file. The call may be repeated, because the region recognizes the numbers.
func (s *entrySender) sendCall(ctx context.Context, path string, call any, rows map[string]int) error {
	answer, err := s.to.RetryPost(ctx, s.p, path, call)
	if err != nil {
		return err
	}
	var out bookentry.Answer
	if err = json.Unmarshal(answer, &out); err != nil {
		return err
	}
	for _, r := range out.Results {
		if r.State == bookentry.Refused {
			s.noteRejected(r, rows[r.Number])
		}
	}
	if out.Act != nil {
		s.acts = append(s.acts,
			s.p.Out.Sprintf("%d entries wait for a second person / 待复核: gateway acts approve %s --digest %s",
				out.Waiting, out.Act.ID, out.Act.Digest))
	}
	s.sum.Done, s.sum.Repeated = s.sum.Done+out.Done, s.sum.Repeated+out.Repeated
	s.sum.Refused, s.sum.Waiting = s.sum.Refused+out.Refused, s.sum.Waiting+out.Waiting
	s.bar.Advance(len(rows))
	return nil
}

// printSummary prints the sums, also if only a part was sent.
func (s *entrySender) printSummary(err error) error {
	s.bar.End()
	for _, r := range s.refused {
		_, _ = fmt.Fprintln(s.p.Stderr, r.describe(s.p.Err))
	}
	a, p := s.sum, s.p
	var said error
	for _, line := range s.acts {
		said = errors.Join(said, p.Print("%s\n", line))
	}
	said = errors.Join(said, p.Print("posted %d, already posted %d, rejected %d, waiting %d, of %d / "+
		"录入%d，重复%d，拒绝%d，待复核%d，共%d\n", a.Done, a.Repeated, a.Refused, a.Waiting, s.total,
		a.Done, a.Repeated, a.Refused, a.Waiting, s.total))
	switch {
	case err != nil:
		return errors.Join(cli.Errorf("only part of the file was sent, so send it again / 未全部提交，请重新提交该文件: %w", err), said)
	case a.Refused > 0:
		return errors.Join(cli.RefuseWith("some entries were rejected: correct them, and post the file again",
			"部分业务被拒绝：请更正后重新提交该文件"), said)
	}
	return said
}
