package code

import "errors"

// Refusal is a refusal with its stable code. It carries no personal data.
type Refusal struct { //nolint:errname // the domain's word, which the API has too
	Code     Code
	Field    string // JSON pointer into the request, where one field is to blame
	Detail   string // a sentence more than the code says, or ""
	DetailZH string
}

// Error names code and field.
func (r *Refusal) Error() string {
	s := "refused: " + string(r.Code)
	if r.Field != "" {
		s += " at " + r.Field
	}
	if r.Detail != "" {
		s += ": " + r.Detail
	}
	return s
}

// Refuse makes a refusal of one field; "" where the whole is refused.
func Refuse(code Code, field string) error { return &Refusal{Code: code, Field: field} }

// RefuseWith makes a refusal with a sentence in both languages.
func RefuseWith(code Code, field, detail, detailZH string) error {
	return &Refusal{Code: code, Field: field, Detail: detail, DetailZH: detailZH}
}

// AsRefusal finds the refusal in an error; false if there is none.
func AsRefusal(err error) (*Refusal, bool) {
	return errors.AsType[*Refusal](err)
}

// Of is the code of the refusal in an error, "" if there is none.
func Of(err error) Code {
	if r, ok := AsRefusal(err); ok {
		return r.Code
	}
	return ""
}
