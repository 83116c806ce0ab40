package overview

// This file shows the findings of the nodes as problems, so that the console has all that gateway status has.

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
)

// The codes of the problems that repeat a finding.
const (
	CodeFailedCheck  = "check_failed"
	CodeCheckWarning = "check_warning"
)

// twinFindings has the problems that Judge derives itself, by the beginning of the finding that says the same.
var twinFindings = map[string][]string{
	"the disks of all nodes are full":      {"no_room"},
	"the log's time is in the future":      {"log_ahead"},
	"a Kafka topic setting stops payments": {"kafka", "kafka_at_leader"},
	"Kafka has a problem":                  {"kafka", "kafka_at_leader"},
	"the core system is unavailable":       {"core"},
	"a member cannot be reached":           {"node_away"},
}

// reportFindings adds the leader's findings, and those that only other nodes have. It runs after all other steps.
func (j *judge) reportFindings() {
	all := slices.Clone(j.best.Findings)
	for _, m := range j.Members {
		if m.Report != nil {
			all = append(all, fitness.ListOwn(m.ID, m.Report.Findings, j.best.Findings)...)
		}
	}
	for _, f := range fitness.Merge(all) {
		j.addFinding(f)
	}
}

// judgeFindings returns the findings that reportFindings and gateway status show under a node's name.
func (j *judge) judgeFindings(m Member) []admin.Judgement {
	var problems []admin.Judgement
	for _, f := range fitness.ListOwn(m.ID, m.Report.Findings, j.best.Findings) {
		t := convertFinding(f)
		problems = append(problems, admin.Judgement{Level: t.Level, Why: t.Title})
	}
	return slices.Compact(problems)
}

func (j *judge) hasTrouble(codes ...string) bool {
	return slices.ContainsFunc(j.out.Troubles, func(t admin.Trouble) bool { return slices.Contains(codes, t.Code) })
}

func (j *judge) addFinding(f admin.Finding) {
	for beginning, codes := range twinFindings {
		if strings.HasPrefix(f.What.EN, beginning) && j.hasTrouble(codes...) {
			return
		}
	}
	if f.Step == "clock" && f.Failed && j.hasTrouble("clock_unconfirmed") || f.What.EN == "" {
		return
	}
	t := convertFinding(f)
	if at := slices.IndexFunc(j.out.Troubles, func(o admin.Trouble) bool { return o.Title == t.Title }); at >= 0 {
		j.out.Troubles[at].Seen += "; " + f.Seen
		return
	}
	j.out.Troubles = append(j.out.Troubles, t)
}

func convertFinding(f admin.Finding) admin.Trouble {
	t := troubles[rankTrouble(CodeCheckWarning)]
	if f.Failed {
		t = troubles[rankTrouble(CodeFailedCheck)]
	}
	title := []rune(f.What.EN)
	if len(title) > 0 {
		title[0] = unicode.ToUpper(title[0])
	}
	t.Title, t.Do, t.Seen = say(string(title), f.What.ZH), f.Fix, f.Seen
	t.Manual = cmp.Or(findRunbook(f), t.Manual)
	return t
}
