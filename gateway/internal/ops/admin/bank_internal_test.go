package admin

import (
	"errors"
	"fmt"
	"regexp"
	"testing"

	"gongji/gateway/client/admin"
)

// TestStatementProblemsNeedNoCommandLine: the Money page has neither mappings nor options.
func TestStatementProblemsNeedNoCommandLine(t *testing.T) {
	t.Parallel()
	commandWords := regexp.MustCompile(`映射|终端|--[a-z]|\bmap|terminal`)
	for name, c := range map[string]struct {
		file string
		asks bool
	}{
		"an unknown heading":    {"哪一天,支出,收入,流水号,对方账号,摘要\n2026-12-01,1.00,,1,6222000000110000,甲\n", true},
		"two serial numbers":    {"记账日期,支出,收入,流水号,交易流水号\n2026-12-01,1.00,,1,2\n", true},
		"a remark in a heading": {"记账日期,支出（含手续费）,收入,流水号\n2026-12-01,1.00,,1\n", true},
		"an unknown direction":  {"记账日期,借贷标志,交易金额,流水号\n2026-12-01,甲类,1.00,1\n", true},
		"no direction":          {"记账日期,交易金额,流水号\n2026-12-01,1.00,1\n", true},
		"negative debits":       {"记账日期,支出,收入,流水号\n2026-12-01,-1.00,,1\n", true},
		"an empty direction":    {"记账日期,借贷标志,交易金额,流水号\n2026-12-01,借,1.00,1\n2026-12-01,,1.00,2\n", false},
		"a day after the title": {"起止日期：2026-11-01 至 2026-11-30\n记账日期,支出,收入,流水号\n2026-12-01,1.00,,1\n", false},
	} {
		_, _, err := parseStatement(t.Context(), &admin.StatementUpload{File: []byte(c.file)})
		refusal, _ := errors.AsType[refusalError](err)
		shown, ok := refusal.document.(admin.Problems)
		if text := fmt.Sprint(shown.Problems); !ok || (shown.Question != nil) != c.asks || commandWords.MatchString(text) {
			t.Errorf("%s: %v: %s", name, err, text)
		}
	}
}
