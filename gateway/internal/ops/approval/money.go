package approval

// This file summarizes the acts that move money, or change what regions owe each other.

import (
	"cmp"
	"maps"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/bookentry"
)

var entryKinds = map[ledger.EntryKind]admin.Words{
	ledger.EntryCredit:      say("credit", "划入"),
	ledger.EntrySpend:       say("own spending", "本人支出"),
	ledger.EntryCorrectUp:   say("upward correction", "更正增加"),
	ledger.EntryCorrectDown: say("downward correction", "更正减少"),
	ledger.EntryClose:       say("account closure and payout", "销户清退"),
	ledger.EntryRename:      say("change of name", "更名"),
}

func (r Reader) summarizeEntries(c *ledger.PostEntries) (*admin.ActSummary, error) {
	s := newSummary(say("post entries to accounts", "登记账务"), say(
		"Balances change immediately. A posted entry cannot be deleted, only corrected by another entry.",
		"批准后余额立即变动。已登记的账务无法删除，只能另行更正。"))
	items := make([]item, 0, len(c.Entries))
	totals := make(map[ledger.EntryKind]*total)
	for kind, name := range entryKinds {
		totals[kind] = &total{name: say("Total for %s", "%s", name)}
	}
	accounts := map[string]money.Amount{}
	for i := range c.Entries {
		e := &c.Entries[i]
		line, err := r.describeEntry(e)
		if err != nil {
			return nil, err
		}
		items = append(items, line)
		cmp.Or(totals[e.Kind], new(total)).add(line.amount)
		accounts[e.Person.Number] += line.amount
	}
	s.Facts = listTotals(totals[ledger.EntryClose], totals[ledger.EntryCorrectUp], totals[ledger.EntryCorrectDown],
		totals[ledger.EntryCredit], totals[ledger.EntrySpend], totals[ledger.EntryRename])
	s.Facts = append(s.Facts, say("Accounts: %d, with up to ¥%s for one account", "涉及 %d 个账户，单个账户最多 ¥%s",
		len(accounts), slices.Max(slices.AppendSeq([]money.Amount{0}, maps.Values(accounts)))))
	if totals[ledger.EntryClose].count > 0 {
		s.Irreversible = say(
			"Closing an account pays out its whole balance at the time of approval, and cannot be undone. %s",
			"销户将清退批准时的全部余额，且无法撤销。%s", s.Irreversible)
	}
	return addItems(s, items), nil
}

func (r Reader) describeEntry(e *ledger.Entry) (item, error) {
	amount, err := r.findEntryAmount(e)
	if err != nil {
		return item{}, err
	}
	words := say("¥%s %s, entry %s", "¥%s %s，流水号 %s", amount, entryKinds[e.Kind], e.Number)
	if e.Corrects != "" {
		words = say("%s, corrects %s", "%s，原流水号 %s", words, e.Corrects)
	}
	if !r.WithPersons {
		return item{amount, words}, nil
	}
	who, err := r.View.Person(e.Person.Number)
	if who != nil {
		words = say("%s, %s %s", "%s，%s %s", words, who.MaskedName, who.MaskedNumber)
	}
	if e.Reason != "" {
		words = say("%s, remark %q", "%s，事由 %q", words, e.Reason)
	}
	return item{amount, words}, err
}

// findEntryAmount looks up the amount of a closing, which names none: what it paid out, or else today's balance.
func (r Reader) findEntryAmount(e *ledger.Entry) (money.Amount, error) {
	if e.Kind != ledger.EntryClose {
		return e.Amount, nil
	}
	made, err := r.View.Entry(e.Number)
	if err != nil {
		return 0, err
	}
	if made != nil && made.Kind == e.Kind && made.Person == e.Person.Number {
		return made.Moved, nil
	}
	account, _, err := r.View.Account(e.Person.Number)
	return account.Balance, err
}

// describeResults counts the posted entries, and names each rejected one.
func describeResults(c *ledger.PostEntries, parts []state.Part) []admin.Words {
	var rejected []admin.Words
	repeated := 0
	for i, part := range parts[:min(len(parts), len(c.Entries))] {
		if result := bookentry.ResultOf(c.Entries[i].Number, part); result.Reason != nil {
			rejected = append(rejected, say("Entry %s was not posted: %s", "流水号 %s 未登记：%s", result.Number,
				admin.Words(*result.Reason)))
		} else if part.Replay {
			repeated++
		}
	}
	return slices.Insert(rejected, 0, say("Posted: %d, already posted: %d, rejected: %d", "已登记 %d 笔，重复 %d 笔，被拒绝 %d 笔",
		len(parts)-repeated-len(rejected), repeated, len(rejected)))
}

func (r Reader) summarizeRelease(c *ledger.ForceRelease) (*admin.ActSummary, error) {
	s := newSummary(say("force the release of hold %s", "强制解冻 %s", c.HoldID), say(
		"A release cannot be undone. If the visit region has settled the bill, this region owes it the money. Get its "+
			"written confirmation first.", "解冻后无法撤销。如就医地已结算，本统筹区将欠其该款项。请先取得对方的书面确认。"))
	h, err := r.View.Hold(c.HoldID)
	if h == nil {
		s.Facts = []admin.Words{say("This region has no such hold.", "本统筹区没有该笔冻结。")}
		return s, err
	}
	s.Title, s.Count, s.Sum = say("%s (¥%s)", "%s（¥%s）", s.Title, h.Amount), 1, h.Amount.String()
	s.Facts = []admin.Words{
		say("Payment %s in region %s", "支付 %s，就医地 %s", h.PaymentID, h.Origin),
		say("Current state of the hold: %s", "冻结当前状态：%s", h.State),
	}
	return s, nil
}

func (r Reader) summarizeAmendments(c *ledger.AmendDays) *admin.ActSummary {
	items := make([]item, 0, len(c.Amendments))
	var receivable money.Amount
	dropped, added := newTotal("Movements that are removed", "删除的记录"), newTotal("Movements that are added", "补记的记录")
	resized := newTotal("Amounts that change, by their differences", "金额变更的记录（按差额计）")
	moved := newTotal("Movements that only change their day", "仅变更业务日的记录")
	for _, a := range c.Amendments {
		switch was, is := a.Old.Amount, a.New.Amount; {
		case is == 0:
			dropped.add(was)
		case was == 0:
			added.add(is)
		case was != is:
			resized.add(max(is-was, was-is))
		default:
			moved.add(is)
		}
		change := a.New.Owed() - a.Old.Owed()
		if a.New.Origin() != r.InForce.Self {
			change = -change
		}
		receivable += change
		items = append(items, item{
			max(a.Old.Amount, a.New.Amount),
			say("%s: %s → %s", "%s：%s → %s", a.New.ID, describeMovement(a.Old), describeMovement(a.New)),
		})
	}
	net := say("The net amount between the two regions does not change.", "双方的应收应付净额不变。")
	if receivable > 0 {
		net = say("This region receives ¥%s more, or pays that much less.", "本统筹区多收或少付 ¥%s。", receivable)
	} else if receivable < 0 {
		net = say("This region receives ¥%s less, or pays that much more.", "本统筹区少收或多付 ¥%s。", -receivable)
	}
	return addItems(newSummary(say("accept the movements as region %s has recorded them", "采用统筹区 %s 的对账记录", c.Peer), say(
		"Once their days are closed, these movements are signed and cleared, and cannot be changed. No citizen's account "+
			"is adjusted.", "业务日关账后即按此签署并清算，不能再修改。参保人账户不会随之变动。"),
		append(listTotals(dropped, added, resized, moved), net)...), items)
}

func describeMovement(m ledger.PairMovement) admin.Words {
	switch {
	case m.Amount == 0:
		return say("no record", "无记录")
	case m.Of != m.Day:
		return say("¥%s on %s (corrects %s)", "¥%s，计入 %s（更正 %s）", m.Amount, m.Day, m.Of)
	}
	return say("¥%s on %s", "¥%s，计入 %s", m.Amount, m.Day)
}

func (r Reader) summarizeTransfers(c *ledger.MarkTransfers) (*admin.ActSummary, error) {
	round, err := r.View.Round(c.ID)
	if err != nil {
		return nil, err
	}
	transfers := cmp.Or(round, new(ledger.Round)).Transfers
	var items []item
	for _, m := range c.Marks {
		if m.Transfer < 0 || m.Transfer >= len(transfers) {
			continue
		}
		t, how := transfers[m.Transfer], say("paid", "已付款")
		if m.Received {
			how = say("received", "已收款")
		}
		items = append(items, item{t.Amount, say("¥%s %s, from %s to %s, bank reference %q", "¥%s %s，%s → %s，银行流水号 %q",
			t.Amount, how, t.From, t.To, m.Reference)})
	}
	return addItems(newSummary(say("confirm a transfer of clearing round %s", "确认清算批次 %s 的转账", c.ID), say(
		"The confirmation is signed and sent to the other region, and cannot be withdrawn. Compare it with the bank's "+
			"record first.", "确认经签名后发送给对方，无法撤回。请先与银行回单核对。")), items), nil
}

func (r Reader) summarizeDifferences(c *ledger.AcceptDifferences) (*admin.ActSummary, error) {
	var items []item
	lacking := newTotal("Differences in which this region has the lower amount", "本方金额较小的差异")
	exceeding := newTotal("Differences in which this region has the higher amount", "本方金额较大的差异")
	inState := newTotal("Differences only in the state", "仅状态不同的差异")
	err := r.View.Differences(c.Peer, func(d *ledger.Difference) bool {
		switch {
		case d.AmountHere < d.AmountThere:
			lacking.add(d.AmountThere - d.AmountHere)
		case d.AmountHere > d.AmountThere:
			exceeding.add(d.AmountHere - d.AmountThere)
		default:
			inState.add(d.AmountHere)
		}
		items = append(items, item{max(d.AmountHere, d.AmountThere), say("%s: this region %s ¥%s, peer region %s ¥%s",
			"%s：本方 %s ¥%s，对方 %s ¥%s", d.ID, d.Here, d.AmountHere, d.There, d.AmountThere)})
		return true // the ledger keeps at most DifferencesMax
	})
	if err != nil {
		return nil, err
	}
	s := newSummary(say("accept the differences with region %s", "确认与统筹区 %s 的差异已处理", c.Peer), say(
		"New payments resume, and the acceptance cannot be withdrawn. The gateway does not correct these differences, so "+
			"they must be settled separately.", "批准后恢复新的支付，且无法撤回。网关不会纠正这些差异，须另行结清。"),
		listTotals(lacking, exceeding, inState)...)
	if slices.Contains(r.InForce.History.Unsettled, c.Peer) {
		s.Irreversible = say("New payments resume, and the acceptance cannot be withdrawn. The captures and refunds that "+
			"the peer claims for its accounts are recorded here and cleared, although no signature of this region proves "+
			"them. Compare them with the hospitals' records first. Other differences must be settled separately.",
			"批准后恢复新的支付，且无法撤回。对方声称已从其账户扣除或退回的款项将在本统筹区入账并参与清算，尽管没有本方签名可以佐证。请先与医院的记录核对。其他差异须另行结清。")
	}
	link, err := r.View.Link(c.Peer)
	if link.Recovery != nil && link.Recovery.DifferenceCount > len(items) {
		addFact(s, "%d differences were found. Only some of them are stored and included in the sums.",
			"共发现 %d 项差异，仅保存并合计了其中一部分。", link.Recovery.DifferenceCount)
	}
	return addItems(s, items), err
}
