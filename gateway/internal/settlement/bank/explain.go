package bank

// This file explains an open entry to a clerk, and names the decisions that may be right.

import (
	"cmp"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// label is a word with which banks name the kind of a row. It never decides anything.
type label struct{ word, meaning string }

// An entry keeps the first of these words that its remark has. Any other text may name a person.
var labels = []label{
	{"退汇手续费", "fee for a return"},
	{"退汇", "returned transfer"},
	{"退回", "sent back"},
	{"退票", "rejected payment"},
	{"冲正", "reversal"},
	{"退款", "refund"},
	{"手续费", "fee"},
	{"拨款", "funding"},
	{"利息", "interest"},
	{"批量", "batch"},
}

func lookUpLabel(text string) label {
	for _, l := range labels {
		if strings.Contains(text, l.word) {
			return l
		}
	}
	return label{}
}

func say(en, zh string, args ...any) admin.Words {
	text := bilingual.Format(en, zh, args...)
	return admin.Words(text)
}

var causes = map[string]bilingual.Text{
	WhyNoReference: {EN: "its remark has no complete reference", ZH: "附言中没有完整的参考码"},
	WhyUnknown:     {EN: "this region had no transfer with its reference", ZH: "本统筹区当时没有该参考码的划款"},
	WhySeveral:     {EN: "its remark has several references", ZH: "附言中有多个参考码"},
	WhyAccount:     {EN: "it lacks the account of the transfer's other region", ZH: "对方账号缺失，或不属于该划款的对方统筹区"},
	WhyAmount:      {EN: "its amount is not what the transfer lacks", ZH: "金额与该划款未结的金额不符"},
	WhyOpposite:    {EN: "the money moved against the transfer's direction", ZH: "资金方向与该划款相反"},
	WhyRepeated:    {EN: "the transfer has had this amount before", ZH: "该划款已有过相同金额的流水"},
	WhyEarly:       {EN: "it is older than the payment list", ZH: "扣款早于付款清单"},
	WhyDoNotPay:    {EN: "its transfer must not be paid yet", ZH: "该划款暂不得付款"},
	WhySerial:      {EN: "its serial number confirms another transfer", ZH: "该流水号已用于确认其他划款"},
	WhyTooMany:     {EN: "its transfer has too many entries", ZH: "该划款的流水过多"},
	WhyRest:        {EN: "only a part of it has been assigned", ZH: "此前只认定了其中一部分"},
	WhyReversed:    {EN: "operators have undone its match or their decision", ZH: "操作员已撤回其匹配或认定"},
}

// ExplainWhy says why an entry is open, as a clause.
func ExplainWhy(why string) bilingual.Text {
	return cmp.Or(causes[why], bilingual.Format("it fits no transfer", "与各笔划款均不相符"))
}

func (b *Book) nameOtherSide(e *ledger.BankEntry) bilingual.Text {
	if e.Account == "" {
		return bilingual.Format("an account that the statement does not name", "对账单未注明的账户")
	}
	for _, region := range lists.Keys(b.accounts) {
		if b.isAccountOf(e.Account, region) {
			return bilingual.Format("account %s of %s", "%[2]s的账户 %[1]s", e.Account, b.NameRegion(region))
		}
	}
	return bilingual.Format("account %s, which belongs to no member", "非成员账户 %s", e.Account)
}

// explainEntry says what the bank's row is, and why it does not count.
func (b *Book) explainEntry(e *ledger.BankEntry) []admin.Words {
	en, zh := "On %s, the bank paid ¥%s to %s.", "%s 银行支出 ¥%s，付至%s。"
	if e.Incoming {
		en, zh = "On %s, the bank received ¥%s from %s.", "%s 银行收入 ¥%s，来自%s。"
	}
	all := []admin.Words{say(en, zh, e.Day, e.Amount, b.nameOtherSide(e))}
	if e.Label != "" {
		word := bilingual.Text{EN: e.Label + " (" + lookUpLabel(e.Label).meaning + ")", ZH: e.Label}
		all = append(all, say("The row says %s.", "银行注明“%s”。", word))
	}
	if e.Remark != "" {
		all = append(all, say("It quotes %s.", "附言含参考码 %s。", e.Remark))
	}
	all = append(all, say("¥%s was not counted, because %s.", "¥%s 未计入，因为%s。", e.SumOpen(), ExplainWhy(e.Why)))
	if b.nameRepeated(e) != nil {
		all = append(all, say("Its amount is the total of a payment list, a copy or an earlier batch. Ask the bank whether "+
			"it has paid those orders, perhaps for the second time.", "该金额等于某份付款清单、副本或此前一笔批量扣款的合计。请向银行核实是否支付了这些指令，是否属于重复支付。"))
	}
	if t := b.transfers[e.Remark]; t != nil && e.Incoming {
		for _, debit := range b.listDismissed(t) {
			if debit.Amount == e.Amount {
				all = append(all, admin.Words(describeDismissed(debit)))
			}
		}
	}
	if twins := b.ListTwins(e); len(twins) > 0 {
		all = append(all, say("%d entries have this day, amount and reference, such as the one with the serial number %s. "+
			"Ask the bank how many such rows it has booked. If it has fewer, the rest are from a second download, and are "+
			"other business.", "日期、金额和参考码与此相同的流水共有 %d 笔，例如流水号 %s。请向银行核实实际有几笔；多出的是重复导出，应认定为其他业务。",
			len(twins)+1, twins[0].Serial))
	}
	return all
}

// namePaid says what an entry pays if it is a payment: the transfers that it names, or else the only transfer, list or
// earlier batch with its amount. Otherwise it returns the placeholder TARGET.
func (b *Book) namePaid(e *ledger.BankEntry, transfers []*ledger.OwnTransfer) string {
	var named, fitting []string
	for _, t := range transfers {
		lacks := t.Amount - t.Book.SumAllocated()
		isNamed := names(e, t) && (e.Transfer != t.Reference || lacks > 0)
		switch {
		case t.Incoming != e.Incoming, !t.IsPayable(), !isNamed && lacks != e.SumOpen(), !b.fitsAccount(t, e):
		case isNamed:
			named = append(named, t.Reference)
		default:
			fitting = append(fitting, t.Reference)
		}
	}
	for list, unpaid := range b.lists {
		if list != "" && !e.Incoming && unpaid == e.SumOpen() && len(b.listOrders(list)) > 1 {
			fitting = append(fitting, list)
		}
	}
	fitting = append(fitting, b.nameRepeated(e)...)
	switch {
	case len(named) > 0 && len(named) <= len(strings.Fields(e.Remark)): // A cut reference can fit several.
		return strings.Join(named, ",")
	case len(named) == 0 && len(fitting) == 1:
		return fitting[0]
	}
	return anyTarget
}

// The placeholders that the clerk must replace.
const (
	anyTarget = "TARGET"
	anyOrder  = "ORDER"
)

// nameRepeated returns the shares of the paid batch that an entry may repeat, as one target, or nothing.
func (b *Book) nameRepeated(e *ledger.BankEntry) []string {
	var shares []string
	var sum money.Amount
	isPaid := false
	for _, t := range b.Transfers {
		if share := b.findRepeatedShare(e, t); share > 0 {
			shares, sum = append(shares, t.Reference+":"+share.String()), sum+share
			isPaid = isPaid || t.Book.SumAllocated() > 0
		}
	}
	switch {
	case !isPaid:
		return nil
	case sum != e.Amount:
		return []string{anyTarget}
	}
	return []string{strings.Join(shares, ",")}
}

// adviseReturn names the payment that an entry returns if it is a return, or else the placeholder ORDER.
func (b *Book) adviseReturn(e *ledger.BankEntry, paid []returnable) admin.BankAdvice {
	fitting := slices.DeleteFunc(slices.Clone(paid), func(p returnable) bool {
		return !names(e, p.of) && (e.Remark != "" || !b.isWithPeer(p.of, e)) || !b.fitsAccount(p.of, e)
	})
	// An exact amount rules out the payments of other amounts.
	isRival := func(p returnable) bool {
		return p.of != fitting[0].of && (fitting[0].paid != e.SumOpen() || p.paid == e.SumOpen())
	}
	if len(fitting) == 0 || slices.ContainsFunc(fitting, isRival) {
		return admin.BankAdvice{As: admin.AsReturn, Of: anyOrder, Effect: say(
			"Choose this only if the bank confirms that a clearing payment has come back, and say which one. Its payer "+
				"must then pay the amount again.", "仅当银行确认某笔清算付款被退回时才选此项，并指明是哪一笔。付款方须再次支付该金额。")}
	}
	p := fitting[0]
	then := bilingual.Format("The next payment list orders the amount again.", "下一份付款清单将再次列入该金额。")
	if p.of.Incoming {
		then = bilingual.Format("The other region then owes the amount again, unless it was an excess.",
			"除多付的部分外，对方须再次支付该金额。")
	} else if b.MayHaveCopy(p.of) {
		then = bilingual.Format("It is ordered again only after you also confirm that no copy of the list was paid.",
			"还须确认清单的副本未付，该金额才会再次列入清单。")
	}
	advice := admin.BankAdvice{As: admin.AsReturn, Of: p.id, Effect: say(
		"Choose this if the payment %s of ¥%s has come back. %s", "如 %s 的 ¥%s 付款被退回，请选此项。%s", p.id, p.paid, then)}
	if p.paid > e.SumOpen() && e.Incoming {
		advice.Of += ":FEE"
	}
	return advice
}

// advise lists every decision that an open entry's direction allows. paid has what the entry can return. Only the bank
// knows which one is right, so the order is always the same, and each states its condition.
func (b *Book) advise(e *ledger.BankEntry, transfers []*ledger.OwnTransfer, paid []returnable) []admin.BankAdvice {
	var all []admin.BankAdvice
	if len(paid) > 0 {
		all = append(all, b.adviseReturn(e, paid))
	}
	if slices.ContainsFunc(b.Transfers, func(t *ledger.OwnTransfer) bool { return t.Incoming == e.Incoming }) {
		all = append(all, admin.BankAdvice{As: admin.AsPayment, Of: b.namePaid(e, transfers), Effect: say(
			"Choose this if the money really moved between the regions for one or more transfers. It then counts as paid, "+
				"and the payee must return any excess.",
			"如该款项确为统筹区之间的一笔或多笔划款，请选此项。该金额将记为已结，多付的部分须由收款方退回。")})
	}
	counted := slices.DeleteFunc(b.ListTwins(e), func(twin *ledger.BankEntry) bool { return twin.Transfer == "" })
	for i := 0; i < len(all) && len(counted) > 0; i++ {
		all[i].Effect = say("ONLY if the bank has booked more such rows than the %d that already count. %s",
			"仅当银行实际记账的笔数多于已计入的 %d 笔时适用。%s", len(counted), bilingual.Text(all[i].Effect))
	}
	return append(all, admin.BankAdvice{As: admin.AsOther, Effect: say(
		"Choose this for funding, a fee, other business, or a row that was matched before. No transfer changes.",
		"如为财政拨款、手续费、其他业务或已匹配过的同一笔流水，请选此项。各笔划款均不受影响。")})
}
