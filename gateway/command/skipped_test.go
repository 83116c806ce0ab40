package command_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const grantList = "共济人姓名,共济人证件号码,使用人姓名,使用人证件号码,亲属关系,生效日期,承诺书编号,单笔限额,本年已用\n" +
	"林试一,350102198001010011,欧阳试三,350102201501010039,子女,2026-03-01,G-1,500,0\n" +
	"陈试二,350102198102020024,欧阳试三,350102201501010039,子女,2026-03-01,G-2,500,0\n"

// every kind of file shows its titles and the values of its unused columns, and no identity.
func TestSkippedContentIsShown(t *testing.T) {
	t.Parallel()
	for _, list := range []string{personList, entryList, placeList, eventList, grantList} {
		text := "明细（数据截至2026-06-30）\n" + widen(list, "批次,来源", "甲,", "乙,") + "制表人：欧试四\n"
		out, err := checkOfficeText(t, text, "--ignore-column", "批次")
		for _, want := range []string{
			`[1] "明细（数据截至2026-06-30）"`, `[5] "制表人：欧**"`, `批次: "甲" ×1, "乙" ×1`, "来源: <empty> ×2",
		} {
			if err != nil || !strings.Contains(out, want) {
				t.Errorf("want %s in %s", want, out)
			}
		}
	}
	saved := filepath.Join(t.TempDir(), "mapping.yaml")
	text := "注：欧阳试三（350102 20150101 0039）的家庭\n" + widen(grantList, "经办人,JHR,备注,出生,电话,住址,其他",
		"欧试四,黄试五,同陈试二,1980-01-01,13800000000,鼓楼试路,E1234567", "欧试四,阿依·试丽,由王试六代办,1981-02-02,,,\x1b[2J")
	out, err := answerOfficeText(t.Context(), t, text, strings.NewReader("read\n"), "--save-mapping", saved)
	kept, _ := os.ReadFile(saved)
	for _, secret := range []string{"试", "1980", "20150101", "138000", "1234567", "\x1b"} {
		if err != nil || strings.Contains(strings.ReplaceAll(out, saved, "")+string(kept), secret) {
			t.Errorf("%q is shown: %s%s", secret, out, kept)
		}
	}
	if out, err = checkOfficeText(t, text, "--mapping", saved); err != nil {
		t.Errorf("the mapping rejects its own file: %s", out)
	}
}

// a column with many values is listed without them, and is not remembered.
func TestManyValuesAreNotListed(t *testing.T) {
	t.Parallel()
	text, saved := []byte(entryHead+",柜组\n"), filepath.Join(t.TempDir(), "mapping.yaml")
	for i := range 13 {
		text = fmt.Appendf(text, "%d%s,第%[1]d网点\n", i, entryOne)
	}
	out, err := checkOfficeText(t, string(text), "--save-mapping", saved)
	if kept, _ := os.ReadFile(saved); err != nil || !strings.Contains(out, "[F] 柜组: …") ||
		strings.Contains(string(kept), "seen") {
		t.Errorf("%s%s", out, kept)
	}
	if out, err = checkOfficeText(t, widen(entryList, "柜组", "甲", "乙"), "--mapping", saved); err != nil {
		t.Errorf("a shorter file: %s", out)
	}
}

// each case has a file, flags, and a part of its question, or nothing if it must pass.
func TestOnlyDoubtsRaiseQuestions(t *testing.T) {
	t.Parallel()
	const contradicts = "the heading contradicts"
	kindless := replace(entryList, "业务类型,", "", "划入,", "")
	for _, c := range [][3]string{
		{widen(entryList, "是否跨省,是否跨省结算,跨省标志,线上", "是,否,1,Y", "否,,0,N"), "", "I 线上; decide"},
		{widen(personList, "是否激活医保码,卡状态", "是,已激活", "否,已激活"), "", "F 是否激活医保码, G 卡状态"},
		{widen(entryList, "状态", "S", "F"), "", `"s"`},
		{widen(entryList, "状态", "S", ""), "", `"s"`},
		{widen(entryList, "状态", "冻结", "冻结"), "", "冻结"},
		{widen(entryList, "是否已结算", "是", "否"), "", "does not confirm"},
		{widen(entryList, "冲账标志", "0", "1"), "", "marks some rows"},
		{widen(eventList, "是否跨省", "是", "否"), "", "does not confirm"},
		{widen(grantList, "是否跨省", "是", "否"), "", "by_value"},
		{widen(grantList, "医保区划", "110108", "110108"), "", "beneficiary_region"},
		{replace(kindless, "金额", "划入金额"), "--kind=credit", ""},
		{replace(kindless, "金额", "划入金额（元）"), "--kind=spend", contradicts},
		{replace(entryList, "金额", "划入金额", "2,划入", "2,"), "--kind=spend", contradicts},
		{replace(placeList, "机构名称,机构类型", "医院名称", ",医院,", ","), "--kind=pharmacy", contradicts},
		{widen(eventList, "死亡日期", "2020-01-01", "2020-01-02"), "--kind=moved_out", contradicts},
		{replace(grantList, "本年已用", "本年已用（截至2026年6月30日）"), "--as-of=2026-06-30", ""},
		{replace(grantList, "本年已用", "本年已用（截至2026年6月30日）"), "--as-of=2026-07-31", contradicts},
	} {
		out, err := checkOfficeText(t, c[0], strings.Fields(c[1])...)
		if (err == nil) != (c[2] == "") || !strings.Contains(out, c[2]) || strings.Contains(out, "invalid") {
			t.Errorf("%s%s\nwant %q in %s", c[0], c[1], c[2], out)
		}
	}
}

// a value that a saved mapping has not seen stops the file until somebody decides on it.
func TestNewValueStopsAnUnattendedImport(t *testing.T) {
	t.Parallel()
	text := widen(entryList, "序号,支付方式,结算类别,来源,时间,基数,经办人,借贷标志,状态",
		"1,本人账户,正式结算,,2026-01-05,50.00,王试,贷,S", "2,本人账户,正式结算,,2026-01-05,60.00,王试,贷,S")
	saved := filepath.Join(t.TempDir(), "mapping.yaml")
	typed := strings.NewReader("read\n")
	if out, err := answerOfficeText(t.Context(), t, text, typed, "--save-mapping", saved); err != nil {
		t.Fatal(out)
	}
	next := replace(text, ",2,", ",3,", "01-05", "01-06", "60.00", "70.00", "王试", "李试")
	if out, err := checkOfficeText(t, next, "--mapping", saved); err != nil {
		t.Errorf("the next day: %s", out)
	}
	for _, c := range [][3]string{
		{"2,本人账户", "2,家庭共济", "家庭共济: '?'"},
		{"正式结算", "预结算", "预结算: '?'"},
		{"正式结算", "", "<empty>: '?'"},
		{",,", ",补录,", "补录: '?'"},
		{",S", ",F", "f: '?'"},
		{"划入", "本人支出", "contradicts the row's kind"}, // a value that was seen is still checked
	} {
		out, err := checkOfficeText(t, replace(text, c[0], c[1]), "--mapping", saved)
		if err == nil || !strings.Contains(out, c[2]) {
			t.Errorf("want %s in %s", c[2], out)
		}
	}
	shared := replace(text, "2,本人账户", "2,家庭共济")
	for answer, want := range map[string]string{"skip": "credit: 1,", "read": "credit: 2,", "ignore": "credit: 2,"} {
		out, err := answerOfficeText(t.Context(), t, shared, strings.NewReader(answer+"\n"),
			"--mapping", saved, "--save-mapping", saved+answer)
		again, _ := checkOfficeText(t, shared, "--mapping", saved+answer)
		_, stopped := checkOfficeText(t, replace(shared, "家庭共济", "其他"), "--mapping", saved+answer)
		if err != nil || !strings.Contains(again, want) || (stopped == nil) != (answer == "ignore") {
			t.Errorf("%s: %s%s%v", answer, out, again, stopped)
		}
	}
	kept, _ := os.ReadFile(saved)
	older, _, _ := strings.Cut(string(kept), "seen:")
	out, err := checkOfficeText(t, replace(shared, ",S", ",成功"), "--mapping", writeFile(t, "older.yaml", older))
	if err == nil || !strings.Contains(out, "which rows count: G 支付方式; ") {
		t.Errorf("a mapping without seen values: %s", out)
	}
	older = regexp.MustCompile(`(?m)^  (结算类别|状态): read\n`).ReplaceAllString(string(kept), "")
	if out, err = checkOfficeText(t, text, "--mapping", writeFile(t, "older.yaml", older)); err != nil {
		t.Errorf("a mapping that has only seen the values: %s", out)
	}
}

// the dash of the accounting format gives the same result as the 0 that the workbook stores.
func TestAccountingDashIsZero(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		widen(grantList, "钱包余额", "5", "@"), widen(grantList, "年度限额", "5", "@"), widen(personList, "年初余额", "5", "@"),
		replace(personList, "200.25", "@"),
	} {
		want, wantErr := checkOfficeText(t, replace(text, "@", "0.00"))
		for _, dash := range []string{" -   ", " ¥-   "} {
			if got, err := checkOfficeText(t, replace(text, "@", dash)); got != want || (err == nil) != (wantErr == nil) {
				t.Errorf("%q gives %s\nwant %s", dash, got, want)
			}
		}
	}
}

// neither the summary nor a mapping has a diagnosis, a transcribed name or the digest of a passport's number.
func TestHealthDataIsHidden(t *testing.T) {
	t.Parallel()
	saved := filepath.Join(t.TempDir(), "mapping.yaml")
	text := widen(entryList, "诊断,拼音,旧证", "哮喘,LIN SHI,E1234567", "哮喘,LIN SHI,E1234568")
	out, err := checkOfficeText(t, text, "--save-mapping", saved)
	kept, _ := os.ReadFile(saved)
	for _, secret := range []string{"哮", "lin shi", "'#"} {
		if err != nil || strings.Contains(strings.ToLower(out+string(kept)), secret) {
			t.Errorf("%q is shown: %s%s", secret, out, kept)
		}
	}
}
