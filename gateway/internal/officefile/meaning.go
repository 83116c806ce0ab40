package officefile

// This file looks into remarks and into the columns that are not used, for what would change the meaning of a row.

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// columnRole is what the heading of an unused column says about its values.
type columnRole int

const (
	roleUnknown   columnRole = iota // the heading was not examined yet
	roleOther                       // a phone number, an address
	roleRemark                      // free text or a category
	roleEarlier                     // describes another row: 原交易类型
	roleVoidFlag                    // 是否作废: must say no
	roleEndFlag                     // 是否停保: must say no, unless the row says so too
	roleValidFlag                   // 有效标志: must say yes
	roleState                       // 交易状态: must say that the row counts
	roleDirection                   // 借贷标志: must agree with the kind
	roleIncome                      // 收入金额: must be zero in a row that takes money out
	roleExpense
	roleCurrency
)

// roles are tried in this order on a normalized heading.
var roles = []struct {
	role    columnRole
	heading *regexp.Regexp
}{
	{roleEarlier, regexp.MustCompile(`^(原|被|original)`)},
	{roleOther, regexp.MustCompile(`^(人员)?参保状态(status)?$`)}, // of the person, not of the row
	{roleOther, regexp.MustCompile(`婚姻|就业|在职|健康|户籍|户口|打印|短信|通知|制卡|社保卡|签约|认证|marital|employment`)},
	{roleVoidFlag, regexp.MustCompile(`作废|冲正|冲销|红冲|撤销|删除|无效|取消|^(is)?(void|cancel|delet|revers)`)},
	{roleEndFlag, regexp.MustCompile(`^(是否)?已?(死亡|停保|暂停|注销|销户|退保|终止|退费|退款)(参保)?(标[志识记])?\??$|^死亡(日期|时间)`)},
	{roleValidFlag, regexp.MustCompile(
		`^(是否已?(有效|生效|成功|参保|在保|入账|到账|导入|审核|通过).*|(有效|成功)(标[志识记]|性)?|(入账|到账|审核)标[志识记]|(is)?valid|valiflag)$`)},
	{roleDirection, regexp.MustCompile(
		`^(收支|借贷|收付|增减|正负|出入账?)(类[型别]|标[志识记]|号)?$|方向|direction|^(drcr|dc|sign|debitcredit)$`)},
	{roleIncome, regexp.MustCompile(`^(收入|贷方|划入)(金额|发生额)?元?$`)},
	{roleExpense, regexp.MustCompile(`^(支出|借方|划出)(金额|发生额)?元?$`)},
	{roleCurrency, regexp.MustCompile(`币种|币别|货币|(金额|余额|计量)单位|currency|^ccy$`)},
	{roleState, regexp.MustCompile(
		`红蓝|(审核|审批|复核)意见|状态|狀態|(处理|交易|审核|审批|复核|支付|扣款|入账|^)结果|(参保|审核|处理)情况|status|^result$`)},
	{roleRemark, regexp.MustCompile(`^$|类型|类别|种类|险种|摘要|注|说明|事由|原因|用途|附言|type|kind|remark|note|memo|comment`)},
}

func roleOf(heading string) columnRole {
	heading = normalize(heading)
	for _, r := range roles {
		if r.heading.MatchString(heading) {
			return r.role
		}
	}
	return roleOther
}

var (
	saysNo    = regexp.MustCompile(`^(否|无|不|正常|有效|[未非].*|0+|n|no|false|none|null|)$`)
	saysYes   = regexp.MustCompile(`^(是|有效|成功|正常|[√✓✔]|1|y|yes|true|)$`)
	saysCount = regexp.MustCompile(`^((已|交易|处理|审核|审批|复核|确认|核对|对账|记账|入账|到账|结算|清算|提交|缴费|划入|支付|扣款|` +
		`正常|有效|生效|成功|完成|办结|通过|在职|[退离]休|在保|参保|启用|同意|蓝字?|无)*|ok|success(ful)?|succeeded|done|completed?|posted|` +
		`settled|approved|valid|normal|active)$`)
	saysYuan = regexp.MustCompile(`^((人民币|cny|rmb|156|元|yuan)*)$`)
	saysIn   = regexp.MustCompile(`^已?(收入?|贷方?|增加?|正|入|[划转存]入|退款|退费|\+|c|cr|credit|in|refund(ed)?)(成功)?$`)
	saysOut  = regexp.MustCompile(`^已?(支出?|付|借方?|减少?|负|出|[划转]出|(本人|个账)支出|扣款|消费|-|d|dr|debit|out|spend)(成功)?$`)
)

// direction returns 1 if a text says that money comes into the account, -1 if it says that money leaves, or else 0.
func direction(text string) int {
	switch {
	case saysIn.MatchString(text):
		return 1
	case saysOut.MatchString(text):
		return -1
	}
	return 0
}

func voidReason() Words {
	return Words{"the row is marked as void or as not final", "本行被标记为作废或未生效"}
}

// checkOtherCells checks the remarks of a row and its cells in columns that are not used.
func (t *Table) checkOtherCells(raw rawRow, r Row) error {
	for at, stored := range raw.cells {
		if stored.isEmpty() || t.layout.strict && at >= t.layout.width {
			continue
		}
		column := t.layout.column(at)
		column.hasValues = true
		if column.ignored || column.use != nil && column.use.Kind != Remarks {
			continue
		}
		if stored == column.accepted && r.hasCodesOf(column.acceptedIn) {
			continue
		}
		c := t.layout.makeCell(raw, at)
		if reason := r.judgeCell(c); reason.EN != "" {
			return c.Refuse(reason, column.fixMeaning())
		}
		column.accepted, column.acceptedIn = stored, r.cells
	}
	return nil
}

// hasCodesOf reports whether the row has the same codes as the row with these cells.
func (r Row) hasCodesOf(cells []Cell) bool {
	for i, u := range r.layout.used {
		if len(u.Codes) > 0 && r.cells[i].Text != cells[i].Text {
			return false
		}
	}
	return true
}

func (c *column) fixMeaning() Words {
	if c.use != nil {
		return Words{"correct or delete the row, or reword the remark", "请更正或删除本行，或修改该文字"}
	}
	return Words{
		"correct or delete the row; if the column does not affect the rows, add --ignore-column " + c.letters,
		"请更正或删除本行；如该列不影响处理，请加 --ignore-column " + c.letters,
	}
}

// judgeCell returns how a cell that is not used changes the meaning of its row, or nothing.
func (r Row) judgeCell(c Cell) Words {
	if c.column.role == roleUnknown {
		c.column.role = roleOf(c.Heading)
	}
	role := c.column.role
	free := role == roleOther || role == roleRemark
	if role == roleEarlier || free && !strings.ContainsFunc(c.Text, unicode.IsLetter) {
		return Words{}
	}
	if !free && c.Lost() {
		return Words{"the formula has no stored result, and the column may change the meaning", "公式没有结果，而该列可能改变本行的含义"}
	}
	return r.judgeText(role, fold(c.Text))
}

func (r Row) judgeText(role columnRole, text string) Words {
	word := normalize(text)
	if word == "" && strings.Trim(text, `-—/\`) != "" {
		word = text // a tick or another sign
	}
	agrees, reverses, conflict := r.compareCodes(word, role)
	switch {
	case conflict != nil:
		return Words{"this contradicts the row's " + conflict.Name, "与本行的“" + conflict.Headings[0] + "”不一致"}
	case role == roleState && agrees:
		return Words{}
	case role != roleVoidFlag && isVoidMark(text, reverses), voids(role, word, reverses):
		return voidReason()
	case role == roleState && !saysCount.MatchString(word):
		return Words{"this status is not known to mean that the row counts", "无法确定该状态是否表示本行有效"}
	case r.contradictsSign(role, text, word):
		return Words{"this direction is unknown or contradicts the row's kind", "该收支方向无法识别，或与本行的业务类型不一致"}
	case r.contradictsUnit(role, text, word):
		return Words{"this gives another unit or currency than the heading of the amount", "此处的单位或币种与金额列的表头不一致"}
	}
	return Words{}
}

func voids(role columnRole, word string, reverses bool) bool {
	mustSayNo := role == roleVoidFlag || role == roleEndFlag && !reverses
	return mustSayNo && !saysNo.MatchString(word) || role == roleValidFlag && !saysYes.MatchString(word)
}

// compareCodes compares a word with the row's codes. It reports whether the word repeats one of them, whether the row
// reverses something, and the column that the word contradicts, if any.
func (r Row) compareCodes(word string, role columnRole) (bool, bool, *usedColumn) {
	agrees, reverses := false, false
	word = strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(word, "已"), "成功"), "完成")
	for _, u := range r.layout.coded {
		own, isDefault := r.code(u)
		if own == nil {
			continue
		}
		said := u.codes[word]
		if isDigits(word) && role != roleState {
			said = nil
		}
		if said == nil && isDefault && role == roleRemark {
			said = u.mentioned(word, own)
		}
		agrees, reverses = agrees || said == own, reverses || own.Reverses
		if said != nil && own.conflictsWith(said, isDefault && role != roleOther) {
			return false, reverses, u
		}
	}
	return agrees, reverses, nil
}

// conflictsWith reports whether a row with this code cannot also have the other one. Unless strict, only an opposite
// direction or an ending counts, because a word such as 居民 in another column need not be about the scheme.
func (c *Code) conflictsWith(other *Code, strict bool) bool {
	return other != c && !c.Reverses && (strict || c.Sign*other.Sign < 0 || other.Reverses && other.Sign == 0)
}

// mentioned returns the code with the longest Chinese word in a text; own wins a tie.
func (u *usedColumn) mentioned(text string, own *Code) *Code {
	var found *Code
	longest := 0
	for i := range u.Codes {
		c := &u.Codes[i]
		for _, w := range c.Words {
			if w[0] > unicode.MaxASCII && strings.Contains(text, w) && (len(w) > longest || len(w) == longest && c == own) {
				found, longest = c, len(w)
			}
		}
	}
	return found
}

func (r Row) contradictsSign(role columnRole, text, word string) bool {
	const wordMin, wordMax = 4, 24 // bytes: a single letter or character says nothing without its heading
	sign := r.sign()
	switch {
	case sign == 0:
		return false
	case role == roleDirection:
		return direction(text) != sign && direction(word) != sign
	case role == roleIncome && sign < 0, role == roleExpense && sign > 0:
		return strings.Trim(word, "0") != ""
	}
	return len(word) >= wordMin && len(word) <= wordMax && direction(word) == -sign && !r.reverses()
}

func (r Row) reverses() bool {
	_, reverses, _ := r.compareCodes("", roleOther)
	return reverses
}

func (r Row) contradictsUnit(role columnRole, text, word string) bool {
	const unitMax = 9 // bytes
	switch {
	case role == roleCurrency && saysYuan.MatchString(word):
		return strings.Contains(word, "元") && !strings.Contains(word, "人民币") &&
			slices.ContainsFunc(r.layout.columns, hasOtherUnit)
	case role == roleCurrency:
		return parseUnit(word) == "" || !r.layout.hasUnit(parseUnit(word))
	case role == roleRemark, len(word) <= unitMax, strings.Contains(word, "单位"):
		if !containsAny(text, unitHints) {
			return false
		}
		unit := statedUnit(text)
		return unit != "" && !r.layout.hasUnit(unit)
	}
	return false
}

// unitHints spare most cells the search for a unit.
var unitHints = []string{"元", "分", "角", "万", "千", "币", "金", "镑", "fen", "cent", "usd", "hkd", "mop", "eur"}
