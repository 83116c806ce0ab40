package spreadsheet

// This file reads a web archive (MHTML): a mail message with one page for each sheet.

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"mime/quotedprintable"
	"net/textproto"
	"path"
	"regexp"
	"strconv"
	"strings"
)

var (
	archiveStart    = regexp.MustCompile(`(?i)^(mime-version|content-type|from|subject|date|x-document-type):`)
	archiveType     = regexp.MustCompile(`(?im)^\s*content-type:\s*(multipart/|text/html)`)
	archiveField    = regexp.MustCompile(`(?i)content-[a-z-]+:.*`)
	archiveCharset  = regexp.MustCompile(`(?i)\bcharset\s*=\s*"?([\w-]+)`)
	archiveBoundary = regexp.MustCompile(`(?i)\bboundary\s*=\s*(?:"([^"\r\n]+)"|([^\s;]+))`)
)

// archivePart is a file in an archive.
type archivePart struct {
	name, kind, charset string
	open                opener
}

// readParts returns the pages and styles of an archive. They are kept in memory, because a page is read more than once,
// and the styles may follow it.
func (a *archive) readParts(file *io.SectionReader, head string) ([]archivePart, error) {
	text := openSection(file)()
	boundary := "single page"
	if m := archiveBoundary.FindStringSubmatch(head); m != nil {
		boundary = m[1] + m[2]
	} else {
		text = io.MultiReader(strings.NewReader("--"+boundary+"\n"), text, strings.NewReader("\n--"+boundary+"--"))
	}
	lines := &archiveLines{text: bufio.NewReaderSize(text, probeSize), boundary: "--" + boundary}
	var parts []archivePart
	for r := multipart.NewReader(lines, boundary); len(parts) <= partsMax; {
		var part archivePart
		next, err := r.NextRawPart()
		if err == nil {
			part, err = a.keepPart(next.Header, next)
		}
		switch {
		case err == nil:
			parts = append(parts, part)
		case errors.Is(err, ErrFile):
			return nil, err
		case lines.isCutOff:
			return nil, errCutOff()
		case errors.Is(err, io.EOF):
			return parts, nil
		default:
			return nil, errBadArchive()
		}
	}
	return nil, errTooLarge()
}

// archiveLines corrects the boundaries and headers of an archive. Exports write them from templates, with indentation
// and mixed line ends, and package multipart would then skip parts or merge them.
type archiveLines struct {
	text     *bufio.Reader
	boundary string
	rest     []byte // of the current line

	inHeader, hasField, isClosed, isCutOff bool
}

func (l *archiveLines) Read(p []byte) (int, error) {
	for len(l.rest) == 0 {
		line, err := l.text.ReadSlice('\n')
		if l.isClosed || len(line) == 0 && err != nil {
			l.isCutOff = !l.isClosed
			return 0, cmp.Or(err, io.EOF)
		}
		l.rest = l.correct(line)
	}
	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}

func (l *archiveLines) correct(line []byte) []byte {
	trimmed := bytes.TrimSpace(line)
	end, isBoundary := bytes.CutPrefix(trimmed, []byte(l.boundary))
	switch {
	case isBoundary && (len(end) == 0 || string(end) == "--"):
		l.inHeader, l.hasField, l.isClosed = true, false, len(end) > 0
		return fmt.Appendf(nil, "\r\n%s\r\n", trimmed)
	case !l.inHeader:
		return line
	case len(trimmed) == 0 && l.hasField:
		l.inHeader = false
		return []byte("\r\n")
	case archiveField.Match(trimmed):
		l.hasField = true
		return fmt.Appendf(nil, "%s\r\n", archiveField.Find(trimmed))
	case l.hasField && archiveCharset.Match(trimmed):
		return fmt.Appendf(nil, " %s\r\n", trimmed)
	}
	return nil
}

// keepPart decodes a part, and compresses it if it is text.
func (a *archive) keepPart(header textproto.MIMEHeader, body io.Reader) (archivePart, error) {
	p := archivePart{
		name: pageName(cmp.Or(header.Get("Content-Location"), header.Get("Content-Id"))),
		kind: strings.ToLower(header.Get("Content-Type")),
	}
	if m := archiveCharset.FindStringSubmatch(p.kind); m != nil {
		p.charset = m[1]
	}
	if !strings.HasPrefix(p.kind, "text/") {
		return p, nil
	}
	switch strings.ToLower(header.Get("Content-Transfer-Encoding")) {
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	case "quoted-printable": // Exports write lines of any length.
		a.lines.Reset(body)
		body = quotedprintable.NewReader(a.lines)
	}
	var packed bytes.Buffer
	a.book.packer.Reset(&packed)
	_, err := io.Copy(a.book.packer, io.LimitReader(body, FileMax))
	p.open = func() io.Reader { return flate.NewReader(bytes.NewReader(packed.Bytes())) }
	if err = cmp.Or(err, a.book.packer.Close()); err != nil {
		return p, err
	}
	if a.kept += packed.Len(); a.kept > stringsMax {
		return p, errTooLarge()
	}
	return p, nil
}

func errBadArchive() error {
	return fileError("the web archive is corrupted: export it again, or save it as .xlsx in a spreadsheet",
		"单个文件网页已损坏：请重新导出，或用表格软件另存为.xlsx")
}

// pageName returns the name by which an address and a part are matched.
func pageName(address string) string {
	address = strings.TrimPrefix(strings.ToLower(strings.Trim(address, "<>/")), "cid:")
	return path.Base(strings.ReplaceAll(address, `\`, "/"))
}

// archive collects the pages and styles of an archive.
type archive struct {
	book   *storedBook
	styles []string
	names  []string // of the pages with a table, in their order
	pages  map[string]archivePage
	listed []listedPage
	lines  *bufio.Reader // of the part that is being decoded
	kept   int           // bytes of the compressed parts
	work   int           // bytes of styles that were parsed for all pages
}

type archivePage struct {
	sheet  *storedSheet
	hidden bool
}

func readWebArchive(file *io.SectionReader, head string) (book, error) {
	if err := checkRowTags(file, "<tr", "<TR"); err != nil {
		return nil, err
	}
	a := &archive{book: newStoredBook("MHTML"), pages: map[string]archivePage{}, lines: bufio.NewReaderSize(nil, lineMax)}
	parts, err := a.readParts(file, head)
	if err != nil {
		return nil, err
	}
	var pages []archivePart
	for _, part := range parts {
		switch {
		case strings.HasPrefix(part.kind, "text/html"):
			pages = append(pages, part)
		case strings.HasPrefix(part.kind, "text/css"):
			err = cmp.Or(err, a.addStyles(part))
		}
	}
	for i := 0; i < len(pages) && err == nil; i++ {
		err = a.addPage(pages[i])
	}
	if err != nil {
		return nil, err
	}
	return a.book, a.addSheets()
}

func (a *archive) addStyles(part archivePart) error {
	open, err := decodeMarkup(part.open, part.charset)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(open(), int64(max(elementMax-a.work, 0)+1)))
	if a.styles, a.work = append(a.styles, string(text)), a.work+len(text); a.work > elementMax {
		return errTooComplex()
	}
	return err
}

func (a *archive) addPage(part archivePart) error {
	styles := newStyleSheet()
	open, err := decodeMarkup(part.open, part.charset)
	for _, text := range a.styles {
		if a.work += len(text) + bytesPerCell; a.work > 2*elementMax {
			return errTooComplex()
		}
		err = cmp.Or(err, styles.add(text))
	}
	if err != nil {
		return err
	}
	p, err := readPage(open, a.book, styles)
	if err != nil {
		return err
	}
	if listed := p.listedSheets(); len(a.listed) == 0 && len(listed) > 0 {
		if a.listed = listed; p.hasTable && listed[0].source == "" {
			listed[0].source = part.name
		}
	}
	if _, twice := a.pages[part.name]; twice {
		part.name += "/" + strconv.Itoa(len(a.pages))
	}
	if a.pages[part.name] = (archivePage{p.sheet, hiddenSheet.Match(p.settings)}); p.hasTable {
		a.names = append(a.names, part.name)
	}
	return p.sheet.pack()
}

// addSheets adds the sheets that the archive lists, and then all other pages with a table except Excel's sheet tabs.
func (a *archive) addSheets() error {
	var err error
	for _, listed := range a.listed {
		name := pageName(listed.source)
		p, ok := a.pages[name]
		if delete(a.pages, name); ok {
			err = cmp.Or(err, a.book.addSheet(p.sheet, listed.name, p.hidden))
		} else if listed.source != "" {
			return errSideFolder()
		}
	}
	for _, name := range a.names {
		if p, ok := a.pages[name]; ok && !strings.HasPrefix(name, "tabstrip.") {
			err = cmp.Or(err, a.book.addSheet(p.sheet, "Sheet"+strconv.Itoa(len(a.book.sheets)+1), p.hidden))
		}
	}
	if len(a.book.sheets) == 0 {
		return errNoTable()
	}
	return err
}
