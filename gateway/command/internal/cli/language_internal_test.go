package cli

import (
	"strings"
	"testing"

	"gongji/gateway/internal/support/finding"
	"gongji/gateway/usage"
	"gongji/internal/bilingual"
)

// TestShortenedClearingTableKeepsItsName: without its name, the table of rounds that must not be paid looks like the
// table of transfers.
func TestShortenedClearingTableKeepsItsName(t *testing.T) {
	t.Parallel()
	const name = "不得付款 do not pay (仅列本区，全部见导出文件 / this region only: the export has all regions)"
	for language, want := range map[usage.Language]string{
		"":            name,
		usage.English: "do not pay (this region only: the export has all regions)",
		usage.Chinese: "不得付款 (仅列本区，全部见导出文件)",
	} {
		if got := (Voice{usage.Translator{Language: language}}).NameTable(name); got != want {
			t.Errorf("%q: got %q, want %q", language, got, want)
		}
	}
}

func TestCauseOfFindingIsTranslated(t *testing.T) {
	t.Parallel()
	f := finding.Fail("failed", "失败").Show(bilingual.Errorf("cause", "原因"))
	for language, want := range map[usage.Language]string{
		"": "failed: cause / 原因", usage.English: "failed: cause", usage.Chinese: "失败: 原因",
	} {
		if got := (Voice{usage.Translator{Language: language}}).FormatFinding(f); !strings.HasSuffix(got, want) {
			t.Errorf("%q: got %q, want %q", language, got, want)
		}
	}
}
