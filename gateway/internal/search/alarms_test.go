package search_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/internal/ledger"
	"gongji/gateway/internal/search"
)

// TestEveryMoneyAlarmHasItsOwnWords: no kind that the ledger declares gets the text for unknown kinds.
func TestEveryMoneyAlarmHasItsOwnWords(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("../ledger/alarm.go")
	kinds := regexp.MustCompile(`\bAlarm\w+\s+= "([a-z_]+)"`).FindAllStringSubmatch(string(source), -1)
	if err != nil || len(kinds) == 0 {
		t.Fatal("no kinds of alarms were found:", err)
	}
	for _, kind := range append(kinds, []string{"", "unknown"}) {
		s := search.Judge{Self: "110000"}.DescribeAlarm(&ledger.AlarmRecord{What: kind[1], ID: "x"}).Next
		fallback := strings.Contains(s.What.EN, "Look up this kind")
		if ledger.IsMoneyAlarm(kind[1]) && fallback != (kind[1] == "unknown") || s.Cause.ZH == "" || s.Cause.EN == "" {
			t.Errorf("%s: %+v", kind[1], s)
		}
	}
}
