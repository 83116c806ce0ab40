package command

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
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/support/bilingual"
	"gongji/gateway/internal/support/textfile"
)

type clearingInstruct struct {
	remote

	Out string `required:"" placeholder:"FILE" help:"Payment list, ending in .xlsx or .csv. It must not exist."`
}

// Run creates the file before the call, because the node gives out the original list only once.
func (c *clearingInstruct) Run(ctx context.Context, p *Program) error {
	format := strings.TrimPrefix(strings.ToLower(filepath.Ext(c.Out)), ".")
	if format != "xlsx" && format != "csv" {
		return usageErrorf("--out must end in .xlsx or .csv / --out 应以 .xlsx 或 .csv 结尾")
	}
	f, err := os.OpenFile(c.Out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return usageErrorf("%w: specify a new file (请指定新文件)", err)
	}
	list, err := fetchAnswer[admin.PaymentList](ctx, p, c.remote, http.MethodPost,
		clearingPath+"/instruct?format="+format, nil)
	if err != nil || len(list.Payments) == 0 {
		if err = errors.Join(err, f.Close(), os.Remove(c.Out)); err != nil {
			return err
		}
		return p.printList(&list, c.Out)
	}
	_, err = f.Write(list.File)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(c.Out), refuseWith(
			"the list was recorded, but not saved: run the command again with another file, and pay from that copy",
			"清单已登记但未能保存：请换一个文件重新执行，并按该副本付款"))
	}
	return p.printList(&list, c.Out)
}

// printList prints the warnings last, where a long list cannot push them off the screen.
func (p *Program) printList(list *admin.PaymentList, file string) error {
	var lines []string
	say := func(t bilingual.Text) { lines = append(lines, p.out.sayLines(t.ZH, t.EN)...) }
	switch {
	case len(list.Payments) > 0:
		say(bilingual.Format(listSavedEN, listSavedZH, file, len(list.Payments), list.Total))
	case len(list.LeftOut) > 0:
		say(bilingual.Text{EN: "No transfer can be paid now, so no file was written.", ZH: "目前没有可支付的划款，未生成文件。"})
	default:
		say(bilingual.Text{
			EN: "This region has no unpaid transfer, so no file was written. See gateway clearing show.",
			ZH: "本统筹区没有待付划款，未生成文件。请查看 gateway clearing show。",
		})
	}
	if list.Copy {
		say(bilingual.Text{
			EN: "! COPY: these transfers may already have been paid. Ask the bank before you pay any of them.",
			ZH: "! 副本：这些划款可能已经支付。付款前请先向银行核实，切勿重复支付。",
		})
	}
	for _, x := range list.Payments {
		if x.AccountChanged {
			say(bilingual.Format(accountChangedEN, accountChangedZH, x.Payee, x.Account))
		}
	}
	for _, why := range list.LeftOut {
		say(bilingual.Text{EN: "! LEFT OUT: " + why.EN, ZH: "! 未列入：" + why.ZH})
	}
	for i := range lines {
		lines[i] = dropControls(lines[i])
	}
	return p.print("%s\n", strings.Join(lines, "\n"))
}

const (
	listSavedEN      = "%s: transfers %d, total ¥%s. Put each reference in the bank's remark field."
	listSavedZH      = "%s：划款 %d 笔，合计 ¥%s。请将每笔的参考码填入银行附言。"
	accountChangedEN = "! ACCOUNT CHANGED: region %s now has the account %s. Verify it by phone before you pay."
	accountChangedZH = "! 账户已变更：统筹区 %s 的账号现为 %s。付款前请电话核实。"
)

type clearingMatch struct {
	remoteList
	reasonFlag
	fileChoice

	File string `arg:"" help:"Statement of the region's bank account, as the bank exported it."`
}

// Run settles the questions about the file here. The node then reads the file with the same decisions.
func (c *clearingMatch) Run(ctx context.Context, p *Program) error {
	var layout mapping.Mapping
	if info, err := os.Stat(c.File); err == nil && info.Size() > admin.StatementMax {
		return refuseWith("%s is larger than 8 MiB: export a shorter period", "%s 超过 8 MiB：请缩短导出期间", c.File)
	}
	err := c.checkFile(ctx, p.onStderr(), bilingual.Text{EN: "nothing was matched", ZH: "未匹配任何流水"},
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			_, about, err := bankfile.File{Choice: choice, Path: c.File}.Read(refusals)
			layout = about.Mapping
			return about, err
		})
	if errors.Is(err, errInvalidRows) {
		return refuseWith("do not edit the statement: export it from the bank again", "请勿修改对账单，请从银行重新导出")
	}
	if err != nil {
		return err
	}
	decisions, err := layout.Encode(nil)
	content, unread := textfile.Read(c.File, admin.StatementMax)
	if err = errors.Join(err, unread); err != nil {
		return err
	}
	act := remoteAct{c.remote, c.outputFlag, c.Reason}
	return act.postBooking(ctx, p, "/match", admin.StatementUpload{File: content, Mapping: string(decisions)})
}

type clearingReverse struct {
	remoteAct

	ID string `arg:"" help:"Reference of a transfer, or ID of a bank entry (b-…), from gateway clearing show."`
}

// Run takes back a match or a confirmation.
func (c *clearingReverse) Run(ctx context.Context, p *Program) error {
	return c.postBooking(ctx, p, "/reverse", admin.Reversal{ID: c.ID})
}

// postBooking is postAct with a summary of what was done, or of what the approval will do.
func (a *remoteAct) postBooking(ctx context.Context, p *Program, verb string, body any) error {
	if a.wantsJSON() {
		return a.postAct(ctx, p, clearingPath+verb, body, "")
	}
	data, err := a.withReason(a.Reason).doJSON(ctx, p, http.MethodPost, clearingPath+verb, body)
	if errors.Is(err, ErrWaits) {
		pending, _ := parseJSON[admin.PendingAct](data) // doJSON has read it
		act, unread := fetchAnswer[admin.Act](ctx, p, a.remote, http.MethodGet, actsPath+"/"+url.PathEscape(pending.ID), nil)
		if unread == nil { // otherwise the request waits all the same, and the way to read it has been printed
			err = errors.Join(err, p.printForPeople(p.peopleVoice().explainAct(&act)))
		}
	}
	if err != nil {
		return err
	}
	done, err := parseJSON[admin.ActSummary](data)
	if err != nil {
		return errorf("failed to read the node's response: %w", err)
	}
	head := bilingual.Text{EN: "Done: " + done.Title.EN, ZH: "已完成：" + done.Title.ZH}
	rows := append(p.out.sayRows("", head.ZH, head.EN), p.out.explainWords("", done.Facts...)...)
	return p.print("%s", formatTable(append(rows, p.out.explainWords("- ", done.Items...)...)))
}
