package client

// This file has persons as requests carry them, in the clear, and as answers do, masked.

import (
	"fmt"

	"gongji/gateway/internal/domain/person"
)

// The kinds of documents.
const (
	IDTypeResident  = "01" // resident identity card
	IDTypeHongKong  = "04" // mainland permit of a resident of Hong Kong, or residence permit
	IDTypeMacao     = "05" // the same of Macao
	IDTypeTaiwan    = "06" // the same of Taiwan
	IDTypeForeigner = "07" // permanent residence of a foreigner
	IDTypePassport  = "08" // passport of a foreigner
)

// Person is a person as requests carry one, in the clear. It prints masked, whatever the verb.
type Person struct {
	IDType   string `json:"id_type"`
	IDNumber string `json:"id_number"`
	Name     string `json:"name"`
	Region   string `json:"region"` // the home region, six digits
}

// Masked is the person as answers show one.
func (p Person) Masked() MaskedPerson {
	return MaskedPerson{IDNumber: person.MaskNumber(p.IDNumber), Name: person.MaskName(p.Name), Region: p.Region}
}

// String is masked.
func (p Person) String() string { return p.Masked().String() }

// Format writes String whatever the verb, so that %+v of a request leaks nobody.
func (p Person) Format(f fmt.State, _ rune) {
	if _, err := f.Write([]byte(p.String())); err != nil {
		return // a Formatter cannot return an error
	}
}

// MaskedPerson is a person as answers show one: 110101********0011, 张*.
type MaskedPerson struct {
	IDNumber string `json:"id_number"`
	Name     string `json:"name"`
	Region   string `json:"region"`
}

// String is "张* 110101********0011 (110000)".
func (p MaskedPerson) String() string { return p.Name + " " + p.IDNumber + " (" + p.Region + ")" }
