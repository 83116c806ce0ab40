package command

// This file reads the daily file of a core system for "reconcile run --file".

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/officefile"
)

// readFile takes three columns, so that the persons in any others never leave this machine.
func (c *reconcileRun) readFile(p *Program) ([]byte, error) {
	kinds := []officefile.Code{
		{Value: "capture", Words: []string{"capture", "扣款", "支付"}},
		{Value: "refund", Words: []string{"refund", "退款", "退费"}},
		{Value: "hold", Words: []string{"hold", "冻结"}},
		{Value: "release", Words: []string{"release", "解冻"}},
	}
	var body bytes.Buffer
	var refusals officefile.Refusals
	others := 0
	_, err := officefile.Each(c.File, officefile.Options{Sheet: c.Sheet, Columns: []officefile.Column{
		{Name: "ref", Headings: []string{"ref", "reference", "流水号", "业务流水号"}},
		{Name: "kind", Headings: []string{"kind", "类型", "业务类型"}},
		{Name: "amount", Headings: []string{"amount", "金额"}},
	}}, &refusals, func(row officefile.Row) error {
		if !strings.HasPrefix(row.Cell("ref").Text, "h-") {
			others++ // the core's own business, a line of totals, or a wrong column
			return nil
		}
		kind, wrongKind := row.Cell("kind").Code(kinds)
		amount, wrongAmount := row.Cell("amount").Amount()
		return cmp.Or(wrongKind, wrongAmount,
			json.NewEncoder(&body).Encode(admin.CoreEntry{Ref: row.Cell("ref").Text, Kind: kind, Fen: amount.Fen()}))
	})
	if others > 0 {
		_, _ = fmt.Fprintf(p.Stderr, "rows left out, since their reference does not begin with h-: %[1]d / "+
			"有 %[1]d 行的流水号不以 h- 开头，未参与对账\n", others)
	}
	for _, r := range refusals.Kept {
		_, _ = fmt.Fprintln(p.Stderr, r.Error())
		err = cmp.Or(err, ErrRefused)
	}
	return body.Bytes(), err
}
