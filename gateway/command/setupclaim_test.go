//go:build integration && !race

package command_test

import (
	"regexp"
	"strings"
	"testing"

	"gongji/adapters/postgres/pgtest"
)

// TestMistakenClaimCanBeUndone: Shanghai has chosen Beijing's unused database. Beijing gets it by following the
// error, and keeps it when its setup starts again in another folder.
func TestMistakenClaimCanBeUndone(t *testing.T) {
	t.Parallel()
	const (
		inBeijing  = "region create @region.yaml --dir @n1"
		inShanghai = "region create @second.yaml --dir @sh1"
		rejection  = "was chosen for another region"
	)
	f := newFounding(t)
	f.write("core.yaml", f.connectGuideDatabase())
	rules, region := f.describeRealRegion()
	f.write("rules.yaml", rules)
	f.write("region.yaml", region)
	f.must("office invite 310000 --name 上海市 --out @second" + asAuthority + f.brokers)
	forShanghai := strings.NewReplacer("110000", "310000", "010-", "021-", "invitation: invite", "invitation: second",
		"safe: safe", "safe: second-safe", "target: backup", "target: "+t.TempDir(), "rules.yaml", "second-rules.yaml")
	f.write("second-rules.yaml", forShanghai.Replace(rules))
	f.write("second.yaml", forShanghai.Replace(region))
	f.must(inShanghai)

	said, err := f.want(inBeijing, rejection)
	undo := regexp.MustCompile(`run: (DELETE .*?'check-region')`).FindStringSubmatch(said)
	if err == nil || undo == nil {
		t.Fatalf("no error names a fix: %s", said)
	}
	f.check(pgtest.Exec(t.Context(), f.read("owner.connection"), undo[1]))
	f.must(inBeijing)
	f.mustRefuse(inShanghai, rejection)

	f.copyChanged("region.yaml", "region.yaml", "safe: safe", "safe: new-safe")
	f.must("region create @region.yaml --dir @again")
}
