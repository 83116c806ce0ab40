package root

// This file states the names under which an external CA certifies a member.

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"gongji/federation"
)

// AddSubject lets a member's certificates have a common name besides its code. The caller must know that all members
// support this. It returns ErrDraft and leaves the draft unchanged if the name is invalid or belongs to another member.
func AddSubject(d *federation.DirectoryData, code federation.Region, name string) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	if strings.TrimSpace(name) == "" || len(name) > federation.SubjectMax || federation.Region(name).Valid() ||
		strings.HasPrefix(name, "CN=") || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return refuse("%q is not a valid subject; write only the common name, without CN=, in at most %d bytes of UTF-8. "+
			"It cannot be a region code", "%q 不是有效的证书主体；请只填写通用名称，不带 CN=，最多 %d 字节（UTF-8），且不能是统筹区代码",
			name, federation.SubjectMax)
	}
	if err = checkAlias(d, code, federation.SubjectPrefix+name); err != nil {
		return err
	}
	return setAliases(m, append(slices.Clone(m.Aliases), federation.SubjectPrefix+name))
}

// checkNotSubjectAlias keeps a region from stating a name in its own offer.
func checkNotSubjectAlias(alias string) error {
	if !federation.IsSubjectAlias(alias) {
		return nil
	}
	return refuse("%q cannot be added as an alias; use gateway directory alias --subject",
		"%q 不能作为别名添加；请使用 gateway directory alias --subject", alias)
}

// subjectChanges tells those who sign what a new name means.
func subjectChanges(before, after federation.Member) []Line {
	var out []Line
	for _, alias := range after.Aliases {
		if name, ok := strings.CutPrefix(alias, federation.SubjectPrefix); ok && !slices.Contains(before.Aliases, alias) {
			out = append(out, line("%s: CERTIFICATES of %q are accepted for this member", "%s：接受颁发给 %q 的证书作为该成员的证书",
				after.Code, name))
		}
	}
	return out
}
