package spreadsheet

// This file reads the XML workbooks of Excel 2003 (SpreadsheetML).

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"gongji/gateway/internal/formats/spreadsheet/tags"
)

// xmlReader reads the elements in their order. The fields below the first group describe the open ones.
type xmlReader struct {
	tokens   *tags.Scanner
	book     *storedBook
	path     []string // the open elements
	names    nameTable
	styles   map[string]*xmlStyle
	from1904 bool
	ended    bool

	style *xmlStyle

	sheet        *storedSheet
	sheetName    string
	sheetHidden  bool
	tableStyle   *xmlStyle
	columnStyles []*xmlStyle
	mergedUntil  map[int]int // by column, the last row of a merged range that begins in it

	row, rowSpan int
	rowHidden    bool
	rowStyle     *xmlStyle
	cells        []placedCell
	nextColumn   int

	cell              placedCell
	formula, hasValue bool
	kind              string // of the value
	text              []byte
	textDepth         int // the length of path in the element whose text is collected, or 0
}

type xmlStyle struct {
	format      *numberFormat
	struck, red bool
}

func readXMLBook(open opener) (book, error) {
	r := &xmlReader{
		tokens: tags.NewScanner(open(), true), book: newStoredBook("XML"),
		names: nameTable{}, styles: map[string]*xmlStyle{"Default": {}},
	}
	for r.tokens.Scan() {
		if err := r.readToken(); err != nil {
			return nil, err
		}
	}
	if err := scanError(r.tokens); err != nil || !r.ended {
		return nil, cmp.Or(err, errCutOff())
	}
	return r.book, nil
}

func (r *xmlReader) readToken() error {
	switch r.tokens.Kind {
	case tags.Start:
		return r.start()
	case tags.SelfClosing:
		if err := r.start(); err != nil {
			return err
		}
		return r.end()
	case tags.End:
		if string(tags.WithoutPrefix(r.tokens.Name)) != r.ancestor(0) {
			return errMalformed()
		}
		return r.end()
	case tags.Text:
		return r.addText()
	case tags.Doctype:
		return errOtherXML()
	case tags.Comment:
	}
	return nil
}

func errMalformed() error {
	return fileError("the XML workbook is corrupted, because its tags or cells are out of order: export it again",
		"XML工作簿已损坏，标签或单元格的顺序有误：请重新导出")
}

func errOtherXML() error {
	return fileError("it is XML, but not a plain Excel 2003 XML workbook: export the table as .xlsx or CSV",
		"这是XML文件，但不是普通的Excel 2003 XML工作簿：请把表格导出为.xlsx或CSV")
}

// ancestor returns the name of the current element for 0, of its parent for 1, and so on.
func (r *xmlReader) ancestor(up int) string {
	if up >= len(r.path) {
		return ""
	}
	return r.path[len(r.path)-1-up]
}

// xmlParents has the only place of each element that holds rows. Elsewhere, its values would be lost.
var xmlParents = map[string]string{"worksheet": "workbook", "table": "worksheet", "row": "table", "cell": "row"}

// isInTable reports whether the current element is one of xmlParents, or a child of one, at its regular depth.
func (r *xmlReader) isInTable() bool {
	for i, name := range [...]string{"workbook", "worksheet", "table", "row", "cell"} {
		if i < len(r.path)-1 && r.path[i] != name {
			return false
		}
	}
	return true
}

func (r *xmlReader) start() error {
	name := r.names.intern(tags.WithoutPrefix(r.tokens.Name))
	switch r.path = append(r.path, name); {
	case len(r.path) > depthMax:
		return errTooComplex()
	case r.ended, len(r.path) == 1 && name != "workbook":
		return errMalformed()
	case r.textDepth > 0: // rich text
		r.cell.flags.set(flagStruck, name == "s" && r.path[r.textDepth-2] == "cell")
		return nil
	case r.isInTable():
		return r.startInTable(name)
	case name == "cell":
		return errMalformed()
	}
	return r.startOther(name)
}

func (r *xmlReader) startInTable(name string) error {
	t, parent := r.tokens, r.ancestor(1)
	switch {
	case name == "data" && parent == "cell":
		r.kind = r.names.intern(t.Value("type"))
		r.collectText()
	case name == "data" && r.ancestor(2) == "cell" && parent == "comment":
		r.collectText()
	case name == "column" && parent == "table":
		return r.startColumn()
	case xmlParents[name] == "":
	case xmlParents[name] != parent:
		return errMalformed()
	case name == "cell":
		return r.startCell()
	case name == "row":
		return r.startRow()
	case name == "table":
		r.tableStyle = r.findStyle()
	default:
		r.sheet, r.sheetHidden, r.row, r.columnStyles = &storedSheet{book: r.book}, false, 0, r.columnStyles[:0]
		r.mergedUntil = map[int]int{}
		r.sheetName = cmp.Or(string(t.Value("name")), "Sheet"+strconv.Itoa(len(r.book.sheets)+1))
	}
	return nil
}

func (r *xmlReader) startOther(name string) error {
	t, parent := r.tokens, r.ancestor(1)
	switch {
	case name == "date1904":
		r.from1904 = true
	case name == "style" && parent == "styles":
		r.style = new(*cmp.Or(r.styles[string(t.Value("parent"))], r.styles["Default"]))
		if r.styles[string(t.Value("id"))] = r.style; len(r.styles) > mergesMax {
			return errTooComplex()
		}
	case name == "font" && parent == "style" && r.style != nil:
		r.style.struck = isTrue(string(t.Value("strikethrough"))) || r.style.struck && !t.Has("strikethrough")
		r.style.red = isRed(string(t.Value("color")))
	case name == "numberformat" && parent == "style" && r.style != nil:
		r.style.format = r.book.parseFormat(string(t.Value("format")))
	case r.sheet == nil:
	case name == "visible" && parent == "worksheetoptions":
		r.collectText()
	case name == "header", name == "footer":
		return r.sheet.addNote(string(t.Value("data")))
	case name == "format" && parent == "condition":
		r.sheet.mayStrike = r.sheet.mayStrike || parseDeclarations(string(t.Value("style"))).struck == on
	}
	return nil
}

// findStyle returns the style that the current element names, or nil.
func (r *xmlReader) findStyle() *xmlStyle { return r.styles[string(r.tokens.Value("styleid"))] }

func (r *xmlReader) isInvisible(size string) bool {
	t := r.tokens
	return isTrue(string(t.Value("hidden"))) || t.Count(size, 1) == 0 && string(t.Value("autofit"+size)) != "1"
}

func (r *xmlReader) startColumn() error {
	first := r.tokens.Count("index", len(r.columnStyles)+1) - 1
	last := first + r.tokens.Count("span", 0)
	if first < 0 {
		return errMalformed()
	}
	if r.isInvisible("width") {
		r.sheet.hideColumns(first, last)
	}
	for style := r.findStyle(); len(r.columnStyles) <= min(last, columnsMax-1); {
		if len(r.columnStyles) < first {
			r.columnStyles = append(r.columnStyles, nil)
		} else {
			r.columnStyles = append(r.columnStyles, style)
		}
	}
	return nil
}

func (r *xmlReader) startRow() error {
	number := r.tokens.Count("index", r.row+1)
	if number <= r.row {
		return errMalformed()
	}
	r.row, r.rowSpan, r.rowHidden, r.rowStyle = number, r.tokens.Count("span", 0), r.isInvisible("height"), r.findStyle()
	r.cells, r.nextColumn = r.cells[:0], 0
	return nil
}

func (r *xmlReader) startCell() error {
	t := r.tokens
	r.cell = placedCell{
		at: t.Count("index", r.nextColumn+1) - 1, across: t.Count("mergeacross", 0), down: t.Count("mergedown", 0),
	}
	c := &r.cell
	if c.at < r.nextColumn {
		return errMalformed()
	}
	if r.nextColumn = c.at + c.across + 1; r.nextColumn > columnsMax {
		return errTooManyColumns()
	}
	style := cmp.Or(r.findStyle(), r.rowStyle)
	if style == nil && c.at < len(r.columnStyles) {
		style = r.columnStyles[c.at]
	}
	if style = cmp.Or(style, r.tableStyle); style == nil {
		style = r.styles["Default"]
	}
	c.format, r.formula, r.hasValue = style.format, len(t.Value("formula")) > 0, false
	c.flags.set(flagStruck, style.struck)
	c.flags.set(flagRed, style.red)
	return nil
}

func (r *xmlReader) collectText() { r.text, r.textDepth = r.text[:0], len(r.path) }

func (r *xmlReader) addText() error {
	if r.textDepth == 0 {
		if r.ancestor(0) == "cell" && len(bytes.TrimSpace(r.tokens.Raw())) > 0 {
			return errMalformed() // a value without its Data element
		}
		return nil
	}
	if r.text = append(r.text, r.tokens.Text()...); len(r.text) > lineMax {
		return errLongText()
	}
	return nil
}

func (r *xmlReader) end() error {
	var err error
	switch name := r.ancestor(0); {
	case name == "": // an end tag without a name
		return errMalformed()
	case r.textDepth == len(r.path):
		r.textDepth, err = 0, r.endText()
	case r.textDepth > 0, !r.isInTable():
	case name == "cell":
		err = r.endCell()
	case name == "row":
		err = r.sheet.addRow(r.row, r.rowHidden, r.cells)
		r.row += r.rowSpan
	case name == "worksheet":
		r.sheet, err = nil, r.book.addSheet(r.sheet, r.sheetName, r.sheetHidden)
	}
	r.path = r.path[:len(r.path)-1]
	r.ended = len(r.path) == 0
	return err
}

func (r *xmlReader) endCell() error {
	c := &r.cell
	c.flags.set(flagNoResult, r.formula && !r.hasValue)
	if c.isEmpty() && c.down == 0 {
		return nil
	}
	if r.mergedUntil[c.at] >= r.row { // The row does not skip a merged range, so its cells have slipped.
		return errMalformed()
	}
	if r.cells = append(r.cells, *c); c.down > 0 {
		r.mergedUntil[c.at] = r.row + c.down
	}
	return nil
}

func (r *xmlReader) endText() error {
	text, c := strings.ReplaceAll(string(r.text), "\r\n", "\n"), &r.cell
	switch r.ancestor(1) {
	case "worksheetoptions":
		r.sheetHidden = strings.Contains(text, "Hidden")
		return nil
	case "comment":
		return r.sheet.addComment(r.row, text)
	}
	if r.kind != "String" {
		text = strings.TrimSpace(text)
	}
	switch r.kind {
	case "String":
		c.flags |= flagText
	case "Number":
		c.flags.set(flagNumber, isDigits(text) || storedForm.MatchString(text))
		c.flags.set(flag1904, r.from1904)
	case "DateTime":
		text = strings.TrimSuffix(strings.TrimSuffix(text, ".000"), "T00:00:00")
		c.flags |= flagDate
	case "Boolean":
		if text != "" {
			text = strings.ToUpper(strconv.FormatBool(isTrue(text)))
		}
	case "Error":
		c.flags |= flagError
	}
	if r.hasValue && text != c.text {
		return errTwoValues(r.row, c.at)
	}
	c.text, r.hasValue = text, text != "" || r.kind == "String"
	return nil
}
