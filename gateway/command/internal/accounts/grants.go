package accounts

// This file has the commands of gateway grants, and checks the file of an import.

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// GrantCommands are the commands of gateway grants.
type GrantCommands struct {
	Import grantsImport `cmd:"" help:"Take over the bindings, wallets and used amounts of an old system."`
	Export grantsExport `cmd:"" help:"Export the grants to a CSV file in the format of the import."`
}

type grantsExport struct{ bookDownload }

// Run writes the present grants.
func (e *grantsExport) Run(ctx context.Context, p *cli.Program) error {
	return e.downloadTo(ctx, p, admin.GrantExportPath)
}

type grantsImport struct {
	cli.RemoteFlags
	cli.ReasonFlag
	FileChoice

	File    string `arg:"" help:"CSV, TSV, XLSX or XLS file."`
	DryRun  bool   `help:"Only check the file, and its people if a node is specified."`
	Correct bool   `help:"Replace the values of rows that are already imported. Needs --reason."`

	AsOf            string `placeholder:"DAY" help:"Last day that the used amounts include, YYYY-MM-DD."`
	Funding         string `enum:",balance,virtual_limit" default:"" help:"Default for the rows without a remainder."`
	ZeroIsUnlimited bool   `help:"Read a limit of 0 as no limit."`

	Expect   map[string]string `mapsep:"," placeholder:"TOTAL=VALUE,…" help:"Control totals that the file must have."`
	Platform string            `placeholder:"NAME" help:"Platform that manages the grants. Default: any platform."`
	Result   string            `placeholder:"FILE" help:"Result file. Default: the file's name with .result.csv."`
	Wait     time.Duration     `help:"How long to wait for the approval, and for unavailable regions."`
}

var _ cli.OptionalRemote = (*grantsImport)(nil)

// IsNodeOptional implements cli.OptionalRemote.
func (i *grantsImport) IsNodeOptional() bool { return i.DryRun }

// Run reads the whole file first, and sends nothing if a row is invalid or a control total differs.
func (i *grantsImport) Run(ctx context.Context, p *cli.Program) error {
	if _, err := date.Parse(i.AsOf); i.AsOf != "" && err != nil {
		return cli.UsageErrorf("--%s: %w", "as-of", err)
	}
	if i.Correct && !i.DryRun && strings.TrimSpace(i.Reason) == "" {
		return cli.UsageErrorf("say why the imported values are wrong: add --reason")
	}
	var list *grantimport.List
	err := i.CheckFile(ctx, p, bilingual.Format("nothing was imported", "未导入任何内容"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			file := grantimport.File{
				Choice: choice, Path: i.File, AsOf: i.AsOf, Funding: i.Funding,
				ZeroIsUnlimited: i.ZeroIsUnlimited, Correct: i.Correct,
			}
			read, about, err := file.Read(refusals)
			list = read
			return about, err
		})
	if err == nil {
		err = i.checkTotals(p, &list.Totals)
	}
	switch {
	case err != nil:
		return err
	case list.Totals.Rows == 0:
		return errors.Join(p.PrintPair("the file has no bindings", "文件中没有绑定记录"), errEmptyFile)
	case i.Remote.Admin == "" && i.DryRun:
		return p.PrintPair("all rows are valid, and nothing was imported (dry run). Add --admin to check the people too.",
			"格式全部正确，未导入。加 --admin 可同时核对人员。")
	}
	return i.send(ctx, p, list)
}

// controlTotal is one sum of a file, under its name in --expect.
type controlTotal struct{ name, zh, value string }

func listTotals(t *ledger.ImportTotals) []controlTotal {
	return []controlTotal{
		{"rows", "行数", strconv.Itoa(t.Rows)},
		{"bindings", "未终止的绑定", strconv.Itoa(t.Open)},
		{"mandates", "代缴委托", strconv.Itoa(t.Mandates)},
		{"wallet_left", "钱包余额", t.WalletLeft.String()},
		{"used_year", "本年已用", t.UsedYear.String()},
		{"used_month", "本月已用", t.UsedMonth.String()},
		{"quota_used", "占用年度额度", t.QuotaUsed.String()},
	}
}

var (
	totalForm     = regexp.MustCompile(`^(0|[1-9][0-9]*)(\.[0-9]+)?$`)
	emptyFraction = regexp.MustCompile(`\.0+$|(\.[0-9]*[1-9])0+$`) // the zeros that do not change a number
)

// checkTotals prints the control totals, and compares them with --expect.
func (i *grantsImport) checkTotals(p *cli.Program, sum *ledger.ImportTotals) error {
	var err error
	var names []string
	values := map[string]string{}
	for _, t := range listTotals(sum) {
		err = errors.Join(err, p.Print("%s: %s\n", p.Out.SayPair(t.name, t.zh), t.value))
		names, values[t.name] = append(names, t.name), t.value
	}
	for _, name := range lists.Keys(i.Expect) {
		switch got, want := values[name], i.Expect[name]; {
		case got == "" || !totalForm.MatchString(want):
			return cli.UsageErrorf("--expect: write numbers, as in rows=120,wallet_left=300.75, for any of these names: %s",
				strings.Join(names, ", "))
		case emptyFraction.ReplaceAllString(got, "$1") != emptyFraction.ReplaceAllString(want, "$1"):
			err = errors.Join(err, cli.RefuseWith(
				"the control total %s is %s, not %s, so nothing was imported: check that the export is complete",
				"控制总数 %s 为 %s，而不是 %s，未导入任何内容：请核实导出是否完整", name, got, want))
		}
	}
	return err
}
