package cli

import (
	"os"
	"regexp"
	"testing"

	"gongji/gateway/usage"
)

func TestReadinessReasonsAreTranslatedAsInTheManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/operations/README.zh-CN.md")
	rows := regexp.MustCompile(`(?m)^\| ([a-z][^|（]*)（([^）]*)） \|`).FindAllStringSubmatch(string(page), -1)
	if err != nil || len(rows) != len(readinessReasons) {
		t.Fatalf("the manual has %d reasons: %v", len(rows), err)
	}
	for _, row := range rows {
		reasons := []string{row[1] + ": cause"}
		if got := (Voice{usage.Translator{Language: usage.Chinese}}).SayReadiness(reasons); got != row[2]+": cause" {
			t.Errorf("%q is translated as %q", row[1], got)
		}
		if en, zh := AdviseReadiness(reasons); en == readinessFixes["other"].EN || !usage.HasChinese(zh) {
			t.Errorf("%q has the fixes %q and %q", row[1], en, zh)
		}
		if got := (Voice{}).SayReadiness(reasons); got != reasons[0] {
			t.Errorf("without a language, %q becomes %q", row[1], got)
		}
	}
}
