package alarmkind_test

import (
	"flag"
	"fmt"
	"go/format"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/simtest/gentest"
	"gongji/internal/bilingual"
)

var rewrite = flag.Bool("rewrite", false, "write the ledger's constants, the console's labels and the manual's lists")

// TestRowsAreComplete: each alarm has a unique name, and its texts in both languages.
func TestRowsAreComplete(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, k := range alarmkind.All() {
		if seen[k.Name] || !regexp.MustCompile(`^[a-z]+(_[a-z]+)*$`).MatchString(k.Name) {
			t.Errorf("%q is not a unique name of lowercase words and underscores", k.Name)
		}
		seen[k.Name] = true
		for field, s := range map[string]bilingual.Text{"Label": k.Label, "ID": k.ID, "Cause": k.Cause, "Action": k.Action} {
			if s.EN == "" || !regexp.MustCompile(`\p{Han}`).MatchString(s.ZH) {
				t.Errorf("%s needs its %s in English and in Chinese", k.Name, field)
			}
		}
	}
	for name, n := range readNotes(t) {
		if !seen[name] || n.EN == "" || n.ZH == "" {
			t.Errorf("the notes of %q must belong to an alarm, and exist in both languages", name)
		}
	}
}

// readNotes returns the sections of both files by their headings. They are indented for an item of the manual's list.
func readNotes(t *testing.T) map[string]bilingual.Text {
	t.Helper()
	notes := map[string]bilingual.Text{}
	for _, file := range []string{"testdata/notes.md", "testdata/notes.zh-CN.md"} {
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, section := range strings.Split(string(page), "\n## ")[1:] {
			name, text, _ := strings.Cut(section, "\n")
			text = regexp.MustCompile(`\n(.)`).ReplaceAllString(strings.TrimSpace(text), "\n    $1")
			n := notes[name]
			if strings.Contains(file, "zh-CN") {
				n.ZH = text
			} else {
				n.EN = text
			}
			notes[name] = n
		}
	}
	return notes
}

// TestReleasedKindsKeepTheirEffects: Money decides what Apply stores, so it must not change for a released kind.
func TestReleasedKindsKeepTheirEffects(t *testing.T) {
	t.Parallel()
	for name := range strings.FieldsSeq("receipt_forked history_lost link_anew differences member_revoked person_twice") {
		if alarmkind.Find(name).Money {
			t.Errorf("%s was released as an alarm that is not stored", name)
		}
	}
	if k := alarmkind.Find("from_the_future"); !k.Money || !strings.Contains(k.Cause.ZH, k.Name) {
		t.Errorf("an unknown kind must be a money alarm that is shown by its name: %+v", k)
	}
}

// TestGeneratedFilesAreCurrent: the ledger, the console and the manual have each alarm.
func TestGeneratedFilesAreCurrent(t *testing.T) {
	t.Parallel()
	g := gentest.Generator{Package: "gateway/internal/fsm/alarmkind", Rewrite: *rewrite}
	source, err := format.Source([]byte(declareConstants()))
	if err != nil {
		t.Fatal(err)
	}
	g.CheckFile(t, "gateway/internal/fsm/ledger/alarms_gen.go", string(source))
	labels := gentest.Labels{Constant: "alarmLabels"}
	for _, k := range alarmkind.All() {
		labels.Add(k.Name, k.Label)
	}
	g.CheckLabels(t, "alarms_gen.js", labels)
	g.CheckBlock(t, "docs/reference/alarms.md", "money alarms", describeGroups(readNotes(t), true))
	g.CheckBlock(t, "docs/reference/alarms.md", "other alarms", describeGroups(readNotes(t), false))
}

func declareConstants() string {
	var b strings.Builder
	b.WriteString("// Code generated from package alarmkind; DO NOT EDIT.\n\npackage ledger\n\n")
	b.WriteString("// The kinds of alarms. To add one, see package alarmkind.\nconst (\n")
	for _, k := range alarmkind.All() {
		name := "Alarm"
		for word := range strings.SplitSeq(k.Name, "_") {
			name += strings.ToUpper(word[:1]) + word[1:]
		}
		if k.Name == "hold_unattributed" {
			name = "AlarmUnattributed" // It is named after the ledger's other declarations about such holds.
		}
		fmt.Fprintf(&b, "%s = %q // ID: %s\n", name, k.Name, k.ID.EN)
	}
	return b.String() + ")\n"
}

// describeGroups lists either the money alarms or the others.
func describeGroups(notes map[string]bilingual.Text, money bool) bilingual.Text {
	var parts []bilingual.Text
	for _, g := range alarmkind.Groups {
		kinds := slices.DeleteFunc(slices.Clone(g.Kinds), func(k alarmkind.Kind) bool { return k.Money != money })
		if len(kinds) == 0 {
			continue
		}
		parts = append(parts, bilingual.Format("\n### %s\n\n", "\n### %s\n\n", g.Title))
		if g.Intro.EN != "" {
			parts = append(parts, bilingual.Format("%s\n\n", "%s\n\n", g.Intro))
		}
		for _, k := range kinds {
			parts = append(parts, describeKind(k, notes[k.Name]))
		}
	}
	return gentest.MoveLinks(bilingual.Concat(parts...))
}

var (
	// command finds a command in Chinese text, where it is clear at which word it ends.
	command   = regexp.MustCompile(`gateway( [a-z-]+)+`)
	citedPage = regexp.MustCompile(` ?docs/([\w/.-]+\.md)`)
)

// formatPlain turns the commands of a plain text into code, and the pages that it cites into links.
func formatPlain(text bilingual.Text) bilingual.Text {
	for _, c := range slices.Compact(slices.Sorted(slices.Values(command.FindAllString(text.ZH, -1)))) {
		text.EN, text.ZH = strings.ReplaceAll(text.EN, c, "`"+c+"`"), strings.ReplaceAll(text.ZH, c, "`"+c+"`")
	}
	// The entry need not cite its own page.
	text.EN = strings.TrimSuffix(text.EN, " See docs/reference/alarms.md.")
	text.ZH = strings.Replace(text.ZH, "，见 docs/reference/alarms.zh-CN.md", "", 1)
	return bilingual.Text{
		EN: citedPage.ReplaceAllString(text.EN, " the [guide](../$1)"),
		ZH: citedPage.ReplaceAllString(text.ZH, "[指南](../$1)"),
	}
}

func describeKind(k alarmkind.Kind, notes bilingual.Text) bilingual.Text {
	title := bilingual.Format("- **`%s`** (%s)\n", "- **`%s`**（%s）\n", k.Name, k.Label)
	if k.Label.EN == strings.ReplaceAll(k.Name, "_", " ") {
		title.EN = "- **`" + k.Name + "`**\n"
	}
	cause, action := k.Cause, k.Action
	if k.Money {
		cause, action = formatPlain(cause), formatPlain(action)
	}
	if k.Command != "" {
		show := strings.NewReplacer("{id}", "ID", "{period}", "PERIOD").Replace(k.Command)
		action = bilingual.Format("%s For details, run `%s`.", "%s详情可用 `%s` 查看。", action, show)
	}
	item := bilingual.Format("%s  - Cause: %s\n  - What to do: %s\n", "%s  - 原因：%s\n  - 处理：%s\n", title, cause, action)
	item = bilingual.Format("%s  - ID: %s\n", "%s  - 编号：%s\n", item, k.ID)
	if notes.EN == "" {
		return item
	}
	return bilingual.Format("%s  - Notes: %s\n", "%s  - 说明：%s\n", item, notes)
}
