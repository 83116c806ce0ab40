package command_test

import (
	"errors"
	"strings"
	"testing"

	"gongji/gateway/command"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestBookDryRun: a file is checked without a node, all its wrong rows are told at once by row, column and reason, and
// nobody's identity is printed.
func TestBookDryRun(t *testing.T) {
	t.Parallel()
	id := regiontest.IdentityNumber("350100", 7)
	good := "十一月个账\n业务流水号,业务类型,身份证号,姓名,金额（元）,原流水号,事由\n" +
		"2026-11-1,划入," + id + ",林一,\"1,412.30\",,\n" +
		"2026-11-2,本人支出," + id + ",林一,30,,\n\n" +
		"2026-11-3,correct_down," + id + ",林一,12.3,2026-11-1,重复划入\n"
	out, errs, err := run(t, "book", "post", "--dry-run", writeFile(t, "good.csv", good))
	if err != nil || errs != "" || !strings.Contains(out, "划入 credit: 1, 1412.30") || !strings.Contains(out, "3 rows") {
		t.Errorf("%q %q %v", out, errs, err)
	}
	bad := strings.NewReplacer("2026-11-2", "2026-11-1", ",30,", ",0,", "重复划入", "", ",12.3,", ",12.345,").Replace(good) +
		"2026-11-4,划入," + id[:17] + "?,林一,1,,\n2026-11-5,更名," + id + ",林一,,,\n"
	out, errs, err = run(t, "book", "post", "--dry-run", writeFile(t, "bad.csv", bad))
	for _, want := range []string{
		"row 4, column E", "row 4, column A", "row 3 already has this entry number", "row 6, column E",
		"row 7, column C", "row 8", "第4行E列",
	} {
		if !strings.Contains(errs, want) {
			t.Errorf("%q is not told: %s", want, errs)
		}
	}
	if !errors.Is(err, command.ErrRefused) || !strings.Contains(out, "nothing was posted") ||
		strings.Contains(errs+out, id) || strings.Contains(errs+out, "林一") {
		t.Errorf("%q %q %v", out, errs, err)
	}
	if _, _, err = run(t, "book", "post", writeFile(t, "good.csv", good)); !errors.Is(err, command.ErrUsage) {
		t.Errorf("without a node: %v", err)
	}
	plain := "流水号,证件号码,姓名,金额\n1," + id + ",林一,1\n"
	if out, errs, err = run(t, "book", "post", "--dry-run", "--kind", "credit", writeFile(t, "c.csv", plain)); err != nil {
		t.Errorf("%q %q %v", out, errs, err)
	}
}
