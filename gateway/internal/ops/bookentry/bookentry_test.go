package bookentry_test

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/bookentry"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestCheck: each wrong field is named, all at once, and what is right is taken.
func TestCheck(t *testing.T) {
	t.Parallel()
	id := regiontest.IdentityNumber("350100", 3)
	base := bookentry.Entry{Number: "1", Kind: "credit", IDNumber: id, Name: "林一", Amount: "1.00"}
	for _, tc := range []struct {
		name   string
		change func(e *bookentry.Entry)
		wrong  []string
	}{
		{"good", func(*bookentry.Entry) {}, nil},
		{"by account", func(e *bookentry.Entry) { e.IDNumber, e.Name, e.Account = "", "", "n-1" }, nil},
		{"both ways", func(e *bookentry.Entry) { e.Account = "n-1" }, []string{"account"}},
		{"an identity number as number", func(e *bookentry.Entry) { e.Number = id + "-01" }, []string{"number"}},
		{"an identity number in the reason", func(e *bookentry.Entry) { e.Reason = "见" + id }, []string{"reason"}},
		{"the word for the opening balance", func(e *bookentry.Entry) { e.Number = "opening" }, []string{"number"}},
		{"a formula's line", func(e *bookentry.Entry) { e.Reason = "a\nb" }, []string{"reason"}},
		{"nothing", func(e *bookentry.Entry) { *e = bookentry.Entry{} }, []string{"number", "kind", "amount", "id_number"}},
		{"an amount that closes", func(e *bookentry.Entry) { e.Kind = "close" }, []string{"amount"}},
		{"a new name for money", func(e *bookentry.Entry) { e.NewName = "林二" }, []string{"new_name"}},
		{"the same new name", func(e *bookentry.Entry) {
			e.Kind, e.Amount, e.NewName = "rename", "", "林一"
		}, []string{"new_name"}},
		{"a correction of nothing", func(e *bookentry.Entry) { e.Kind = "correct_up" }, []string{"reason", "corrects"}},
	} {
		e := base
		tc.change(&e)
		_, problems := e.Check("350100")
		var fields []string
		for _, p := range problems {
			fields = append(fields, p.Field)
			if p.Reason.EN == "" || p.Reason.ZH == "" || strings.Contains(p.Reason.EN+p.Reason.ZH, id) {
				t.Errorf("%s: %+v", tc.name, p)
			}
		}
		if !slices.Equal(fields, tc.wrong) {
			t.Errorf("%s: wrong are %q, want %q", tc.name, fields, tc.wrong)
		}
	}
}

// TestReasons: every refusal of the book has its own words, in both languages.
func TestReasons(t *testing.T) {
	t.Parallel()
	seen := map[string]adapters.Reason{}
	for _, r := range []adapters.Reason{
		adapters.ReasonInvalid, adapters.ReasonConflict, adapters.ReasonUnknownPerson, adapters.ReasonIdentity,
		adapters.ReasonNoEntry, adapters.ReasonAbove, adapters.ReasonScheme, adapters.ReasonClosed, adapters.ReasonOpenHolds,
		adapters.ReasonBalance, ledger.ReasonFloor, ledger.ReasonTwoNeeded,
	} {
		words := *bookentry.ResultOf("1", state.Part{Refused: string(r)}).Reason
		if other, twice := seen[words.EN]; twice || words.ZH == "" {
			t.Errorf("%s says %+v, as %s", r, words, other)
		}
		seen[words.EN] = r
	}
}

// TestSheet: no text becomes a formula or a number, and amounts stay amounts.
func TestSheet(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	s, err := spreadsheet.NewCSVWriter(&out, "事由")
	if err != nil || s.Flush() != nil || out.String() != "\ufeff事由\r\n" {
		t.Fatalf("%q, %v", out.String(), err)
	}
	for text, want := range map[string]string{
		"=HYPERLINK(\"http://x\")": "'=HYPERLINK(\"http://x\")", "+1": "'+1", "-1+1": "'-1+1", "@A1": "'@A1", "＝1": "'＝1",
		"110101199003070011": "110101199003070011\t", "2026-11": "2026-11\t", "药店,购药": "药店,购药", "": "",
	} {
		out.Reset()
		if err := s.Write(spreadsheet.EscapeText(text), "-12.30"); err != nil {
			t.Fatal(err)
		}
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		cells, err := csv.NewReader(strings.NewReader(out.String())).Read()
		if err != nil || cells[0] != want || cells[1] != "-12.30" {
			t.Errorf("%q is written as %q, %v", text, cells, err)
		}
	}
}
