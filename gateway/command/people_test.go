package command_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"gongji/gateway/command"
	"gongji/gateway/internal/simtest/regiontest"
)

// a list is checked without a node. All wrong rows are told at once by row, column and reason, in both languages,
// and nobody's identity is printed.
func TestPeopleDryRun(t *testing.T) {
	t.Parallel()
	one, two := regiontest.IdentityNumber("350100", 1), regiontest.IdentityNumber("350100", 2)
	good := "某市参保人员名单\n\n姓名,身份证号,险种,参保状态,个人账户余额（元）,年初余额\n" +
		"买买提·吐尔逊," + one + ",职工基本医疗保险,正常参保,\"4,084.10\",3000\n\n" +
		"陈　二," + two + ",390,1,,\n"
	out, errs, err := run(t, "people", "import", "--dry-run", writeFile(t, "good.csv", good))
	for _, want := range []string{
		"header in row 3", "人数: 2", "310 职工基本医疗保险: 1", "390 城乡居民基本医疗保险: 1", "1 正常参保: 2", "余额合计: 4084.10", "未导入",
	} {
		if err != nil || errs != "" || !strings.Contains(out, want) {
			t.Errorf("%q is not told: %q %q %v", want, out, errs, err)
		}
	}
	bad := "姓名,身份证号,险种,参保状态,账户余额\n" +
		"林一," + one + ",310,1,12.345\n" + // 2
		"林一," + one + ",310,1,12\n" + // 3
		"陈二,3.50100197E+17,320,1,12\n" + // 4
		"," + two[:17] + "?,310,9,\n" + // 5
		"陈二," + two + ",居民医保,正常,30\n" // 6
	out, errs, err = run(t, "people", "import", "--dry-run", writeFile(t, "bad.csv", bad))
	for _, want := range []string{
		"row 2, column E", "第2行E列", "row 3, column B (身份证号): row 2 already has this number",
		"row 4, column B", "last digits are lost",
		"row 4, column C", "310 职工基本医疗保险, 390", "row 5, column A", "row 5, column B", "row 5, column D", "row 5, column E",
		"row 6, column E (账户余额): the row has a balance, but the resident scheme has no personal account",
	} {
		if !strings.Contains(errs, want) {
			t.Errorf("%q is not told: %s", want, errs)
		}
	}
	if !errors.Is(err, command.ErrRefused) || !strings.Contains(out, "5 rows are invalid") ||
		!strings.Contains(out, "未导入任何人") {
		t.Errorf("%q, %v", out, err)
	}
	for _, secret := range []string{one, two, "林一", "陈二"} {
		if strings.Contains(out+errs, secret) {
			t.Errorf("an identity is printed: %s%s", out, errs)
		}
	}
	plain := "证件号码,姓名,账户余额\n" + one + ",林一,12\n"
	out, errs, err = run(t, "people", "import", "--dry-run", "--scheme", "310", "--status", "1",
		writeFile(t, "plain.csv", plain))
	if err != nil || !strings.Contains(out, "人数: 1") {
		t.Errorf("%q %q %v", out, errs, err)
	}
	if _, _, err = run(t, "people", "import", writeFile(t, "plain.csv", plain)); !errors.Is(err, command.ErrUsage) {
		t.Errorf("without a node: %v", err)
	}
}

// The list that the manual shows is good, and is the file beside it.
func TestPeopleSample(t *testing.T) {
	t.Parallel()
	const sample = "../../docs/people.csv"
	out, errs, err := run(t, "people", "import", "--dry-run", sample)
	if err != nil || errs != "" || !strings.Contains(out, "人数: 5") {
		t.Errorf("%q %q %v", out, errs, err)
	}
	list, err := os.ReadFile(sample)
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile("../../docs/embedded-store.md")
	if err != nil || !strings.Contains(string(manual), "```csv\n"+string(list)+"```") {
		t.Errorf("the manual shows another list: %v", err)
	}
}
