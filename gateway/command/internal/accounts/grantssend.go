package accounts

// This file sends a checked file of grants to the region, and writes the result file.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	importPause = 2 * time.Second  // before the approval or the waiting rows are tried again
	skipTime    = 15 * time.Second // for which a region that has failed to respond is not asked, within one pass
	notSent     = "not_sent"       // the state of a row in the result file of an interrupted import
	reasonsMax  = 20               // different reasons that are printed
)

// grantSender sends the parts of one file.
type grantSender struct {
	p        *cli.Program
	to       cli.Remote
	list     *grantimport.List
	importID string // empty in a dry run
	correct  bool
	plan     correctionPlan
	results  [][]admin.GrantResult
	reasons  map[admin.Words]*admin.Words // equal reasons share their memory
}

// send gets the approval, and imports all parts. It writes the result file even if it is interrupted.
func (i *grantsImport) send(ctx context.Context, p *cli.Program, list *grantimport.List) error {
	s := &grantSender{
		p: p, to: i.Remote.WithReason(i.Reason), list: list, results: make([][]admin.GrantResult, len(list.Parts)),
		reasons: map[admin.Words]*admin.Words{}, correct: i.Correct,
		plan: correctionPlan{changes: make([][]admin.GrantChange, len(list.Parts)), isLive: make([]bool, len(list.Parts))},
	}
	path, deadline := cmp.Or(i.Result, i.File+".result.csv"), time.Now().Add(i.Wait)
	err := checkResultFile(path)
	if err == nil && !i.DryRun && i.Correct {
		err = s.planCorrection(ctx)
	}
	if err == nil && !i.DryRun {
		err = s.awaitApproval(ctx, i.Platform, deadline)
	}
	if err != nil {
		return err
	}
	// A second pass is always made, because a region may have missed only a moment.
	for pass := 1; ; pass++ {
		if err = s.sendParts(ctx); err != nil || !slices.ContainsFunc(s.results, hasWaiting) ||
			pass > 1 && time.Now().After(deadline) {
			break
		}
		leader.Pause(ctx, importPause)
	}
	if err == nil && i.DryRun && i.Correct {
		err = s.review(ctx)
	}
	stopped := cli.RefuseWith("the import was interrupted: run the same command again to continue", "导入已中断：请再次执行同一命令以继续")
	if errors.Is(err, context.Canceled) {
		err = stopped
	} else if err != nil {
		err = errors.Join(stopped, err)
	}
	return errors.Join(err, s.report(path))
}

// describeImport returns the request for the file's approval.
func (s *grantSender) describeImport(platform string) (*admin.GrantImport, error) {
	request := &admin.GrantImport{Platform: platform, Correct: s.correct}
	if s.correct {
		request.Review = s.plan.summarize()
	}
	if all := slices.Concat(s.plan.changes...); len(all) <= ledger.ImportChangesMax {
		request.Changes = all
	}
	for at, part := range s.list.Parts {
		rows, err := part.JSON()
		changes, failed := grantimport.DescribePart(s.plan.changes[at], len(s.list.Parts), emm.New().Sum)
		if err = cmp.Or(err, failed); err != nil {
			return nil, err
		}
		t, digest := part.Totals, emm.New().Sum(rows)
		request.Parts = append(request.Parts, admin.GrantImportPart{
			Digest: hex.EncodeToString(digest[:]), Rows: t.Rows, Open: t.Open, Mandates: t.Mandates,
			WalletLeft: t.WalletLeft.Fen(), UsedYear: t.UsedYear.Fen(), UsedMonth: t.UsedMonth.Fen(),
			QuotaUsed: t.QuotaUsed.Fen(), AsOf: t.AsOf.String(), Changes: changes,
			Stuck: changes != nil && !s.plan.isLive[at],
		})
	}
	return request, nil
}

// awaitApproval requests the approval of the file, unless it has one.
func (s *grantSender) awaitApproval(ctx context.Context, platform string, deadline time.Time) error {
	request, err := s.describeImport(platform)
	if err != nil {
		return err
	}
	state, err := postRetrying[admin.GrantImportState](ctx, s, admin.GrantImportsPath, request)
	if s.importID = state.ImportID; err != nil || state.Act == nil {
		return err
	}
	if err = s.p.PrintAct(state.Act); !errors.Is(err, cli.ErrWaits) {
		return err
	}
	for time.Now().Before(deadline) && ctx.Err() == nil {
		leader.Pause(ctx, importPause)
		act, failed := cli.GetAnswer[admin.Act](ctx, s.p, s.to, "/admin/v1/acts/"+state.Act.ID)
		switch {
		case failed != nil || act.State == "pending": // the region may be electing a leader
		case act.State == "done":
			return nil
		default:
			return cli.RefuseWith("the approval request is %s, so nothing was imported", "双人操作的状态为 %s，未导入任何内容", act.State)
		}
	}
	return errors.Join(err, printRunAgain(s.p))
}

func printRunAgain(p *cli.Program) error {
	return p.PrintPair("nothing is imported yet: after the approval, run the same command again",
		"尚未导入：批准后请再次执行同一命令")
}

func postRetrying[T any](ctx context.Context, s *grantSender, path string, document any) (T, error) {
	var out T
	data, err := s.to.RetryPost(ctx, s.p, path, document)
	if err != nil {
		return out, err
	}
	if err = json.Unmarshal(data, &out); err != nil {
		err = cli.Errorf("failed to read the node's response: %w", err)
	}
	return out, err
}

func hasWaiting(results []admin.GrantResult) bool {
	return slices.ContainsFunc(results, func(r admin.GrantResult) bool { return r.State == admin.GrantWaiting })
}

// sendParts sends the parts that were not sent yet, or have waiting rows.
func (s *grantSender) sendParts(ctx context.Context) error {
	var due []int
	rows := 0
	for at, results := range s.results {
		if results == nil || hasWaiting(results) {
			due, rows = append(due, at), rows+s.list.Parts[at].Totals.Rows
		}
	}
	what := "importing / 导入"
	if s.importID == "" {
		what = "checking with the region / 与本地区核对"
	}
	bar, failedAt := s.p.NewProgressBar(what, rows), map[string]time.Time{}
	defer bar.End()
	for _, at := range due {
		maps.DeleteFunc(failedAt, func(_ string, t time.Time) bool { return time.Since(t) > skipTime })
		unavailable, err := s.sendPart(ctx, at, lists.Keys(failedAt))
		if err != nil {
			return err
		}
		for _, region := range unavailable {
			failedAt[region] = time.Now()
		}
		bar.Advance(len(s.results[at]))
	}
	return nil
}

// sendPart sends one part, and returns the regions that have failed to respond.
func (s *grantSender) sendPart(ctx context.Context, at int, unavailable []string) ([]string, error) {
	rows, err := s.list.Parts[at].JSON()
	if err != nil {
		return nil, err
	}
	out, err := postRetrying[admin.GrantResults](ctx, s, admin.GrantRowsPath, admin.GrantRows{
		ImportID: s.importID, Part: at, DryRun: s.importID == "", Rows: rows, Unavailable: unavailable, Correct: s.correct,
		Changes: s.plan.changes[at],
	})
	if err == nil && len(out.Results) != s.list.Parts[at].Totals.Rows {
		err = cli.RefuseWith("the node's response lacks rows", "节点的响应缺少部分行")
	}
	if err != nil {
		return nil, err
	}
	for i := range out.Results {
		r := &out.Results[i]
		switch earlier := s.results[at]; {
		case earlier == nil:
		case earlier[i].State == admin.GrantCorrected || earlier[i].Excess != "":
			*r = earlier[i]
		case r.State == admin.GrantUnchanged && earlier[i].State != admin.GrantUnchanged:
			r.State = admin.GrantImported // by an earlier pass of this run
		}
		if r.Reason != nil {
			s.reasons[*r.Reason] = cmp.Or(s.reasons[*r.Reason], r.Reason)
			r.Reason = s.reasons[*r.Reason]
		}
	}
	s.results[at] = out.Results
	return out.Unavailable, nil
}

var resultHeader = []string{
	"row", "consent_reference", "payer", "beneficiary", "result", "grant_id", "code", "reason", "原因",
}

// checkResultFile finds out before the import whether the result can be written, and that it replaces nothing else.
func checkResultFile(path string) error {
	const beginning = "\ufeffrow,consent_reference,"
	head := make([]byte, len(beginning))
	old, err := os.Open(filepath.Clean(path))
	if err == nil {
		_, err = io.ReadFull(old, head)
		if err = errors.Join(err, old.Close()); err != nil || string(head) != beginning {
			return cli.RefuseWith("%s exists and is not a result file: choose another name with --result",
				"%s 已存在且不是结果文件：请用 --result 另选文件名", path)
		}
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		if old, err = os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*"); err == nil {
			return errors.Join(old.Close(), os.Remove(old.Name()))
		}
	}
	return errors.Join(cli.RefuseWith("cannot write %s: choose another name with --result",
		"无法写入 %s：请用 --result 另选文件名", path), err)
}

// resultSum is the rows that have one state, or one reason.
type resultSum struct {
	rows    spreadsheet.Rows
	wallets money.Amount
}

// report writes the result file and prints its sums. Its error gives the exit status.
func (s *grantSender) report(path string) error {
	var file bytes.Buffer
	states, reasons := map[string]*resultSum{}, map[*admin.Words]*resultSum{}
	var order []*admin.Words
	var exceeding spreadsheet.Rows
	out, err := spreadsheet.NewCSVWriter(&file, resultHeader...)
	for at := 0; at < len(s.results) && err == nil; at++ {
		err = s.visitPart(at, func(number int, row *admin.GrantRow, r admin.GrantResult) error {
			left, _ := money.Parse(row.WalletLeft) // an empty cell is zero
			states[r.State] = cmp.Or(states[r.State], new(resultSum))
			states[r.State].rows.Add(number)
			if states[r.State].wallets += left; r.Code != "" || r.Excess != "" {
				if reasons[r.Reason] == nil {
					reasons[r.Reason], order = new(resultSum), append(order, r.Reason)
				}
				reasons[r.Reason].rows.Add(number)
			}
			if r.Excess != "" {
				exceeding.Add(number)
			}
			return out.Write(listResultCells(number, row, r)...)
		})
	}
	why := bilingual.Format(
		"The file lacks this grant, which stays in force. To end it, add its row with the status ended.",
		"文件中没有该授权，它仍然有效。如需终止，请补上该行并把状态填为已终止。")
	for _, g := range s.plan.absent {
		err = cmp.Or(err, out.Write("0", spreadsheet.EscapeText(g.Reference), "", "", "absent", g.GrantID, "",
			why.EN, why.ZH))
	}
	if err = cmp.Or(err, out.Flush()); err != nil {
		return err
	}
	for _, reason := range order[:min(len(order), reasonsMax)] {
		rows, why := reasons[reason].rows.String(), cmp.Or(reason, new(admin.Words))
		tell(s.p, bilingual.Text{EN: "rows " + rows + ": " + why.EN, ZH: "第" + rows + "行：" + why.ZH})
	}
	if exceeding.Count > 0 {
		s.p.Warn("check rows %[1]s: they have used more than a limit allows / 请核对第%[1]s行：已用金额超出限额\n", &exceeding)
	}
	if err = cli.ReplaceFile(path, file.Bytes(), 0o600); err == nil {
		err = s.p.PrintPair("the result of each row is in %s", "各行的结果见 %s", path)
	}
	return errors.Join(err, s.printStates(states))
}

func (s *grantSender) visitPart(at int, visit func(number int, row *admin.GrantRow, r admin.GrantResult) error) error {
	rows, err := s.list.Parts[at].Rows()
	for i := 0; i < len(rows) && err == nil; i++ {
		r := admin.GrantResult{State: notSent}
		if s.results[at] != nil {
			r = s.results[at][i]
		}
		err = visit(s.list.Parts[at].Numbers[i], &rows[i], r)
	}
	return err
}

func listResultCells(number int, row *admin.GrantRow, r admin.GrantResult) []string {
	text, why := spreadsheet.EscapeText, cmp.Or(r.Reason, new(admin.Words))
	return []string{
		strconv.Itoa(number), text(row.ConsentReference),
		text(person.MaskName(row.Payer.Name) + " " + person.MaskNumber(row.Payer.IDNumber)),
		text(person.MaskName(row.Beneficiary.Name) + " " + person.MaskNumber(row.Beneficiary.IDNumber)),
		text(r.State), text(r.GrantID), text(r.Code), text(why.EN), text(why.ZH),
	}
}

func (s *grantSender) printStates(states map[string]*resultSum) error {
	var err error
	for _, state := range [][2]string{
		{admin.GrantValid, "可导入"},
		{admin.GrantImported, "已导入"},
		{admin.GrantCorrected, "已更正"},
		{admin.GrantUnchanged, "此前已导入"},
		{admin.GrantEnded, "已终止"},
		{admin.GrantWaiting, "等待中"},
		{admin.GrantRejected, "被拒绝"},
		{notSent, "未提交"},
	} {
		if sum := states[state[0]]; sum != nil {
			err = errors.Join(err,
				s.p.PrintPair(state[0]+": %d, wallet_left %s", state[1]+"：%d 行，钱包余额 %s", sum.rows.Count, sum.wallets))
		}
	}
	if s.importID == "" {
		err = errors.Join(err, s.p.PrintPair("nothing was imported (dry run)", "仅作核对，未导入"))
	}
	switch {
	case states[admin.GrantRejected] != nil:
		return errors.Join(err, cli.RefuseWith("some rows were rejected: correct them, and run the import again",
			"部分行被拒绝：请更正后重新执行导入"))
	case states[admin.GrantWaiting] != nil && err == nil && states[notSent] == nil:
		return cli.WithStatus(cli.ErrDoubtful,
			cli.Errorf("some rows are waiting: run the same command again later, or add --wait"))
	}
	return err
}
