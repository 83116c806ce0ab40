package institutionfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/institutionfile"
	"gongji/gateway/internal/formats/spreadsheet"
)

// read returns the entries and the errors of a CSV text as one text.
func read(t *testing.T, f institutionfile.File, text string) string {
	t.Helper()
	f.Path = filepath.Join(t.TempDir(), "list.csv")
	if err := os.WriteFile(f.Path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var refusals spreadsheet.Refusals
	list, err := f.Read(&refusals)
	if err != nil || refusals.All > 0 {
		return fmt.Sprint(refusals.Kept, err)
	}
	out := ""
	for i := range list.Put {
		out += fmt.Sprint(institutionfile.Document(&list.Put[i]))
	}
	return out + fmt.Sprint(list.Remove)
}

// TestRows: a row is read as the office means it, or its error names the cause.
func TestRows(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{"H1,示例医院,医院,住院、门诊，门诊,2027/1/2,长期,", "{H1 示例医院 hospital [outpatient inpatient] 2027-01-02 }[]"},
		{"Ｐ１,示例药店,2,Drug;device,20270102,2027年3月4日,新增", "{P1 示例药店 pharmacy [drug device] 2027-01-02 2027-03-04}"},
		{"P1,Total Care,pharmacy,drug,,2027-01-02 23:59:59,", "{P1 Total Care pharmacy [drug]  2027-01-02}"},
		{"P1,,,,,,删除", "[P1]"},
		{"3.10115E+11,甲,医院,门诊,,,", "last digits are lost"},
		{"3101150000000000,甲,医院,门诊,,,", "rounded"},
		{"3月1日,甲,医院,门诊,,,", "turned the number into a date"},
		{"12345,甲,医院,门诊,,,\n310115,乙,医院,门诊,,,", "row 2, column A (机构代码): the code is shorter"},
		{"'12345,甲,医院,门诊,,,\n310115,乙,医院,门诊,,,", "{12345 甲"},
		{"H1,甲,医院,门诊,,,\nH1,,,,,,删除", "row 2 already has this code"},
		{",甲,医院,门诊,,,", "1 to 32 letters"},
		{"H1,,医院,门诊,,,", "1 to 100 visible"},
		{"H1,??医院,医院,门诊,,,", "question mark"},
		{"H1,甲,诊所,门诊,,,", "write one of: hospital"},
		{"H1,甲,医院,门诊 fitness,,,", "never allowed"},
		{"H1,甲,医院,,,,", "purpose is missing"},
		{"H1,甲,医院,门诊,01/02/2027,,", "four-digit year"},
		{"H1,甲,医院,门诊,46389,,", "four-digit year"},
		{"H1,甲,医院,门诊,,2027-02-30,", "four-digit year"},
		{"H1,甲,医院,门诊,2027-01-02,2027-01-01,", "before the first"},
		{"H1,甲,医院,门诊,,,暂停", "write one of: put"},
	} {
		got := read(t, institutionfile.File{}, "机构代码,机构名称,机构类型,用途,生效日期,截止日期,操作\n"+c[0]+"\n")
		if !strings.Contains(got, c[1]) {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}

// TestNothingIsIgnored: text outside the known columns cannot change the meaning of a list unnoticed.
func TestNothingIsIgnored(t *testing.T) {
	t.Parallel()
	pharmacies := institutionfile.File{Kind: "pharmacy", Purposes: []policy.Purpose{"device", "drug"}}
	for _, c := range [][2]string{
		{"code,name\nP1,甲\n", "{P1 甲 pharmacy [drug device]  }"},
		{"code,name,协议有效期\nP1,甲,2020-01-01\n", "may be valid_until"},
		{"code,name,协议状态\nP1,甲,暂停\n", "not known to mean that the row is valid"},
		{"解除协议的药店\ncode,name\nP1,甲\n", "--action says put"},
	} {
		if got := read(t, pharmacies, c[0]); !strings.Contains(got, c[1]) {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
	if got := read(t, institutionfile.File{Action: institutionfile.ActionRemove}, "code\nP1\nP2\n"); got != "[P1 P2]" {
		t.Errorf("a list of codes to remove: %s", got)
	}
}

// TestOfficialHeadings: each official name of a kind of institution can precede each word for its code.
func TestOfficialHeadings(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"定点零售药店", "零售药店", "定点药店", "定点医疗机构", "医保定点医药机构", "定点医院"} {
		for _, code := range []string{"代码", "编码", "编号"} {
			text := kind + code + "," + kind + "名称,机构类型,用途\nP1,甲,药店,购药\n"
			if got := read(t, institutionfile.File{}, text); got != "{P1 甲 pharmacy [drug]  }[]" {
				t.Errorf("%s%s: %s", kind, code, got)
			}
		}
	}
}
