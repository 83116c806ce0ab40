package corecheck

// This file compares an account with what a person has typed. No other check can find a core system that uses yuan for
// fen in a field of all its responses.

import (
	"slices"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/internal/bilingual"
)

// Amounts are an account's figures in yuan, such as 50.00, as the agency's own screen shows them.
type Amounts struct {
	Balance  string `yaml:"balance"`
	Opening  string `yaml:"opening"`
	Credited string `yaml:"credited"`
	Held     string `yaml:"held"`
}

// Compare rejects an account whose amounts differ. It needs the balance, the required keys, and every other amount
// that the core system returns, except an opening balance that is still the balance. A provisional one is
// an estimate, and is not compared. The error has no amount, so that nobody copies the wrong one.
func (t Amounts) Compare(a adapters.Account, required ...string) error {
	if a.Year == 0 || a.Provisional {
		a.Opening, t.Opening = 0, ""
	}
	isUnchanged := a.Opening == a.Balance && a.Credited == 0
	for _, f := range []struct {
		key, typed string
		fen        int64
		isNeeded   bool
		name       bilingual.Text
	}{
		{"balance", t.Balance, a.Balance, true, bilingual.Text{EN: "current balance", ZH: "当前余额"}},
		{
			"opening", t.Opening, a.Opening, a.Opening != 0 && !isUnchanged,
			bilingual.Format("opening balance of %d", "%d 年度年初余额", a.Year),
		},
		{
			"credited", t.Credited, a.Credited, a.Credited != 0,
			bilingual.Text{EN: "sum of credits since the opening balance", ZH: "年初以来的划入总额"},
		},
		{"held", t.Held, a.Held, a.Held != 0, bilingual.Text{EN: "reserved amount", ZH: "冻结金额"}},
	} {
		isNeeded := f.isNeeded || slices.Contains(required, f.key)
		if !isNeeded && f.typed == "" {
			continue
		}
		want, err := money.Parse(f.typed)
		if err != nil || want == 0 && isNeeded { // Zero is the same in every unit.
			return bilingual.Errorf("set %s to the account's %s from the agency's own screen, in yuan with two decimals, "+
				"such as 50.00. If it is zero, choose another account",
				"请将 %s 设为经办系统界面显示的该账户%s，以元为单位，带两位小数，如 50.00。如果为零，请另选账户", f.key, f.name)
		}
		if f.fen != want.Fen() {
			return bilingual.Errorf("the core system returns another amount than %s: read the %s again on the agency's own "+
				"screen, and check that all queries or calls return it, and convert between yuan and fen",
				"核心系统返回的金额与 %s 不符：请在经办系统界面上重新查看%s，并检查所有查询或调用是否返回该金额并正确换算了元和分", f.key, f.name)
		}
	}
	return nil
}
