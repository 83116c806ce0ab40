package spreadsheet_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// listColumns are those of a list of balances.
func listColumns() []spreadsheet.Column {
	return []spreadsheet.Column{
		{Name: "name", Headings: []string{"姓名"}},
		{Name: "id_number", Headings: []string{"身份证号", "证件号码"}},
		{Name: "balance", Headings: []string{"账户余额"}, Kind: spreadsheet.Amounts},
		{Name: "since", Headings: []string{"参保日期"}, Optional: true, Kind: spreadsheet.Remarks},
	}
}

func saveFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// readRows gives each row as "number: name|id number|fen|day", and each refusal as its text.
func readRows(t *testing.T, path string, o spreadsheet.Options) ([]string, spreadsheet.About, error) {
	t.Helper()
	table, err := spreadsheet.Open(path, o)
	if err != nil {
		return nil, spreadsheet.About{}, err
	}
	defer func() {
		if err := table.Close(); err != nil {
			t.Error(err)
		}
	}()
	var rows []string
	for {
		r, err := table.Next()
		var refused *spreadsheet.RowError
		switch {
		case errors.Is(err, io.EOF):
			return rows, table.About(), nil
		case errors.As(err, &refused):
			rows = append(rows, refused.Error())
			continue
		case err != nil:
			return rows, table.About(), err
		}
		rows = append(rows, rowText(r))
	}
}

func rowText(r spreadsheet.Row) string {
	balance, err := r.Cell("balance").Amount()
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d: %s|%s|%d", r.Number, r.Cell("name").Text, r.Cell("id_number").Text, balance.Fen())
}

const (
	list = "某市医疗保障局参保人员名单,,,\r\n" + "\r\n" + "姓名,身份证号,账户余额（元）,参保日期\r\n" +
		"买买提·吐尔逊,110101199003070011,\"4,084.10\",2026年1月5日\r\n" + ",,,\r\n" +
		"张三,11010519491231002X,0,2026/1/5\r\n"
)

func wantList() []string {
	return []string{"4: 买买提·吐尔逊|110101199003070011|408410", "6: 张三|11010519491231002X|0"}
}

func encodeText(t *testing.T, e encoding.Encoding, s string) string {
	t.Helper()
	out, err := e.NewEncoder().String(s)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// the same table, as programs save it.
func TestTexts(t *testing.T) {
	t.Parallel()
	tabs := strings.ReplaceAll(strings.ReplaceAll(list, ",", "\t"), "\"4\t084.10\"", "4,084.10")
	english := "ID Number;NAME;Balance\n110101199003070011;张三;12.00\n"
	for name, c := range map[string]struct {
		text   string
		format string
		want   []string
	}{
		"utf-8":             {list, "CSV UTF-8", wantList()},
		"utf-8 with a mark": {"\ufeff" + list, "CSV UTF-8", wantList()},
		"gbk":               {encodeText(t, simplifiedchinese.GBK, list), "CSV GB18030 (GBK)", wantList()},
		"unicode text": {
			encodeText(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), tabs), "TSV UTF-16LE", wantList(),
		},
		"line ends of unix":       {strings.ReplaceAll(list, "\r\n", "\n"), "CSV UTF-8", wantList()},
		"line ends of an old mac": {strings.ReplaceAll(list, "\r\n", "\r"), "CSV UTF-8", wantList()},
		"no line end":             {strings.TrimSpace(list), "CSV UTF-8", wantList()},
		"semicolons, english":     {english, "CSV UTF-8", []string{"2: 张三|110101199003070011|1200"}},
		"digits kept as text": {
			"姓名,证件号码,账户余额\n张三,=\"110101199003070011\",1\n李四,'110101199003070011,2\n　王五　,\t110101199003070011\t,3\n",
			"CSV UTF-8",
			[]string{"2: 张三|110101199003070011|100", "3: 李四|110101199003070011|200", "4: 王五|110101199003070011|300"},
		},
		"line break in a cell": {
			"姓名,证件号码,账户余额,地址\n张三,110101199003070011,1,\"a\nb\"\n李四,110101199003070011,2,\n", "CSV UTF-8",
			[]string{"2: 张三|110101199003070011|100", "3: 李四|110101199003070011|200"},
		},
		"header on each page": {
			"姓名,证件号码,账户余额\n张三,1,1\n姓名,证件号码,账户余额\n李四,2,2\n", "CSV UTF-8",
			[]string{"2: 张三|1|100", "4: 李四|2|200"},
		},
	} {
		rows, about, err := readRows(t, saveFile(t, "list.csv", c.text), spreadsheet.Options{Columns: listColumns()})
		if err != nil || !slices.Equal(rows, c.want) || about.Format+" "+about.Encoding != c.format {
			t.Errorf("%s: %q, %+v, %v", name, rows, about, err)
		}
	}
}

// Each line that cannot be taken is told with row, column, reason and fix; the next ones are read.
func TestRefusals(t *testing.T) {
	t.Parallel()
	text := "姓名,证件号码,账户余额,参保日期\n" +
		"张三,1,4084.105,\n" + // 2
		"李四,2,4,084.10,\n" + // 3: a comma that makes two cells
		"王五,3,,\n" + // 4
		"赵六,4,1,2026-01-05\n" + // 5
		"钱七,5,1,\n" + // 6
		"孙\"八\",6,1,\n" + // 7
		"周九,7,#N/A,\n" + // 8
		"吴十,8,-1,\n" + // 9
		"郑\ufffd,9,1,\n" + // 10
		"冯一,10,1,\n"
	rows, _, err := readRows(t, saveFile(t, "list.csv", text), spreadsheet.Options{Columns: listColumns()})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"row 2, column C (账户余额): this is not an amount in yuan with at most two decimal places (found: 8 characters)",
		"row 3, column E: the row has more cells than the header", "row 4, column C (账户余额): an amount is missing",
		"5: 赵六|4|100", "6: 钱七|5|100",
		"row 7: a quotation mark is misplaced", "row 8, column C (账户余额): the formula does not return a value",
		"row 9, column C (账户余额): the amount is negative", "row 10, column A (姓名): a character was lost", "11: 冯一|10|100",
	}
	if len(rows) != len(want) {
		t.Fatalf("%d rows: %q", len(rows), rows)
	}
	for i := range want {
		if !strings.HasPrefix(rows[i], want[i]) {
			t.Errorf("%q, want %q", rows[i], want[i])
		}
	}
	if !strings.Contains(rows[0], " / 第2行C列（账户余额）：") || !strings.Contains(rows[0], "4084.00") {
		t.Errorf("not in Chinese, or without a fix: %s", rows[0])
	}
}

// What is no table is named as what it is.
func TestOtherFiles(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"": "empty", " \r\n": "empty", "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1": ".xls", "<html><table>": "web page",
		"%PDF-1.7": "PDF", `{"people": []}`: "JSON", "PK\x03\x04": "corrupted", "姓名,电话\n张三,1\n": "missing id_number, balance",
		"张三,110101199003070011,1\n": "no header row was found", "姓名,证件号码,身份证号,账户余额\n": "columns B and C are both id_number",
		"姓名,证件号码,账户余额\n张三,1,\"" + strings.Repeat("x", 2<<20): "1 MiB",
	} {
		_, _, err := readRows(t, saveFile(t, "list.xlsx", text), spreadsheet.Options{Columns: listColumns()})
		if !errors.Is(err, spreadsheet.ErrFile) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), "none.csv")} {
		if _, err := spreadsheet.Open(path, spreadsheet.Options{Columns: listColumns()}); err == nil {
			t.Errorf("%s was opened", path)
		}
	}
}

func TestIdentity(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"110101199003070011": "", "11010519491231002x": "", "110101 19900307 0011": "", "１１０１０１１９９００３０７００１１": "",
		"110101199003070012": "not a valid identity number", "1.10101E+17": "last digits are lost",
		"110101199003070000": "last digits are lost", "": "missing",
	} {
		n, err := spreadsheet.Cell{Text: text}.IDNumber("")
		if want == "" && (err != nil || n.IsZero()) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v", text, err)
		}
		if err != nil && strings.Contains(err.Error(), "19900307") {
			t.Errorf("the refusal carries the number: %v", err)
		}
	}
	if n, err := (spreadsheet.Cell{Text: "买买提·吐尔逊"}).PersonName(); err != nil || n.Clear() != "买买提·吐尔逊" {
		t.Error(err)
	}
	for _, text := range []string{"", "张\x00三"} {
		if _, err := (spreadsheet.Cell{Text: text}).PersonName(); err == nil {
			t.Errorf("%q is taken for a name", text)
		}
	}
}

func TestRefusalsAreCounted(t *testing.T) {
	t.Parallel()
	var all spreadsheet.Refusals
	c := spreadsheet.Cell{Row: 1, Column: "A"}
	for i := range spreadsheet.RefusalsMax + 5 {
		c.Row = i/2 + 1
		if !all.Add(c.Refuse(bilingual.Text{EN: fmt.Sprint(i), ZH: "甲"}, bilingual.Text{})) {
			t.Fatal("a refusal is not taken")
		}
	}
	if all.Add(io.ErrUnexpectedEOF) {
		t.Error("another error is taken for a refusal")
	}
	if len(all.Kept) != spreadsheet.RefusalsMax || all.Rest() != 5 || all.Rows != (spreadsheet.RefusalsMax+6)/2 {
		t.Errorf("%d kept, %d more, %d rows", len(all.Kept), all.Rest(), all.Rows)
	}
}
