package config

// This file reads the people file, with which the embedded book of a new region starts.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	"gongji/gateway/internal/support/textfile"
)

// PeopleMax is how many persons one file may hold.
const PeopleMax = 1_000_000

// peopleBytesMax leaves room for indented JSON in UTF-16.
const peopleBytesMax = PeopleMax << 10

// People is the content of adapter.people_file: whom the embedded book starts with.
type People struct {
	People []Person `json:"people"`
}

// Person is one insured person of the region. Money has the API's form, as 4084.00.
type Person struct {
	IDNumber    string `json:"id_number"` // GB 11643-1999
	Name        string `json:"name"`
	Scheme      string `json:"scheme"`       // 310 employee, 390 resident (which has no account: 0.00)
	Status      string `json:"status"`       // 1 normal, 2 suspended, 4 terminated
	Balance     string `json:"balance"`      // at the import
	YearOpening string `json:"year_opening"` // the balance at the start of the business year; "": not published yet
	Family      int    `json:"family"`       // of the testnet's synthetic families; carries no rights

	IDType string `json:"id_type,omitempty"` // "": the resident identity card
}

// LoadPeople reads a people file: strict, one document, at most PeopleMax persons. What stands in
// the fields is checked where it is imported. No error quotes the file. Errors: ErrInvalid, the
// file system's.
func LoadPeople(path string) (People, error) {
	text, err := textfile.Read(path, peopleBytesMax)
	if err == nil {
		text, err = textfile.DecodeText(text)
	}
	if err != nil {
		return People{}, fmt.Errorf("config: people file: %w", err)
	}
	return ReadPeople(bytes.NewReader(text))
}

// ReadPeople is LoadPeople of an open file in UTF-8.
func ReadPeople(r io.Reader) (People, error) {
	var p People
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if d.Decode(&p) != nil || d.More() {
		return People{}, fmt.Errorf("%w: the people file has an invalid format", ErrInvalid)
	}
	if len(p.People) > PeopleMax {
		return People{}, fmt.Errorf("%w: the people file has more than %d people", ErrInvalid, PeopleMax)
	}
	return p, nil
}
