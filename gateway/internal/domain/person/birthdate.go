package person

// This file reads the birth date from an identity number.

import "strconv"

// Birth returns the birth date as the number YYYYMMDD. It returns 0 unless the number has the form of GB 11643-1999,
// which identity cards and residence permits use. The date is as confidential as the number.
func (n Number) Birth() int {
	if _, err := ParseNumber(n.Clear()); err != nil {
		return 0
	}
	birth, _ := strconv.Atoi(n.Clear()[6:14]) // ParseNumber has checked the digits
	return birth
}
