package rulebook

// This file reads the rules for wallets, bindings and the benefit year.

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
)

func (d *document) readKinCode(at string, n *yaml.Node) {
	d.rules.AcceptsKinCode = readWord(d.reader, at, n, []string{policy.KinAccept, policy.KinRefuse}) == policy.KinAccept
}

func (d *document) readFundings(at string, n *yaml.Node) {
	d.readEntries(at, n, len(policy.Scopes())*2, func(key string, k, v *yaml.Node) {
		if !slices.Contains(policy.Scopes(), policy.Scope(key)) {
			d.unknownWord(joinPath(at, safeText(key)), k, key, joinWords(policy.Scopes()))
			return
		}
		if v.Kind == yaml.SequenceNode && len(v.Content) == 0 {
			d.addProblem(v, joinPath(at, key), "must name at least one funding: to close a scope, use purposes_by_scope",
				"至少应有一种共济方式：如需关闭该范围，请使用purposes_by_scope")
		}
		d.rules.ScopeFundings = append(d.rules.ScopeFundings, policy.ScopeFundings{
			Scope: policy.Scope(key), Fundings: readWords(d.reader, joinPath(at, key), v, policy.Fundings()),
		})
	})
}

func (d *document) readTopUps(at string, n *yaml.Node) {
	t := &d.rules.TopUps
	d.readMapping(at, n, []field{
		{"amount_max", false, func(at string, n *yaml.Node) { t.AmountMax = d.positive(at, n) }},
		{"per_day_max", false, func(at string, n *yaml.Node) { t.PerDayMax = d.integer(at, n, 1, policy.TopUpsPerDayMax) }},
	})
}

func (d *document) readYearStart(at string, n *yaml.Node) {
	day, ok := parseScalar(d.reader, at, n, `a day of the year MM-DD, like "07-01"`, "日期MM-DD，如\"07-01\"",
		date.ParseMonthDay)
	if ok && !policy.ValidYearStart(day) {
		d.addProblem(n, at, "must be a day that every year has", "应为每年都有的日期")
	}
	d.rules.YearStarts = day
}

func (d *document) readBindingChecks(at string, n *yaml.Node) {
	b := &d.rules.BindingChecks
	d.readMapping(at, n, []field{
		{"one_spouse", false, func(at string, n *yaml.Node) { b.OneSpouse = d.boolean(at, n) }},
		{"ages", false, func(at string, n *yaml.Node) { b.Ages = d.boolean(at, n) }},
		{"beneficiaries_max", false, func(at string, n *yaml.Node) {
			b.BeneficiariesMax = d.integer(at, n, 1, policy.BeneficiariesMax)
		}},
	})
}

func (d *document) readBirthCertificateType(at string, n *yaml.Node) {
	s, ok := d.readScalar(at, n, `an id_type code, like "14"`, "证件类型代码，如\"14\"", tagText)
	if ok && !policy.ValidBirthCertificateType(s) {
		d.addProblem(n, at, "must have two to four digits, and cannot be 01 or 04 to 08, which are other documents",
			"应为2至4位数字，且不得为其他证件的代码01、04至08")
	}
	d.rules.BirthCertificateType = s
}
