package spreadsheet_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	dayHead   = "流水号,姓名,证件号码,金额,"
	readFive  = "READ A1 credit 5.00."
	inColumnE = "row 2, column E"
)

// creditWith is a daily file with one credit of 5.00 and further columns.
func creditWith(headings, values string) string {
	return dayHead + headings + "\nA1," + lin + "5," + values
}

// an amount that its comma has split is rejected, and a number that belongs to the next column is not.
func TestSplitAmountIsRejected(t *testing.T) {
	t.Parallel()
	const split = "row 2, column D…split"
	expectAll(t, readEntries, map[string]string{
		creditWith("事由", "200.00"):                             split,
		creditWith("事由", "200"):                                split,
		creditWith("部门", "234.56"):                             split,
		creditWith("备注,地址", "234,567"):                         split,
		creditWith("缴费基数", "200.00"):                           split,
		creditWith("缴费基数", "200"):                              readFive,
		creditWith("险种", "310"):                                readFive,
		dayHead + "事由\nA1," + lin + "5.00,200":                 readFive,
		strings.ReplaceAll(creditWith("事由", "200"), ",", "\t"): readFive,
	})
	expectAll(t, readPeople, map[string]string{
		"姓名,证件号码,余额,年初余额\n" + lin + "4,084":    "row 2, column C…split",
		"姓名,证件号码,余额,年初余额\n" + lin + "4,184.10": "row 2, column C…split",
		"姓名,证件号码,余额,年初余额\n" + lin + "0,184.10": "READ 01 1 0.00 184.10.",
		"姓名,证件号码,余额,险种\n" + lin + "4,310":      "READ 01 1 4.00.",
	})
}

// a remark that overrules its row is rejected, and any other that is not routine is quoted without identities.
func TestRemarksAreRejectedOrQuoted(t *testing.T) {
	t.Parallel()
	cases := map[string]string{
		creditWith("备注", "补发上月缓发部分"):                             readFive + `…"补发上月缓发部分", rows / 行: 2`,
		creditWith("摘要", "林晓峰 350102198506140014 来电"):            readFive + `… 来电", rows / 行: 2…ASKS`,
		creditWith("备注", "问科长\nA2,"+mai+"5,问科长\nA3,"+mai+"5,利息"): "READ …\"问科长\", rows / 行: 2, 3\n",
		creditWith("事由,原因", ",缓发"):                               "row 2, column F",
		creditWith("备注", "\n注：A1 应为2.00元"):                       "row 3, column A…changes its amount",
		creditWith("类型,原流水号,事由", "调减,A0,金额有误，应为20.00，多划扣回"):      "READ A1 correct_down",
	}
	for _, remark := range []string{"金额有误", "应为20.00", "上月已划，本次不划", "暂不发放", "缓发", "示例", "多划扣回", "已转出"} {
		cases[creditWith("备注", remark)] = inColumnE
	}
	var many strings.Builder
	for i := range 52 {
		_, _ = fmt.Fprintf(&many, "\nB%d,%s5,见附件%[1]d", i, mai)
	}
	cases[dayHead+"备注"+many.String()] = "READ …\"见附件49\", rows / 行: 51\n  others / 其他, rows / 行: 52, 53"
	expectAll(t, readEntries, cases)
	if got := readEntries(saveFile(t, "day.csv", creditWith("事由", "十二月个账划入"))); strings.Contains(got, "请核对") {
		t.Errorf("a routine remark is quoted: %s", got)
	}
}

// a column with a question, a result or a second amount must confirm each row.
func TestOtherColumnsMustConfirmEachRow(t *testing.T) {
	t.Parallel()
	const differs = inColumnE + "…differs from the one in column D…--ignore-column E"
	expectAll(t, readEntries, map[string]string{
		creditWith("是否划入,是否退休,是否重复", "是,否,否"):        readFive,
		creditWith("失败原因,银行回盘,返回码", "无,交易成功,0000"):   readFive,
		creditWith("是否划入", "否"):                      inColumnE + "…does not confirm",
		creditWith("是否核实", "-"):                      inColumnE + "…does not confirm",
		creditWith("是否冻结", "是"):                      inColumnE + "…does not confirm",
		creditWith("是否划入", "\nA2,"+mai+"5,√"):        inColumnE + "…confirms other rows",
		creditWith("失败原因", "未开户"):                    inColumnE,
		creditWith("银行回盘", "余额不足"):                   inColumnE,
		creditWith("返回码", "E102"):                    inColumnE,
		creditWith("实划金额（分）,扣回金额,大写金额", "500,0,伍元整"): readFive,
		creditWith("上月金额,划入后余额", "7,12"):             readFive,
		creditWith("实际划入金额", "4"):                    differs,
		creditWith("实划金额", "0"):                      differs,
		creditWith("合计金额", "15"):                     differs,
		creditWith("大写金额", "陆元整"):                    differs,
		creditWith("实划金额", "5\nA2,"+mai+"6,5"):       "row 3, column E…differs",
		creditWith("实划金额", "5\nA2,"+mai+"6,"):        "row 3, column E…confirms other rows",
		creditWith("流水号2,金额2", "A2,5"):               "columns A and E…second list",
		creditWith(",电话", "350103197911020034,1"):    inColumnE + "…second list",
	})
	const head = "姓名,证件号码,余额,"
	expectAll(t, readPeople, map[string]string{
		head + "停保日期\n" + lin + "1,2026-03-01":         "row 2, column D…does not confirm",
		head + "终止日期\n" + lin + "1,9999-12-31":         "READ 01 1 1.00.",
		head + "参保状态,停保日期\n" + lin + "1,暂停,2026-03-01": "READ 01 2 1.00.",
		head + "备注\n" + lin + "1,已转出":                  "row 2, column D…withdrawn from the account",
		head + "可用余额\n" + lin + "2,1":                  "row 2, column D…differs",
	})
}

// a total in capital numerals must match the rows, whether or not it also has figures.
func TestTotalInCapitalNumeralsIsChecked(t *testing.T) {
	t.Parallel()
	const head = "姓名,证件号码,余额\n" + lin
	cases := map[string]string{
		head + "300\n合计,人民币（大写）伍佰元整,300.00": "row 3, column B…500.00…300.00",
		head + "300\n大写：叁佰伍拾元整":             "row 3, column A…350.00",
		"合计：伍佰元整\n" + head + "300":          "row 1, column A…500.00",
		head + "300\n三元区小计,,300":            "READ …已核对的合计行: 3",
	}
	for capitals, figures := range map[string]string{
		"拾元整": "10", "伍角叁分": "0.53", "壹仟零贰元零伍分": "1002.05", "贰拾万零叁佰圆整": "200300", "三百一十元整": "310",
		"壹亿贰仟万零肆元陆角": "120000004.60",
	} {
		cases[head+figures+"\n合计（大写）：人民币"+capitals] = "READ …已核对的合计行: 3"
	}
	expectAll(t, readPeople, cases)
}

// a dash stands for an amount that may be missing, and the usual names of the kinds are known.
func TestOrdinarySpellingsAreAccepted(t *testing.T) {
	t.Parallel()
	const head = "姓名,证件号码,险种,余额,年初余额\n"
	expectAll(t, readPeople, map[string]string{
		head + lin + "390,-,/\n" + mai + "310,2,-\n合计,,,2,-": "READ 01 1 0.00 0.00; 01 1 2.00.…已核对的合计行: 4",
		head + lin + "310,-,1": "row 2, column D",
	})
	expectAll(t, readEntries, map[string]string{
		creditWith("类型", "个人账户划入"):         readFive,
		creditWith("类型", "个人账户支出"):         "READ A1 spend 5.00.",
		dayHead + "类型\nA1," + lin + "-,销户": "READ A1 close.",
		dayHead + "类型\nA1," + lin + "-,划入": "row 2, column D",
	})
}
