package accounts

// This file has the finance office's commands about payment lists and bank statements.

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

type clearingInstruct struct {
	cli.RemoteFlags

	Out string `required:"" placeholder:"FILE" help:"Payment list, ending in .xlsx or .csv. It must not exist."`
}

// Run creates the file before the call, because the node gives out the original list only once.
func (c *clearingInstruct) Run(ctx context.Context, p *cli.Program) error {
	format := strings.TrimPrefix(strings.ToLower(filepath.Ext(c.Out)), ".")
	if format != "xlsx" && format != "csv" {
		return cli.UsageErrorf("--out must end in .xlsx or .csv / --out 应以 .xlsx 或 .csv 结尾")
	}
	f, err := createOutput(c.Out)
	if err != nil {
		return err
	}
	list, err := cli.FetchAnswer[admin.PaymentList](ctx, p, c.Remote, http.MethodPost,
		cli.ClearingPath+"/instruct?format="+format, nil)
	if err != nil || len(list.Payments) == 0 {
		if err = errors.Join(err, f.Close(), os.Remove(c.Out)); err != nil {
			return err
		}
		return printList(p, &list, c.Out)
	}
	_, err = f.Write(list.File)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(c.Out), cli.RefuseWith(
			"the list was not saved: run the command again with another file, and pay only rows that the bank has never had",
			"清单未能保存：请换一个文件重新执行，并只支付从未提交给银行的各行"))
	}
	return printList(p, &list, c.Out)
}

// printList prints the warnings last, where a long list cannot push them off the screen.
func printList(p *cli.Program, list *admin.PaymentList, file string) error {
	var lines []string
	var verdict error
	say := func(t bilingual.Text) { lines = append(lines, p.Out.SayLines(t.EN, t.ZH)...) }
	switch {
	case len(list.Payments) > 0:
		say(bilingual.Format(listSavedEN, listSavedZH, file, len(list.Payments), list.Total))
	case len(list.LeftOut) > 0:
		say(bilingual.Format("No transfer can be paid now, so no file was written.", "目前没有可支付的划款，未生成文件。"))
		verdict = cli.ErrRefused
	default:
		say(bilingual.Format(
			"This region has no unpaid transfer, so no file was written. See gateway clearing show.",
			"本统筹区没有待付划款，未生成文件。请查看 gateway clearing show。"))
	}
	if list.Number != "" && len(list.Payments) > 0 {
		say(bilingual.Format(listNumberEN, listNumberZH, list.Number, list.Payments[0].Day))
	}
	if list.Copy {
		say(bilingual.Format(
			"! COPY: pay a row only if the bank has never had it. Never use a copy to repay a return: match the "+
				"statement and assign the return. If the match has skipped a debit, add --keep ROW.",
			"! 副本：只可支付从未提交给银行的行。不得用副本重付退汇：请匹配对账单并认定退回。如匹配时跳过了某笔扣款，请加 --keep 行号。"))
	}
	for _, x := range list.Payments {
		if x.AccountChanged {
			say(bilingual.Format(accountChangedEN, accountChangedZH, x.Payee, x.Account))
		}
	}
	for _, why := range list.Warnings {
		say(bilingual.Text{EN: "! " + why.EN, ZH: "! " + why.ZH})
	}
	for _, why := range list.LeftOut {
		say(bilingual.Text{EN: "! LEFT OUT: " + why.EN, ZH: "! 未列入：" + why.ZH})
	}
	for i := range lines {
		lines[i] = cli.DropControls(lines[i])
	}
	return errors.Join(p.Print("%s\n", strings.Join(lines, "\n")), verdict)
}

const (
	listSavedEN      = "%s: transfers %d, total ¥%s. Put each reference in the bank's remark field."
	listSavedZH      = "%s：划款 %d 笔，合计 ¥%s。请将每笔的参考码填入银行附言。"
	listNumberEN     = "The list has the number %s and the date %s."
	listNumberZH     = "清单编号为 %s，日期为 %s。"
	accountChangedEN = "! ACCOUNT CHANGED: region %s now has the account %s. Verify it by phone before you pay."
	accountChangedZH = "! 账户已变更：统筹区 %s 的账号现为 %s。付款前请电话核实。"
)

type clearingMatch struct {
	clearingAct
	FileChoice

	File string `arg:"" help:"Statement of the region's bank account, as the bank exported it."`
	Keep []int  `placeholder:"ROW" help:"Also keep this row of the file as an open entry. Repeatable."`
}

// Run settles the questions about the file here. The node then reads the file with the same decisions.
func (c *clearingMatch) Run(ctx context.Context, p *cli.Program) error {
	var layout mapping.Mapping
	if info, err := os.Stat(c.File); err == nil && info.Size() > admin.StatementMax {
		return cli.RefuseWith("%s is larger than 8 MiB: export a shorter period", "%s 超过 8 MiB：请缩短导出期间", c.File)
	}
	err := c.CheckFile(ctx, p.OnStderr(), bilingual.Format("nothing was matched", "未匹配任何流水"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			_, about, err := bankfile.File{Choice: choice, Path: c.File}.Read(refusals)
			layout = about.Mapping
			return about, err
		})
	if errors.Is(err, errInvalidRows) {
		return cli.RefuseWith("do not edit the statement: export it from the bank again", "请勿修改对账单，请从银行重新导出")
	}
	if err != nil {
		return err
	}
	layout.Settle()
	decisions, err := layout.Encode(nil)
	content, unread := textfile.Read(c.File, admin.StatementMax)
	if err = errors.Join(err, unread); err != nil {
		return err
	}
	upload := admin.StatementUpload{File: content, Mapping: string(decisions), Keep: c.Keep}
	return postBooking(ctx, p, c.toAct(), "/match", upload)
}

type clearingAssign struct {
	cli.RemoteAct

	//nolint:lll // a struct tag cannot be wrapped
	Decision []string `arg:"" help:"ENTRY=payment:TARGET[:AMOUNT],…, ENTRY=return:ORDER[:FEE], ENTRY=other, ORDER=cancel, ORDER=arrived:AMOUNT."`
}

// Run submits all decisions for one approval.
func (c *clearingAssign) Run(ctx context.Context, p *cli.Program) error {
	var all admin.Assignment
	for _, text := range c.Decision {
		d, ok := parseDecision(text)
		if !ok {
			return cli.UsageErrorf("%q is not a decision: see the forms in gateway help clearing assign", text)
		}
		all.Decisions = append(all.Decisions, d)
	}
	return postBooking(ctx, p, &c.RemoteAct, "/assign", all)
}

// parseDecision checks only the form. The node checks the IDs and amounts.
func parseDecision(text string) (admin.BankDecision, bool) {
	id, rest, _ := strings.Cut(text, "=")
	as, targets, hasTargets := strings.Cut(rest, ":")
	d := admin.BankDecision{ID: id, As: as}
	if !hasTargets {
		return d, as == admin.AsOther || as == admin.AsCancel
	}
	if as == admin.AsArrived {
		d.Amount = targets
		return d, targets != ""
	}
	for share := range strings.SplitSeq(targets, ",") {
		target, amount, hasAmount := strings.Cut(share, ":")
		if target == "" || hasAmount && amount == "" {
			return d, false
		}
		if as == admin.AsReturn {
			d.Fee, amount = amount, ""
		}
		d.Of = append(d.Of, admin.BankShare{ID: target, Amount: amount})
	}
	return d, as == admin.AsPayment || as == admin.AsReturn && len(d.Of) == 1
}

type clearingReverse struct {
	cli.RemoteAct

	ID string `arg:"" help:"Bank entry (b-…), canceled order or transfer's reference, from clearing show --all."`
}

// Run takes back a match, a decision or a confirmation.
func (c *clearingReverse) Run(ctx context.Context, p *cli.Program) error {
	return postBooking(ctx, p, &c.RemoteAct, "/reverse", admin.Reversal{ID: c.ID})
}

// postBooking is PostAct with a summary of what was done, or of what the approval will do.
func postBooking(ctx context.Context, p *cli.Program, a *cli.RemoteAct, verb string, body any) error {
	if a.WantsJSON() {
		return a.PostAct(ctx, p, cli.ClearingPath+verb, body, "")
	}
	data, err := a.Remote.WithReason(a.Reason).DoJSON(ctx, p, http.MethodPost, cli.ClearingPath+verb, body)
	if errors.Is(err, cli.ErrWaits) {
		pending, _ := cli.ParseJSON[admin.PendingAct](data) // DoJSON has read it
		act, unread := cli.GetAnswer[admin.Act](ctx, p, a.Remote,
			cli.ActsPath+"/"+url.PathEscape(pending.ID))
		if unread == nil { // otherwise the request waits all the same, and the way to read it has been printed
			err = errors.Join(err, p.PrintForPeople(p.PeopleVoice().ExplainAct(&act)))
		}
	}
	if err != nil {
		return err
	}
	done, err := cli.ParseJSON[admin.ActSummary](data)
	if err != nil {
		return cli.Errorf("failed to read the node's response: %w", err)
	}
	head := bilingual.Text{EN: "Done: " + done.Title.EN, ZH: "已完成：" + done.Title.ZH}
	rows := append(p.Out.SayRows("", head.EN, head.ZH), p.Out.ExplainWords("", done.Facts...)...)
	return p.Print("%s", cli.FormatTable(append(rows, p.Out.ExplainWords("- ", done.Items...)...)))
}
