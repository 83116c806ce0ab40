// Package person validates and represents a person's identity: an identity number that is checked according to GB
// 11643-1999, a name, and the region where the person is insured.
//
// Plaintext numbers and names exist only in memory. Every type in this package is masked when it is printed
// with fmt or encoded as JSON. Code that needs the plaintext must call Clear. Errors from this package never contain
// a number or a name.
package person

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"gongji/gateway/internal/support/record"
)

// The kinds of failure beside ErrNumber.
var (
	// ErrIDType: a kind of document that is not served.
	ErrIDType = errors.New("person: this id_type is not served")
	// ErrName: no name, too long, not UTF-8, or with characters that cannot be shown.
	ErrName = errors.New("person: not a valid name")
	// ErrRegion: not a six-digit administrative code.
	ErrRegion = errors.New("person: not a region code")
)

// NameMax are the characters of a name at most.
const NameMax = 50

// FieldError says which field of a person is wrong; Err is one of the errors above. It
// never carries what stood in the field.
type FieldError struct {
	Field string // id_type, id_number, name, region
	Err   error
}

// Error names the field and the kind.
func (e *FieldError) Error() string { return e.Field + ": " + e.Err.Error() }

// Unwrap gives the kind.
func (e *FieldError) Unwrap() error { return e.Err }

// Name is a person's name, 1 to NameMax characters. It prints masked, and compares with
// Equal, like Number.
type Name struct{ text secret }

// ParseName folds a name (FoldName), and checks length, UTF-8, and that every character can be shown: no control or
// format character, no line or paragraph separator.
func ParseName(s string) (Name, error) {
	// The bound in bytes comes first, so that a long text costs nothing.
	if len(s) > NameMax*utf8.UTFMax || !utf8.ValidString(s) {
		return Name{}, ErrName
	}
	for _, r := range s {
		if unicode.IsControl(r) || unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp) {
			return Name{}, ErrName
		}
	}
	if s = FoldName(s); s == "" || utf8.RuneCountInString(s) > NameMax {
		return Name{}, ErrName
	}
	return Name{text: newSecret(s)}, nil
}

// Clear gives the name itself, for the core system or a sealed message, and for nothing else.
func (n Name) Clear() string { return n.text.get() }

// Equal reports whether the two are written identically. SameName also accepts other forms.
func (n Name) Equal(other Name) bool { return n.Clear() == other.Clear() }

// Mask is the first character and a star for each other, as answers show a name.
func (n Name) Mask() string { return MaskName(n.Clear()) }

// MaskName masks a name; "" stays "".
func MaskName(s string) string {
	if s == "" {
		return ""
	}
	_, size := utf8.DecodeRuneInString(s)
	return s[:size] + strings.Repeat("*", utf8.RuneCountInString(s[size:]))
}

// String is the masked name.
func (n Name) String() string { return n.Mask() }

// Format writes the masked name whatever the verb.
func (n Name) Format(f fmt.State, _ rune) { writeMasked(f, n.Mask()) }

// MarshalText writes the masked name.
func (n Name) MarshalText() ([]byte, error) { return []byte(n.Mask()), nil }

// ValidRegion tells whether s has the form of a region code: six digits, the first not 0. The directory says whether
// the federation knows the region; GB/T 2260 does not, since it lacks the codes of some pooling regions.
func ValidRegion(s string) bool {
	if len(s) != 6 || s[0] == '0' {
		return false
	}
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return true
}

// Person is a person whom Parse has checked, or whom somebody else has written down: AsWritten, and Walk where it
// reads.
type Person struct { //nolint:recvcheck // a value must print masked, and Walk must change it
	IDType string
	Number Number
	Name   Name
	Region string // home region
}

// Equal reports whether document, name and home region are written identically.
func (p Person) Equal(other Person) bool {
	return p.IDType == other.IDType && p.Number.Equal(other.Number) && p.Name.Equal(other.Name) &&
		p.Region == other.Region
}

// AsWritten is a person as another region or an archive has written them down, unchecked: digests are over these texts.
func AsWritten(idType, number, name, region string) Person {
	return Person{IDType: idType, Number: Number{newSecret(number)}, Name: Name{newSecret(name)}, Region: region}
}

// Walk is the record.Record of a Person: what is sealed, and what travels in a parcel's persons.
func (p *Person) Walk(c *record.Coder) {
	number, name := p.Number.Clear(), p.Name.Clear()
	record.Str(c, &p.IDType)
	record.Str(c, &number)
	record.Str(c, &name)
	record.Str(c, &p.Region)
	if c.IsReading() {
		*p = AsWritten(p.IDType, number, name, p.Region)
	}
}

// Parse checks all fields in their order; the first wrong one is a FieldError.
func Parse(idType, idNumber, name, region string) (Person, error) {
	number, err := ParseDocument(idType, idNumber)
	if errors.Is(err, ErrIDType) {
		return Person{}, &FieldError{Field: "id_type", Err: err}
	}
	if err != nil {
		return Person{}, &FieldError{Field: "id_number", Err: err}
	}
	folded, err := ParseName(name)
	if err != nil {
		return Person{}, &FieldError{Field: "name", Err: err}
	}
	if !ValidRegion(region) {
		return Person{}, &FieldError{Field: "region", Err: ErrRegion}
	}
	return Person{IDType: idType, Number: number, Name: folded, Region: region}, nil
}

// String is masked, whatever stands in the fields: "张* 110101********0011 (110000)".
func (p Person) String() string {
	region := p.Region
	if !ValidRegion(region) {
		region = "?" // anything may stand there, an identity number too
	}
	return p.Name.Mask() + " " + p.Number.Mask() + " (" + region + ")"
}

// Format writes String whatever the verb.
func (p Person) Format(f fmt.State, _ rune) { writeMasked(f, p.String()) }
