package console_test

import (
	"slices"
	"strings"
	"testing"

	"gongji/docs"
	"gongji/gateway/internal/ops/console"
)

// releasedPages has each page that the messages, packages or console of a release refer to, with a word that the title
// of the page or of its new section must have. A path that ends with "*" is also cited in Chinese.
var releasedPages = map[string]string{
	"api": "API", "capacity": "capacity", "commands*": "command", "connect": "core system", "core-api*": "HTTP",
	"core-mysql": "MySQL", "core-postgres*": "PostgreSQL", "damaged-disk": "corrupt", "glossary": "glossary",
	"kafka*": "Kafka", "national*": "national", "onboarding": "key", "operations": "operate",
	"performance": "performance", "platforms": "platform", "protocol": "protocol", "reliability": "reliability",
	"rules*": "rules", "sandbox": "sandbox", "signing": "sign", "tlcp*": "TLCP",
	"book*": "account store", "office-files*": "Excel", "people": "people", "pilot*": "first payment",
	"testnet-clock": "clock",

	"operations/alarms*": "alert", "operations/archives*": "archive", "operations/backup": "back",
	"operations/bring-up*": "region", "operations/console": "console", "operations/directory": "directory",
	"operations/disks": "disk", "operations/generations": "old nodes", "operations/health*": "health",
	"operations/hosts": "many regions", "operations/install": "install", "operations/institutions*": "institution",
	"operations/keys*": "keys", "operations/kubernetes": "Kubernetes", "operations/logs": "log",
	"operations/nodes": "node", "operations/notices": "webhook", "operations/operators*": "operator",
	"operations/payments": "payment", "operations/platforms*": "platform", "operations/recovery*": "recover",
	"operations/restart": "restart", "operations/retention*": "retention", "operations/sites*": "site",
	"operations/traces": "trac", "operations/upgrade": "upgrade", "operations/setup*": "setup",
	"operations/clearing*": "clearing", "operations/clocks": "clock", "operations/inboxes": "inbox",
	"operations/life-events": "deaths", "operations/money": "money", "operations/operators-api": "admin API",
	"operations/suspense": "suspense",
}

// releasedRunbooks are the pages that the released alert rules link to in both languages.
const releasedRunbooks = `backup-lags backup-old core-away day-open disk-damaged disk-fills ends-soon evidence-at-risk
	inbox-flooded input-refused kafka-trouble keys-trouble link-stopped money-differs money-waits no-leader node-down
	node-unfit notices-fail payments-fail payments-slow peer-unreachable recovery`

// TestReleasedPathsLeadToTheirSubject: the console opens each page, or the section that replaces it.
func TestReleasedPathsLeadToTheirSubject(t *testing.T) {
	t.Parallel()
	manual := console.NewManual(docs.Files)
	check := func(name, subject string) {
		name, translated := strings.CutSuffix(name, "*")
		page := readManual[manualPage](t, manual, "en/"+name+".md")
		title := ""
		for i, heading := range page.Headings {
			if page.At == "" && i == 0 || slices.Contains(heading.Anchors, page.At) {
				title = heading.Text
			}
		}
		if !strings.Contains(strings.ToLower(title), strings.ToLower(subject)) {
			t.Errorf("%s.md opens %q of %s, which is not about %q", name, title, page.Page, subject)
		}
		other := readManual[manualPage](t, manual, "zh/"+name+".md")
		if other.Page != page.Page || other.At != page.At || translated && other.Language != "zh" {
			t.Errorf("%s.md opens %s#%s in %s for a Chinese reader", name, other.Page, other.At, other.Language)
		}
	}
	for name, subject := range releasedPages {
		check(name, subject)
	}
	for name := range strings.FieldsSeq(releasedRunbooks) {
		check("operations/alerts/"+name+"*", "Gongji"+strings.ReplaceAll(name, "-", ""))
	}
	for _, page := range readManual[[]manualPage](t, manual, "en/index") {
		if page.At != "" {
			t.Errorf("the index lists the moved page %s", page.Page)
		}
	}
}
