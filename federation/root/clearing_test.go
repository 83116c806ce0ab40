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

type clearingDraft = federation.DirectoryData

// withRoles has an earlier center, the center, an agent, a successor, a region that has left, and one without an inbox.
func withRoles() clearingDraft {
	member := func(code federation.Region, aliases ...string) federation.Member {
		return federation.Member{Code: code, State: federation.MemberOpen, Protocol: 5, Aliases: aliases}
	}
	d := clearingDraft{Version: 2, Members: []federation.Member{
		member("110000", "clearing:center:1"), member("120000", "clearing:center:2"), member("310000", "clearing:31"),
		member("350000", "bank:350000:b:乙银行", "bank:350000:f:880011", "bank:350000:h:甲", "bank:350000:n:990011",
			"successor:350100"),
		member("350100"), member("440000"),
	}}
	d.Members[4].State, d.Members[5].Protocol = federation.MemberClosed, 1
	return d
}

func setAccount(number, holder string) func(*clearingDraft) error {
	return func(d *clearingDraft) error {
		return root.SetBankAccount(d, "350000", federation.BankAccount{Number: number, Holder: holder, Bank: "乙银行"})
	}
}

func changeFurther(code federation.Region, add, remove string) func(*clearingDraft) error {
	return func(d *clearingDraft) error {
		return root.ChangeFurtherAccounts(d, code, strings.Fields(add), strings.Fields(remove))
	}
}

func TestFurtherAccountsOutlastOtherChanges(t *testing.T) {
	t.Parallel()
	d := withRoles()
	for _, step := range []struct {
		want   string
		change func(*clearingDraft) error
	}{
		{"990011 770011 880011", changeFurther("350000", "7700-11 880011", "")},
		{"990022 770011 880011", setAccount("990022", "甲")},
		{"880011 770011", setAccount("880011", "甲")},
		{"880011 990022", changeFurther("350000", "990022", "77-0011")},
		{"880011", changeFurther("350000", "", "990022")},
	} {
		err := errors.Join(step.change(&d), root.CheckClearing(withRoles(), d))
		if got := strings.Join(d.Members[3].BankAccountNumbers(), " "); err != nil || got != step.want {
			t.Fatalf("the accounts are %s, want %s: %v", got, step.want, err)
		}
	}
}

// TestClearingChangesAreCalledOut: signers read in words who calculates, and where the money goes.
func TestClearingChangesAreCalledOut(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*clearingDraft) error{
		"CENTER CHANGES from 120000 to 110000 (epoch 3)": func(d *clearingDraft) error {
			return errors.Join(root.NameCenter(d, "110000"), root.SetState(d, "120000", federation.MemberClosed))
		},
		`ACCOUNTS CHANGED from ["880011"] to ["770011"]`: changeFurther("350000", "770011", "880011"),

		"NEW EPOCH 3": func(d *clearingDraft) error { return root.NameCenter(d, "120000") },
		`CHANGED from "990011" (holder "甲", bank "乙银行") to "99002200" (holder "丙"`: setAccount("9900 22-00", " 丙"),
		"110000 is the SUCCESSOR of 350000": func(d *clearingDraft) error {
			return root.NameSuccessor(d, "350000", "110000")
		},
		"110000 is the SUCCESSOR of 440000": func(d *clearingDraft) error {
			return errors.Join(root.SetState(d, "440000", federation.MemberClosed), root.NameSuccessor(d, "440000", "110000"))
		},
	} {
		d := withRoles()
		err := errors.Join(change(&d), root.CheckClearing(withRoles(), d))
		text := fmt.Sprint(root.Changes(withRoles(), d))
		if err != nil || !strings.Contains(text, want) || strings.Contains(text, "aliases") {
			t.Errorf("want %q: %v: %s", want, err, text)
		}
	}
}

func TestRefusedClearingChangesLeaveTheDraft(t *testing.T) {
	t.Parallel()
	alias := func(code federation.Region, add, remove string) func(*clearingDraft) error {
		return func(d *clearingDraft) error {
			return root.ChangeAliases(d, code, strings.Fields(add), strings.Fields(remove))
		}
	}
	succeed := func(code, successor federation.Region) func(*clearingDraft) error {
		return func(d *clearingDraft) error { return root.NameSuccessor(d, code, successor) }
	}
	for i, c := range []struct {
		want   string
		change func(*clearingDraft) error
	}{
		{"cannot be the clearing center", func(d *clearingDraft) error { return root.NameCenter(d, "440000") }},
		{"cannot be the clearing center", func(d *clearingDraft) error { return root.NameCenter(d, "350100") }},
		{"is the clearing center", func(d *clearingDraft) error { return root.SetState(d, "120000", "closed") }},
		{"left permanently", func(d *clearingDraft) error { return root.SetState(d, "350100", "paused") }},
		{"by hand", func(d *clearingDraft) error {
			return root.AddRegion(d, federation.Member{Code: "510000", Protocol: 5, Aliases: []string{"successor:110000"}})
		}},
		{"by hand", alias("110000", "clearing:center:3", "")},
		{"by hand", alias("110000", "Bank：110000:n:990033", "")},
		{"cannot be removed", alias("110000", "", "clearing:center:1")},
		{"cannot be removed", alias("350000", "", "successor:350100")},
		{"cannot be removed", alias("350000", "", "bank:350000:h:甲")},
		{"left permanently", alias("350100", "clearing:35", "")},
		{"is the clearing center", succeed("120000", "110000")},
		{"is a clearing agent", succeed("310000", "110000")},
		{"left permanently", succeed("350000", "350100")},
		{"left permanently", succeed("350100", "110000")},
		{"cannot be the successor", succeed("110000", "110000")},
		{"cannot be the successor", succeed("110000", "440000")},
		{"not a member", succeed("110000", "990000")},
		{"6 to 32", setAccount("6.22202E+18", "甲")},
		{"6 to 32", setAccount("9900****0011", "甲")},
		{"one line", setAccount("990022", "甲\n乙")},
		{"one line", setAccount("990022", strings.Repeat("a", root.BankTextMax+1))},
		{"8 others", changeFurther("350000", "990011", "")},
		{"6 to 32", changeFurther("350000", "6.22202E+18", "880011")},
		{"6 to 32", changeFurther("350000", "-", "")},
		{"not a further account", changeFurther("350000", "", "990011")},
		{"a collecting account", changeFurther("110000", "770011", "")},
		{"8 others", changeFurther("350000", "770001 770002 770003 770004 770005 770006 770007 770008", "")},
		{"--remove-account", alias("350000", "", "bank:350000:f:880011")},
		{"already has", setAccount("990011", "甲")},
	} {
		d := withRoles()
		err := c.change(&d)
		isChanged := fmt.Sprint(d) != fmt.Sprint(withRoles())
		if !errors.Is(err, root.ErrDraft) || !strings.Contains(err.Error(), c.want) || isChanged {
			t.Errorf("change %d: want %q: %v", i, c.want, err)
		}
	}
}

func TestEditedDraftsAreChecked(t *testing.T) {
	t.Parallel()
	add := func(at int, alias string) func(*clearingDraft) {
		return func(d *clearingDraft) { d.Members[at].Aliases = append(d.Members[at].Aliases, alias) }
	}
	for name, edit := range map[string]func(*clearingDraft){
		"center removed":    func(d *clearingDraft) { d.Members = slices.Delete(d.Members, 1, 2) },
		"center closed":     func(d *clearingDraft) { d.Members[1].State = federation.MemberClosed },
		"old epoch removed": func(d *clearingDraft) { d.Members[0].Aliases = nil },
		"epoch skipped":     add(0, "clearing:center:9"),
		"successor removed": func(d *clearingDraft) { d.Members = slices.Delete(d.Members, 3, 4) },
		"reopened":          func(d *clearingDraft) { d.Members[4].State = federation.MemberOpen },
		"not closed":        add(0, "successor:440000"),
		"cycle":             func(d *clearingDraft) { d.Members[3].State = "closed"; add(4, "successor:350000")(d) },
		"masked account":    add(3, "bank:350000:f:99**99"),
		"only further":      add(0, "bank:110000:f:990099"),
		"second number":     add(3, "bank:350000:n:990099"),
	} {
		d := withRoles()
		if edit(&d); !errors.Is(root.CheckClearing(withRoles(), d), root.ErrDraft) {
			t.Errorf("%s: accepted", name)
		}
	}
	d := withRoles()
	d.Members = d.Members[1:]
	if err := errors.Join(root.NameCenter(&d, "310000"), root.CheckClearing(withRoles(), d)); err != nil ||
		!slices.Contains(d.Members[1].Aliases, "clearing:center:3") {
		t.Errorf("without the earlier center: %v: %v", err, d.Members[1].Aliases)
	}
}
