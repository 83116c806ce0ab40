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

// TestClearingAgent: only an alias that makes an agent is accepted, and signers read what it does to money.
func TestClearingAgent(t *testing.T) {
	t.Parallel()
	draft := func(protocol uint16, aliases ...string) federation.DirectoryData {
		return federation.DirectoryData{Members: []federation.Member{{Code: sh, Protocol: protocol, Aliases: aliases}}}
	}
	for alias, protocol := range map[string]uint16{
		"clearing:35": 5, "clearing:3": 5, "clearing:99": 5, "Clearing:31": 5, "clearing：31": 5, "clearing:31": 1,
	} {
		d := draft(protocol)
		if err := root.ChangeAliases(&d, sh, []string{alias}, nil); !errors.Is(err, root.ErrDraft) {
			t.Errorf("%s with protocol %d: %v", alias, protocol, err)
		}
		if err := root.AddRegion(&federation.DirectoryData{}, draft(protocol, alias).Members[0]); err == nil {
			t.Errorf("an offer with %s and protocol %d is accepted", alias, protocol)
		}
	}
	agent := draft(5)
	err := root.ChangeAliases(&agent, sh, []string{"clearing:31"}, nil)
	if text := fmt.Sprint(root.Changes(draft(5), agent)); err != nil || !strings.Contains(text, "收付该省的清算划款") ||
		!strings.Contains(text, "now receives and pays the province's clearing transfers") {
		t.Errorf("%v: %s", err, text)
	}
	for _, after := range []federation.DirectoryData{draft(5), draft(1, "clearing:31")} {
		if text := fmt.Sprint(root.Changes(agent, after)); !strings.Contains(text, "no longer the clearing agent") {
			t.Error(text)
		}
	}
}
