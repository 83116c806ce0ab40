package api

// This file reads the query of a GET by the rules of a body.

import (
	"cmp"
	"net/url"

	"gongji/gateway/internal/support/lists"
)

// readQuery refuses unknown parameters: a filter with a misspelt name would give totals of everything.
func (c *call) readQuery(read func(o *object)) error {
	values, err := url.ParseQuery(c.r.URL.RawQuery)
	if err != nil {
		return invalidRequest("", "The query string cannot be parsed. Percent-encode its values.", "无法解析查询参数，请对取值做百分号编码。")
	}
	body := c.queryBody(lists.Keys(values)...)
	for _, name := range []string{"limit", "after"} {
		if n := body.member(name); n != nil && n.kind == kindString {
			n.kind = kindNumber
		}
	}
	form := c.newForm()
	o := form.rootObject(&body)
	read(o)
	o.refuseUnknown()
	return cmp.Or(c.checkNoBody(), form.err())
}
