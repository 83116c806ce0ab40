package bank

// This file explains an open entry to a clerk, and names the decisions that may be right.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// label is a word with which banks name the kind of a row. It only orders the advice, and never decides anything.
type label struct{ word, meaning, suggests string }

// An entry keeps the first of these words that its remark has. Any other text may name a person.
var labels = []label{
	{"退汇", "returned transfer", admin.AsReturn},
	{"退回", "sent back", admin.AsReturn},
	{"退票", "rejected payment", admin.AsReturn},
	{"冲正", "reversal", admin.AsReturn},
	{"退款", "refund", admin.AsReturn},
	{"手续费", "fee", admin.AsOther},
	{"拨款", "funding", admin.AsOther},
	{"利息", "interest", admin.AsOther},
	{"批量", "batch", admin.AsPayment},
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
	return admin.Words{EN: text.EN, ZH: text.ZH}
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
	return cmp.Or(causes[why], bilingual.Text{EN: "it fits no transfer", ZH: "与各笔划款均不相符"})
}

func (b *Book) nameOtherSide(e *ledger.BankEntry) bilingual.Text {
	if e.Account == "" {
		return bilingual.Format("an account that the statement does not name", "对账单未注明的账户")
	}
	for _, region := range slices.Sorted(maps.Keys(b.accounts)) {
		if b.isAccountOf(e.Account, region) {
			return bilingual.Format("account %s of region %s", "统筹区 %[2]s 的账户 %[1]s", e.Account, region)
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
	if twin := b.FindTwin(e); twin != nil {
		all = append(all, say("The entry with the serial number %s has the same day, amount and reference. Ask the bank "+
			"whether both are one row from two downloads.",
			"流水号为 %s 的流水与其日期、金额和参考码相同。请向银行核实是否为同一笔的两次导出。", twin.Serial))
	}
	return all
}

// namePaid says what an entry may pay: the transfers that it names, a list or a transfer with its amount, or else the
// placeholder TARGET. It is empty if nothing with the entry's direction is unsettled.
func (b *Book) namePaid(e *ledger.BankEntry, transfers []*ledger.OwnTransfer) string {
	var named, fitting []string
	var placeholder string
	for _, t := range transfers {
		switch {
		case t.Incoming != e.Incoming || !t.IsPayable():
		case names(e, t) && (e.Transfer != t.Reference || t.Book.SumAllocated() < t.Amount):
			named = append(named, t.Reference)
		case t.Amount-t.Book.SumAllocated() == e.SumOpen():
			fitting = append(fitting, t.Reference)
		case t.Book.SumAllocated() < t.Amount:
			placeholder = "TARGET"
		}
	}
	for list, unpaid := range b.lists {
		if list != "" && !e.Incoming && unpaid == e.SumOpen() && len(b.listOrders(list)) > 1 {
			fitting = append(fitting, list)
		}
	}
	if len(fitting) > 1 {
		fitting = []string{"TARGET"}
	}
	return cmp.Or(strings.Join(named, ","), strings.Join(fitting, ""), placeholder)
}

func (b *Book) adviseReturn(e *ledger.BankEntry, p returnable) admin.BankAdvice {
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

// advise lists the possible decisions about an open entry, the likeliest first. paid has what the entry can return.
func (b *Book) advise(e *ledger.BankEntry, transfers []*ledger.OwnTransfer, paid []returnable) []admin.BankAdvice {
	var all []admin.BankAdvice
	suggested := lookUpLabel(e.Label).suggests
	for _, p := range paid {
		if suggested == admin.AsReturn && e.Remark == "" || b.mayReturn(e, p.of) {
			all = append(all, b.adviseReturn(e, p))
			break
		}
	}
	if of := b.namePaid(e, transfers); of != "" {
		all = append(all, admin.BankAdvice{As: admin.AsPayment, Of: of, Effect: say(
			"Choose this if the money really moved between the regions for one or more transfers. It then counts as paid, "+
				"and the payee must return any excess.",
			"如该款项确为统筹区之间的一笔或多笔划款，请选此项。该金额将记为已结，多付的部分须由收款方退回。")})
	}
	other := admin.BankAdvice{As: admin.AsOther, Effect: say(
		"Choose this for funding, a fee, other business, or a row that was matched before. No transfer changes.",
		"如为财政拨款、手续费、其他业务或已匹配过的同一笔流水，请选此项。各笔划款均不受影响。")}
	if suggested == admin.AsOther || suggested == "" && e.Why == WhyAccount && e.Account != "" || e.Why == WhyRest {
		return append([]admin.BankAdvice{other}, all...)
	}
	return append(all, other)
}
