package auditevent_test

import (
	"flag"
	"slices"
	"testing"

	"gongji/gateway/internal/audit/auditevent"
	"gongji/gateway/internal/simtest/gentest"
	"gongji/internal/bilingual"
)

var rewrite = flag.Bool("rewrite", false, "write the console's groups and the manual's tables of audit events")

// TestRowsAreComplete: each event has a unique name, and the same placeholders in both languages.
func TestRowsAreComplete(t *testing.T) {
	t.Parallel()
	listPlaceholders := func(sentence string) []string {
		var names []string
		auditevent.Fill(sentence, func(name string) string {
			names = append(names, name)
			return ""
		})
		slices.Sort(names)
		return names
	}
	for _, name := range auditevent.Names() {
		if got := auditevent.Select(name); len(got) != 1 {
			t.Errorf("%s is also the name of a group or of another event: it selects %q", name, got)
		}
		s := auditevent.Find(name).Sentence
		if s.EN == "" || s.ZH == "" || !slices.Equal(listPlaceholders(s.EN), listPlaceholders(s.ZH)) {
			t.Errorf("%s needs a sentence with the same placeholders in both languages: %+v", name, s)
		}
	}
	if got := slices.Concat(auditevent.Select(""), auditevent.Select("from_the_future")); got != nil {
		t.Errorf("unknown words select %q", got)
	}
}

// TestGeneratedFilesAreCurrent: the manual has each event, and the console has each group.
func TestGeneratedFilesAreCurrent(t *testing.T) {
	t.Parallel()
	labels := gentest.Labels{Constant: "auditGroups"}
	var parts []bilingual.Text
	for _, g := range auditevent.Groups {
		labels.Add(g.Name, g.Title)
		parts = append(parts, bilingual.Format("\n## %s\n\nThe name of this group is `%s`.\n",
			"\n## %s\n\n本组的名称是 `%s`。\n", g.Title, g.Name))
		if g.Intro.EN != "" {
			parts = append(parts, bilingual.Format("%s\n", "%s\n", g.Intro))
		}
		parts = append(parts, bilingual.Format("\n| Event | Meaning |\n| --- | --- |\n", "\n| 事件 | 含义 |\n| --- | --- |\n"))
		for _, e := range g.Events {
			parts = append(parts, describeEvent(e))
		}
	}
	g := gentest.Generator{Package: "gateway/internal/audit/auditevent", Rewrite: *rewrite}
	g.CheckLabels(t, "auditgroups_gen.js", labels)
	g.CheckBlock(t, "docs/reference/audit-events.md", "audit events", gentest.MoveLinks(bilingual.Concat(parts...)))
}

func describeEvent(e auditevent.Event) bilingual.Text {
	name := "`" + e.Name + "`"
	if e.Watch {
		name = "**" + name + "**"
	}
	italic := func(field string) string { return "*" + field + "*" }
	meaning := bilingual.Text{EN: auditevent.Fill(e.Sentence.EN, italic), ZH: auditevent.Fill(e.Sentence.ZH, italic)}
	if e.Notes.EN != "" {
		meaning = bilingual.Format("%s %s", "%s%s", meaning, e.Notes)
	}
	return bilingual.Format("| %s | %s |\n", "| %s | %s |\n", name, meaning)
}
