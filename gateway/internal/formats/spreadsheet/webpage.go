package spreadsheet

// This file reads the elements of a web page. As in a spreadsheet program, the page becomes one sheet: its tables are
// below each other, and each paragraph outside them is a row. It is streamed, because a tree would need gigabytes.

import (
	"bytes"
	"cmp"
	"html"
	"regexp"
	"strings"

	"gongji/gateway/internal/formats/spreadsheet/tags"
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
	tokens  *tags.Scanner
	sheet   *storedSheet
	styles  *styleSheet
	inline  map[string]declarations // parsed style attributes
	classes map[string][]string     // parsed class attributes
	names   nameTable
	open    []element   // the first one is the page itself
	tables  []*webTable // the open ones; the first one holds the text outside all tables
	rows    int
	work    int // steps beyond the allowance of the tokens so far
	err     error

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
	case !p.hasTable && (p.hasFrames || len(p.listedSheets()) > 0):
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
			tokens: tags.NewScanner(open(), false), sheet: &storedSheet{book: b}, styles: styles,
			inline: map[string]declarations{}, classes: map[string][]string{}, names: nameTable{},
			open: make([]element, 1), tables: []*webTable{{isList: true, inCell: true}}, anchors: map[string]int{},
		}
		for p.err == nil && p.tokens.Scan() {
			p.readToken()
			if p.work -= addedPerRow; p.work > 4*addedMax {
				p.fail(errTooComplex())
			}
		}
		if p.fail(scanError(p.tokens)); p.err != nil || !p.lateRules {
			p.finish()
			return p, p.err
		}
	}
}

func (p *page) fail(err error) { p.err = cmp.Or(p.err, err) }

func (p *page) readToken() {
	t := p.tokens
	if p.top().role == asSettings || t.Kind == tags.Comment && bytes.HasPrefix(t.Raw(), []byte("<!--[if")) {
		p.addSettings(t.Raw())
	}
	switch t.Kind {
	case tags.Start, tags.SelfClosing:
		tag := p.names.intern(t.Name)
		if p.start(tag); t.Kind == tags.SelfClosing && !isTablePart(tag) && tag != "body" && tag != "html" {
			p.end(tag)
		}
	case tags.End:
		p.end(p.names.intern(t.Name))
	case tags.Text:
		p.readText(t.Text())
	case tags.Comment, tags.Doctype:
	}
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
	case "html", "body": // A server that fails during an export appends its error page.
		p.needsEnd, p.table().interrupted = p.needsEnd || tag == "body", true
	case "frameset", "frame":
		p.hasFrames = true
		return
	case "meta":
		p.byExcel = p.byExcel || bytes.HasPrefix(t.Value("content"), []byte("Microsoft Excel"))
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
	switch kind := strings.ToLower(string(p.tokens.Value("type"))); {
	case tag == "col":
		p.addColumns(p.top().hidden || d.narrow == on || d.narrow == unset && p.tokens.Count("width", 1) == 0)
	case kind == "" || kind == "text" || kind == "number":
		p.readText(p.tokens.Value("value"))
	}
	p.open = p.open[:depth]
}

// push opens an element, and returns its own style.
func (p *page) push(tag string) declarations {
	const classesMax = 32
	t, parent := p.tokens, p.top().look
	e := element{selector{tag: tag}, parent}
	if p.styles.rules > 0 {
		e.id, e.classes = strings.ToLower(string(t.Value("id"))), parseOnce(p.classes, t.Value("class"), splitClasses)
	}
	if p.open = append(p.open, e); len(e.classes) > classesMax {
		p.fail(errTooComplex())
		return declarations{}
	}
	d, work := p.styles.match(p.open)
	d, p.work = parseOnce(p.inline, t.Value("style"), parseDeclarations).over(d), p.work+work
	l := &p.top().look
	l.struck = l.struck || d.struck == on || tag == "s" || tag == "strike" || tag == "del"
	l.red = d.red == on || d.red == unset && (l.red || tag == "font" && isRed(string(t.Value("color"))))
	l.format, l.role = cmp.Or(d.format, l.format), max(l.role, p.roleOf(tag))
	if d.undisplayed == on || d.invisible == on || t.Has("hidden") {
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

func splitClasses(text string) []string { return strings.Fields(strings.ToLower(text)) }

// parseOnce parses an attribute, and keeps the result because most cells repeat it.
func parseOnce[T any](cache map[string]T, text []byte, parse func(string) T) T {
	const cacheMax, lengthMax = 1 << 12, 1 << 10
	result, ok := cache[string(text)]
	if !ok {
		if result = parse(string(text)); len(cache) < cacheMax && len(text) < lengthMax {
			cache[string(text)] = result
		}
	}
	return result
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
	if target, ok := bytes.CutPrefix(p.tokens.Value("href"), []byte("#_msocom_")); ok {
		p.anchors[string(target)] = p.rows + 1
		if len(p.anchors) > mergesMax {
			p.fail(errTooLarge())
		}
		return asNone
	}
	if name, ok := bytes.CutPrefix(p.tokens.Value("name"), []byte("_msocom_")); ok {
		p.endParagraph()
		p.commentRow = p.anchors[string(name)]
	}
	if bytes.HasPrefix(p.tokens.Value("href"), []byte("#_msoanchor_")) {
		return asNone
	}
	return asValue
}

func (p *page) end(tag string) {
	const searchCost = 16
	if breaksLine(tag) {
		p.breakLine()
	}
	if tag == "body" || tag == "html" {
		p.ended = true
		return
	}
	if tag == "table" {
		p.table().interrupted = false
	}
	for i := len(p.open) - 1; i > 0; i-- {
		p.work += searchCost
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
