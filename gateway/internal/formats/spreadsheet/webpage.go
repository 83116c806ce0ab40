package spreadsheet

// This file reads the elements of a web page. As in a spreadsheet program, the page becomes one sheet: its tables are
// below each other, and each paragraph outside them is a row. It is streamed, because a tree would need gigabytes.

import (
	"bytes"
	"cmp"
	"regexp"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// look is what an element passes on to its content.
type look struct {
	hidden, struck, red bool

	role   textRole
	format string
}

// textRole says what the text in an element is.
type textRole uint8

const (
	asValue    textRole = iota
	asClipped           // the end of a text that does not fit its column, which Excel hides when it saves a page
	asDoubtful          // a footnote mark or a list of choices, which would run together with the value
	asComment
	asSettings // Excel's XML about the sheet
	asStyle
	asTitle
	asNone
)

// element is an open element.
type element struct {
	selector
	look
}

type page struct {
	tokens *tokens
	sheet  *storedSheet
	styles *styleSheet
	inline map[string]declarations // parsed style attributes
	open   []element               // the first one is the page itself
	tables []*webTable             // the open ones; the first one holds the text outside all tables
	rows   int
	work   int // steps beyond the allowance of the tokens so far
	err    error

	anchors    map[string]int // the rows of Excel's comments, which are at the end of the page
	commentRow int            // of the comment that is being read there
	settings   []byte

	byExcel, hasTable, hasFrames bool
	needsEnd, ended              bool // the page has a body; its end tag follows the last cell
	lateRules                    bool // a style element came after an element that it may apply to
}

func readWebBook(open opener) (book, error) {
	b := newStoredBook("HTML")
	p, err := readPage(open, b, newStyleSheet())
	switch {
	case err != nil:
		return nil, err
	case !p.hasTable && (p.hasFrames || bytes.Contains(p.settings, []byte("WorksheetSource"))):
		return nil, errSideFolder()
	case !p.hasTable:
		return nil, errNoTable()
	}
	name := "Sheet1"
	if listed := p.listedSheets(); len(listed) == 1 {
		name = cmp.Or(listed[0].name, name)
	}
	return b, b.addSheet(p.sheet, name, false)
}

func errSideFolder() error {
	return fileError("it is a web page whose sheets are in a separate folder: open it beside that folder in a "+
		"spreadsheet, and save it as .xlsx", "这是网页框架，工作表保存在另外的文件夹中：请连同该文件夹用表格软件打开，并另存为.xlsx")
}

func errNoTable() error {
	return fileError("it is a web page without a table, perhaps a login or error page: export the list again",
		"这是不含表格的网页，可能是登录页或错误页：请重新导出名单")
}

// readPage reads a page. If styles follow the content, it reads the page again with all of them.
func readPage(open opener, b *storedBook, styles *styleSheet) (*page, error) {
	for size := b.size; ; b.size = size {
		p := &page{
			tokens: newTokens(open()), sheet: &storedSheet{book: b}, styles: styles, inline: map[string]declarations{},
			open: make([]element, 1), tables: []*webTable{{isList: true, inCell: true}}, anchors: map[string]int{},
		}
		for p.err == nil && p.readToken() {
			if p.work -= addedPerRow; p.work > 4*addedMax {
				p.fail(errTooComplex())
			}
		}
		if p.err != nil || !p.lateRules {
			p.finish()
			return p, p.err
		}
	}
}

func (p *page) fail(err error) { p.err = cmp.Or(p.err, err) }

func (p *page) readToken() bool {
	kind := p.tokens.Next()
	if p.top().role == asSettings {
		p.addSettings(p.tokens.Raw())
	}
	switch kind {
	case html.ErrorToken:
		p.fail(p.tokens.endError())
		return false
	case html.StartTagToken, html.SelfClosingTagToken:
		tag := atom.String(p.tokens.readTag())
		if p.start(tag); kind == html.SelfClosingTagToken && !isTablePart(tag) && tag != "body" && tag != "html" {
			p.tokens.NextIsNotRawText()
			p.end(tag)
		}
	case html.EndTagToken:
		name, _ := p.tokens.TagName()
		p.end(atom.String(name))
	case html.TextToken:
		p.readText(p.tokens.Text())
	case html.CommentToken:
		if raw := p.tokens.Raw(); bytes.HasPrefix(raw, []byte("<!--[if")) {
			p.addSettings(raw)
		}
	case html.DoctypeToken:
	}
	return true
}

func (p *page) top() *element { return &p.open[len(p.open)-1] }

func (p *page) addSettings(text []byte) {
	if p.settings = append(p.settings, text...); len(p.settings) > elementMax {
		p.fail(errTooLarge())
	}
}

var (
	listedSheet = regexp.MustCompile(`(?is)<x:ExcelWorksheet>\s*<x:Name>([^<]*)</x:Name>` +
		`(?:\s*<x:WorksheetSource\s+HRef=["']?([^"'>]*))?`)
	hiddenSheet = regexp.MustCompile(`(?i)<x:Visible>\s*Sheet(Very)?Hidden`)
	strikeRule  = regexp.MustCompile(`(?i)<x:Format\s[^>]*line-through\s*(:\s*(single|double)|[;'"])`)
	shapeText   = regexp.MustCompile(`(?is)<v:textbox\b[^>]*>(.*?)(</v:textbox>|$)`)
	anyTag      = regexp.MustCompile(`<[^>]*>?`)
)

type listedPage struct{ name, source string }

// listedSheets returns the sheets that Excel's settings name.
func (p *page) listedSheets() []listedPage {
	var list []listedPage
	for _, m := range listedSheet.FindAllSubmatch(p.settings, partsMax+1) {
		list = append(list, listedPage{html.UnescapeString(string(m[1])), strings.TrimSpace(string(m[2]))})
	}
	return list
}

func (p *page) finish() {
	if !p.ended && (len(p.tables) > 1 || p.needsEnd) {
		p.fail(errCutOff())
	}
	p.closeFrom(1)
	p.endParagraph()
	p.sheet.mayStrike = p.styles.mayStrike || strikeRule.Match(p.settings)
	for _, text := range p.styles.pageTexts {
		p.fail(p.sheet.addNote(text))
	}
	for _, m := range shapeText.FindAllSubmatch(p.settings, notesMax+1) {
		p.fail(p.sheet.addNote(html.UnescapeString(string(anyTag.ReplaceAll(m[1], nil)))))
	}
}

func isTablePart(tag string) bool {
	switch tag {
	case "table", "caption", "thead", "tbody", "tfoot", "tr", "td", "th":
		return true
	}
	return false
}

func breaksLine(tag string) bool {
	switch tag {
	case "br", "hr", "p", "div", "li", "dt", "dd", "center", "pre", "h1", "h2", "h3", "h4", "h5", "h6", "option":
		return true
	}
	return false
}

func (p *page) start(tag string) {
	t := p.tokens
	if breaksLine(tag) {
		p.breakLine()
	}
	switch tag {
	case "body":
		p.needsEnd = true
	case "frameset", "frame":
		p.hasFrames = true
		return
	case "meta":
		p.byExcel = p.byExcel || bytes.HasPrefix(t.value("content"), []byte("Microsoft Excel"))
		return
	case "br", "hr", "img", "link", "base", "wbr", "area", "param", "embed", "source":
		return
	case "col", "input":
		p.readEmptyElement(tag)
		return
	case "p", "li", "option":
		if p.top().tag == tag {
			p.end(tag)
		}
	}
	if isTablePart(tag) {
		p.startTablePart(tag)
	} else {
		p.push(tag)
	}
}

func (p *page) readEmptyElement(tag string) {
	depth := len(p.open)
	d := p.push(tag)
	switch kind := strings.ToLower(string(p.tokens.value("type"))); {
	case tag == "col":
		p.addColumns(p.top().hidden || d.narrow == on || d.narrow == unset && p.tokens.count("width", 1) == 0)
	case kind == "" || kind == "text" || kind == "number":
		p.readText(p.tokens.value("value"))
	}
	p.open = p.open[:depth]
}

// push opens an element, and returns its own style.
func (p *page) push(tag string) declarations {
	const classesMax = 32
	t, parent := p.tokens, p.top().look
	e := element{selector{tag: tag}, parent}
	if p.styles.rules > 0 {
		e.id, e.classes = strings.ToLower(string(t.value("id"))), strings.Fields(strings.ToLower(string(t.value("class"))))
	}
	if p.open = append(p.open, e); len(e.classes) > classesMax {
		p.fail(errTooComplex())
		return declarations{}
	}
	d, work := p.styles.match(p.open)
	d, p.work = p.inlineStyle().over(d), p.work+work
	l := &p.top().look
	l.struck = l.struck || d.struck == on || tag == "s" || tag == "strike" || tag == "del"
	l.red = d.red == on || d.red == unset && (l.red || tag == "font" && isRed(string(t.value("color"))))
	l.format, l.role = cmp.Or(d.format, l.format), max(l.role, p.roleOf(tag))
	if d.undisplayed == on || d.invisible == on || t.has("hidden") {
		if p.byExcel && tag == "span" {
			l.role = max(l.role, asClipped)
		} else {
			l.hidden = true
		}
	}
	if len(p.open) > depthMax {
		if *l != parent || isTablePart(tag) {
			p.fail(errTooComplex())
		} else { // Some pages never close their font tags.
			p.open = p.open[:depthMax]
		}
	}
	return d
}

func (p *page) inlineStyle() declarations {
	const cacheMax, lengthMax = 1 << 12, 1 << 10
	text := p.tokens.value("style")
	if len(text) == 0 {
		return declarations{}
	}
	d, ok := p.inline[string(text)]
	if !ok {
		if d = parseDeclarations(string(text)); len(p.inline) < cacheMax && len(text) < lengthMax {
			p.inline[string(text)] = d
		}
	}
	return d
}

func (p *page) roleOf(tag string) textRole {
	switch tag {
	case "sup", "sub", "select":
		return asDoubtful
	case "comment":
		return asComment
	case "xml":
		return asSettings
	case "style":
		return asStyle
	case "title":
		return asTitle
	case "script", "noscript", "noframes", "noembed", "iframe", "template", "rt", "rp", "button":
		return asNone
	case "a":
		return p.readAnchor()
	}
	return asValue
}

// readAnchor connects a comment's mark in a cell with its text at the end of the page.
func (p *page) readAnchor() textRole {
	if target, ok := bytes.CutPrefix(p.tokens.value("href"), []byte("#_msocom_")); ok {
		p.anchors[string(target)] = p.rows + 1
		if len(p.anchors) > mergesMax {
			p.fail(errTooLarge())
		}
		return asNone
	}
	if name, ok := bytes.CutPrefix(p.tokens.value("name"), []byte("_msocom_")); ok {
		p.endParagraph()
		p.commentRow = p.anchors[string(name)]
	}
	if bytes.HasPrefix(p.tokens.value("href"), []byte("#_msoanchor_")) {
		return asNone
	}
	return asValue
}

func (p *page) end(tag string) {
	if breaksLine(tag) {
		p.breakLine()
	}
	if tag == "body" || tag == "html" {
		p.ended = true
		return
	}
	for i := len(p.open) - 1; i > 0; i-- {
		switch open := p.open[i].tag; {
		case open == tag, tag == "td" && open == "th", tag == "th" && open == "td":
			p.closeFrom(i)
			return
		case open == "table", isTablePart(open) && !isTablePart(tag):
			return
		}
	}
}

// closeFrom closes an open element and those inside it.
func (p *page) closeFrom(depth int) {
	for i := len(p.open) - 1; i >= depth; i-- {
		p.endTablePart(p.open[i].tag)
		p.open = p.open[:i]
	}
}

func (p *page) readText(text []byte) {
	switch l := p.top().look; l.role {
	case asValue, asClipped, asDoubtful:
		if p.table().content.add(text, l); len(p.table().content.text) > lineMax {
			p.fail(errLongText())
		}
	case asComment:
		p.fail(p.sheet.addComment(p.rows+1, string(text)))
	case asStyle:
		before := p.styles.rules
		p.fail(p.styles.add(string(text)))
		p.lateRules = p.lateRules || p.styles.rules > before && (p.hasTable || p.needsEnd)
	case asTitle:
		p.fail(p.sheet.addNote(string(text)))
	case asSettings, asNone:
	}
}
