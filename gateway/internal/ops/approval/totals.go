package approval

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
)

// total counts and sums the changes of one kind.
type total struct {
	name  admin.Words
	count int
	sum   money.Amount
	items []item // only for addKinds
}

func newTotal(en, zh string) *total { return &total{name: admin.Words{EN: en, ZH: zh}} }

func (t *total) add(amount money.Amount) {
	t.count++
	t.sum += amount
}

func (t *total) addItem(amount money.Amount, words admin.Words) {
	t.add(amount)
	t.items = append(t.items, item{amount, words})
}

// listTotals returns a line for each kind that occurs. Callers name the most serious kind first.
func listTotals(totals ...*total) []admin.Words {
	var lines []admin.Words
	for _, t := range totals {
		switch {
		case t.sum != 0:
			lines = append(lines, say("%s: count %d, sum ¥%s", "%s：%d 笔，合计 ¥%s", t.name, t.count, t.sum))
		case t.count > 0:
			lines = append(lines, say("%s: count %d", "%s：%d 笔", t.name, t.count))
		}
	}
	return lines
}

// addKinds is addItems with a title that counts and sums each kind separately.
func addKinds(s *admin.ActSummary, kinds []*total) *admin.ActSummary {
	var all []item
	title, separator := s.Title, say(": ", "：")
	for _, k := range kinds {
		if len(k.items) > 0 {
			title = say("%s%s%s ¥%s (count %d)", "%s%s%s ¥%s（%d 笔）", title, separator, k.name, k.sum, len(k.items))
			separator = say("; ", "；")
			all = append(all, k.items...)
		}
	}
	addItems(s, all).Title = title
	return s
}
