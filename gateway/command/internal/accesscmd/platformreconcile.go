package accesscmd

// This file has gateway platforms reconcile, with which a platform proves its books.

import (
	"context"
	"errors"
	"net/http"
	"runtime/debug"
	"strings"

	"gongji/gateway/command/internal/accounts"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/platformbooks"
	"gongji/gateway/internal/support/webproxy"
	"gongji/internal/bilingual"
)

type platformReconcile struct {
	platformConnection
	accounts.FileChoice

	File     string `arg:"" help:"Your books as CSV or Excel, with one row for each bill."`
	Platform string `placeholder:"NAME" help:"Another platform that the key acts for."`
}

// keptConnections saves a TLS handshake for each of thousands of requests. They only read, so net/http may resend them.
type keptConnections struct{ *http.Transport }

// RoundTrip names the proxy in an error, as webproxy.Transport does.
func (k *keptConnections) RoundTrip(q *http.Request) (*http.Response, error) {
	response, err := k.Transport.RoundTrip(q)
	return response, webproxy.Explain(q, err)
}

// Help describes the file.
func (*platformReconcile) Help() string {
	return "The columns are day (Beijing time), institution, bill_id, amount, cash and relatives. " +
		"Enter the three amounts after all returns. The relatives' share includes shortfalls and others_paid. " +
		"An optional payment_id finds a payment that lost its bill ID in a restore. " +
		"An optional visit_region skips the rows of other regions.\n\n" +
		"The national headings are setl_time, fixmedins_code, setl_id, psn_cash_pay, acct_mulaid_pay and " +
		"mdtrtarea_admvs, or their Chinese names. psn_part_amt and acct_pay can replace amount.\n\n" +
		"Cash plus share must equal the amount, and the share must equal what the gateway has paid until now. " +
		"The file must have every paid bill of its days. The exit status is 0 only if there is no difference."
}

// Run prints each finding, and returns ErrRefused if there is a difference.
func (c *platformReconcile) Run(ctx context.Context, p *cli.Program) error {
	kept := &keptConnections{webproxy.NewDirect(nil)}
	kept.Proxy = http.ProxyFromEnvironment
	kept.MaxConnsPerHost, kept.MaxIdleConnsPerHost = platformbooks.Connections, platformbooks.Connections
	defer kept.CloseIdleConnections()
	gateway, err := c.openClient(p, kept)
	if err != nil {
		return err
	}
	books, err := c.readBooks(ctx, p)
	if err != nil {
		return err
	}
	bar := p.NewProgressBar("reading daily bills / 读取日对账单", int(date.Of(p.Now())-books.First)+2)
	bar.Advance(0)
	var comparison *platformbooks.Comparison
	err = c.watchConnections(ctx, p, func(ctx context.Context) error {
		comparison, err = books.Fetch(ctx, gateway, c.Platform, func() {
			bar.Advance(1)
			debug.FreeOSMemory() // Otherwise several days' downloads are in memory at once.
		})
		return err
	})
	bar.End()
	if err != nil {
		return explainRejection(p, err)
	}
	if comparison.Compared == 0 {
		return cli.RefuseWith("every row is of another visit region than %s, so nothing was compared: check --url",
			"所有行的就医地都不是 %s，未进行对账：请检查 --url", comparison.Region)
	}
	differences := 0
	for f, failed := range comparison.Findings(ctx) {
		if failed == nil {
			failed = p.Print("%s\n", strings.Join(p.Out.SayLines(f.EN, f.ZH), "\n"))
		}
		if failed != nil {
			return failed
		}
		if f.IsDifference {
			differences++
		}
	}
	err = p.PrintPair("Region %s, %s to %s. Rows compared: %d. Rows of other regions: %d. Differences: %d.",
		"统筹区 %s，%s 至 %s：已核对 %d 行，其他就医地 %d 行，差异 %d 处。",
		comparison.Region, books.First, books.Last, comparison.Compared, comparison.Elsewhere, differences)
	if differences > 0 {
		return errors.Join(err, cli.RefuseWith("the books differ from the gateway", "账目与网关不一致"))
	}
	return err
}

func (c *platformReconcile) readBooks(ctx context.Context, p *cli.Program) (*platformbooks.Books, error) {
	var books *platformbooks.Books
	err := c.CheckFile(ctx, p.OnStderr(), bilingual.Format("nothing was compared", "未进行对账"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			read, about, err := platformbooks.Read(c.File, choice, refusals)
			books = read
			return about, err
		})
	switch {
	case err != nil:
		return nil, err
	case books.First == 0:
		return nil, cli.RefuseWith("the file has no bills, and so names no day to compare: check the export",
			"文件中没有账单，无法确定对账日期：请检查导出结果")
	case books.First < date.Of(p.Now()).AddDays(-ledger.RequestDays):
		return nil, cli.RefuseWith("the file's first day, %s, is more than %d days ago: correct or remove its rows",
			"文件中最早的日期 %s 距今超过 %d 天：请更正或删除相应的行", books.First, ledger.RequestDays)
	}
	return books, nil
}
