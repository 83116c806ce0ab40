package grantimport

// This file lists the valid rows whose effect an operator may not expect.

import (
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// Doubts are such rows, by cause.
type Doubts struct {
	restarted, earlier, unpaid, unlimited, dropped spreadsheet.Rows
}

func (d *Doubts) note(r *spreadsheet.Row, b *binding, today date.Date) {
	t, isOver := &b.Grant.Terms, b.IsOver(today)
	lacks := func(name string) bool { return r.Cell(name).Column == "" }
	for rows, applies := range map[*spreadsheet.Rows]bool{
		&d.restarted: !isOver && (lacks("used_year") || t.MonthlyLimit > 0 && lacks("used_month")),
		&d.earlier:   b.UsedYear > 0 && b.AsOf.Year() < today.Year(),
		&d.unpaid:    !isOver && len(b.Mandates) > 0 && len(b.Origin.Paid) == 0,
		&d.unlimited: !isOver && t.Limit+t.PerPaymentLimit+t.MonthlyLimit+t.AnnualLimit == 0 && lacks("annual_limit"),
		&d.dropped:   isOver && t.Limit > 0,
	} {
		if applies {
			rows.Add(r.Number)
		}
	}
}

// ForgetAbsent is for a correction, in which an absent column keeps its imported values.
func (d *Doubts) ForgetAbsent() { d.restarted, d.unlimited = spreadsheet.Rows{}, spreadsheet.Rows{} }

// List returns one sentence for each cause that some rows have.
func (d *Doubts) List() []bilingual.Text {
	var list []bilingual.Text
	add := func(rows *spreadsheet.Rows, en, zh string) {
		if rows.Count > 0 {
			list = append(list, bilingual.Format("check rows %s: "+en, "请核对第%s行："+zh, rows.String()))
		}
	}
	add(&d.restarted, "the file lacks used_year or used_month, so their limits start again at zero",
		"文件缺少本年已用或本月已用列，其限额将重新起算")
	add(&d.earlier, "their used amounts belong to an earlier year, and do not count in this one", "其已用金额属于往年，不计入本年")
	add(&d.unpaid, "their mandates have no paid year, and collect immediately during a season", "其代缴委托没有已缴年度，在缴费期内会立即代缴")
	add(&d.unlimited, "they have no limit and no wallet, so only the region's rules limit them", "没有限额和钱包，只受统筹区规则限制")
	add(&d.dropped, "they have ended, so their wallet remainders stay in the payers' accounts", "绑定已终止，其钱包余额留在共济人账户中")
	return list
}
