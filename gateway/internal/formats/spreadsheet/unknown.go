package spreadsheet

// This file asks one question about all unused columns that sort the rows into a few groups. No list of dangerous words
// is complete, so such a column passes only if it is known to be harmless.

import (
	"regexp"
	"slices"
	"strings"

	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// harmlessHeading describes a person, an institution or a clerk. It must match the whole heading, because 解绑经办人
// marks the rows that have ended.
var harmlessHeading = regexp.MustCompile(`^(被?共济人|被?授权人|使用人|参保人?|人员|个人|联系人?|家庭|户籍|所[属在]|医院|机构|单位)*` +
	`(序号|性别|民族|国籍|籍贯|年龄|出生(日期|年月)?|学历|文化程度|职[业务]|岗位|(婚姻|在职|就业)(状[况态])?|户[籍口](类型|性质)?|` +
	`(电话|手机|传真)(号码?)?|联系方式|(电子)?邮箱|邮编|邮政编码|[地住]址|区县|街道|乡镇|社区|网点|科室|等级|` +
	`(工作)?单位(名称|编[号码])?|(人员|个人)编号|人员类别|险种(类型)?|参保状态|所属期|交易渠道|` +
	`(经办|录入|联系|负责|法定代表)人|操作员|经办机构|(是否)?(` + traits + `)(标[志识记])?|` +
	`sex|gender|age|phone|mobile|email|address)$`)

// mayHideMeaning reports whether a column is unused, and neither its heading nor another check says what it means.
func (t *Table) mayHideMeaning(c *column) bool {
	l := &t.layout
	isUnchecked := c.role.isFree() || c.role == roleEarlier || c.askStatus != nil ||
		c.role == roleDirection && !l.movesMoney()
	isBooked := t.options.Frame != nil && l.hasAll([]string{"balance"}) // the balances prove that each row counts
	return c.use == nil && c.twinOf == nil && c.rivalOf == nil && isUnchecked && !isBooked &&
		!harmlessHeading.MatchString(normalize(c.heading))
}

// isPlain reports whether a cell has a value that sets no rows apart, or one that was decided on.
func (r Row) isPlain(c Cell) bool {
	return slices.Contains([]string{dateKey, numberKey, nameKey}, c.seenKey()) || r.isRoutine(c.Text) || c.decision() != ""
}

// hasOpenValues reports whether a column has few values, and nobody has decided on one of them or is being asked.
func (l *layout) hasOpenValues(c *column) bool {
	if c.ignored || c.isAccepted || c.known != nil || c.question != nil || !c.hasValues {
		return false
	}
	return slices.ContainsFunc(l.listValues(c), func(v countedValue) bool {
		if v.text == emptyKey { // It sets the other rows apart.
			return len(c.counted) > 0 && c.role != roleRemark && len(c.values)+len(c.asked) == 0
		}
		return !v.isPlain && c.asked[fold(v.text)] == nil && c.asked[digestKey(v.text)] == nil
	})
}

// askUnknown returns the question about the unknown columns, or nil if the file has none.
func (t *Table) askUnknown() error {
	l, q := &t.layout, &mapping.Question{IsLast: true}
	var titles, lines []string
	for at := range l.columns {
		if c := &l.columns[at]; t.mayHideMeaning(c) && l.hasOpenValues(c) {
			q.Open = append(q.Open, c.decide(mapping.Open))
			titles, lines = append(titles, c.title()), append(lines, l.describeValues(c))
		}
	}
	if len(titles) == 0 {
		return nil
	}
	q.Text = bilingual.Format("Do all rows count, whatever these columns say?\n  %s", "无论以下各列取何值，各行是否都有效？\n  %s",
		strings.Join(lines, "\n  "))
	q.Add(mapping.Read, bilingual.Format("yes: read all rows", "是：读取所有行"))
	q.Add(mapping.ByValue, bilingual.Format("no: ask about each value", "否：按取值逐一询问"))
	return &RowError{
		Row: t.about.HeaderRow, Question: q,
		Reason: bilingual.Format("these columns are not known, and may say which rows count: %s",
			"以下各列无法识别，可能表示哪些行有效：%s", strings.Join(titles, ", ")),
		Fix: bilingual.Format("decide what they mean with a mapping, or add --ignore-column for each that has no effect",
			"请用映射确定其含义；不影响处理的列请逐一加 --ignore-column"),
	}
}
