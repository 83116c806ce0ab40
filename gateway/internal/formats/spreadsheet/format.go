package spreadsheet

// This file interprets the number formats of a workbook, to find out whether a cell shows the value that it stores.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// numberFormat has the sections of a format: for positive numbers, negative numbers, zero, and text.
type numberFormat struct{ sections []formatSection }

type formatSection struct {
	before, after string // literal text around the value
	digits        string // the placeholders, as in #,##0.00
	general       bool   // General or @: the value as it is
	isText        bool   // @
	date          bool
	conditional   bool
	complex       bool // percent, exponent, fraction, or text between the digits
}

// builtInFormat returns a code that is equivalent to a format that a workbook names only by its number. The numbers 27
// to 36 and 50 to 58 are East Asian dates and times.
func builtInFormat(id int) string {
	switch {
	case id == 1, id == 3, id == 5, id == 6, id == 37, id == 38, id == 41, id == 42:
		return "0"
	case id == 2, id == 4, id == 7, id == 8, id == 39, id == 40, id == 43, id == 44:
		return "0.00"
	case id >= 9 && id <= 13, id == 48:
		return "0%"
	case id >= 14 && id <= 36, id >= 45 && id <= 47, id >= 50 && id <= 58:
		return "yyyy"
	}
	return "General"
}

// namedFormat returns a code that is equivalent to a format that a web page or XML gives by name, or else its argument.
func namedFormat(name string) string {
	switch strings.ToLower(name) {
	case "general number":
		return "General"
	case "fixed", "standard", "currency":
		return "0.00"
	case "euro currency":
		return "€0.00"
	case "percent", "scientific", "yes/no", "true/false", "on/off", "boolean":
		return "0%"
	case "general date", "long date", "medium date", "short date", "long time", "medium time", "short time":
		return "yyyy"
	}
	if strings.EqualFold(name, "text") || strings.Trim(name, `\"'`) == "@" { // Exports often escape it once too often.
		return "@"
	}
	return name
}

var formatToken = regexp.MustCompile(`(?is)"[^"]*"|[\\!_*].|\[[^\]]*\]|general|g/通用格式|e[+-]|.`)

func parseFormat(code string) *numberFormat {
	code = cmp.Or(code, "General")
	f := &numberFormat{sections: make([]formatSection, 1)}
	for _, token := range formatToken.FindAllString(code, CellMax) {
		if token == ";" {
			f.sections = append(f.sections, formatSection{})
		} else {
			f.sections[len(f.sections)-1].add(token)
		}
	}
	if slices.ContainsFunc(f.sections, func(s formatSection) bool { return s.conditional }) {
		f.sections = []formatSection{{complex: true}}
	}
	return f
}

func (s *formatSection) add(token string) {
	lower := strings.ToLower(token)
	switch {
	case lower == "general", lower == "g/通用格式", token == "@":
		s.general, s.isText = true, token == "@"
	case token[0] == '_', token[0] == '*': // padding
	case token[0] == '"':
		s.addLiteral(strings.Trim(token, `"`))
	case token[0] == '\\', token[0] == '!':
		s.addLiteral(token[1:])
	case strings.HasPrefix(token, "[$"):
		currency, _, _ := strings.Cut(strings.TrimSuffix(token[2:], "]"), "-")
		s.addLiteral(currency)
	case token[0] == '[':
		s.conditional = s.conditional || strings.ContainsAny(token, "<=>")
		s.date = s.date || strings.Trim(lower, "[hms]") == ""
	case strings.Contains("0#?.,", token):
		s.digits += token
		s.complex = s.complex || s.after != ""
	case token == "%", token == "/", lower == "e+", lower == "e-":
		s.complex = true
	case strings.Contains("ymdhs", lower):
		s.date = true
	default:
		s.addLiteral(token)
	}
}

func (s *formatSection) addLiteral(text string) {
	if s.digits == "" && !s.general {
		s.before += text
	} else {
		s.after += text
	}
}

// section returns the part of the format that applies to the cell. Zero and negative numbers get the part for positive
// numbers, because the other parts commonly have a dash, a minus sign or brackets that do not change the value.
func (c rawCell) section() formatSection {
	const textSection = 3
	switch {
	case c.format == nil:
	case c.is(flagNumber):
		return c.format.sections[0]
	case len(c.format.sections) > textSection:
		return c.format.sections[textSection]
	case len(c.format.sections) == 1 && c.format.sections[0].isText:
		return c.format.sections[0]
	}
	return formatSection{general: true}
}

// changesValue reports whether the format hides or scales the value, or shows it in another notation.
func (s *formatSection) changesValue() bool {
	return s.complex || s.digits == "" && !s.general || strings.HasSuffix(s.digits, ",") ||
		strings.Contains(s.digits, ",.")
}

// places returns the number of decimal places that are shown.
func (s *formatSection) places() int {
	_, fraction, _ := strings.Cut(s.digits, ".")
	return len(fraction)
}

// show returns a whole number or a text with the format's leading zeros and literal text.
func (s *formatSection) show(value string) string {
	whole, _, _ := strings.Cut(s.digits, ".")
	zeros := strings.Repeat("0", max(strings.Count(whole, "0")-len(value), 0))
	return strings.TrimFunc(s.before+zeros+value+s.after, isBlank)
}
