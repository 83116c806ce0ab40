package spreadsheet

// This file reads amounts in capital numerals (大写), which offices write beside a total.

import (
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/domain/money"
)

// capitalAmount matches ordinary numerals only before 整, because 三元区 and 二分厂 are names.
var capitalAmount = regexp.MustCompile(`[零壹贰貳叁參肆伍陆陸柒捌玖拾][零壹贰貳叁參肆伍陆陸柒捌玖拾佰仟万萬亿元圆圓角分 ]*[元圆圓角分]|` +
	`[一二两三四五六七八九十][零一二两三四五六七八九十百千万亿元圆角]*[元圆角]整`)

var numerals = map[rune]money.Amount{
	'壹': 1, '贰': 2, '貳': 2, '叁': 3, '參': 3, '肆': 4, '伍': 5, '陆': 6, '陸': 6, '柒': 7, '捌': 8, '玖': 9,
	'一': 1, '二': 2, '两': 2, '三': 3, '四': 4, '五': 5, '六': 6, '七': 7, '八': 8, '九': 9,
	'拾': 10, '十': 10, '佰': 100, '百': 100, '仟': 1000, '千': 1000, '万': 1e4, '萬': 1e4, '亿': 1e8,
}

// parseCapitals returns the value of a match of capitalAmount.
func parseCapitals(text string) money.Amount {
	var fen, large, small, digit money.Amount // large has the groups of 万 and 亿
	for _, r := range text {
		switch n := numerals[r]; {
		case strings.ContainsRune("元圆圓", r):
			fen, large, small, digit = (large+small+digit)*100, 0, 0, 0
		case r == '角':
			fen, digit = fen+digit*10, 0
		case r == '分':
			fen, digit = fen+digit, 0
		case n >= 1e4:
			large, small, digit = large-large%n+(large%n+small+digit)*n, 0, 0
		case n >= 10:
			small, digit = small+max(digit, 1)*n, 0
		case n > 0:
			digit = n
		}
	}
	return fen
}

// capitalCells returns the amounts in capital numerals of a total. Each counts for the column of amounts that it is in,
// or else for the first one.
func (t *Table) capitalCells(raw rawRow) []Cell {
	first := slices.IndexFunc(t.layout.used, (*usedColumn).hasAmounts)
	var cells []Cell
	for at, c := range raw.cells {
		text := capitalAmount.FindString(c.text)
		if text == "" || first < 0 || !c.isOwn() {
			continue
		}
		own := t.layout.column(at)
		in := column{letters: own.letters, heading: own.heading, use: own.use}
		if in.use == nil || in.use.Kind != Amounts {
			in.use = t.layout.used[first]
		}
		cells = append(cells, Cell{Row: raw.number, Column: in.letters, Text: parseCapitals(text).String(), column: &in})
	}
	return cells
}
