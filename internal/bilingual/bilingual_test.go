package bilingual_test

import (
	"testing"

	"gongji/internal/bilingual"
)

func TestFormatInsertsEachTextInItsLanguage(t *testing.T) {
	t.Parallel()
	core := bilingual.Text{EN: "the core system", ZH: "核心系统"}
	got := bilingual.Format("%d calls to %s failed at %s", "%[2]s（%[3]s）的 %[1]d 次调用失败", 3, core, "a / b")
	want := bilingual.Text{EN: "3 calls to the core system failed at a / b", ZH: "核心系统（a / b）的 3 次调用失败"}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	for want, text := range map[string]bilingual.Text{
		"":             {},
		"untranslated": {EN: "untranslated"},
		"ab / 甲乙":      bilingual.Concat(bilingual.Text{EN: "a", ZH: "甲"}, bilingual.Text{EN: "b", ZH: "乙"}),
	} {
		if got := text.Join(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
