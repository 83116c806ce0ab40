package institutionfile

// This file converts entries to and from their JSON form in the admin API.

import (
	"cmp"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
)

// Document returns an entry as the admin API has it.
func Document(d *policy.Designation) admin.Institution {
	out := admin.Institution{
		Code: d.Code, Name: d.Name, Kind: string(d.Kind), ValidFrom: d.From.String(), ValidUntil: d.Until.String(),
	}
	for _, p := range d.Purposes {
		out.Purposes = append(out.Purposes, string(p))
	}
	return out
}

// ParseDocument returns the entry and the name of an invalid field, which is empty if the entry is valid.
func ParseDocument(in *admin.Institution) (policy.Designation, string) {
	d := policy.Designation{
		Institution: policy.Institution{Code: in.Code, Name: in.Name, Kind: policy.InstitutionKind(in.Kind)},
	}
	for _, p := range in.Purposes {
		d.Purposes = append(d.Purposes, policy.Purpose(p))
	}
	invalid := ""
	parse := func(text, field string) date.Date {
		day, err := date.Parse(text)
		if err != nil && text != "" {
			invalid = cmp.Or(invalid, field)
		}
		return day
	}
	d.Purposes = policy.SortPurposes(d.Purposes)
	d.From, d.Until = parse(in.ValidFrom, "valid_from"), parse(in.ValidUntil, "valid_until")
	return d, cmp.Or(invalid, d.InvalidField())
}
