package accounts

// This file exports a month's claim by institution and purpose.

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/settlement/clearing"
)

// claimMax bounds the node's response, which has at most about 200,000 rows.
const claimMax = 256 << 20

func (c *clearingExport) exportClaim(ctx context.Context, p *cli.Program) error {
	var claim admin.Claim
	write := map[string]spreadsheet.PageWriter{
		".csv": spreadsheet.WriteCSV, ".xlsx": spreadsheet.WriteSheet,
	}[strings.ToLower(filepath.Ext(c.Out))]
	if write == nil || c.Movements || c.Peer != "" {
		return cli.UsageErrorf("--institutions needs an --out that ends in .xlsx or .csv, and no --movements or --peer")
	}
	if err := c.fetchClaim(ctx, p, &claim); err != nil {
		return err
	}
	if len(claim.Rounds) == 0 {
		return cli.UsageErrorf("%s has no clearing round: see gateway clearing show (该月尚无清算批次，请查看 gateway clearing show)",
			claim.Month)
	}
	err := cli.WriteExport(c.Out, func(w io.Writer) error { return write(w, clearing.MakeClaimTable(&claim)) })
	if err != nil {
		return err
	}
	p.Warn("本区共济人支付的款项不在其中，请从监管数据中一方为 local 的记录取得。 / " +
		"The file excludes this region's own payers. The supervision feed lists them with the side local.\n")
	return p.Print("%s: %d rows for %s, gross receivable %s\n", c.Out, len(claim.Rows), claim.Month, claim.Total.Net)
}

// fetchClaim waits as long as an export, because the node reads every payment of the month.
func (c *clearingExport) fetchClaim(ctx context.Context, p *cli.Program, claim *admin.Claim) error {
	ctx, cancel := context.WithTimeout(ctx, cli.ExportSilence)
	defer cancel()
	path := cli.ClearingPath + "/institutions?month=" + url.QueryEscape(c.Month)
	response, err := c.Remote.StartCall(ctx, cli.Call{Method: http.MethodGet, Path: path}) //nolint:bodyclose // by ReadBody
	if err != nil {
		return err
	}
	data, err := cli.ReadBody(response, claimMax)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return p.PrintRefusal(response.Status, data)
	}
	if err = json.Unmarshal(data, claim); err != nil {
		return cli.Errorf("failed to read the node's response: %w", err)
	}
	return nil
}
