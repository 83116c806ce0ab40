package spreadsheet

// This file detects a text file that was cut off in its last row. Many complete files have no final line end either, so
// the row must also be shorter than the rows before it.

import (
	"cmp"
	"strings"
)

// recordEnds describes how the records so far have ended.
type recordEnds struct {
	fewestCells int  // 0 before the first record
	lacksFen    bool // a last cell had a value without two decimal places
	hasFen      bool
}

// checkCutOff must be called for every record, in order.
func (l *layout) checkCutOff(raw rawRow) error {
	cells := min(len(raw.cells), l.width)
	if !l.strict || cells == 0 {
		return nil
	}
	last, e := strings.TrimSpace(raw.cells[cells-1].text), &l.earlier
	_, fen, _ := strings.Cut(last, ".")
	lacksFen, usual := last != "" && len(fen) < len("00"), cmp.Or(e.fewestCells, l.width)
	if !raw.unended {
		*e = recordEnds{min(usual, cells), e.lacksFen || lacksFen, e.hasFen || fen != ""}
		return nil
	}
	use := l.column(cells - 1).use
	endsInAmount := cells == len(raw.cells) && use != nil && use.Kind == Amounts
	if shortAmount := endsInAmount && lacksFen && e.hasFen && !e.lacksFen; cells >= usual && !shortAmount {
		return nil
	}
	return refuseRow(raw.number, "the file seems to be cut off in this row", "文件似在本行被截断").
		advise("export or copy the file again; if the row is complete, add a line break after it",
			"请重新导出或复制文件；如本行完整，请在行末加一个换行")
}
