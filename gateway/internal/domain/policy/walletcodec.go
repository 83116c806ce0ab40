package policy

// This file writes and reads WalletRules in the canonical JSON of the rules.

import (
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// writeWallet omits every key that has its default value, so older rules keep their encoding.
func (r *Rules) writeWallet(w *writer) {
	if r.AcceptsKinCode {
		w.key("kin_account_code").text(KinAccept)
	}
	if len(r.ScopeFundings) > 0 {
		w.key("funding_by_scope").open('{')
		for _, s := range r.ScopeFundings {
			writeWords(w.key(string(s.Scope)), s.Fundings)
		}
		w.close('}')
	}
	if r.WalletFirst {
		w.key("wallet_first").setTrue()
	}
	if r.TopUps != (TopUpLimits{}) {
		r.TopUps.write(w.key("top_ups"))
	}
	if r.YearStarts != 0 {
		w.key("year_starts").text(date.FormatMonthDay(r.YearStarts))
	}
	if r.BindingChecks != (BindingChecks{}) {
		r.BindingChecks.write(w.key("binding_checks"))
	}
	if r.BirthCertificateType != "" {
		w.key("birth_certificate_id_type").text(r.BirthCertificateType)
	}
}

func (t TopUpLimits) write(w *writer) {
	w.open('{')
	if t.AmountMax > 0 {
		w.key("amount_max").text(t.AmountMax.String())
	}
	if t.PerDayMax > 0 {
		w.key("per_day_max").integer(t.PerDayMax)
	}
	w.close('}')
}

func (b BindingChecks) write(w *writer) {
	w.open('{')
	if b.OneSpouse {
		w.key("one_spouse").setTrue()
	}
	if b.Ages {
		w.key("ages").setTrue()
	}
	if b.BeneficiariesMax > 0 {
		w.key("beneficiaries_max").integer(b.BeneficiariesMax)
	}
	w.close('}')
}

// walletFields returns the readers of the keys of WalletRules.
func (s *reader) walletFields(w *WalletRules) []field {
	return []field{
		{"kin_account_code", false, func() {
			word := s.text(wordMax)
			if w.AcceptsKinCode = word == KinAccept; !w.AcceptsKinCode && word != KinRefuse {
				s.fail("kin_account_code must be accept or refuse")
			}
		}},
		{"funding_by_scope", false, func() {
			s.entries(len(scopes), func(key string) {
				w.ScopeFundings = append(w.ScopeFundings, ScopeFundings{Scope(key), readWords[string](s, len(fundings))})
			})
		}},
		{"wallet_first", false, func() { w.WalletFirst = s.boolean() }},
		{"top_ups", false, func() {
			s.object([]field{
				{"amount_max", false, func() { parseText(s, &w.TopUps.AmountMax, money.Parse) }},
				{"per_day_max", false, func() { w.TopUps.PerDayMax = s.integer() }},
			})
		}},
		{"year_starts", false, func() { parseText(s, &w.YearStarts, date.ParseMonthDay) }},
		{"binding_checks", false, func() {
			s.object([]field{
				{"one_spouse", false, func() { w.BindingChecks.OneSpouse = s.boolean() }},
				{"ages", false, func() { w.BindingChecks.Ages = s.boolean() }},
				{"beneficiaries_max", false, func() { w.BindingChecks.BeneficiariesMax = s.integer() }},
			})
		}},
		{"birth_certificate_id_type", false, func() { w.BirthCertificateType = s.text(wordMax) }},
	}
}
