package accounts

// This file has the command that imports a list of insured persons into the embedded book of a running region.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/peoplefile"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// PeopleCommands are the commands about the insured persons of a region.
type PeopleCommands struct {
	Import peopleImport `cmd:"" help:"Check a list of insured persons, and import it into a running region."`
	Event  peopleEvent  `cmd:"" help:"Enter one life event: a move, a death or a new identity number."`
	Events peopleEvents `cmd:"" help:"Enter a daily file of life events."`
}

// peoplePerCall is how many persons one call has.
const peoplePerCall = 2000

// Errors that follow the summary of an input file.
var (
	errEmptyFile   = cli.RefuseWith("nothing to send: check the file and --sheet", "没有可提交的内容：请核对文件和 --sheet")
	errInvalidRows = cli.RefuseWith("correct the rows above, and run the command again", "请更正上述各行后重新执行")
)

type peopleImport struct {
	cli.RemoteFlags
	FileChoice

	File   string `arg:"" help:"CSV, TSV, XLSX or XLS file."`
	DryRun bool   `help:"Only check the file. No node is contacted."`
	Scheme string `enum:",310,390" default:"" help:"Scheme of all persons if the file has none: 310 or 390."`
	Status string `enum:",1,2,4" default:"" help:"Insurance status of all persons if the file has none: 1, 2 or 4."`

	Correct bool   `help:"Only replace wrong opening balances. Needs a second operator. --dry-run shows them."`
	Reason  string `placeholder:"TEXT" help:"Why the opening balances were wrong. Required with --correct."`
}

// IsOffline implements cli.RemoteCommand.
func (i *peopleImport) IsOffline() bool { return i.DryRun && !i.Correct }

// Run reads the whole file first, and checks all persons with the region: if one row is wrong, nobody is imported.
// Persons who are there already keep their balance, so a file that was sent in part can be sent again.
func (i *peopleImport) Run(ctx context.Context, p *cli.Program) error {
	if !i.DryRun && i.Correct == (i.Reason == "") {
		return cli.UsageErrorf("--correct and --reason require each other / --correct 须与 --reason 同用")
	}
	if !i.IsOffline() && i.Remote.Admin == "" {
		return cli.UsageErrorf("specify the node with --admin URL, or use --dry-run to check the file without a node")
	}
	file := peoplefile.File{Path: i.File, Scheme: i.Scheme, Status: i.Status}
	var sum peoplefile.Summary
	err := i.CheckFile(ctx, p, bilingual.Text{EN: nobodyImported, ZH: nobodyImportedZH},
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			var err error
			file.Choice = choice
			sum, err = file.Each(refusals, func(int, config.Person) error { return nil })
			return sum.About, err
		})
	if err != nil {
		return err
	}
	file.Choice = i.choice()
	if err = printPeopleSummary(p, &sum); err != nil {
		return err
	}
	if sum.People == 0 {
		return errors.Join(p.Print("the file has no persons / 文件中没有人员\n"), errEmptyFile)
	}
	if i.IsOffline() {
		return p.Print("all rows are valid, and nobody was imported (dry run) / 全部正确，未导入\n")
	}
	return i.importPeople(ctx, p, file, sum.People)
}

// printRefusals prints what is wrong with a file of an office, and what was therefore not done.
func printRefusals(p *cli.Program, refusals *spreadsheet.Refusals, result, resultZH string) error {
	for _, r := range refusals.Kept {
		p.Warn("%v\n", r)
	}
	en, zh := fmt.Sprintf("%d rows are invalid", refusals.Rows), fmt.Sprintf("%d行有误", refusals.Rows)
	if refusals.Rows == 1 {
		en = "1 row is invalid"
	}
	if rest := refusals.Rest(); rest > 0 {
		en += fmt.Sprintf(" (errors not shown: %d)", rest)
		zh += fmt.Sprintf("（另有%d条未列出）", rest)
	}
	return errors.Join(errInvalidRows, p.Print("%s\n", p.Out.SayPair(en+": "+result, zh+"，"+resultZH)))
}

// What is said of a list with wrong rows.
const (
	nobodyImported   = "nobody was imported"
	nobodyImportedZH = "未导入任何人"
)

func printPeopleSummary(p *cli.Program, s *peoplefile.Summary) error {
	var text strings.Builder
	text.WriteString(p.Out.Sprintf("persons / 人数: %d\n", s.People))
	for _, d := range []struct {
		what  string
		count map[string]int
		codes []spreadsheet.Code
	}{
		{p.Out.Text("scheme / 险种"), s.Schemes, peoplefile.Schemes()},
		{p.Out.Text("status / 参保状态"), s.Status, peoplefile.Statuses()},
	} {
		for _, c := range d.codes {
			if n := d.count[c.Value]; n > 0 {
				text.WriteString(p.Out.Sprintf("%s %s %s: %d\n", d.what, c.Value, c.Words[0], n))
			}
		}
	}
	text.WriteString(p.Out.Sprintf("total balance / 余额合计: %s\n", s.Balance))
	return p.Print("%s", text.String())
}

// RefuseMissingOpenings rejects the rows of new accounts whose annual quota would be a guess. It returns nil if
// there are none.
func RefuseMissingOpenings(rows *spreadsheet.Rows) error {
	if rows.Count == 0 {
		return nil
	}
	return cli.RefuseWith("the region's rules need the opening balance of each new account (rows %s): fill the column "+
		"year_opening, with 0 for an account that was opened this year",
		"第%s行没有年初余额，而本统筹区的规则需要该值：请填写年初余额列，本年新开的账户填 0", rows)
}

// peopleComparison collects how a list differs from the accounts that the region already has.
type peopleComparison struct {
	refusals                     spreadsheet.Refusals
	balances, openings, standing spreadsheet.Rows
	noOpening                    spreadsheet.Rows
	existing                     int
	corrections                  []openingRow
	parts                        []admin.PeoplePart
}

func (c *peopleComparison) add(rows []int, answer []byte) error {
	var out admin.RenamedPeople
	if err := json.Unmarshal(answer, &out); err != nil {
		return cli.Errorf("failed to read the node's response: %w", err)
	}
	each := func(places []int, add func(row int)) {
		for _, at := range places {
			if at >= 0 && at < len(rows) {
				add(rows[at])
			}
		}
	}
	if out.Part != nil {
		c.parts = append(c.parts, *out.Part)
	}
	each(out.Renamed, func(row int) {
		c.refusals.Add(&spreadsheet.RowError{
			Row: row, Reason: bilingual.Format(
				"the region has this identity number under a different name, or has replaced it with a new number",
				"本地区已有该证件号码，但姓名不同，或该号码已变更"),
			Fix: bilingual.Format(
				"correct the list, or enter the new name with gateway book post", "请更正名单，或用gateway book post办理更名"),
		})
	})
	each(out.NoOpening, c.noOpening.Add)
	if out.Existing != nil {
		c.existing += out.Existing.Count
		each(out.Existing.OtherBalance, c.balances.Add)
		shown := out.Existing.Corrections
		each(out.Existing.OtherOpening, func(row int) {
			if c.openings.Add(row); len(shown) > 0 {
				c.corrections, shown = append(c.corrections, openingRow{shown[0], row}), shown[1:]
			}
		})
		each(out.Existing.OtherStanding, c.standing.Add)
	}
	return nil
}

func (c *peopleComparison) summary(v cli.Voice) string {
	var text strings.Builder
	if c.existing > 0 {
		text.WriteString(v.Sprintf("persons who already have an account / 已有账户的人数: %d\n", c.existing))
	}
	for _, d := range []struct {
		rows   *spreadsheet.Rows
		format string
	}{
		{&c.balances, "balances that differ from the stored ones and are NOT changed: %[1]d (rows %[2]s). To change a " +
			"balance, use gateway book post / %[1]d人的余额与已存余额不同，不予更新（第%[2]s行）；如需调整请用gateway book post\n"},
		{&c.openings, "opening balances that differ from the stored ones and are NOT changed: %[1]d (rows %[2]s). To " +
			"replace them, add --correct / %[1]d人的年初余额与已存数据不同，不予更新（第%[2]s行）；如需替换请加--correct\n"},
		{&c.standing, "persons whose scheme or status changes: %[1]d (rows %[2]s) / %[1]d人的险种或参保状态将更新（第%[2]s行）\n"},
	} {
		if d.rows.Count > 0 {
			text.WriteString(v.Sprintf(d.format, d.rows.Count, d.rows))
		}
	}
	return text.String()
}

// importPeople checks all persons with the region, and then imports them.
func (i *peopleImport) importPeople(ctx context.Context, p *cli.Program, file peoplefile.File, total int) error {
	to := i.Remote
	var compared peopleComparison
	b := p.NewProgressBar("checking with the region / 与本地区核对", total)
	err := sendPeople(ctx, file, func(rows []int, list config.People) error {
		answer, err := to.RetryPost(ctx, p, "/admin/v1/people/check", list)
		if err != nil {
			return err
		}
		b.Advance(len(rows))
		return compared.add(rows, answer)
	})
	b.End()
	if err != nil {
		return err
	}
	if compared.refusals.All > 0 {
		return printRefusals(p, &compared.refusals, nobodyImported, nobodyImportedZH)
	}
	if i.Correct {
		return i.correctOpenings(ctx, p, &compared)
	}
	if err = cmp.Or(RefuseMissingOpenings(&compared.noOpening), p.Print("%s", compared.summary(p.Out))); err != nil {
		return err
	}
	path, err := i.requestImport(ctx, p, compared.parts)
	if err != nil {
		return err
	}
	done := 0
	b = p.NewProgressBar("importing / 导入", total)
	err = sendPeople(ctx, file, func(rows []int, list config.People) error {
		_, failed := to.RetryPost(ctx, p, path, list)
		if failed == nil {
			done += len(rows)
			b.Advance(len(rows))
		}
		return failed
	})
	b.End()
	if err != nil {
		return cli.Errorf("only %d of %d persons were imported, so send the same file again to import the rest "+
			"/ 已导入%d人，共%d人；请重新提交同一文件以导入其余人员: %w", done, total, done, total, err)
	}
	return p.Print("imported %d persons / 已导入%d人\n", done, done)
}

// requestImport returns the path that imports the list, or ErrWaits if a second operator must approve it first.
func (i *peopleImport) requestImport(ctx context.Context, p *cli.Program, parts []admin.PeoplePart) (string, error) {
	const path = "/admin/v1/people"
	answer, err := i.Remote.RetryPost(ctx, p, admin.PeopleImportsPath, admin.PeopleImport{Parts: parts})
	if err != nil {
		return "", err
	}
	var state admin.GrantImportState
	if err = json.Unmarshal(answer, &state); err != nil {
		return "", cli.Errorf("failed to read the node's response: %w", err)
	}
	if err = p.Print("digest of the list / 名单摘要: %s\n", state.ImportID); err == nil && state.Act != nil {
		err = errors.Join(p.PrintAct(state.Act), printRunAgain(p))
	}
	return path + "?import_id=" + url.QueryEscape(state.ImportID), err
}

// sendPeople reads a file that was checked before, and sends as many persons at a time as one call may have.
func sendPeople(ctx context.Context, file peoplefile.File, send func(rows []int, list config.People) error) error {
	var refusals spreadsheet.Refusals
	var rows []int
	var list config.People
	_, err := file.Each(&refusals, func(row int, p config.Person) error {
		rows, list.People = append(rows, row), append(list.People, p)
		if len(rows) < peoplePerCall {
			return ctx.Err()
		}
		err := send(rows, list)
		rows, list.People = rows[:0], list.People[:0]
		return err
	})
	if err == nil && refusals.All > 0 {
		err = cli.RefusedErrorf("the file changed while it was being read / 文件在读取期间被改动")
	}
	if err != nil || len(rows) == 0 {
		return err
	}
	return send(rows, list)
}
