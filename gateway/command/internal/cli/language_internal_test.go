package cli

import (
	"testing"

	"gongji/gateway/usage"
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
