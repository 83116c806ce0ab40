package policy

// This file applies the rules binding_checks and funding_by_scope to a new grant.

import (
	"fmt"
	"slices"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
)

// The limits of the age check, in years. They allow for adoption and stepfamilies, and stop only obvious mistakes.
const (
	generationMin = 10 // between a parent and a child
	spouseAgeMin  = 16
	siblingGapMax = 60

	birthYear = 10_000 // one year in a date of the form YYYYMMDD
)

// PlausibleAges reports whether two persons' birth dates fit the beneficiary's relation to the payer. It is true if a
// check needs a birth date that an identity number does not contain.
func PlausibleAges(r Relation, payer, beneficiary person.Number, today date.Date) bool {
	p, b := payer.Birth(), beneficiary.Birth()
	if r == RelationSpouse {
		return today.Year()*birthYear+today.MonthDay()-max(p, b) >= spouseAgeMin*birthYear
	}
	if p == 0 || b == 0 {
		return true
	}
	older := (p - b) / birthYear // by how many whole years the beneficiary is older
	if n := r.generations(); n != 0 {
		return older/n >= generationMin
	}
	return max(older, -older) <= siblingGapMax
}

// generations returns by how many generations the beneficiary is older than the payer.
func (r Relation) generations() int {
	return map[Relation]int{
		RelationParent: 1, RelationPaternalGrandparent: 2, RelationMaternalGrandparent: 2,
		RelationChild: -1, RelationPaternalGrandchild: -2, RelationMaternalGrandchild: -2,
		RelationSpouse: 0, RelationSibling: 0,
	}[r]
}

// Binding has the facts about a new grant that BindingChecks.Check needs.
type Binding struct {
	Relation        Relation
	ImplausibleAges bool
	// Existing has the relation of each of the payer's other grants that is neither revoked nor ended.
	Existing []Relation
}

// Check returns a binding_not_allowed refusal that names the first check that fails.
func (c BindingChecks) Check(b Binding) error {
	switch {
	case c.Ages && b.ImplausibleAges:
		return refuseAges(b.Relation)
	case c.OneSpouse && b.Relation == RelationSpouse && slices.Contains(b.Existing, RelationSpouse):
		return code.RefuseWith(code.BindingNotAllowed, "/relation",
			"The check one_spouse failed: the payer already has a grant for a spouse. Revoke that grant first, or correct "+
				"the relation.",
			"未通过 one_spouse 校验：共济人已绑定一名配偶。请先撤销原授权，或更正亲属关系。")
	case c.BeneficiariesMax > 0 && len(b.Existing) >= c.BeneficiariesMax:
		return code.RefuseWith(code.BindingNotAllowed, "/beneficiary",
			fmt.Sprintf("The check beneficiaries_max failed: the region allows a payer at most %d beneficiaries. Revoke "+
				"another grant first. Suspended and pending grants count too.", c.BeneficiariesMax),
			fmt.Sprintf("未通过 beneficiaries_max 校验：每名共济人最多绑定 %d 名使用人（含已暂停和待确认的授权）。请先撤销其他授权。",
				c.BeneficiariesMax))
	}
	return nil
}

func refuseAges(r Relation) error {
	var en, zh string
	switch years := r.generations() * generationMin; {
	case r == RelationSpouse:
		en, zh = fmt.Sprintf("both must be at least %d years old", spouseAgeMin), fmt.Sprintf("双方须年满 %d 周岁", spouseAgeMin)
	case years > 0:
		en = fmt.Sprintf("the beneficiary must be at least %d years older than the payer", years)
		zh = fmt.Sprintf("使用人须比共济人年长至少 %d 岁", years)
	case years < 0:
		en = fmt.Sprintf("the beneficiary must be at least %d years younger than the payer", -years)
		zh = fmt.Sprintf("使用人须比共济人年幼至少 %d 岁", -years)
	default:
		en = fmt.Sprintf("the ages must differ by at most %d years", siblingGapMax)
		zh = fmt.Sprintf("双方年龄相差不得超过 %d 岁", siblingGapMax)
	}
	return code.RefuseWith(code.BindingNotAllowed, "/relation",
		"The check ages failed: for the relation "+string(r)+", "+en+". The relation says what the beneficiary is to "+
			"the payer. Check the relation and both identity numbers.",
		"未通过 ages 校验：关系为 "+string(r)+" 时，"+zh+"。亲属关系指使用人是共济人的什么人，请核对亲属关系和双方证件号码。")
}

// CheckFunding returns a funding_not_allowed refusal if a grant with this funding cannot be made for a beneficiary who
// is insured within a scope.
func (w *WalletRules) CheckFunding(s Scope, funding string) error {
	if w.AllowsFunding(s, funding) {
		return nil
	}
	allowed := strings.Join(slices.DeleteFunc(Fundings(), func(f string) bool { return !w.AllowsFunding(s, f) }), ", ")
	return code.RefuseWith(code.FundingNotAllowed, "/funding",
		fmt.Sprintf("The rule funding_by_scope does not allow the funding %s in the scope %s. Create the grant with the "+
			"funding %s.", funding, s, allowed),
		fmt.Sprintf("规则 funding_by_scope 不允许在 %[2]s 范围内使用 %[1]s 方式。请改用 %[3]s 方式办理授权。", funding, s, allowed))
}
