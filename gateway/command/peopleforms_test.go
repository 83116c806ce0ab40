package command_test

import (
	"strings"
	"testing"
)

// TestOneDocumentTwiceInAList: the second form of a document is rejected as a duplicate.
func TestOneDocumentTwiceInAList(t *testing.T) {
	t.Parallel()
	for _, documents := range [][2]string{
		{"04,H7000000901", "04,H70000009"},
		{"04,H7000000901", "04,H7000000902"},
		{"居民身份证,810000198001010014", "香港居民居住证,810000198001010014"},
	} {
		list := "姓名,证件类型,证件号码,险种,参保状态,账户余额\n" +
			"何试卡," + documents[0] + ",310,1,100.00\n何试卡," + documents[1] + ",310,1,900.00\n"
		_, errs, err := run(t, "people", "import", "--dry-run", writeFile(t, "people.csv", list))
		if err == nil || !strings.Contains(errs, "row 2 already has this number") {
			t.Errorf("%q: %s, %v", documents, errs, err)
		}
	}
}
