package spreadsheet_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/config"
	"gongji/gateway/internal/formats/peoplefile"
	"gongji/gateway/internal/formats/spreadsheet"
)

const listedPeople, peoplePerSheet = 200_000, 50_000

// BenchmarkFormats reads a list of people in each format. It reports the CPU time and the peak resident memory.
func BenchmarkFormats(b *testing.B) {
	const narrow, wide = 5, 60
	for _, c := range []struct {
		name    string
		columns int
		write   func(rows [][]string) string
	}{
		{"CSV", narrow, func(rows [][]string) string { return joinRows(rows, "", ",", "\r\n") }},
		{"TSV", narrow, func(rows [][]string) string { return joinRows(rows, "", "\t", "\r\n") }},
		{"XLSX", narrow, func(rows [][]string) string { return writeXLSX(b, rows) }},
		{"Excel97", narrow, writeExcel97},
		{"Excel97Wide", wide, writeExcel97},
		{"HTML", narrow, func(rows [][]string) string {
			const cell = `<td style="mso-number-format:'\@'">`
			return "<table>" + joinRows(rows, "<tr>"+cell, "</td>"+cell, "</td></tr>\r\n") + "</table>"
		}},
		{"XML", narrow, func(rows [][]string) string {
			const cell, end = `<Cell><Data ss:Type="String">`, "</Data></Cell>"
			return xmlRows(joinRows(rows, "<Row>"+cell, end+cell, end+"</Row>\r\n"))
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			path, sheets := filepath.Join(b.ArtifactDir(), c.name), []string{""}
			if strings.HasPrefix(c.name, "Excel97") {
				sheets = []string{"S1", "S2", "S3", "S4"}
			}
			mustWork(b, os.WriteFile(path, []byte(c.write(listPeople(c.columns))), 0o600))
			debug.FreeOSMemory()
			mustWork(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0o600)) // resets the peak
			before := usedCPU(b)
			for b.Loop() {
				readAllPeople(b, path, sheets)
			}
			b.ReportMetric((usedCPU(b)-before).Seconds()/float64(b.N), "CPU-s/op")
			b.ReportMetric(peakMiB(b), "peak-MiB")
		})
	}
}

func mustWork(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// listPeople returns a header and the rows. Every tenth column after the fifth has another text in each row.
func listPeople(columns int) [][]string {
	rows := [][]string{{"姓名", "身份证号", "险种", "参保状态", "账户余额"}}
	for i := range listedPeople {
		born := time.Date(1950, 1, 1+i/100, 0, 0, 0, 0, time.UTC).Format("20060102")
		number, sum := fmt.Sprintf("350102%s%03d", born, i%100), 0
		for _, digit := range number {
			sum = (sum + int(digit-'0')) * 2 % 11
		}
		name := string([]rune{'张', rune(0x6c00 + i/500), rune(0x6c00 + i%500)})
		balance := fmt.Sprintf("%d.%02d", i/100, i%100)
		rows = append(rows, []string{name, number + "10X98765432"[sum:sum+1], "职工", "正常", balance})
	}
	for at := len(rows[0]); at < columns; at++ {
		rows[0] = append(rows[0], fmt.Sprint("项目", at))
		for i := 1; i < len(rows); i++ {
			value := i * at % 97
			if at%10 == 0 {
				value = i*columns + at
			}
			rows[i] = append(rows[i], fmt.Sprint("内容", value))
		}
	}
	return rows
}

func joinRows(rows [][]string, before, between, after string) string {
	var text strings.Builder
	for _, row := range rows {
		text.WriteString(before + strings.Join(row, between) + after)
	}
	return text.String()
}

func writeExcel97(rows [][]string) string {
	var sheets [][][]string
	for part := range slices.Chunk(rows[1:], peoplePerSheet) {
		sheets = append(sheets, slices.Concat(rows[:1], part))
	}
	return biffList(sheets...)
}

func writeXLSX(b *testing.B, rows [][]string) string {
	b.Helper()
	book := excelize.NewFile()
	for i, row := range rows {
		mustWork(b, book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &row))
	}
	data, err := book.WriteToBuffer()
	mustWork(b, err)
	mustWork(b, book.Close())
	return data.String()
}

func readAllPeople(b *testing.B, path string, sheets []string) {
	b.Helper()
	people := 0
	for _, sheet := range sheets {
		file := peoplefile.File{Path: path, Choice: spreadsheet.Choice{Sheet: sheet}}
		summary, err := file.Each(&spreadsheet.Refusals{}, func(int, config.Person) error { return nil })
		mustWork(b, err)
		people += summary.People
	}
	if people != listedPeople {
		b.Fatal(people, "people were read")
	}
}

func usedCPU(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	mustWork(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func peakMiB(b *testing.B) float64 {
	b.Helper()
	status, err := os.ReadFile("/proc/self/status")
	mustWork(b, err)
	_, peak, _ := bytes.Cut(status, []byte("VmHWM:"))
	var kiB float64
	_, err = fmt.Sscan(string(peak), &kiB)
	mustWork(b, err)
	return kiB / 1024
}
