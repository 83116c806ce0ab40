package spreadsheet_test

import (
	"encoding/base64"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"

	"gongji/gateway/internal/formats/spreadsheet"
)

// webPages are pages, and their descriptions after the name of the sheet.
var webPages = map[string]string{
	"<TABLE><TH>a&amp;b<td>&#24352;&nbsp;三<tr><td> x \n y<br/>z<td/><td>1</table>\x1a": "" +
		"\n1 a&b|张 三\n2 x y\nz||1",
	"名单<br><table><caption>单位：元</caption><tr><td>a</table><p>b<table><td>c</table>d": "" +
		"\n1 名单\n2 单位：元\n3 a\n4 b\n5 c\n6 d",
	"<table><tr><td rowspan=2>a<td colspan=2>b<td rowspan=9>c<tr><td>d<td>e<tr><td>f</table><table><td>g</table>": "" +
		"\n1 a|b|~<|c\n2 a~^|d|e|c~^\n3 f|||c~^\n4 g",
	"<table><tr><td>a<td>b<td>c<tr><td>1<td hidden>2<td>3<td>4</table>": "" +
		" hides B\n1 a|b|c\n2 1|2|3~!|4~!",
	"<table><tr><td>a<td hidden>b<td>c<td>d<tr><td>1<td>2<td>3</table>": "" +
		" hides B\n1 a|b|c|d\n2 1|2~!|3~!",
	"<table><tr><td colspan=2>a<td colspan=2>b<tr><td hidden>c<td>d<td>e<td>f<td>g<tr><td hidden>1<td>2<td>3<td>4<td>5" +
		"</table>": " hides A\n1 a|~<|b|~<\n2 c|d|e|f|g\n3 1|2|3|4|5",
	// Excel writes a text that overflows into an empty cell as a span.
	"<table><td colspan=2 style='mso-ignore:colspan'>a<td>b</table>": "" +
		"\n1 a||b",
	// A menu was included with its own head and body.
	"<table><tr><td>a<td><html><body>b</body></html></table>": "" +
		"\n1 a|b",
	// A list in a layout, and a layout in a cell.
	"<table><tr><td>menu<td rowspan=2>title<table><tr><td>a<td>b<tr><td><table><td>c</table><td>d</table></table>": "" +
		"\n1 menu\n2 title\n3 a|b\n4 c|d",
	"<table><td>a<td>b<td><table><td>80<td>80</table></table>": "" +
		"\n1 a|b|80\n80~!",
	"<table><td>80<span style='display:none'>80</span><td>80<sup>1</table>": "" +
		"\n1 80~!|801~!",
	"<table><td><i hidden>'</i>01<td>2<script>3</script><td><input value=4></table>": "" +
		"\n1 01|2|4",
	"<meta name=Generator content='Microsoft Excel 11'><table><td>ab<span style='display:none'>c</span></table>": "" +
		"\n1 abc",
	"<table><td><s>a<td>b<del> </del><td><strike>c</strike><td><font color=red>d<tr style='text-decoration:" +
		"line-through'><td>e</table>": "" +
		"\n1 a~s|b|c~s|d~r\n2 e~s",
	"<table><col><col width=0><tr hidden><td>a<tr><td>b<td>c<td style='DISPLAY: none'>d</table>": "" +
		" hides B hides C\n1 a hidden\n2 b|c|d",
	"<table><tr class=x><td>a<td class='y z'>b<tr id=i><td>c<td>d</table><style><!-- td{color:red} /* } */ " +
		"tr.x td{text-decoration:line-through} .y.z{color:blue} #i{display:none} " +
		"@media print{td{display:none}} --></style>": "" +
		"\n1 a~sr|b~s\n2 c~r|d~r hidden",
	"<style>tr:nth-child(2){text-decoration:line-through}</style><table><td>a</table>": "" +
		" may strike\n1 a",
	`<style>.t{mso-number-format:"\@"} .k{mso-number-format:"0\.00\,\;0"}</style><table><td class=t>01<td x:str>02` +
		`<td class=k>80<td style='mso-number-format:0'>350102198001010011` +
		`<td style="vnd.ms-excel.numberformat:@">3</table>`: "" +
		"\n1 01~t|02~t|80~n!|350102198001010011|3~t",
	`<table><td x:num="4084.1">4,084.10<td x:num="8080">80<td x:num>7<td x:num=46000>2025-12-09<td x:num=46000 ` +
		`style='mso-number-format:"Short Date"'>12/9/25<td x:fmla="=A1"></table>`: "" +
		"\n1 4084.1~n|8080~n!|7|2025-12-09|46000~nd|~f",
	`<title>t</title><table><td>a<a href="#_msocom_1">[1]</a></table><a name="_msocom_1"></a><div>作废</div>`: "" +
		" notes t\n1 a comment 作废;",
}

// TestWebPages: a page is read as a spreadsheet shows it.
func TestWebPages(t *testing.T) {
	t.Parallel()
	for page, want := range webPages {
		expectBook(t, page, "[Sheet1]"+want)
	}
	const table, want = "<table><td>张三·買</table>", "[Sheet1]\n1 张三·買"
	for _, page := range []string{
		strings.Repeat("\r\n", 1000) + "<meta charset=gb2312>" + table,
		"<table><td>&#24352;&#19977;·&#36023;</table>",
		"<meta charset=utf-8>" + encodeText(t, simplifiedchinese.GBK, table),
		"<meta charset=iso-8859-1>" + encodeText(t, simplifiedchinese.GBK, table),
		"<meta charset=windows-1252><table><td>&#24352;&#19977;\xb7&#36023;</table>",
		"<meta content='text/html; charset=big5'><table><td>&#24352;" +
			encodeText(t, traditionalchinese.Big5, "三·買</table>"),
		encodeText(t, unicode.UTF16(unicode.BigEndian, unicode.UseBOM), table),
	} {
		expectBook(t, page, want)
	}
	expectBook(t, "<html><frameset><frame src='a.files/sheet001.htm'></frameset></html>", "error: separate folder")
	expectBook(t, "<html><body>请登录</body></html>", "error: without a table")
}

func xmlBook(styles, sheets string) string {
	return `<?xml version="1.0"?><?mso-application progid="Excel.Sheet"?><Workbook><Styles>` + styles + `</Styles>` +
		sheets + `</Workbook>`
}

func xmlRows(rows string) string {
	return xmlBook("", `<Worksheet ss:Name="S"><Table>`+rows+`</Table></Worksheet>`)
}

func richXML() string {
	return xmlBook(`<Style ss:ID="s"><Font ss:StrikeThrough="1" ss:Color="#FF0000"/></Style>
		<Style ss:ID="p" ss:Parent="s"><NumberFormat ss:Format="Percent"/></Style>`, `
		<ss:Worksheet ss:Name="名单"><Table><Column ss:Index="2" ss:Span="1" ss:Hidden="1"/><Column ss:StyleID="s"/>
		<Row><Cell ss:MergeAcross="1" ss:MergeDown="1"><Data ss:Type="String">a&#10;&lt;<![CDATA[&lt;]]></Data></Cell>
		<Cell ss:StyleID="p"><Data ss:Type="Number">0.5</Data></Cell><Cell><Data ss:Type="Boolean">1</Data></Cell></Row>
		<Row ss:Hidden="1"><Cell ss:Index="3" ss:Formula="=R1C1"/></Row>
		<Row ss:Index="5"><Cell><ss:Data ss:Type="String"><B>8</B><S>0</S></ss:Data><PhoneticText>x</PhoneticText>
		<Comment><ss:Data><Font>作废</Font></ss:Data></Comment></Cell>
		<Cell><Data ss:Type="DateTime">2027-01-31T00:00:00.000</Data></Cell></Row></Table>
		<WorksheetOptions><PageSetup><Header x:Data="单位：万元"/></PageSetup></WorksheetOptions></ss:Worksheet>
		<Worksheet ss:Name="旧"><WorksheetOptions><Visible>SheetHidden</Visible></WorksheetOptions><ConditionalFormatting>
		<Condition><Format Style="text-line-through:single"/></Condition></ConditionalFormatting></Worksheet>`)
}

// TestExcelXML: an XML workbook delivers everything that an XLSX workbook does.
func TestExcelXML(t *testing.T) {
	t.Parallel()
	const want = "[名单] hides B hides C notes 单位：万元\n1 a\n<&lt;~t|~<|0.5~nsr!|TRUE~sr\n2 a\n<&lt;~t^|~<|~f hidden\n" +
		"5 80~ts|2027-01-31~d comment 作废;\n[旧] hidden may strike"
	expectBook(t, richXML(), want)
	expectBook(t, encodeText(t, simplifiedchinese.GBK, strings.Replace(richXML(), `?>`, ` encoding="GB2312"?>`, 1)), want)
	const slipped = `<Row><Cell ss:MergeDown="1"/></Row><Row><Cell><Data>1</Data></Cell></Row>`
	for text, cause := range map[string]string{
		`<?xml version="1.0"?><NewDataSet><Table><a>1</a></Table></NewDataSet>`: "it is XML",
		`<!DOCTYPE Workbook [<!ENTITY a "b">]><Workbook>&a;</Workbook>`:         "it is XML",
		xmlRows(`<Row ss:Index="2"/><Row ss:Index="1"/>`):                       "out of order",
		xmlRows(`<Row><Cell/><Cell ss:Index="1"/></Row>`):                       "out of order",
		xmlRows(slipped):                                                 "out of order",
		xmlRows(`<Row><Cell></Row>`):                                     "out of order",
		xmlRows(`<Rows><Row><Cell/></Row></Rows>`):                       "out of order",
		xmlRows(`<Row><Cell><Data>8</Data><Data>80</Data></Cell></Row>`): "A1 stores two different values",
		xmlRows("") + xmlRows(""):                                        "out of order",
	} {
		expectBook(t, text, "error: "+cause)
	}
}

func webArchive() string {
	part := func(name, kind, encoding, body string) string {
		return "--=_Part\r\nContent-Location: file:///C:/a.files/" + name + "\r\nContent-Transfer-Encoding: " + encoding +
			"\r\nContent-Type: text/" + kind + "; charset=\"gb2312\"\r\n\r\n" + body + "\r\n"
	}
	sheet := func(name, page string) string {
		return "<x:ExcelWorksheet><x:Name>" + name + `</x:Name><x:WorksheetSource HRef="a.files/` + page + `"/>`
	}
	return "MIME-Version: 1.0\r\nContent-Type: multipart/related;\r\n\tboundary=\"=_Part\"\r\n\r\n" +
		part("a.htm", "html", "8bit", "<!--[if gte mso 9]>"+sheet("名单", "1.htm")+sheet("旧", "2.htm")+"<![endif]-->") +
		part("1.htm", "html", "quoted-printable", "<table><td class=3Dx>=D5=C5=\r\n=C8=FD</table>") +
		part("2.htm", "html", "base64", base64.StdEncoding.EncodeToString(
			[]byte("<xml><x:Visible>SheetHidden</x:Visible></xml><table><td>b</table>"))) +
		part("tabstrip.htm", "html", "8bit", "<table><td>tab</table>") +
		part("s.css", "css", "8bit", ".x{text-line-through:single}") + "--=_Part--"
}

// TestWebArchive: each page of an archive is a sheet.
func TestWebArchive(t *testing.T) {
	t.Parallel()
	expectBook(t, webArchive(), "[名单]\n1 张三~s\n[旧] hidden\n1 b")
	expectBook(t, strings.Replace(webArchive(), "2.htm", "3.htm", 1), "error: separate folder")
	expectBook(t, strings.Replace(webArchive(), "PHht", "P*ht", 1), "error: archive is corrupted")
}

// TestCutOffMarkupIsRejected: wherever a transfer ends, no shorter list is read.
func TestCutOffMarkupIsRejected(t *testing.T) {
	t.Parallel()
	for _, whole := range []string{
		"<html><body><table><tr><td>1</td></tr></table><table><tr><td>2</td></tr></table></body>",
		"<table><tr><td><table><tr><td>1<td>2</table><tr><td>3</table>",
		xmlRows(`<Row><Cell><Data>1</Data></Cell></Row>`), webArchive(),
	} {
		for end := range len(whole) {
			expectBook(t, whole[:end], "error: ")
		}
	}
}

// TestInterruptedExportIsRejected: a server that fails during an export appends its error page, whose end tags
// do not complete the list.
func TestInterruptedExportIsRejected(t *testing.T) {
	t.Parallel()
	for _, list := range []string{"<table><tr><td>a<td>b</td></tr>", "<html><body><table><tr><td>a<td>8"} {
		for _, page := range []string{"<html><body></body></html>", "<HTML><p>x<table><td>y</table></HTML>"} {
			expectBook(t, list+page, "error: cut off")
		}
	}
}

// TestSmallFileCannotCauseMuchWork: spans, indexes and nesting are cheap or rejected.
func TestSmallFileCannotCauseMuchWork(t *testing.T) {
	t.Parallel()
	for text, cause := range map[string]string{
		xmlRows(strings.Repeat(`<Row><Cell ss:Index="16384"><Data>1</Data></Cell></Row>`, 2200)): "far to the right",
		xmlRows(`<Row><Cell ss:Index="99999999999999999999"/></Row>`):                            "16,384 columns",
		xmlRows(`<Row ss:Index="2000001"/>`):                                                     "2,000,000 rows",
		xmlRows(strings.Repeat("<a>", 1000)):                                                     "nested",
		"<table>" + strings.Repeat("<td colspan=999999999>1", 20) + "</table>":                   "16,384 columns",
		"<table>" + strings.Repeat("<tr>", spreadsheet.RowsMax+1):                                "2,000,000 rows",
		strings.Repeat("<table><td>", 1000):                                                      "nested",
		"<table><td>" + strings.Repeat("1", 2<<20):                                               "too long",
	} {
		expectBook(t, text, "error: "+cause)
	}
	expectBook(t, "<table><td>"+strings.Repeat("<font>", 1000)+"a<td>b</table>", "[Sheet1]\n1 a|b")
}

var tabTexts = map[string]string{
	"孙\"八\"\t\"阳光\"小区\t5\"\n":                 "1 孙\"八\"|\"阳光\"小区|5\"",
	"\"a\"\"b\"\t\"\t1\"\t\"c\nd\"\te\n\nf\n": "1 a\"b|\t1|c\nd|e\n3 f",
	"a\t\"b\tc\nd\te\tf\ng\th\"\ti\n":         "1 a|\"b|c\n2 d|e|f\n3 g|h\"|i",
	"a\tb\t\"\nc\td\t\"\ne\tf\t\"g\n":         "1 a|b|\"\n2 c|d|\"\n3 e|f|\"g",
	"a\t=\"01\"\r\n\x1a":                      "1 a|'01",
	"a\tb\x1a":                                "1 a|b",
	"a\tb\nc\t\"4,084.1":                      "1 a|b\n2 rejected",
}

// TestTabSeparatedQuotes: a stray quotation mark is text, and never swallows rows.
func TestTabSeparatedQuotes(t *testing.T) {
	t.Parallel()
	for text, want := range tabTexts {
		if got, err := spreadsheet.DescribeText(text, '\t'); err != nil || got != want {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

// TestEmptyCellsAreDropped: a padded row still shows whether it has a cell more or less than the header.
func TestEmptyCellsAreDropped(t *testing.T) {
	t.Parallel()
	padding := strings.Repeat(",", 16_000) + "\n"
	got, err := spreadsheet.DescribeText("a,b,c"+padding+"1,2,"+padding+"4,084.10,,"+padding+"1,2"+padding+"1,2", ',')
	var widths []int
	for line := range strings.Lines(got) {
		widths = append(widths, strings.Count(line, "|")+1)
	}
	if err != nil || !slices.Equal(widths, []int{66, 66, 67, 65, 2}) {
		t.Error(widths, err)
	}
}

// TestLongTextIsRejectedFirst: a text with too many rows is rejected before any row is read.
func TestLongTextIsRejectedFirst(t *testing.T) {
	t.Parallel()
	text := "姓名,身份证号,账户余额\n" + strings.Repeat("a\n", spreadsheet.RowsMax)
	_, err := spreadsheet.Open(saveFile(t, "list.csv", text), spreadsheet.Options{Columns: listColumns()})
	if !errors.Is(err, spreadsheet.ErrFile) || !strings.Contains(err.Error(), "2,000,000 rows") {
		t.Error(err)
	}
}

// TestFormatsGiveTheSameList: the content decides how a file named .xls is read.
func TestFormatsGiveTheSameList(t *testing.T) {
	t.Parallel()
	rows := [][]string{{"姓名", "身份证号", "账户余额"}, {"张三", "11010519491231002X", "4084.10"}}
	join := func(before, between, after string) string {
		return before + strings.Join(rows[0], between) + after + before + strings.Join(rows[1], between) + after
	}
	page := "<table>" + join("<tr><td>", "<td>", "") + "</table>"
	for format, data := range map[string]string{
		"XLS": biffList(rows), "HTML": page, "MHTML": "MIME-Version: 1.0\nContent-Type: text/html\n\n" + page,
		"XML": xmlRows(join("<Row><Cell><Data>", "</Data></Cell><Cell><Data>", "</Data></Cell></Row>")),
		"TSV": join("", "\t", "\r\n") + "\x1a", "CSV": join("", ",", "\r\n") + "\x1a",
	} {
		got, about, err := readRows(t, saveFile(t, "list.xls", data), spreadsheet.Options{Columns: listColumns()})
		if err != nil || about.Format != format || !slices.Equal(got, []string{"2: 张三|11010519491231002X|408410"}) {
			t.Errorf("%s: %q, %v", format, got, err)
		}
	}
}

func FuzzWebPage(f *testing.F) { fuzzBook(f, slices.Sorted(maps.Keys(webPages))...) }

func FuzzWebArchive(f *testing.F) { fuzzBook(f, webArchive()) }

func FuzzExcelXML(f *testing.F) { fuzzBook(f, richXML()) }

func FuzzTabs(f *testing.F) {
	for _, text := range slices.Sorted(maps.Keys(tabTexts)) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := spreadsheet.DescribeText(text, '\t'); err != nil && !errors.Is(err, spreadsheet.ErrFile) {
			t.Fatal(err)
		}
	})
}
