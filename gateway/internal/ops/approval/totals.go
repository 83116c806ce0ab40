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
}

func newTotal(en, zh string) *total { return &total{name: admin.Words{EN: en, ZH: zh}} }

func (t *total) add(amount money.Amount) {
	t.count++
	t.sum += amount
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
