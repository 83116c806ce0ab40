package corecheck

// This file has the words of the report: for each check of adaptertest the promise that it tests, grouped by rules.

import (
	"cmp"
	"strings"

	"gongji/adapters/adaptertest"
)

// Text is a text in both languages.
type Text struct {
	ZH string `json:"zh"`
	EN string `json:"en"`
}

// reportRules are the groups of promises in the order of the report, and what goes wrong if a promise is broken.
var reportRules = []struct {
	id        string // as adaptertest names it
	name, why Text
}{
	{"1", Text{"同一流水号，永远同一答复", "The same reference gets the same answer for ever"}, Text{
		"答复丢失后，网关用同一流水号重发。核心系统若再办一次，就会重复扣款。",
		"When an answer is lost, the gateway repeats the call under the same reference. A core that carries it out " +
			"again takes money twice.",
	}},
	{"2", Text{"已答复的解冻不可逆转", "A release that was answered is final"}, Text{
		"迟到的冻结若在解冻之后仍被办理，这笔钱将一直冻结。",
		"If a hold that comes late is placed after its release, the money is held for ever.",
	}},
	{
		"3",
		Text{"扣款同时释放余下的冻结", "A capture frees the rest of its hold"},
		Text{"否则参保人的余款会一直被占用。", "Otherwise what was not needed stays blocked."},
	},
	{"4", Text{"流水号保存得足够久", "References are remembered longer than a call can be delayed"}, Text{
		"忘记流水号的核心系统会把迟到的重发当作新业务。", "A core that forgets takes a late repeat for a new act.",
	}},
	{
		"5",
		Text{"冻结不会自行失效", "A hold never lapses by itself"},
		Text{"医院已按冻结放行病人，钱必须还在。", "The hospital has let the patient go on the strength of the hold."},
	},
	{
		"money",
		Text{"金额分毫不差", "Amounts are right to the fen"},
		Text{"每笔都与账户余额核对。", "Each act is held against the balance of the account."},
	},
	{
		"late",
		Text{"过期的请求不再办理", "A call after its time is not carried out"},
		Text{"not_after 之后到达的请求，网关已另作处理。", "After not_after the gateway has gone another way."},
	},
	{
		"person",
		Text{"只动本人的账户", "Only the right person's account"},
		Text{"姓名与证件号码须一致，参保状态须正常。", "Name and number must belong together, and the insurance be in force."},
	},
	{"input", Text{"无效请求一律拒绝", "Bad input is refused"}, Text{"拒绝时不得改动任何账户。", "A refusal changes no account."}},
	{"entries", Text{"明细完整", "The day's entries are complete"}, Text{"对账以明细为准。", "Reconciliation goes by them."}},
	{"premium", Text{"代缴保费", "Premiums"}, Text{"同一人同一年度只缴一次。", "The premium of a person and year is paid once."}},
	{"recover", Text{"灾难恢复（可选）", "Recovery (optional)"}, Text{
		"从备份恢复后，网关据此找回遗留的冻结，并停止旧节点。",
		"After a restore, the gateway uses these calls to find forgotten holds and to stop old nodes.",
	}},
}

// promises are the checks of adaptertest in plain words. An id never changes, because reports are compared by it.
var promises = []struct {
	id    string
	check string // its name in adaptertest
	zh    string
	en    string // empty: the name says it
}{
	{"hold-repeated", "a repeated hold gets the same answer and holds once", "重发的冻结得到同样的答复，只冻结一次", ""},
	{
		"hold-part-repeated", "a hold that placed less than asked says so again",
		"余额不足额冻结时，重发得到同样的金额", "A hold that placed less than was asked says the same amount again",
	},
	{
		"hold-together", "a hold at the same time eight times holds once",
		"同一冻结同时到达八次，只冻结一次", "The same hold eight times at once holds once",
	},
	{
		"hold-after-capture", "a hold repeated after its capture gets the same answer",
		"扣款后重发的冻结得到原答复，不再冻结", "A hold repeated after its capture gets the first answer and holds nothing",
	},
	{"capture-repeated", "a repeated capture debits once", "重发的扣款只扣一次", "A repeated capture takes the money once"},
	{
		"capture-together", "a capture at the same time eight times debits once",
		"同一扣款同时到达八次，只扣一次", "The same capture eight times at once takes the money once",
	},
	{"refund-repeated", "a repeated refund credits once", "重发的退款只退一次", "A repeated refund gives the money back once"},
	{
		"release-captured", "a release of what is captured is refused with the amount",
		"已扣款的冻结不能解冻，并告知已扣金额", "A release of what is captured is refused and names the amount",
	},
	{"conflict", "the same reference with other content is refused", "同一流水号、内容不同的请求被拒绝", ""},
	{"hold-refused", "a refused hold stays refused when money is free again", "被拒绝的冻结，即使后来有余额也仍被拒绝", ""},
	{"hold-refused-released", "a refused hold stays refused after a release", "被拒绝的冻结，解冻后仍被拒绝", ""},
	{"capture-refused", "a refused capture stays refused", "被拒绝的扣款，重发仍被拒绝", ""},
	{"refund-refused", "a refund refused before the capture stays refused after it", "扣款前被拒绝的退款，扣款后仍被拒绝", ""},
	{
		"release-first", "a release of what was never seen refuses the hold that comes later",
		"先到解冻、后到冻结：冻结被拒绝", "When the release comes first, the hold that comes later is refused",
	},
	{
		"release-capture", "a release refuses the capture that comes later",
		"解冻之后到达的扣款被拒绝", "A capture that comes after the release is refused",
	},
	{"hold-after-release", "a hold repeated after its release holds nothing", "解冻之后重发的冻结不再冻结", ""},
	{
		"release-together", "hold and release at the same time: answered releases win",
		"冻结与解冻同时到达：以已答复的解冻为准", "Hold and release at the same time: the answered release wins",
	},
	{
		"void-first", "a void refuses the refund that comes later",
		"作废之后到达的退款被拒绝", "A refund that comes after it was voided is refused",
	},
	{
		"void-done", "a void of a refund that was carried out is refused with the amount",
		"已办理的退款不能作废，并告知金额", "A refund that was carried out cannot be voided, and the amount is named",
	},
	{"capture-part", "a capture of a part frees the rest in the same act", "部分扣款同时释放余下的冻结", ""},
	{"remembered", "nothing is forgotten while a call can be delayed, and no hold lapses", "在请求可能延迟的时间内，流水号不忘、冻结不失效", ""},
	{
		"floor", "a hold keeps the floor, and counts the other open holds",
		"冻结不动用保底金额，并计入其他冻结", "A hold leaves the floor untouched and counts the other open holds",
	},
	{"capture-above", "a capture above the hold is refused", "超过冻结金额的扣款被拒绝", ""},
	{
		"refund-above", "refunds above the capture are refused",
		"累计超过扣款金额的退款被拒绝", "Refunds that add up to more than the capture are refused",
	},
	{
		"never-held", "a capture or refund of what was never held is refused",
		"从未冻结的，不能扣款或退款", "What was never held cannot be captured or refunded",
	},
	{
		"late", "a call after its time is refused and has no effect",
		"过期的请求被拒绝，不产生影响", "A call after its time is refused and changes nothing",
	},
	{"late-remembered", "a refusal as late is remembered", "因过期被拒绝的请求，重发仍被拒绝", "What was refused as late stays refused"},
	{
		"late-repeat", "a call carried out in time gets its answer afterwards",
		"按时办理的请求，过期后重发仍得到原答复", "What was carried out in time gets its answer afterwards too",
	},
	{"identity", "unknown numbers and wrong names are refused", "查无此人或姓名不符的被拒绝", ""},
	{
		"suspended", "a person not in normal status is refused",
		"参保状态不正常的人不能冻结", "Nothing is held for a person whose insurance is not in force",
	},
	{
		"resident", "a person in the resident scheme is refused",
		"居民医保参保人没有个人账户，不能冻结", "Nothing is held for a person in the resident scheme",
	},
	{"input", "bad amounts and references are refused", "无效的金额和流水号被拒绝", ""},
	{
		"entries", "a day's entries hold every movement once, in order",
		"当日明细按顺序列出每笔变动，不重不漏", "The day's entries hold every movement once, in order",
	},
	{"premium-once", "a premium is paid once, and a repeat gets the same answer", "保费只缴一次，重发得到同样的答复", ""},
	{
		"premium-together", "a premium at the same time eight times is paid once",
		"同一保费同时到达八次，只缴一次", "The same premium eight times at once is paid once",
	},
	{"premium-refused", "a refused premium stays refused", "被拒绝的保费，重发仍被拒绝", ""},
	{"premium-late", "a premium that comes too late is never paid", "过期的保费不再缴纳", ""},
	{
		"premium-input", "unknown persons, wrong names and bad input are refused",
		"保费：查无此人、姓名不符和无效请求被拒绝", "Premiums of unknown persons, wrong names and bad input are refused",
	},
	{"open-holds", "the list of open holds has every open hold and no ended one", "未了结冻结的列表完整，且不含已了结的冻结", ""},
	{"generation", "a recorded generation is never lowered or replaced", "已登记的代次不会降低，也不会被替换", ""},
	{"balanced", "the account ends as it began", "测试账户结束时与开始时一致", "The test account ends as it began"},
}

// promiseOf returns the id and the words for a check. If there are none yet, its name is used.
func promiseOf(c adaptertest.Check) (string, Text) {
	for _, p := range promises {
		if p.check == c.Name {
			return p.id, Text{p.zh, cmp.Or(p.en, strings.ToUpper(p.check[:1])+p.check[1:])}
		}
	}
	return strings.ReplaceAll(c.Name, " ", "-"), Text{c.Name, c.Name}
}
