package accounts

// This file reads the daily file of a core system for "reconcile run --file".

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// coreColumns are the only columns that are sent, so that the persons in any others never leave this machine.
func coreColumns() []spreadsheet.Column {
	return []spreadsheet.Column{
		{Name: "ref", Headings: []string{"流水号", "业务流水号", "reference"}, Also: []string{"交易流水号", "业务编号", "参考号"}},
		{Name: "kind", Headings: []string{"类型", "业务类型"}, Also: []string{"交易类型", "type"}, Codes: []spreadsheet.Code{
			{Value: "capture", Words: []string{"扣款", "支付"}, Sign: -1},
			{Value: "refund", Words: []string{"退款", "退费"}, Sign: 1, Reverses: true},
			{Value: "hold", Words: []string{"冻结"}},
			{Value: "release", Words: []string{"解冻"}, Reverses: true},
		}},
		{Name: "amount", Kind: spreadsheet.Amounts, Headings: []string{"金额"}, Also: []string{"交易金额", "发生金额", "发生额"}},
	}
}

// changedReference is a reference of the gateway in another case or width, or with text before it.
var changedReference = regexp.MustCompile(`(?i)[hｈ]\pP[0-9０-９]{6}\pP[0-9a-z０-９ａ-ｚ]{16}`)

// isCoreBusiness reports whether a row is the core system's own, and not a movement of the gateway.
func isCoreBusiness(row spreadsheet.Row) bool {
	ref := row.Cell("ref")
	return !strings.HasPrefix(ref.Text, "h-") && !ref.Lost() && !changedReference.MatchString(ref.Text)
}

// readFile returns the gateway's movements in the file as JSON lines. The summary goes to standard error, because
// standard output may be JSON.
func (c *reconcileRun) readFile(ctx context.Context, p *cli.Program) ([]byte, error) {
	var body bytes.Buffer
	var others spreadsheet.Rows
	err := c.CheckFile(ctx, p.OnStderr(), bilingual.Format("nothing was compared", "未进行对账"),
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			body.Reset()
			options := spreadsheet.Options{Choice: choice, Columns: coreColumns(), Foreign: isCoreBusiness}
			about, err := spreadsheet.Each(c.File, options, refusals, func(row spreadsheet.Row) error {
				return encodeMovement(&body, row)
			})
			others = about.Foreign
			return about, err
		})
	if others.Count > 0 {
		p.Warn("rows skipped because their reference does not begin with h-: %[1]d (rows %[2]s) "+
			"/ 有 %[1]d 行的流水号不以 h- 开头，未参与对账（第%[2]s行）\n", others.Count, &others)
	}
	return body.Bytes(), err
}

func encodeMovement(body *bytes.Buffer, row spreadsheet.Row) error {
	if row.Refused {
		return nil
	}
	ref := row.Cell("ref")
	if !strings.HasPrefix(ref.Text, "h-") || strings.ContainsFunc(ref.Text, isOutsideReference) {
		return ref.Refuse(bilingual.Format("the reference was changed or contains a note", "流水号被改动或带有附注"),
			bilingual.Format("write it exactly as the gateway sent it", "请按网关发送的原样填写"))
	}
	kind, wrongKind := row.Code("kind")
	amount, wrongAmount := row.Cell("amount").Amount()
	return cmp.Or(wrongKind, wrongAmount,
		json.NewEncoder(body).Encode(admin.CoreEntry{Ref: ref.Text, Kind: kind, Fen: amount.Fen()}))
}

func isOutsideReference(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("()[]", r) }
