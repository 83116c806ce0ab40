// Package biff reads the binary workbooks of Excel 97 to 2003 (BIFF8, described in MS-XLS), those of Excel 5 and 95
// (BIFF5), and the single sheets of earlier versions (BIFF2 to BIFF4), which database tools still export.
//
// It returns what a workbook stores, and leaves the meaning to package spreadsheet. The format has no checksum, so the
// package checks the structure strictly: a file that has lost sectors or records is an error, never a shorter sheet.
package biff

import (
	"bytes"
	"errors"
	"io"
	"slices"
)

// The reasons why a file cannot be read.
var (
	ErrCorrupted     = errors.New("biff: the workbook is corrupted or incomplete")
	ErrEncrypted     = errors.New("biff: the workbook is encrypted")
	ErrOtherDocument = errors.New("biff: the file contains no workbook")
	ErrUnsupported   = errors.New("biff: the workbook has an unsupported version or code page")
	ErrTooLarge      = errors.New("biff: the workbook is too large")
)

const (
	textMax     = 256 << 20 // bytes of memory for a list of strings
	reservedMax = 64 << 20  // bytes of the file for which memory is reserved in advance
	listMax     = 1 << 16   // sheets, fonts, formats, styles, comments or text boxes
)

// Workbook is what all sheets share.
type Workbook struct {
	Sheets   []SheetInfo
	Styles   []Style
	Formats  map[int]string // the codes of the number formats that are not built in
	From1904 bool           // days count from 1904

	stream  *io.SectionReader
	version int
	fonts   fontList
	red     map[int]bool // by the index of a color
	shared  stringList
	starts  []int64 // of the sheets in ascending order, followed by the end of the stream

	byExcel, byCalc bool // a program that calculates formulas has saved the workbook
}

// SheetInfo is an entry in the list of sheets.
type SheetInfo struct {
	Name   string
	Hidden bool

	start int64
}

// Style is how a cell is shown.
type Style struct {
	Format      int // a key of Workbook.Formats, or the number of a built-in format
	Struck, Red bool

	font int
}

type font struct {
	struck bool
	color  int
}

type fontList []font

func (l fontList) get(i int) font {
	const unused = 4 // no font has this index
	if i > unused {
		i--
	}
	if i >= len(l) {
		return font{}
	}
	return l[i]
}

// stringList stores many strings compactly.
type stringList struct {
	text   []byte
	ends   []uint32
	struck []bool
}

// add returns false if the list is full.
func (l *stringList) add(text []byte, struck bool) bool {
	l.text = append(l.text, text...)
	l.ends, l.struck = append(l.ends, uint32(len(l.text))), append(l.struck, struck)
	return len(l.text)+5*len(l.ends) <= textMax
}

func (l *stringList) reset() { *l = stringList{l.text[:0], l.ends[:0], l.struck[:0]} }

func (l *stringList) get(i uint64) []byte {
	if i == 0 {
		return l.text[:l.ends[0]]
	}
	return l.text[l.ends[i-1]:l.ends[i]]
}

// Detect reports whether a file that begins with head is a compound file or a bare stream of records.
func Detect(head []byte) bool {
	const bofMin, bofMax = 4, 20
	return bytes.HasPrefix(head, []byte(compoundSignature)) ||
		len(head) >= 8 && isBOF(u16(head, 0)) && u16(head, 2) >= bofMin && u16(head, 2) <= bofMax && u16(head, 2)%2 == 0
}

// Open reads what the sheets of a workbook share. It returns one of the package's errors, or that of the file.
func Open(file io.ReaderAt, size int64) (*Workbook, error) {
	w := &Workbook{stream: io.NewSectionReader(file, 0, size), Formats: map[int]string{}}
	w.red = map[int]bool{2: true, 10: true}
	head := make([]byte, len(compoundSignature))
	_, err := file.ReadAt(head, 0)
	if string(head) == compoundSignature {
		w.stream, err = openCompound(file, size)
	}
	if errors.Is(err, io.EOF) {
		err = ErrCorrupted
	}
	if err == nil {
		err = w.readGlobals()
	}
	if err != nil {
		return nil, err
	}
	w.finishStyles()
	return w, nil
}

func (w *Workbook) readGlobals() error {
	r := newReader(w.stream, 0, w.stream.Size())
	w.readVersion(r)
	for r.next() && r.id != recordEOF {
		w.readGlobal(r)
		if max(len(w.Sheets), len(w.Styles), len(w.fonts), len(w.Formats)) > listMax {
			return ErrTooLarge
		}
	}
	if r.err != nil {
		return r.err
	}
	if len(w.Sheets) == 0 { // The stream is a single sheet, with its styles among its cells.
		w.Sheets = []SheetInfo{{Name: "Sheet1"}}
	}
	w.starts = []int64{w.stream.Size()}
	for _, s := range w.Sheets {
		w.starts = append(w.starts, s.start)
	}
	slices.Sort(w.starts)
	if w.starts = slices.Compact(w.starts); slices.Index(w.starts, w.stream.Size()) != len(w.Sheets) {
		return ErrCorrupted // Two sheets begin in the same place, or one begins after the end.
	}
	if w.starts[0] > 0 { // Nothing may be between the shared records and the first sheet that they list.
		return skipPart(newReader(w.stream, 0, w.starts[0]))
	}
	return nil
}

func skipPart(r *reader) error {
	for r.next() {
		if r.id == recordEOF {
			return checkEnd(r)
		}
	}
	return r.err
}

// checkEnd rejects an EOF record that is followed by cells, of its own sheet or of one that the workbook does not list.
func checkEnd(r *reader) error {
	for id := r.peek(); id > 0; id = r.peek() {
		if isCell(id) {
			return ErrCorrupted
		}
		if !r.next() {
			break // Some tools leave other bytes after the last record.
		}
	}
	return nil
}

func (w *Workbook) readVersion(r *reader) {
	const biff8, severalSheets4 = 0x0600, 0x0100
	switch {
	case !r.next() || !r.has(4):
	case !isBOF(r.id):
		r.fail(ErrCorrupted)
	case u16(r.data, 2) == severalSheets4:
		r.fail(ErrUnsupported)
	case r.id != recordBOF:
		w.version = 2 + r.id>>9
	case u16(r.data, 0) == biff8:
		w.version = 8
	default:
		w.version = 5
	}
}

func (w *Workbook) readGlobal(r *reader) {
	switch r.id {
	case recordFilePass:
		r.fail(ErrEncrypted)
	case recordCodePage:
		// Tools declare Western code pages, UTF-16 and UTF-8 by default, although they write GBK.
		known := []int{0, 367, 437, 850, 936, 1200, 1252, 10000, 10008, 32768, 32769, 54936, 65001}
		if w.version < 8 && !slices.Contains(known, r.number(2)) {
			r.fail(ErrUnsupported)
		}
	case recordDate1904:
		w.From1904 = r.number(1) == 1
	case recordRecalcID:
		w.byExcel = true
	case recordWriteAccess:
		w.byCalc = bytes.HasPrefix(bytes.TrimLeft(r.data, "\x04\x00"), []byte("Calc "))
	case recordBoundSheet:
		start, state, _ := r.number(4), r.number(1), r.number(1)
		w.Sheets = append(w.Sheets, SheetInfo{Name: w.readString(r, 1), Hidden: state&3 != 0, start: int64(start)})
	case recordSharedStrings:
		w.readSharedStrings(r)
	default:
		w.readStyle(r)
	}
}

// readString reads a string outside the cells, whose length takes so many bytes.
func (w *Workbook) readString(r *reader, lengthSize int) string {
	if w.version < 8 {
		return readOldString(r, r.number(1))
	}
	text, _ := r.unicode(r.number(lengthSize), nil)
	return string(text)
}

func readOldString(r *reader, length int) string {
	text := r.raw(length)
	return decode(chooseDecoder(voteForUTF8(text)), text)
}

// readSharedStrings insists on the declared number of strings. Cells refer to them by position, so one string more or
// less would give every later row another row's values.
func (w *Workbook) readSharedStrings(r *reader) {
	r.skip(4)
	// Lists that grow step by step would need several times their final size.
	const shortest, usualLength = 3, 24
	count, size := r.number(4), int(min(w.stream.Size(), reservedMax))
	if len(w.Sheets) > 0 {
		size = min(size, int(w.Sheets[0].start))
	}
	w.shared.text = slices.Grow(w.shared.text, min(size, usualLength*count))
	w.shared.ends = slices.Grow(w.shared.ends, min(count, size/shortest))
	for left := count; left > 0 && r.err == nil; left-- {
		if !w.shared.add(r.unicode(r.number(2), w.fonts)) {
			r.fail(ErrTooLarge)
		}
	}
	if r.more() {
		r.fail(ErrCorrupted)
	}
}

func (w *Workbook) readStyle(r *reader) {
	const strikeOut, firstCustomColor = 0x08, 8
	switch r.id {
	case recordFont, recordFont3:
		r.skip(2)
		f := font{struck: r.number(2)&strikeOut != 0}
		if w.version > 2 {
			f.color = r.number(2)
		}
		w.fonts = append(w.fonts, f)
	case recordPalette:
		for i := 0; 2+4*i+4 <= len(r.data); i++ {
			w.red[firstCustomColor+i] = u32(r.data, 2+4*i)&0xffffff == 0x0000ff
		}
	case recordFormat2:
		w.Formats[len(w.Formats)] = w.readString(r, 1)
	case recordFormat:
		id := r.number(2)
		if w.version < 5 {
			id = len(w.Formats)
		}
		w.Formats[id] = w.readString(r, 2)
	case recordXF:
		w.Styles = append(w.Styles, Style{font: r.number(2), Format: r.number(2)})
	case recordXF3, recordXF4:
		w.Styles = append(w.Styles, Style{font: r.number(1), Format: r.number(1)})
	}
}

func (w *Workbook) finishStyles() {
	if w.version == 2 { // A cell has its font and its format in one byte, which serves as the index of its style.
		w.Styles = make([]Style, 1<<8)
		for i := range w.Styles {
			w.Styles[i] = Style{font: i >> 6, Format: i & 0x3f}
		}
	}
	for i := range w.Styles {
		s := &w.Styles[i]
		f := w.fonts.get(s.font)
		s.Struck, s.Red = f.struck, w.red[f.color]
	}
}
