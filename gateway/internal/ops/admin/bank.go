package admin

// This file has the finance office's calls about payment lists and bank statements. A statement may name
// persons, so only the response may quote it. The state and the logs get its entries about clearing and its digest.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/internal/bilingual"
)

const (
	// uploadMax has room for a statement in base64 and for an escaped mapping.
	uploadMax = admin.StatementMax/3*4 + 4*mapping.FileMax
	// uploadTimeout bounds the upload and the reading together, because a node reads one statement at a time.
	uploadTimeout = 35 * time.Second
	// rowErrorsMax is how many errors of a statement a response lists.
	rowErrorsMax = 20
	matchCommand = "clearing match"
	// assignmentMax allows several shares in each decision, and fits into an approval request.
	assignmentMax = admin.DecisionsMax * 512
)

// instructTransfers writes the file before it records the list, so that no failure in between uses up the original.
func (s *Server) instructTransfers(_ http.ResponseWriter, q *http.Request) (any, error) {
	ctx, format := q.Context(), q.URL.Query().Get("format")
	write := map[string]spreadsheet.PageWriter{"xlsx": spreadsheet.WriteSheet, "csv": spreadsheet.WriteCSV}[format]
	if write == nil && format != "" {
		return nil, refuseInvalid("The format must be xlsx or csv.", "格式应为 xlsx 或 csv。")
	}
	list, c, err := s.Exchange.Clearer().Bank().PlanList(ctx)
	if err != nil || len(list.Payments) == 0 {
		return list, refuseClearing(err)
	}
	if list.Copy && q.URL.Query().Get("only_new") == "true" {
		list.Payments, list.Total, list.Warnings = nil, money.Amount(0).String(), nil
		return list, nil
	}
	if write != nil {
		var file bytes.Buffer
		if err = write(&file, bank.MakeListTable(list)); err != nil {
			return nil, err
		}
		list.File = file.Bytes()
	}
	if c == nil {
		s.queueLine(ctx, s.newLine(ctx, "transfers_instructed", bank.DescribeList(list), auditlog.ResultDone))
		return list, nil
	}
	return list, checkOutcome(s.proposeAudited(ctx, "transfers_instructed", bank.DescribeList(list), c))
}

// matchRequest is what an approval request keeps of an upload. The approver can compare the digest with the file's.
type matchRequest struct {
	SM3   string `json:"file_sm3"`
	Bytes int    `json:"file_bytes"`
	// LeftOut counts the rows that the mapping has skipped.
	LeftOut int   `json:"rows_left_out,omitempty"`
	Keep    []int `json:"rows_kept,omitempty"`

	skipped []string // see listSkipped
}

func (s *Server) matchStatement(w http.ResponseWriter, q *http.Request) (*change, error) {
	select {
	case s.uploads <- struct{}{}:
		defer func() { <-s.uploads }()
	default:
		return nil, refuseWith(code.RateLimited, "This node is reading another bank statement. Try again in a minute.",
			"本节点正在读取另一份银行对账单，请一分钟后重试。")
	}
	ctx, cancel := context.WithTimeout(q.Context(), uploadTimeout)
	defer cancel()
	in, err := readUpload(w, q)
	if err != nil {
		return nil, err
	}
	statement, about, err := parseStatement(ctx, in)
	if err != nil {
		return nil, err
	}
	c, err := s.Exchange.Clearer().Bank().PlanMatch(q.Context(), &statement, in.Keep...)
	if err != nil {
		return nil, refuseClearing(err)
	}
	sum := s.Suite.Sum(in.File)
	return &change{
		event: "statement_matched", object: c.From.String() + "/" + c.Until.String(), command: c,
		request: matchRequest{
			SM3: hex.EncodeToString(sum[:]), Bytes: len(in.File), LeftOut: about.LeftOut.Count, Keep: in.Keep,
			skipped: about.ListForApproval(admin.SkippedMax),
		},
	}, nil
}

func readUpload(w http.ResponseWriter, q *http.Request) (*admin.StatementUpload, error) {
	if err := requireType(q, "application/json"); err != nil {
		return nil, err
	}
	control, in := http.NewResponseController(w), new(admin.StatementUpload)
	_ = control.SetReadDeadline(time.Now().Add(uploadTimeout)) // without a connection nobody can stop sending
	err := decodeBody(w, q, uploadMax, in)
	_, isLong := errors.AsType[*http.MaxBytesError](err)
	switch {
	case isLong || len(in.File) > admin.StatementMax || len(in.Mapping) > mapping.FileMax:
		return nil, refuseInput(http.StatusRequestEntityTooLarge,
			"The statement is larger than 8 MiB, or its mapping is larger than 256 KiB. Export a shorter period.",
			"对账单超过 8 MiB，或其映射超过 256 KiB。请缩短导出期间。")
	case err != nil:
		return nil, refuseInvalid(
			"The upload is incomplete or invalid. Send a JSON object with the statement in base64 in the field file.",
			"上传的内容不完整或无效。请发送 JSON 对象，并在 file 字段中以 base64 提供对账单。")
	}
	_ = control.SetReadDeadline(time.Time{}) // an expired deadline would cancel the request
	return in, nil
}

// parseStatement also returns how the file was read.
func parseStatement(ctx context.Context, in *admin.StatementUpload) (bankfile.Statement, *spreadsheet.About, error) {
	m, err := mapping.Parse([]byte(cmp.Or(in.Mapping, "command: "+matchCommand)), matchCommand)
	if err != nil {
		return bankfile.Statement{}, nil, refuseFields(admin.FieldProblem{
			Field: "mapping", Reason: err.Error(), ReasonZH: err.Error(),
		})
	}
	statement, about, err := bankfile.Parse(ctx, in.File, m)
	switch {
	case err == nil:
		return statement, &about, nil
	case ctx.Err() != nil:
		return statement, nil, refuseInvalid(
			"The statement took too long to read. Export a shorter period.",
			"读取对账单用时过长，请缩短导出期间。")
	}
	out, layout := admin.Problems{Problems: listFileProblems(err)}, about.Mapping
	if doubt, ok := errors.AsType[*spreadsheet.DoubtError](err); ok {
		layout = doubt.Mapping
	}
	// One answer can settle the other questions, so only the first is asked.
	if questions := bankfile.Questions(err); len(questions) > 0 {
		if out.Question, err = describeQuestion(questions[0], &layout); err != nil {
			return statement, nil, err
		}
	}
	return statement, nil, refusalError{out}
}

// listFileProblems gives no advice about a problem that has a question, because its answers are the fix.
func listFileProblems(err error) []admin.FieldProblem {
	rows, ok := errors.AsType[*bankfile.RowsError](err)
	if !ok {
		text, prefix := bilingual.Describe(err), spreadsheet.ErrFile.Error()+": "
		if doubt, isDoubt := errors.AsType[*spreadsheet.DoubtError](err); isDoubt && len(doubt.Questions) > 0 {
			text = doubt.Reason
		}
		return []admin.FieldProblem{{
			Field: "file", Reason: strings.TrimPrefix(text.EN, prefix), ReasonZH: strings.TrimPrefix(text.ZH, prefix),
		}}
	}
	var all []admin.FieldProblem
	for _, e := range rows.Rows[:min(len(rows.Rows), rowErrorsMax)] {
		text := e.Describe()
		if e.Question != nil {
			text = e.DescribeCause()
		}
		all = append(all, admin.FieldProblem{Line: e.Row, Field: "file", Reason: text.EN, ReasonZH: text.ZH})
	}
	if rest := len(rows.Rows) - len(all); rest > 0 {
		more := bilingual.Format("%d more errors are not shown.", "另有 %d 个错误未列出。", rest)
		all = append(all, admin.FieldProblem{Field: "file", Reason: more.EN, ReasonZH: more.ZH})
	}
	return all
}

func describeQuestion(q *mapping.Question, layout *mapping.Mapping) (*admin.FileQuestion, error) {
	out := &admin.FileQuestion{Text: admin.Words(q.Text)}
	for _, a := range q.Answers {
		m := layout.Clone()
		m.Command, m.Reviewed = matchCommand, true
		m.Seen = nil // the console is never unattended
		m.Apply(a.Decisions...)
		text, err := m.Encode(nil)
		if err != nil {
			return nil, err
		}
		en := cmp.Or(a.Meaning.EN, a.Word)
		out.Answers = append(out.Answers, admin.FileAnswer{
			Meaning: admin.Words{EN: en, ZH: cmp.Or(a.Meaning.ZH, en)}, Proposed: a.Word == q.Proposed, Mapping: string(text),
		})
	}
	return out, nil
}

func (s *Server) reverseMatch(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.Reversal
	if err := readJSON(w, q, &in); err != nil {
		return nil, err
	}
	c, err := s.Exchange.Clearer().Bank().PlanReversal(q.Context(), in.ID)
	if err != nil {
		return nil, refuseClearing(err)
	}
	decides := func(s ledger.BankStep) bool { return s.Freed > 0 || s.Kind == admin.AsOther }
	if in.OnlyUndo && slices.ContainsFunc(c.Steps, decides) {
		return nil, refuseWith(code.WrongState, "This has already been undone. Read the clearing report again.",
			"该项已被冲正。请重新查看清算单。")
	}
	return &change{event: "match_reversed", object: in.ID, command: c, request: in}, nil
}

func (s *Server) assignEntries(w http.ResponseWriter, q *http.Request) (*change, error) {
	if err := requireType(q, "application/json"); err != nil {
		return nil, err
	}
	var in admin.Assignment
	if decodeBody(w, q, assignmentMax, &in) != nil || len(in.Decisions) == 0 {
		return nil, refuseInvalid(
			"The request is invalid or larger than 500 KiB. Send a JSON object with 1 to 1,000 items in the field decisions.",
			"请求无效或超过 500 KiB。请发送 JSON 对象，并在 decisions 字段中提供 1 至 1000 项决定。")
	}
	c, err := s.Exchange.Clearer().Bank().PlanDecisions(q.Context(), in.Decisions)
	if err != nil {
		return nil, refuseClearing(err)
	}
	object := in.Decisions[0].ID + "=" + in.Decisions[0].As
	if more := len(in.Decisions) - 1; more > 0 {
		object += " +" + strconv.Itoa(more)
	}
	return &change{event: "entries_assigned", object: object, command: c, request: in}, nil
}
