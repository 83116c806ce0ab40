package console

// This file converts a Markdown file to a tree of elements.

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/renderer/html"
)

// chineseBreak is a line break inside Chinese text, which a browser would show as a space. goldmark's CJK extension
// also removes the break before a link in English text.
var chineseBreak = regexp.MustCompile(`([、。，：；）])\n|(\p{Han})\n(\p{Han})`)

// element is an HTML element. A link has at most one of Page, URL and Source.
type element struct {
	Tag      string `json:"tag"`
	Children []any  `json:"children,omitempty"` // strings and *element
	Page     string `json:"page,omitempty"`     // a file of the manual, by its English name
	Anchor   string `json:"anchor,omitempty"`   // a heading of Page
	URL      string `json:"url,omitempty"`      // a website
	Source   string `json:"source,omitempty"`   // a file of the repository that is not in the manual
	Start    string `json:"start,omitempty"`    // the first number of a list
}

// renderPage renders a file. A file that is not Markdown becomes one code block.
func renderPage(files fs.FS, name string) (manualPage, error) {
	page := manualPage{Page: englishName(name), Language: "en", Headings: []heading{}}
	source, err := fs.ReadFile(files, name)
	if err != nil {
		return page, err
	}
	if path.Ext(name) != ".md" {
		source = []byte("# " + name + "\n\n~~~~\n" + string(source) + "\n~~~~\n")
	}
	var markup bytes.Buffer
	converter := goldmark.New(goldmark.WithExtensions(extension.Table),
		goldmark.WithRendererOptions(html.WithXHTML())) // It omits raw HTML and dangerous links.
	if err = converter.Convert(source, &markup); err != nil {
		return page, err
	}
	var root element
	if err = root.readChildren(xml.NewDecoder(&markup), files, name); !errors.Is(err, io.EOF) {
		return page, err
	}
	seen := map[string]int{}
	for _, child := range root.Children {
		if block, ok := child.(*element); ok {
			page.addBlock(block, seen)
		}
	}
	return page, nil
}

// addBlock adds an element of the top level. seen counts the headings by their anchors.
func (p *manualPage) addBlock(block *element, seen map[string]int) {
	text := strings.TrimSpace(block.text())
	switch {
	case block.Tag == "p" && (text == "English" || text == "中文"):
		return // The console has its own language switch.
	case block.Tag == "p" && p.Summary == "":
		p.Summary = text
	case slices.Contains([]string{"h1", "h2", "h3", "h4", "h5", "h6"}, block.Tag):
		anchor := makeAnchor(text)
		if seen[anchor]++; seen[anchor] > 1 {
			anchor += "-" + strconv.Itoa(seen[anchor]-1)
		}
		p.Headings = append(p.Headings, heading{Text: text, Anchors: []string{anchor}})
	}
	p.Body = append(p.Body, block)
}

// makeAnchor returns the anchor that GitHub gives a heading.
func makeAnchor(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_':
			return unicode.ToLower(r)
		}
		return -1
	}, text)
}

// readChildren reads up to the element's end tag. At the end of the document it returns io.EOF.
func (e *element) readChildren(d *xml.Decoder, files fs.FS, name string) error {
	for {
		token, err := d.Token()
		if err != nil {
			return err
		}
		switch token := token.(type) {
		case xml.EndElement:
			return nil
		case xml.CharData:
			if e.Tag != "code" {
				token = chineseBreak.ReplaceAll(token, []byte("$1$2$3"))
			}
			e.Children = append(e.Children, string(token))
		case xml.StartElement:
			child := newElement(token, files, name)
			if err = child.readChildren(d, files, name); err != nil {
				return err
			}
			e.Children = append(e.Children, child)
		}
	}
}

func newElement(start xml.StartElement, files fs.FS, name string) *element {
	e := &element{Tag: start.Name.Local}
	for _, a := range start.Attr {
		switch a.Name.Local {
		case "href", "src":
			e.setTarget(a.Value, files, name)
		case "alt":
			e.Children = []any{a.Value}
		case "start":
			e.Start = a.Value
		}
	}
	return e
}

// setTarget resolves a link of the file with the given name.
func (e *element) setTarget(link string, files fs.FS, name string) {
	target, err := url.Parse(link)
	switch {
	case err != nil || link == "":
	case target.Scheme == "http" || target.Scheme == "https":
		e.URL = link
	case target.Scheme != "" || target.Host != "":
	case target.Path == "":
		e.Page, e.Anchor = englishName(name), target.Fragment
	case hasFile(files, path.Join(path.Dir(name), target.Path)):
		e.Page, e.Anchor = englishName(path.Join(path.Dir(name), target.Path)), target.Fragment
	default:
		e.Source = path.Join("docs", path.Dir(name), target.Path)
	}
}

func (e *element) text() string {
	var b strings.Builder
	for _, child := range e.Children {
		switch child := child.(type) {
		case string:
			b.WriteString(child)
		case *element:
			b.WriteString(child.text())
		}
	}
	return b.String()
}
