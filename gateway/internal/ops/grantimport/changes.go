package grantimport

// This file counts and orders the changes of a correction, for the people who request and approve it. It reads the text
// of each change, because that text is what a node compares before it corrects a row.

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// newRow replaces the column status for a row that is not imported yet.
const newRow = "new_row"

// The kinds of change that other code needs to know.
const (
	KindEnded         = "grant_ended"
	KindLimitRemoved  = "limit_removed"
	KindLimitRaised   = "limit_raised"
	KindWalletRaised  = "wallet_left_raised"
	KindWalletLowered = "wallet_left_lowered"
	KindAdded         = "row_added"
	KindCorrected     = "row_corrected" // counts each such row once more, whatever changes in it
)

// changeKind is one line of a summary. Its name is stored in approvals.
type changeKind struct{ name, en, zh string }

// changeKinds begins with what cannot be undone, continues with what lets more money be spent, and ends with the rest.
var changeKinds = []changeKind{
	{KindEnded, "Grants that end permanently", "永久终止的授权"},
	{KindLimitRemoved, "Limits that are removed", "取消的限额（改为不限额）"},
	{KindLimitRaised, "Limits that rise", "调高的限额"},
	{KindWalletRaised, "Wallets that rise", "调增的钱包余额"},
	{KindAdded, "New rows, whose wallets rise from zero", "新增的行及其钱包余额"},
	{"paid_year_lowered", "Rows that lose a paid year, which a mandate may collect", "撤回已缴年度的行（如有委托，将重新代缴）"},
	{"used_year_lowered", "Used amounts of the year that fall", "调减的本年已用"},
	{"used_month_lowered", "Used amounts of the month that fall", "调减的本月已用"},
	{"quota_used_lowered", "Used annual quotas that fall", "调减的已占用年度额度"},
	{KindWalletLowered, "Wallets that fall", "调减的钱包余额"},
	{"limit_added", "Limits that are added", "新设的限额"},
	{"limit_lowered", "Limits that fall", "调低的限额"},
	{"paid_year_raised", "Paid years that are added", "补记的已缴年度"},
	{"used_year_raised", "Used amounts of the year that rise", "调增的本年已用"},
	{"used_month_raised", "Used amounts of the month that rise", "调增的本月已用"},
	{"quota_used_raised", "Used annual quotas that rise", "调增的已占用年度额度"},
	{"as_of", "Used amounts that move to another period", "改变统计期间的已用金额"},
	{KindCorrected, "Corrected rows in all", "更正的行合计"},
}

// chineseWords has each word of a change, followed by its translation.
var chineseWords = []string{
	"per_payment_limit", "单笔限额", "monthly_limit", "月度限额", "annual_limit", "年度限额", "wallet_left", "钱包余额",
	"used_year", "本年已用", "used_month", "本月已用", "quota_used", "已占用年度额度", "as_of", "统计截止日期",
	"resident_paid_year", "居民医保已缴年度", "ltc_paid_year", "长护险已缴年度", "status", "绑定状态", newRow, "新增行",
	"active", "有效", "suspended", "暂停", "pending_beneficiary", "待使用人确认", "revoked", "已终止", "ended", "已终止",
	" -", " 无", ", ", "，",
}

func translateValues(values string) string {
	for pair := range slices.Chunk(chineseWords, 2) {
		values = strings.ReplaceAll(values, pair[0], pair[1])
	}
	return values
}

// FindKind returns the position of a kind in a summary, or -1 for an unknown name.
func FindKind(name string) int {
	return slices.IndexFunc(changeKinds, func(k changeKind) bool { return k.name == name })
}

// classify returns the kind of one column's change, and by how much its amount changes.
func classify(column, from, to string) (string, money.Amount) {
	old, _ := money.Parse(from) // "-" is zero
	next, _ := money.Parse(to)
	direction, by := "_raised", next-old
	if by < 0 {
		direction, by = "_lowered", -by
	}
	isLimit, isYear := strings.HasSuffix(column, "_limit"), strings.HasSuffix(column, "paid_year")
	switch {
	case column == "status":
		return KindEnded, 0
	case column == "as_of":
		return column, 0
	case isLimit && next == 0:
		return KindLimitRemoved, 0
	case isLimit && old == 0:
		return "limit_added", 0
	case isLimit:
		return "limit" + direction, by
	case isYear && to < from: // "-" sorts before any year
		return "paid_year_lowered", 0
	case isYear:
		return "paid_year_raised", 0
	}
	return column + direction, by
}

// sumChange returns what one row changes, the most serious kind first. The limits and the wallet of a grant that ends
// have no effect, so they are left out.
func sumChange(c admin.GrantChange) []admin.GrantChangeSum {
	var sums []admin.GrantChangeSum
	row := admin.GrantChangeSum{Kind: KindCorrected, Count: 1}
	if strings.HasPrefix(c.Values, newRow) {
		row.Kind = KindAdded
	}
	isEnding := strings.Contains(c.Values, "status ")
	for text := range strings.SplitSeq(c.Values, ", ") {
		column, values, _ := strings.Cut(text, " ")
		from, to, _ := strings.Cut(values, " → ")
		kind, by := classify(column, from, to)
		isWallet := column == "wallet_left"
		switch {
		case FindKind(kind) < 0, isEnding && (isWallet || strings.HasSuffix(column, "_limit")):
		case isWallet && row.Kind == KindAdded:
			row.Amount = by.Fen()
		default:
			sums = AddSums(sums, admin.GrantChangeSum{Kind: kind, Count: 1, Amount: by.Fen()})
		}
	}
	return AddSums(sums, row)
}

// AddSums adds to a list that has each kind once, in the order of a summary.
func AddSums(sums []admin.GrantChangeSum, more ...admin.GrantChangeSum) []admin.GrantChangeSum {
	for _, m := range more {
		at, found := slices.BinarySearchFunc(sums, m, compareKinds)
		if !found {
			sums = slices.Insert(sums, at, admin.GrantChangeSum{Kind: m.Kind})
		}
		sums[at].Count += m.Count
		sums[at].Amount += m.Amount
	}
	return sums
}

func compareKinds(a, b admin.GrantChangeSum) int { return FindKind(a.Kind) - FindKind(b.Kind) }

// SumChanges counts changes by kind. It also returns them in the order of their most serious kinds, and within a kind
// with the largest amount first.
func SumChanges(changes []admin.GrantChange) ([]admin.GrantChangeSum, []admin.GrantChange) {
	var sums []admin.GrantChangeSum
	worst := make(map[string]admin.GrantChangeSum, len(changes))
	for _, c := range changes {
		own := sumChange(c)
		sums, worst[c.Values] = AddSums(sums, own...), own[0]
	}
	return sums, slices.SortedStableFunc(slices.Values(changes), func(a, b admin.GrantChange) int {
		x, y := worst[a.Values], worst[b.Values]
		return cmp.Or(compareKinds(x, y), cmp.Compare(y.Amount, x.Amount))
	})
}

// ExamplesMax is how many examples all parts of a file have together.
const ExamplesMax = 5 * ledger.ImportPartsMax

// DescribePart returns what an approval says about the changes of one of a file's parts, or nil if there are none. The
// requester and the node both call it, and must get the same result.
func DescribePart(changes []admin.GrantChange, parts int, hash func(...[]byte) [32]byte) (*admin.GrantChanges, error) {
	data, err := json.Marshal(changes)
	if len(changes) == 0 || err != nil {
		return nil, err
	}
	digest := hash(data)
	sums, examples := SumChanges(changes)
	examples = examples[:min(len(examples), ExamplesMax/parts)]
	for i := range examples {
		examples[i].Key = ""
	}
	return &admin.GrantChanges{Digest: hex.EncodeToString(digest[:]), Sums: sums, Examples: examples}, nil
}

// DescribeSum returns the line of a summary for a known kind.
func DescribeSum(s admin.GrantChangeSum) bilingual.Text {
	kind := changeKinds[FindKind(s.Kind)]
	name := bilingual.Text{EN: kind.en, ZH: kind.zh}
	if s.Amount == 0 {
		return bilingual.Format("%s: %d", "%s：%d 项", name, s.Count)
	}
	return bilingual.Format("%s: %d, by ¥%s in all", "%s：%d 项，合计 ¥%s", name, s.Count, money.Amount(s.Amount))
}

// DescribeChange returns the line of one row, which begins with the row's most serious change.
func DescribeChange(c admin.GrantChange) bilingual.Text {
	columns := strings.Split(c.Values, ", ")
	if !strings.HasPrefix(c.Values, newRow) {
		slices.SortStableFunc(columns, func(a, b string) int {
			return compareKinds(sumChange(admin.GrantChange{Values: a})[0], sumChange(admin.GrantChange{Values: b})[0])
		})
	}
	values := strings.Join(columns, ", ")
	return bilingual.Text{EN: c.Reference + ": " + values, ZH: c.Reference + "：" + translateValues(values)}
}

// DescribeAbsent warns of the imported grants that a correction lacks, and says how to end them.
func DescribeAbsent(count int, examples []string) bilingual.Text {
	return bilingual.Format("WARNING: imported grants that this file lacks: %d, including %s. They stay in force and "+
		"can pay. To end one, add its row with the status ended.",
		"注意：有 %d 个已导入的授权不在本文件中，其中有 %s。它们仍然有效，可以继续支付。如需终止，请补上该行并把状态填为已终止。",
		count, strings.Join(examples, ", "))
}
