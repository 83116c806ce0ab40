package accounts

// This file has the commands for the table of designated institutions.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/institutionfile"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

const institutionsPath = "/admin/v1/institutions"

// InstitutionCommands are the commands of gateway institutions.
type InstitutionCommands struct {
	Import InstitutionsImport `cmd:"" help:"Check a list of institutions, and import it into a running region."`
	List   institutionsList   `cmd:"" help:"List the institutions in the table."`
	Show   institutionsShow   `cmd:"" help:"Show the institution that a payment with this code finds."`
}

// InstitutionsImport is the command gateway institutions import.
type InstitutionsImport struct {
	cli.RemoteFlags
	FileChoice

	File        string   `arg:"" help:"CSV, TSV, XLSX or XLS file."`
	DryRun      bool     `xor:"mode" help:"Only check the file. No node is contacted."`
	Compare     bool     `xor:"mode" help:"Show what the import would change, and change nothing."`
	Kind        string   `enum:",hospital,pharmacy,tax,insurer" default:"" help:"Kind of the rows that have none."`
	Purposes    []string `placeholder:"PURPOSE" help:"Purposes of the rows that have none, such as drug,device."`
	Action      string   `enum:"put,remove" default:"put" help:"Action of the rows that have none: put or remove."`
	Replace     bool     `help:"The file is the complete list: remove the institutions that it lacks."`
	MaxRemovals int      `default:"100" placeholder:"N" help:"Stop if --replace would remove more than N."`
}

// IsOffline implements cli.RemoteCommand.
func (i *InstitutionsImport) IsOffline() bool { return i.DryRun }

// Run checks the whole file first. If one row is invalid, nothing is imported.
func (i *InstitutionsImport) Run(ctx context.Context, p *cli.Program) error {
	if !i.DryRun && i.Remote.Admin == "" {
		return cli.UsageErrorf("specify the node with --admin URL, or use --dry-run to check the file without a node")
	}
	request, err := i.ReadFile(ctx, p)
	if err != nil {
		return err
	}
	if i.DryRun {
		return p.Print("all rows are valid, and nothing was imported (dry run) / 全部正确，未导入\n")
	}
	if err = i.preview(ctx, p, request); err != nil {
		return err
	}
	if i.Compare {
		return p.Print("nothing was changed (--compare) / 仅比对，未做更改\n")
	}
	switch _, err = i.Remote.RetryPost(ctx, p, institutionsPath, request); {
	case errors.Is(err, cli.ErrWaits):
		return errors.Join(err, printRunAgain(p))
	case errors.Is(err, cli.ErrRejected):
		return err
	case err != nil:
		return cli.Errorf("the import did not finish, and it is safe to repeat it / 导入未完成，可以重新提交: %w", err)
	}
	return p.Print("the import is complete / 导入完成\n")
}

// preview prints what the import would change. It fails if an institution would still be paid after its removal.
func (i *InstitutionsImport) preview(ctx context.Context, p *cli.Program, request admin.InstitutionImport) error {
	answer, err := i.Remote.RetryPost(ctx, p, institutionsPath+"/check", request)
	if err != nil {
		return err
	}
	var changes admin.InstitutionChanges
	if err = json.Unmarshal(answer, &changes); err != nil {
		return cli.Errorf("failed to read the node's response: %w", err)
	}
	if len(changes.StillInRules) > 0 {
		return cli.RefuseWith("the rules still designate %s, so nothing was imported: first remove the codes from the "+
			"rules with gateway rules apply, or end them with valid_until instead",
			"规则中仍列有 %s，未导入任何机构：请先用 gateway rules apply 从规则中删除，或改用 valid_until 终止",
			strings.Join(changes.StillInRules, ", "))
	}
	return p.Print("%s", describeChanges(p.Out, &changes))
}

// ReadFile prints how the file was read and what it contains.
func (i *InstitutionsImport) ReadFile(ctx context.Context, p *cli.Program) (admin.InstitutionImport, error) {
	out := admin.InstitutionImport{Replace: i.Replace, MaxRemovals: i.MaxRemovals}
	file := institutionfile.File{Path: i.File, Kind: i.Kind, Action: i.Action}
	for _, word := range i.Purposes {
		if !policy.Purpose(word).Openable() {
			return out, cli.UsageErrorf("--purposes: %q is not one of %v", word, policy.Purposes())
		}
		file.Purposes = append(file.Purposes, policy.Purpose(word))
	}
	var list institutionfile.List
	err := i.CheckFile(ctx, p, bilingual.Format("nothing was imported", "未导入任何机构"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			var err error
			file.Choice = choice
			list, err = file.Read(refusals)
			return list.About, err
		})
	switch {
	case err != nil:
		return out, err
	case len(list.Put)+len(list.Remove) == 0:
		return out, errors.Join(p.Print("the file has no institutions / 文件中没有机构\n"), errEmptyFile)
	}
	out.Remove = list.Remove
	for n := range list.Put {
		out.Put = append(out.Put, institutionfile.Document(&list.Put[n]))
	}
	return out, printInstitutionSummary(p, &out)
}

// printInstitutionSummary shows the first entries as they were understood, so that the user notices a misread column.
func printInstitutionSummary(p *cli.Program, in *admin.InstitutionImport) error {
	const shown = 5
	removed := strconv.Itoa(len(in.Remove))
	if in.Replace {
		removed = p.Out.Text("all other institutions of the table / 表内其余所有机构")
	}
	text := p.Out.Sprintf("to add or update / 新增或变更: %d\nto remove / 删除: %s\n", len(in.Put), removed)
	if len(in.Put) > 0 {
		text += p.Out.Text("first rows / 前几行:\n") + formatInstitutions(p.Out, in.Put[:min(len(in.Put), shown)])
	}
	return p.Print("%s", text)
}

func describeChanges(v cli.Voice, c *admin.InstitutionChanges) string {
	const shown = 20
	text := v.Sprintf("added / 新增: %d\nchanged / 变更: %d\nunchanged / 未变: %d\nremoved / 删除: %d\n"+
		"institutions in the table / 表内机构数: %d\n", c.Added, c.Changed, c.Unchanged, c.Removed, c.Total)
	if c.Digest != "" {
		text += v.Sprintf("digest of the list / 名单摘要: %s\n", c.Digest)
	}
	if n := len(c.Absent); n > 0 {
		text += fmt.Sprintf("%s: %d (%s)\n", v.Text("codes to remove that the table does not have / 表中没有的待删代码"),
			n, strings.Join(c.Absent[:min(n, shown)], ", "))
	}
	return text
}

func formatInstitutions(v cli.Voice, list []admin.Institution) string {
	rows := [][]string{v.Headings("CODE", "KIND", "FROM", "UNTIL", "NAME", "PURPOSES")}
	for _, x := range list {
		rows = append(rows, []string{
			x.Code, x.Kind, cmp.Or(x.ValidFrom, "-"), cmp.Or(x.ValidUntil, "-"), x.Name, strings.Join(x.Purposes, ","),
		})
	}
	return cli.FormatTable(rows)
}

type institutionsList struct {
	cli.RemoteList

	Contains string `placeholder:"TEXT" help:"List only those whose code or name contains this text."`
	After    string `placeholder:"CODE" help:"Start after this code."`
	Limit    int    `default:"100" help:"Maximum number of institutions, up to 5000."`
}

// Run prints one page.
func (l *institutionsList) Run(ctx context.Context, p *cli.Program) error {
	path := institutionsPath + "?" +
		url.Values{"contains": {l.Contains}, "after": {l.After}, "limit": {strconv.Itoa(l.Limit)}}.Encode()
	if l.WantsJSON() {
		return l.Remote.CopyAnswer(ctx, p, path)
	}
	page, err := cli.GetAnswer[admin.Institutions](ctx, p, l.Remote, path)
	if err != nil {
		return err
	}
	text := formatInstitutions(p.Out, page.Institutions)
	if page.Next != "" {
		text += p.Out.Text("for the next page, add / 下一页请加 --after ") + page.Next + "\n"
	}
	return p.Print("%s%[2]d in the table, and %[3]d in the rules (not listed here) / 表内%[2]d家，规则中%[3]d家（此处不列出）\n",
		text, page.Total, page.InRules)
}

type institutionsShow struct {
	cli.RemoteList

	Code string `arg:"" help:"Institution code."`
}

// Run prints the entry, its source, and whether it is valid today.
func (s *institutionsShow) Run(ctx context.Context, p *cli.Program) error {
	path := institutionsPath + "/" + url.PathEscape(s.Code)
	if s.WantsJSON() {
		return s.Remote.CopyAnswer(ctx, p, path)
	}
	e, err := cli.GetAnswer[admin.InstitutionEntry](ctx, p, s.Remote, path)
	if err != nil {
		return err
	}
	validity := p.Out.Text("valid today / 今日有效")
	if !e.ValidToday {
		validity = p.Out.Text("NOT valid today / 今日无效")
	}
	return p.Print("%ssource / 来源: %s\n%s\n", formatInstitutions(p.Out, []admin.Institution{e.Institution}), e.Source,
		validity)
}
