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
	{"1", Text{"同一流水号，永远同一响应", "The same reference always gets the same response"}, Text{
		"响应丢失后，网关用同一流水号重发。核心系统若再办一次，就会重复扣款。",
		"When a response is lost, the gateway retries the call with the same reference. A core system that executes the " +
			"call again takes the money twice.",
	}},
	{"2", Text{"已响应的解冻不可逆转", "A confirmed release is final"}, Text{
		"迟到的冻结若在解冻之后仍被办理，这笔钱将一直冻结。",
		"If a delayed hold is placed after its release, the money stays held permanently.",
	}},
	{
		"3",
		Text{"扣款同时解冻余下的冻结", "A capture releases the rest of its hold"},
		Text{"否则参保人的余款会一直被占用。", "Otherwise the unused amount stays blocked."},
	},
	{"4", Text{"流水号保存得足够久", "References are remembered longer than a call can be delayed"}, Text{
		"忘记流水号的核心系统会把迟到的重发当作新业务。", "A core system that forgets a reference treats a delayed retry as a new operation.",
	}},
	{
		"5",
		Text{"冻结不会自行失效", "A hold never expires automatically"},
		Text{
			"医院已按冻结放行病人，钱必须还在。",
			"The hospital relies on the hold when it lets the patient leave, so the money must still be there.",
		},
	},
	{
		"money",
		Text{"金额分毫不差", "Amounts are exact to the fen"},
		Text{"每笔都与账户余额核对。", "Each operation is compared with the balance of the account."},
	},
	{
		"late",
		Text{"过期的请求不再办理", "A call is not executed after its deadline"},
		Text{"not_after 之后到达的请求，网关已另作处理。", "After not_after, the gateway has already handled the request in another way."},
	},
	{
		"person",
		Text{"只动本人的账户", "Only the right person's account is used"},
		Text{"姓名与证件号码须一致，参保状态须正常。", "The name must match the identity number, and the insurance must be active."},
	},
	{"input", Text{
		"无效请求一律拒绝",
		"Invalid input is rejected",
	}, Text{"拒绝时不得改动任何账户。", "A rejection must not change any account."}},
	{"entries", Text{"明细完整", "The day's entries are complete"}, Text{
		"对账以明细为准。",
		"Reconciliation is based on these entries.",
	}},
	{"premium", Text{"代缴保费", "Premiums"}, Text{"同一人同一年度只缴一次。", "A person's premium is paid only once for each year."}},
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
	{"hold-repeated", "a retried hold gets the same response and holds the money once", "重发的冻结得到同样的响应，只冻结一次", ""},
	{
		"hold-part-repeated", "a retried partial hold returns the same amount",
		"余额不足额冻结时，重发得到同样的金额", "A retry of a partial hold returns the same amount",
	},
	{
		"hold-together", "eight concurrent copies of a hold place one hold",
		"同一冻结同时到达八次，只冻结一次", "Eight concurrent copies of a hold place only one hold",
	},
	{
		"hold-after-capture", "a hold that is retried after its capture gets the same response",
		"扣款后重发的冻结得到原响应，不再冻结", "A hold that is retried after its capture gets the first response and holds nothing",
	},
	{"capture-repeated", "a retried capture debits once", "重发的扣款只扣一次", "A retried capture takes the money once"},
	{
		"capture-together", "eight concurrent copies of a capture debit once",
		"同一扣款同时到达八次，只扣一次", "Eight concurrent copies of a capture take the money once",
	},
	{"refund-repeated", "a retried refund credits once", "重发的退费只退一次", "A retried refund returns the money once"},
	{
		"release-captured", "a release of a captured hold is rejected with the captured amount",
		"已扣款的冻结不能解冻，并告知已扣金额", "A release of a captured hold is rejected, and the response gives the captured amount",
	},
	{"conflict", "a reference that is reused with different content is rejected", "同一流水号、内容不同的请求被拒绝", ""},
	{"hold-refused", "a rejected hold stays rejected when money becomes available", "被拒绝的冻结，即使后来有余额也仍被拒绝", ""},
	{"hold-refused-released", "a rejected hold stays rejected after a release", "被拒绝的冻结，解冻后仍被拒绝", ""},
	{"capture-refused", "a rejected capture stays rejected", "被拒绝的扣款，重发仍被拒绝", ""},
	{"refund-refused", "a refund rejected before the capture stays rejected after it", "扣款前被拒绝的退费，扣款后仍被拒绝", ""},
	{
		"release-first", "a hold that arrives after its release is rejected",
		"先到解冻、后到冻结：冻结被拒绝", "If the release arrives first, the hold that arrives later is rejected",
	},
	{
		"release-capture", "a capture that arrives after the release is rejected",
		"解冻之后到达的扣款被拒绝", "A capture that arrives after the release is rejected",
	},
	{"hold-after-release", "a hold that is retried after its release holds nothing", "解冻之后重发的冻结不再冻结", ""},
	{
		"release-together", "a confirmed release wins over a concurrent hold",
		"冻结与解冻同时到达：以已响应的解冻为准", "If a hold and its release arrive together, a confirmed release wins",
	},
	{
		"void-first", "a refund that arrives after its void is rejected",
		"作废之后到达的退费被拒绝", "A refund that arrives after it was voided is rejected",
	},
	{
		"void-done", "a void of a completed refund is rejected with the refunded amount",
		"已办理的退费不能作废，并告知金额", "A completed refund cannot be voided, and the response gives its amount",
	},
	{"capture-part", "a partial capture releases the rest in the same operation", "部分扣款同时解冻余下的冻结", ""},
	{"remembered", "references are kept while a call can be delayed, and no hold expires", "在请求可能延迟的时间内，流水号不忘、冻结不失效", ""},
	{
		"floor", "a hold keeps the minimum balance and counts the other open holds",
		"冻结不动用保底金额，并计入其他冻结", "A hold leaves the minimum balance untouched and counts the other open holds",
	},
	{"capture-above", "a capture that exceeds the hold is rejected", "超过冻结金额的扣款被拒绝", ""},
	{
		"refund-above", "refunds that exceed the capture are rejected",
		"累计超过扣款金额的退费被拒绝", "Refunds that add up to more than the capture are rejected",
	},
	{
		"never-held", "a capture or refund of an unknown hold is rejected",
		"从未冻结的，不能扣款或退费", "A hold that was never placed cannot be captured or refunded",
	},
	{
		"late", "a call after its deadline is rejected and has no effect",
		"过期的请求被拒绝，不产生影响", "A call after its deadline is rejected and changes nothing",
	},
	{
		"late-remembered", "a call that was rejected as late stays rejected", "因过期被拒绝的请求，重发仍被拒绝",
		"A call that was rejected as late stays rejected",
	},
	{
		"late-repeat", "a call completed in time gets the same response after its deadline",
		"按时办理的请求，过期后重发仍得到原响应", "A call that was completed in time gets the same response after its deadline",
	},
	{"identity", "unknown identity numbers and wrong names are rejected", "查无此人或姓名不符的被拒绝", ""},
	{
		"suspended", "a person whose insurance is not active is rejected",
		"参保状态不正常的人不能冻结", "No hold is placed for a person whose insurance is not active",
	},
	{
		"resident", "a person in the resident scheme is rejected",
		"居民医保参保人没有个人账户，不能冻结", "No hold is placed for a person in the resident scheme",
	},
	{"input", "invalid amounts and references are rejected", "无效的金额和流水号被拒绝", ""},
	{
		"entries", "a day's entries list every movement once, in order",
		"当日明细按顺序列出每笔变动，不重不漏", "The day's entries list every movement once, in order",
	},
	{"premium-due", "the amount of a premium is correct, if the core system states one", "如返回应缴保费，其金额正确", ""},
	{"premium-once", "a premium is paid once, and a retry gets the same response", "保费只缴一次，重发得到同样的响应", ""},
	{
		"premium-together", "eight concurrent copies of a premium are paid once",
		"同一保费同时到达八次，只缴一次", "Eight concurrent copies of a premium are paid once",
	},
	{"premium-refused", "a rejected premium stays rejected", "被拒绝的保费，重发仍被拒绝", ""},
	{"premium-late", "a premium that arrives after its deadline is never paid", "过期的保费不再缴纳", ""},
	{
		"premium-input", "unknown persons, wrong names and invalid input are rejected",
		"保费：查无此人、姓名不符和无效请求被拒绝", "Premiums with an unknown person, a wrong name or invalid input are rejected",
	},
	{"open-holds", "the list of open holds has all open holds and no others", "未了结冻结的列表完整，且不含已了结的冻结", ""},
	{"generation", "a recorded generation is never lowered or replaced", "已登记的代次不会降低，也不会被替换", ""},
	{
		"balanced", "the account's balance is unchanged at the end",
		"测试账户结束时与开始时一致", "The test account's balance is unchanged at the end",
	},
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
