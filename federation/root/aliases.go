package root

// This file changes the aliases of members, and describes such changes to those who sign them.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gongji/federation"
)

var (
	codeAlias = regexp.MustCompile(`^[1-9][0-9]([0-9]{4}|[0-9]{2}\*\*|\*{4})$`)
	// codeLike is an alias that is meant as a code or a pattern, and not as a name.
	codeLike = regexp.MustCompile(`^[\p{Nd}*＊?xX.\s-]*$`)
)

// ChangeAliases removes aliases from a member and then adds others. An alias is a region code, a pattern such as 5101**
// or 51****, or a name. It returns ErrDraft and leaves the draft unchanged if an alias is malformed, is a member's
// code, or belongs to another member, and if the member would have too many.
func ChangeAliases(d *federation.DirectoryData, code federation.Region, add, remove []string) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	list := append([]string{}, m.Aliases...)
	for _, alias := range remove {
		if !slices.Contains(m.Aliases, alias) {
			return fmt.Errorf("%w: %q is not an alias of %s; see gateway directory show --json", ErrDraft, alias, code)
		}
		list = slices.DeleteFunc(list, func(a string) bool { return a == alias })
	}
	for _, alias := range add {
		if err = checkAlias(d, code, alias); err != nil {
			return err
		}
	}
	list = append(list, add...)
	slices.Sort(list)
	if list = slices.Compact(list); len(list) > federation.AliasesMax {
		return fmt.Errorf("%w: %s would have %d aliases, and at most %d are allowed; replace the codes of a prefecture "+
			"or a province with one pattern, such as 5101** or 51****", ErrDraft, code, len(list), federation.AliasesMax)
	}
	m.Aliases = list
	return nil
}

func checkAlias(d *federation.DirectoryData, owner federation.Region, alias string) error {
	if codeLike.MatchString(alias) && !codeAlias.MatchString(alias) {
		return fmt.Errorf("%w: %q is not a valid alias; write six digits, or a pattern such as 5101** or 51****",
			ErrDraft, alias)
	}
	for _, m := range d.Members {
		if string(m.Code) == alias {
			return fmt.Errorf("%w: %s is a member's code, so it cannot be an alias", ErrDraft, alias)
		}
		if m.Code != owner && slices.Contains(m.Aliases, alias) {
			return fmt.Errorf("%w: %q is an alias of %s; remove it there first", ErrDraft, alias, m.Code)
		}
	}
	return nil
}

// aliasChanges names each alias that changes, because an alias decides which region receives a person's data.
func aliasChanges(code federation.Region, before, after []string) []Line {
	without := func(list, other []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(list), func(a string) bool {
			return slices.Contains(other, a)
		}), ", ")
	}
	var out []Line
	if added := without(after, before); added != "" {
		out = append(out, line("%s: new aliases %q", "%s：新增别名 %q", code, added))
	}
	if removed := without(before, after); removed != "" {
		out = append(out, line("%s: aliases %q are removed", "%s：别名 %q 被移除", code, removed))
	}
	return out
}
