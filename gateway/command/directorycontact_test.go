package command_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"gongji/federation/root"
)

// TestDutyContactIsSetReplacedAndRemoved: a contact is one alias that can be signed, and bad text changes nothing.
func TestDutyContactIsSetReplacedAndRemoved(t *testing.T) {
	t.Parallel()
	o := newTestOffice(t)
	o.must("init --draft @v1.json", "add-region --draft @v1.json --offer @110000.json",
		"add-region --draft @v1.json --offer @310000.json")
	const set = "contact 110000 --draft @v1.json --set"
	expect := func(want ...string) {
		t.Helper()
		text, err := os.ReadFile(o.path("v1.json"))
		if err != nil {
			t.Fatal(err)
		}
		d, err := root.Decode(text)
		if err != nil {
			t.Fatal(err)
		}
		got := slices.DeleteFunc(d.Members[0].Aliases, func(a string) bool { return !strings.HasPrefix(a, "contact") })
		if !slices.Equal(got, want) {
			t.Errorf("the contacts are %q, want %q", got, want)
		}
	}
	longest := strings.Repeat("7", root.ContactMax)
	o.must(set+" 值班室", set+" "+longest, "contact 310000 --draft @v1.json --set "+longest)
	for _, bad := range []string{longest + "7", "", " ", "a\nb", "\x1b[2J", "a\u202eb"} {
		if o.runLine(set, bad) == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
	o.mustRefuse("alias 110000 --draft @v1.json --add contact:310000:1")
	expect("contact:110000:" + longest)
	o.must(o.signLine("v1.json", "a", "v1.signed", ""), "contact 110000 --draft @v1.json --remove")
	o.mustRefuse("contact 110000 --draft @v1.json --remove")
	expect()
}
