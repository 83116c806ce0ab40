package person_test

import (
	"errors"
	"testing"

	"gongji/gateway/internal/domain/person"
)

// TestBirthCertificate: a region accepts the certificate only with its own code, and shows it masked.
func TestBirthCertificate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		own, idType, number string
		want                error
	}{
		{"14", "14", "t000000017", nil},
		{"14", "14", "T00000001", person.ErrNumber},
		{"14", "14", "0000000017", person.ErrNumber},
		{"14", "99", "T000000017", person.ErrIDType},
		{"14", person.IDTypeBirth, "T000000017", nil},
		{"", person.IDTypeBirth, "T000000017", person.ErrIDType},
		{"", "14", "T000000017", person.ErrIDType},
	} {
		who, err := person.ParseAt(c.own, c.idType, c.number, "张小宝", "110000")
		if !errors.Is(err, c.want) || err == nil &&
			(who.IDType != c.own || !who.HasBirthCertificate() || who.Number.Mask() != "T*******17") {
			t.Errorf("%+v: %v, %v", c, who, err)
		}
	}
	if who, err := person.ParseAt("14", person.IDTypePassport, "T000000017", "张小宝", "110000"); err != nil ||
		who.HasBirthCertificate() {
		t.Errorf("a passport with the same number: %v, %v", who, err)
	}
}
