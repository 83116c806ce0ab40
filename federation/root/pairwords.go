package root

// This file describes the pairs of a directory and their changes. A directory can have 130,816 pairs, so long lists are
// summarized.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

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
			"使用收件箱的成员 %d 个；无需条目即开通的地区对 %d 个；地区对条目 %d 条", n, unlisted, len(d.Pairs)))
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
		out = append(out, line("the same applies to %d more pairs; gateway directory show --json lists all entries",
			"另有 %d 个地区对情况相同；全部条目见 gateway directory show --json", more))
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

func pairChanges(before, after federation.DirectoryData) []Line {
	c := federation.ComparePairs(&before, &after)
	dated := func(en, zh string) func(federation.Pair) Line {
		return func(p federation.Pair) Line {
			from := p.From
			if from == firstDay {
				from = "…"
			}
			return line(en, zh, p.A, p.B, from, cmp.Or(p.Until, "…"))
		}
	}
	named := func(en, zh string) func(federation.Pair) Line {
		return func(p federation.Pair) Line { return line(en, zh, p.A, p.B) }
	}
	return slices.Concat(
		listPairs(c.Added, dated("pair %s-%s opens, %s to %s", "地区对 %s-%s 开通，%s 至 %s")),
		listPairs(c.Redated, dated("pair %s-%s is open from %s to %s", "地区对 %s-%s 开通期改为 %s 至 %s")),
		summarizePairs(c.Opened, "pairs that OPEN without an entry, because both members are open and read an inbox",
			"双方均为开通状态且使用收件箱，无需条目即开通的地区对"),
		summarizePairs(c.KeptClosed, "pairs that get an entry to keep them closed", "新增条目以保持关闭的地区对"),
		summarizePairs(c.Unlisted, "pairs that stay open and no longer need an entry", "保持开通且不再需要条目的地区对"),
		summarizePairs(c.Suspended, "pairs without an entry that are closed until both members are open",
			"没有条目、须双方均为开通状态才开通的地区对"),
		listPairs(c.Reopened, named("pair %s-%s OPENS without a time limit, because its entry is removed",
			"地区对 %s-%s 的条目被移除，因此无限期开通")),
		listPairs(c.Cut, named("pair %s-%s is removed: payments in progress cannot be completed",
			"地区对 %s-%s 被移除：未了业务无法结束")),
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
		out = append(out, line("%s: before you publish, all its nodes must run release 0.3.0 or later with effects "+
			"version 8, and its inbox %s and ACLs must exist. Otherwise its peers reject its messages",
			"%s：发布前，其全部节点须运行 0.3.0 或更新版本且效果版本为 8，收件箱 %s 及 ACL 须已创建，否则对端将拒收其消息",
			after.Code, inbox))
	case before.HasInbox() && !after.HasInbox():
		out = append(out, line("%s: no longer reads %s. Its payments wait until the pair topics and ACLs exist for "+
			"all its pairs", "%s：不再读取 %s。其所有地区对的主题及 ACL 创建之前，支付将等待", after.Code, inbox))
	case after.Protocol > before.Protocol:
		out = append(out, line("%s: before you publish, all its nodes must support this protocol. Otherwise its peers "+
			"reject its messages", "%s：发布前，其全部节点须支持该协议版本，否则对端将拒收其消息", after.Code))
	}
	return out
}
