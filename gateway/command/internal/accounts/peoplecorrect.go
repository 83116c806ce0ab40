package accounts

// This file sends the opening balances in which a list differs from the region's, for approval.

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

// openingRow is a correction with its row in the file.
type openingRow struct {
	admin.OpeningCorrection

	row int
}

// correctOpenings imports nothing else, because the statuses of a corrected list may be months old.
func (i *peopleImport) correctOpenings(ctx context.Context, p *cli.Program, c *peopleComparison) error {
	err := p.Print("opening balances to correct: %[1]d. To import new persons, statuses and missing opening balances, "+
		"omit --correct / 待更正的年初余额：%[1]d。如需导入新增人员、参保状态和缺少的年初余额，请去掉--correct\n", len(c.corrections))
	err = errors.Join(err, p.Print("%s", (&peopleComparison{balances: c.balances}).summary(p.Out)))
	for _, o := range c.corrections {
		err = errors.Join(err, p.Print("row %[1]d, %[2]s, year %[3]d: %[4]s to %[5]s, already used above the new quota: "+
			"%[6]s / 第%[1]d行，%[2]s，%[3]d年度：%[4]s 改为 %[5]s，已超出新额度：%[6]s\n",
			o.row, cli.DropControls(o.Person), o.Year, o.Old, o.New, o.Excess))
	}
	if err != nil || i.DryRun || len(c.corrections) == 0 {
		return err
	}
	for part := range slices.Chunk(c.corrections, peoplePerCall) {
		var call admin.Openings
		for _, o := range part {
			call.List = append(call.List, o.OpeningCorrection)
		}
		_, err = i.Remote.WithReason(i.Reason).DoJSON(ctx, p, http.MethodPost, admin.OpeningsPath, call)
		if err != nil && !errors.Is(err, cli.ErrWaits) {
			return err
		}
	}
	if err != nil {
		return err
	}
	return p.Print("the opening balances are corrected / 年初余额已更正\n")
}
