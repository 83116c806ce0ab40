package api

// This file reads as much of the OpenAPI document as the page /docs and the reference in the manual show.

//go:generate go test . -count=1 -run ^TestReferenceIsCurrent$ -rewrite

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
)

// docMember is one member of a JSON object.
type docMember[T any] struct {
	Name  string
	Value T
}

// docMembers is a JSON object in the order in which it was written, which is the order to read it in.
type docMembers[T any] []docMember[T]

// UnmarshalJSON reads an object.
func (m *docMembers[T]) UnmarshalJSON(data []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	if _, err := decoder.Token(); err != nil {
		return err
	}
	for decoder.More() {
		key, err := decoder.Token()
		if err != nil {
			return err
		}
		member := docMember[T]{Name: fmt.Sprint(key)}
		if err := decoder.Decode(&member.Value); err != nil {
			return err
		}
		*m = append(*m, member)
	}
	return nil
}

// docModel is the document. encoding/json finds the fields whatever their case.
type docModel struct {
	Info struct{ Title, Version, Summary, Description string }
	Tags []struct {
		Name, Description string
		Title             string `json:"x-displayName"` //nolint:tagliatelle // as renderers know it
	}
	Paths, Webhooks docMembers[docMembers[json.RawMessage]]
	Components      struct {
		SecuritySchemes     docMembers[docPart]
		Schemas             docMembers[*docSchema]
		Parameters, Headers map[string]docPart
		Responses, Examples map[string]docPart
	}

	Calls map[string][]docCall `json:"-"` // by tag
}

// docCall is an operation or a webhook, which has no path.
type docCall struct {
	Method, Path                      string
	OperationID, Summary, Description string
	Tags                              []string
	Parameters                        []docPart
	RequestBody                       docPart
	Responses                         map[string]docPart
}

// docPart is a parameter, header, body, response or example, or a reference to one.
type docPart struct {
	Ref                   string `json:"$ref"`
	Name, In, Description string
	Required              bool
	Schema                *docSchema
	Example, Value        json.RawMessage
	Headers               map[string]docPart
	Content, Examples     map[string]docPart
}

// docSchema is a schema, or a reference to one.
type docSchema struct {
	Ref                                    string `json:"$ref"`
	Description, Format, Pattern           string
	Type, Default                          json.RawMessage
	Minimum, Maximum, MinLength, MaxLength json.Number
	MinItems, MaxItems                     json.Number
	Required, Enum                         []string
	Meanings                               []string `json:"x-enum-descriptions"` //nolint:tagliatelle // of generators
	Examples                               []json.RawMessage
	Items                                  *docSchema
	OneOf                                  []*docSchema // a schema, or null
	Properties                             docMembers[*docSchema]
}

func readDocModel() (*docModel, error) {
	d := &docModel{Calls: map[string][]docCall{}}
	if err := json.Unmarshal(openAPI, d); err != nil {
		return nil, err
	}
	for _, item := range slices.Concat(d.Paths, d.Webhooks) {
		if err := d.addCalls(item.Name, item.Value); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// addCalls adds the calls of one path. The parameters of the path stand before them.
func (d *docModel) addCalls(name string, item docMembers[json.RawMessage]) error {
	var shared []docPart
	for _, member := range item {
		if member.Name == "parameters" {
			if err := json.Unmarshal(member.Value, &shared); err != nil {
				return err
			}
			continue
		}
		c := docCall{Method: strings.ToUpper(member.Name)}
		if strings.HasPrefix(name, "/") {
			c.Path = name
		}
		if err := json.Unmarshal(member.Value, &c); err != nil {
			return err
		}
		c.Parameters = slices.Concat(shared, c.Parameters)
		for _, tag := range c.Tags {
			d.Calls[tag] = append(d.Calls[tag], c)
		}
	}
	return nil
}

// resolve follows a reference. A description beside it replaces that of its target.
func (d *docModel) resolve(p docPart) docPart {
	if p.Ref == "" {
		return p
	}
	target := map[string]map[string]docPart{
		"parameters": d.Components.Parameters, "headers": d.Components.Headers,
		"responses": d.Components.Responses, "examples": d.Components.Examples,
	}[path.Base(path.Dir(p.Ref))][path.Base(p.Ref)]
	target.Description = cmp.Or(p.Description, target.Description)
	return target
}

// namedSchema is the schema that s refers to, also as a list or beside null; s itself if there is none.
func (d *docModel) namedSchema(s *docSchema) *docSchema {
	inner := cmp.Or(s.Items, cmp.Or(s.OneOf...), s)
	for _, named := range d.Components.Schemas {
		if named.Name == path.Base(inner.Ref) {
			return named.Value
		}
	}
	return s
}

// fieldsOf returns the properties of an object in the form of parameters.
func (d *docModel) fieldsOf(s *docSchema) []docPart {
	fields := make([]docPart, len(s.Properties))
	for i, p := range s.Properties {
		fields[i] = docPart{
			Name: p.Name, Schema: p.Value, Required: slices.Contains(s.Required, p.Name),
			Description: cmp.Or(p.Value.Description, d.namedSchema(p.Value).Description),
		}
	}
	return fields
}

// exampleTarget is the path and query of a call, with the examples of its parameters.
func (d *docModel) exampleTarget(c docCall) string {
	target, separator := c.Path, "?"
	for _, p := range c.Parameters {
		p = d.resolve(p)
		value := strings.Trim(string(p.Example), `"`)
		if p.In == "query" && value != "" {
			target, separator = target+separator+p.Name+"="+value, "&"
		}
		target = strings.Replace(target, "{"+p.Name+"}", value, 1)
	}
	return target
}
