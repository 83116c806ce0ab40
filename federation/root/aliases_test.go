package root_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gongji/federation"
	"gongji/federation/root"
)

func TestChangeAliases(t *testing.T) {
	t.Parallel()
	draft := func() federation.DirectoryData {
		return federation.DirectoryData{Members: []federation.Member{
			{Code: "110000", Aliases: []string{"110105"}}, {Code: "310000", Aliases: []string{"310101"}},
		}}
	}
	d := draft()
	err := root.ChangeAliases(&d, "310000", []string{"310115", "3102**", "310115"}, []string{"310101"})
	if err != nil || !slices.Equal(d.Members[1].Aliases, []string{"310115", "3102**"}) {
		t.Fatalf("%v: %v", d.Members[1].Aliases, err)
	}
	if text := fmt.Sprint(root.Changes(draft(), d)); !strings.Contains(text, `new aliases "310115, 3102**"`) ||
		!strings.Contains(text, `aliases "310101" are removed`) {
		t.Errorf("the signers see %s", text)
	}
	var many []string
	for n := range federation.AliasesMax {
		many = append(many, fmt.Sprint(310200+n))
	}
	for want, add := range map[string][]string{
		"member's code": {"110000"}, "alias of 110000": {"110105"}, "six digits": {"31011"}, "pattern": {"31*"},
		"at most 64": many,
	} {
		d = draft()
		err = root.ChangeAliases(&d, "310000", add, nil)
		if !errors.Is(err, root.ErrDraft) || !strings.Contains(err.Error(), want) || len(d.Members[1].Aliases) != 1 {
			t.Errorf("want %q: %v", want, err)
		}
	}
	if err = root.ChangeAliases(&d, "310000", nil, []string{"310199"}); !errors.Is(err, root.ErrDraft) {
		t.Errorf("the removal of an unknown alias: %v", err)
	}
}
