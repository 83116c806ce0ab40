package root

// This file says in sentences what a directory changes, for the people who sign it.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
)

// Line is one sentence in two languages.
type Line struct{ EN, ZH string }

// String is both.
func (l Line) String() string { return l.EN + " / " + l.ZH }

func line(en, zh string, args ...any) Line {
	return Line{EN: fmt.Sprintf(en, args...), ZH: fmt.Sprintf(zh, args...)}
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Head says which directory this is.
func Head(d federation.DirectoryData, now time.Time) []Line {
	days := int(d.Expires.Sub(now).Hours() / 24)
	out := []Line{
		line("version %d, issued %s", "第 %d 版，签发于 %s", d.Version, stamp(d.Issued)),
		line("expires %s, in %d days", "有效期至 %s，还有 %d 天", stamp(d.Expires), days),
	}
	if !now.Before(d.Expires) {
		out[1] = line("EXPIRED %s: no new holds between regions", "已于 %s 过期：不再接受新的跨区冻结", stamp(d.Expires))
	}
	return append(out, describePairs(&d)...)
}

// warnBefore is how long before its end a key or a pair is listed by Ends.
const warnBefore = federation.ExpiryWarning

// Ends are the keys and pairs that end within sixty days or have ended, those of closed members left out.
func Ends(d federation.DirectoryData, now time.Time) []Line {
	var out []Line
	for _, m := range d.Members {
		if m.State == federation.MemberClosed {
			continue
		}
		for _, k := range m.Keys {
			if !k.Revoked && k.NotAfter.Before(now.Add(warnBefore)) {
				out = append(out, line("%s: key %s (%s) expires %s", "%s：密钥 %s（%s）于 %s 到期",
					m.Code, k.ID, k.Use, stamp(k.NotAfter)))
			}
		}
	}
	soon := now.Add(warnBefore).UTC().Format(time.DateOnly)
	ending := slices.DeleteFunc(slices.Clone(d.Pairs), func(p federation.Pair) bool {
		return p.Until == "" || p.Until >= soon || p.IsNeverOpen()
	})
	slices.SortStableFunc(ending, func(a, b federation.Pair) int { return strings.Compare(b.Until, a.Until) })
	return append(out, listPairs(ending, func(p federation.Pair) Line {
		return line("pair %s-%s: last day %s", "开通对 %s-%s：最后一日 %s", p.A, p.B, p.Until)
	})...)
}

// Changes say what after changes in before; before may be empty.
func Changes(before, after federation.DirectoryData) []Line {
	out := rootChanges(&before, &after)
	if !before.Expires.Equal(after.Expires) && before.Version > 0 {
		out = append(out, line("expiry changes from %s to %s",
			"有效期由 %s 改为 %s", stamp(before.Expires), stamp(after.Expires)))
	}
	for _, m := range after.Members {
		old, err := findMember(&before, m.Code)
		if err != nil {
			out = append(out, line("new member %s %s, %s", "新增成员 %s %s，状态 %s", m.Code, m.Name, m.State))
			if m.HasInbox() {
				out = append(out, line("%s: reads an inbox (protocol %d)", "%s：使用收件箱（协议版本 %d）", m.Code, m.Protocol))
			}
			old = &federation.Member{State: m.State, Name: m.Name, Protocol: m.Protocol}
		}
		out = append(out, memberChanges(*old, m)...)
	}
	for _, m := range before.Members {
		if _, err := findMember(&after, m.Code); err != nil {
			out = append(out, line("member %s %s is removed", "成员 %s %s 被移除", m.Code, m.Name))
		}
	}
	out = append(out, clearingChanges(&before, &after)...)
	out = append(out, pairChanges(before, after)...)
	return append(out, trustChanges(before, after)...)
}

func memberChanges(before, after federation.Member) []Line {
	var out []Line
	if before.State != after.State {
		out = append(out, line("%s: state changes from %s to %s", "%s：状态由 %s 改为 %s", after.Code, before.State, after.State))
	}
	if before.Name != after.Name {
		out = append(out, line("%s: the name changes to %q", "%s：名称改为 %q", after.Code, after.Name))
	}
	out = append(out, protocolChanges(before, after)...)
	out = append(out, aliasChanges(after.Code, before.Aliases, after.Aliases)...)
	out = append(out, subjectChanges(before, after)...)
	out = append(out, agentChanges(before, after)...)
	usable := slices.DeleteFunc(slices.Clone(after.Keys), func(k federation.Key) bool { return k.Revoked })
	if len(before.Keys) > 0 && len(usable) > 0 &&
		!slices.ContainsFunc(usable, func(k federation.Key) bool { return hasKey(before.Keys, k.ID) }) {
		out = append(out, line("%s: ALL KEYS ARE REPLACED. Confirm this with the member before you sign",
			"%s：全部密钥被替换。签名前请与该成员核实", after.Code))
	}
	for _, k := range after.Keys {
		i := slices.IndexFunc(before.Keys, func(o federation.Key) bool { return o.ID == k.ID })
		if i < 0 {
			out = append(out, line("%s: new key %s (%s), %s to %s", "%s：新增密钥 %s（%s），%s 至 %s",
				after.Code, k.ID, k.Use, stamp(k.NotBefore), stamp(k.NotAfter)))
			if k.Revoked {
				out = append(out, line("%s: key %s is REVOKED", "%s：密钥 %s 已吊销", after.Code, k.ID))
			}
			continue
		}
		out = append(out, keyChanges(after.Code, before.Keys[i], k)...)
	}
	for _, k := range before.Keys {
		if !hasKey(after.Keys, k.ID) {
			out = append(out, line("%s: key %s is removed; its validity ends %s", "%s：密钥 %s 被移除，其有效期至 %s",
				after.Code, k.ID, stamp(k.NotAfter)))
		}
	}
	return out
}

func keyChanges(code federation.Region, before, after federation.Key) []Line {
	var out []Line
	switch {
	case !before.Revoked && after.Revoked:
		out = append(out, line("%s: key %s is REVOKED: its signatures are no longer accepted", "%s：密钥 %s 吊销：以其签名者一律不认",
			code, after.ID))
	case before.Revoked && !after.Revoked:
		out = append(out, line("%s: key %s is NO LONGER REVOKED", "%s：密钥 %s 的吊销被撤回", code, after.ID))
	}
	if !before.NotAfter.Equal(after.NotAfter) || !before.NotBefore.Equal(after.NotBefore) {
		out = append(out, line("%s: key %s is valid from %s to %s", "%s：密钥 %s 有效期 %s 至 %s",
			code, after.ID, stamp(after.NotBefore), stamp(after.NotAfter)))
	}
	if string(before.Public) != string(after.Public) || before.Use != after.Use {
		out = append(out, line("%s: key %s IS A DIFFERENT KEY with the same ID", "%s：密钥 %s 编号相同而密钥不同", code, after.ID))
	}
	if string(before.Certificate) != string(after.Certificate) && !after.Revoked {
		out = append(out, line("%s: key %s has a different certificate", "%s：密钥 %s 更换证书", code, after.ID))
	}
	return out
}

func trustChanges(before, after federation.DirectoryData) []Line {
	var out []Line
	if !slices.EqualFunc(before.Authorities, after.Authorities, slices.Equal) {
		out = append(out, line("certificate authorities change: %d before, %d after", "证书机构有改动：原 %d 个，现 %d 个",
			len(before.Authorities), len(after.Authorities)))
	}
	if !slices.EqualFunc(before.RevocationLists, after.RevocationLists, slices.Equal) {
		out = append(out, line("revocation lists change: %d before, %d after", "证书吊销列表有改动：原 %d 份，现 %d 份",
			len(before.RevocationLists), len(after.RevocationLists)))
	}
	return out
}
