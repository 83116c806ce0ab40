package policy

// This file lets a region drop its annual share before effects version 17, whose rules are the first without one. A
// region whose core system has no opening balances reaches that version in no other way (R-47).

import (
	"slices"

	"gongji/gateway/internal/domain/money"
)

// interimShare marks a share that ends with the upgrade. The text is stored, so it never changes.
func interimShare() Source {
	return Source{"annual_share", "no share once the upgrade has finished / 升级完成后不设年度比例"}
}

// WithInterimShare returns rules that every node can read. It replaces a missing share with a marked share of 1.00.
func (r *Rules) WithInterimShare() Rules {
	out := r.Normalize()
	if out.AnnualShare != money.NoShare {
		return out
	}
	others := slices.DeleteFunc(out.Sources, func(s Source) bool { return s.Figure == interimShare().Figure })
	out.AnnualShare, out.Sources = money.Whole, append(others, interimShare())
	return out.Normalize()
}

// HasInterimShare reports whether the share comes from WithInterimShare. A share that somebody has edited does not.
func (r *Rules) HasInterimShare() bool {
	return r.AnnualShare == money.Whole && len(r.PurposeShares) == 0 && slices.Contains(r.Sources, interimShare())
}

// WithoutInterimShare returns the rules as they apply from effects version 17.
func (r *Rules) WithoutInterimShare() Rules {
	if !r.HasInterimShare() {
		return *r
	}
	out := r.Normalize()
	out.AnnualShare = money.NoShare
	out.Sources = slices.DeleteFunc(out.Sources, func(s Source) bool { return s == interimShare() })
	return out
}
