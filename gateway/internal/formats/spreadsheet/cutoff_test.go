package spreadsheet_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/internal/formats/spreadsheet"
)

// TestCutOffFileIsRejected: wherever a transfer ends in the last row, no wrong amount is read.
func TestCutOffFileIsRejected(t *testing.T) {
	t.Parallel()
	for _, whole := range []string{
		"业务流水号,姓名,证件号码,金额,事由\nA-1," + lin + "100.50,划入\nA-2," + lin + "200.25,划入",
		"业务流水号,姓名,证件号码,金额\nA-1," + lin + "100.50\nA-2," + lin + "200.25",
		"业务流水号,姓名,证件号码,金额,事由\nA-1," + lin + "100.50\nA-2," + lin + "200.25",
	} {
		expect(t, whole, readEntries(saveFile(t, "list.csv", whole)), "READ A-1 credit 100.50; A-2 credit 200.25")
		for end := strings.Index(whole, "A-2") + len("A-2,"); end < strings.Index(whole, ".25")+len(".25"); end++ {
			expect(t, whole[:end], readEntries(saveFile(t, "list.csv", whole[:end])), "REJECTED")
		}
	}
}

// TestValueStoredTwice: the two values of one cell are never joined.
func TestValueStoredTwice(t *testing.T) {
	t.Parallel()
	book, err := zip.OpenReader(saveWorkbook(t, nil, map[string][][]any{"名单": {
		{"业务流水号", "姓名", "证件号码", "金额"}, {"A-1", "张三", "11010519491231002X", 80},
	}}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = book.Close() }()
	for cell, want := range map[string]string{
		`<v>80</v><is><t>80</t></is>`:                 "READ A-1 credit 80.00",
		`<is><t>80</t></is><v>80</v>`:                 "READ A-1 credit 80.00",
		`<v/><is><r><t>8</t></r><r><t>0</t></r></is>`: "READ A-1 credit 80.00",
		`<v>80</v><v>80</v>`:                          "READ A-1 credit 80.00",
		`<v>8</v><is><t>80</t></is>`:                  "cell D2 stores two different values",
	} {
		var packed bytes.Buffer
		out := zip.NewWriter(&packed)
		for _, f := range book.File {
			text, unread := fs.ReadFile(book, f.Name)
			part, unmade := out.Create(f.Name)
			_, unwritten := io.WriteString(part, regexp.MustCompile(`<c r="D2".*?</c>`).
				ReplaceAllString(string(text), `<c r="D2" t="inlineStr">`+cell+`</c>`))
			err = errors.Join(err, unread, unmade, unwritten)
		}
		if err = errors.Join(err, out.Close()); err != nil {
			t.Fatal(err)
		}
		expect(t, cell, readEntries(saveFile(t, "list.xlsx", packed.String())), want)
	}
}

// a text with too many people is rejected when it is opened. Its other rows do not count.
func TestLongListIsRejectedBeforeItIsRead(t *testing.T) {
	t.Parallel()
	path := saveFile(t, "list.csv", "名单\n姓名\n"+strings.Repeat("350102198506140014\n\n", 3))
	for most, isTooLong := range map[int]bool{2: true, 3: false} {
		o := spreadsheet.Options{Columns: []spreadsheet.Column{{Name: "姓名"}}, PeopleMax: most}
		table, err := spreadsheet.Open(path, o)
		if err == nil {
			err = table.Close()
		}
		if isTooLong != errors.Is(err, spreadsheet.ErrFile) {
			t.Errorf("with a limit of %d: %v", most, err)
		}
	}
}
