package command_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/gateway/command"
)

// in every kind of file, the unknown columns with few values share one question, which a mapping remembers.
func TestUnknownColumnsShareOneQuestion(t *testing.T) {
	t.Parallel()
	for _, list := range []string{personList, entryList, placeList, eventList, grantList} {
		ordinary := widen(list, "序号,性别,民族,联系电话", "1,男,汉族,13800000000", "2,女,回族,")
		if out, err := checkOfficeText(t, ordinary); err != nil {
			t.Errorf("an ordinary file: %s", out)
		}
		text, saved := widen(ordinary, "办理事项,批次", "绑定,甲", "解绑,甲"), filepath.Join(t.TempDir(), "mapping.yaml")
		out, err := checkOfficeText(t, text, "--save-mapping", saved)
		if err == nil || strings.Count(out, "'?' # CHECK: read, by_value") != 2 {
			t.Errorf("without a terminal: %s", out)
		}
		proposal, _ := os.ReadFile(saved)
		for answer, isRead := range map[string]bool{"'?'": false, "read": true} {
			reviewed := writeFile(t, "reviewed.yaml", replace(string(proposal), "false", "true", "'?'", answer))
			if out, err = checkOfficeText(t, text, "--mapping", reviewed); (err == nil) != isRead {
				t.Errorf("the answer %s: %s", answer, out)
			}
		}
		out, err = answerOfficeText(t.Context(), t, text, strings.NewReader("1\n"), "--save-mapping", saved)
		again, failed := checkOfficeText(t, text, "--mapping", saved)
		if err != nil || failed != nil || strings.Count(out, "Type a number") != 1 {
			t.Errorf("in a terminal: %s%s", out, again)
		}
		if out, err = checkOfficeText(t, replace(text, "解绑", "换绑"), "--mapping", saved); err == nil {
			t.Errorf("a new value: %s", out)
		}
	}
}

// no row becomes a grant while a column may say that it is none, whatever the word.
func TestUnknownValuesAreNotImported(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{"业务类型", "绑定", "解绑"},
		{"业务类型", "解绑", "解绑"},
		{"备注", "", "解绑"},
		{"解绑经办人", "", "王试"},
		{"签约情形", "签约", "解约"},
		{"增减", "增", "减"},
		{"原业务", "绑定", "解绑"},
	} {
		if out, err := checkOfficeText(t, widen(grantList, c[0], c[1], c[2])); err == nil ||
			!strings.Contains(out, "may say which rows count") {
			t.Errorf("%v: %s", c, out)
		}
	}
	text := widen(grantList, "业务类型", "绑定", "解绑")
	out, err := answerOfficeText(t.Context(), t, text, strings.NewReader("by_value\nread\nskip\n"))
	if err != nil || !strings.Contains(out, "未终止的绑定: 1") {
		t.Errorf("the row is not left out: %s", out)
	}
	// The answer about one value says nothing about the others.
	decided := writeFile(t, "mapping.yaml", "command: grants import\nvalues: {业务类型: {绑定: read}}\n")
	if out, err = checkOfficeText(t, text, "--mapping", decided); err == nil {
		t.Errorf("another value was decided: %s", out)
	}
}

// a column that the user reads as the status ends a binding, whose used amount still counts.
func TestUnknownColumnCanBeTheStatus(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{{"解绑", "status\n"}, {"解绑", "read\nstatus\n"}, {"解约", "read\nstatus\nrevoked\n"}} {
		word, typed := c[0], strings.NewReader("by_value\n"+c[1])
		text := widen(replace(grantList, "G-2,500,0", "G-2,500,123.45"), "业务类型", "绑定", word)
		var said strings.Builder
		p := command.Program{Stdout: &said, Stderr: &said, Terminal: typed}
		p.Now = func() time.Time { return time.Date(2026, 3, 3, 0, 0, 0, 0, time.UTC) }
		err := p.Run(t.Context(), append(checkArgs(text, saveOfficeFile(t, text)), "--as-of", "2026-03-02"))
		out := said.String()
		if err != nil || !strings.Contains(out, "未终止的绑定: 1") || !strings.Contains(out, "本年已用: 123.45") {
			t.Errorf("%s: %v\n%s", word, err, out)
		}
	}
}

// limits start again at zero only after an answer.
func TestMissingUsedAmountsNeedAnAnswer(t *testing.T) {
	t.Parallel()
	text, saved := replace(grantList, ",本年已用", "", ",500,0", ",500"), filepath.Join(t.TempDir(), "mapping.yaml")
	if out, err := checkOfficeText(t, text); err == nil || !strings.Contains(out, "no_used_year: '?'") {
		t.Errorf("without an answer: %s", out)
	}
	out, err := answerOfficeText(t.Context(), t, text, strings.NewReader("1\n"), "--save-mapping", saved)
	if again, failed := checkOfficeText(t, text, "--mapping", saved); err != nil || failed != nil {
		t.Errorf("with an answer: %s%s", out, again)
	}
}

// in bookkeeping, red can mean a negative amount.
func TestRedAmountsNeedAnAnswer(t *testing.T) {
	t.Parallel()
	page := "<html><body><table><tr><td>" + replace(strings.TrimSpace(entryList), ",", "<td>", "\n", "<tr><td>",
		"200.25", `<font color="red">200.25</font>`) + "</table></body></html>"
	if out, err := checkOfficeText(t, page); err == nil || !strings.Contains(out, "red_is_positive: '?'") {
		t.Errorf("without an answer: %s", out)
	}
	if out, err := answerOfficeText(t.Context(), t, page, strings.NewReader("1\n")); err != nil {
		t.Errorf("with an answer: %s", out)
	}
}
