package fitness

// This file judges whether the core system gives the figures on which the annual quota depends.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/support/finding"
)

// StepOpening is the step of the findings of Openings.
const StepOpening = "opening"

const oddOpenings = "most opening balances are below a tenth or above ten times the current balance"

// Openings is what is known about a core system's opening balances. The zero value has no fault.
type Openings struct {
	Fields  []string          // that the core system returns for an account, if the adapter knows them
	Account *adapters.Account // may be nil
	// OmitsCredited means that payers were looked up, and that no response had the field credited.
	OmitsCredited bool
	// AreOdd means that most opening balances are far from the current balances. Only an upgrade waits for that, because
	// a new region has compared one that a person has typed.
	AreOdd bool
}

// WeighOpening returns 1 for an odd opening balance, -1 for a plausible one, and 0 for an account without money. A
// sample whose sum is positive sets Openings.AreOdd.
func WeighOpening(a adapters.Account) int {
	const factor = 10
	switch {
	case a.Balance <= 0:
		return 0
	case a.Opening < a.Balance/factor || a.Opening/factor > a.Balance:
		return 1
	}
	return -1
}

// ListFields returns the value for Openings.Fields.
func ListFields(ctx context.Context, core adapters.Core) ([]string, error) {
	lister, ok := core.(adapters.FieldLister)
	if !ok {
		return nil, nil
	}
	fields, err := lister.ListFields(ctx)
	if errors.Is(err, adapters.ErrUnsupported) {
		err = nil
	}
	return fields, err
}

// JudgeBook judges by the rules in force, and then by later versions, which may bring a share back.
func (o Openings) JudgeBook(book policy.RuleBook, today date.Date) finding.Finding {
	if current, none := book.At(today); none == nil {
		if f := o.Judge(current, today); f.Verdict != finding.Good {
			return f
		}
	}
	for _, rules := range book.Versions() {
		if f, from := o.Judge(&rules, today), rules.EffectiveFrom; from > today && f.Verdict != finding.Good {
			if f.EN == oddOpenings { // That finding has its own way out.
				return f
			}
			return f.Fix(
				fmt.Sprintf("The later rules with effective_from %[1]s need these figures. Replace that version, or "+
					"run gateway rules withdraw %[1]s. To keep it, see docs/core-sql.md#look-up-a-person.", from),
				fmt.Sprintf("effective_from 为 %[1]s 的后续规则需要这些数据。请替换该版本，或执行 gateway rules withdraw %[1]s。"+
					"如需保留，见 docs/core-sql.md#look-up-a-person。", from))
		}
	}
	return finding.Finding{Verdict: finding.Good}
}

// Judge warns of figures that are late in the first days of a benefit year, and fails for other missing ones.
func (o Openings) Judge(rules *policy.Rules, day date.Date) finding.Finding {
	const (
		en = "Return year and opening for every account, and credited under carried_over_only. A node reads a changed " +
			"query from its gateway.yaml when it restarts. Or apply rules without annual_share and carried_over_only. " +
			"Otherwise an upgrade does not finish, and payments are declined after day 31 of the benefit year. " +
			"See docs/core-sql.md#look-up-a-person."
		zh = "请为每个账户返回 year 和 opening，设有 carried_over_only 时还须返回 credited（在 gateway.yaml 中修改的查询须重启节点才生效）；" +
			"或启用不含 annual_share 和 carried_over_only 的规则。" +
			"否则升级无法完成，且医保年度第 31 天之后将拒绝支付。见 docs/core-sql.md#look-up-a-person。"
	)
	lacks := func(field string) bool { return o.Fields != nil && !slices.Contains(o.Fields, field) }
	isLate := o.Account != nil && o.Account.InYear(rules.BenefitYear(day)).Provisional
	switch {
	case !rules.UsesOpening():
	case lacks("year"), lacks("opening"), isLate && (o.Account.Year == 0 || rules.RequiresOpening(day)):
		return finding.Fail("the core system does not return this year's opening balances", "核心系统未返回本年度的年初余额").Fix(en, zh)
	case rules.CarriedOver && (o.OmitsCredited || lacks("credited")):
		return finding.Fail("the core system does not return this year's credits", "核心系统未返回本年度的划入金额").Fix(en, zh)
	case o.AreOdd:
		return finding.Fail(oddOpenings, "多数年初余额不足当前余额的十分之一或超过其十倍").Fix(
			"Fill the column of opening balances, and check its conversion between yuan and fen, before a node starts "+
				"with that query. If the figures are right, set upgrade: {without: [opening]} on every node.",
			"请在节点使用该查询启动之前填入年初余额，并检查元和分的换算。如果数据无误，请在每个节点上设置 upgrade: {without: [opening]}。")
	case isLate:
		return finding.Warn("the core system has not published this year's opening balances, so quotas are estimates",
			"核心系统尚未公布本年度的年初余额，额度为估算值").Fix(en, zh)
	}
	return finding.Finding{Verdict: finding.Good}
}
