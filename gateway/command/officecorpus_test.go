package command_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
)

// The parts of synthetic files. Two rows are two institutions, or have a total of 300.75.
const (
	personHead = "姓名,证件号码,险种,参保状态,账户余额"
	personOne  = "林试一,350102198001010011,310,1,100.50"
	personTwo  = "陈试二,350102198102020024,310,1,200.25"
	personList = personHead + "\n" + personOne + "\n" + personTwo + "\n"
	entryHead  = "业务流水号,业务类型,证件号码,姓名,金额"
	entryOne   = "A-1,划入,350102198001010011,林试一,100.50"
	entryTwo   = "A-2,划入,350102198102020024,陈试二,200.25"
	entryList  = entryHead + "\n" + entryOne + "\n" + entryTwo + "\n"
	placeHead  = "机构代码,机构名称,机构类型,用途"
	placeOne   = "H35010200901,试一医院,医院,门诊"
	placeTwo   = "H35010200902,试二医院,医院,门诊"
	placeList  = placeHead + "\n" + placeOne + "\n" + placeTwo + "\n"
	eventList  = "业务流水号,姓名,证件号码\nE-1,林试一,350102198001010011\nE-2,陈试二,350102198102020024\n"
)

// widen adds cells to the header and to the two rows of a list.
func widen(list, head, one, two string) string {
	rows := strings.Split(list, "\n")
	return rows[0] + "," + head + "\n" + rows[1] + "," + one + "\n" + rows[2] + "," + two + "\n"
}

func replace(list string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(list) }

// checkArgs returns the dry run of the command that reads a file with this text.
func checkArgs(text, path string) []string {
	switch {
	case strings.Contains(text, "E-1"):
		return []string{"people", "events", "--kind=died", "--dry-run", path}
	case strings.Contains(text, "G-1"):
		return []string{"grants", "import", "--dry-run", path}
	case strings.Contains(text, "A-1"):
		return []string{"book", "post", "--dry-run", path}
	case strings.Contains(text, "试一医院"):
		return []string{"institutions", "import", "--dry-run", path}
	}
	return []string{"people", "import", "--dry-run", path}
}

// saveOfficeFile writes a CSV file, or a workbook if the text consists of sheets that each begin with "=name".
func saveOfficeFile(t *testing.T, text string) string {
	t.Helper()
	if !strings.HasPrefix(text, "=") {
		return writeFile(t, "list.csv", text)
	}
	book, path := excelize.NewFile(), filepath.Join(t.TempDir(), "list.xlsx")
	var err error
	for sheet := range strings.SplitSeq(text[1:], "\n=") {
		rows := strings.Split(sheet, "\n")
		_, failed := book.NewSheet(rows[0])
		for i, row := range rows[1:] {
			cell, _ := excelize.CoordinatesToCellName(1, i+1)
			cells := strings.Split(row, ",")
			err = errors.Join(err, failed, book.SetSheetRow(rows[0], cell, &cells))
		}
	}
	if err = errors.Join(err, book.SaveAs(path), book.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}

func checkOfficeText(t *testing.T, text string, flags ...string) (string, error) {
	t.Helper()
	out, errs, err := run(t, append(checkArgs(text, saveOfficeFile(t, text)), flags...)...)
	if err != nil {
		errs += err.Error()
	}
	return out + errs, err
}

// a file whose needed columns are clear is read without flags, whatever else it contains.
func TestClearFilesAreReadWithoutFlags(t *testing.T) {
	t.Parallel()
	spending := replace(entryList, "划入", "本人支出")
	for _, text := range []string{
		personList + "制表人：陈美金\n",
		personList + "制表人,陈美金,审核人,王万元\n",
		personList + "局长：王试,科长：李试\n填报日期：2026年12月30日\n",
		personList + "林试三,350102201501010039,390,1,NULL\n林试四,350102199001010040,390,1,\\N\n",
		personList + "说明：\n1、余额单位为元。\n2、停保人员不得使用，填写错误的请联系经办人。\n",
		replace(personList, "100.50", ".5", "200.25", "300.25"),
		replace(personList, "余额\n", "余额\n1,2,3,4,5\n"),
		replace(personList, "余额\n", "余额\n甲,乙,(1),(2),(3)\n"),
		replace(personList, "余额\n", "余额\n（一）鼓楼区\n"),
		"示例市2026年职工医保（含退休）参保人员名册\n" + personList,
		widen(personList, "社会保障号码", "350102198001010011", "350102198102020024"),
		widen(personList, "性别,民族,联系电话,单位名称", "1,汉族,13800000000,停车场公司", "0,回族,13800000001,未来公司"),
		widen(personList, "经办人,人员类别,退休标志", "陈美金,在职,0", "王试,退休,1"),
		widen(personList, "参保日期,出生日期,缴费基数", "2010-01-01,19800101,5000.00", "2011-01-01,19810202,6000.00"),
		widen(personList, "年初余额,备注", "NULL,NULL", "5,NULL"),
		widen(personList, strings.Repeat(",", 16000), strings.Repeat(",", 16000), strings.Repeat(",", 16000)),
		personList + "单位负责人（签字）：陈美金    经办人：李欧元\n福州市医疗保障基金中心\n***报表结束***\n2 rows selected.\n",
		personList + "以上信息真实有效，本单位对此负责\n注：已终止的人员不在本表\n",
		replace(personList, "余额\n", "余额\n----,------,---,---,----\n"),
		widen(personList, "利息", "0", "1"),
		widen(eventList, "核查情况", "已死亡", "死亡"),
		entryList + "注：本表涂改作废。\n",
		entryList + "本表一式两份，未加盖公章作废\n",
		widen(entryList, "单位划入金额,个人划入金额", "40.50,60.00", "80.25,120.00"),
		widen(spending, "医疗费总额,统筹支付金额", "300.50,200.00", "500.25,300.00"),
		widen(entryList, "所属期,缴费月数,划入后余额", "202612,1,900.00", "2026-12,0,800.00"),
		widen(entryList, "原流水号,新姓名", "NULL,NULL", "(null),(null)"),
		replace(placeList, "用途\n", "用途\n一、鼓楼区（2家）\n"),
		replace(placeList, "用途\n", "用途\n鼓楼区\n", "\nH35010200902", "\n台江区\nH35010200902"),
		widen(placeList, "地址,医院等级,更新时间", "无锡路1号,三级,2026-01-01", "未央路2号,未定级,2026-01-02"),
		widen(placeList, "生效日期,截止日期,签订日期", "2020-01-01,NULL,2019-12-01", "2020-01-01,长期,2019-12-02"),
		widen(placeList, "定点时间,批准年月", "2020-01-01,2019年12月", "2021/3/1,2021-02"),
		widen(placeList, "截止日期,执照有效期至", "2099-12-31,2098-01-01", "2024-12-31,2025-01-01"),
		"2026年12月死亡人员名单\n" + widen(eventList, "性别,死亡日期", "男,2026-12-01", "女,2026-12-02"),
		"=名单\n" + personList + "=填表说明\n字段,要求,示例\n姓名,必填,张试\n证件号码,18位,350102199001010040",
		"=明细\n" + entryList + "=汇总\n业务类型,笔数,金额\n划入,2,300.75\n合计,2,300.75",
		"=汇总\n区县,人数,余额\n鼓楼区,2,300.75\n=名单\n" + personList + "=字典\n险种,代码\n职工医保,310\n居民医保,390",
		"=名单\n" + placeList + "=说明\n机构代码,如右,H35010200999\n联系人,王试,13800000000",
	} {
		out, err := checkOfficeText(t, text)
		if err != nil || !strings.Contains(out, "300.75") && !strings.Contains(out, "变更: 2") &&
			!strings.Contains(out, "died: 2") {
			t.Errorf("%.400s\n%s", text, out)
		}
	}
}

// doubtfulFiles has pairs of a file and a part of the mapping that is proposed for it.
func doubtfulFiles() [][2]string {
	spending := replace(entryList, "划入", "本人支出")
	return [][2]string{
		{widen(placeList, "协议生效日期,协议终止日期", "2020-01-01,2025-12-31", "2020-01-01,2099-12-31"), "协议终止日期: valid_until"},
		{widen(placeList, "合同止期", "20251231", "20991231"), "合同止期: '?'"},
		{widen(placeList, "解约日期", "2025-12-31", "2025-06-30"), "解约日期: "},
		{widen(placeList, "协议结束", "46022", "46387"), "协议结束: "},
		{widen(placeList, "截止日期,解除协议日期", "2099-12-31,2025-06-30", "2099-12-31,"), "解除协议日期: '?'"},
		{widen(eventList, "生效日期", "2020-01-01", "2099-06-01"), "<date>: '?'"},
		{entryList + "注：红色字体为负数\n", "notes:"},
		{widen(placeList, "JSRQ", "2025-12-31", "2099-12-31"), "JSRQ: '?'"},
		{widen(spending, "交易", "正交易", "反交易"), "反交易: '?'"},
		{widen(spending, "收退", "实收", "退收"), "退收: '?'"},
		{widen(placeList, "协议期", "2020.1.1-2025.12.31", "2020.1.1-2099.12.31"), "协议期: '?'"},
		{widen(placeList, "截止日期", "无固定期限", "2099-12-31"), "无固定期限: '?'"},
		{widen(placeList, "协议状态", "履行中", "正常服务"), "履行中: read"},
		{widen(placeList, "履约", "正常", "整改"), "整改: '?'"},
		{widen(placeList, "备注", "", "已解除协议"), "解除#"},
		{widen(placeList, "联网", "已开通", "未开通"), "未开通: '?'"},
		{"暂停医保结算的定点医药机构名单\n" + placeList, "暂停#"},
		{"附件2：拟新增定点医药机构公示名单\n" + placeList, "拟新#"},
		{"中止医保协议机构\n" + placeList, "中止#"},
		{replace(placeList, "\nH35010200902", "\n二、暂停结算（1家）\nH35010200902"), "暂停#"},
		{replace(placeList, "机构代码", "医院编码"), "医院编码: code"},
		{replace(placeList, "试一医院,医院", "试一医院,综合医院"), "综合医院: hospital"},
		{replace(placeList, "门诊", "门诊统筹、住院"), "门诊统筹: outpatient"},
		{"=医院\n" + placeList + "=药店\n零售药店编码,零售药店名称\nP35010200901,试一药店", "药店: '?'"},
		{"=暂停名单\n" + placeList, "暂停#"},
		{widen(spending, "refd_setl_flag", "0", "1"), `"1": '?'`},
		{widen(spending, "refd_setl_flag", "0", "0"), "refd_setl_flag: '?'"},
		{widen(personList, "缴费情况", "足额", "足额"), "缴费情况: '?'"},
		{widen(personList, "医保码,已领卡", "已激活,是", "未激活,否"), "已领卡: '?'"},
		{widen(spending, "退单标识", "1", "1"), `"1": '?'`},
		{widen(spending, "TFBZ", "N", "Y"), `"y": '?'`},
		{widen(spending, "已退", "", "√"), "√: '?'"},
		{widen(spending, "个账支付金额,统筹支付金额", "40.50,60.00", "80.25,120.00"), "个账支付金额: '?'"},
		{replace(spending, ",100", ",-100", ",200", ",-200"), "outflow: '?'"},
		{widen(entryList, "到账数", "100.50", "150.00"), "到账数: '?'"},
		{widen(entryList, "实划金额,扣回金额", "100.50,0", "150.25,50"), "实划金额: '?'"},
		{widen(entryList, "凭证号", "记-1", "记-1"), "凭证号: ignore"},
		{replace(entryList, "划入", "利息"), "利息: '?'"},
		{replace(entryList, "金额", "本次划拨"), "本次划拨: amount"},
		{"个人账户退费明细\n" + spending, "退费#"},
		{entryList + "注：标红的记录作废\n", "作废#"},
		{entryList + "注：陈试二已作废\n", "作废#"},
		{"=11月\n" + entryList + "=12月\n单号,对象,数额\nA-3,林试一,5.00", "12月: '?'"},
		{"单位：分\n" + replace(personList, ".", ""), "unit: 分"},
		{widen(personList, "是否已确认", "是", "否"), "否: read"},
		{widen(personList, "卡状态", "已激活", "未激活"), "已激活: read"},
		{widen(personList, "社会保障号码", "350102198001010011", "350102199001010040"), "社会保障号码: "},
		{replace(personList, "310", "城镇职工医保"), `城镇职工医保: "310"`},
		{replace(personList, "310", "非职工"), "非职工: '?'"},
		{replace(personList, "姓名", "参保人", "账户余额", "账户结存"), "账户结存: balance"},
		{replace(personList, personHead, "XM\tSFZH\tXZ\tZT\tYE", ",", "\t"), "SFZH: id_number"},
		{replace(personList, "余额\n", "余额\n鼓楼区\n"), "notes:"},
		{widen(personList, "生存", "健在", "已故"), "已故#"},
		{widen(spending, "撤单时间", "", "2026-12-01"), "<date>: '?'"},
		{widen(placeList, "处理决定", "约谈", "暂停结算3个月"), "暂停#"},
		{"应划未划明细\n" + entryList, "未划#"},
		{"非定点医药机构名单\n" + placeList, "非定#"},
		{placeList + "注：试二医院已暂停结算\n", "暂停#"},
		{widen(eventList, "比对", "死亡", "健在"), "健在: '?'"},
		{widen(eventList, "核查情况", "健在", "健在"), "健在: '?'"},
		{"疑似死亡人员待核查名单\n" + eventList, "疑似#"},
		{widen(eventList, "核查情况", "健在", "已死亡"), "健在: '?'"},
	}
}

// without a terminal, a file whose meaning is in doubt is rejected with a proposal that names no person.
func TestDoubtfulFilesGetAProposal(t *testing.T) {
	t.Parallel()
	for _, c := range doubtfulFiles() {
		out, err := checkOfficeText(t, c[0])
		if err == nil || !strings.Contains(out, "reviewed: false") || !strings.Contains(out, c[1]) ||
			strings.Contains(out, "陈试二") || strings.Contains(out, "19800101") {
			t.Errorf("%s\nwant %s in %s", c[0], c[1], out)
		}
	}
}

// a damaged row is never taken for a note.
func TestDamagedRowsAreNotSkipped(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		replace(personList, "林试一", "NULL"), personList + "何试卡 H70000009 310 1 500.00\n", personList + ",,,,#REF!\n",
		personList + "林试三,,310,1,\n", personList + "买买提·吐尔逊\n", placeList + ",试三医院（东院）\n",
		placeList + ",分院：试三医院,医院,门诊\n",
	} {
		if out, err := checkOfficeText(t, text); err == nil {
			t.Errorf("%s\n%s", text, out)
		}
	}
}
