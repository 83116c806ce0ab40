package person_test

import (
	"testing"

	"gongji/gateway/internal/domain/person"
)

// The names of one row are the same, and those of different rows are not.
func TestNameKey(t *testing.T) {
	t.Parallel()
	rows := [][]string{
		{"郎试明", "\uf92c试明", "郎\ufe00试明", "郎\U000e0100 试明", "郎\u3000试明"},
		{"朗试明"},
		{"金试文", "\u2fa6试\u2f42", "\uf90a试文"},
		{"马试龙", "\u2ee2试\u2ef0"},
		{"馬試龍", "\u2fba試\u2fd3"},
		{"丽试", "\U0002f800试"},
		{"Anna Example", "ANNA EXAMPLE", "ａｎｎａ\u3000Ｅｘａｍｐｌｅ", " anna\u00a0 example"},
		{"AnnaExample"},
		{"José Straße", "JOSE\u0301 STRASSE", "josé STRAẞE"},
		{"Jose Strasse"},
		{"Yılmaz O’Test", "YILMAZ O'TEST"},
		{"Οδυσσευς", "ΟΔΥΣΣΕΥΣ"},
		{"试买提·试逊", "试买提\u2024试逊", "试买提．试逊", "试买提\ufe00.试逊", "试买提˙试逊"},
	}
	seen := map[string]int{}
	for i, row := range rows {
		key := person.NameKey(row[0])
		if other, taken := seen[key]; taken {
			t.Errorf("rows %d and %d have the same key", other, i)
		}
		seen[key] = i
		for _, name := range append(row, key) {
			if !person.SameName(name, row[0]) {
				t.Errorf("%+q is not the same as %+q", name, row[0])
			}
		}
	}
}

// The documents of one row are the same, and those of different rows are not.
func TestDocumentKey(t *testing.T) {
	t.Parallel()
	rows := [][][2]string{
		{{"04", "H70000009"}, {"04", "H7000000901"}, {"04", "h7000000999"}, {"04", "Ｈ７００００００９０２"}},
		{{"05", "M70000009"}, {"05", "M7000000900"}},
		{{"06", "70000009"}, {"06", "7000000903"}},
		{{"06", "70000010"}},
		{{"08", "H70000009"}, {"08", "ｈ70000009"}},
		{{"08", "H7000000901"}},
		{{"01", "810000198001010014"}, {"04", "810000198001010014"}, {"01", "８１００００１９８００１０１００１４"}},
		{{"14", "A123456789"}, {person.IDTypeBirth, "ａ123456789"}},
	}
	seen := map[string]int{}
	for i, row := range rows {
		key := person.DocumentKey(row[0][0], row[0][1])
		if other, taken := seen[key]; taken {
			t.Errorf("rows %d and %d have the same key", other, i)
		}
		seen[key] = i
		for _, d := range row {
			who, err := person.Parse(d[0], d[1], "何试卡", "110000")
			if err != nil || person.DocumentKey(d[0], d[1]) != key {
				t.Errorf("%v is not the same as %v: %v", d, row[0], err)
			}
			forms := map[string]bool{}
			for form := range who.Forms {
				forms[form.IDType+form.Number.Clear()] = form.SameDocument(who)
			}
			if want := []int{101, 101, 101, 101, 1, 1, 2, 1}[i]; len(forms) != want || want > 1 && !forms[row[0][0]+row[0][1]] {
				t.Errorf("%v has %d forms", d, len(forms))
			}
		}
	}
}
