package command_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/gateway/command"
	"gongji/gateway/command/internal/accounts"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// answerOfficeText checks a file in a terminal, and returns all output.
func answerOfficeText(
	ctx context.Context, t *testing.T, text string, typed io.Reader, flags ...string,
) (string, error) {
	t.Helper()
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out, Terminal: typed}
	err := p.Run(ctx, append(checkArgs(text, saveOfficeFile(t, text)), flags...))
	return out.String(), err
}

// answers in a terminal decide what is read, and the saved mapping gives the same result unattended.
func TestAnswersAreAppliedAndSaved(t *testing.T) {
	t.Parallel()
	spending := replace(entryList, "划入", "本人支出")
	for _, c := range [][3]string{
		{replace(entryList, "划入", "利息"), "\nnonsense\n1\n", "credit: 2, 300.75"},
		{widen(spending, "refd_setl_flag", "0", "1") + "合计,,,,300.75\n", "skip\nread\n", "spend: 1, 100.50"},
		{widen(entryList, "状态", "", "作废") + "合计,,,,100.50\n", "skip\n", "未处理的行: 3"},
		{widen(entryList, "备注", "", "陈试二已作废"), "skip\n", "credit: 1, 100.50"},
		{widen(entryList, "实划金额", "100.50", "1"), "amount\n", "credit: 2, 101.50"},
		{widen(entryList, "凭证号", "记-1", "记-1"), "ignore\n", "credit: 2, 300.75"},
		{replace(spending, ",100", ",-100", ",200", ",-200"), "1\n", "spend: 2, 300.75"},
		{replace(entryList, "金额", "划拨", ".", ""), "1\n分\n", "credit: 2, 300.75"},
		{"单位：分\n" + replace(personList, ".", ""), "2\n", "余额合计: 300.75"},
		{widen(personList, "卡状态", "已激活", "未激活"), "ignore\n", "余额合计: 300.75"},
		{widen(personList, "是否在保", "是", "否"), "skip\nread\n", "余额合计: 100.50"},
		{widen(grantList, "DEL_FLAG", "N", "Y"), "by_value\nread\nskip\n", "未处理的行: 3"},
		{widen(grantList, "DEL_FLAG", "N", "Y"), "status\nactive\nrevoked\n", "未终止的绑定: 1"},
		{widen(grantList, "医保区划", "110108", "110108"), "beneficiary_region\n", "医保区划 = beneficiary_region"},
		{replace(personList, personHead, "XM,SFZH,XZ,ZT,YE"), "1\n1\n1\n1\n1\n", "余额合计: 300.75"},
		{widen(placeList, "合同止期", "20251231", "20991231"), "valid_until\n", "2025-12-31"},
		{widen(placeList, "截止日期", "无固定期限", "2099-12-31"), "empty\n", "变更: 2"},
		{"暂停医保结算的定点医药机构名单\n" + replace(placeList, "门诊", "门诊统筹"), "1\noutpatient\n", "变更: 2"},
		{"=医院\n" + placeList + "=药店\n零售药店编码,零售药店名称\nP35010200901,试一药店", "1\n", "变更: 2"},
	} {
		saved := filepath.Join(t.TempDir(), "mapping.yaml")
		out, err := answerOfficeText(t.Context(), t, c[0], strings.NewReader(c[1]), "--save-mapping", saved)
		if err != nil || !strings.Contains(out, c[2]) {
			t.Errorf("%s\nwant %s in %s%v", c[0], c[2], out, err)
			continue
		}
		text, _ := os.ReadFile(saved)
		out, err = checkOfficeText(t, c[0], "--mapping", saved)
		if err != nil || !strings.Contains(out, c[2]) || strings.Contains(string(text), "试") {
			t.Errorf("%s\n%s\nwant %s in %s", c[0], text, c[2], out)
		}
	}
}

// a saved mapping accepts the next day's file, and names the difference of a changed layout.
func TestMappingRejectsAChangedLayout(t *testing.T) {
	t.Parallel()
	list := widen(replace(personList, ".", "", "余额", "余额（截至2026年12月1日）"), "卡状态,电话", "已激活,1", "正常,2")
	text, saved := "=12月1日\n2026年十二月名单（2人）,单位：分\n"+list, filepath.Join(t.TempDir(), "mapping.yaml")
	out, err := answerOfficeText(t.Context(), t, text, strings.NewReader("分\nread\n"), "--save-mapping", saved)
	if err != nil {
		t.Fatal(out, err)
	}
	next := replace(text, "12月1日", "1月15日", "2026", "2027", "十二", "一") + "林试三,350102201501010039,390,1,,正常,3"
	if out, err = checkOfficeText(t, next, "--mapping", saved); err != nil || !strings.Contains(out, "合计: 300.75") {
		t.Errorf("the next file: %s", out)
	}
	for _, c := range [][3]string{
		{"电话", "电话,地址", `"地址" was added`},
		{",电话", "", `"电话" was removed`},
		{"姓名", "参保人", `column A was "姓名" and is now "参保人"`},
		{"卡状态,电话", "电话,卡状态", `"电话" has moved to F`},
		{"单位：分", "单位：万元", "gives the unit 万元"},
		{"单位：分", "单位：元", "gives the unit 元 instead of 分"},
		{",单位：分", "", "no note gives the unit 分"},
		{"=12月1日", "=补发", `no sheet "12月1日"`},
		{"已激活", "有效", "the mapping does not have this value"},
		{"已激活", "", "the cell is empty"},
		{"月名单", "月待核名单", "the title says"},
	} {
		if out, err = checkOfficeText(t, replace(text, c[0], c[1]), "--mapping", saved); err == nil ||
			!strings.Contains(out, c[2]) {
			t.Errorf("want %s in %s", c[2], out)
		}
	}
}

// no answer lets the rows below another header be read with the units and columns of the first.
func TestSecondHeaderCannotBeIgnored(t *testing.T) {
	t.Parallel()
	const row = "\n林试三,350102201501010039,310,1,2.00\n"
	for _, header := range []string{
		replace(personHead, "余额", "余额（万元）"), replace(personHead, "账户余额", "年初余额"), ",,,,账户余额（万元）",
	} {
		text := strings.TrimSpace(personList) + "\n" + header + row
		out, err := answerOfficeText(t.Context(), t, text, strings.NewReader(strings.Repeat("ignore\n", 2)))
		if err == nil || !strings.Contains(out, "another header") {
			t.Errorf("%s: %v\n%s", header, err, out)
		}
	}
}

// a proposal is used only after it was reviewed, and saving it overwrites no other file.
func TestProposalMustBeReviewed(t *testing.T) {
	t.Parallel()
	text, saved := "单位：分\n"+replace(personList, ".", "", "姓名", "参保人"), filepath.Join(t.TempDir(), "mapping.yaml")
	if out, err := checkOfficeText(t, text, "--save-mapping", saved); err == nil {
		t.Fatalf("a guess was used: %s", out)
	}
	if out, err := checkOfficeText(t, text, "--mapping", saved); err == nil || !strings.Contains(out, "is a proposal") {
		t.Errorf("a proposal was used: %s", out)
	}
	proposal, _ := os.ReadFile(saved)
	reviewed := writeFile(t, "reviewed.yaml", replace(string(proposal), "reviewed: false", "reviewed: true"))
	if out, err := checkOfficeText(t, text, "--mapping", reviewed); err != nil || !strings.Contains(out, "合计: 300.75") {
		t.Errorf("%s\n%s", proposal, out)
	}
	out, err := checkOfficeText(t, personList, "--save-mapping", writeFile(t, "other.csv", personList))
	if err == nil || !strings.Contains(out, "is not a mapping") {
		t.Errorf("a list was overwritten: %s", out)
	}
}

// a mapping can be written by hand, and a mistake in it is never ignored.
func TestMappingByHand(t *testing.T) {
	t.Parallel()
	const head, good = "command: people import\n", "columns: {YE: balance}\nvalues: {险种: {11: 310}}\n"
	list := replace(personList, "账户余额", "YE", ",310,", ",11,")
	for text, want := range map[string]string{
		head + good:                                "余额合计: 300.75",
		head + good + "colums: {}":                 "field colums not found",
		head + good + "columns: {}":                "already defined",
		head + good + "---\nunit: 分":               "several documents",
		"command: book post\n" + good:              `for the command "book post"`,
		head + good + "unit: 美元":                   "unit: write one of",
		head + good + "unit: '?'":                  "replace ?",
		head + good + "notes: {a: read}":           "write one of: ignore",
		head + replace(good, "YE", "JE"):           "columns: JE: the file has no such column",
		head + replace(good, "balance", "x"):       "columns: YE: write one of",
		head + replace(good, "310", "320"):         "values: 险种: 11: write one of",
		head + replace(good, "YE", "ye: name, YE"): "twice",
		head + strings.Repeat("#\n", 200_000):      "more than 262144 bytes",
	} {
		out, err := checkOfficeText(t, list, "--mapping", writeFile(t, "mapping.yaml", text))
		if (err == nil) != (text == head+good) || !strings.Contains(out, want) {
			t.Errorf("%.200s\nwant %s in %s", text, want, out)
		}
	}
}

// equal errors take one line.
func TestEqualErrorsAreGrouped(t *testing.T) {
	t.Parallel()
	out, _ := checkOfficeText(t, personHead+strings.Repeat("\n林试一,123456,310,1,5", 1500)+"\n")
	if strings.Count(out, "not a valid identity number") != 1 || !strings.Contains(out, "rows 2-1501, column B") {
		t.Errorf("%.2000s", out)
	}
}

// signalAtRead is a terminal whose user sends a signal instead of an answer.
type signalAtRead struct {
	signal context.CancelFunc
	ended  <-chan struct{}
}

func (s signalAtRead) Read([]byte) (int, error) {
	s.signal()
	<-s.ended
	return 0, io.EOF
}

// a signal or the end of the input stops a command that waits for an answer, and nothing is saved.
func TestQuestionsCanBeLeft(t *testing.T) {
	t.Parallel()
	ctx, signal := context.WithCancel(t.Context())
	defer signal()
	for _, c := range []struct {
		typed io.Reader
		want  string
	}{
		{strings.NewReader(""), "not answered"},
		{signalAtRead{signal, t.Context().Done()}, "interrupted"},
		{strings.NewReader("1\n"), "interrupted"}, // the signal is there before the file is read
	} {
		saved := filepath.Join(t.TempDir(), "mapping.yaml")
		_, err := answerOfficeText(ctx, t, replace(entryList, "划入", "利息"), c.typed, "--save-mapping", saved)
		if _, missing := os.Stat(saved); err == nil || !strings.Contains(err.Error(), c.want) || missing == nil {
			t.Errorf("want %s: %v, %v", c.want, err, missing)
		}
	}
}

// a user whose answer has not settled a question is already in a terminal, and is not sent to one.
func TestOnlyScriptsAreSentToATerminal(t *testing.T) {
	t.Parallel()
	read := func(_ spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
		q := &mapping.Question{Open: []mapping.Decision{{Section: mapping.Notes, Key: "a", Value: mapping.Open}}}
		q.Add(mapping.Ignore, bilingual.Text{})
		refusals.Kept = append(refusals.Kept, &spreadsheet.RowError{Question: q})
		return spreadsheet.About{}, nil
	}
	for advice, typed := range map[string]io.Reader{"in a terminal": nil, "other answers": strings.NewReader("1\n")} {
		var out strings.Builder
		p := &cli.Program{Environment: cli.Environment{Stdout: &out, Stderr: &out, Terminal: typed, Now: time.Now}}
		err := new(accounts.FileChoice).CheckFile(t.Context(), p, bilingual.Text{}, read)
		if !strings.Contains(out.String(), advice) {
			t.Errorf("no %q in %s%v", advice, &out, err)
		}
	}
}
