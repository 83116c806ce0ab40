package root

// This file describes the pairs of a directory and their changes. A directory can have 130,816 pairs, so long lists are
// summarized.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
)

const (
	pairLinesMax = 100 // lines about single pairs, for each kind of change
	pairNamesMax = 10  // pairs that a summary names
)

// describePairs returns the lines of Head about members and pairs.
func describePairs(d *federation.DirectoryData) []Line {
	listed, unlisted := d.CountPairs()
	out := []Line{line("%d members, %d pairs", "成员 %d 个，开通对 %d 个", len(d.Members), listed+unlisted)}
	inboxes := slices.DeleteFunc(slices.Clone(d.Members), func(m federation.Member) bool { return !m.HasInbox() })
	if n := len(inboxes); n > 0 {
		out = append(out, line("members with an inbox: %d; pairs that are open without an entry: %d; pair entries: %d",
			"使用收件箱的成员 %d 个；无需条目即开通的开通对 %d 个；开通对条目 %d 条", n, unlisted, len(d.Pairs)))
	}
	return out
}

// listPairs returns a line for each pair, up to a limit.
func listPairs(pairs []federation.Pair, describe func(p federation.Pair) Line) []Line {
	var out []Line
	for _, p := range pairs[:min(len(pairs), pairLinesMax)] {
		out = append(out, describe(p))
	}
	if more := len(pairs) - len(out); more > 0 {
		out = append(out, line("the same applies to %d more pairs; gateway directory show -o json lists all entries",
			"另有 %d 个开通对情况相同；全部条目见 gateway directory show -o json", more))
	}
	return out
}

// summarizePairs returns one line with the number of the pairs and the first few of them, or nothing.
func summarizePairs(pairs []federation.Pair, en, zh string) []Line {
	if len(pairs) == 0 {
		return nil
	}
	var names []string
	for _, p := range pairs[:min(len(pairs), pairNamesMax)] {
		names = append(names, fmt.Sprintf("%s-%s", p.A, p.B))
	}
	if len(pairs) > len(names) {
		names = append(names, "…")
	}
	return []Line{line(en+" (%d): %s", zh+"（%d 个）：%s", len(pairs), strings.Join(names, ", "))}
}

// chinaOffset is the offset of Beijing time, in which the days of pairs are counted.
const chinaOffset = 8 * time.Hour

// describeDays names the days of an entry, without the placeholder for a pair that has always been open.
func describeDays(p federation.Pair) Line {
	switch {
	case p.From <= firstDay && p.Until == "":
		return line("without a time limit", "不限期")
	case p.From <= firstDay:
		return line("until %s", "至 %s", p.Until)
	case p.Until == "":
		return line("from %s, with no last day", "自 %s 起，无最后一日", p.From)
	}
	return line("from %s to %s", "自 %s 至 %s", p.From, p.Until)
}

func hasEnded(p federation.Pair, today string) bool { return p.Until != "" && p.Until < today }

// describeEntry says what the entry p does to a pair that had the days of old. An old pair without days had no limit.
func describeEntry(old, p federation.Pair, today string) Line {
	say := func(en, zh string, detail Line) Line {
		head := line("pair %s-%s ", "开通对 %s-%s ", p.A, p.B)
		return Line{EN: head.EN + fmt.Sprintf(en, detail.EN), ZH: head.ZH + fmt.Sprintf(zh, detail.ZH)}
	}
	wasOpen, last := old.From <= today && !hasEnded(old, today), Line{EN: p.Until, ZH: p.Until}
	switch {
	case hasEnded(p, today) && hasEnded(old, today):
		return say("is closed: its last day is %s", "已关闭：最后一日为 %s", last)
	case hasEnded(p, today):
		return say("CLOSES: its last day is %s. Payments in progress still finish", "关闭：最后一日为 %s，未了业务仍可办结", last)
	case !wasOpen:
		return say("opens %s", "开通，%s", describeDays(p))
	case p.From > today:
		return say("CLOSES, and opens again only %s", "关闭，之后重新开通：%s", describeDays(p))
	case p.Until != "":
		return say("stays open until %s, and then CLOSES", "保持开通至 %s，之后关闭", last)
	}
	return say("stays open %s", "保持开通，%s", describeDays(p))
}

func pairChanges(before, after federation.DirectoryData) []Line {
	c := federation.ComparePairs(&before, &after)
	today := after.Issued.UTC().Add(chinaOffset).Format(time.DateOnly)
	old := make(pairTable, len(before.Pairs))
	for _, p := range before.Pairs {
		old.set(p.A, p.B, p.From, p.Until)
	}
	var listed, redated []federation.Pair
	for _, p := range c.Redated {
		if _, had := old[pairKey(p.A, p.B)]; !had && p.IsUnlimited(after.Issued) {
			listed = append(listed, p)
		} else {
			redated = append(redated, p)
		}
	}
	closed := federation.Pair{From: federation.NeverOpen, Until: federation.NeverOpen}
	named := func(en, zh string) func(federation.Pair) Line {
		return func(p federation.Pair) Line { return line(en, zh, p.A, p.B) }
	}
	return slices.Concat(
		listPairs(c.Added, func(p federation.Pair) Line { return describeEntry(closed, p, today) }),
		listPairs(redated, func(p federation.Pair) Line { return describeEntry(old[pairKey(p.A, p.B)], p, today) }),
		summarizePairs(listed, "pairs that stay open and get an entry", "保持开通并新增条目的开通对"),
		summarizePairs(c.Opened, "pairs that OPEN without an entry, because both members are open and read an inbox",
			"双方均为开通状态且使用收件箱，无需条目即开通的开通对"),
		summarizePairs(c.KeptClosed, "pairs that get an entry to keep them closed", "新增条目以保持关闭的开通对"),
		summarizePairs(c.Unlisted, "pairs that stay open and no longer need an entry", "保持开通且不再需要条目的开通对"),
		summarizePairs(c.Suspended, "pairs without an entry that are closed until both members are open",
			"没有条目、须双方均为开通状态才开通的开通对"),
		listPairs(c.Reopened, named("pair %s-%s OPENS without a time limit, because its entry is removed",
			"开通对 %s-%s 的条目被移除，因此无限期开通")),
		listPairs(c.Cut, named("pair %s-%s is removed: payments in progress cannot be completed",
			"开通对 %s-%s 被移除：未了业务无法结束")),
	)
}

// protocolChanges describes a change of a member's protocol, and what must be true before it is published.
func protocolChanges(before, after federation.Member) []Line {
	if before.Protocol == after.Protocol {
		return nil
	}
	out := []Line{line("%s: protocol changes from %d to %d", "%s：协议版本由 %d 改为 %d",
		after.Code, before.Protocol, after.Protocol)}
	switch inbox := federation.InboxPrefix + string(after.Code); {
	case after.HasInbox() && !before.HasInbox():
		out = append(out, line("%s: before you publish, all its nodes must run 0.6.0 or later, and its "+
			"inbox %s and ACLs must exist. Otherwise its peers reject its messages",
			"%s：发布前，其全部节点须运行 0.6.0 或更高版本，收件箱 %s 及 ACL 须已创建，否则对端将拒收其消息",
			after.Code, inbox))
	case before.HasInbox() && !after.HasInbox():
		out = append(out, line("%s: no longer reads %s. DO NOT SIGN: its payments with other regions would stop",
			"%s：不再读取 %s。请勿签署：该统筹区与其他统筹区之间的支付将停止", after.Code, inbox))
	}
	return out
}
