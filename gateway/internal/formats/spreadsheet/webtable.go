package spreadsheet

// This file turns the tables of a web page into rows.

import (
	"slices"
)

// webTable is an open table. A table in a cell is either a list inside a page layout or the content of that cell. It
// is a list if it has several values, unless the row around it has several values too.
type webTable struct {
	depth  int  // of its element among the open ones
	isList bool // its rows are rows of the sheet
	isText bool // its values are the content of the cell around it
	values int
	held   []webRow // until it is known which it is

	interrupted bool // another page began in it, so only its own end tag shows that it is complete

	shownWidth  int   // visible columns of the last row that was mostly filled and fitted the rows above
	usualHidden []int // the columns of that row's hidden cells

	columns int // that its col elements have described
	row     webRow
	inRow   bool
	next    int          // the column of the next cell
	above   []placedCell // the cells of earlier rows that span this row and are right of next, by column
	below   []placedCell // the cells that span the next row
	hidden  []int        // the columns of the row's hidden cells
	size    int          // bytes of the row's texts

	inCell  bool
	cell    placedCell
	covers  int // the empty columns into which the cell's text overflows
	content webContent
}

type webRow struct {
	cells  []placedCell
	hidden bool
	values int
}

func (p *page) table() *webTable { return p.tables[len(p.tables)-1] }

// find returns the depth of the innermost open element of the current table that has one of the tags, or 0.
func (p *page) find(tags ...string) int {
	for i := len(p.open) - 1; i > p.table().depth; i-- {
		if slices.Contains(tags, p.open[i].tag) {
			return i
		}
	}
	return 0
}

func (p *page) closeOpen(tags ...string) {
	if depth := p.find(tags...); depth > 0 {
		p.closeFrom(depth)
	}
}

// startTablePart also closes and opens the elements whose tags a page may leave out.
func (p *page) startTablePart(tag string) {
	p.ended, p.commentRow = false, 0
	if role := p.top().role; role != asValue { // An element that hides its text was not closed.
		p.closeFrom(max(slices.IndexFunc(p.open, func(e element) bool { return e.role != asValue }), 1))
	}
	if tag == "table" || len(p.tables) == 1 {
		if p.startTable(); tag == "table" {
			return
		}
	}
	p.closeOpen("td", "th", "caption")
	if tag != "td" && tag != "th" {
		p.closeOpen("tr")
	}
	p.endParagraph()
	switch t := p.table(); tag {
	case "td", "th":
		if !t.inRow {
			p.open = append(p.open, element{selector{tag: "tr"}, p.top().look})
			t.startRow(p.top().hidden)
		}
		p.startCell(p.push(tag))
	case "tr":
		d := p.push(tag)
		t.startRow(p.top().hidden || d.flat == on || d.flat == unset && p.tokens.Count("height", 1) == 0)
	default:
		p.closeOpen("thead", "tbody", "tfoot")
		p.push(tag)
	}
}

func (p *page) endTablePart(tag string) {
	switch tag {
	case "td", "th":
		p.endCell()
	case "tr":
		p.endRow()
	case "caption":
		p.endParagraph()
	case "thead", "tbody", "tfoot":
		p.table().below = nil
	case "table":
		p.endTable()
	}
}

func (p *page) startTable() {
	if t := p.table(); !t.inCell { // The previous table was not closed.
		p.closeFrom(t.depth)
	}
	p.endParagraph()
	outer := p.table()
	p.hasTable = true
	p.tables = append(p.tables, &webTable{
		depth: len(p.open), isList: len(p.tables) == 1, isText: outer.isText || outer.row.values > 1,
	})
	p.push("table")
}

func (p *page) endTable() {
	p.endParagraph()
	t := p.table()
	if t.interrupted {
		p.fail(errCutOff())
	}
	p.tables = p.tables[:len(p.tables)-1]
	outer := &p.table().content
	for _, row := range t.held {
		for _, c := range row.cells {
			if c.isOwn() {
				outer.addCell(c.rawCell, row.hidden)
			}
		}
	}
	if len(outer.text) > lineMax {
		p.fail(errLongText())
	}
	p.work += len(outer.text) / bytesPerCell
}

func (p *page) addColumns(hidden bool) {
	t := p.table()
	first := t.columns
	if t.columns = min(first+max(p.tokens.Count("span", 1), 1), columnsMax); hidden && !t.isText {
		p.sheet.hideColumns(first, t.columns-1)
	}
}

func (t *webTable) startRow(hidden bool) {
	t.row, t.inRow, t.next, t.size = webRow{cells: t.row.cells[:0], hidden: hidden}, true, 0, 0
	t.above, t.below, t.hidden = t.below, nil, t.hidden[:0]
}

// repeatAbove adds the cells of earlier rows that span this row, up to a column or as far as they follow without a gap.
func (p *page) repeatAbove(column int) {
	t := p.table()
	for ; len(t.above) > 0 && t.above[0].at <= max(column, t.next); t.above = t.above[1:] {
		c := t.above[0]
		c.flags |= flagRepeated
		t.place(c)
		p.work += addedPerCell
	}
}

func (t *webTable) place(c placedCell) {
	t.next = max(t.next, c.at+c.across+1)
	if c.down > 0 {
		later := c
		later.down--
		t.below, c.down = append(t.below, later), 0
	}
	if !c.isEmpty() || c.is(flagRepeated) {
		t.row.cells = append(t.row.cells, c)
	}
}

func (p *page) startCell(d declarations) {
	const spanMax = 1000 // as in a browser
	p.repeatAbove(0)
	t, l := p.table(), &p.top().look
	t.cell = placedCell{at: t.next, across: min(max(p.tokens.Count("colspan", 1), 1), spanMax) - 1}
	if t.cell.down = p.tokens.Count("rowspan", 1) - 1; t.cell.down < 0 { // 0 means all further rows
		t.cell.down = RowsMax
	}
	if len(t.above) > 0 {
		t.cell.across = min(t.cell.across, t.above[0].at-t.next-1)
	}
	if t.inCell, t.covers = true, 0; d.overflows == on {
		t.covers, t.cell.across = t.cell.across, 0
	}
	t.content.begin(p.tokens, *l)
	t.content.hiddenCell = l.hidden && !t.row.hidden
}

func (p *page) endCell() {
	t := p.table()
	hidden := t.content.hiddenCell
	t.cell.rawCell, t.inCell = t.content.finish(p.sheet.book), false
	if hidden && !t.isList {
		t.cell.format = formatDiffers
	}
	if hidden && len(t.hidden) < columnsMax {
		t.hidden = append(t.hidden, t.cell.at)
	}
	t.place(t.cell)
	if t.next += t.covers; t.cell.isEmpty() {
		return
	}
	if t.row.values, t.values = t.row.values+1, t.values+1; t.values > 1 && !t.isText {
		p.makeList(len(p.tables) - 1)
	}
	if hidden && t.isList {
		p.sheet.hideColumns(t.cell.at, t.cell.at+t.cell.across)
	}
	switch t.size += len(t.cell.text) + bytesPerCell; {
	case t.cell.at >= columnsMax:
		p.fail(errTooManyColumns())
	case t.size > elementMax:
		p.fail(errLongText())
	}
}

func (p *page) endRow() {
	t := p.table()
	p.repeatAbove(columnsMax)
	t.checkAlignment()
	p.addRow(t, t.row)
	t.inRow, t.row.values = false, 0
}

// checkAlignment marks the values that a browser shows under other headings than a spreadsheet does. A hidden cell
// takes a column only in the spreadsheet, which matters if the header and the row do not have the same ones.
func (t *webTable) checkAlignment() {
	switch shown := t.next - len(t.hidden); {
	case shown == t.shownWidth && !slices.Equal(t.hidden, t.usualHidden):
		for i := range t.row.cells {
			c := &t.row.cells[i]
			own, _ := slices.BinarySearch(t.hidden, c.at)
			if usual, unseen := slices.BinarySearch(t.usualHidden, c.at); own != usual || unseen {
				c.format = formatDiffers
			}
		}
	case t.row.values > 1 && 2*len(t.row.cells) > t.next:
		t.shownWidth, t.usualHidden = shown, append(t.usualHidden[:0], t.hidden...)
	}
}

func (p *page) addRow(t *webTable, row webRow) {
	switch {
	case t.isList:
		p.rows++
		p.fail(p.sheet.addRow(p.rows, row.hidden, row.cells))
	case row.values > 0:
		row.cells = slices.DeleteFunc(slices.Clone(row.cells), func(c placedCell) bool { return !c.isOwn() })
		if t.held = append(t.held, row); t.values > CellMax {
			p.fail(errLongText())
		}
	}
}

// makeList decides that the open table with an index is a list, and the tables around it are its layout. What they
// have so far becomes rows above it.
func (p *page) makeList(index int) {
	t := p.tables[index]
	if t.isList {
		return
	}
	p.makeList(index - 1)
	outer := p.tables[index-1]
	if outer.row.values > 0 {
		p.addRow(outer, outer.row)
		outer.row.cells, outer.row.values = outer.row.cells[:0], 0
	}
	p.addParagraph(outer)
	outer.cell.across, outer.cell.down = 0, 0
	t.isList = true
	for _, row := range t.held {
		p.addRow(t, row)
	}
	t.held = nil
}

// breakLine ends a paragraph, or a line in a cell.
func (p *page) breakLine() {
	p.endParagraph()
	p.table().content.gap = '\n'
}

// endParagraph makes a row of the text so far, unless it is in a cell.
func (p *page) endParagraph() {
	if t := p.table(); len(p.tables) == 1 || !t.inCell {
		p.addParagraph(t)
	}
}

func (p *page) addParagraph(t *webTable) {
	if len(t.content.text) == 0 && len(t.content.unseen) == 0 {
		return
	}
	switch c := t.content.finish(p.sheet.book); {
	case c.isEmpty():
	case p.commentRow > 0:
		p.fail(p.sheet.addComment(p.commentRow, c.text))
	case t.inRow && !t.inCell: // A browser moves text between two cells out of the table.
		p.fail(p.sheet.addNote(c.text))
	default:
		t.values++
		p.addRow(t, webRow{cells: []placedCell{{rawCell: c}}, values: 1})
	}
}
