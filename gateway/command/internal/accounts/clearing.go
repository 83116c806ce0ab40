package accounts

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/support/lists"
)

// ClearingCommands are the commands about the monthly clearing.
type ClearingCommands struct {
	Show     clearingShow     `cmd:"" help:"Show what is owed and paid for a month, and the next step."`
	Export   clearingExport   `cmd:"" help:"Export a month's signed clearing report, or its movements."`
	Instruct clearingInstruct `cmd:"" help:"Write the next payment list, or else a copy of the unpaid orders."`
	Match    clearingMatch    `cmd:"" help:"Match a bank statement with this region's transfers (dual control)."`
	Assign   clearingAssign   `cmd:"" help:"Say what open bank entries are, or cancel orders (dual control)."`
	Reverse  clearingReverse  `cmd:"" help:"Undo a match, a decision or a confirmation (dual control)."`
	Confirm  clearingConfirm  `cmd:"" help:"Confirm by hand that a transfer was paid or received (dual control)."`
	Clear    clearingRun      `cmd:"" name:"run" help:"Clear the closed days of past months now."`
	Accept   clearingAccept   `cmd:"" help:"Accept a do-not-pay round or settlement, or a correction (dual control)."`
	Reject   clearingReject   `cmd:"" help:"Discard a do-not-pay round. Its days become due again (dual control)."`
	CloseOut clearingCloseOut `cmd:"" help:"Clear alone with a peer whose pair has left the directory (dual control)."`
	Settle   clearingSettle   `cmd:"" help:"Settle a shortfall, a suspense item or another irregular item (dual control)."`
}

type monthFlag struct {
	Month string `placeholder:"YYYY-MM" help:"Month. Default: the last completed month."`
}

// statementFlags are those of the commands that print a statement.
type statementFlags struct {
	cli.RemoteList

	All bool `help:"Also show positions, orders, bank entries, balances and all other tables."`
}

type clearingShow struct {
	statementFlags
	monthFlag
}

// Run prints the statement without its detail.
func (c *clearingShow) Run(ctx context.Context, p *cli.Program) error {
	return printClearing(ctx, p, &c.statementFlags, http.MethodGet, "?month="+url.QueryEscape(c.Month))
}

type clearingRun struct{ statementFlags }

// Run clears, and fails if a region was left out.
func (c *clearingRun) Run(ctx context.Context, p *cli.Program) error {
	return printClearing(ctx, p, &c.statementFlags, http.MethodPost, "/run")
}

func printClearing(ctx context.Context, p *cli.Program, r *statementFlags, method, path string) error {
	s, err := cli.FetchAnswer[admin.Clearing](ctx, p, r.Remote, method, cli.ClearingPath+path, nil)
	if err != nil {
		return err
	}
	for _, region := range lists.Keys(s.LeftOut) {
		p.Warn("%s: %s\n", region, p.Err.SayBoth(s.LeftOut[region]))
		err = cli.RefuseWith("some regions were left out: see the reasons above", "部分统筹区未纳入清算：原因见上")
	}
	if r.WantsJSON() {
		return cmp.Or(p.EncodeJSON(s), err)
	}
	return cmp.Or(p.Print("%s", formatStatement(p.Out, &s, r.All)), err)
}

type clearingExport struct {
	bookDownload
	monthFlag

	Movements bool   `help:"Export each capture and refund as CSV instead (auditor role)."`
	Peer      string `placeholder:"CODE" help:"With --movements, export only the movements with this region."`

	Institutions bool `help:"Export the gross receivable by institution and purpose instead."`
}

// Run writes the form that the file's name ends in.
func (c *clearingExport) Run(ctx context.Context, p *cli.Program) error {
	if c.Institutions {
		return c.exportClaim(ctx, p)
	}
	var s admin.Clearing
	form, query := strings.ToLower(filepath.Ext(c.Out)), url.Values{"month": {c.Month}, "peer": {c.Peer}}.Encode()
	write := map[string]func(io.Writer) error{
		".xlsx": func(w io.Writer) error { return spreadsheet.WriteWorkbook(w, clearing.MakeTables(&s)) },
		".csv":  func(w io.Writer) error { return clearing.WriteCSV(w, &s) },
		".json": func(w io.Writer) error { return json.NewEncoder(w).Encode(s) },
	}[form]
	if write == nil || c.Movements && form != ".csv" || !c.Movements && c.Peer != "" {
		return cli.UsageErrorf("--out must end in .xlsx, .csv or .json. --movements needs .csv, and --peer needs " +
			"--movements (--out 应以 .xlsx、.csv 或 .json 结尾；--movements 仅支持 .csv，--peer 须与其同用)")
	}
	s, err := cli.GetAnswer[admin.Clearing](ctx, p, c.Remote, cli.ClearingPath+"?detail&"+query)
	switch {
	case err != nil:
		return err
	case len(s.Rounds)+len(s.ClearedLater) == 0 &&
		(c.Movements || len(s.DoNotPay)+len(s.Irregular)+len(s.Disputes) == 0):
		return cli.UsageErrorf("%s has no clearing round: see gateway clearing show (该月尚无清算批次，请查看 gateway clearing show)",
			s.Month)
	case c.Movements:
		return c.downloadTo(ctx, p, cli.ClearingPath+"/movements?"+query)
	}
	if err = cli.WriteExport(c.Out, write); err != nil {
		return err
	}
	return p.Print("%s: clearing report of %s for %s\n", c.Out, s.Region, s.Month)
}

// createOutput creates a file that must not exist.
func createOutput(path string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Clean(path), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, cli.UsageErrorf("%w: specify a new file (请指定新文件)", err)
	}
	return f, nil
}

// clearingAct has the flags of a command that changes clearing. Its reason is optional.
type clearingAct struct {
	cli.RemoteList
	cli.ReasonFlag
}

func (c *clearingAct) toAct() *cli.RemoteAct {
	return &cli.RemoteAct{RemoteFlags: c.RemoteFlags, OutputFlag: c.OutputFlag, Reason: c.Reason}
}

type clearingConfirm struct {
	clearingAct

	Round     string `arg:"" help:"Clearing round, from gateway clearing show."`
	Peer      string `required:"" placeholder:"CODE" help:"The other region of the transfer."`
	Amount    string `required:"" placeholder:"0.00" help:"Amount that the bank moved. It must be the whole transfer."`
	Reference string `required:"" placeholder:"TEXT" help:"Bank reference. All participants of the round can see it."`
}

// Run confirms this region's side of a transfer.
func (c *clearingConfirm) Run(ctx context.Context, p *cli.Program) error {
	return c.toAct().PostAct(ctx, p, cli.ClearingPath+"/confirm",
		admin.ClearingConfirmation{Round: c.Round, Peer: c.Peer, Amount: c.Amount, Reference: c.Reference},
		p.Out.Text("已登记，对方约十分钟内可见 / recorded. The peer will see it in about ten minutes."))
}

type clearingAccept struct {
	clearingAct

	Round string `arg:"" help:"Round or settlement that is listed under do not pay, or PEER/DAY of a corrected day."`
}

// Run makes a round or settlement payable in this region, or approves a correction.
func (c *clearingAccept) Run(ctx context.Context, p *cli.Program) error {
	done := p.Out.Text("本统筹区已接受该批次，可以付款 / the round is payable in this region")
	if strings.Contains(c.Round, "/") {
		done = p.Out.Text("更正已批准，差额将计入下一份结算单 / the correction is approved, and enters the next settlement")
	}
	return c.toAct().PostAct(ctx, p, cli.ClearingPath+"/accept", admin.ClearingChoice{Round: c.Round}, done)
}

type clearingReject struct {
	clearingAct

	Round string `arg:"" help:"Round that gateway clearing show lists under do not pay."`
}

// Run gives up the round in this region.
func (c *clearingReject) Run(ctx context.Context, p *cli.Program) error {
	return c.toAct().PostAct(ctx, p, cli.ClearingPath+"/reject", admin.ClearingChoice{Round: c.Round},
		p.Out.Text("本统筹区已作废该批次 / the round is rejected in this region"))
}

type clearingCloseOut struct {
	clearingAct

	Peer string `required:"" placeholder:"CODE" help:"The region whose pair has left the directory."`
}

// Run makes a round that only this region signs.
func (c *clearingCloseOut) Run(ctx context.Context, p *cli.Program) error {
	return c.toAct().PostAct(ctx, p, cli.ClearingPath+"/close-out", admin.ClearingChoice{Peer: c.Peer},
		p.Out.Text("已生成批次，请查看 gateway clearing show / the round was created: see gateway clearing show"))
}

type clearingSettle struct {
	clearingAct

	Hold      string `arg:"" help:"ID that gateway clearing show lists under irregular."`
	As        string `required:"" enum:"paid,written_off,returned" placeholder:"END" help:"How it is settled: ${enum}."`
	Reference string `required:"" placeholder:"TEXT" help:"The reference of the transfer, payout or written decision."`
}

// Run ends an irregular item in this region.
func (c *clearingSettle) Run(ctx context.Context, p *cli.Program) error {
	done := p.Out.Text("本统筹区已了结该项，账户未变动 / the item is settled in this region, and no account was changed")
	if c.As == "returned" {
		done = p.Out.Sprintf("The return is ordered. Check its result with gateway clearing show.")
	}
	return c.toAct().PostAct(ctx, p, cli.ClearingPath+"/settle",
		admin.Settlement{ID: c.Hold, As: c.As, Reference: c.Reference}, done)
}
