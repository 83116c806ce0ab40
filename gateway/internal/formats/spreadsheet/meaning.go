package spreadsheet

// This file judges whether one text in a remark or an unused column could change the meaning of its row. A finding
// leads to a question, and never changes a row.

import (
	"cmp"
	"regexp"
	"strings"
	"unicode"

	"gongji/internal/bilingual"
)

// columnRole is what the heading of an unused column says about its values.
type columnRole int

const (
	roleUnknown   columnRole = iota // only the values can tell
	roleOther                       // describes the person, not the row
	roleRemark                      // free text or a category
	roleEarlier                     // describes another row: 原交易类型
	roleVoidFlag                    // 是否作废: must say no
	roleEndFlag                     // 是否停保: must say no, unless the row says so too
	roleValidFlag                   // 有效标志: must say yes
	roleState                       // 交易状态: must say that the row counts
	roleResult                      // 返回码, 失败原因: must report a success or nothing
	roleDirection                   // 借贷标志: must agree with the kind
	roleIncome                      // 收入金额: must be zero in a row that takes money out
	roleExpense
	roleCurrency
)

// isFree reports whether the heading allows any value.
func (r columnRole) isFree() bool { return r == roleUnknown || r == roleOther || r == roleRemark }

// troubles are words for what keeps a row from counting.
const troubles = `失败|错误|有误|异常|重复|退回|退票|冻结|欠费|暂缓|缓发|停发|测试`

// traits are properties of a person or a payment that leave a row valid.
const traits = `退休|离休|婚|贫|低保|特困|残|党员|公务员|军|学生|成年|户主|本[地市省人]|异地|慢|农|新增|首次|补[缴划发]`

// roles are tried in this order on a normalized heading.
var roles = []struct {
	role    columnRole
	heading *regexp.Regexp
}{
	{roleEarlier, regexp.MustCompile(`^(原[^因]|被|original)`)},
	{roleOther, regexp.MustCompile(`^(人员)?参保状态(status)?$|insustas|性别|^sex|^gend|婚姻|就业|在职|健康|户籍|户口|打印|短信|通知|制卡|社保卡|签约|认证|` +
		`marital|employment`)},
	{roleVoidFlag, regexp.MustCompile(`作废|冲正|冲销|红冲|撤销|删除|无效|取消|^(is)?(void|cancel|delet|revers)`)},
	{roleVoidFlag, regexp.MustCompile(`^是否.*(` + troubles + `)|(` + troubles + `)标[志识记]`)},
	{roleEndFlag, regexp.MustCompile(`^(是否|参保)?已?(` + endings + `)(参保|缴费)?` +
		`(标[志识记]|日期?|时间|年月|月份|原因)?\??$`)},
	{roleResult, regexp.MustCompile(`回盘|(返回|响应|应答|结果|反馈)(代?码|信息|说明|描述)|(失败|错误|异常|退回|退票|拒绝|驳回|[不未].{1,2})` +
		`(原因|代?码|信息|说明|描述)|error|fail|(return|response|result)code`)},
	{roleOther, regexp.MustCompile(`^是否.*(` + traits + `)`)},
	{roleValidFlag, regexp.MustCompile(
		`是否|与否|^((有效|成功)(标[志识记]|性)?|(入账|到账|审核|划入|发放|确认)标[志识记]|(is)?valid|valiflag)$`)},
	{roleDirection, regexp.MustCompile(
		`^(收支|借贷|收付|增减|正负|出入账?)(类[型别]|标[志识记]|号)?$|方向|direction|^(drcr|dc|sign|debitcredit)$`)},
	{roleIncome, regexp.MustCompile(`^(收入|贷方|划入)(金额|发生额)?元?$`)},
	{roleExpense, regexp.MustCompile(`^(支出|借方|划出)(金额|发生额)?元?$`)},
	{roleCurrency, regexp.MustCompile(`币种|币别|货币|(金额|余额|计量)单位|currency|^ccy$`)},
	{roleState, regexp.MustCompile(
		`红蓝|(审核|审批|复核)意见|状态|狀態|结果|(参保|审核|处理|到账|入账|划入|发放)情况|status|stas$|^result$`)},
	{roleRemark, regexp.MustCompile(`^$|类型|类别|种类|险种|摘要|注|註|说明|事由|原因|用途|附言|type|kind|remark|note|memo|comment`)},
	{roleOther, regexp.MustCompile(traits)},
}

func roleOf(heading string) columnRole {
	heading = normalize(heading)
	for _, r := range roles {
		if r.heading.MatchString(heading) {
			return r.role
		}
	}
	return roleUnknown
}

var (
	saysNo    = regexp.MustCompile(`^(否|无|不|正常|有效|[未非].*|0+|n|no|false|none|null|(9999|2999)[0-9]+|)$`)
	saysYes   = regexp.MustCompile(`^(是|有效|成功|正常|通过|同意|已(划入?|发放?|入账|到账|审核|确认|参保)|[√✓✔]|1|y|yes|true)$`)
	saysCount = regexp.MustCompile(`^((已|交易|处理|审核|审批|复核|确认|核对|对账|记账|入账|到账|结算|清算|提交|缴费|划入|发放|支付|扣款|` +
		`一致|相符|` +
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

func voidReason() bilingual.Text {
	return bilingual.Format("the row is marked as void or as not final", "本行被标记为作废或未生效")
}

func unknownStatus() bilingual.Text {
	return bilingual.Format("this status is not known to mean that the row is valid", "无法确定该状态是否表示本行有效")
}

var (
	flagFrame = regexp.MustCompile(`是否|与否|标[志识记]`)
	// voiding and validating find the stems of the words that void or confirm a row.
	voiding    = regexp.MustCompile(`[反退撤冲红废删停]|待[^遇]|` + troubles + `|` + endings)
	validating = regexp.MustCompile(`有效|成功|入账|到账|[审复]核|^已?[核划]|划入|发放|确认`)
)

// narrowRole lets a yes-or-no column pass if its heading is not known to void or confirm rows. An abbreviation such as
// TFBZ tells the reader of the summary nothing, so it may still be a status.
func (c *column) narrowRole(heading string) {
	subject := flagFrame.ReplaceAllString(heading, "")
	c.isTrait = strings.ContainsFunc(subject, isHan) && !voiding.MatchString(subject) && !doubtWord.MatchString(subject) &&
		!validating.MatchString(subject) && !saysCount.MatchString(subject)
	if c.isTrait && c.role == roleValidFlag && (len(c.values) == 0 || c.known != nil) {
		c.role = roleOther
	}
}

// routineRemark is a remark that only names a period or an everyday transaction.
var routineRemark = regexp.MustCompile(`^([0-9一二三四五六七八九十]+(年度?|月份?|季度)|[本当][月年]|月度|按月|个人|账户|个账|医保|单位|职工|` +
	`在职|退休|缴费|划入|利息|本人|支出|消费|药店|购药|门诊|住院|正常|无|[来往转]账)*$`)

func (r Row) isRoutine(text string) bool {
	word := normalize(text)
	agrees, _, _ := r.compareCodes(word, roleOther)
	return agrees || routineRemark.MatchString(word) && (word != "" || isDash(text))
}

// judgeCell returns how a cell that is not used changes the meaning of its row, or nothing.
func (r Row) judgeCell(c Cell) bilingual.Text {
	role := c.column.role
	free := role.isFree()
	if role == roleEarlier || free && !strings.ContainsFunc(c.Text, unicode.IsLetter) {
		return bilingual.Text{}
	}
	if !free && c.Lost() {
		return bilingual.Format(
			"the formula has no stored result, and the column may change the meaning", "公式没有结果，而该列可能改变本行的含义")
	}
	return r.judgeText(role, fold(c.Text))
}

func (r Row) judgeText(role columnRole, text string) bilingual.Text {
	word := normalize(text)
	if word == "" && !isDash(text) {
		word = text // a tick or another sign
	}
	agrees, reverses, conflict := r.compareCodes(word, role)
	switch {
	case conflict != nil:
		return bilingual.Text{EN: "this contradicts the row's " + conflict.Name, ZH: "与本行的“" + conflict.Headings[0] + "”不一致"}
	case role == roleState && agrees:
		return bilingual.Text{}
	case role != roleVoidFlag && isVoidMark(text, reverses):
		return voidReason()
	case voids(role, word, reverses),
		(role == roleUnknown || role == roleRemark) && !reverses && !agrees && endedValue.MatchString(word) &&
			!outflow.MatchString(text):
		return bilingual.Format(
			"this value does not confirm the row, which may be void or outdated",
			"该值未确认本行有效，本行可能已作废或已过时")
	case !reverses && outflow.MatchString(text) && r.sign() >= 0:
		return bilingual.Format(
			"this indicates that money was withdrawn from the account or reversed",
			"此处表示资金已转出或被扣回")
	case role == roleState && !saysCount.MatchString(word),
		role == roleResult && !saysCount.MatchString(strings.TrimLeft(word, "0")):
		return unknownStatus()
	case r.contradictsSign(role, text, word):
		return bilingual.Format("this direction is unknown or contradicts the row's kind", "该收支方向无法识别，或与本行的业务类型不一致")
	}
	return bilingual.Text{}
}

// outflow is a clause that ends with money leaving the account.
var outflow = regexp.MustCompile(`([扣追收冲]回|扣减|[转划迁]出)(款|金额)?[0-9.元]*($|\PL)`)

func isDash(text string) bool { return strings.Trim(text, `-—–－/／\`) == "" }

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
		if said != nil && own.conflictsWith(said, isDefault && role != roleOther && role != roleUnknown) {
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

// otherUnit returns the unit or currency that a cell gives, if the amounts have another one.
func (l *layout) otherUnit(c Cell) string {
	const unitMax = 9 // bytes
	role, unit := c.column.role, ""
	if role != roleCurrency && (role == roleEarlier || !strings.ContainsFunc(c.Text, unicode.IsLetter) ||
		!containsAny(strings.ToLower(c.Text), unitHints)) {
		return ""
	}
	switch word := normalize(c.Text); {
	case word == yuan, role == roleCurrency && strings.HasSuffix(word, "yuan"):
		unit = yuan
	case role == roleCurrency && !saysYuan.MatchString(word):
		unit = cmp.Or(parseUnit(word), printable(word))
	case role == roleRemark, len(word) <= unitMax, strings.Contains(word, "单位"):
		unit = noteUnit(c.Text, "")
	}
	if unit == "" || l.hasUnit(unit) {
		return ""
	}
	return unit
}

// unitHints spare most cells the search for a unit.
var unitHints = []string{
	"元", "分", "角", "万", "千", "币", "金", "镑", "小数", "乘", "倍",
	"fen", "cent", "usd", "hkd", "mop", "eur",
}
