package spreadsheet

// This file finds out from a file's content which format it has. The name of the file does not count.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/transform"

	"gongji/gateway/internal/formats/spreadsheet/biff"
	"gongji/gateway/internal/formats/spreadsheet/tags"
	"gongji/gateway/internal/support/textfile"
)

var (
	markupStart = regexp.MustCompile(`^<[a-zA-Z!?]`)
	// titledTable is a web page that begins with a line of plain text.
	titledTable = regexp.MustCompile(`(?i)^[^<,\t\n"]*\s*(<[^>]*>[^<\t]*)*?<table\b[^>]*>\s*<`)
	webRowStart = regexp.MustCompile(`(?i)<tr\b[^>]*>\s*<t[dh]\b`)
	webTag      = regexp.MustCompile(`(?i)<(html|head|meta|body|style|script|frameset|div|p|br|h[1-6]|tr|td|th)\b`)
	jsonStart   = regexp.MustCompile(`^(\{\s*["}]|\[\s*[\[{"\]])`)
)

// readBook opens a file that has sheets. It returns false for plain text. wrongFile is Options.WrongFile.
func readBook(file *io.SectionReader, wrongFile error) (book, bool, error) {
	head := make([]byte, probeSize)
	n, err := file.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, false, fmt.Errorf("spreadsheet: %w", err)
	}
	var b book
	switch text := decodeHead(head[:n]); {
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		b, err = readZipBook(file)
	case biff.Detect(head[:n]):
		b, err = readBinaryBook(file)
	case text == "" && n < probeSize:
		err = cmp.Or(wrongFile, fileError("it is empty", "文件为空"))
	case slices.Contains([]string{"image/png", "image/jpeg"}, http.DetectContentType(head[:n])):
		err = cmp.Or(wrongFile, fileError("it is a picture: ask for the original spreadsheet", "这是图片：请索取原始表格"))
	case archiveStart.MatchString(text) && archiveType.MatchString(text):
		b, err = readWebArchive(file, text)
	case markupStart.MatchString(text), titledTable.MatchString(text):
		b, err = readMarkup(file, text)
	default:
		return nil, false, notATable(text, wrongFile)
	}
	return b, true, err
}

// decodeHead returns the beginning of a text without leading white space.
func decodeHead(head []byte) string {
	charset, _ := textfile.Detect(bytes.NewReader(head))   // reading from memory cannot fail
	text, _, _ := transform.Bytes(charset.Decoder(), head) // what cannot be decoded becomes U+FFFD
	return strings.TrimLeft(string(text), " \t\r\n\v\f\ufeff")
}

// readMarkup tells a web page from XML by its first element.
func readMarkup(file *io.SectionReader, head string) (book, error) {
	root := "html"
	for t := tags.NewScanner(strings.NewReader(head), false); t.Scan(); {
		if t.Kind == tags.Start || t.Kind == tags.SelfClosing {
			root = string(tags.WithoutPrefix(t.Name))
			break
		}
	}
	read, rowTags := readWebBook, []string{"<tr", "<TR"}
	switch {
	case root == "workbook":
		read, rowTags = readXMLBook, []string{"<Row", "<ss:Row"}
	case root == "html", webRowStart.MatchString(head):
	case strings.HasPrefix(head, "<?xml"), !webTag.MatchString(head):
		return nil, errOtherXML()
	}
	open, err := decodeMarkup(openSection(file), "")
	if err = cmp.Or(err, checkRowTags(file, rowTags...)); err != nil {
		return nil, err
	}
	return read(open)
}

// notATable rejects texts that have a spreadsheet's name or icon but another format, and names the format.
func notATable(head string, wrongFile error) error {
	switch {
	case strings.HasPrefix(head, "%PDF"), strings.HasPrefix(head, "%pdf"):
		return cmp.Or(wrongFile, fileError("it is a PDF: ask for the original spreadsheet", "这是PDF文件：请索取原始表格"))
	case jsonStart.MatchString(head):
		return cmp.Or(wrongFile, fileError("it is JSON, not a table", "这是JSON文件，不是表格"))
	}
	return nil
}
