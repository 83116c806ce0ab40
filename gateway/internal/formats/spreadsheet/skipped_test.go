package spreadsheet_test

import (
	"slices"
	"strings"
	"testing"

	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/ops/bookentry"
)

func TestListForApprovalSaysWhatItOmits(t *testing.T) {
	t.Parallel()
	about := spreadsheet.About{Skipped: slices.Repeat([]string{strings.Repeat("x", 99)}, 20)}
	about.LeftOut.Add(7)
	text := strings.Join(about.ListForApproval(1000), "\n")
	if len(text) > 1000 || !strings.Contains(text, "未处理的行: 7") || !strings.Contains(text, "\n12 more") {
		t.Error(text)
	}
}

// A node of an older release rejects the key seen and the decisions by_value and read.
func TestSettledMappingReadsTheSameRows(t *testing.T) {
	t.Parallel()
	text := creditWith("状态,来源", "S,甲\nA2,"+mai+"5,S,甲\nA3,"+mai+"5,S,乙\n")
	file := bookentry.File{Path: saveFile(t, "day.csv", text), Kind: "credit"}
	file.Mapping.Columns = map[string]string{"来源": "by_value", "状态": "read"}
	file.Mapping.Values = map[string]map[string]string{"来源": {"甲": "read", "乙": "skip"}}
	for range 2 {
		var refusals spreadsheet.Refusals
		sum, err := file.Each(&refusals, func(int, bookentry.Entry) error { return nil })
		file.Mapping = sum.About.Mapping
		file.Mapping.Settle()
		if err != nil || refusals.All > 0 || sum.Rows != 2 || file.Mapping.Seen != nil || file.Mapping.Columns["来源"] != "" {
			t.Fatalf("%d rows with %+v: %v, %v", sum.Rows, file.Mapping, refusals.Kept, err)
		}
	}
}
