package spreadsheet_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/config"
	"gongji/gateway/internal/formats/peoplefile"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/ops/bookentry"
)

const (
	lin = "林晓峰,350102198506140014,"
	mai = "买买提·吐尔逊,350103197911020034,"
)

// outcome describes how a file was read: "REJECTED" and the errors, or "READ", the rows and the summary. If
// the only errors are questions about unknown columns or assumptions, they follow "ASKS" at the end.
func outcome(rows []string, about spreadsheet.About, refusals *spreadsheet.Refusals, err error) string {
	asked := ""
	for _, r := range refusals.Kept {
		if r.Question != nil && r.Question.IsLast {
			asked += "ASKS " + r.Error()
		} else {
			err = errors.Join(err, r)
		}
	}
	if err != nil {
		return "REJECTED " + err.Error()
	}
	return "READ " + strings.Join(rows, "; ") + ".\n" + about.Summary() + asked
}

// readPeople reads a list whose default scheme is 310 and default status 1.
func readPeople(path string) string {
	var rows []string
	var refusals spreadsheet.Refusals
	file := peoplefile.File{Path: path, Scheme: "310", Status: "1"}
	sum, err := file.Each(&refusals, func(_ int, p config.Person) error {
		rows = append(rows, strings.TrimSpace(fmt.Sprintln(p.IDType, p.Status, p.Balance, p.YearOpening)))
		return nil
	})
	return outcome(rows, sum.About, &refusals, err)
}

// readEntries reads a daily file whose default kind is credit.
func readEntries(path string) string {
	var rows []string
	var refusals spreadsheet.Refusals
	sum, err := bookentry.File{Path: path, Kind: "credit"}.Each(&refusals, func(_ int, e bookentry.Entry) error {
		rows = append(rows, strings.TrimSpace(fmt.Sprintln(e.Number, e.Kind, e.Amount)))
		return nil
	})
	return outcome(rows, sum.About, &refusals, err)
}

// expect checks that an outcome has all parts of want, which are separated by "…". Unless want begins with READ, the
// file must be rejected.
func expect(t *testing.T, name, got, want string) {
	t.Helper()
	good := strings.HasPrefix(got, "READ") == strings.HasPrefix(want, "READ") &&
		strings.Contains(got, "ASKS") == strings.Contains(want, "ASKS")
	for part := range strings.SplitSeq(want, "…") {
		good = good && strings.Contains(got, part)
	}
	if !good || strings.Contains(got, "19850614") || strings.Contains(got, "晓峰") {
		t.Errorf("%s\nwant %s\ngot  %s", name, want, got)
	}
}

func expectAll(t *testing.T, read func(string) string, cases map[string]string) {
	t.Helper()
	for text, want := range cases {
		expect(t, text, read(saveFile(t, "list.csv", text)), want)
	}
}

// a unit in the heading of an amount is applied, and any other mention of a unit must agree with it.
func TestUnitsAreConvertedOrRejected(t *testing.T) {
	t.Parallel()
	const head, one = "姓名,证件号码,余额", "\n" + lin + "12\n"
	cases := map[string]string{
		head + "（分）" + one:                           "READ 01 1 0.12.…converted from 分",
		head + "/角" + one:                            "READ 01 1 1.20.",
		head + "【单位：千元】" + one:                       "READ 01 1 12000.00.",
		head + "(万元)\n" + lin + "0.40841":            "READ 01 1 4084.10.",
		head + "\n,,（分）" + one:                       "READ 01 1 0.12.",
		head + "（人民币元，保留两位小数）" + one:                 "READ 01 1 12.00.",
		"单位：分\n" + head + "（分）" + one:                "READ 01 1 0.12.",
		head + ",缴费基数（万元）" + one:                     "READ 01 1 12.00.",
		head + "（分）\n" + lin + "12.5":                "row 2, column C…whole fen",
		head + "（分）\n" + lin + "12元":                 "row 2, column C",
		head + "（美元）" + one:                          "row 1, column C…brackets",
		head + "（分）,年初余额" + one:                      "row 1, column D…has no unit",
		head + ",单位：分" + one:                         "row 1, column D…unit 分",
		head + one + "注：金额以分为单位":                     "row 3, column A…unit 分",
		head + ",单位\n" + lin + "12,万元":               "row 2, column D…unit or currency differs",
		head + ",币种\n" + lin + "12,344":              "row 2, column D…currency",
		head + ",币种,单位\n" + lin + "12,人民币,万达公司第二分公司": "READ 01 1 12.00.",
	}
	for _, title := range []string{"单位：分", "金额单位:万元", "余额表（千元）", "单位：人、万元", "单位：人民币分", "Unit: fen", "币种：港币"} {
		cases[title+"\n"+head+one] = "row 1, column A: a note gives the unit"
	}
	for _, title := range []string{"单位：元", "填报单位：分中心", "余额1万元以上人员", "金额精确到分", "<附件1>（第一部分）", "不含作废记录"} {
		cases[title+"\n"+head+one] = "READ 01 1 12.00.…跳过的行: 1"
	}
	for _, note := range []string{"金额精确到分，不带小数点", "注：金额均已乘以100", "金额×100", "余额已扩大一百倍"} {
		cases[note+"\n"+head+one] = "row 1, column A: a note gives the unit 分"
		cases[note+"\n"+head+"（分）"+one] = "READ 01 1 0.12."
	}
	cases["金额已除以100\n"+head+"（分）"+one] = "row 1, column A: a note gives the unit"
	cases["注：按基数乘以100%计算\n"+head+one] = `READ 01 1 12.00.…"注：按基数乘以100%计算", rows / 行: 1`
	expectAll(t, readPeople, cases)
}

// text in brackets is accepted only if it is known to be harmless.
func TestBracketsAreNeverDropped(t *testing.T) {
	t.Parallel()
	const head = "姓名,证件号码,余额,参保状态\n" + lin + "1,"
	expectAll(t, readPeople, map[string]string{
		"姓名（必填）,身份证号(18位),余额（截至2026年1月5日）,参保状态（1正常 2暂停）\n" + lin + "1,2":                     "READ 01 2 1.00.",
		"证件号码 (id_number),姓名 (name),参保状态 (status),余额 (balance)\n350102198506140014\t,林一,2,1": "READ 01 2 1.00.",
		"姓名,证件号码,余额,参保状态（1暂停 2正常）\n" + lin + "1,2":                                           "row 1, column D…brackets",
		"姓名,证件号码（配偶）,余额\n" + lin + "1":                                                       "row 1, column B…brackets",
		"姓名,证件号码,个人账户,\n,,当前余额,年初余额\n" + lin + "1,2":                                         "READ 01 1 1.00 2.00.",
		"姓名,证件号码,上月\n,,余额\n" + lin + "1":                                                     "column C…brackets",
		"姓名,证件号码,余额\nname,id number,balance\n" + lin + "1":                                   "READ 01 1 1.00.",
		head + "暂停（2）":  "READ 01 2 1.00.",
		head + "正常（退休）": "READ 01 1 1.00.",
		head + "正常[已故]": "row 2, column D…brackets",
		head + "1（暂停":   "row 2, column D…brackets",
		head + "-1":     "row 2, column D",
		head + "正常？":    "row 2, column D",
	})
}

// columns that are not used are listed, and stop the import if they change the meaning of a row.
func TestOtherColumnsAreListedOrRejected(t *testing.T) {
	t.Parallel()
	entry := func(heading, value string) string {
		return "流水号,姓名,证件号码,金额," + heading + "\nA1," + lin + "5," + value
	}
	const read, void = "READ A1 credit 5.00.", "row 2, column E…void"
	expectAll(t, readEntries, map[string]string{
		entry("电话,地址,婚姻状态", "13800000000,消费者路1号,离异"): read + "…未使用的列: E 电话, F 地址, G 婚姻状态",
		entry("状态,是否作废,有效标志,借贷标志", "已审核,否,1,贷"):      read,
		entry("备注", "手机号无效，未作废"):                     read,
		entry("备注", "此行作废"):                          void,
		entry("备注", "重复，请删除"):                        void,
		entry("其他", "VOID"):                          void,
		entry("作废标志", "1"):                           void,
		entry("冲正标志", "√"):                           void,
		entry("状态", "已退费"):                           void,
		entry("账户状态", "冻结"):                          "row 2, column E…not known",
		entry("参保状态", "1"):                           read,
		entry("业务类型,摘要", "划入,冲正202611-0001"):         "row 2, column F…void",
		entry("备注", "作　废"):                           void,
		entry("备注", "重复划入"):                          void,
		entry("入账标志", "N"):                           void,
		entry("红蓝字", "红"):                            "row 2, column E…not known",
		entry("在职状态,审核意见,冲正情况", "离休,同意,未冲正"):         read,
		entry("是否有效", "否"):                           void,
		entry("处理状态", "3"):                           "row 2, column E…not known…--ignore-column E",
		entry("借贷方向", "借"):                           "row 2, column E…direction",
		entry("收支", "-"):                             "row 2, column E…direction",
		entry("支出金额", "3.00"):                        "row 2, column E…direction",
		entry("摘要", "门诊支出"):                          "row 2, column E…contradicts",
		entry("业务类型,收支类型", "划入,支出"):                  "row 2, column F…contradicts",
		entry("业务类型,原流水号,事由", "冲正,A0,原记录作废，冲正"):      "READ A1 correct_down 5.00.",
		entry("业务类型,原流水号,事由", "冲正,A0,本行作废"):          "row 2, column G…void",
	})
	expectAll(t, readPeople, map[string]string{
		"姓名,证件号码,余额,参保状态,备注\n" + lin + "1,正常,已停保":         "row 2, column E…contradicts",
		"姓名,证件号码,余额,参保状态,备注\n" + lin + "1,终止,死亡":          "READ 01 4 1.00.…ASKS",
		"姓名,证件号码,余额,参保状态,状态\n" + lin + "1,暂停,暂停":          "READ 01 2 1.00.",
		"姓名,证件号码,余额,医保类别\n" + lin + "1,居民医保":              "row 2, column D…contradicts",
		"姓名,证件号码,余额,地址,户籍类型\n" + lin + "1,居民小区,城镇居民":      "READ 01 1 1.00.",
		"姓名,证件号码,余额,参保状态\n" + lin + "1,暂停\n" + mai + "2,": "READ 01 2 1.00; 01 1 2.00.…命令行取值或默认值的行: 3",
	})
}

// totals are checked, notes and signatures are listed, and no other row is skipped.
func TestTotalsAreCheckedAndNotesListed(t *testing.T) {
	t.Parallel()
	const head, first, second = "姓名,证件号码,余额\n", lin + "1.50\n", mai + "2\n"
	const list, read = head + first + second, "READ 01 1 1.50; 01 1 2.00."
	expectAll(t, readPeople, map[string]string{
		list + "合　计,2人,3.50":                                      read + "…已核对的合计行: 4",
		list + "合计：3.50元（共2人）":                                    read + "…已核对的合计行: 4",
		list + "合计,,":                                             read + "…未能核对的合计行: 4",
		head + "总计,,3.5\n" + first + second:                       read + "…已核对的合计行: 2",
		head + first + "小计,,1.5\n" + second + "小计,,2\nTotal,,3.5": read + "…已核对的合计行: 3, 5, 6",
		head + "小计,,1.5\n" + first + "小计,,2\n" + second:           read + "…已核对的合计行: 2, 4",
		list + "制表人：张三,审核：李四,2026年1月5日\n注：\n1. 数据来自系统":            read + "…跳过的行: 4, 5, 6",
		"名单\n" + head + first + "第1页\n名单\n" + head + second:       read,
		list + "合计,,3.50000012":                                   read + "…已核对的合计行: 4",
		"余额汇总(2026.12)\n" + head + first + "小计,,1.5\n" + second:   read + "…已核对的合计行: 4",
		",,年初\n" + list:                                           "row 1, column C…above the heading",
		head + "林\x00峰,350102198506140014,1":                      "row 2, column A",
		list + "制表人 王五\n某市医疗保障局（盖章）":                              read + "…跳过的行: 4, 5",
		list + "合计,,3.51":                                         "row 4, column C…3.51…3.50",
		list + "合计：4.00":                                          "row 4, column C…4.00…3.50",
		list + "共3人":                                              "row 4: the total counts 3",
		head + "合计,,9\n" + first:                                  "row 2, column C…9.00",
		"合计金额：9.00元\n" + list:                                     "row 1, column C…9.00",
		head + first + "小计,,2\n" + second:                         "row 3, column C",
		list + "注：第2行作废":                                          "row 4, column A…void",
		"暂停参保人员名单\n" + list:                                       "row 1, column A…--status",
		"名单（不含暂停人员）\n" + list:                                     read,
		"序号," + head + "以下为重复记录\n1," + first:                      "row 2, column A…void",
		list + "张三,,":                                             "row 4, column B",
		list + ",,3.50":                                           "row 4, column A",
		first + head + second:                                     "row 1: a data row is above the header",
		"姓名,证件号码,余额,年初余额\n" + lin + "4,084.10":                    "row 2, column C…split",
	})
	const day = "流水号,类型,姓名,证件号码,金额\n1,划入," + lin + "5\n2,支出," + lin + "2\n"
	expectAll(t, readEntries, map[string]string{
		day + "划入合计,,,,5\n支出合计,,,,2\n合计,,,,3\n总计,,,,7": "READ …已核对的合计行: 4, 5, 6, 7",
		day + "合计,,,,5": "row 4, column E",
	})
}

// numbers that a spreadsheet has changed are rejected, and numbers that only look so are not.
func TestChangedNumbersAreRejected(t *testing.T) {
	t.Parallel()
	entries := func(numbers ...string) string {
		return "流水号,姓名,证件号码,金额\n" + strings.Join(numbers, ","+lin+"5\n") + "," + lin + "5\n"
	}
	expectAll(t, readEntries, map[string]string{
		entries("2.03E+16"):                               "row 2, column A…E notation",
		entries("20261226000000100"):                      "row 2, column A…15th digit",
		entries("'20261226000000100"):                     "READ 20261226000000100 credit",
		entries("20261226000000100", "20261226000000101"): "READ 20261226000000100 credit",
		entries("11月3日"):                                  "row 2, column A…date",
		entries("N/A"):                                    "row 2, column A…placeholder",
		entries("A1（作废）"):                                 "row 2, column A…void",
		entries("Ａ-1"):                                    "row 2, column A…full-width…already posted",
		entries("A(1)", "A（1）"):                           "row 3, column A…row 2 already has this entry number",
		entries("3-Nov"):                                  "row 2, column A…date",
		entries("2026/11/3"):                              "row 2, column A…date",
		entries("2026-11-3", "3E10", "007"):               "READ 2026-11-3 credit 5.00; 3E10 credit 5.00; 007 credit",
		"流水号,姓名,证件号码,金额\n1," + lin + "1.23E+05": "row 2, column D…E notation",
	})
}

// damaged names are rejected, and the national dictionary's kinds of documents are accepted.
func TestNamesAndDocuments(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"林？峰", "林*峰", "林□峰", "鏋楁檽宄", "寮犱笁", "锟斤拷", "ÁÖÏþ·å", "JosÃ©", "刘&#19886;", "林峰（已故）", "123",
		"林晓峰1", "林X峰", "林ｘｘ", "林某",
	} {
		if _, err := (spreadsheet.Cell{Text: name}).PersonName(); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	for _, name := range []string{
		"刘䶮", "𠮷田", "濮存斌", "José O'Neil-Müller", "Nguyễn Được", "阿依●古丽", "J. Smith, Jr.", "刘YAN", "陈大文 CHAN Tai Man",
	} {
		if _, err := (spreadsheet.Cell{Text: name}).PersonName(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	const head = "姓名,证件类型,证件号码,余额\n陈一,"
	expectAll(t, readPeople, map[string]string{
		head + "港澳居民来往内地通行证,M12345678,1":     "READ 05 1",
		head + "港澳居民来往内地通行证,12345678,1":      "row 2, column C…does not show whether",
		head + "港澳居民来往内地通行证（香港）,M12345678,1": "row 2, column C",
	})
	const rename = "流水号,类型,姓名,证件号码,新姓名\n1,更名,"
	expectAll(t, readEntries, map[string]string{
		rename + "林?峰,350102198506140014,林晓峰": "READ 1 rename",
		rename + lin + "林?峰":                  "row 2, column E…garbled",
	})
}

// a workbook is read as a spreadsheet shows it, or rejected.
func TestWorkbookIsReadAsShown(t *testing.T) {
	t.Parallel()
	const sheet, read = "日报", "READ 123 credit 4084.10; 124 credit 5.00."
	type change = func(*excelize.File) error
	style := func(cell string, s *excelize.Style) change {
		return func(f *excelize.File) error {
			id, err := f.NewStyle(s)
			return errors.Join(err, f.SetCellStyle(sheet, cell, cell, id))
		}
	}
	format := func(cell, code string) change { return style(cell, &excelize.Style{CustomNumFmt: &code}) }
	set := func(sheet, cell string, value any) change {
		return func(f *excelize.File) error { return f.SetCellValue(sheet, cell, value) }
	}
	merge := func(from, to string) change {
		return func(f *excelize.File) error { return f.MergeCell(sheet, from, to) }
	}
	comment := func(text string) change {
		return func(f *excelize.File) error { return f.AddComment(sheet, excelize.Comment{Cell: "D2", Text: text}) }
	}
	struck := &excelize.Font{Strike: true}
	for i, c := range []struct {
		change change
		want   string
	}{
		{format("A2", "000000"), "READ 000123 credit…未使用的工作表: \"Sheet1\""},
		{format("A2", `"JZ-"0000`), "READ JZ-0123 credit"},
		{format("A2", "00-00"), "row 2, column A…number format"},
		{format("A2", "m月d日"), "row 2, column A…date"},
		{set(sheet, "A2", 202612260001), "READ 202612260001 credit"},
		{set(sheet, "A2", 2026122600000012), "row 2, column A…last digits are lost"},
		{format("D2", `_ [$¥-804]* #,##0.00_ ;[Red]\-#,##0.00;"-"??;@`), read},
		{format("D2", `0.0"元"`), read},
		{format("D2", `0.00"万元"`), "row 2, column D…number format"},
		{format("D2", `0!.0,"万"`), "row 2, column D…number format"},
		{format("D2", `#,##0.00,`), "row 2, column D…number format"},
		{format("D2", `"$"0.00`), "row 2, column D…number format"},
		{format("D2", `\-0.00`), "row 2, column D…number format"},
		{format("D2", "0"), "row 2, column D…number format"},
		{format("D2", ";;;"), "row 2, column D…number format"},
		{style("D2", &excelize.Style{NumFmt: 10}), "row 2, column D…number format"},
		{style("D2", &excelize.Style{NumFmt: 31}), "row 2, column D…date"},
		{style("D2", &excelize.Style{Font: &excelize.Font{Color: "FF0000"}}), read + "…按正数读取的行: 2…ASKS"},
		{style("B3", &excelize.Style{Font: struck}), "row 3, column B…struck through"},
		{func(f *excelize.File) error {
			return f.SetCellRichText(sheet, "B3", []excelize.RichTextRun{{Text: "林"}, {Text: "峰", Font: struck}})
		}, "row 3, column B…struck through"},
		{func(f *excelize.File) error {
			id, err := f.NewConditionalStyle(&excelize.Style{Font: struck})
			return errors.Join(err, f.SetConditionalFormat(sheet, "A2:D3",
				[]excelize.ConditionalFormatOptions{{Type: "formula", Criteria: "$D2<9", Format: &id}}))
		}, "conditional formatting"},
		{func(f *excelize.File) error { return f.SetRowVisible(sheet, 3, false) }, "row 3: the row is hidden"},
		{func(f *excelize.File) error { return f.SetColVisible(sheet, "D", false) }, "row 1, column D…hidden"},
		{func(f *excelize.File) error { return f.SetColVisible(sheet, "E", false) }, read + "…E 电话 (hidden"},
		{func(f *excelize.File) error { return f.SetCellFormula(sheet, "D4", "D2") }, "row 4, column D…no stored result"},
		{merge("B2", "B3"), read},
		{merge("D2", "D3"), "row 3, column D…merged"},
		{merge("C3", "D3"), "row 3, column D…merged"},
		{set(sheet, "G3", "作废"), "row 3, column G…void"},
		{set(sheet, "G3", "已通知"), read + "…G (no heading…ASKS"},
		{comment("张三:\n作废"), "row 2…void…comment"},
		{comment("已电话确认"), read + "…批注（未使用）的行: 2"},
		{func(f *excelize.File) error {
			text := []excelize.RichTextRun{{Text: "单位：分"}}
			return f.AddShape(sheet, &excelize.Shape{Cell: "F1", Type: "rect", Paragraph: text})
		}, "text box…unit 分"},
		{func(f *excelize.File) error {
			return f.SetHeaderFooter(sheet, &excelize.HeaderFooterOptions{OddHeader: "&R单位：万元"})
		}, "page header…unit 万元"},
		{set("Sheet1", "A2", "金额单位：分"), `row 2 of sheet "Sheet1" gives the unit 分`},
		{set("Sheet1", "B9", "350103197911020034"), `several sheets…"Sheet1"`},
		{func(f *excelize.File) error {
			return f.SetSheetRow("Sheet1", "A1", &[]string{"流水号", "姓名", "证件号码"})
		}, read + "…未使用的工作表: \"Sheet1\""},
	} {
		path := saveWorkbook(t, func(f *excelize.File) {
			if err := c.change(f); err != nil {
				t.Fatal(i, err)
			}
		}, map[string][][]any{sheet: {
			{"流水号", "姓名", "证件号码", "金额", "电话"},
			{123, "林晓峰", "350102198506140014", 4084.1, "1"},
			{124, "林晓峰", "350102198506140014", 5},
		}})
		expect(t, fmt.Sprint("case ", i), readEntries(path), c.want)
	}
}
