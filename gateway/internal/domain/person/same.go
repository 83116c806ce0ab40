package person

// This file decides when two names or two documents are the same. The keys are used only to compare. A name or
// a number is always stored, shown and sent as it was written.

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Unicode has no compatibility mapping for these characters. The radicals appear in text that was copied from a PDF
// file, and word processors substitute the punctuation. Each means the character at the same position in meanings.
const (
	lookalikes = "⺠⻁⻄⻅⻆⻉⻋⻑⻓⻔⻘⻙⻚⻛⻜⻝⻢⻣⻤⻥⻦⻧⻨⻩⻬⻮⻰⻳‘’ʼ‐‒–—"
	meanings   = "民虎西见角贝车長长门青韦页风飞食马骨鬼鱼鸟卤麦黄齐齿龙龟'''----"
)

// renewalsMax is the highest number of renewals that the last two digits of a travel permit can show.
const renewalsMax = 99

// NameKey returns a text that is equal for two names exactly if they are the same name. It ignores what FoldName
// ignores, Unicode compatibility forms, invisible characters such as variation selectors, and letter case. Simplified
// and traditional characters stay different, and so do letters with and without an accent. The key is personal data and
// must never be logged.
func NameKey(name string) string {
	// FoldName comes first, because normalization would turn some separators into other characters.
	name = strings.Map(plainCharacter, norm.NFKD.String(FoldName(name)))
	return FoldName(norm.NFKC.String(strings.ToUpper(cases.Fold().String(name))))
}

// SameName reports whether two texts are the same name.
func SameName(a, b string) bool { return a == b || NameKey(a) == NameKey(b) }

// plainCharacter drops an invisible character and replaces a lookalike.
func plainCharacter(r rune) rune {
	if unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point, unicode.Cf) {
		return -1
	}
	if at := strings.IndexRune(lookalikes, r); at >= 0 {
		return []rune(meanings)[utf8.RuneCountInString(lookalikes[:at])]
	}
	return r
}

// DocumentKey returns a text that is equal for two documents exactly if they are the same document. It ignores Unicode
// compatibility forms, letter case, the renewal digits of a travel permit, and the types that TypeKey ignores. The key
// is personal data and must never be logged.
func DocumentKey(idType, number string) string {
	number = plainNumber(number)
	return TypeKey(idType, number) + " " + withoutRenewals(idType, number)
}

// SameDocument reports whether two people have the same document.
func (p Person) SameDocument(other Person) bool {
	return DocumentKey(p.IDType, p.Number.Clear()) == DocumentKey(other.IDType, other.Number.Clear())
}

// HasNumber reports whether a number is that of the person's document, in any form.
func (p Person) HasNumber(n Number) bool {
	return withoutRenewals(p.IDType, p.Number.Clear()) == withoutRenewals(p.IDType, n.Clear())
}

// SamePerson reports whether two people have the same document and the same name.
func (p Person) SamePerson(other Person) bool {
	return p.SameDocument(other) && SameName(p.Name.Clear(), other.Name.Clear())
}

// TypeKey returns the type under which a parsed number is compared. A number of 18 characters identifies one person
// under every type, and each region has its own code for birth certificates. Stored tokens depend on the result.
func TypeKey(idType, number string) string {
	switch {
	case len(number) == numberLen:
		return IDTypeResident
	case isBirthType(idType) && hasBirthForm(number):
		return IDTypeBirth
	}
	return idType
}

// plainNumber writes a number with ASCII digits and capital letters.
func plainNumber(s string) string { return strings.ToUpper(norm.NFKC.String(s)) }

// permitLetter returns the letter that begins a travel permit's number, and whether the type has such permits.
func permitLetter(idType string) (string, bool) {
	switch idType {
	case IDTypeHongKong:
		return "H", true
	case IDTypeMacao:
		return "M", true
	}
	return "", idType == IDTypeTaiwan
}

// withoutRenewals removes the renewal digits of a travel permit. It returns any other number unchanged.
func withoutRenewals(idType, number string) string {
	if letter, ok := permitLetter(idType); ok && isPermit(number, letter) {
		return number[:len(letter)+permitDigits]
	}
	return number
}

// HasPermit reports whether the person is identified by a travel permit, which is the only document whose parsed number
// has several forms.
func (p Person) HasPermit() bool {
	letter, ok := permitLetter(p.IDType)
	return ok && isPermit(p.Number.Clear(), letter)
}

// IsPermitMask reports whether a masked number may be that of a travel permit.
func IsPermitMask(mask string) bool {
	number := strings.ReplaceAll(mask, "*", "0")
	return isPermit(number, "H") || isPermit(number, "M") || isPermit(number, "")
}

// MayBeSameNumber reports whether two masked numbers may belong to the same document. The mask of a permit with renewal
// digits shows nothing of the digits that identify the person.
func MayBeSameNumber(a, b string) bool {
	return a == b || IsPermitMask(a) && IsPermitMask(b) && a[0] == b[0] && max(len(a), len(b)) >= permitDigits+2
}

// WithoutRenewals returns the person with the number that stays the same when a travel permit is renewed.
func (p Person) WithoutRenewals() Person {
	p.Number = Number{newSecret(withoutRenewals(p.IDType, p.Number.Clear()))}
	return p
}

// otherType returns the second type under which a number of 18 characters is valid, or "".
func (p Person) otherType() string {
	number := p.Number.Clear()
	switch {
	case len(number) != numberLen || number[0] < '8':
		return ""
	case p.IDType != IDTypeResident:
		return IDTypeResident
	}
	for _, idType := range []string{IDTypeHongKong, IDTypeMacao, IDTypeTaiwan, IDTypeForeigner} {
		if hasForm(idType, number) {
			return idType
		}
	}
	return ""
}

// HasOtherForms reports whether Forms yields more than the person.
func (p Person) HasOtherForms() bool { return p.HasPermit() || p.otherType() != "" }

// Forms yields the person under every type and number that is the same document. The written form comes first. For a
// travel permit, the number without renewal digits follows, and then those with renewal digits in ascending order.
func (p Person) Forms(yield func(Person) bool) {
	if !yield(p) {
		return
	}
	if !p.HasPermit() {
		if p.IDType = p.otherType(); p.IDType != "" {
			yield(p)
		}
		return
	}
	form := p.WithoutRenewals()
	lifelong := form.Number.Clear()
	for renewals := -1; renewals <= renewalsMax; renewals++ {
		if renewals >= 0 {
			form.Number = Number{newSecret(fmt.Sprintf("%s%02d", lifelong, renewals))}
		}
		if !form.Number.Equal(p.Number) && !yield(form) {
			return
		}
	}
}
