package root

// This file opens and closes pairs, and changes the protocol of members. Two open members with inboxes are open to each
// other without an entry, so these functions add and remove entries to keep each pair as it was asked for.

import (
	"cmp"
	"maps"
	"slices"

	"gongji/federation"
)

// pairTable has the pair entries of a draft while they are being changed.
type pairTable map[[2]federation.Region]federation.Pair

func pairKey(a, b federation.Region) [2]federation.Region {
	return [2]federation.Region{min(a, b), max(a, b)}
}

func (t pairTable) set(a, b federation.Region, from, until string) {
	t[pairKey(a, b)] = federation.Pair{A: min(a, b), B: max(a, b), From: from, Until: until}
}

// editPairs calls edit for a member and each other member, and then stores the table in the draft.
func editPairs(
	d *federation.DirectoryData, code federation.Region, edit func(t pairTable, m, other federation.Member),
) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	t := make(pairTable, len(d.Pairs))
	for _, p := range d.Pairs {
		t.set(p.A, p.B, p.From, p.Until)
	}
	for _, other := range d.Members {
		if other.Code != code {
			edit(t, *m, other)
		}
	}
	d.Pairs = slices.AppendSeq(make([]federation.Pair, 0, len(t)), maps.Values(t))
	sortPairs(d)
	return nil
}

func sortPairs(d *federation.DirectoryData) {
	slices.SortFunc(d.Pairs, func(x, y federation.Pair) int {
		return cmp.Or(cmp.Compare(x.A, y.A), cmp.Compare(x.B, y.B))
	})
}

func findPair(d *federation.DirectoryData, a, b federation.Region) int {
	return slices.IndexFunc(d.Pairs, func(p federation.Pair) bool { return pairKey(p.A, p.B) == pairKey(a, b) })
}

// OpenPair allows payments between two members from the first to the last day in China, both included. An empty last
// day means no end. The dates replace those of an existing entry. They also apply to members with inboxes.
func OpenPair(d *federation.DirectoryData, p federation.Pair) error {
	p.A, p.B = min(p.A, p.B), max(p.A, p.B)
	for _, code := range []federation.Region{p.A, p.B} {
		if _, err := findMember(d, code); err != nil {
			return err
		}
	}
	if p.A == p.B || p.From <= federation.NeverOpen && p.Until != "" || p.Until != "" && p.Until < p.From {
		return refuse("a pair needs two different members, and a first day that is after 1970-01-01 and not after its "+
			"last day", "开通对须为两个不同的成员，首日须晚于 1970-01-01 且不晚于最后一日")
	}
	switch i := findPair(d, p.A, p.B); {
	case i < 0:
		d.Pairs = append(d.Pairs, p)
		sortPairs(d)
	case d.Pairs[i] == p:
		return refuse("the pair %s and %s is already open on these days", "开通对 %s 与 %s 在这些日期已经开通", p.A, p.B)
	default:
		d.Pairs[i] = p
	}
	return nil
}

// OpenAll opens the pairs of a member that were never open. Between members with inboxes this needs no entry. A pilot,
// and a member without an inbox, get an entry with each open member that begins on the given day. Existing dates stay.
func OpenAll(d *federation.DirectoryData, code federation.Region, from string) error {
	return editPairs(d, code, func(t pairTable, m, other federation.Member) {
		p, listed := t[pairKey(code, other.Code)]
		switch {
		case listed && !p.IsNeverOpen():
		case m.HasInbox() && other.HasInbox() && m.State != federation.MemberPilot:
			delete(t, pairKey(code, other.Code))
		case other.State == federation.MemberOpen:
			t.set(code, other.Code, from, "")
		}
	})
}

// KeepClosed is for a member that has just received its inbox. It adds a closed entry for each pair that would
// otherwise be open without one, now or when both members are open.
func KeepClosed(d *federation.DirectoryData, code federation.Region) error {
	return editPairs(d, code, func(t pairTable, m, other federation.Member) {
		if _, listed := t[pairKey(code, other.Code)]; !listed && m.HasInbox() && other.HasInbox() {
			t.set(code, other.Code, federation.NeverOpen, federation.NeverOpen)
		}
	})
}

// firstDay is the first day of an entry for a pair that was open without one.
const firstDay = "1970-01-02"

// ClosePair sets the last day of a pair. The pair keeps or gets an entry, so that payments in progress can finish.
func ClosePair(d *federation.DirectoryData, a, b federation.Region, last string) error {
	if last < firstDay {
		return refuse("the last day must not be before %s", "最后一日不得早于 %s", firstDay)
	}
	x, errA := findMember(d, a)
	y, errB := findMember(d, b)
	if err := cmp.Or(errA, errB); err != nil {
		return err
	}
	if a == b {
		return refuse("a pair needs two different members; check the codes", "开通对须为两个不同的成员；请核对代码")
	}
	i := findPair(d, a, b)
	if i < 0 {
		if !x.HasInbox() || !y.HasInbox() {
			return refuse("the pair %s and %s is not open, so there is nothing to close; gateway directory show lists pairs",
				"开通对 %s 与 %s 未开通，无需关闭；可用 gateway directory show 查看开通对", a, b)
		}
		if x.State == federation.MemberPilot || y.State == federation.MemberPilot {
			// The pair is not open, and its entry must not open it until the last day.
			d.Pairs = append(d.Pairs, federation.Pair{
				A: min(a, b), B: max(a, b), From: federation.NeverOpen, Until: federation.NeverOpen,
			})
			sortPairs(d)
			return nil
		}
		return OpenPair(d, federation.Pair{A: a, B: b, From: firstDay, Until: last})
	}
	p := &d.Pairs[i]
	if p.IsNeverOpen() {
		return refuse("the pair %s and %s was never open; use open-pair to open it for some days",
			"开通对 %s 与 %s 从未开通；如需开通一段时间，请使用 open-pair", p.A, p.B)
	}
	if p.Until == last {
		return refuse("%s is already the last day of the pair %s and %s", "%s 已是开通对 %s 与 %s 的最后一日", last, p.A, p.B)
	}
	p.Until = last
	p.From = min(p.From, last) // a pair that was to open later has had no day
	return nil
}

// CheckProtocol returns ErrDraft for any protocol but the one in which a member reads an inbox.
func CheckProtocol(protocol uint16) error {
	if protocol == federation.ProtocolInbox {
		return nil
	}
	return refuse("regions connect only through inboxes, so the protocol must be %d",
		"统筹区之间只通过收件箱连接，因此协议版本必须是 %d", federation.ProtocolInbox)
}

// SetProtocol gives a member an inbox, and opens or closes no pair. The member keeps its entries, and its other pairs
// stay closed.
func SetProtocol(d *federation.DirectoryData, code federation.Region, protocol uint16) error {
	m, err := findMember(d, code)
	if err = cmp.Or(err, CheckProtocol(protocol)); err != nil {
		return err
	}
	if m.HasInbox() {
		return refuse("%s already has protocol %d", "%s 的协议版本已是 %d", code, m.Protocol)
	}
	m.Protocol = protocol
	return KeepClosed(d, code)
}

// PrunePairs removes the entries whose removal changes nothing, and returns their number. Such an entry has begun and
// has no last day, and both members are open and read an inbox. They must also do so in previous, the published
// version, because regions need their entries while they change over. previous is empty before the first version.
func PrunePairs(d *federation.DirectoryData, previous federation.DirectoryData) int {
	ready := map[federation.Region]bool{}
	for _, m := range d.Members {
		old, err := findMember(&previous, m.Code)
		ready[m.Code] = m.IsOpenToAll() && (err != nil || old.HasInbox())
	}
	count := len(d.Pairs)
	d.Pairs = slices.DeleteFunc(d.Pairs, func(p federation.Pair) bool {
		return ready[p.A] && ready[p.B] && p.IsUnlimited(d.Issued)
	})
	return count - len(d.Pairs)
}
