package api

// This file reads the change of a grant, in which null removes a field and an absent field stays.

import (
	"strconv"

	"gongji/gateway/internal/domain/grant"
)

// grantPatch reads the body of PATCH /v1/grants/{grant_id}; the parser has kept the nulls.
func (o *object) grantPatch() grant.Patch {
	in := grant.PatchInput{
		ValidFrom:       o.patchChange("valid_from", o.optionalText),
		ValidUntil:      o.patchChange("valid_until", o.optionalText),
		PerPaymentLimit: o.patchChange("per_payment_limit", o.optionalLimit),
		AnnualLimit:     o.patchChange("annual_limit", o.optionalLimit),
		MonthlyLimit:    o.patchChange("monthly_limit", o.optionalLimit),
		Status:          o.patchChange("status", o.optionalText),
	}
	o.readRemovals(&in)
	if o.form.err() != nil {
		return grant.Patch{}
	}
	p, err := grant.ParsePatch(in, o.form.today)
	o.form.refuseValue(err)
	return p
}

// readRemovals reads which fields are to be removed. Many clients write null for every field that they leave out, so a
// null removes its field only if the patch changes nothing else and has no null for valid_from or status, which cannot
// be removed. "remove" lists fields by name and works beside any other change.
func (o *object) readRemovals(in *grant.PatchInput) {
	named := o.anyMember("remove", optional)
	if named != nil && named.kind == kindNull {
		named = nil
	}
	all := []*grant.Change{
		&in.ValidFrom, &in.Status, &in.ValidUntil, &in.PerPaymentLimit, &in.AnnualLimit, &in.MonthlyLimit,
	}
	nothing := named != nil || in.ValidFrom.Null || in.Status.Null
	for _, c := range all {
		nothing = nothing || c.Set && !c.Null
	}
	for _, c := range all {
		if nothing && c.Null {
			*c = grant.Change{}
		}
	}
	if named == nil {
		return
	}
	if named.kind != kindArray {
		o.form.refuseType(o.pointer("remove"), kindArray)
		return
	}
	can := map[string]*grant.Change{
		"valid_until": &in.ValidUntil, "per_payment_limit": &in.PerPaymentLimit, "annual_limit": &in.AnnualLimit,
		"monthly_limit": &in.MonthlyLimit,
	}
	for i := range named.items {
		c := can[named.items[i].text]
		if named.items[i].kind != kindString || c == nil || c.Set {
			o.refuseMember("remove/"+strconv.Itoa(i),
				"Only valid_until, per_payment_limit, monthly_limit and annual_limit can be removed. List each field once, "+
					"and do not also give it a new value.",
				"可取消的字段为 valid_until、per_payment_limit、monthly_limit、annual_limit，每个只能列一次，且不得同时赋值。")
			return
		}
		*c = grant.Change{Set: true, Null: true}
	}
}

// patchChange reads a field of a patch: null is neither absent nor a wrong type.
func (o *object) patchChange(key string, read func(string) *string) grant.Change {
	if n := o.node.member(key); n == nil || n.kind == kindNull {
		o.ignoreMember(key)
		return grant.Change{Set: n != nil, Null: n != nil}
	}
	c := grant.Change{Set: true}
	if text := read(key); text != nil {
		c.Text = *text
	}
	return c
}
