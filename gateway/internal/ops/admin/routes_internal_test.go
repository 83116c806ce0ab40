package admin

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/internal/simtest/gentest"
	"gongji/internal/bilingual"
)

var rewrite = flag.Bool("rewrite", false, "write the reference of the admin API")

// TestReferenceIsCurrent: the manual describes each call in both languages, with the checks of its route.
func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	var parts []words
	summaries := readSummaries(t)
	for _, section := range new(Server).listSections() {
		parts = append(parts, bilingual.Format(
			"\n## %s\n\n| Call | Purpose | Requires | Without a leader |\n| --- | --- | --- | --- |\n",
			"\n## %s\n\n| 调用 | 用途 | 要求 | 无主节点时 |\n| --- | --- | --- | --- |\n", section.title))
		for _, r := range section.routes {
			summary := summaries[r.pattern]
			delete(summaries, r.pattern)
			if summary.EN == "" || !regexp.MustCompile(`\p{Han}`).MatchString(summary.ZH) {
				t.Errorf("%s needs a summary in English and in Chinese in %s", r.pattern, summariesFile)
			}
			if !r.noSession && !r.decides && len(listRoles(r.needs)) == 0 {
				t.Fatalf("%s must set needs to the duty of its callers, or set noSession", r.pattern)
			}
			var leaderless words
			if r.leaderless {
				leaderless = words{EN: "Works ", ZH: "可用 "}
			}
			call := strings.TrimSuffix(r.pattern, "{$}")
			const row = "| `%s` | %s | %s | %s|\n"
			parts = append(parts, bilingual.Format(row, row, call, summary, describeChecks(&r), leaderless))
		}
	}
	for pattern := range summaries {
		t.Errorf("%s describes %s, which has no route", summariesFile, pattern)
	}
	g := gentest.Generator{Package: "gateway/internal/ops/admin", Rewrite: *rewrite}
	g.CheckBlock(t, "docs/reference/admin-api.md", "admin calls", gentest.MoveLinks(bilingual.Concat(parts...)))
}

// summariesFile has a paragraph for each call: its pattern, and a line of Markdown in English and one in Chinese.
const summariesFile = "testdata/summaries.txt"

func readSummaries(t *testing.T) map[string]words {
	t.Helper()
	text, err := os.ReadFile(summariesFile)
	if err != nil {
		t.Fatal(err)
	}
	summaries := map[string]words{}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		lines := strings.Split(paragraph, "\n")
		if len(lines) != 3 {
			t.Fatalf("%s: the paragraph of %s must have three lines", summariesFile, lines[0])
		}
		summaries[lines[0]] = words{EN: lines[1], ZH: lines[2]}
	}
	return summaries
}

var roleNames = map[string]string{"operator": "操作员", "security_officer": "安全管理员", "auditor": "审计员"}

func describeChecks(r *route) words {
	var checks words
	switch {
	case r.noSession && r.needs == "":
		checks = words{EN: "No session", ZH: "无需会话"}
	case r.decides:
		checks = words{EN: "The role that the requested action needs", ZH: "所提请操作要求的角色"}
	case r.needs == dutyObserve:
		checks = words{EN: "Any role", ZH: "任意角色"}
	default:
		roles := listRoles(r.needs)
		en := strings.ReplaceAll(strings.Join(roles, " or "), "_", " ")
		for i, role := range roles {
			roles[i] = roleNames[role]
		}
		checks = words{EN: strings.ToUpper(en[:1]) + en[1:], ZH: strings.Join(roles, "或")}
	}
	if r.reason {
		checks = bilingual.Format("%s, reason", "%s、理由", checks)
	}
	if r.change != nil {
		checks = bilingual.Format("%s, dual control", "%s、双人复核", checks)
	}
	return checks
}
