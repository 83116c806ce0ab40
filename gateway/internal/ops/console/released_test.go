package console_test

import (
	"strings"
	"testing"

	"gongji/docs"
	"gongji/gateway/internal/ops/console"
)

// releasedPages has pages that the messages, packages or console of release 0.6.0 refer to, each with a word that its
// title must have. A path that ends with "*" is also cited in Chinese.
var releasedPages = map[string]string{
	"api": "API", "capacity": "capacity", "connect": "core system", "glossary": "glossary", "kafka*": "Kafka",
	"national*": "national", "performance": "performance", "platforms": "platform", "protocol": "protocol",
	"rules*": "rules", "sandbox": "sandbox", "operations/alarms*": "alert", "operations/backup": "back",
	"operations/console": "console", "operations/directory": "directory", "operations/health*": "health",
	"operations/install": "install", "operations/keys*": "keys", "operations/nodes": "node",
	"operations/operators*": "operator", "operations/payments": "payment", "operations/recovery*": "recover",
	"operations/upgrade": "upgrade", "operations/setup*": "setup", "operations/clearing*": "clearing",
}

// releasedRunbooks are the pages that the released alert rules link to in both languages.
const releasedRunbooks = `backup-lags backup-old core-away day-open disk-damaged disk-fills ends-soon evidence-at-risk
	inbox-flooded input-refused kafka-trouble keys-trouble link-stopped money-differs money-waits no-leader node-down
	node-unfit notices-fail payments-fail payments-slow peer-unreachable recovery`

// TestReleasedPathsLeadToTheirSubject: the console opens each page.
func TestReleasedPathsLeadToTheirSubject(t *testing.T) {
	t.Parallel()
	manual := console.NewManual(docs.Files)
	check := func(name, subject string) {
		name, translated := strings.CutSuffix(name, "*")
		page := readManual[manualPage](t, manual, "en/"+name+".md")
		title := page.Headings[0].Text
		if !strings.Contains(strings.ToLower(title), strings.ToLower(subject)) {
			t.Errorf("%s.md opens %q of %s, which is not about %q", name, title, page.Page, subject)
		}
		other := readManual[manualPage](t, manual, "zh/"+name+".md")
		if other.Page != page.Page || translated && other.Language != "zh" {
			t.Errorf("%s.md opens %s in %s for a Chinese reader", name, other.Page, other.Language)
		}
	}
	for name, subject := range releasedPages {
		check(name, subject)
	}
	for name := range strings.FieldsSeq(releasedRunbooks) {
		check("operations/alerts/"+name+"*", "Gongji"+strings.ReplaceAll(name, "-", ""))
	}
}
