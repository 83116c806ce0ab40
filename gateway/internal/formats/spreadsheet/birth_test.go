package spreadsheet_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gongji/gateway/config"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/peoplefile"
	"gongji/gateway/internal/formats/spreadsheet"
)

// TestBirthCertificateInAList: a list names the document in words or by the region's code.
func TestBirthCertificateInAList(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "people.csv")
	rows := "姓名,证件类型,证件号码,余额\n张小宝,出生医学证明,t000000017,\n张小贝,14,T000000018,\n"
	if err := os.WriteFile(path, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	var got []string
	file := peoplefile.File{Path: path, Scheme: "390", Status: "1"}
	_, err := file.Each(new(spreadsheet.Refusals), func(_ int, p config.Person) error {
		got = append(got, p.IDType+" "+p.IDNumber)
		return nil
	})
	if err != nil || !slices.Equal(got, []string{person.IDTypeBirth + " T000000017", "14 T000000018"}) {
		t.Errorf("%q, %v", got, err)
	}
}
