package policy_test

import (
	"testing"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
)

// bornOn returns a synthetic identity number, or a passport's number if birth is empty.
func bornOn(birth string) person.Number {
	for _, check := range "0123456789X" {
		if n, err := person.ParseNumber("110101" + birth + "001" + string(check)); err == nil {
			return n
		}
	}
	return person.AsWritten(person.IDTypePassport, "E12345678", "", "").Number
}

// TestPlausibleAges checks each limit to the day.
func TestPlausibleAges(t *testing.T) {
	t.Parallel()
	today, err := date.Parse("2026-06-15")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		relation      policy.Relation
		payer         string
		fits, doesNot string // the beneficiary's birth date
	}{
		{"parent", "19900615", "19800615", "19800616"},
		{"parent", "19900615", "", "20150101"},
		{"child", "19900615", "20000615", "20000614"},
		{"child", "19900615", "", "19600101"},
		{"paternal_grandparent", "19900615", "19700615", "19700616"},
		{"maternal_grandchild", "19600615", "19800615", "19800614"},
		{"sibling", "19600615", "20210614", "20210615"},
		{"spouse", "19600615", "20100615", "20100616"},
		{"spouse", "", "", "20200101"},
	} {
		payer := bornOn(c.payer)
		if !policy.PlausibleAges(c.relation, payer, bornOn(c.fits), today) ||
			policy.PlausibleAges(c.relation, payer, bornOn(c.doesNot), today) {
			t.Errorf("%+v", c)
		}
	}
}
