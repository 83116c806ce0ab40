//go:build integration && !race

package command_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"gongji/adapters/postgres/pgtest"
)

// connectGuideDatabase starts PostgreSQL with the manual's tables and one payer, and returns the manual's core.yaml.
func (f *founding) connectGuideDatabase() string {
	f.t.Helper()
	dir, err := os.MkdirTemp("", "db") //nolint:usetesting // a socket needs a short name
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
		sample  = `core_sample: {id_number: "110105198506140019", name: 刘洋, balance: "6000.00"}`
		opening = "AS opening"
	)
	f := newFounding(t)
	queries := f.connectGuideDatabase()
	rules := regexp.MustCompile(`(?s)\ninstitutions:.*`).ReplaceAllString(
		strings.Replace(f.must("rules show 100000"), `"100000"`, `"110000"`, 1), "")
	rules = strings.TrimSuffix(rules, "<nil>")
	region := regexp.MustCompile(`(?m)^(core|rules):.*\n`).ReplaceAllString(f.read("region.yaml"), "") +
		"core: core.yaml\ncore_owner: owner.connection\nrules: rules.yaml\n" + sample + "\n"
	writeAll := func(old, replaced string) {
		for name, text := range map[string]string{"core.yaml": queries, "rules.yaml": rules, "region.yaml": region} {
			f.write(name, strings.ReplaceAll(text, old, replaced))
		}
	}
	for _, c := range []struct{ old, replaced, want string }{
		{sample, "", "set core_sample"},
		{"balc * 100", "balc", "another amount than balance"},
		{`"6000.00"`, `""`, "set balance"},
		{"110105198506140019", "310101198207160038", `core\.connection does not know the person`},
		{opening, "AS other", "FAIL +opening"},
		{"balc_year AS year", "balc_year AS other", "FAIL +opening"},
		{"retained_floor: ", "carried_over_only: true\nretained_floor: ", "FAIL +opening"},
	} {
		writeAll(c.old, c.replaced)
		f.mustRefuse(create, c.want)
	}
	writeAll(opening, "AS other")
	f.write("rules.yaml", regexp.MustCompile(`(?m)^ *annual_share:.*\n`).ReplaceAllString(rules, ""))
	f.must(create)
	writeAll(sample, sample)
	f.must(create)

	f.must("office invite 310000 --name 上海市 --out @invite" + asAuthority + f.brokers)
	writeAll("110000", "310000")
	f.mustRefuse("region create @region.yaml --dir @sh1", `core\.connection already serves a region`)
}
