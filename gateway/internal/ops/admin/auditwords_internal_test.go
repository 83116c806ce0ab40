package admin

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
)

// eventInSource finds an event as a constant, as a field, or as the first text in a call that writes an audit line.
var eventInSource = regexp.MustCompile(`(?:\b[eE]vent[A-Z]\w*\s+= |\b\w+Event = |\b[eE]vent: |\bevent(?:, \w+)? :?= |` +
	`&change\{|\b(?:[aA]udit|AuditLine|audit(?:Refusal|Call|Deletion)|writeAudit|queueAudit|linkChange|propose\w*)` +
	`\((?:&?\w+, |\w+\.Context\(\), )*)"([a-z_]*[a-z])"`)

// TestEveryAuditEventHasASentence takes the events from the source code. The manual adds those whose names the
// code composes.
func TestEveryAuditEventHasASentence(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	var events []string
	for _, pattern := range []string{"../../*/*/*.go", "../../../node/*.go", "../../../trust/*.go"} {
		files, _ := filepath.Glob(pattern) // the patterns are valid
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") && !strings.Contains(file, "simtest") {
				for _, m := range eventInSource.FindAllStringSubmatch(read(file), -1) {
					events = append(events, m[1])
				}
			}
		}
	}
	_, table, _ := strings.Cut(read("../../../../docs/operations/operators.md"), "| Event | Meaning |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]*`).FindAllString(table, -1) {
		for _, m := range regexp.MustCompile("`(\\w+)`").FindAllStringSubmatch(cell, -1) {
			events = append(events, m[1])
		}
	}
	for _, event := range events {
		if group, s := findSentence(event); group == "" || s.zh == "" || s.en == "" {
			t.Errorf("add a sentence for the event %s to auditSentences", event)
		}
	}
	for _, sentences := range auditSentences {
		for event, s := range sentences {
			zh, en := placeholder.FindAllString(s.zh, -1), placeholder.FindAllString(s.en, -1)
			slices.Sort(zh)
			slices.Sort(en)
			if !slices.Equal(zh, en) || !slices.Contains(events, event) {
				t.Errorf("%s was not found in the source, or its placeholders differ: %q, %q", event, zh, en)
			}
		}
	}
}

func TestAuditSentenceStatesTheResult(t *testing.T) {
	t.Parallel()
	second := map[string]string{"second": "wang"}
	for want, l := range map[string]admin.AuditLine{
		"li forced the release of {node}. wang approved it.": {
			Event: "force_release", Operator: "li", Object: "{node}", Node: "n", Result: "done", Attrs: second,
		},
		"Without effect: li forced the release of h.": {
			Event: "force_release", Operator: "li", Object: "h", Result: "refused", Attrs: second,
		},
		"A login was rejected.":               {Event: "login_refused", Result: "refused"},
		"li began to call POST /x.":           {Event: "operator_act", Operator: "li", Object: "POST /x", Result: "intended"},
		"The event from_the_future occurred.": {Event: "from_the_future"},
	} {
		if got := describeLine(&l); got.EN != want {
			t.Errorf("got %q, want %q", got.EN, want)
		}
	}
}
