package clearing

// This file describes the trail from a payment to its days, settlements, transfers and bank entries.

import (
	"cmp"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/internal/bilingual"
)

// DescribeTrail returns nil if a payment has moved no money between this region and another one.
func (c *Clearer) DescribeTrail(v ledger.View, paymentID string) (*admin.Trail, error) {
	trails, err := v.ListTrails(c.Self, paymentID)
	if err != nil || len(trails) == 0 {
		return nil, err
	}
	book, err := bank.ReadBook(v, c.Ledger.InForce())
	s := &statement{Clearer: c, v: v, book: book, own: map[*ledger.Clearing][]*ledger.OwnTransfer{}}
	for _, t := range book.Transfers {
		s.own[t.Of] = append(s.own[t.Of], t)
	}
	out := &admin.Trail{Movements: make([]admin.TrailMovement, len(trails))}
	for i := range book.Clearings {
		r := &book.Clearings[i]
		var peers []federation.Region
		for n := range trails {
			if d := &trails[n].PairDay; r.HasDay(c.Self, d) {
				peers, out.Movements[n].Rounds = append(peers, d.Peer), append(out.Movements[n].Rounds, r.ID)
			}
		}
		if len(peers) > 0 {
			round, unread := s.describeTrailRound(r, peers)
			out.Rounds, err = append(out.Rounds, round), errors.Join(err, unread)
		}
	}
	for i := range trails {
		describeMovement(&trails[i], &out.Movements[i])
	}
	return out, err
}

func wordsOf(texts ...bilingual.Text) admin.Words {
	all := bilingual.Concat(texts...)
	return admin.Words(all)
}

func describeMovement(t *ledger.Trail, out *admin.TrailMovement) {
	out.ID, out.Refund, out.Peer, out.Amount = t.ID, t.IsRefund(), string(t.PairDay.Peer), t.Amount.String()
	out.Day, out.DayState = t.Day.String(), t.PairDay.State()
	kind := bilingual.Format("capture", "扣款")
	if out.Refund {
		kind = bilingual.Format("refund", "退费")
	}
	texts := []bilingual.Text{bilingual.Format("The %s of ¥%s counts in the business day %s with %s. ",
		"%s %s 元计入 %s 与 %s 的业务日。", kind, out.Amount, out.Day, out.Peer), {
		EN: "The day is not signed yet", ZH: "该日尚未签署",
	}}
	switch out.DayState {
	case ledger.DayClosed:
		texts[1] = bilingual.Format("The day is signed by both regions", "该日已由双方签署")
	case ledger.DayDiffering:
		texts[1] = bilingual.Format("The day is unsigned because of differences", "该日因存在差异而未签署")
	}
	for _, id := range out.Rounds {
		texts = append(texts, bilingual.Format(", and is in %s", "，已纳入 %s", id))
	}
	switch {
	case len(out.Rounds) > 0:
	case t.PairDay.ViaCenter:
		texts = append(texts, bilingual.Format(", and waits for the center's settlement", "，等待清算中心结算"))
	default:
		texts = append(texts, bilingual.Format(", and waits for clearing", "，等待清算"))
	}
	out.What = wordsOf(append(texts, bilingual.Format(".", "。"))...)
}

func (s *statement) describeTrailRound(r *ledger.Clearing, peers []federation.Region) (admin.TrailRound, error) {
	out := admin.TrailRound{ID: r.ID, Month: ledger.FormatMonth(r.Month), Why: r.Verdict.Why}
	what, carrying := bilingual.Format("Round %s of %s", "%[2]s 的清算批次 %[1]s", r.ID, out.Month), r.Transfers
	none := bilingual.Format("No transfer is needed, because the net position is zero.", "净头寸为零，无需划款。")
	if r.Settlement != nil {
		h := &r.Settlement.Head
		out.Settlement, carrying = h.Number, h.ListTransfersWith(s.Self, peers)
		what = bilingual.Format("Settlement %s of %s by the center %s", "清算中心 %[3]s 对 %[2]s 的结算 %[1]s", r.ID, out.Month,
			h.Center)
		if route := h.FindRoute(s.Self); route.Left {
			none = bilingual.Format("The successor %s takes over this region's position.", "本统筹区的头寸由 %s 承继。", route.Via)
		}
	}
	if !r.Verdict.IsPayable() {
		what = bilingual.Format("%s, not payable (%s)", "%s，不得付款（%s）", what,
			bilingual.Text{EN: out.Why, ZH: cmp.Or(tableWords[out.Why], out.Why)})
	}
	all, err := s.describeTransfers(r)
	for _, t := range s.own[r] {
		if slices.Contains(carrying, t.Transfer) {
			x := all[slices.IndexFunc(all, func(x admin.ClearingTransfer) bool { return x.Reference == t.Reference })]
			out.Transfers, out.Steps = append(out.Transfers, x), append(out.Steps, listTransferSteps(&x)...)
		}
	}
	if out.What = wordsOf(what); len(out.Steps) == 0 {
		out.Steps = []admin.Words{wordsOf(none)}
	}
	return out, err
}

var trailStates = map[string]bilingual.Text{
	admin.TransferWaiting:   {EN: "It waits until the payer has collected the money.", ZH: "待付款方收齐后再付。"},
	admin.TransferDue:       {EN: "It is due.", ZH: "待付。"},
	admin.TransferPaid:      {EN: "It is paid, and the payee has not confirmed it yet.", ZH: "已付，收款方尚未确认。"},
	admin.TransferConfirmed: {EN: "It is confirmed.", ZH: "已到账。"},
	admin.TransferStopped:   {EN: "It must not be paid.", ZH: "不得付款。"},
}

var trailIssues = map[string]bilingual.Text{
	ledger.IssuePartial:  {EN: " The bank has moved only a part.", ZH: "银行只划转了一部分。"},
	ledger.IssueDouble:   {EN: " The bank has moved too much.", ZH: "银行划转的金额过多。"},
	ledger.IssueReturned: {EN: " Money has been returned.", ZH: "款项被退回。"},
}

func listTransferSteps(x *admin.ClearingTransfer) []admin.Words {
	texts := []bilingual.Text{bilingual.Format("Transfer %s: %s pays %s ¥%s. ", "划款 %s：%s 付给 %s %s 元。", x.Reference,
		x.From, x.To, x.Amount), trailStates[x.State], trailIssues[x.Issue]}
	if x.PossiblyPaid {
		texts = append(texts, bilingual.Format(" It may already have been paid.", "此前可能已经支付。"))
	}
	steps, own := []admin.Words{wordsOf(texts...)}, x.Paid
	for _, e := range x.Entries {
		way, void := bilingual.Format("paid", "付出"), bilingual.Text{}
		if e.Incoming {
			way = bilingual.Format("received", "收到")
		}
		if e.Void {
			void = bilingual.Format(" Two operators have taken it out.", "已由两名操作员剔除。")
		}
		steps = append(steps, wordsOf(bilingual.Format("Bank entry %q of %s: %s ¥%s.", "银行流水 %q（%s）：%s %s 元。", e.Serial,
			e.Day, way, e.Amount), void))
	}
	if x.Incoming {
		own = x.Received
	}
	switch {
	case len(x.Entries) > 0:
	case own.Reference != "":
		steps = append(steps, wordsOf(bilingual.Format(
			"This region has confirmed the bank reference %q, but has matched no bank entry.",
			"本统筹区已确认银行流水号 %q，但尚未匹配银行流水。", own.Reference)))
	default:
		steps = append(steps, admin.Words{EN: "No bank entry is matched yet.", ZH: "尚未匹配银行流水。"})
	}
	return steps
}
