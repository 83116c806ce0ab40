package root

// This file sets a member's duty contact. Every release rejects a directory with an unknown field, so the contact is
// stored as an alias, which older releases accept and ignore.

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"gongji/federation"
)

// ContactMax is the longest duty contact, in bytes. With its prefix, it fits into the 128 bytes of an alias.
const ContactMax = 112

const contactWord = "contact:"

// contactPrefix contains the member's code, because two members cannot have the same alias.
func contactPrefix(code federation.Region) string { return contactWord + string(code) + ":" }

// SetContact replaces a member's duty contact. An empty text removes it. It returns ErrDraft and leaves the draft
// unchanged if the text is too long or is not one printable line, or if the member has no room for another alias.
func SetContact(d *federation.DirectoryData, code federation.Region, text string) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	old := slices.DeleteFunc(slices.Clone(m.Aliases), func(a string) bool { return !isContact(a) })
	if text == "" && len(old) == 0 {
		return refuse("%s has no duty contact to remove", "%s 没有可移除的值班联系方式", code)
	}
	var add []string
	if text != "" {
		add = []string{contactPrefix(code) + text}
	}
	return ChangeAliases(d, code, add, old)
}

func isContact(alias string) bool { return strings.HasPrefix(alias, contactWord) }

// checkContactAlias rejects an alias that is meant as a duty contact and cannot be shown as one.
func checkContactAlias(m federation.Member, alias string) error {
	text, own := strings.CutPrefix(alias, contactPrefix(m.Code))
	switch {
	case !isContact(alias):
		return nil
	case !own:
		return refuse("%q would have no effect; set a duty contact with gateway directory contact",
			"%q 不会生效；请用 gateway directory contact 设置值班联系方式", alias)
	case len(text) > ContactMax:
		return refuse("the duty contact has %d bytes, and at most %d are allowed; shorten it",
			"值班联系方式有 %d 字节，最多允许 %d 字节（一个汉字占 3 字节）；请缩短", len(text), ContactMax)
	case strings.TrimSpace(text) == "", !utf8.ValidString(text),
		strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }):
		return refuse("the duty contact of %s must be one line of UTF-8 text without control characters",
			"%s 的值班联系方式必须是一行 UTF-8 文本，且不含控制字符", m.Code)
	}
	return nil
}
