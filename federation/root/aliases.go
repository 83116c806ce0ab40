package root

// This file changes the aliases of members, and describes such changes to those who sign them.

import (
	"cmp"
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
// or 51****, a name, or the mark of a clearing agent. It returns ErrDraft and leaves the draft unchanged if an alias is
// malformed, would have no effect, is a member's code or belongs to another member, and if the member has too many.
func ChangeAliases(d *federation.DirectoryData, code federation.Region, add, remove []string) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	list := append([]string{}, m.Aliases...)
	for _, alias := range remove {
		if err = checkNotRootAlias(alias); err != nil {
			return err
		}
		if !slices.Contains(m.Aliases, alias) {
			return refuse("%q is not an alias of %s; see gateway directory show -o json",
				"%q 不是 %s 的别名；请查看 gateway directory show -o json", alias, code)
		}
		if isClearingAlias(code, alias) {
			return refuse("%q cannot be removed; use --center, --bank-account or --remove-account instead",
				"%q 不能移除；请改用 --center、--bank-account 或 --remove-account", alias)
		}
		list = slices.DeleteFunc(list, func(a string) bool { return a == alias })
	}
	for _, alias := range add {
		if err = cmp.Or(checkSpecialAlias(d, *m, alias), checkAlias(d, code, alias)); err != nil {
			return err
		}
	}
	return setAliases(m, append(list, add...))
}

// checkSpecialAlias checks an alias that a person has typed, if it is meant as more than a code or a name.
func checkSpecialAlias(d *federation.DirectoryData, m federation.Member, alias string) error {
	if alias == agentAliasOf(m) {
		return cmp.Or(checkAgentAlias(m, alias), checkNotLeft(d, m.Code))
	}
	return cmp.Or(checkNotClearingAlias(alias), checkNotRootAlias(alias), checkAgentAlias(m, alias),
		checkContactAlias(m, alias), checkNotSubjectAlias(alias))
}

// setAliases takes ownership of the list. It leaves the member unchanged if the list is too long.
func setAliases(m *federation.Member, list []string) error {
	slices.Sort(list)
	if list = slices.Compact(list); len(list) > federation.AliasesMax {
		return refuse("%s would have %d aliases, and at most %d are allowed; replace the codes of a prefecture "+
			"or a province with one pattern, such as 5101** or 51****",
			"%s 将有 %d 个别名，最多允许 %d 个；请用一个通配代码（如 5101** 或 51****）代替一个地市或省的代码",
			m.Code, len(list), federation.AliasesMax)
	}
	m.Aliases = list
	return nil
}

func checkAlias(d *federation.DirectoryData, owner federation.Region, alias string) error {
	if codeLike.MatchString(alias) && !codeAlias.MatchString(alias) {
		return refuse("%q is not a valid alias; write six digits, or a pattern such as 5101** or 51****",
			"%q 不是有效的别名；请填写六位数字，或 5101**、51**** 这样的通配代码", alias)
	}
	for _, m := range d.Members {
		if string(m.Code) == alias {
			return refuse("%s is a member's code, so it cannot be an alias", "%s 是成员的代码，不能用作别名", alias)
		}
		if m.Code != owner && slices.Contains(m.Aliases, alias) {
			return refuse("%q is an alias of %s; remove it there first", "%q 是 %s 的别名；请先从该成员移除", alias, m.Code)
		}
	}
	return nil
}

// aliasChanges names each alias that changes, because an alias decides which region receives a person's data.
func aliasChanges(code federation.Region, before, after []string) []Line {
	without := func(list, other []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(list), func(a string) bool {
			return slices.Contains(other, a) || isClearingAlias(code, a) || // see clearingChanges
				federation.IsRootAlias(a) // see rootChanges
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

// agentWord begins the alias of a clearing agent, through which the transfers of a province go in net rounds.
const agentWord = "clearing"

func provinceOf(m federation.Member) string { return string(m.Code[:min(len(m.Code), 2)]) }

func agentAliasOf(m federation.Member) string { return agentWord + ":" + provinceOf(m) }

func isAgent(m federation.Member) bool {
	return m.HasInbox() && slices.Contains(m.Aliases, agentAliasOf(m))
}

// checkAgentAlias refuses an alias that is meant to make the member a clearing agent, and would not.
func checkAgentAlias(m federation.Member, alias string) error {
	switch {
	case !strings.HasPrefix(strings.ToLower(strings.TrimSpace(alias)), agentWord):
		return nil
	case alias != agentAliasOf(m):
		return refuse("%q would have no effect, because %s can be the clearing agent only of its own province; write %s",
			"%q 不会生效：%s 只能担任本省的省级清算方；请填写 %s", alias, m.Code, agentAliasOf(m))
	case !m.HasInbox():
		return refuse("%s has no inbox, so it cannot be a clearing agent; it needs protocol 5 first (set-protocol)",
			"%s 没有收件箱，不能担任省级清算方；须先将协议版本改为 5（set-protocol）", m.Code)
	}
	return nil
}

// agentChanges says when a member becomes or stops being a clearing agent, through its aliases or its protocol.
func agentChanges(before, after federation.Member) []Line {
	switch {
	case isAgent(before) == isAgent(after):
		return nil
	case isAgent(after):
		return []Line{line("%s: becomes the CLEARING AGENT of province %s. It now receives and pays the province's "+
			"clearing transfers", "%s：成为省级清算方（省代码 %s），此后由其收付该省的清算划款", after.Code, provinceOf(after))}
	}
	return []Line{line("%s: is no longer the clearing agent of province %s, and stops receiving and paying the "+
		"province's clearing transfers", "%s：不再担任省级清算方（省代码 %s），不再收付该省的清算划款", after.Code, provinceOf(after))}
}
