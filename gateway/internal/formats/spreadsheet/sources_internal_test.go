package spreadsheet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
)

// DescribeBook describes everything that the sources of a file with sheets deliver, one line for each sheet and row.
func DescribeBook(data string) (string, error) {
	b, ok, err := readBook(io.NewSectionReader(strings.NewReader(data), 0, int64(len(data))), nil)
	if err != nil || !ok {
		return "", cmp.Or(err, fileError("it is a text", ""))
	}
	var lines []string
	for _, entry := range b.listSheets() {
		s, err := b.readSheet(entry)
		if err != nil {
			return "", err
		}
		line := strings.TrimSpace("[" + entry.Name + "] " + entry.State)
		for at := range coveredMax {
			if s.isHiddenColumn(at) {
				line += " hides " + columnLetters(at)
			}
		}
		if len(s.notes) > 0 {
			line += " notes " + strings.Join(s.notes, ",")
		}
		if s.mayStrike {
			line += " may strike"
		}
		rows, err := describeRows(s)
		if err != nil {
			return "", err
		}
		lines = append(append(lines, line), rows...)
	}
	return strings.Join(lines, "\n"), nil
}

// DescribeText describes the rows of a text in the same way.
func DescribeText(text string, comma rune) (string, error) {
	rows, err := describeRows(&textSource{rows: newSplitter(strings.NewReader(text), comma)})
	return strings.Join(rows, "\n"), err
}

func describeRows(s source) ([]string, error) {
	var lines []string
	for last := 0; ; {
		row, err := s.nextRow()
		switch _, oneRow := errors.AsType[*RowError](err); {
		case errors.Is(err, io.EOF):
			return lines, nil
		case err != nil && !oneRow:
			return nil, err
		case row.number <= last:
			return nil, fmt.Errorf("row %d follows row %d", row.number, last)
		case oneRow:
			lines = append(lines, fmt.Sprint(row.number, " rejected"))
		default:
			lines = append(lines, describeRow(row))
		}
		last = row.number
	}
}

func describeRow(row rawRow) string {
	cells := make([]string, min(len(row.cells), 2*coveredMax))
	for i := range cells {
		cells[i] = describeCell(row.cells[i])
	}
	line := fmt.Sprint(row.number, " ", strings.Join(cells, "|"))
	if row.hidden {
		line += " hidden"
	}
	if row.comment != "" {
		line += " comment " + row.comment
	}
	return line
}

// describeCell adds a letter for each flag, and ! if the format changes the value.
func describeCell(c rawCell) string {
	marks, s := "", c.section()
	for i, flag := range []cellFlags{
		flagNumber, flagText, flagError, flagNoResult, flagStruck, flagRed, flagRepeated, flagCovered, flag1904,
	} {
		if c.is(flag) {
			marks += "ntefsr^<4"[i : i+1]
		}
	}
	if c.isDate() {
		marks += "d"
	} else if s.changesValue() {
		marks += "!"
	}
	if marks == "" {
		return c.text
	}
	return c.text + "~" + marks
}
