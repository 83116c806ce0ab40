package bankfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
)

func describe(s bankfile.Statement) string {
	text := fmt.Sprintf("%s %s %s\n", s.Account, s.From, s.Until)
	for _, e := range s.Entries {
		sign := map[bool]string{true: "+", false: "-"}[e.Incoming]
		text += fmt.Sprintf("%d|%s|%s|%s%s|%s|%s\n", e.Row, e.Serial, e.Day, sign, e.Amount, e.Account, e.Remark)
	}
	return text
}

func load(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func parse(t *testing.T, text string, m mapping.Mapping) (string, error) {
	t.Helper()
	s, _, err := bankfile.Parse(t.Context(), []byte(text), m)
	return describe(s), err
}

// TestCorpus reads each file from the disk, and again from memory with the mapping that the first reading has made.
func TestCorpus(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("testdata/*.csv")
	if err != nil || len(paths) == 0 {
		t.Fatal(paths, err)
	}
	for _, path := range paths {
		var refusals spreadsheet.Refusals
		s, about, err := bankfile.File{Path: path}.Read(&refusals)
		name := filepath.Base(path)
		want := load(t, strings.TrimSuffix(name, ".csv")+".want")
		if got := describe(s); err != nil || got != want {
			t.Errorf("%s: %v %v\n%s", name, err, refusals.Kept, got)
		}
		if got, err := parse(t, load(t, name), about.Mapping); err != nil || got != want {
			t.Errorf("%s with its mapping: %v\n%s", name, err, got)
		}
		if summary := about.Summary(); strings.Contains(summary, "测试医保") {
			t.Errorf("%s: the summary has a name:\n%s", name, summary)
		}
	}
}

// TestEachMissingOrRepeatedRowIsFound uses the files that state a total, or both balances.
func TestEachMissingOrRepeatedRowIsFound(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"two-columns.csv", "payer-and-payee.csv", "pages.csv", "totals-in-two-rows.csv"} {
		text := load(t, name)
		s, _, err := bankfile.Parse(t.Context(), []byte(text), mapping.Mapping{})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range s.Entries {
			line := strings.SplitAfter(text, "\n")[e.Row-1]
			for _, changed := range []string{"", line + line} {
				if _, err = parse(t, strings.Replace(text, line, changed, 1), mapping.Mapping{}); err == nil {
					t.Errorf("%s is accepted with %q in place of row %d", name, changed, e.Row)
				}
			}
		}
	}
}

func TestDamagedStatements(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, old, changed, want string }{
		{"two-columns", "250.50,,", "250.60,,", "row 7: the balance is 1749.50 yuan"},
		{"two-columns", "合计,,", "合计,,1", "row 11: the total is 1255.50"},
		{"two-columns", "期末余额：1994.50", "期末余额：1994.00", "row 12: the balance is 1994.00"},
		{"two-columns", "9900000000000000021", "9.9E+18", "last digits are lost"},
		{"two-columns", "账号：9900 0000 0000 0000 011", "账号：9.90002E+18", "row 2: a spreadsheet program converted"},
		{"two-columns", "币种：人民币", "币种：美元", "row 2: the currency is not CNY"},
		{"two-columns", "2027-01-09", "2027-02-09", "outside the period"},
		{"two-columns", "2027-01-09", "", "row 9, column A"},
		{"two-columns", "250.50,,", "250.50,1.00,", "both a debit and a credit"},
		{"two-columns", "250.50,,", ",,", "row 7, column C (借方发生额（支取）): the row has no amount"},
		{"two-columns", "至 2027-01-31", "至 2026-01-31", "ends before it begins"},
		{"two-columns", "打印时间", "账号：9900000000000000099,打印时间", "more than one own account"},
		{"two-columns", "银行对账单", "单位：万元", "the unit 万元"},
		{"direction", "CNY,B2", "USD,B2", "row 3: the currency is not CNY"},
		{"direction", "9900000000000010,20270106", "9900000000000020,20270106", "more than one own account"},
		{"direction", "20270106,借,30.00", "20270160,贷,100.00", "row 3, column B"},
		{"direction", "B2,", ",", "neither a serial number nor a balance"},
		{"direction", "借,-30.00", "借,30.00", "row 3 has the same serial number"},
		{"direction", "成功\n", "失败\n", "row 2, column I"},
		{"payer-and-payee", "Number ],2", "Number ],3", "the total counts 3 rows"},
		{"payer-and-payee", "往账,9900000000000000011", "往账,9900000000000000012", "more than one own account"},
		{"empty", "起始日期,20270101,截止日期,20270131", "", "neither entries nor a period"},
		{"empty", "期末余额,5.00", "期末余额,6.00", "the balance is 6.00"},
	} {
		text := load(t, c.file+".csv")
		if !strings.Contains(text, c.old) {
			t.Fatalf("%s lacks %q", c.file, c.old)
		}
		got, err := parse(t, strings.Replace(text, c.old, c.changed, 1), mapping.Mapping{})
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "请") ||
			strings.Contains(got, "|") {
			t.Errorf("%s with %q: want %q, got %v\n%s", c.file, c.changed, c.want, err, got)
		}
	}
}

const (
	plainHeader = "交易日期,收入金额,支出金额,余额,流水号\n"
	plainRows   = "20270105,46000.50,,46010.50,A1\n20270106,,30.00,45980.50,A2\n"
)

// TestFiguresBelowTheirLabels puts each block above and below the rows, and changes each figure that is marked with #.
func TestFiguresBelowTheirLabels(t *testing.T) {
	t.Parallel()
	for _, block := range []string{
		"总收入笔数,总收入金额,总支出笔数,总支出金额\n#1,#46000.50,#1,#30.00\n",
		"贷方发生额（元）,借方发生额（元）,总笔数（笔）\n\n#46000.50,#30,#2\n",
		",收入金额,支出金额,,借方笔数：\n合计,￥#46000.50,#30.00元,,#1笔\n",
		"期初余额,收入合计,支出合计,期末余额,币种\n#10.00,#46000.50,-#30.00,#45980.50,人民币\n",
		"收入总额,笔数,支出总额,笔数\n#46000.50,1,#30.00,1\n",
		"借方笔数,借方合计,贷方笔数,贷方合计\n,--,#1,#46000.50\n",
		",,,,,总收入 [ Total Credit ]\n,,,,,#46000.50\n",
		"总收入金额,#46000.50,总支出金额,#30.00\n",
	} {
		right := strings.ReplaceAll(block, "#", "")
		const list = plainHeader + plainRows
		for _, text := range []string{block + list, list + block, right + list + block} {
			if got, err := parse(t, strings.ReplaceAll(text, "#", ""), mapping.Mapping{}); strings.Count(got, "|A") != 2 {
				t.Errorf("%s%v\n%s", text, err, got)
			}
			for i := range strings.Count(text, "#") {
				wrong := strings.ReplaceAll(strings.Replace(strings.Replace(text, "#", "", i), "#", "1", 1), "#", "")
				if _, err := parse(t, wrong, mapping.Mapping{}); err == nil || !strings.Contains(err.Error(), ", but ") {
					t.Errorf("%s%v", wrong, err)
				}
			}
		}
	}
}

func TestLabelsHideNoEntry(t *testing.T) {
	t.Parallel()
	const labels, last = "总收入笔数,总收入金额,总支出笔数,总支出金额\n", "20270107,46000.50,,91981.00,A3\n"
	for _, c := range []struct{ text, want string }{
		{plainHeader + plainRows + labels + last, "|A3|"},
		{plainHeader + plainRows + "日期,收入,支出,余额,流水号\n" + last, "|A3|"},
		{plainHeader + plainRows + labels + "1,46000.50,1,30.00\n" + last + labels + "1,46000.50,0,0\n", "|A3|"},
		{"2027年1月\n" + plainHeader + labels + "0,0.00,0,0.00\n", "2027-01-31"},
		{"账号,起始日期,截止日期,总笔数\n990011,20270101,20270131,2\n" + plainHeader + plainRows, "990011 2027-01-01 2027-01-31"},
	} {
		if got, err := parse(t, c.text, mapping.Mapping{}); !strings.Contains(got, c.want) {
			t.Errorf("%s%v\n%s", c.text, err, got)
		}
	}
}

func TestRemarkColumns(t *testing.T) {
	t.Parallel()
	for heading := range strings.FieldsSeq("个性化信息 回单个性化信息 附加信息 交易附言 其它摘要 附注 注释 说明 付款说明 付款事由 Narrative") {
		got, err := parse(t, "日期,流水号,金额,摘要,"+heading+"\n20270105,A1,-5.00,转出,GJ2701A7\n", mapping.Mapping{})
		if !strings.Contains(got, "|转出 GJ2701A7") {
			t.Errorf("%s: %v\n%s", heading, err, got)
		}
	}
}

// TestQuestionsAreData answers questions as a server does, without a terminal or a file.
func TestQuestionsAreData(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, answers, want string }{
		{"日期,流水号,金额,标志\n20270105,A1,5.00,借\n20270105,A2,-1.00,借\n", "read 标志", "-5.00"},
		{"日期,流水号,金额\n20270105,A1,5.00\n", "negative", "+5.00"},
		{"日期,流水号,金额,收/支\n20270105,A1,-5.00,支出\n", "negative", "-5.00"},
		{"日期,流水号,金额,借贷标志\n20270105,A1,5.00,1\n", "credit", "+5.00"},
		{"日期,流水号,金额,办理\n20270105,A1,-5.00,待办\n", "read", "-5.00"},
		{"日期,流水号,金额,办理,余额\n20270105,A1,-5.00,待办,1.00\n", "", "-5.00"},
		{"哪天,流水号,金额,币种\n20270105,A1,-5.00,01\n", "哪天 CNY", "-5.00"},
	} {
		var m mapping.Mapping
		for word := range strings.FieldsSeq(c.answers) {
			_, err := parse(t, c.text, m)
			questions := bankfile.Questions(err)
			if len(questions) != 1 {
				t.Fatalf("%s: %d questions: %v", c.text, len(questions), err)
			}
			answer, _ := questions[0].Find(word)
			m.Apply(answer.Decisions...)
		}
		if got, err := parse(t, c.text, m); err != nil || !strings.Contains(got, "|A1|2027-01-05|"+c.want) {
			t.Errorf("%s: %v\n%s", c.text, err, got)
		}
	}
}

// TestMappingAllowsNewValues: beside a balance, no value of an unused column voids a row, even if an older
// mapping lists them.
func TestMappingAllowsNewValues(t *testing.T) {
	t.Parallel()
	const header = "交易日期,交易流水号,支出,收入,对方账号,交易渠道,交易类型,凭证种类,附言,余额\n"
	first := header + "2027-01-02,A1,20.00,,6222,网银,转账,,货款,80.00\n"
	_, about, err := bankfile.Parse(t.Context(), []byte(first), mapping.Mapping{})
	if err != nil || len(about.Mapping.Seen) > 0 {
		t.Fatal(about.Mapping.Seen, err)
	}
	older := about.Mapping.Clone()
	older.Seen = map[string][]string{"交易渠道": {"网银"}}
	for _, m := range []mapping.Mapping{about.Mapping, older} {
		if _, err = parse(t, header+"2027-01-03,A2,30.00,,6222,柜面,汇兑,支票,货款,50.00\n", m); err != nil {
			t.Error(err)
		}
	}
}
