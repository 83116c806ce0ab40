package spreadsheet

// This file reads a web archive (MHTML): a mail message with one page for each sheet. Package multipart is not used,
// because a page is read more than once, and the list of sheets may follow them.

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"io"
	"mime/quotedprintable"
	"path"
	"regexp"
	"strconv"
	"strings"
)

var (
	archiveStart    = regexp.MustCompile(`(?i)^(mime-version|content-type|from|subject|date|x-document-type):`)
	archiveType     = regexp.MustCompile(`(?im)^\s*content-type:\s*(multipart/|text/html)`)
	archiveBoundary = regexp.MustCompile(`(?i)\bboundary\s*=\s*(?:"([^"\r\n]+)"|([^\s;]+))`)
	archiveCharset  = regexp.MustCompile(`(?i)\bcharset\s*=\s*"?([\w-]+)`)
	archiveHeader   = regexp.MustCompile(`(?im)^[ \t]*content-([a-z-]+):[ \t]*([^\r\n]*)`)
	blankLine       = regexp.MustCompile(`\n[ \t]*\r?\n`)
)

// archivePart is a file in an archive.
type archivePart struct {
	name, kind, charset string
	open                opener
}

// splitArchive returns the parts of an archive, each with its header.
func splitArchive(file *io.SectionReader, head string) ([]*io.SectionReader, error) {
	m := archiveBoundary.FindStringSubmatch(head)
	if m == nil {
		return []*io.SectionReader{file}, nil
	}
	var parts []*io.SectionReader
	lines, boundary := bufio.NewReaderSize(openSection(file)(), probeSize), []byte("--"+m[1]+m[2])
	for start, at := int64(-1), int64(0); len(parts) <= partsMax; {
		line, err := lines.ReadSlice('\n')
		rest, isBoundary := bytes.CutPrefix(bytes.TrimSpace(line), boundary)
		if isBoundary && (len(rest) == 0 || string(rest) == "--") {
			if start >= 0 {
				parts = append(parts, io.NewSectionReader(file, start, at-start))
			}
			if start = at + int64(len(line)); len(rest) > 0 {
				return parts, nil
			}
		}
		if at += int64(len(line)); err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return nil, errCutOff()
		}
	}
	return nil, errTooLarge()
}

func readArchivePart(section *io.SectionReader) (archivePart, error) {
	const headerMax = 4096
	head := make([]byte, headerMax)
	n, _ := section.ReadAt(head, 0) // a part that cannot be read has no header
	end := blankLine.FindIndex(head[:n])
	if end == nil {
		return archivePart{}, errBadArchive()
	}
	header := map[string]string{}
	for _, m := range archiveHeader.FindAllStringSubmatch(string(head[:end[0]]), -1) {
		header[strings.ToLower(m[1])] = strings.ToLower(strings.TrimSpace(m[2]))
	}
	p := archivePart{name: pageName(cmp.Or(header["location"], header["id"])), kind: header["type"]}
	if m := archiveCharset.FindSubmatch(head[:end[0]]); m != nil {
		p.charset = string(m[1])
	}
	stored := openSection(io.NewSectionReader(section, int64(end[1]), section.Size()-int64(end[1])))
	p.open = func() io.Reader {
		switch header["transfer-encoding"] {
		case "base64":
			return archiveReader{base64.NewDecoder(base64.StdEncoding, stored())}
		case "quoted-printable":
			return archiveReader{quotedprintable.NewReader(bufio.NewReaderSize(stored(), int(min(section.Size(), lineMax))))}
		}
		return stored()
	}
	return p, nil
}

// archiveReader explains the errors of a part's encoding.
type archiveReader struct{ io.Reader }

func (r archiveReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = errBadArchive()
	}
	return n, err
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
	work   int // bytes of styles that were parsed for all pages
}

type archivePage struct {
	sheet  *storedSheet
	hidden bool
}

func readWebArchive(file *io.SectionReader, head string) (book, error) {
	sections, err := splitArchive(file, head)
	if err = cmp.Or(err, checkRowTags(file, "<tr", "<TR")); err != nil {
		return nil, err
	}
	a := &archive{book: newStoredBook("MHTML"), pages: map[string]archivePage{}}
	var pages []archivePart
	for _, section := range sections {
		part, failed := readArchivePart(section)
		switch {
		case failed != nil:
			return nil, failed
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
