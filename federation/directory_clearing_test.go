package federation_test

import (
	"crypto/sha256"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
)

// loadAliases makes a directory from lines with a code, a state and aliases.
func loadAliases(t *testing.T, lines ...string) *federation.Directory {
	t.Helper()
	issued := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	data := federation.DirectoryData{Version: 1, Issued: issued, Expires: issued.AddDate(0, 1, 0)}
	for _, line := range lines {
		w := strings.Fields(line)
		data.Members = append(data.Members, federation.Member{
			Code: federation.Region(w[0]), Name: w[0], State: federation.MemberState(w[1]), Aliases: w[2:],
		})
	}
	signed, err := federation.SignDirectory(data)
	if err != nil {
		t.Fatal(err)
	}
	d, err := federation.LoadDirectory(sumParts, signed)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestCenterHasTheHighestEpoch(t *testing.T) {
	t.Parallel()
	d := loadAliases(t, "110000 open clearing:center:10", "310000 open clearing:center:9 clearing:31",
		"350100 open clearing:center:011 clearing:center:+12 clearing:center:-1 clearing:center:0 clearing:center: 13")
	if center, epoch := d.Center(); center != "110000" || epoch != 10 || d.CenterOf(9) != "310000" || d.CenterOf(8) != "" {
		t.Errorf("%s in epoch %d", center, epoch)
	}
	if center, epoch := loadAliases(t, "110000 open clearing:center:0").Center(); center != "" || epoch != 0 {
		t.Errorf("without a center: %s in epoch %d", center, epoch)
	}
}

func TestSuccessorActsOnlyForRegionsThatLeft(t *testing.T) {
	t.Parallel()
	d := loadAliases(t, "110000 open successor:120000 successor:310000", "120000 closed successor:130000",
		"310000 paused", "350100 closed", "440100 closed successor:440200", "440200 closed successor:440100")
	for region, want := range map[federation.Region]federation.Region{
		"120000": "110000", "130000": "110000", "110000": "110000", "310000": "310000", "350100": "350100",
		"440100": "440100", // a cycle ends
	} {
		if got := d.Successor(region); got != want || d.HasLeft(region) != (want != region) {
			t.Errorf("%s acts for %s, want %s", got, region, want)
		}
	}
}

func TestClearingFactsAreNoRegionNames(t *testing.T) {
	t.Parallel()
	const facts = "clearing:center:1 successor:350100 bank:110000:n:990011 bank:110000:h:甲:乙 " +
		"bank:110000:b:丙 bank:310000:n:9 bank:110000:f:880011 bank:310000:f:8"
	d := loadAliases(t, "110000 open "+facts, "310000 open")
	for alias := range strings.FieldsSeq(facts) {
		if region, ok := d.Resolve(alias); ok {
			t.Errorf("%s is the name of %s", alias, region)
		}
	}
	own, other := d.Members()[0].BankAccount(), d.Members()[1].BankAccount()
	if own != (federation.BankAccount{Number: "990011", Holder: "甲:乙", Bank: "丙"}) || other.Number != "" {
		t.Errorf("the accounts are %v and %v", own, other)
	}
	for i, want := range [][]string{{"990011", "880011"}, nil} {
		if got := d.Members()[i].BankAccountNumbers(); !slices.Equal(got, want) {
			t.Errorf("the numbers are %q, want %q", got, want)
		}
	}
}

func sumParts(parts ...[]byte) [federation.HashSize]byte {
	return sha256.Sum256(slices.Concat(parts...))
}
