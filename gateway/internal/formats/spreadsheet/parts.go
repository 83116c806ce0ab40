package spreadsheet

// This file parses the parts of a workbook that all its sheets share (ECMA-376). Package excelize is not used for
// reading: its row stream has no formats, formulas or merged cells, and its other calls load a whole sheet into memory.

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"

	"gongji/gateway/internal/formats/spreadsheet/tags"
)

const (
	stringsMax = 256 << 20 // bytes of memory for the shared strings
	elementMax = 16 << 20  // bytes of XML for one row or one shared string
)

type workbook struct {
	parts       map[string]*zip.File
	sheets      []sheetEntry
	styles      []cellStyle
	strikeRules map[string]bool // by the index of a conditional format
	recalculate bool            // the program that wrote the file did not calculate its formulas
	from1904    bool            // it counts days from 1904

	text   strings.Builder // all shared strings
	ends   []uint32        // of each string in text
	struck map[int]bool    // strings with a part that is struck through
}

type sheetEntry struct {
	Name  string `xml:"name,attr"`
	State string `xml:"state,attr"`
	ID    string `xml:"id,attr"`

	part  string // of an XLSX workbook
	index int    // in the other formats
}

func newSheetEntry(index int, name string, hidden bool) sheetEntry {
	if hidden {
		return sheetEntry{Name: name, State: "hidden", index: index}
	}
	return sheetEntry{Name: name, index: index}
}

func (s sheetEntry) isHidden() bool { return s.State != "" && s.State != "visible" }

type cellStyle struct {
	format *numberFormat
	flags  cellFlags
}

type relation struct {
	ID     string `xml:"Id,attr"`
	Type   string `xml:"Type,attr"`
	Target string `xml:"Target,attr"`
}

func partKey(name string) string {
	return strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(name, `\`, "/")), "/")
}

func isTrue(s string) bool { return s == "1" || s == "true" }

func readWorkbook(files []*zip.File) (*workbook, error) {
	if err := checkParts(files); err != nil {
		return nil, err
	}
	b := &workbook{parts: map[string]*zip.File{}, struck: map[int]bool{}, strikeRules: map[string]bool{}}
	for _, f := range files {
		b.parts[partKey(f.Name)] = f
	}
	main := "xl/workbook.xml"
	var index struct {
		Sheets []sheetEntry `xml:"sheets>sheet"`
		Calc   struct {
			OnLoad string `xml:"fullCalcOnLoad,attr"`
		} `xml:"calcPr"`
		Options struct {
			From1904 string `xml:"date1904,attr"`
		} `xml:"workbookPr"`
	}
	relations, err := b.readRelations(main)
	if err == nil {
		err = b.decodePart(main, &index)
	}
	b.sheets, b.recalculate = index.Sheets, isTrue(index.Calc.OnLoad)
	b.from1904 = isTrue(index.Options.From1904)
	targets := map[string]string{} // by id and by type
	for _, r := range relations {
		targets[r.ID], targets[r.Type] = r.Target, r.Target
	}
	for i := range b.sheets {
		b.sheets[i].part = targets[b.sheets[i].ID]
	}
	if err == nil && b.parts[targets["styles"]] != nil {
		err = b.readStyles(targets["styles"])
	}
	if err == nil && b.parts[targets["sharedStrings"]] != nil {
		err = b.readStrings(targets["sharedStrings"])
	}
	return b, err
}

// readRelations returns the parts that a part refers to, each with the last word of its type and its full name.
func (b *workbook) readRelations(part string) ([]relation, error) {
	var list struct {
		All []relation `xml:"Relationship"`
	}
	dir, file := path.Split(part)
	name := dir + "_rels/" + file + ".rels"
	if b.parts[name] == nil {
		return nil, nil
	}
	err := b.decodePart(name, &list)
	for i := range list.All {
		r := &list.All[i]
		if !strings.HasPrefix(r.Target, "/") {
			r.Target = path.Join(dir, r.Target)
		}
		r.Type, r.Target = path.Base(r.Type), partKey(r.Target)
	}
	return list.All, err
}

func (b *workbook) decodePart(name string, into any) error {
	r, err := b.openPart(name)
	if err != nil {
		return err
	}
	r.left = partMax
	if err = xml.NewDecoder(r.bytes).Decode(into); err != nil {
		return r.failure()
	}
	return nil
}

// partReader streams the XML of one part. It holds nothing that must be closed.
type partReader struct {
	packed io.Reader
	left   int // bytes that may be read until the caller has a complete element
	bytes  *bufio.Reader
	tokens *tags.Scanner

	kind tags.Kind // of the current token
	name []byte    // of the current tag, in lower case without a prefix

	malformed bool // an unescaped < has swallowed a tag
}

func (b *workbook) openPart(name string) (*partReader, error) {
	if b.parts[name] == nil {
		return nil, errDamaged()
	}
	packed, err := b.parts[name].Open()
	if err != nil {
		return nil, errDamaged()
	}
	r := &partReader{packed: packed, left: elementMax}
	r.bytes = bufio.NewReaderSize(r, 32<<10)
	r.tokens = tags.NewScanner(r.bytes, true)
	return r, nil
}

func (r *partReader) Read(p []byte) (int, error) {
	if r.left < 0 {
		return 0, io.ErrShortBuffer
	}
	n, err := r.packed.Read(p)
	r.left -= n
	return n, err
}

// next moves to the next token. A tag that closes itself becomes a start tag and an end tag.
func (r *partReader) next() bool {
	if r.kind == tags.Start && r.tokens.Kind == tags.SelfClosing {
		r.kind = tags.End
		return true
	}
	ok := r.tokens.Scan()
	if r.kind, r.name = r.tokens.Kind, tags.WithoutPrefix(r.tokens.Name); r.kind == tags.SelfClosing {
		r.kind = tags.Start
	}
	r.malformed = ok && r.kind == tags.Start && bytes.IndexByte(r.tokens.Raw()[1:], '<') >= 0
	return ok && !r.malformed
}

// attribute returns a value of the current tag. The name is in lower case.
func (r *partReader) attribute(name string) string { return string(r.tokens.Value(name)) }

// failure is the error for XML that could not be parsed.
func (r *partReader) failure() error {
	if r.left < 0 || errors.Is(r.tokens.Err(), tags.ErrTooLong) {
		return errTooLarge()
	}
	return errDamaged()
}

// content is what a cell or a shared string contains.
type content struct {
	text                      []byte
	first                     []byte // Some programs store a cell's value twice.
	hasValue, formula, struck bool
	differs                   bool // The stored values differ, so what the cell shows depends on the program.
}

func (c *content) endValue() {
	if len(c.first) == 0 {
		c.first = append(c.first, c.text...)
	}
	c.differs = c.differs || len(c.text) > 0 && !bytes.Equal(c.first, c.text)
}

// readContent reads up to the end tag of a cell or a shared string. Phonetic guides are left out.
func (r *partReader) readContent(end string, c *content) error {
	*c = content{text: c.text[:0], first: c.first[:0]}
	inText, phonetic := false, false
	for r.next() {
		switch {
		case r.kind == tags.Start:
			phonetic = phonetic || string(r.name) == "rph"
			inText = !phonetic && (string(r.name) == "v" || string(r.name) == "t")
			c.noteElement(r, inText)
		case r.kind == tags.Text && inText:
			c.text = append(c.text, r.tokens.Text()...)
		case r.kind != tags.End:
		case string(r.name) == end:
			c.endValue()
			c.text = append(c.text[:0], c.first...)
			return nil
		default:
			inText, phonetic = false, phonetic && string(r.name) != "rph"
		}
	}
	return r.failure()
}

func (c *content) noteElement(r *partReader, isText bool) {
	switch c.hasValue = c.hasValue || isText; string(r.name) {
	case "v", "is":
		c.endValue()
		c.text = c.text[:0]
	case "f":
		c.formula = true
	case "strike":
		c.struck = c.struck || (&switchElement{r.attribute("val")}).isOn()
	}
}

var escapedCharacter = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

// String decodes line ends, and the characters that a workbook writes as _x000D_.
func (c *content) String() string {
	text := strings.ReplaceAll(string(c.text), "\r\n", "\n")
	if !strings.Contains(text, "_x") {
		return text
	}
	return escapedCharacter.ReplaceAllStringFunc(text, func(s string) string {
		code, err := strconv.ParseUint(s[2:6], 16, 16)
		if err != nil {
			return s
		}
		return string(rune(code))
	})
}

// eachElement visits the start tags up to the end of the part.
func (r *partReader) eachElement(visit func() error) error {
	for r.left = elementMax; r.next(); r.left = elementMax {
		if r.kind != tags.Start {
			continue
		}
		if err := visit(); err != nil {
			return err
		}
	}
	if r.tokens.Err() != nil || r.malformed {
		return r.failure()
	}
	return nil
}

func (b *workbook) readStrings(name string) error {
	r, err := b.openPart(name)
	if err != nil {
		return err
	}
	var c content
	return r.eachElement(func() error {
		if string(r.name) != "si" {
			return nil
		}
		failed := r.readContent("si", &c)
		if c.struck {
			b.struck[len(b.ends)] = true
		}
		b.text.WriteString(c.String())
		b.ends = append(b.ends, uint32(b.text.Len()))
		if b.text.Len()+4*len(b.ends)+32*len(b.struck) > stringsMax {
			return errTooLarge()
		}
		return failed
	})
}

// sharedString returns the string with an index, and false if there is none.
func (b *workbook) sharedString(i int) (string, bool) {
	if i < 0 || i >= len(b.ends) {
		return "", false
	}
	start := uint32(0)
	if i > 0 {
		start = b.ends[i-1]
	}
	return b.text.String()[start:b.ends[i]], true
}

// switchElement is an element such as <strike/>, which is on unless its value says otherwise.
type switchElement struct {
	Value string `xml:"val,attr"`
}

func (s *switchElement) isOn() bool { return s != nil && (s.Value == "" || isTrue(s.Value)) }

type font struct {
	Strike *switchElement `xml:"strike"`
	Color  struct {
		RGB string `xml:"rgb,attr"`
	} `xml:"color"`
}

func (b *workbook) readStyles(name string) error {
	var sheet struct {
		Formats []struct {
			ID   int    `xml:"numFmtId,attr"`
			Code string `xml:"formatCode,attr"`
		} `xml:"numFmts>numFmt"`
		Fonts []font `xml:"fonts>font"`
		Cells []struct {
			Format int  `xml:"numFmtId,attr"`
			Font   uint `xml:"fontId,attr"`
		} `xml:"cellXfs>xf"`
		Conditional []struct {
			Font font `xml:"font"`
		} `xml:"dxfs>dxf"`
	}
	if err := b.decodePart(name, &sheet); err != nil {
		return err
	}
	formats := map[int]*numberFormat{}
	for _, f := range sheet.Formats {
		formats[f.ID] = parseFormat(f.Code)
	}
	for _, c := range sheet.Cells {
		if formats[c.Format] == nil {
			formats[c.Format] = parseFormat(builtInFormat(c.Format))
		}
		style := cellStyle{format: formats[c.Format]}
		if c.Font < uint(len(sheet.Fonts)) {
			f := sheet.Fonts[c.Font]
			style.flags.set(flagStruck, f.Strike.isOn())
			style.flags.set(flagRed, strings.HasSuffix(strings.ToUpper(f.Color.RGB), "FF0000"))
		}
		b.styles = append(b.styles, style)
	}
	for i, c := range sheet.Conditional {
		b.strikeRules[strconv.Itoa(i)] = c.Font.Strike.isOn()
	}
	return nil
}
