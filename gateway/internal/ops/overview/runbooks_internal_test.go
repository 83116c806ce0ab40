package overview

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/docs"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/console"
	"gongji/gateway/internal/simtest/gentest"
)

var rewrite = flag.Bool("rewrite", false, "write the generated file")

// explanations has words from the sentence that explains a problem in its runbook. Whoever adds a problem must find or
// write that sentence. A repository check keeps the Chinese section equal to the English one.
var explanations = map[string]string{
	"no_leader":             "has no leader",
	"log_ahead":             "log time",
	"clock_unconfirmed":     "confirm the clocks",
	"recovery_practice":     "this is a practice restore",
	"recovery_restored":     "gateway recovery begin",
	"recovery_comparing":    "gateway recovery finish",
	"directory_expired":     "directory has expired",
	"directory_grace":       "stop 30 days later",
	"no_room":               "all nodes are out of disk space",
	"leader_not_ready":      "is not ready",
	"core":                  "is unavailable",
	"paused":                "pauses all new payments",
	"key_missing_at_leader": "a key in use has been missing",
	"kafka_at_leader":       "If one node is affected",
	"kafka":                 "cannot use Kafka",
	"link_stopped":          "has stopped",
	"recovery_peers":        "have not been compared",
	"all_away":              "If all peers are affected",
	"peer_away":             "does not respond",
	"peer_paused":           "has paused",
	"peer_recovering":       "is in recovery",
	"peer_closed":           "closed payments",
	"peer_stopped":          "has stopped the link",
	"peer_disk":             "has full disks",
	"node_away":             "A node is stopped",
	"pair_paused":           "rejects new payments with that region",
	"ended":                 "has expired",
	"leader_silent":         "cannot reach the other nodes",
	"alarms":                "money alarm is open",
	"state_unread":          "cannot read its state",
	"key_missing":           "a key in use has been missing",
	"key_upcoming":          "an upcoming key is missing",
	"node_not_ready":        "is not ready",
	"node_behind":           "catching up",
	"peer_late":             "got no response",
	"peer_core":             "has a failed core system",
	"overdue":               "is overdue",
	"acts":                  "approval request",
	"peer_slow":             "Peer response time",
	"disk":                  "warns at 80%",
	"clock":                 "clock has been wrong",
	"draining":              "A drained node",
	"site_critical":         "majority",
	"site_unknown":          "site",
	"archive_unavailable":   "from another node automatically",
	"ends":                  "expires soon",
	"premium_other_year":    "the rules name another year",
	"backup":                "no recent backup",
	"backup_lags":           "has fallen behind",
	"node_warning":          "problems that leave the node ready",
	CodeFailedCheck:         "tests once a minute",
	CodeCheckWarning:        "only a warning",

	// The rows of findingRunbooks follow, by their step and words.
	"backup: target is empty":             "empty",
	"backup: is not fenced":               "fence",
	"certificates: platform certificates": "Remembered platform certificates",
	"certificates: ":                      "renews its own certificate",
	"clearing: names no clearing center":  "the directory has no center",
	"clearing: no bank account":           "Set a bank account",
	"clearing: center was restored":       "A restored center",
	"clock: time is in the future":        "log time",
	"clock: ":                             "The leader waits",
	"database: ":                          "a crash or failover can lose commits",
	"keys: has expired or was revoked":    "To replace the keys immediately",
	"node: belongs to another history":    "another",
	"notices: ":                           "gateway notices list",
	"opening: ":                           "balance at the start of the benefit year",
	"output: ":                            "Standard output",
	"payments: disks of all nodes":        "all nodes are out of disk space",
	"payments: directory has paused":      "A paused or closed member",
	"payments: need inboxes":              "inbox",
	"payments: Kafka topic setting":       "setting",
	"platforms: ":                         "No platform or key can have both",
	"recovery: ":                          "what the restore has read",
	"rules: are a sample":                 "with your region's policy",
	"rules: premium without its year":     "premium_year_missing",
	"safe: ":                              "unencrypted safe",
	"staff: have no token":                "people without a token",
	"staff:  active":                      "fewer than two officers are active",
	"staff: ":                             "A list is outdated",
	"traces: ":                            "The trace collector",
	"upkeep: keys in the backup":          "keys",
	"upkeep: three recovery keys":         "recovery key",
	"upkeep: cannot be sent to a node":    "send it the key",
	"upkeep: the backup failed":           "gateway backup verify",
	"upkeep: weekly verification":         "week",
	"upkeep: rotation is stalled":         "stalled",
	"upkeep: did not request":             "request",
	"upkeep: veto":                        "gateway keys veto",
	"upkeep: renew":                       "renews these keys",
	"upkeep: next public key":             "national convention",
	"upkeep: ":                            "routine work",
}

// manualPart is an element of a page, or a text if it has no tag.
type manualPart struct {
	Tag      string
	Children []manualPart
	text     string
}

func (p *manualPart) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return json.Unmarshal(data, &p.text)
	}
	type element manualPart
	return json.Unmarshal(data, (*element)(p))
}

func (p *manualPart) readText() string {
	var text strings.Builder
	for _, child := range p.Children {
		text.WriteString(child.readText())
	}
	return p.text + text.String()
}

// readSection returns the text that a runbook link opens, with its subsections. It is empty if there is none.
func readSection(manual http.Handler, language, link string) string {
	name, anchor, _ := strings.Cut(link, "#")
	w := httptest.NewRecorder()
	address := console.ManualPath + path.Join(language, "operations", name)
	manual.ServeHTTP(w, httptest.NewRequest(http.MethodGet, address, nil))
	var page struct {
		Language string
		Headings []struct{ Anchors []string }
		Body     []manualPart
	}
	if json.Unmarshal(w.Body.Bytes(), &page) != nil || page.Language != language {
		return ""
	}
	var words []string
	level := ""
	for _, part := range page.Body {
		if len(part.Tag) == 2 && part.Tag >= "h1" && part.Tag <= "h6" {
			if part.Tag <= level {
				break
			}
			if level == "" && (anchor == "" || page.Headings[0].Anchors[0] == anchor) {
				level = part.Tag
			}
			page.Headings = page.Headings[1:]
		}
		if level != "" {
			words = append(words, strings.Fields(part.readText())...)
		}
	}
	return strings.Join(words, " ")
}

// TestEveryRunbookExplainsItsProblem.
func TestEveryRunbookExplainsItsProblem(t *testing.T) {
	t.Parallel()
	links := map[string]string{}
	for _, problem := range troubles {
		links[problem.Code] = problem.Manual
	}
	for _, r := range findingRunbooks {
		name := r.step + ": " + r.words
		links[name] = convertFinding(admin.Finding{Step: r.step, What: admin.Words{EN: r.words}}).Manual
		if links[name] != r.manual {
			t.Errorf("an earlier row hides %q", name)
		}
	}
	manual := console.NewManual(docs.Files)
	for name, link := range links {
		switch words := explanations[name]; {
		case readSection(manual, "zh", link) == "":
			t.Errorf("%q: %s does not open in Chinese", name, link)
		case words == "":
			t.Errorf("%q: add the words with which %s explains it to explanations", name, link)
		case !strings.Contains(readSection(manual, "en", link), words):
			t.Errorf("%q: %s does not say %q", name, link, words)
		}
	}
}

// readReporters returns the code that reports the findings of a running node. It leaves out the table of runbooks,
// the problems in nodes.go, and the findings that only commands show.
func readReporters(t *testing.T) string {
	t.Helper()
	var code strings.Builder
	for _, folder := range []string{"node", "trust", "internal/cluster/*", "internal/ops/admin", "internal/ops/overview"} {
		files, _ := filepath.Glob("../../../" + folder + "/*.go") // The pattern is valid.
		for _, file := range files {
			if regexp.MustCompile(`(_test|overview.(runbooks|upgrade|nodes)|keystorage)\.go$`).MatchString(file) {
				continue
			}
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			code.Write(text)
		}
	}
	return code.String()
}

// TestEveryFindingHasRunbook: the page about the health check explains a step, or the step has a general
// section, or it has a section for each place in the code that reports it.
func TestEveryFindingHasRunbook(t *testing.T) {
	t.Parallel()
	code, places := readReporters(t), map[string]int{}
	step := regexp.MustCompile(`(?:Step: |\b[sS]tep[A-Z]\w* += |fitness\.Export\([^,]+, |[^.]report\(|\.Report\()"(\w+)"`)
	for _, found := range step.FindAllStringSubmatch(code, -1) {
		places[found[1]]++
	}
	isGeneral, rows := map[string]bool{}, map[string]int{}
	for _, r := range findingRunbooks {
		if places[r.step] == 0 || !strings.Contains(code, r.words) {
			t.Errorf("no finding of the step %s says %q", r.step, r.words)
		}
		rows[r.step]++
		isGeneral[r.step] = isGeneral[r.step] || r.words == ""
	}
	health, err := docs.Files.ReadFile("operations/health.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, count := range places {
		isChecked := regexp.MustCompile("(?m)^\\|[^|]*`" + name + "`").Match(health)
		if !isChecked && !isGeneral[name] && rows[name] < count {
			t.Errorf("a finding of the step %s is explained neither in health.md nor by a row of findingRunbooks", name)
		}
	}
}

// TestConsoleKnowsEveryTitle: the manual's search has the title and the runbook of each problem.
func TestConsoleKnowsEveryTitle(t *testing.T) {
	t.Parallel()
	g := gentest.Generator{Package: "gateway/internal/ops/overview", Rewrite: *rewrite}
	var b strings.Builder
	fmt.Fprintf(&b, "// Code generated from %s; DO NOT EDIT.\n\nexport const problemTitles = [\n", g.Package)
	for _, problem := range troubles {
		for _, title := range []admin.Words{problem.Title, groupTitles[problem.Code]} {
			if title.EN != "" {
				fmt.Fprintf(&b, "  {\n    zh: %q,\n    en: %q,\n    manual: %q,\n  },\n", title.ZH, title.EN, problem.Manual)
			}
		}
	}
	g.CheckFile(t, "gateway/internal/ops/console/web/problems_gen.js", b.String()+"];\n")
}
