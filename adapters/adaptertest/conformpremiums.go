package adaptertest

import (
	"cmp"
	"fmt"

	"gongji/adapters"
)

// premiumChecks are those of adapters.Premiums. Each has a year of its own, since nothing takes a registration back.
func premiumChecks() []conformCheck {
	return []conformCheck{
		{"premium", "the amount of a premium is correct, if the core system states one", needsPremiums, checkPremiumDue},
		{"premium", "a premium is paid once, and a retry gets the same response", needsPremiums, checkPremiumOnce},
		{"premium", "eight concurrent copies of a premium are paid once", needsPremiums, checkPremiumTogether},
		{"premium", "a rejected premium stays rejected", needsPremiums, checkPremiumRefused},
		{"premium", "a premium that arrives after its deadline is never paid", needsPremiums, checkPremiumLate},
		{"premium", "unknown persons, wrong names and invalid input are rejected", needsPremiums, checkPremiumInput},
	}
}

const premiumFen = 400_00

var errNoPremiums error = phrase{en: "the core system does not claim support for premiums", zh: "核心系统未声明代缴保费"}

// premiumCore is the core's part for premiums and the person to pay for; nil when the check cannot go on.
func (r *conformRun) premiumCore() (adapters.Premiums, adapters.Person) {
	core, ok := r.core.(adapters.Premiums)
	switch {
	case !r.core.Capabilities().Premiums:
		r.err = errNoPremiums
	case !ok:
		r.err = phrase{
			en: "the core system claims support for premiums but does not implement adapters.Premiums",
			zh: "核心系统声明代缴保费，但适配器未实现 adapters.Premiums",
		}
	case r.o.Resident == nil || r.o.PremiumYear == 0:
		r.err = errNotRun
	default:
		return core, *r.o.Resident
	}
	return nil, adapters.Person{}
}

// premiumYear is the year of the present check and one of its places.
func (r *conformRun) premiumYear(place int) int {
	const places = 2
	for i, c := range premiumChecks() {
		if c.name == r.name {
			return r.o.PremiumYear + places*i + place
		}
	}
	return r.o.PremiumYear
}

func (r *conformRun) payPremium(p adapters.Person, name string, year int, amount int64, wants ...answer) {
	got := r.tryCall(r.premiumCall(p, year, amount), r.ref(name))
	r.expectAnswer(newPhrase("premium %s of %d fen for the year %d", "保费 %s：%d 分，%d 年度", name, amount, year), got, wants)
}

func (r *conformRun) premiumCall(p adapters.Person, year int, amount int64) func(c adapters.Call) (int64, error) {
	core, _ := r.premiumCore()
	return func(c adapters.Call) (int64, error) {
		return 0, core.PayPremium(r.ctx, c, p, adapters.PremiumResident, year, amount)
	}
}

// expectPaid reads a premium as the gateway does, and checks whether it is paid.
func (r *conformRun) expectPaid(p adapters.Person, year int, want bool) adapters.Premium {
	var found adapters.Premium
	core, _ := r.premiumCore()
	if r.err != nil {
		return found
	}
	r.err = r.repeatCall(func() error {
		var err error
		found, err = adapters.FindPremium(r.ctx, core, p, adapters.PremiumResident, year)
		return err
	})
	if r.err == nil && found.Paid != want {
		r.err = newPhrase("the premium for %d is reported as paid: %v, expected %v", "%d 年度保费已缴：%v，应为 %v",
			year, found.Paid, want)
	}
	return found
}

// payableAmount is what to register for an unpaid year. A core that states an amount may reject any other.
func (r *conformRun) payableAmount(p adapters.Person, year int) int64 {
	return cmp.Or(r.expectPaid(p, year, false).Due, premiumFen)
}

// checkPremiumDue needs the expected amount, because nothing else shows that a core confuses yuan and fen.
func checkPremiumDue(r *conformRun) {
	_, who := r.premiumCore()
	year, want := r.o.PremiumYear, r.o.PremiumDue
	switch found := r.expectPaid(who, year, false); {
	case r.err != nil, want == nil && !found.HasDue:
	case want == nil:
		r.err = newPhrase("the premium for %d is stated as %d fen: set premium_due to what the test resident owes",
			"%d 年度应缴保费为 %d 分：请将 premium_due 设为测试居民的应缴金额", year, found.Due)
	case !found.HasDue:
		r.err = newPhrase("no premium is stated for %d, expected %d fen", "未返回 %d 年度应缴保费，应为 %d 分", year, *want)
	case found.Due != *want:
		r.err = newPhrase("the premium for %d is stated as %d fen, expected %d fen", "%d 年度应缴保费为 %d 分，应为 %d 分",
			year, found.Due, *want)
	}
}

func checkPremiumOnce(r *conformRun) {
	_, who := r.premiumCore()
	if r.err != nil {
		return
	}
	year := r.premiumYear(0)
	amount := r.payableAmount(who, year)
	r.payPremium(who, "t", year, amount, success(0))
	r.payPremium(who, "t", year, amount, success(0))
	r.expectPaid(who, year, true)
	r.payPremium(who, "t", year, amount+1, refusal(adapters.ReasonConflict))
	r.payPremium(who, "t2", year, amount, refusal(adapters.ReasonPaid))
	r.payPremium(who, "t", year, amount, success(0))
	r.expectPaid(who, r.premiumYear(1), false)
}

func checkPremiumTogether(r *conformRun) {
	_, who := r.premiumCore()
	if r.err != nil {
		return
	}
	year := r.premiumYear(0)
	amount := r.payableAmount(who, year)
	r.expectSame(newPhrase("one of eight concurrent premiums",
		"八次同时代缴之一"), r.callTogether(sameCalls(func(r *conformRun) answer {
		return r.tryCall(r.premiumCall(who, year, amount), r.ref("t"))
	})...), success(0))
	year = r.premiumYear(1)
	amount = r.payableAmount(who, year)
	calls := make([]func(r *conformRun) answer, parallelCalls)
	for i := range calls {
		calls[i] = func(r *conformRun) answer {
			return r.tryCall(r.premiumCall(who, year, amount), r.ref(fmt.Sprintf("o%d", i)))
		}
	}
	times := 0
	for _, a := range r.callTogether(calls...) {
		r.expectAnswer(newPhrase("one of eight premiums with different references", "八次不同流水号的代缴之一"), a,
			[]answer{success(0), refusal(adapters.ReasonPaid)})
		if a == success(0) {
			times++
		}
	}
	if r.err == nil && times != 1 {
		r.err = newPhrase("a premium was paid %d times", "同一保费代缴了 %d 次", times)
	}
}

func checkPremiumRefused(r *conformRun) {
	_, who := r.premiumCore()
	if r.err != nil {
		return
	}
	wrong := who
	wrong.Name += "某"
	r.payPremium(wrong, "t", r.premiumYear(0), premiumFen, refusal(adapters.ReasonIdentity))
	r.payPremium(wrong, "t", r.premiumYear(0), premiumFen, refusal(adapters.ReasonIdentity))
	// The reference is used up, also for what would be right.
	r.payPremium(who, "t", r.premiumYear(0), premiumFen, refusal(anyReason))
	r.expectPaid(who, r.premiumYear(0), false)
}

func checkPremiumLate(r *conformRun) {
	_, who := r.premiumCore()
	if r.err != nil {
		return
	}
	r.callLate("t", r.premiumCall(who, r.premiumYear(0), premiumFen), refusal(adapters.ReasonLate))
	r.payPremium(who, "t", r.premiumYear(0), premiumFen, refusal(adapters.ReasonLate))
	r.expectPaid(who, r.premiumYear(0), false)
}

func checkPremiumInput(r *conformRun) {
	_, who := r.premiumCore()
	if r.err != nil {
		return
	}
	invalid := refusal(adapters.ReasonInvalid)
	r.payPremium(r.o.Unknown, "unknown", r.premiumYear(0), premiumFen, refusal(adapters.ReasonUnknownPerson))
	for i, amount := range []int64{0, -1, adapters.AmountMax + 1} {
		r.payPremium(who, fmt.Sprintf("t%d", i), r.premiumYear(0), amount, invalid)
	}
	r.payPremium(who, "past", adapters.PremiumYearMin-1, premiumFen, invalid)
	r.payPremium(who, "far", adapters.PremiumYearMax+1, premiumFen, invalid)
	if r.o.Suspended != nil {
		r.payPremium(*r.o.Suspended, "suspended", r.premiumYear(0), premiumFen, refusal(adapters.ReasonStatus))
	}
	r.payPremium(r.o.Person, "scheme", r.premiumYear(0), premiumFen, refusal(adapters.ReasonScheme))
	r.expectPaid(who, r.premiumYear(0), false)
}
