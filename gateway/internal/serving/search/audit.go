package search

// This file brings texts into the audit log that are longer than one attribute.

import (
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/internal/fsm/auditlog"
)

// NumberAttrs makes the attributes name, name_2, name_3, … of the parts of a text.
func NumberAttrs(name string, parts []string) []auditlog.Attr {
	attrs := make([]auditlog.Attr, len(parts))
	for i, part := range parts {
		if attrs[i] = (auditlog.Attr{Name: name, Value: part}); i > 0 {
			attrs[i].Name += "_" + strconv.Itoa(i+1)
		}
	}
	return attrs
}

// ListInAudit names payments in a line of the audit log, none of them cut in two.
func ListInAudit(ids []string) []auditlog.Attr {
	var parts []string
	for some := range slices.Chunk(ids, auditlog.TextMax/(idMax+1)) {
		parts = append(parts, strings.Join(some, " "))
	}
	return NumberAttrs("payments", parts)
}
