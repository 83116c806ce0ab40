package lifeevent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/ops/lifeevent"
)

// TestFile: a birth certificate is read with its new number, and each invalid row names its cause.
func TestFile(t *testing.T) {
	t.Parallel()
	const number = "310101198001010018"
	path := filepath.Join(t.TempDir(), "events.csv")
	text := "业务流水号,业务类型,姓名,证件类型,原证件号码,新证件号码,新姓名\n" +
		"A1,证件号码变更,沈之子,出生医学证明,Z310123456," + number + ",沈一\n" +
		"A1,死亡,沈一,," + number + ",,\n" +
		"A3,证件号码变更,沈一,," + number + ",,\n" +
		"A4,转出,沈一,," + number + "," + number + ",\n" +
		"A5,姓名变更,沈一,," + number + ",,沈二\n" +
		"A6,姓名变更,沈一,," + number + ",,沈一\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var refusals spreadsheet.Refusals
	rows, _, err := lifeevent.File{Path: path}.Read(&refusals)
	want := admin.LifeEvent{
		Number: "A1", Kind: "new_number", IDType: "birth_certificate", IDNumber: "Z310123456", Name: "沈之子",
		NewIDType: "01", NewIDNumber: number, NewName: "沈一",
	}
	if err != nil || len(rows) != 2 || rows[0].Event != want || rows[1].Event.Kind != "new_name" {
		t.Fatalf("%+v, %v, %v", rows, refusals.Kept, err)
	}
	for _, cause := range []string{
		"row 2 already has", "requires the new identity number", "only new_number", "requires another name",
	} {
		if got := fmt.Sprint(refusals.Kept); !strings.Contains(got, cause) || strings.Contains(got, number) {
			t.Errorf("want %q without an identity number in %s", cause, got)
		}
	}
}
