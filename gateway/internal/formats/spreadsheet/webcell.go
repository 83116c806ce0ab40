package spreadsheet

// This file collects the text of a cell in a web page, and compares it with the value that the page stores for it.

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/shopspring/decimal"

	"gongji/gateway/internal/formats/spreadsheet/tags"
)

// formatDiffers marks a cell that has one value in a browser and another in a spreadsheet. It is an error to use it.
var formatDiffers = &numberFormat{sections: []formatSection{{complex: true, isText: true}}} //nolint:gochecknoglobals // it is a constant

// webContent is the content of a cell or a paragraph.
type webContent struct {
	text   []byte
	unseen []byte // text that the page hides inside the cell
	gap    byte   // the white space that precedes the next character
	flags  cellFlags
	format string

	number, literal string // the values that the cell's attributes store
	formula         bool
	hiddenAtStart   bool // the cell or its row is hidden
	hiddenCell      bool // the cell's own style hides it
	doubtful        bool
	inner           rawCell // the last value of a table in the cell
}

// begin reads the attributes of a cell. Excel writes x:num, x:str and x:fmla, and LibreOffice writes sdval and sdnum.
func (c *webContent) begin(t *tags.Scanner, l look) {
	*c = webContent{text: c.text[:0], format: l.format, hiddenAtStart: l.hidden}
	c.number = cmp.Or(string(bytes.TrimSpace(t.Value("num"))), string(t.Value("sdval")))
	c.literal, c.formula = string(t.Value("str")), t.Has("fmla")
	c.flags.set(flagText, t.Has("str"))
	if t.Has("sdnum") {
		if parts := strings.SplitN(string(t.Value("sdnum")), ";", 3); len(parts) == 3 {
			c.format = parts[2]
		}
	}
}

// add adds text, in which white space counts as one space.
func (c *webContent) add(text []byte, l look) {
	if l.hidden && !c.hiddenAtStart {
		c.unseen = append(c.unseen, text[:min(len(text), lineMax-len(c.unseen))]...)
		return
	}
	before := len(c.text)
	for _, b := range text {
		switch {
		case b > ' ' || !strings.ContainsRune(" \t\r\n\f\x00\x1a", rune(b)):
			if c.gap != 0 && len(c.text) > 0 {
				c.text = append(c.text, c.gap)
			}
			c.text, c.gap = append(c.text, b), 0
		case c.gap == 0:
			c.gap = ' '
		}
	}
	if (l.struck || l.red || l.role == asDoubtful) && len(bytes.TrimFunc(c.text[before:], isBlank)) > 0 {
		c.flags.set(flagStruck, l.struck)
		c.flags.set(flagRed, l.red)
		c.doubtful = c.doubtful || l.role == asDoubtful
	}
}

// addCell adds a value of a table in the cell.
func (c *webContent) addCell(inner rawCell, hidden bool) {
	c.doubtful = c.doubtful || len(c.text) > 0 || hidden && !c.hiddenAtStart
	c.gap, c.inner = '\n', inner
	c.add([]byte(inner.text), look{struck: inner.is(flagStruck), red: inner.is(flagRed)})
	c.gap = '\n'
}

// finish returns the cell, and empties the content.
func (c *webContent) finish(b *storedBook) rawCell {
	cell := rawCell{text: strings.ReplaceAll(string(c.text), "\u00a0", " "), flags: c.flags}
	var format *numberFormat
	if c.format != "" {
		format = b.parseFormat(c.format)
	}
	switch {
	case !c.inner.isEmpty() && cell.text == c.inner.text && c.number == "":
		cell.format, cell.flags = c.inner.format, cell.flags|c.inner.flags
	case c.number != "" && c.number != cell.text:
		useStoredNumber(&cell, c.number, format)
	case format != nil && !cell.is(flagText):
		applyFormat(&cell, format)
	}
	// A page may hide an apostrophe or a space, which only keeps a number from being converted.
	if unseen := bare(string(c.unseen)); unseen != "" || c.literal != "" && bare(c.literal) != bare(cell.text) {
		if c.doubtful = true; cell.isEmpty() {
			cell.text = unseen + c.literal
		}
	}
	if c.doubtful {
		cell.format = formatDiffers
	}
	cell.flags.set(flagNoResult, c.formula && cell.text == "" && !cell.is(flagText))
	*c = webContent{text: c.text[:0]}
	return cell
}

// bare removes all white space, and apostrophes at the beginning.
func bare(text string) string {
	if text == "" {
		return ""
	}
	return strings.TrimLeft(strings.Join(strings.FieldsFunc(text, isBlank), ""), "'`")
}

func parseStored(text string) (decimal.Decimal, bool) {
	if !storedForm.MatchString(text) {
		return decimal.Zero, false
	}
	d, err := decimal.NewFromString(text)
	return d, err == nil
}

// useStoredNumber replaces the text of a cell with the number that the page stores for it.
func useStoredNumber(cell *rawCell, number string, format *numberFormat) {
	stored, ok := parseStored(number)
	if !ok {
		cell.format = formatDiffers
		return
	}
	halfFen := decimal.New(5, -3)
	plain := strings.ReplaceAll(strings.Trim(cell.text, " ¥￥元"), ",", "")
	shown, isNumber := parseStored(plain)
	switch isGeneral := format == nil || format.sections[0].general; {
	case !isGeneral && format.sections[0].date:
	case isNumber && shown.Sub(stored).Abs().GreaterThan(halfFen) && !strings.ContainsAny(plain, "eE"):
		format = formatDiffers
	case isGeneral && isNumber && strings.HasPrefix(plain, "0") && isDigits(plain):
		return // The page shows leading zeros, and does not say by which format.
	case isGeneral && !isNumber && strings.Trim(plain, "#") != "":
		return // It shows a date or a unit in the same way.
	}
	cell.text, cell.format, cell.flags = number, format, cell.flags&^flagText|flagNumber
}

// applyFormat treats a text as a number with a format if a spreadsheet would. A number that it would shorten stays a
// text, because the page has all its digits.
func applyFormat(cell *rawCell, format *numberFormat) {
	const serialDigits = 5
	s := &format.sections[0]
	whole, fraction, hasPoint := strings.Cut(strings.TrimPrefix(cell.text, "-"), ".")
	switch {
	case s.isText:
		cell.flags |= flagText
	case s.general && s.before+s.after == "", !isDigits(whole), hasPoint && !isDigits(fraction):
	case len(whole)+len(fraction) > exactDigits, len(whole) > 1 && whole[0] == '0', s.date && len(whole) != serialDigits:
	default:
		cell.format, cell.flags = format, cell.flags|flagNumber
	}
}
