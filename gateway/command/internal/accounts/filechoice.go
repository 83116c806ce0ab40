package accounts

// This file has what all commands that read an office file share: flags, questions, mappings, progress and errors.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// FileChoice is embedded by each command that reads an office file. The command checks its file with one call:
//
//	err := c.checkFile(ctx, p, bilingual.Format("nothing was sent", "未提交任何内容"),
//		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
//			rows = nil // the function runs again after each round of answers
//			return spreadsheet.Each(c.File, spreadsheet.Options{Choice: choice, Columns: columns}, refusals, visit)
//		})
//
// CheckFile loads and saves the mapping, asks or proposes, shows progress, stops on a signal, and prints the summary
// and the grouped errors. If it returns nil, all rows of the last run were valid. A command that reads the file again
// to send it passes c.choice(), which has the answers and also stops on a signal.
type FileChoice struct {
	Sheet        string   `help:"Sheet to read, if the workbook has several lists."`
	IgnoreColumn []string `placeholder:"COLUMN" sep:"none" help:"Heading or letter of a column to ignore (repeatable)."`
	Mapping      string   `placeholder:"FILE" help:"Apply these saved decisions, and reject a changed layout."`
	SaveMapping  string   `placeholder:"FILE" help:"Save the layout and your answers, or a proposal to review."`

	decided mapping.Mapping
	today   date.Date
	done    <-chan struct{}
}

// FileReader reads a whole file without acting on it.
type FileReader func(spreadsheet.Choice, *spreadsheet.Refusals) (spreadsheet.About, error)

// reading is the result of one run of a FileReader.
type reading struct {
	about    spreadsheet.About
	refusals spreadsheet.Refusals
	err      error
	layout   mapping.Mapping // the decisions, with what is known of the file
	doubts   []doubt
}

// doubt is a question and the error that has raised it.
type doubt struct {
	*mapping.Question

	cause error
}

func (c *FileChoice) choice() spreadsheet.Choice {
	return spreadsheet.Choice{Sheet: c.Sheet, Ignore: c.IgnoreColumn, Mapping: c.decided, Today: c.today, Done: c.done}
}

// CheckFile is described at FileChoice. undone says what does not happen if the file is rejected.
func (c *FileChoice) CheckFile(ctx context.Context, p *cli.Program, undone bilingual.Text, read FileReader) error {
	c.today, c.done = date.Of(p.Now()), ctx.Done()
	if err := errors.Join(c.loadMapping(p), c.checkSaveTarget()); err != nil {
		return err
	}
	r, err := c.readAndAsk(ctx, p, read)
	if ctx.Err() != nil {
		return cli.RefuseWith("interrupted: "+undone.EN, "已中断，"+undone.ZH)
	}
	if err != nil {
		return errors.Join(err, cli.RefuseWith(undone.EN, undone.ZH))
	}
	if err = r.err; err == nil {
		p.Skipped = r.about.ListForApproval(admin.SkippedMax)
		err = p.Print("%s", r.about.Summary())
	}
	if err == nil && r.refusals.All > 0 {
		err = printProblems(p, &r.refusals, undone)
	}
	switch {
	case len(r.doubts) > 0:
		failed := c.propose(p, r, read)
		if errors.Is(err, errInvalidRows) {
			err = cli.RefuseWith("the file needs your decisions", "该文件需要您作出决定")
		}
		return errors.Join(err, failed)
	case r.err == nil && c.SaveMapping != "":
		return errors.Join(err, c.save(p, &r.layout, nil))
	case r.err == nil && c.Mapping != "" && len(c.decided.Header) == 0:
		tell(p, bilingual.Format(
			"The mapping has no header, so it cannot detect a changed layout. Complete it with --save-mapping.",
			"该映射没有 header，无法发现版式变化。请用 --save-mapping 补全。"))
	}
	return err
}

// printProblems calls no row invalid that only raises a question.
func printProblems(p *cli.Program, refusals *spreadsheet.Refusals, undone bilingual.Text) error {
	if refusals.Rows > 0 {
		return printRefusals(p, refusals, undone.EN, undone.ZH)
	}
	for _, r := range refusals.Kept {
		p.Warn("%v\n", r)
	}
	return errors.Join(errInvalidRows, p.PrintPair("the file raises questions: "+undone.EN, "文件有待确认的问题，"+undone.ZH))
}

func tell(p *cli.Program, t bilingual.Text) { _, _ = fmt.Fprintln(p.Stderr, p.Err.SayPair(t.EN, t.ZH)) }

func (c *FileChoice) loadMapping(p *cli.Program) error {
	c.decided = mapping.Mapping{Command: p.Command, Reviewed: true}
	if c.Mapping == "" {
		return nil
	}
	var err error
	c.decided, err = cli.ParseFile(c.Mapping, mapping.FileMax, func(text []byte) (mapping.Mapping, error) {
		return mapping.Parse(text, p.Command)
	})
	return err
}

// checkSaveTarget keeps a slip on the command line from overwriting the list or any other file.
func (c *FileChoice) checkSaveTarget() error {
	if c.SaveMapping == "" {
		return nil
	}
	old, err := textfile.Read(c.SaveMapping, mapping.FileMax)
	isMapping := len(old) == 0 || bytes.Contains(append([]byte("\n"), old...), []byte("\ncommand:"))
	if errors.Is(err, fs.ErrNotExist) || err == nil && isMapping {
		return nil
	}
	return cli.RefuseWith("--save-mapping: %s exists and is not a mapping: choose another name",
		"--save-mapping：%s 已存在且不是映射文件，请换一个文件名", c.SaveMapping)
}

func (c *FileChoice) readOnce(p *cli.Program, read FileReader) *reading {
	r, choice, counter := &reading{}, c.choice(), p.NewProgressBar("checking the file / 检查文件", 0)
	choice.Progress = counter.Count
	r.about, r.err = read(choice, &r.refusals)
	counter.End()
	r.layout = r.about.Mapping
	if e, ok := errors.AsType[*spreadsheet.DoubtError](r.err); ok {
		r.layout = e.Mapping
		for _, q := range e.Questions {
			r.doubts = append(r.doubts, doubt{q, e})
		}
	}
	for _, e := range r.refusals.Kept {
		isKnown := func(d doubt) bool { return d.Subject() == e.Question.Subject() }
		if r.err == nil && e.Question != nil && !slices.ContainsFunc(r.doubts, isKnown) {
			r.doubts = append(r.doubts, doubt{e.Question, e})
		}
	}
	return r
}

// readAndAsk reads the file until a terminal has no new questions. A question about a value is asked again only if
// its column has got another meaning.
func (c *FileChoice) readAndAsk(ctx context.Context, p *cli.Program, read FileReader) (*reading, error) {
	type topic struct {
		subject [2]mapping.Decision
		column  string
	}
	topicOf := func(d doubt) topic { return topic{d.Subject(), c.decided.Columns[d.Subject()[0].Column]} }
	answered := map[topic]bool{}
	for {
		r, before := c.readOnce(p, read), len(answered)
		isEarly := func(d doubt) bool { return !d.IsLast && !answered[topicOf(d)] }
		hasEarly := slices.ContainsFunc(r.doubts, isEarly)
		for _, d := range r.doubts {
			t := topicOf(d)
			// An answer about the header or about a whole column can settle the questions that follow it.
			isSettled := t.column != "" && t.column != r.layout.Columns[t.subject[0].Column] ||
				r.err != nil && len(answered) > before
			if p.Terminal == nil || answered[t] || isSettled || d.IsLast && hasEarly {
				continue
			}
			answer, err := askAbout(ctx, p, d)
			if err != nil {
				return r, err
			}
			c.applyAnswer(answer, t.subject[0].Column, t.column)
			answered[t] = true
		}
		if len(answered) > before {
			continue
		}
		if before > 0 && c.SaveMapping == "" {
			tell(p, bilingual.Format("To keep these answers, add --save-mapping FILE.", "如需保留这些回答，请加 --save-mapping 文件名。"))
		}
		return r, nil
	}
}

// applyAnswer stores an answer about a column that has had the given role. "These rows are valid" does not say what a
// value means in another role, so a new role drops those decisions.
func (c *FileChoice) applyAnswer(answer mapping.Answer, column, role string) {
	c.decided.Apply(answer.Decisions...)
	if c.decided.Columns[column] != role {
		maps.DeleteFunc(c.decided.Values[column], func(_, decision string) bool { return decision == mapping.Read })
	}
}

// askAbout repeats a question until the user chooses an answer. An empty line chooses nothing.
func askAbout(ctx context.Context, p *cli.Program, d doubt) (mapping.Answer, error) {
	p.Warn("\n%v\n", d.cause)
	for {
		line, err := p.AskLine(ctx, d.Prompt(p.Err.SayPair))
		if err != nil {
			return mapping.Answer{}, err
		}
		if line == "q" {
			return mapping.Answer{}, cli.RefuseWith("a question was not answered", "有问题未回答")
		}
		if answer, ok := d.Find(line); ok {
			return answer, nil
		}
	}
}

// propose prints a mapping with the likely answers, and saves it for review. While the header is in doubt, it reads on
// with those answers to find the further questions. What it reads is never used.
func (c *FileChoice) propose(p *cli.Program, r *reading, read FileReader) error {
	const roundsMax = 16
	var questions []*mapping.Question
	proposal := r.layout
	for range roundsMax {
		isOpen := false
		for _, d := range r.doubts {
			questions = append(questions, d.Question)
			proposal.Apply(d.Proposal()...)
			c.decided.Apply(d.Proposal()...)
			isOpen = isOpen || slices.Equal(d.Proposal(), d.Open)
		}
		if r.err == nil || isOpen {
			break
		}
		if r = c.readOnce(p, read); r.err != nil && len(r.doubts) == 0 {
			break
		}
		proposal = r.layout
		for _, d := range r.doubts {
			p.Warn("%v\n", d.cause)
		}
	}
	proposal.Reviewed = false
	text, err := proposal.Encode(questions)
	if err != nil {
		return err
	}
	first := bilingual.Format("Run the command in a terminal to answer the questions", "请在终端中运行本命令并回答问题")
	if p.Terminal != nil {
		first = bilingual.Format("Correct the file, or run the command again with other answers", "请更正文件，或重新运行并改选其他回答")
	}
	tell(p, bilingual.Format("%s. Or save this proposal with --save-mapping FILE, review it, and pass it with "+
		"--mapping FILE:", "%s；或用 --save-mapping 保存以下建议，核对后用 --mapping 传入：", first))
	_, _ = fmt.Fprintf(p.Stderr, "\n%s\n", text)
	if c.SaveMapping == "" {
		return nil
	}
	return c.save(p, &proposal, questions)
}

func (c *FileChoice) save(p *cli.Program, m *mapping.Mapping, questions []*mapping.Question) error {
	text, err := m.Encode(questions)
	if err == nil && len(text) > mapping.FileMax {
		err = cli.RefuseWith("it would exceed 256 KiB: remove unused columns from the file", "将超过256 KiB：请删除文件中不用的列")
	}
	if err == nil {
		err = cli.ReplaceFile(c.SaveMapping, text, 0o644)
	}
	if err != nil {
		return errors.Join(cli.RefuseWith("failed to save the mapping in %s", "无法把映射保存到 %s", c.SaveMapping), err)
	}
	tell(p, bilingual.Text{EN: "The mapping was saved in " + c.SaveMapping, ZH: "映射已保存到 " + c.SaveMapping})
	return nil
}
