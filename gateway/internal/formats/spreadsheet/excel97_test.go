package spreadsheet_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"gongji/gateway/internal/formats/spreadsheet"
)

// littleEndian joins strings, and numbers of their own size. An int takes two bytes.
func littleEndian(fields ...any) string {
	var data []byte
	for _, f := range fields {
		switch v := f.(type) {
		case string:
			data = append(data, v...)
		case int:
			data = binary.LittleEndian.AppendUint16(data, uint16(v))
		default:
			data, _ = binary.Append(data, binary.LittleEndian, v)
		}
	}
	return string(data)
}

func biffRecord(id int, fields ...any) string {
	data := littleEndian(fields...)
	return littleEndian(id, len(data), data)
}

func wideText(text string) string { return littleEndian(utf16.Encode([]rune(text))) }

func biffString(text string) string {
	return littleEndian(len(wideText(text))/2, "\x01", wideText(text))
}

func zeroBytes(n int) string { return strings.Repeat("\x00", n) }

// biffStream returns a workbook. The sheets are named S1, S2 and so on, and the second one is hidden if hide is 1.
func biffStream(globals string, hide byte, sheets ...string) string {
	const entrySize = 14
	head, end := biffRecord(0x809, 0x600, 5, zeroBytes(12))+globals, biffRecord(0x0a)
	start, body := len(head)+entrySize*len(sheets)+len(end), ""
	for i, s := range sheets {
		head += biffRecord(0x85, uint32(start+len(body)), hide*byte(i), "\x00\x02\x00", fmt.Sprint("S", i+1))
		body += biffRecord(0x809, 0x600, 0x10, zeroBytes(12)) + s + end
	}
	return head + end + body
}

// compoundFile stores a stream after the directory and the table of chains, which has the sectors from 1 on.
func compoundFile(name, stream string) string {
	const size, end, free = 512, uint32(0xfffffffe), uint32(0xffffffff)
	stream += zeroBytes(max(4096-len(stream), 0))
	count := (len(stream) + size - 1) / size
	tables := count/126 + 1
	lists := max(tables-109+126, 0) / 127
	first := 1 + tables + lists
	table, places := slices.Repeat([]uint32{free}, tables*128), slices.Repeat([]uint32{free}, 109+127*lists)
	for i := range count {
		table[first+i] = uint32(first + i + 1)
	}
	table[0], table[first+count-1] = end, end
	for i := range tables {
		places[i] = uint32(1 + i)
	}
	entry := func(name, kind string, child, start uint32, length int) string {
		return littleEndian(wideText(name), zeroBytes(64-2*len(name)), 2*len(name)+2, kind, free, free, child,
			zeroBytes(36), start, uint64(length))
	}
	file := littleEndian("\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", zeroBytes(16), 0x3e, 3, 0xfffe, 9, 6, zeroBytes(10),
		[]uint32{uint32(tables), 0, 0, 4096, end, 0, uint32(1 + tables), uint32(lists)}, places[:109],
		entry("Root Entry", "\x05\x01", 1, end, 0), entry(name, "\x02\x01", free, uint32(first), len(stream)),
		zeroBytes(256), table)
	for i := range lists {
		file += littleEndian(places[109+127*i:][:127], uint32(2+tables+i))
	}
	return file + stream + zeroBytes(count*size-len(stream))
}

// biffList returns a workbook with lists of texts, which are shared strings as in Excel.
func biffList(sheets ...[][]string) string {
	var shared strings.Builder
	var bodies []string
	index, id, part := map[string]uint32{}, 0xfc, zeroBytes(8)
	for _, rows := range sheets {
		var body strings.Builder
		for r, row := range rows {
			for c, text := range row {
				if _, ok := index[text]; !ok {
					if index[text] = uint32(len(index)); len(part) > 8000 {
						shared.WriteString(biffRecord(id, part))
						id, part = 0x3c, ""
					}
					part += biffString(text)
				}
				body.WriteString(biffRecord(0xfd, r, c, 0, index[text]))
			}
		}
		bodies = append(bodies, body.String())
	}
	all := shared.String() + biffRecord(id, part)
	return compoundFile("Workbook", biffStream(all[:8]+littleEndian(uint32(len(index)))+all[12:], 0, bodies...))
}

// biffFormula returns a formula in the fourth row.
func biffFormula(column int, result any, flags int) string {
	return biffRecord(0x06, 3, column, 0, result, flags, zeroBytes(6))
}

func biffObjectText(kind, id int, text string) string {
	return biffRecord(0x5d, 0x15, 18, kind, id, zeroBytes(18)) +
		biffRecord(0x1b6, zeroBytes(10), len([]rune(text)), 16, zeroBytes(4)) +
		biffRecord(0x3c, "\x01", wideText(text)) + biffRecord(0x3c, zeroBytes(16))
}

// richStream has every kind of record that is read.
func richStream() string {
	font := func(flags, color int) string { return biffRecord(0x31, 200, flags, color, zeroBytes(10)) }
	style := func(font, format int) string { return biffRecord(0xe0, font, format, zeroBytes(16)) }
	globals := biffRecord(0x22, 1) + strings.Repeat(font(0, 0x7fff), 4) + font(8, 8) + font(0, 10) +
		biffRecord(0x41e, 164, biffString(`0.00,`)) +
		style(0, 0) + style(5, 0) + style(6, 4) + style(0, 31) + style(0, 164) +
		// The first string changes its width in a continuation, and the second is split inside a character.
		biffRecord(0xfc, uint32(3), uint32(3), 4, "\x00A\xb7") +
		biffRecord(0x3c, "\x01", wideText("张三"), 2, "\x01", wideText("𠮷")[:2]) +
		biffRecord(0x3c, "\x01", wideText("𠮷")[2:], 2, "\x0c", 1, uint32(3), "80", 1) + biffRecord(0x3c, 5, "abc")
	first := biffRecord(0x14, biffString("单位：万元")) + biffRecord(0x7d, 1, 2, 2000, 0, 1, 0) +
		biffRecord(0x208, 1, 0, 0, 255, 0, 0, 0x20, 0) + biffRecord(0x208, 2, 0, 0, 0, 0, 0, 0, 0) +
		biffRecord(0xfd, 0, 0, 0, uint32(0)) + biffRecord(0xfd, 0, 1, 1, uint32(1)) + biffRecord(0xfd, 0, 2, 0, uint32(2)) +
		biffRecord(0xbd, 1, 0, 2, int32(408410<<2|3), 3, int32(45000<<2|2), 4, int32(-5<<2|2), 2) +
		biffRecord(0x203, 2, 1, 0, 0.1) + biffRecord(0x27e, 2, 0, 0, uint32(0x3ff80000)) +
		biffRecord(0x205, 2, 2, 0, "\x01\x00") + biffRecord(0x205, 2, 3, 0, "\x07\x01") +
		biffFormula(0, 12.5, 2) + biffFormula(1, 0.0, 2) + biffFormula(2, 0.0, 0) +
		biffFormula(3, "\x00\x00\x00\x00\x00\x00\xff\xff", 0) + biffRecord(0x207, biffString("结果")) +
		biffFormula(4, "\x03\x00\x00\x00\x00\x00\xff\xff", 0) +
		biffRecord(0x204, 4, 0, 0, biffString("合并")) + biffRecord(0x203, 5, 2, 0, 1.0) +
		biffRecord(0x809, 0x600, 0x20) + biffRecord(0x203, 0, 0, 0, 99.0) + biffRecord(0x0a) +
		biffObjectText(0x19, 1, "作废") + biffObjectText(6, 2, "文本框") + biffRecord(0x1c, 7, 0, 0, 1, biffString("甲")) +
		biffRecord(0xe5, 1, 4, 5, 0, 1)
	second := biffRecord(0x1b1, 0x0002, 0, 0, uint32(1<<26), 0, zeroBytes(68), uint32(0x80), zeroBytes(46))
	return biffStream(globals, 1, first, second)
}

// oldStreams are bare sheets, as database tools write them. The text is 张三, in GBK or UTF-8.
func oldStreams() []string {
	const name = "\xd5\xc5\xc8\xfd"
	end, number := biffRecord(0x0a), biffRecord(0x203, 0, 1, 0, 80.0)
	return []string{
		biffRecord(0x09, 2, 0x10) + biffRecord(0x00, 0, 1, 0, 2) + biffRecord(0x02, 0, 1, zeroBytes(3), 80) +
			biffRecord(0x04, 0, 0, zeroBytes(3), "\x04", name) + end,
		biffRecord(0x409, 0, 0x10, 0) + biffRecord(0x42, 936) + biffRecord(0x204, 0, 0, 0, 4, name) + number + end,
		biffRecord(0x809, 0, 0x10, 0, 0) + biffRecord(0x204, 0, 0, 0, 6, "张三") + number + end,
		compoundFile("Book", biffRecord(0x809, 0x500, 0x10, 0, 0)+biffRecord(0x204, 0, 0, 0, 4, name)+number+end),
	}
}

// expectBook checks the description of a file. If want begins with "error: ", the file must be rejected with that text.
func expectBook(t *testing.T, data, want string) {
	t.Helper()
	got, err := spreadsheet.DescribeBook(data)
	if cause, rejected := strings.CutPrefix(want, "error: "); rejected {
		if !errors.Is(err, spreadsheet.ErrFile) || !strings.Contains(err.Error(), cause) {
			t.Errorf("%.200q\nwant %s\ngot  %.300s, %v", data, want, got, err)
		}
	} else if err != nil || got != want {
		t.Errorf("%.200q\nwant %s\ngot  %s, %v", data, want, got, err)
	}
}

// TestExcel97: a binary workbook delivers everything that an XLSX workbook does.
func TestExcel97(t *testing.T) {
	t.Parallel()
	expectBook(t, compoundFile("Workbook", richStream()), `[S1] hides B hides C notes 单位：万元,文本框
1 A·张三~t|𠮷~ts|80~ts
2 4084.1~nr4|45000~n4d|-5~n4! hidden
3 1.5~n4|0.1~n4|TRUE|#DIV/0!~e
4 12.5~n4|~f|0~n4|结果~t|~f
5 合并~t|~<
6 合并~t^|~<|1~n4
8  comment 作废;
[S2] hidden may strike`)
	// Some tools write merged ranges between the cells, an empty record, or padding after a number.
	expectBook(t, biffStream("", 0, biffRecord(0x203, 0, 0, 0, 1.0, zeroBytes(4))+biffRecord(0xe5, 1, 0, 0, 0, 1)+
		biffRecord(0)+biffRecord(0x203, 1, 0, 0, 2.0)), "[S1]\n1 1~n|~<\n2 2~n")
	for _, stream := range oldStreams() {
		expectBook(t, stream, "[Sheet1]\n1 张三~t|80~n")
	}
}

// TestExcel97FromLibraries: what libraries write instead of Excel's records is read as Excel shows it.
func TestExcel97FromLibraries(t *testing.T) {
	t.Parallel()
	formula := func(column int, chain uint32) string { return biffRecord(0x06, 0, column, 0, 4.0, 2, chain, 0) }
	label := func(row, column int, text string) string { return biffRecord(0x204, row, column, 0, len(text), text) }
	old := func(cells string) string { return biffRecord(0x809, 0, 0x10, 0, 0) + cells + biffRecord(0x0a) }
	// jxl stores 4 as the result of every formula.
	expectBook(t, biffStream("", 0, formula(0, 0xfce00000)+formula(1, 0)), "[S1]\n1 ~f|4~n")
	// A program merges the title again for each row.
	expectBook(t, biffStream("", 0, label(0, 0, "a")+strings.Repeat(biffRecord(0xe5, 1, 0, 0, 0, 1), 9000)),
		"[S1]\n1 a~t|~<")
	// A program shortens a long remark in the middle of a character.
	expectBook(t, old(label(0, 0, "姓名")+label(1, 0, "张三")+label(1, 1, "备注"[:4])),
		"[Sheet1]\n1 姓名~t\n2 张三~t|备\ufffd~t")
	// The cells are written column by column, or from right to left.
	expectBook(t, old(label(0, 0, "a")+label(1, 0, "c")+label(0, 1, "b")+label(1, 1, "d")+label(0, 0, "a")),
		"[Sheet1]\n1 a~t|b~t\n2 c~t|d~t")
	expectBook(t, old(label(0, 1, "b")+label(0, 0, "a")+label(1, 0, "c")), "[Sheet1]\n1 a~t|b~t\n2 c~t")
	expectBook(t, old(label(0, 0, "a")+label(0, 0, "b")+label(1, 0, "c")), "error: corrupted")
}

// TestExcel97IsWholeOrRejected: a workbook that has lost something never passes for a shorter list.
func TestExcel97IsWholeOrRejected(t *testing.T) {
	t.Parallel()
	var rows [][]string
	for i := range 120 {
		rows = append(rows, []string{fmt.Sprint("参保人", i), fmt.Sprint(i)})
	}
	const table, corrupted = 1024, "error: corrupted"
	good := biffList(rows, rows)
	whole, err := spreadsheet.DescribeBook(good)
	if err != nil || strings.Count(whole, "参保人") != 2*len(rows) {
		t.Fatal(whole, err)
	}
	check := func(data string) {
		if got, err := spreadsheet.DescribeBook(data); got != whole && !errors.Is(err, spreadsheet.ErrFile) {
			t.Errorf("%d lines, %v", strings.Count(got, "\n"), err)
		}
	}
	replace := func(at int, with string) string { return good[:at] + with + good[at+len(with):] }
	for end := 8; end < len(good); end += 61 {
		check(good[:end])
	}
	for at := 512; at < len(good); at += 512 {
		check(replace(at, zeroBytes(512)))
	}
	expectBook(t, replace(table+4*5, littleEndian(uint32(4))), corrupted) // a loop
	expectBook(t, replace(44, "\xff\xff\xff\xff")[:table], corrupted)
	cell := strings.Index(good, littleEndian(0xfd, 10, 50, 0))
	for _, with := range []string{
		littleEndian(0x0a), littleEndian(0xf9), littleEndian(0xfd, 24), littleEndian(0xfd, 10, 0),
	} {
		expectBook(t, replace(cell, with), corrupted)
	}
	expectBook(t, replace(strings.Index(good, littleEndian(0x85, 10)), "\x84"), corrupted)
	for _, stream := range oldStreams()[:3] {
		expectBook(t, stream[:len(stream)-4], corrupted)
	}
	expectBook(t, compoundFile("Workbook", biffStream(biffRecord(0x2f, 1), 0, "")), "error: encrypted")
	expectBook(t, compoundFile("EncryptedPackage", ""), "error: encrypted")
	expectBook(t, compoundFile("WordDocument", ""), "error: without an Excel workbook")
	expectBook(t, biffRecord(0x409, 0, 0x10, 0)+biffRecord(0x42, 950), "error: not in Simplified Chinese")
}

// fuzzBook checks that a file is read with its rows in order, or is rejected with an explanation.
func fuzzBook(f *testing.F, seeds ...string) {
	f.Helper()
	for _, seed := range seeds {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data string) {
		if _, err := spreadsheet.DescribeBook(data); err != nil && !errors.Is(err, spreadsheet.ErrFile) {
			t.Fatal(err)
		}
	})
}

func FuzzCompoundFile(f *testing.F) { fuzzBook(f, compoundFile("Workbook", richStream())) }

func FuzzBinaryRecords(f *testing.F) { fuzzBook(f, append(oldStreams()[:3], richStream())...) }
