package spreadsheet

// This file has what the sheets of all formats share: merged cells, hidden columns, comments and notes.

import (
	"cmp"
	"slices"

	"github.com/xuri/excelize/v2"
)

const (
	columnsMax = excelize.MaxColumns
	mergesMax  = 1 << 20 // merged ranges of a sheet
	coveredMax = 256     // columns in which an empty cell is marked as part of a merged range
	notesMax   = 1 << 16 // paragraphs in text boxes

	// A few bytes can place a cell in the last column, or repeat a long text in every row. The cells that this adds
	// are limited, so that the time for a sheet stays in proportion to its size.
	addedMax     = 1 << 25
	addedPerRow  = 2 * coveredMax
	addedPerCell = 16
	bytesPerCell = 32 // of text that count as one cell
)

// merge is a merged range. Rows count from 1, columns from 0.
type merge struct{ top, bottom, left, right int32 }

// extras is what a sheet has besides the values of its cells.
type extras struct {
	merges        []merge
	hiddenColumns [columnsMax / 64]uint64 // one bit for each
	comments      map[int][]byte          // by row
	notes         []string                // text boxes, page headers and footers
	mayStrike     bool                    // conditional formatting can strike through cells
	size          int                     // bytes of the comments and notes
}

func (x *extras) addMerge(m merge) error {
	if m.right < m.left || m.bottom < m.top {
		return errDamaged()
	}
	if x.merges = append(x.merges, m); len(x.merges) > mergesMax {
		return errTooLarge()
	}
	return nil
}

func (x *extras) addNote(text string) error {
	x.notes, x.size = append(x.notes, text), x.size+len(text)
	if len(x.notes) > notesMax || len(text) > lineMax || x.size > stringsMax {
		return errTooLarge()
	}
	return nil
}

func (x *extras) addComment(row int, text string) error {
	if x.comments == nil {
		x.comments = map[int][]byte{}
	}
	x.comments[row], x.size = append(append(x.comments[row], text...), ';'), x.size+len(text)
	if len(x.comments[row]) > lineMax || x.size > stringsMax {
		return errTooLarge()
	}
	return nil
}

// hideColumns hides a range of columns, which count from 0.
func (x *extras) hideColumns(first, last int) {
	for at := max(first, 0); at <= min(last, columnsMax-1); at = (at/64 + 1) * 64 {
		count := min(last-at+1, 64)
		x.hiddenColumns[at/64] |= ^uint64(0) >> (64 - count) << (at % 64)
	}
}

func (x *extras) isHiddenColumn(at int) bool {
	return at < columnsMax && x.hiddenColumns[at/64]>>(at%64)&1 != 0
}

// makeSheet joins the extras with the source of the rows.
func (x *extras) makeSheet(format string, rows source) sheet {
	return sheet{source: rows, format: format, isHiddenColumn: x.isHiddenColumn, notes: x.notes, mayStrike: x.mayStrike}
}

type openMerge struct {
	merge

	value rawCell
}

// rowBuilder assembles the rows of a sheet as a spreadsheet shows them.
type rowBuilder struct {
	extras *extras
	row    rawRow
	ahead  []merge // that have not begun, by their top row
	open   []openMerge
	added  int // cells beyond the allowance of the rows so far
}

func newRowBuilder(x *extras) rowBuilder {
	slices.SortFunc(x.merges, func(a, b merge) int {
		return cmp.Or(cmp.Compare(a.top, b.top), cmp.Compare(a.left, b.left))
	})
	x.merges = slices.Compact(x.merges) // Some programs merge a title again for each row.
	return rowBuilder{extras: x, ahead: x.merges}
}

func (b *rowBuilder) beginRow(number int, hidden bool) {
	b.row = rawRow{number: number, cells: b.row.cells[:0], hidden: hidden, comment: string(b.extras.comments[number])}
}

// addCell adds a cell that the file stores.
func (b *rowBuilder) addCell(at int, c rawCell) {
	b.added -= addedPerCell
	b.setCell(at, c)
}

// setCell sets a cell of the current row, and adds empty cells up to it.
func (b *rowBuilder) setCell(at int, c rawCell) {
	if missing := at - len(b.row.cells); missing >= 0 {
		b.row.cells = append(b.row.cells, make([]rawCell, missing+1)...)
	}
	b.row.cells[at] = c
	b.added += len(c.text) / bytesPerCell
}

func (b *rowBuilder) endRow() (rawRow, error) {
	err := b.applyMerges()
	if b.added += len(b.row.cells) + len(b.open) - addedPerRow; b.added > addedMax {
		err = errSpreadOut()
	}
	return b.row, err
}

// applyMerges repeats the value of a merged range in its first column, and marks its other columns as covered.
func (b *rowBuilder) applyMerges() error {
	n := int32(b.row.number)
	for ; len(b.ahead) > 0 && b.ahead[0].top <= n; b.ahead = b.ahead[1:] {
		m := openMerge{merge: b.ahead[0]}
		if m.top == n {
			m.value = b.row.cell(int(m.left))
		}
		b.open = append(b.open, m)
	}
	b.open = slices.DeleteFunc(b.open, func(m openMerge) bool { return m.bottom < n })
	width := 0
	for _, m := range b.open {
		if width += int(m.right-m.left) + 1; width > columnsMax {
			return errDamaged() // the ranges overlap
		}
		if m.top < n {
			m.value.flags |= flagRepeated
			b.setCell(int(m.left), m.value)
		}
		covered := rawCell{}
		covered.flags.set(flagCovered, !m.value.isEmpty())
		for at := int(m.left) + 1; at <= int(m.right) && at < max(len(b.row.cells), coveredMax); at++ {
			b.setCell(at, covered)
		}
	}
	return nil
}

func errSpreadOut() error {
	return fileError("too many rows reach far to the right or repeat a long text: copy only the table into a new workbook",
		"太多行延伸到很靠右的列或重复很长的文字：请只把表格复制到新工作簿")
}

func errTooManyRows() error {
	return fileError("it has more than 2,000,000 rows: split it", "超过200万行：请拆分")
}

func errTooManyColumns() error {
	return fileError("it has more than 16,384 columns: export only the table", "超过16384列：请只导出表格本身")
}

func errTwoValues(row, column int) error {
	return fileError("cell %s%d stores two different values: check it in a spreadsheet, and save the file again",
		"单元格%s%d存有两个不同的值：请用表格软件核对后重新保存", columnLetters(column), row)
}
