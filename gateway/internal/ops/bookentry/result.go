package bookentry

import (
	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

// This file has the results of entries, with the reasons of refusals in both languages.

// State is what became of an entry.
type State string

// The states.
const (
	Done     State = "done"
	Repeated State = "repeated" // the book had it already
	Refused  State = "refused"  // it changed nothing, and may be sent again
	Waiting  State = "waiting"  // for a second operator
)

// Result is what became of one entry.
type Result struct {
	Number string          `json:"number"`
	State  State           `json:"state"`
	Moved  string          `json:"moved,omitempty"` // amount
	Code   string          `json:"code,omitempty"`
	Reason *bilingual.Text `json:"reason,omitempty"`
}

// Act is an act of two persons, which another operator approves by its digest.
type Act struct {
	ID     string `json:"id"`
	Digest string `json:"digest"`
}

// Answer is what a call of the operators' API gets.
type Answer struct {
	Done     int      `json:"done"`
	Repeated int      `json:"repeated"`
	Refused  int      `json:"refused"`
	Waiting  int      `json:"waiting"`
	Act      *Act     `json:"act,omitempty"` // that entries wait for
	Results  []Result `json:"results"`
}

// Add counts a result.
func (a *Answer) Add(r Result) {
	a.Results = append(a.Results, r)
	switch r.State {
	case Done:
		a.Done++
	case Repeated:
		a.Repeated++
	case Refused:
		a.Refused++
	case Waiting:
		a.Waiting++
	}
}

// ResultOf says what the log made of an entry.
func ResultOf(number string, r state.Part) Result {
	out := Result{Number: number, State: Done, Moved: money.Amount(r.Moved).String()}
	if r.Replay {
		out.State = Repeated
	}
	if r.Refused != "" {
		words := whyRefused(adapters.Reason(r.Refused))
		out = Result{Number: number, State: Refused, Code: r.Refused, Reason: &words}
	}
	return out
}

// whyRefused returns the cause of a rejection and a suggested fix.
func whyRefused(r adapters.Reason) bilingual.Text {
	words := map[string]bilingual.Text{ // by reason
		string(adapters.ReasonConflict): {
			EN: "an entry with this number and different content already exists, so nothing was changed: use a new number " +
				"for a new entry, but not if only the reason of a posted entry was reworded",
			ZH: "该流水号已有内容不同的记录，账户未变动；新业务请使用新的流水号，仅改写了事由的已入账业务请勿重新录入",
		},
		string(adapters.ReasonUnknownPerson): {
			EN: "this region has no account for this identity number: import the person first", ZH: "本统筹区无此人账户：请先导入人员",
		},
		string(adapters.ReasonIdentity): {
			EN: "the name does not match the identity number: if the name has changed, post a rename entry first",
			ZH: "姓名与证件号码不符；如已更名，请先录入更名",
		},
		string(adapters.ReasonNoEntry): {
			EN: "the account has no entry with the number to correct: to fix a correction, correct the original entry again",
			ZH: "该账户没有所填的被更正流水号；更正有误时，请再次更正最初的那一笔",
		},
		string(adapters.ReasonAbove): {
			EN: "the amount exceeds the remainder of the corrected entry, or the balance would exceed the maximum",
			ZH: "超过被更正记录的剩余金额，或余额超出上限",
		},
		string(adapters.ReasonScheme): {
			EN: "only members of the employee scheme (310) have a personal account", ZH: "仅职工医保（310）参保人有个人账户",
		},
		string(adapters.ReasonClosed): {
			EN: "the account cannot be credited because it is closed or the insurance has ended: if that is wrong, set the " +
				"insurance status to normal first",
			ZH: "账户已注销或参保关系已终止，不能入账；如有误，请先将参保状态恢复为正常",
		},
		string(adapters.ReasonOpenHolds): {
			EN: "funds are held for payments in progress or for a grant's virtual limit: wait until the payments are " +
				"settled or have the grant revoked, then send the entry again",
			ZH: "账户有在途支付预扣或授权虚拟额度占用：请待其结清，或撤销授权后重新提交",
		},
		string(adapters.ReasonBalance): {
			EN: "the available balance (the balance minus held funds) is insufficient", ZH: "可用余额不足（已扣除预扣金额）",
		},
		string(ledger.ReasonFloor): {
			EN: "the region's rules require a minimum balance while funds are held for relatives' payments: send the entry " +
				"again when those payments are settled",
			ZH: "账户有亲属支付预扣，其间余额不得低于本统筹区规则规定的最低留存金额：请待其结清后重新提交",
		},
		string(ledger.ReasonTwoNeeded): {
			EN: "this entry requires approval by a second operator", ZH: "该业务须由第二名操作员复核",
		},
	}
	if w, ok := words[string(r)]; ok {
		return w
	}
	return bilingual.Format("the entry has an invalid format", "记录格式不正确")
}
