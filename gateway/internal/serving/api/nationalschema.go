package api

// This file converts the data of an envelope for a key's switches. It takes the parameters and the types of fields from
// the OpenAPI document, so a new operation or field needs no code here.

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/formats/national"
)

// shape describes the data of one operation.
type shape struct {
	document national.Object
	query    map[string]any // the schemas of the query parameters
	request  any            // the schema of the body
	response any            // the schema of a successful response
}

// readShapes returns the shapes of all operations by their IDs.
func readShapes(openAPI []byte, ops []Operation) (map[string]shape, error) {
	doc, err := national.ParseObject(openAPI)
	if err != nil {
		return nil, err
	}
	shapes := map[string]shape{}
	for _, op := range ops {
		s := shape{document: doc, query: map[string]any{}}
		path := s.find(doc, "paths", op.Path)
		call := s.find(path, strings.ToLower(op.Method))
		for _, p := range slices.Concat(listOf(s.find(path, "parameters")), listOf(s.find(call, "parameters"))) {
			if name, ok := s.find(p, "name").(string); ok && s.find(p, "in") == "query" {
				s.query[name] = s.find(p, "schema")
			}
		}
		s.request = s.find(call, "requestBody", "content", documentType, "schema")
		for _, status := range []string{"200", "201"} {
			if schema := s.find(call, "responses", status, "content", documentType, "schema"); schema != nil {
				s.response = schema
			}
		}
		shapes[op.ID] = s
	}
	return shapes, nil
}

func listOf(v any) []any {
	list, _ := v.([]any)
	return list
}

// find returns the value at a path below v, or nil. It follows references.
func (s shape) find(v any, path ...string) any {
	for _, name := range path {
		o, _ := v.(national.Object)
		if ref, ok := o["$ref"].(string); ok && o[name] == nil {
			v = s.find(s.document, append(strings.Split(ref, "/")[1:], name)...)
		} else {
			v = o[name]
		}
	}
	return v
}

// variants returns a schema and all schemas that it combines.
func (s shape) variants(schema any) []any {
	if schema == nil {
		return nil
	}
	all := []any{schema}
	for _, word := range []string{"oneOf", "anyOf", "allOf"} {
		for _, part := range listOf(s.find(schema, word)) {
			all = append(all, s.variants(part)...)
		}
	}
	return all
}

// allows reports whether a keyword of a schema, such as type, has or lists a value.
func (s shape) allows(schema any, keyword, value string) bool {
	return slices.ContainsFunc(s.variants(schema), func(variant any) bool {
		found := s.find(variant, keyword)
		return found == value || slices.Contains(listOf(found), any(value))
	})
}

// convert calls change for v and for each value in it that the schema describes. It modifies objects and lists in
// place.
func (s shape) convert(v, schema any, change func(v, schema any) any) any {
	for _, variant := range s.variants(schema) {
		switch x := v.(type) {
		case national.Object:
			for name := range x {
				x[name] = s.convert(x[name], s.find(variant, "properties", name), change)
			}
		case []any:
			for i := range x {
				x[i] = s.convert(x[i], s.find(variant, "items"), change)
			}
		}
	}
	return change(v, schema)
}

// convertRequest gives the data of a request the types of the normal call. A value that cannot be converted stays as it
// is, so the normal call rejects it and names the field. The conversion comes before the request's digest is computed,
// so a retry is recognized in either form.
func (s shape) convertRequest(data national.Object, on national.Switches) {
	change := func(v, schema any) any {
		if text, ok := v.(string); ok {
			return s.convertText(text, schema, on)
		}
		if o, ok := v.(national.Object); ok && on.Has(national.EmptyLists) {
			s.addEmptyLists(o, schema)
		}
		return v
	}
	s.convert(data, s.request, change)
	for name, schema := range s.query {
		if text, ok := data[name].(string); ok {
			data[name] = s.convertText(text, schema, on&national.LocalTimes)
		}
	}
}

func (s shape) convertText(text string, schema any, on national.Switches) any {
	if on.Has(national.LocalTimes) && s.allows(schema, "format", "date-time") {
		if at, err := national.TimestampDateTime.Parse(text); err == nil {
			return client.FormatTime(at)
		}
	}
	if !on.Has(national.StringScalars) {
		return text
	}
	if (text == "true" || text == "false") && s.allows(schema, "type", "boolean") {
		return text == "true"
	}
	if n, err := strconv.Atoi(text); err == nil && strconv.Itoa(n) == text && s.allows(schema, "type", "integer") {
		return json.Number(text)
	}
	return text
}

func (s shape) addEmptyLists(o national.Object, schema any) {
	for _, member := range listOf(s.find(schema, "required")) {
		name, _ := member.(string)
		if o[name] == nil && s.allows(s.find(schema, "properties", name), "type", "array") {
			o[name] = []any{}
		}
	}
}

// localizeTimes rewrites the times of a successful response in Beijing time. Other text stays as it is, even if it
// looks like a time. This includes the contents of an evidence bundle, which have signatures of their own.
func (s shape) localizeTimes(data national.Object) {
	s.convert(data, s.response, func(v, schema any) any {
		text, _ := v.(string)
		if at, err := time.Parse(time.RFC3339, text); err == nil && s.allows(schema, "format", "date-time") {
			return national.TimestampDateTime.Format(at)
		}
		return v
	})
}
