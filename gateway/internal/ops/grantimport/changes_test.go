package grantimport_test

import (
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/grantimport"
)

// TestEveryCorrectedValueIsCounted: a real correction changes every column up, and the next one down.
func TestEveryCorrectedValueIsCounted(t *testing.T) {
	inBothStores(t, func(w *world) {
		low := newRow(w.payer, w.mother, amounts{100_00, 200_00, 300_00, 40_00, 0, 20_00, 10_00}.fill)
		high := newRow(w.payer, w.mother, amounts{101_00, 202_00, 300_00, 44_00, 0, 25_00, 16_00}.fill, paidFor2001)
		high.AnnualLimit = ""
		w.wantImport("imported", low)
		for _, step := range []struct {
			row  admin.GrantRow
			want string
		}{
			{high, "Limits that are removed: 1|Limits that rise: 2, by ¥3.00 in all|Wallets that rise: 1, by ¥4.00 in all|" +
				"Paid years that are added: 1|Used amounts of the year that rise: 1, by ¥5.00 in all|" +
				"Used amounts of the month that rise: 1, by ¥6.00 in all|Used annual quotas that rise: 1, by ¥5.00 in all|"},
			{low, "Rows that lose a paid year, which a mandate may collect: 1|" +
				"Used amounts of the year that fall: 1, by ¥5.00 in all|Used amounts of the month that fall: 1, by ¥6.00 in all|" +
				"Used annual quotas that fall: 1, by ¥5.00 in all|Wallets that fall: 1, by ¥4.00 in all|" +
				"Limits that are added: 1|Limits that fall: 2, by ¥3.00 in all|"},
		} {
			id := w.approveCorrection(step.row)
			sums, _ := grantimport.SumChanges(w.approved[id])
			var lines []string
			for _, sum := range sums {
				lines = append(lines, grantimport.DescribeSum(sum).EN)
			}
			if got := strings.Join(lines, "|"); got != step.want+"Corrected rows in all: 1" {
				w.t.Errorf("got  %s\nwant %s", got, step.want)
			}
			if zh := grantimport.DescribeChange(w.approved[id][0]).ZH; strings.ContainsAny(zh, "aeiou_") {
				w.t.Errorf("a column is not translated: %s", zh)
			}
			w.wantResults("corrected", w.sendCorrection(id, step.row))
		}
	})
}
