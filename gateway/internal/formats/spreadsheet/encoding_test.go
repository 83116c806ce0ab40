package spreadsheet_test

import (
	"encoding/base64"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"gongji/gateway/internal/formats/spreadsheet"
)

// acceptNames returns the names of a list that pass as names of people.
func acceptNames(t *testing.T, text string) ([]string, error) {
	t.Helper()
	var names []string
	o := spreadsheet.Options{Columns: []spreadsheet.Column{
		{Name: "name", Headings: []string{"name", "姓名"}}, {Name: "id", Headings: []string{"id", "证件号码"}},
	}}
	_, err := spreadsheet.Each(saveFile(t, "list", text), o, &spreadsheet.Refusals{}, func(r spreadsheet.Row) error {
		if name, wrong := r.Cell("name").PersonName(); wrong == nil {
			names = append(names, name.Clear())
		}
		return nil
	})
	return names, err
}

// TestBrokenByteGarblesNoOtherName: one broken byte of UTF-8 does not change the names in other rows.
func TestBrokenByteGarblesNoOtherName(t *testing.T) {
	t.Parallel()
	names, _ := acceptNames(t, "name,id\n"+strings.Repeat("王磊,1\n", 10)+"Jos\xe9,2\n")
	for _, name := range names {
		if name != "王磊" {
			t.Fatalf("王磊 was accepted as %q", name)
		}
	}
}

// TestBrokenByteInPageIsNamed: the page is read, or the error names the encoding as the cause.
func TestBrokenByteInPageIsNamed(t *testing.T) {
	t.Parallel()
	_, err := acceptNames(t, `<meta charset="utf-8"><table><tr><td>姓名<td>证件号码`+
		strings.Repeat("<tr><td>王磊<td>1", 10)+"<tr><td>Jos\xe9<td>2</table>")
	if err != nil && !strings.Contains(err.Error(), "UTF-8") {
		t.Error(err)
	}
}

// TestUnmarkedPageInArchiveIsNamed: the page is read, or the error names UTF-16 as the cause.
func TestUnmarkedPageInArchiveIsNamed(t *testing.T) {
	t.Parallel()
	page := encodeText(t, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		"<table><tr><td>name<td>id<tr><td>王磊<td>1</table>")
	_, err := acceptNames(t, "MIME-Version: 1.0\r\nContent-Type: text/html; charset=unicode\r\n"+
		"Content-Transfer-Encoding: base64\r\n\r\n"+base64.StdEncoding.EncodeToString([]byte(page)))
	if err != nil && !strings.Contains(err.Error(), "UTF-16") {
		t.Error(err)
	}
}

// TestNameInAnotherAlphabetIsRead: a byte order mark leaves no doubt that the name is not garbled GBK.
func TestNameInAnotherAlphabetIsRead(t *testing.T) {
	t.Parallel()
	if names, err := acceptNames(t, "\ufeff姓名,证件号码\nИван,1\nئالىم,2\n"); err != nil || len(names) != 2 {
		t.Errorf("got %q, %v", names, err)
	}
}

// TestLateGBKIsNotMisread: GBK that is also valid UTF-8 is read or rejected, wherever it begins.
func TestLateGBKIsNotMisread(t *testing.T) {
	t.Parallel()
	text := "name,id\n" + strings.Repeat("John Smith,1\n", 6000)
	names, _ := acceptNames(t, text+encodeText(t, simplifiedchinese.GBK, "John 郑伟,2\n"))
	if len(names) > 6000 && names[6000] != "John 郑伟" {
		t.Errorf("John 郑伟 was accepted as %q", names[6000])
	}
}

// TestCutCharacterInGBKHidesNoOtherError: a character that an export has cut in half does not hide that a
// column is missing.
func TestCutCharacterInGBKHidesNoOtherError(t *testing.T) {
	t.Parallel()
	text := encodeText(t, simplifiedchinese.GBK, "姓名,身份证号,其他\n张三,1,1\n李") + "\xcb,2,2\n"
	_, _, err := readRows(t, saveFile(t, "list", text), spreadsheet.Options{Columns: listColumns()})
	if err == nil || !strings.Contains(err.Error(), "missing balance") {
		t.Errorf("got %v", err)
	}
}

// TestManyCutCharactersGarbleNoName: an export in UTF-8 limits a column to a number of bytes, and so cuts a
// character in every row. The names are read, or the error names the encoding, however long the file is.
func TestManyCutCharactersGarbleNoName(t *testing.T) {
	t.Parallel()
	row := "王磊,1," + "福建省福州市鼓楼区五四路一百号"[:43] + "\n"
	for _, header := range []string{"name,id,note\n", "姓名,证件号码,备注\n"} {
		names, err := acceptNames(t, header+strings.Repeat(row, 1200))
		if len(names) > 0 && names[0] != "王磊" {
			t.Errorf("王磊 was accepted as %q", names[0])
		}
		if err != nil && !strings.Contains(err.Error(), "UTF-8") {
			t.Error(err)
		}
	}
}
