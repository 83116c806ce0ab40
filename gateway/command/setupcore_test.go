//go:build integration && !race

package command_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/corecheck"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/rulebook"
)

const coreSample = `core_sample: {id_number: "110105198506140019", name: 刘洋, balance: "6000.00", opening: "1000.00"}`

// describeRealRegion returns rules.yaml and region.yaml for the database of connectGuideDatabase.
func (f *founding) describeRealRegion() (string, string) {
	national, err := rulebook.Document(rulebook.National)
	f.check(err)
	rules := regexp.MustCompile(`(?m)^institutions:.*\n(  .*\n)+`).ReplaceAllString(string(national), "")
	return strings.Replace(rules, `"100000"`, `"110000"`, 1), strings.NewReplacer("rules: sample", "rules: rules.yaml",
		"core: embedded", "core: core.yaml\ncore_owner: owner.connection\n"+coreSample).Replace(f.read("region.yaml"))
}

// connectGuideDatabase starts PostgreSQL with the manual's tables and one payer, and returns the manual's core.yaml.
func (f *founding) connectGuideDatabase() string {
	f.t.Helper()
	dir, err := os.MkdirTemp("", "db") // A socket needs a short name.
	f.check(err)
	f.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	server, err := pgtest.Start(f.t.Context(), dir)
	f.check(err)
	f.t.Cleanup(func() { _ = server.Stop() })
	page, err := os.ReadFile("../../docs/core-sql.md")
	f.check(err)
	blocks := regexp.MustCompile("(?s)```(?:sql|yaml)\n(.*?)```").FindAllStringSubmatch(string(page), 3)
	owner := server.Connection(pgtest.User, "postgres")
	f.check(pgtest.Exec(f.t.Context(), owner, blocks[0][1]+blocks[1][1]+
		"INSERT INTO insured VALUES (1, '110105198506140019', '刘洋', '310', '1', 6000.00, 1000.00)"))
	f.write("owner.connection", owner)
	f.write("core.connection", server.Connection("gateway", "postgres"))
	return blocks[2][1]
}

// TestCreateChecksTheCoreSystem: wrong units, a missing opening balance and another region's database are all
// rejected before anybody approves the region. Rules without a share need no opening balance.
func TestCreateChecksTheCoreSystem(t *testing.T) {
	t.Parallel()
	const (
		create  = "region create @region.yaml --dir @n1"
		opening = "AS opening"
	)
	f := newFounding(t)
	queries := f.connectGuideDatabase()
	rules, region := f.describeRealRegion()
	writeAll := func(old, replaced string) {
		for name, text := range map[string]string{"core.yaml": queries, "rules.yaml": rules, "region.yaml": region} {
			f.write(name, strings.ReplaceAll(text, old, replaced))
		}
	}
	for _, c := range []struct{ old, replaced, want string }{
		{"core_owner: owner.connection\n", "", "(?s)permission denied.*the key core_owner is missing"},
		{"AS account,", "AS account，", `account: the query has the character ，\(U\+FF0C\)`},
		{coreSample, "", "set core_sample"},
		{"year_balc * 100", "year_balc", "another amount than opening: read the opening balance of 2"},
		{`, opening: "1000.00"`, "", "set opening"},
		{"balc * 100", "balc", "another amount than balance"},
		{`"6000.00"`, `""`, "set balance"},
		{"AS account,", "AS account, 50 AS credited,", "set credited"},
		{"AS account,", "AS account, 0 AS held,", "set held"},
		{"110105198506140019", "310101198207160038", `core\.connection does not know the person`},
		{opening, "AS other", "FAIL +opening"},
		{"balc_year AS year", "balc_year AS other", "FAIL +opening"},
		{"\nsources:", "\ncarried_over_only: true\nsources:\n  carried_over_only: invented\n", "FAIL +opening"},
	} {
		writeAll(c.old, c.replaced)
		f.mustRefuse(create, c.want)
	}
	writeAll(opening, "AS other")
	withoutShare := regexp.MustCompile(`(?m)^ *annual_share:.*\n`).ReplaceAllString(rules, "")
	f.write("rules.yaml", withoutShare)
	f.must(create) // The figure is provisional, so it is not compared.
	writeAll(`, opening: "1000.00"`, "")
	f.write("rules.yaml", withoutShare)
	f.mustRefuse(create, "set opening") // Later rules may use it.
	f.write("core.yaml", strings.Replace(queries, opening, "AS other", 1))
	f.must(create)
	writeAll(`opening: "1000.00"`, `opening: "1000.00", held: "5.00"`)
	f.write("core.yaml", strings.Replace(queries, "AS account,", "AS account, 500 AS held,", 1))
	f.must(create)
	writeAll("\nsources:", "\ncarried_over_only: true\nsources:\n  carried_over_only: invented\n")
	f.write("core.yaml", strings.Replace(queries, "AS account,", "AS account, 0 AS credited,", 1))
	f.mustRefuse(create, "set credited")
	writeAll(opening, opening)
	f.must(create)

	f.must("office invite 310000 --name 上海市 --out @second" + asAuthority + f.brokers)
	writeAll("110000", "310000")
	f.copyChanged("rules.yaml", "rules.yaml", "010-12393", "021-12393")
	f.copyChanged("region.yaml", "region.yaml", "invitation: invite", "invitation: second")
	f.copyChanged("region.yaml", "region.yaml", "safe: safe", "safe: second-safe")
	f.copyChanged("region.yaml", "region.yaml", "target: backup", "target: "+t.TempDir())
	f.mustRefuse("region create @region.yaml --dir @sh1", `core\.connection was chosen for another region`)
}

// TestCoreCheckNamesRecordedAmounts: the check ends with the amounts that the region's own tables have if the
// queries are right, whenever the money is taken.
func TestCoreCheckNamesRecordedAmounts(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	queries, owner := f.connectGuideDatabase(), f.read("owner.connection")
	f.check(pgtest.Exec(t.Context(), owner, `INSERT INTO insured VALUES (2, '110101199003070011', '测试甲', '310', '1', 50),
		(3, '110101198507150029', '测试乙', '310', '2', 50), (4, '110101201012120033', '测试丙', '390', '1', 0)`))
	f.write("people.yaml", corecheck.PeopleExample+"balance: 50.00\npremium_year: 2100\n")
	named := regexp.MustCompile(`(?s)begin with (\S+) must show one debit and one credit of (\S+) yuan each\n` +
		`.*premium for (\d+) is recorded as (\S+) yuan\n`)
	for _, takeAt := range []string{"hold", "capture"} {
		f.write("core.yaml", queries+"    take_at: "+takeAt+"\n")
		f.must("core migrate --config @core.yaml --owner @owner.connection")
		printed := f.must("core check --config @core.yaml --people @people.yaml --out @report --delay 1ms")
		m := named.FindStringSubmatch(printed)
		if m == nil || !strings.Contains(f.read("report.html"), m[1]+" must show") {
			t.Fatalf("the output or the report names no amounts:\n%s", printed)
		}
		f.check(pgtest.Exec(t.Context(), owner, fmt.Sprintf(`DO $$ BEGIN
			ASSERT (SELECT array_agg(amt ORDER BY amt) FROM flow WHERE starts_with(ref, '%s')) = '{-%s, %[2]s}', 'flow';
			ASSERT (SELECT amt FROM premium WHERE insu_year = %s) = %s, 'premium';
			END $$; DELETE FROM premium`, m[1], m[2], m[3], m[4])))
	}
}

// TestSetupKeepsNoSample: the person in core_sample reaches neither the draft nor the finished node's folder.
func TestSetupKeepsNoSample(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.write("core.yaml", f.connectGuideDatabase())
	rules, region := f.describeRealRegion()
	f.write("rules.yaml", rules)
	f.check(os.Mkdir(f.path("n1"), 0o700))
	files := regexp.MustCompile(`([ \[])(invite|safe|backup\}|hospital/|\w+\.(yaml|connection|card))`)
	f.write("n1/region.yaml", files.ReplaceAllString(strings.Replace(region, ", n2=127.0.0.1", "", 1), "$1../$2"))
	printed := f.must("region create @n1/region.yaml --dir @n1")
	state, err := setup.Folder(f.path("n1")).ReadState()
	f.check(err)
	all := fmt.Sprintf("%s %s %s %s", printed, f.read("n1/setup-state.json"), state.Draft.Files, state.Draft.Content)
	node := f.start("n1", 0)
	f.admit(printedFingerprint.FindStringSubmatch(printed)[1])
	f.must("region install --dir @n1 @office/110000.reply")
	f.approve(f.invitation, lastFingerprint(printed))
	f.check(<-node.ended)
	f.check(filepath.WalkDir(f.path("n1"), func(path string, e fs.DirEntry, failed error) error {
		if failed == nil && e.Type().IsRegular() {
			all += f.read(strings.TrimPrefix(path, f.dir))
		}
		return failed
	}))
	if found := regexp.MustCompile(`110105198506140019|刘洋`).FindString(all); found != "" {
		t.Errorf("the node's files or output have %s", found)
	}
}

// TestCreateNeedsOpeningBalancesOfPeople: the embedded store takes no balance as the opening balance, unless the
// rules have no annual share.
func TestCreateNeedsOpeningBalancesOfPeople(t *testing.T) {
	t.Parallel()
	const (
		create = "region create @region.yaml --dir @n1"
		list   = "name,id_number,scheme,status,balance,year_opening\n刘洋,110105198506140019,310,1,6000.00,"
	)
	f := newFounding(t)
	rules, _ := f.describeRealRegion()
	f.write("rules.yaml", rules)
	f.write("region.yaml", strings.Replace(f.read("region.yaml"), "rules: sample", "rules: rules.yaml", 1)+
		"people: list.csv\n")
	f.write("list.csv", list)
	f.mustRefuse(create, `opening balance of each new account \(rows 2\): fill the column year_opening`)
	f.write("list.csv", list+"1000.00")
	f.must(create)
	f.write("list.csv", list)
	f.write("rules.yaml", regexp.MustCompile(`(?m)^ *annual_share:.*\n`).ReplaceAllString(rules, ""))
	f.must(create)
}
