package spreadsheet

// This file recognizes what people write in and around a table: brackets, units, and marks that void a row.

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/shopspring/decimal"
	"golang.org/x/text/unicode/norm"

	"gongji/internal/bilingual"
)

const openBrackets, closeBrackets = "([{【〔〖<〈《", ")]}】〕〗>〉》"

// fold removes differences of width and case. 帐 is the older spelling of 账.
func fold(s string) string {
	return strings.ReplaceAll(strings.ToLower(norm.NFKC.String(s)), "帐", "账")
}

// normalize folds a heading or a word and removes blanks and punctuation. Signs that carry a meaning stay.
func normalize(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("$€£%?×✗✘❌", r) {
			return r
		}
		return -1
	}, fold(s))
}

// splitBrackets returns the normalized text outside brackets, and each text inside them. The input is folded.
func splitBrackets(s string) (string, []string) {
	var base, inner strings.Builder
	var brackets []string
	depth := 0
	for _, r := range s {
		switch {
		case strings.ContainsRune(openBrackets, r):
			depth++
		case depth == 0:
			base.WriteRune(r)
		case !strings.ContainsRune(closeBrackets, r):
			inner.WriteRune(r)
		case depth == 1:
			brackets, depth = append(brackets, inner.String()), 0
			inner.Reset()
		default:
			depth--
		}
	}
	if depth > 0 {
		brackets = append(brackets, inner.String())
	}
	return normalize(base.String()), brackets
}

func containsAny(s string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(s, w) })
}

// unitShifts has the power of ten that turns each unit into yuan.
var unitShifts = map[string]int32{"元": 0, "分": -2, "角": -1, "百元": 2, "千元": 3, "万元": 4}

const yuan = "元"

var units = []string{yuan, "分", "角", "百元", "千元", "万元"}

func hundredOf(unit string) string { return decimal.New(100, unitShifts[unit]).String() }

var unitSpellings = map[string]string{
	"yuan": "元", "rmb": "元", "cny": "元", "人民币": "元", "圆": "元", "fen": "分", "jiao": "角", "万": "万元", "千": "千元",
}

var unitPrefix = regexp.MustCompile(`^(金额)?(单位为?|unit|in)?(人民币|rmb|cny)?`)

// parseUnit returns the unit that a normalized text consists of, or "".
func parseUnit(s string) string {
	for _, word := range []string{s, unitPrefix.ReplaceAllString(s, "")} {
		if _, ok := unitShifts[word]; ok {
			return word
		}
		if unit := unitSpellings[word]; unit != "" {
			return unit
		}
	}
	return ""
}

const foreignCurrency = `美元|美金|港元|港币|澳门元|澳门币|欧元|日元|英镑|台币|外币|\b(?:usd|hkd|mop|eur|jpy|gbp|twd)\b`

// unitStatements find a unit other than yuan in a folded sentence. They do not match 分局, 精确到分 or 1万元以上.
var unitStatements = []*regexp.Regexp{
	regexp.MustCompile(`(?:^|[^0-9一二两三四五六七八九十百千万壹贰叁肆伍陆柒捌玖拾佰仟])([十百千万萬亿仟]+元)(?:$|[^以]|以[^上下内])`),
	regexp.MustCompile(`(?:[单單]位[^\p{Han}]*(?:均?[为是])?(?:\p{Han}[、,/])*|[(\[【/:]|以|按|为|^)[\s"“]*(?:人民币)?[\s"“]*` +
		`([分角厘万千亿])(?:$|[^\p{Han}0-9]|为单位|计|填|表示)`),
	regexp.MustCompile(`(` + foreignCurrency + `|\b(?:cents|thousands?|millions?)\b|'000)`),
	regexp.MustCompile(`(?:\bunits?\W*|\bin |\()(fen|jiao|cent|wan)\b`),
}

// scaled finds a statement that amounts have no decimal point, or were multiplied or divided by a power of ten.
var scaled = regexp.MustCompile(`(?:不带|不含|不加|不写|没有|无|省略|去掉|去除)小数点|(?:隐含|[后末]两位[为是]).{0,4}(?:小数|角分)|` +
	`no decimal point|implied decimal|(乘[以上]?|[扩放]大|除以|缩小|(?:金额|余额|amounts?)[均已 (]*[×*x÷]|multiplied by|divided by)` +
	`了?\s*(10+|一?[十百千万])(?:$|[^0-9.%分])`)

// statedUnit returns a unit or currency other than yuan that a title or a note gives, or "".
func statedUnit(text string) string {
	text = fold(text)
	for _, pattern := range unitStatements {
		if m := pattern.FindStringSubmatch(text); m != nil {
			if unit := parseUnit(m[1]); unit != "" {
				return unit
			}
			return m[1]
		}
	}
	switch m := scaled.FindStringSubmatch(text); {
	case m == nil:
		return ""
	case m[1] == "",
		(m[2] == "100" || strings.HasSuffix(m[2], "百")) && !containsAny(m[1], []string{"除", "缩", "÷", "divided"}):
		return "分"
	default:
		return m[1] + m[2]
	}
}

// unitNote is a unit and the row that gives it.
type unitNote struct {
	name string
	row  int
}

func fixUnit() bilingual.Text {
	return bilingual.Format(
		"choose the unit with a mapping, or write the unit in each amount's heading, as in 金额（分）",
		"请用映射确定单位，或在每个金额列的表头注明单位，如“金额（分）”")
}

// voidWords void a row wherever they occur in a remark, unless they are negated.
var voidWords = []string{
	"作废", "作廢", "废弃", "不导入", "勿导入", "不要导入", "不录入", "勿录入", "不入账", "勿入账", "不予入账", "已冲正", "已冲销", "已红冲",
	"不要入账", "不要录入", "已撤销", "已删除", "voided", "do not import", "do not post",
}

// reversalWords void a row wherever they occur, unless they are negated or the row is itself a reversal.
var reversalWords = []string{"冲正", "冲销", "红冲", "冲红", "红字", "撤销", "撤消"}

// doubtfulWords void a row only as a clause of their own: "无效" does, and "手机号无效" does not.
var doubtfulWords = []string{
	"冲正", "红冲", "撤销", "撤回", "取消", "退回", "重复", "注销", "死亡", "已故", "去世", "有误", "错误", "录错",
	"不符", "不对", "已划过", "已发过",
	"退费", "退款", "reversed", "reversal", "duplicate", "deceased", "cancelled", "canceled",
}

// failureWords are like doubtfulWords, but cannot be the reason for a correction or a refund.
var failureWords = []string{
	"无效", "删除", "失败", "驳回", "不通过", "未通过", "未成功", "暂缓", "待核", "待审", "未审核", "未入账", "未到账", "不算", "忽略",
	"缓发", "缓划", "停发", "停划", "待定", "待确认", "示例", "样例", "范例", "例", "example", "sample",
	"不同意", "void", "invalid", "deleted", "failed", "rejected", "pending", "ignore",
}

// endings say that an insurance or an agreement no longer applies, and tentatives say that a row is not final.
const (
	endings    = `死亡|停[保业用止]|暂停|中断|注销|销户|退保|[终中]止|解除|转出|迁出|减员|退费|退款`
	tentatives = `待[核审定确]|疑[似点]|拟[新纳定解取划]|不[予通]|未[^成央来\P{Han}]|非[^公农营\P{Han}]`
)

var (
	tentativeWord = regexp.MustCompile(tentatives)
	endedValue    = regexp.MustCompile(`^已?(` + endings + `).{0,6}$`)
	// doubtWord finds the word in a title or a remark that raises a question. 示例 may be part of a name.
	doubtWord = regexp.MustCompile(tentatives + `|` + endings + `|[扣追收冲]回|` + strings.Join(slices.DeleteFunc(
		slices.Concat(voidWords, reversalWords, doubtfulWords, failureWords),
		func(w string) bool { return w[0] <= unicode.MaxASCII || strings.Contains(w, "例") }), "|"))
)

var (
	negatedVoid = regexp.MustCompile(`(未|无|非|不含|不包[含括]|剔除|没有|not )已?(作废|冲正|冲销|红冲|撤销|voided)`)
	spacedVoid  = regexp.MustCompile(`作 +废`)
	clauseEnd   = regexp.MustCompile(`[,;:.!。、()\[\]【】\n\s]+`)
	clauseFrame = regexp.MustCompile(`^([此本该这][行笔条人]?|记录|数据|交易|业务|划入|扣款|支付|退款|入账|审核|人员|账户|银行|` +
		`金额|余额|户名|本[次月期]|填写|已经?|被|需要?|请|应)*|(了|处理|记录|数据|交易|录入|划入|扣款|[此本该][行笔条]|实|核|中|行)*$`)
	// withheld is a clause that tells the reader not to process a row.
	withheld = regexp.MustCompile(`(不|不予|不再|不要|不用|无需|勿|暂缓|暂停|停止)(划[入拨账款]?|发放?|扣款?|入账|记账|处理|导入?|录入?)了?($|\PL)`)
	// amended gives another amount than the row has.
	amended = regexp.MustCompile(`(^|\PL|金额|余额)(应该?[为是]|应?改为|更正为|实际?为)[\s:¥]*[0-9]{1,7}(\.[0-9]+)?($|元|[^\pL0-9])`)
)

// isOverruled reports whether a folded text withholds a row or changes its amount.
func isOverruled(text string) bool {
	return strings.ContainsAny(text, "不无勿暂停") && withheld.MatchString(text) ||
		strings.ContainsAny(text, "为是") && amended.MatchString(text)
}

// isVoidMark reports whether a folded remark says that its row does not count. The remark of a row that reverses
// something may say so about the earlier row.
func isVoidMark(text string, reverses bool) bool {
	if strings.Contains(text, " ") {
		text = spacedVoid.ReplaceAllString(text, "作废")
	}
	if !reverses && isOverruled(text) {
		return true
	}
	void := containsAny(text, voidWords) || containsAny(text, reversalWords)
	if void && !reverses {
		if rest := negatedVoid.ReplaceAllString(text, ""); containsAny(rest, voidWords) || containsAny(rest, reversalWords) {
			return true
		}
	}
	if !void && !containsAny(text, doubtfulWords) && !containsAny(text, failureWords) {
		return false
	}
	return slices.ContainsFunc(clauseEnd.Split(text, -1), func(clause string) bool {
		word := clauseFrame.ReplaceAllString(clause, "")
		return slices.Contains(voidWords, clause) || slices.Contains(voidWords, word) ||
			slices.Contains(failureWords, word) ||
			!reverses && (slices.Contains(doubtfulWords, word) || slices.Contains(doubtfulWords, clause))
	})
}
