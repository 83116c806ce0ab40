package spreadsheet

// This file has what web pages and XML share: their encoding, their limits and their errors.

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"

	"gongji/gateway/internal/formats/spreadsheet/tags"
	"gongji/gateway/internal/support/textfile"
)

const depthMax = 256 // elements inside each other

// opener returns a reader at the beginning of a text.
type opener func() io.Reader

func openSection(s *io.SectionReader) opener {
	return func() io.Reader { return bufio.NewReaderSize(io.NewSectionReader(s, 0, s.Size()), probeSize) }
}

var declaredCharset = regexp.MustCompile(
	`(?i)<(?:meta\b[^>]*\bcharset|\?xml\b[^>]*\bencoding)\s*=\s*["']?\s*([\w-]+)`)

// decodeMarkup returns the text in UTF-8. Exports often declare an encoding that they do not use, so a declaration
// counts only where the content leaves a doubt. The label is the encoding that a web archive declares for the text.
func decodeMarkup(open opener, label string) (opener, error) {
	const sampleSize = 16 << 20
	sample := func() io.Reader { return io.LimitReader(open(), sampleSize) }
	detected, err := textfile.Detect(open())
	if err != nil {
		return nil, fmt.Errorf("spreadsheet: %w", err)
	}
	head, _ := io.ReadAll(io.LimitReader(open(), probeSize)) // Detect has read this without an error
	if m := declaredCharset.FindSubmatch(head); m != nil {
		label = string(m[1])
	}
	if err = textfile.Check(open(), detected); errors.Is(err, textfile.ErrAmbiguous) && label != "" {
		detected = textfile.GB18030 // The declaration decides.
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFile, err)
	}
	decoder := detected.Decoder
	if declared, unknown := htmlindex.Get(cmp.Or(label, "utf-8")); detected == textfile.GB18030 && unknown == nil {
		switch name, _ := htmlindex.Name(declared); { // every encoding of the index has a name
		case strings.HasPrefix(name, "gb"), strings.HasPrefix(name, "utf-16"):
		case name == "utf-8" && !isValid(sample(), declared.NewDecoder()):
		case name == "windows-1252" && isValid(sample(), decoder()):
		default:
			decoder = func() transform.Transformer { return declared.NewDecoder() }
		}
	}
	return func() io.Reader { return transform.NewReader(open(), decoder()) }, nil
}

// isValid reports whether a text can be decoded without losing a character.
func isValid(text io.Reader, decoder transform.Transformer) bool {
	for r := bufio.NewReader(transform.NewReader(text, decoder)); ; {
		if c, _, err := r.ReadRune(); err != nil || c == utf8.RuneError {
			return err != nil
		}
	}
}

// checkRowTags rejects a file with too many rows much sooner than parsing it would.
func checkRowTags(file *io.SectionReader, rowTags ...string) error {
	const overlap = 16 // bytes, for a tag that begins at the end of a piece
	piece, rows := make([]byte, probeSize+overlap), 0
	for at := int64(0); at < file.Size() && rows <= RowsMax; at += probeSize {
		n, _ := file.ReadAt(piece, at) // the parser reports an error
		for _, tag := range rowTags {
			rows += bytes.Count(piece[:min(n, probeSize+len(tag)-1)], []byte(tag))
		}
	}
	if rows > RowsMax {
		return errTooManyRows()
	}
	return nil
}

// nameTable avoids a new string for each occurrence of a name.
type nameTable map[string]string

func (t nameTable) intern(name []byte) string {
	const namesMax, lengthMax = 1000, 100
	s, ok := t[string(name)]
	if !ok {
		if s = string(name); len(t) < namesMax && len(s) < lengthMax {
			t[s] = s
		}
	}
	return s
}

// scanError explains why there are no more tokens. It returns nil if the text has ended after a whole token.
func scanError(s *tags.Scanner) error {
	switch err := s.Err(); {
	case errors.Is(err, tags.ErrTooLong):
		return errLongText()
	case errors.Is(err, tags.ErrCutOff):
		return errCutOff()
	case err != nil && !errors.Is(err, ErrFile):
		return fmt.Errorf("spreadsheet: %w", err)
	}
	return s.Err()
}

func errCutOff() error {
	return fileError("the web page or XML is cut off before its end: export or copy it again; if it is complete, save "+
		"it as .xlsx in a spreadsheet", "网页或XML在结束前被截断：请重新导出或复制；如内容完整，请用表格软件另存为.xlsx")
}

func errLongText() error {
	return fileError("a cell, a tag or an embedded picture is too long: copy only the table into a new workbook",
		"单元格、标签或内嵌图片过长：请只把表格复制到新工作簿")
}

func errTooComplex() error {
	return fileError("it has too many nested elements or style rules: save it as .xlsx in a spreadsheet",
		"嵌套的元素或样式规则过多：请用表格软件另存为.xlsx")
}
