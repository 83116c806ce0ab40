package spreadsheet

// This file reads the styles of a web page, as far as they hide, strike through, color or format a cell.

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// setting is a property that a style turns on, turns off or leaves alone.
type setting uint8

const (
	unset setting = iota
	on
	off
)

func settingOf(isOn bool) setting {
	if isOn {
		return on
	}
	return off
}

// declarations are the properties of a style that matter here.
type declarations struct {
	undisplayed, invisible, flat, narrow, struck, red setting

	overflows setting // the cell spans columns only because its text is too long for its own

	format   string
	pageText string // the header and footer of a printed page
}

// over returns the properties of d, and those of weaker that d does not set.
func (d declarations) over(weaker declarations) declarations {
	return declarations{
		undisplayed: cmp.Or(d.undisplayed, weaker.undisplayed), invisible: cmp.Or(d.invisible, weaker.invisible),
		flat: cmp.Or(d.flat, weaker.flat), narrow: cmp.Or(d.narrow, weaker.narrow),
		struck: cmp.Or(d.struck, weaker.struck), red: cmp.Or(d.red, weaker.red), format: cmp.Or(d.format, weaker.format),
		overflows: cmp.Or(d.overflows, weaker.overflows),
	}
}

// cutUnquoted cuts a text at the first of some characters that is neither quoted nor escaped.
func cutUnquoted(text, characters string) (string, byte, string) {
	quote := byte(0)
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case quote != 0:
			if c == quote || c == '\n' {
				quote = 0
			}
		case c == '"', c == '\'':
			quote = c
		case strings.IndexByte(characters, c) >= 0:
			return text[:i], c, text[i+1:]
		}
	}
	return text, 0, ""
}

func parseDeclarations(text string) declarations {
	var d declarations
	for text != "" {
		var one string
		one, _, text = cutUnquoted(text, ";")
		name, value, _ := strings.Cut(one, ":")
		value = strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(value), "!important"))
		switch lower := strings.ToLower(value); strings.ToLower(strings.TrimSpace(name)) {
		case "display":
			d.undisplayed = settingOf(lower == "none")
		case "visibility":
			d.invisible = settingOf(lower == "hidden" || lower == "collapse")
		case "height":
			d.flat = settingOf(isZeroLength(lower))
		case "width":
			d.narrow = settingOf(isZeroLength(lower))
		case "text-decoration", "text-decoration-line":
			d.struck = settingOf(strings.Contains(lower, "line-through"))
		case "text-line-through":
			d.struck = settingOf(lower != "none")
		case "color":
			d.red = settingOf(isRed(lower))
		case "mso-ignore":
			d.overflows = settingOf(lower == "colspan")
		case "mso-number-format":
			d.format = unescapeCSS(value)
		case "vnd.ms-excel.numberformat":
			d.format = value
		case "mso-header-data", "mso-footer-data":
			d.pageText += unescapeCSS(value) + ";"
		}
	}
	return d
}

func isZeroLength(value string) bool {
	number := strings.TrimRight(value, "ptxemcin%")
	return number != "" && strings.Trim(number, "0.") == ""
}

func isRed(color string) bool {
	color = strings.ToLower(strings.ReplaceAll(color, " ", ""))
	return color == "red" || color == "#ff0000" || color == "#f00" || color == "rgb(255,0,0)"
}

// cssEscape is an escaped character. Excel writes a code with four digits, and no space after it.
var cssEscape = regexp.MustCompile(`(?s)\\([0-9A-Fa-f]{4}|.)`)

func unescapeCSS(value string) string {
	if last := len(value) - 1; last > 0 && value[0] == value[last] && (value[0] == '"' || value[0] == '\'') {
		value = value[1:last]
	}
	return cssEscape.ReplaceAllStringFunc(value, func(s string) string {
		if code, err := strconv.ParseUint(s[1:], 16, 16); err == nil && len(s) == len(`\0022`) {
			return string(rune(code))
		}
		return s[1:]
	})
}

// selector is a tag, an ID and classes, as a rule requires them or as an element has them. Each may be empty.
type selector struct {
	tag, id string
	classes []string
}

func (s *selector) matches(element *selector) bool {
	return (s.tag == "" || s.tag == element.tag) && (s.id == "" || s.id == element.id) &&
		!slices.ContainsFunc(s.classes, func(c string) bool { return !slices.Contains(element.classes, c) })
}

type styleRule struct {
	declarations

	path []selector // ancestors, and then the element itself
	rank int        // of two rules, the higher one wins
}

// styleSheet has the rules of a page.
type styleSheet struct {
	byTag, byClass, byID map[string][]*styleRule

	read      map[string]bool // the texts that were added
	size      int             // of these texts
	rules     int
	pageTexts []string
	mayStrike bool // a rule strikes through elements that it selects in a way that is not supported
}

func newStyleSheet() *styleSheet {
	return &styleSheet{
		byTag: map[string][]*styleRule{}, byClass: map[string][]*styleRule{}, byID: map[string][]*styleRule{},
		read: map[string]bool{},
	}
}

var (
	cssComment   = regexp.MustCompile(`(?s)/\*.*?(\*/|$)|<!--|-->`)
	cssSelector  = regexp.MustCompile(`^(\*|[\w-]*)((?:[.#][\pL\pN_-]+){0,8})$`)
	cssQualifier = regexp.MustCompile(`[.#][^.#]+`)
)

// add adds the rules of a style element or a file.
func (s *styleSheet) add(text string) error {
	if s.read[text] {
		return nil
	}
	if s.read[text], s.size = true, s.size+len(text); s.size > elementMax {
		return errTooComplex()
	}
	inPrint := false
	for text = cssComment.ReplaceAllString(text, " "); text != ""; {
		head, mark, rest := cutUnquoted(text, "{};")
		switch head, text = strings.ToLower(strings.TrimSpace(head)), rest; {
		case mark != '{':
			inPrint = inPrint && mark != '}'
		case strings.HasPrefix(head, "@media"):
			inPrint = strings.Contains(head, "print") && !strings.Contains(head, "screen")
		default:
			var body string
			if body, _, text = cutUnquoted(rest, "}"); !inPrint {
				s.addRules(head, parseDeclarations(body))
			}
		}
	}
	if s.rules > notesMax {
		return errTooComplex()
	}
	return nil
}

func (s *styleSheet) addRules(selectors string, d declarations) {
	if d.pageText != "" {
		s.pageTexts = append(s.pageTexts, d.pageText)
	}
	if d == (declarations{}) || strings.HasPrefix(selectors, "@") {
		return
	}
	for text := range strings.SplitSeq(selectors, ",") {
		if s.rules++; s.rules > notesMax {
			return
		}
		path, weight := parseSelector(text)
		if path == nil {
			s.mayStrike = s.mayStrike || d.struck == on && !strings.Contains(text, ":hover")
			continue
		}
		index, last := s.byTag, path[len(path)-1]
		key := last.tag
		if last.id != "" {
			index, key = s.byID, last.id
		} else if len(last.classes) > 0 {
			index, key = s.byClass, last.classes[0]
		}
		index[key] = append(index[key], &styleRule{d, path, weight*(notesMax+1) + s.rules})
	}
}

// parseSelector returns a path and its specificity, or nil if it is not supported. A child counts as any descendant.
func parseSelector(text string) ([]selector, int) {
	const classWeight, idWeight = 1 << 4, 1 << 10
	var path []selector
	weight := 0
	for part := range strings.FieldsSeq(strings.ReplaceAll(text, ">", " ")) {
		m := cssSelector.FindStringSubmatch(part)
		if m == nil || len(path) == depthMax {
			return nil, 0
		}
		s := selector{tag: strings.TrimPrefix(m[1], "*")}
		weight += min(len(s.tag), 1)
		for _, q := range cssQualifier.FindAllString(m[2], -1) {
			if q[0] == '#' {
				s.id, weight = q[1:], weight+idWeight
			} else {
				s.classes, weight = append(s.classes, q[1:]), weight+classWeight
			}
		}
		path = append(path, s)
	}
	return path, weight
}

// match returns the properties that the rules give the last of the open elements, and a measure of the work.
func (s *styleSheet) match(open []element) (declarations, int) {
	var d declarations
	if s.rules == 0 {
		return d, 0
	}
	e, work := &open[len(open)-1].selector, 0
	found := make([]*styleRule, 0, 8)
	try := func(rules []*styleRule) {
		for _, r := range rules {
			if work += len(open); r.matches(open) {
				found = append(found, r)
			}
		}
	}
	try(s.byTag[""])
	try(s.byTag[e.tag])
	try(s.byID[e.id])
	for _, class := range e.classes {
		try(s.byClass[class])
	}
	slices.SortFunc(found, func(a, b *styleRule) int { return cmp.Compare(a.rank, b.rank) })
	for _, r := range found {
		d = r.over(d)
	}
	return d, work
}

func (r *styleRule) matches(open []element) bool {
	want := len(r.path) - 1
	if !r.path[want].matches(&open[len(open)-1].selector) {
		return false
	}
	for i := len(open) - 2; i >= 0 && want > 0; i-- {
		// A browser adds the tbody that a page leaves out.
		if r.path[want-1].tag == "tbody" && open[i].tag == "table" && open[i+1].tag == "tr" {
			want--
		}
		if want > 0 && r.path[want-1].matches(&open[i].selector) {
			want--
		}
	}
	return want == 0
}
