package grantimport

// This file asks about the facts that a file does not state, although they decide what relatives may spend.

import (
	"fmt"

	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// doubts are the valid rows that need an assumption, by cause.
type doubts struct {
	usedYear, usedMonth, unlimited, walletLeft, unpaid, earlier spreadsheet.Rows
}

func (d *doubts) note(r *spreadsheet.Row, b *binding, f *File) {
	t, isOpen := &b.Grant.Terms, !b.IsOver(f.Today)
	isAbsent := func(name string) bool { return r.Cell(name).Column == "" }
	// In a correction, an absent column keeps its imported values.
	lacks := func(name string) bool { return isOpen && !f.Correct && isAbsent(name) }
	for rows, applies := range map[*spreadsheet.Rows]bool{
		&d.usedYear:   lacks("used_year"),
		&d.usedMonth:  lacks("used_month") && t.MonthlyLimit > 0,
		&d.unlimited:  lacks("annual_limit") && t.Funding == grant.FundingBalance && t.PerPaymentLimit+t.MonthlyLimit == 0,
		&d.walletLeft: lacks("wallet_left") && t.Funding == grant.FundingVirtualLimit,
		&d.earlier:    b.UsedYear > 0 && b.AsOf.Year() < f.Today.Year(),
	} {
		if applies {
			rows.Add(r.Number)
		}
	}
	for _, m := range b.Mandates {
		if isOpen && isAbsent(columnPrefix(m.Purpose)+"paid_year") {
			d.unpaid.Add(r.Number)
		}
	}
}

// ask adds a question for each assumption that the mapping does not accept.
func (d *doubts) ask(f *File, refusals *spreadsheet.Refusals) {
	for _, missing := range []struct {
		column, en, zh string
		rows           spreadsheet.Rows
	}{
		{"used_year", "the annual limits and quotas start again at zero", "年度限额和年度额度将重新起算", d.usedYear},
		{"used_month", "the monthly limits start again at zero", "月度限额将重新起算", d.usedMonth},
		{"annual_limit", "only the region's rules limit these bindings", "这些绑定只受统筹区规则限制", d.unlimited},
		{"wallet_left", "the wallets are empty", "钱包余额为零", d.walletLeft},
		{"paid_year", "the mandates collect immediately during a season", "代缴委托在缴费期内会立即代缴", d.unpaid},
	} {
		refusals.Add(f.Assume("no_"+missing.column, missing.rows,
			bilingual.Format("the file has no %s, so %s", "文件缺少 %s 列，%s", missing.column,
				bilingual.Text{EN: missing.en, ZH: missing.zh}),
			bilingual.Format("add the column as docs/takeover.md describes", "请按 docs/takeover.zh-CN.md 添加该列")))
	}
	refusals.Add(f.Assume(fmt.Sprint("used_before_", f.Today.Year()), d.earlier,
		bilingual.Format("the used amounts belong to an earlier year, and do not count in this one", "已用金额属于往年，不计入本年"),
		bilingual.Format("correct --as-of or the column as_of", "请更正 --as-of 或统计截止日期列")))
}
