package command

// This file has the commands for the table of designated institutions.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/institutionfile"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/support/bilingual"
)

const institutionsPath = "/admin/v1/institutions"

type institutions struct {
	Import institutionsImport `cmd:"" help:"Check a list of institutions, and import it into a running region."`
	List   institutionsList   `cmd:"" help:"List the institutions in the table."`
	Show   institutionsShow   `cmd:"" help:"Show the institution that a payment with this code finds."`
}

type institutionsImport struct {
	remote
	fileChoice

	File        string   `arg:"" help:"CSV, TSV, XLSX or XLS file."`
	DryRun      bool     `xor:"mode" help:"Only check the file. No node is contacted."`
	Compare     bool     `xor:"mode" help:"Show what the import would change, and change nothing."`
	Kind        string   `enum:",hospital,pharmacy,tax,insurer" default:"" help:"Kind of the rows that have none."`
	Purposes    []string `placeholder:"PURPOSE" help:"Purposes of the rows that have none, such as drug,device."`
	Action      string   `enum:"put,remove" default:"put" help:"Action of the rows that have none: put or remove."`
	Replace     bool     `help:"The file is the complete list: remove the institutions that it lacks."`
	MaxRemovals int      `default:"100" placeholder:"N" help:"Stop if --replace would remove more than N."`
}

func (i *institutionsImport) isOffline() bool { return i.DryRun }

// Run checks the whole file first. If one row is invalid, nothing is imported.
func (i *institutionsImport) Run(ctx context.Context, p *Program) error {
	if !i.DryRun && i.Admin == "" {
		return usageErrorf("specify the node with --admin URL, or use --dry-run to check the file without a node")
	}
	request, err := i.readFile(ctx, p)
	if err != nil {
		return err
	}
	if i.DryRun {
		return p.print("all rows are valid, and nothing was imported (dry run) / 全部正确，未导入\n")
	}
	path, result := institutionsPath, p.out.Text("the import is complete / 导入完成")
	if i.Compare {
		path, result = path+"/check", p.out.Text("nothing was changed (--compare) / 仅比对，未做更改")
	}
	answer, err := i.retryPost(ctx, p, path, request)
	if errors.Is(err, errRejected) {
		return err
	}
	if err != nil {
		return errorf("the import did not finish, and it is safe to repeat it / 导入未完成，可以重新提交: %w", err)
	}
	var changes admin.InstitutionChanges
	if err = json.Unmarshal(answer, &changes); err != nil {
		return errorf("failed to read the node's response: %w", err)
	}
	return p.print("%s%s\n", p.out.describeChanges(&changes), result)
}

// readFile prints how the file was read and what it contains.
func (i *institutionsImport) readFile(ctx context.Context, p *Program) (admin.InstitutionImport, error) {
	out := admin.InstitutionImport{Replace: i.Replace, MaxRemovals: i.MaxRemovals}
	file := institutionfile.File{Path: i.File, Kind: i.Kind, Action: i.Action}
	for _, word := range i.Purposes {
		if !policy.Purpose(word).Openable() {
			return out, usageErrorf("--purposes: %q is not one of %v", word, policy.Purposes())
		}
		file.Purposes = append(file.Purposes, policy.Purpose(word))
	}
	var list institutionfile.List
	err := i.checkFile(ctx, p, bilingual.Text{EN: "nothing was imported", ZH: "未导入任何机构"},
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
		return out, errors.Join(p.print("the file has no institutions / 文件中没有机构\n"), errEmptyFile)
	}
	out.Remove = list.Remove
	for n := range list.Put {
		out.Put = append(out.Put, institutionfile.Document(&list.Put[n]))
	}
	return out, p.printInstitutionSummary(&out)
}

// printInstitutionSummary shows the first entries as they were understood, so that the user notices a misread column.
func (p *Program) printInstitutionSummary(in *admin.InstitutionImport) error {
	const shown = 5
	text := p.out.Sprintf("to add or update / 新增或变更: %d\nto remove / 删除: %d\n", len(in.Put), len(in.Remove))
	if len(in.Put) > 0 {
		text += p.out.Text("first rows / 前几行:\n") + p.out.formatInstitutions(in.Put[:min(len(in.Put), shown)])
	}
	return p.print("%s", text)
}

func (v voice) describeChanges(c *admin.InstitutionChanges) string {
	const shown = 20
	text := v.Sprintf("added / 新增: %d\nchanged / 变更: %d\nunchanged / 未变: %d\nremoved / 删除: %d\n"+
		"institutions in the table / 表内机构数: %d\n", c.Added, c.Changed, c.Unchanged, c.Removed, c.Total)
	note := func(codes []string, what string) {
		if len(codes) > 0 {
			text += fmt.Sprintf("%s: %d (%s)\n", what, len(codes), strings.Join(codes[:min(len(codes), shown)], ", "))
		}
	}
	note(c.Absent, v.Text("codes to remove that the table does not have / 表中没有的待删代码"))
	note(c.StillInRules, v.Text("WARNING: the rules still designate these institutions, so remove them there too / "+
		"注意：规则中仍列有这些机构，请同时从规则中删除"))
	return text
}

func (v voice) formatInstitutions(list []admin.Institution) string {
	rows := [][]string{v.headings("CODE", "KIND", "FROM", "UNTIL", "NAME", "PURPOSES")}
	for _, x := range list {
		rows = append(rows, []string{
			x.Code, x.Kind, cmp.Or(x.ValidFrom, "-"), cmp.Or(x.ValidUntil, "-"), x.Name, strings.Join(x.Purposes, ","),
		})
	}
	return formatTable(rows)
}

type institutionsList struct {
	remoteList

	Contains string `placeholder:"TEXT" help:"List only those whose code or name contains this text."`
	After    string `placeholder:"CODE" help:"Start after this code."`
	Limit    int    `default:"100" help:"Maximum number of institutions, up to 5000."`
}

// Run prints one page.
func (l *institutionsList) Run(ctx context.Context, p *Program) error {
	path := institutionsPath + "?" +
		url.Values{"contains": {l.Contains}, "after": {l.After}, "limit": {strconv.Itoa(l.Limit)}}.Encode()
	if l.wantsJSON() {
		return l.copyAnswer(ctx, p, path)
	}
	page, err := fetchAnswer[admin.Institutions](ctx, p, l.remote, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	text := p.out.formatInstitutions(page.Institutions)
	if page.Next != "" {
		text += p.out.Text("for the next page, add / 下一页请加 --after ") + page.Next + "\n"
	}
	return p.print("%s%[2]d in the table, and %[3]d in the rules (not listed here) / 表内%[2]d家，规则中%[3]d家（此处不列出）\n",
		text, page.Total, page.InRules)
}

type institutionsShow struct {
	remoteList

	Code string `arg:"" help:"Institution code."`
}

// Run prints the entry, its source, and whether it is valid today.
func (s *institutionsShow) Run(ctx context.Context, p *Program) error {
	path := institutionsPath + "/" + url.PathEscape(s.Code)
	if s.wantsJSON() {
		return s.copyAnswer(ctx, p, path)
	}
	e, err := fetchAnswer[admin.InstitutionEntry](ctx, p, s.remote, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	validity := p.out.Text("valid today / 今日有效")
	if !e.ValidToday {
		validity = p.out.Text("NOT valid today / 今日无效")
	}
	return p.print("%ssource / 来源: %s\n%s\n", p.out.formatInstitutions([]admin.Institution{e.Institution}), e.Source,
		validity)
}
